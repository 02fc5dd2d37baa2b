import { type Fields, isObject } from '../model/object-graph.ts';
import { required } from './state.ts';

/** Gives values with the same JSON the same id, counting from 0. */
export class Interned<T> {
  readonly #ids = new Map<string, number>();
  /** The last id for each hash. Most values are known, and comparing one is much faster than writing its JSON. */
  readonly #guesses = new Map<number, number>();
  readonly #values: T[] = [];

  get size(): number {
    return this.#values.length;
  }

  /** @param key stands in for the JSON. */
  idOf(value: T, key?: string): number {
    if (key !== undefined) return this.#idByKey(value, key);
    const hash = hashOf(value, 0) >> 2;
    const guess = this.#guesses.get(hash);
    if (guess !== undefined && isSame(value, this.#values[guess])) return guess;
    const id = this.#idByKey(value, JSON.stringify(value));
    this.#guesses.set(hash, id);
    return id;
  }

  at(id: number | undefined): T {
    return required(this.#values[required(id)]);
  }

  #idByKey(value: T, key: string): number {
    const known = this.#ids.get(key);
    if (known !== undefined) return known;
    this.#ids.set(key, this.#values.length);
    return this.#values.push(value) - 1;
  }
}

function hashOf(value: unknown, seed: number): number {
  const hash = Math.imul(seed ^ (seed >>> 15), 0x2c1b3c6d);
  if (typeof value === 'number') return hash ^ ((value + 3) << 2);
  if (typeof value === 'string') return hash ^ (value.charCodeAt(0) << 8) ^ (value.length << 2);
  return isObject(value) ? hashOfParts(value, hash ^ 1) : hash ^ (value === true ? 4 : 8);
}

function hashOfParts(object: Fields, seed: number): number {
  let hash = seed;
  if (Array.isArray(object)) for (let at = 0; at < object.length; at++) hash = hashOf(object[at], hash);
  else for (const key in object) hash = hashOf(object[key], hash);
  return hash;
}

/** Whether two values have the same fields in the same order, at every depth. */
function isSame(one: unknown, other: unknown): boolean {
  return one === other || (isObject(one) && isObject(other) && haveSameParts(one, other));
}

function haveSameParts(one: Fields, other: Fields): boolean {
  if (Array.isArray(one) || Array.isArray(other)) {
    if (!Array.isArray(one) || !Array.isArray(other) || one.length !== other.length) return false;
    for (let at = 0; at < one.length; at++) if (!isSame(one[at], other[at])) return false;
    return true;
  }
  const keys = Object.keys(other);
  let at = 0;
  for (const key in one) if (key !== keys[at++] || !isSame(one[key], other[key])) return false;
  return at === keys.length;
}

/** An object seen as its fields. */
export type Fields = Record<string, unknown>;

/** Whether an object is a value that many graphs share and none changes: settings, randomness. */
export type IsShared = (object: object) => boolean;

// A graph has at most a few hundred objects, most of them new. Searching a list of those that were seen is faster than a Set,
// which has to give each one a hash first.

/** A copy of `root` and of all that it holds; what is held twice stays one object. */
export function copyGraph<T extends object>(root: T, isShared: IsShared): T {
  const clone = new GraphCopy(isShared).of(root);
  return isLike(root, clone) ? clone : root;
}

class GraphCopy {
  readonly #isShared: IsShared;
  readonly #originals: object[] = [];
  readonly #clones: object[] = [];

  constructor(isShared: IsShared) {
    this.#isShared = isShared;
  }

  of(object: object): object {
    const known = this.#originals.indexOf(object);
    if (known >= 0) return this.#clones[known] ?? object;
    if (this.#isShared(object)) return object;
    if (Array.isArray(object)) {
      const list: unknown[] = this.remember(object, object.slice());
      if (isListOfNumbers(object)) return list;
      for (let at = 0; at < list.length; at++) {
        const value = list[at];
        if (isObject(value)) list[at] = this.of(value);
      }
      return list;
    }
    if (object instanceof Float64Array) return this.remember(object, new Float64Array(object));
    if (object instanceof Set) return this.remember(object, object.size === 0 ? new Set() : new Set(object));
    if (!(object instanceof Map)) return copierOf(object)(object, this);
    const map = this.remember(object, new Map<unknown, unknown>());
    for (const [key, value] of object) map.set(key, isObject(value) ? this.of(value) : value);
    return map;
  }

  remember<O extends object>(object: object, clone: O): O {
    this.#originals.push(object);
    this.#clones.push(clone);
    return clone;
  }
}

type Copier = (object: object, copy: GraphCopy) => object;

interface Shape {
  readonly prototype: object | null;
  readonly keys: readonly string[];
  readonly copier: Copier;
}

/** The shapes that have been copied, by their last key. */
const shapes = new Map<string | undefined, Shape[]>();

/**
 * Generates the code that copies objects with these fields. V8 turns an object that gets many fields by computed keys
 * into a dictionary, which slows down every later copy, comparison and method call.
 */
function copierOf(object: object): Copier {
  const prototype: object | null = Object.getPrototypeOf(object);
  const keys = Object.keys(object);
  const similar = shapes.get(keys.at(-1)) ?? [];
  for (const shape of similar) {
    if (shape.prototype !== prototype || shape.keys.length !== keys.length) continue;
    if (shape.keys.every((key, at) => key === keys[at])) return shape.copier;
  }
  const fields = keys
    .map((key) => JSON.stringify(key))
    .map(
      (key) => `value = object[${key}]; this[${key}] = typeof value === 'object' && value ? copy.of(value) : value;`,
    );
  const code = `
    function Copy(object, copy) {
      if (prototype === null) Object.setPrototypeOf(this, null);
      copy.remember(object, this);
      let value;
      ${fields.join('\n')}
    }
    Copy.prototype = prototype;
    return (object, copy) => new Copy(object, copy);`;
  const copier: Copier = new Function('prototype', `'use strict';${code}`)(prototype);
  shapes.set(keys.at(-1), [...similar, { prototype, keys, copier }]);
  return copier;
}

function isLike<T extends object>(root: T, clone: object): clone is T {
  return Object.getPrototypeOf(root) === Object.getPrototypeOf(clone);
}

/** Calls `visit` for every object of the graph once, held before holder last. */
export function visitGraph(root: object, isShared: IsShared, visit: (object: object) => void): void {
  for (const object of objectsOf(root, isShared)) visit(object);
}

/** Lists every object of the graph once, each after those that it holds. */
export function objectsOf(root: object, isShared: IsShared): readonly object[] {
  const objects: object[] = [];
  collect(root, isShared, [], objects);
  return objects;
}

function collect(object: object, isShared: IsShared, seen: object[], objects: object[]): void {
  if (seen.includes(object) || isShared(object)) return;
  seen.push(object);
  if (Array.isArray(object)) {
    if (!isListOfNumbers(object))
      for (const value of object) if (isObject(value)) collect(value, isShared, seen, objects);
  } else if (object instanceof Map) {
    for (const value of object.values()) if (isObject(value)) collect(value, isShared, seen, objects);
  } else if (hasFields(object)) {
    for (const key in object) {
      const value = object[key];
      if (isObject(value)) collect(value, isShared, seen, objects);
    }
  }
  objects.push(object);
}

/**
 * All values of the graph in one line: two graphs of the same classes have the same line only if they hold the same
 * values. Names are left out, since the classes fix their order. The order in which a Set or a Map was filled makes no
 * difference to the core, so it makes none here.
 * @param numbersReferences is needed where a second reference to an object could mean one of several.
 */
export function writeGraph(root: object, isShared: IsShared, { numbersReferences = false } = {}): string {
  const writer = new GraphWriter(isShared, numbersReferences);
  writer.write(root);
  return String.fromCharCode(...writer.codes);
}

/** The character codes that stand for structure and for frequent values. A small whole number is added to `zero`. */
const CODE = {
  end: 0,
  list: 1,
  fields: 2,
  map: 3,
  set: 4,
  seen: 5,
  text: 6,
  again: 7,
  undefined: 8,
  true: 9,
  false: 10,
  infinity: 11,
  zero: 32,
} as const;

/** Collects character codes, since joining hundreds of short strings costs more than the core's own work. */
class GraphWriter {
  readonly codes: number[] = [];
  readonly #isShared: IsShared;
  readonly #numbersReferences: boolean;
  readonly #seen: object[] = [];

  constructor(isShared: IsShared, numbersReferences: boolean) {
    this.#isShared = isShared;
    this.#numbersReferences = numbersReferences;
  }

  write(value: unknown): void {
    if (typeof value === 'number') this.#writeNumber(value);
    else if (value === undefined) this.codes.push(CODE.undefined);
    else if (typeof value === 'boolean') this.codes.push(value ? CODE.true : CODE.false);
    else if (isObject(value)) this.#writeObject(value);
    else if (typeof value === 'function') throw new Error('a function is no part of a state');
    else this.#writeText(String(value));
  }

  #writeNumber(value: number): void {
    const whole = value | 0;
    if (whole === value && whole >= -16 && whole < 224) this.codes.push(CODE.zero + whole);
    else if (value === Number.POSITIVE_INFINITY) this.codes.push(CODE.infinity);
    else this.#writeText(`${value}`);
  }

  #writeText(text: string): void {
    this.codes.push(CODE.text, text.length);
    for (let at = 0; at < text.length; at++) this.codes.push(text.charCodeAt(at));
  }

  #writeObject(object: object): void {
    const { codes } = this;
    const known = this.#seen.indexOf(object);
    if (known >= 0) {
      codes.push(CODE.seen, this.#numbersReferences ? known : 0);
      return;
    }
    if (this.#isShared(object)) return;
    this.#seen.push(object);
    if (Array.isArray(object)) {
      codes.push(CODE.list);
      for (let at = 0; at < object.length; at++) this.write(object[at]);
    } else if (hasFields(object)) {
      codes.push(CODE.fields);
      for (const key in object) this.write(object[key]);
    } else if (object instanceof Map) {
      codes.push(CODE.map);
      for (const key of object.size > 1 ? [...object.keys()].sort() : object.keys()) {
        this.#writeText(`${key}`);
        this.write(object.get(key));
      }
    } else if (object instanceof Set) {
      codes.push(CODE.set);
      for (const member of object.size > 1 ? [...object].sort() : object) this.#writeText(`${member}`);
    } else if (object instanceof Float64Array) {
      codes.push(CODE.list);
      for (let at = 0; at < object.length; at++) {
        if (at > 0 && object[at] === object[at - 1]) codes.push(CODE.again);
        else this.#writeNumber(object[at] ?? 0);
      }
    }
    codes.push(CODE.end);
  }
}

export function isObject(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null;
}

/** Whether an object keeps its values in fields, unlike a collection. */
export function hasFields(object: object): object is Fields {
  return !(Array.isArray(object) || object instanceof Map || object instanceof Set || object instanceof Float64Array);
}

/** Lists hold values of one type: what the first one is, all are. */
function isListOfNumbers(object: object): boolean {
  return Array.isArray(object) && typeof object[0] === 'number';
}

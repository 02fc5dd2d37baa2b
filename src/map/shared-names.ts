import { stringBytes } from './map-size.ts';

/**
 * The limit for each number of properties. V8 has one tree of hidden classes per number, with at most 1,536 branches at
 * a node. Beyond that each object gets its own class, and which objects those are changes with a restart.
 */
const MAX_SHAPES = 1_024;
/** From this many properties on, `JSON.parse` makes a hash table, which needs memory for each name in each object. */
const HASH_TABLE_PROPERTIES = 128;

/** A list of property names. */
interface Shape {
  readonly nameBytes: number;
  /** Never more than the objects in the map that have it. */
  objects: number;
}

/** The shapes with one number of properties. */
class ShapeFamily {
  readonly #shapes = new Map<number, Shape>();
  #bytes = 0;
  /** The objects that found the table full. While there are any, the family counts as sharing nothing. */
  #untracked = 0;

  get bytes(): number {
    return this.#untracked === 0 ? this.#bytes : 0;
  }

  add(names: readonly string[]): void {
    const id = hashOf(names);
    const shape = this.#shapes.get(id);
    if (shape !== undefined) {
      shape.objects += 1;
      this.#bytes += shape.nameBytes;
    } else if (this.#shapes.size < MAX_SHAPES) {
      this.#shapes.set(id, { objects: 1, nameBytes: names.reduce((sum, name) => sum + stringBytes(name), 0) });
    } else this.#untracked += 1;
  }

  delete(names: readonly string[]): void {
    const id = hashOf(names);
    const shape = this.#shapes.get(id);
    if (shape === undefined) this.#untracked -= 1;
    else if (shape.objects === 1) this.#shapes.delete(id);
    else {
      shape.objects -= 1;
      this.#bytes -= shape.nameBytes;
    }
  }

  bytesOf(names: readonly string[]): number {
    const shape = this.#shapes.get(hashOf(names));
    return this.#untracked === 0 && shape !== undefined && shape.objects > 1 ? shape.nameBytes : 0;
  }
}

/**
 * Measures by how much a map's size overstates its memory. The size counts the property names of every object, but V8 stores
 * them once for all objects of one shape. The result can depend on earlier writes, so it may differ between replicas, and
 * must never decide anything in `apply` (docs/internals/replication.md, rule 48, map size).
 */
export class SharedNames {
  readonly #families = new Map<number, ShapeFamily>();
  #bytes = 0;

  /** The size of the names in all objects but the first of each shape. */
  get bytes(): number {
    return this.#bytes;
  }

  add(value: unknown): void {
    forEachShape(value, (names) => this.#update('add', names));
  }

  delete(value: unknown): void {
    forEachShape(value, (names) => this.#update('delete', names));
  }

  /** The size of the names in `value` whose shapes are shared. */
  bytesIn(value: unknown): number {
    let bytes = 0;
    forEachShape(value, (names) => {
      bytes += this.#families.get(names.length)?.bytesOf(names) ?? 0;
    });
    return bytes;
  }

  #update(change: 'add' | 'delete', names: readonly string[]): void {
    const family = this.#families.get(names.length) ?? new ShapeFamily();
    this.#families.set(names.length, family);
    this.#bytes -= family.bytes;
    family[change](names);
    this.#bytes += family.bytes;
  }
}

const FNV_PRIME = 16_777_619;

/** Keeps the tables small, however long the names are. A collision only makes two shapes count as one. */
function hashOf(names: readonly string[]): number {
  let hash = 1;
  for (const name of names) {
    for (let at = 0; at < name.length; at++) hash = Math.imul(hash ^ name.charCodeAt(at), FNV_PRIME);
    hash = Math.imul(~hash, FNV_PRIME);
  }
  return hash;
}

/** It runs within `apply`, and so does not recurse: the free stack differs between replicas. */
function forEachShape(value: unknown, visit: (names: readonly string[]) => void): void {
  if (typeof value !== 'object' || value === null) return;
  const pending: object[] = [value];
  for (let whole = pending.pop(); whole !== undefined; whole = pending.pop()) {
    const parts: readonly unknown[] = Array.isArray(whole) ? whole : Object.values(whole);
    for (const part of parts) if (typeof part === 'object' && part !== null) pending.push(part);
    if (parts === whole || parts.length === 0 || parts.length >= HASH_TABLE_PROPERTIES) continue;
    const names = Object.keys(whole);
    // Integer names are listed first. V8 stores them in each object.
    if (!/^\d+$/.test(names[0] ?? '')) visit(names);
  }
}

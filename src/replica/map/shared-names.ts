import { stringBytes } from './map-size.js';

// The limits of the table. Objects beyond them count as sharing nothing.
const MAX_SHAPES = 512;
const MAX_SHAPE_LENGTH = 4_096;
/** From this many properties on, `JSON.parse` makes a hash table, which needs memory for each name in each object. */
const HASH_TABLE_PROPERTIES = 128;

/** A list of property names. */
interface Shape {
  readonly nameBytes: number;
  /** Never more than the objects in the map that have it. */
  objects: number;
}

/**
 * Measures by how much a map's size overstates its memory. The size counts the property names of every object, but V8 stores
 * them once for all objects of one shape. The result depends on the order of writes, so it may differ between replicas, and
 * must never decide anything in `apply` (docs/internals/replication.md, rule 48, map size).
 */
export class SharedNames {
  readonly #shapes = new Map<string, Shape>();
  #bytes = 0;

  /** The size of the names in all objects but the first of each shape. */
  get bytes(): number {
    return this.#bytes;
  }

  add(value: unknown): void {
    forEachShape(value, (id, names) => {
      const shape = this.#shapes.get(id);
      if (shape !== undefined) {
        shape.objects += 1;
        this.#bytes += shape.nameBytes;
      } else if (this.#shapes.size < MAX_SHAPES) {
        this.#shapes.set(id, { objects: 1, nameBytes: names.reduce((sum, name) => sum + stringBytes(name), 0) });
      }
    });
  }

  delete(value: unknown): void {
    forEachShape(value, (id) => {
      const shape = this.#shapes.get(id);
      if (shape === undefined) return;
      shape.objects -= 1;
      if (shape.objects === 0) this.#shapes.delete(id);
      else this.#bytes -= shape.nameBytes;
    });
  }

  /** The size of the names in `value` whose shapes are shared. */
  bytesIn(value: unknown): number {
    let bytes = 0;
    forEachShape(value, (id) => {
      const shape = this.#shapes.get(id);
      if (shape !== undefined && shape.objects > 1) bytes += shape.nameBytes;
    });
    return bytes;
  }
}

/** It runs within `apply`, and so does not recurse: the free stack differs between replicas. */
function forEachShape(value: unknown, visit: (id: string, names: readonly string[]) => void): void {
  if (typeof value !== 'object' || value === null) return;
  const pending: object[] = [value];
  for (let whole = pending.pop(); whole !== undefined; whole = pending.pop()) {
    const parts: readonly unknown[] = Array.isArray(whole) ? whole : Object.values(whole);
    for (const part of parts) if (typeof part === 'object' && part !== null) pending.push(part);
    if (parts === whole || parts.length === 0 || parts.length >= HASH_TABLE_PROPERTIES) continue;
    const names = Object.keys(whole);
    // Integer names are listed first. V8 stores them in each object.
    if (/^\d+$/.test(names[0] ?? '')) continue;
    const id = JSON.stringify(names);
    if (id.length <= MAX_SHAPE_LENGTH) visit(id, names);
  }
}

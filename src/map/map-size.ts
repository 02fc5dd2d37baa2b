// The size of a map, and its limit (docs/internals/replication.md, rule 48, map size).
import { GraftError } from '../base/errors.ts';
import { type MemoryLimits, processLimits } from '../replica/limits/memory-limits.ts';

/** How large a map is. Sizes are estimates of heap memory, and equal on all replicas. */
export interface MapUsage {
  readonly keys: number;
  readonly bytes: number;
  /** The limit for writes through this replica. The default one rises with the property names that values share. */
  readonly maxBytes: number;
}

// The sizes approximate the memory layout of V8. They decide which writes `apply` refuses, so they may change only with
// the machine version.
export const ENTRY_BYTES = 80;
const STRING_BYTES = 16;
const NUMBER_BYTES = 8;
const OBJECT_BYTES = 48;
const ELEMENT_BYTES = 8;
const PROPERTY_BYTES = 16;
/** What a deadline adds to an entry. */
export const DEADLINE_BYTES = 40;

/** V8 stores a string with two bytes per character if it has one of these. */
const BEYOND_LATIN_1 = /[\u0100-\uffff]/;

export function stringBytes(text: string): number {
  return STRING_BYTES + (BEYOND_LATIN_1.test(text) ? 2 : 1) * text.length;
}

/**
 * Returns the size of an entry without a deadline, and freezes its value deeply: the user gets this very object, and
 * changing it would make the replicas diverge. It does not recurse, since the free stack differs between replicas.
 */
export function freezeAndMeasure(key: string, value: unknown): number {
  let bytes = ENTRY_BYTES + stringBytes(key);
  const pending = [value];
  while (pending.length > 0) {
    const part = pending.pop();
    if (typeof part === 'string') bytes += stringBytes(part);
    else if (typeof part === 'number') bytes += NUMBER_BYTES;
    else if (typeof part === 'object' && part !== null) bytes += OBJECT_BYTES + pushParts(Object.freeze(part), pending);
  }
  return bytes;
}

/** Returns the size of the slots that hold the parts. */
function pushParts(whole: object, pending: unknown[]): number {
  if (Array.isArray(whole)) {
    for (const element of whole) pending.push(element);
    return ELEMENT_BYTES * whole.length;
  }
  let bytes = 0;
  for (const name of Object.keys(whole)) {
    bytes += PROPERTY_BYTES + stringBytes(name);
    pending.push(Reflect.get(whole, name));
  }
  return bytes;
}

const MIB = 1_048_576;
/** The part of the heap that the process needs without any keys. */
const RESERVED_BYTES = 16 * MIB;
/** Less than half, because a replica keeps its state until the snapshot that replaces it is complete. */
const HEAP_SHARE = 0.45;
const MAX_DEFAULT_BYTES = 768 * MIB;

export function defaultMaxBytes(limits?: MemoryLimits): number {
  return Math.min(safeMaxBytes(limits), MAX_DEFAULT_BYTES);
}

/** The largest map that the process can hold. */
export function safeMaxBytes(limits: MemoryLimits = processLimits()): number {
  const { nominalHeapBytes = limits.heapBytes, containerBytes = Infinity } = limits;
  const bytes = Math.min(HEAP_SHARE * (nominalHeapBytes - RESERVED_BYTES), containerBytes / 4);
  return Math.max(1, Math.floor(bytes / MIB)) * MIB;
}

export function mapFull({ bytes, maxBytes }: MapUsage, growth: number): GraftError {
  const text = `the map has ${bytes} bytes, and ${growth} more would exceed its limit of ${maxBytes}`;
  return new GraftError('MAP_FULL', `${text}: delete keys, or raise the limit and the memory of all replicas`);
}

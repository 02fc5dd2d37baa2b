import v8 from 'node:v8';
import { processLimits } from '../../replica/limits/memory-limits.ts';

const FLAG = '--heap-growing-percent';
const PERCENT = 25;
/** A smaller map keeps V8's default, which collects less often. */
const LARGE_MAP_BYTES = 128 * 1_048_576;
/** Beside a full map, a larger heap has room for two semi-spaces of 32 MiB, which is their limit. */
const SMALL_HEAP_BYTES = 256 * 1_048_576;

interface WatchedMap {
  readonly bytes: number;
  readonly history: { readonly listeners: Set<() => void> };
}

/**
 * Makes V8 collect garbage sooner once the map is large. With a generous heap limit, V8 lets the heap grow to a multiple
 * of what is alive, and overwritten values fill all of that. The flag affects the whole process, so the library leaves it
 * to the program. A value that the operator has given to `node` stays.
 */
export function limitHeapGrowth(map: WatchedMap, nodeFlags: readonly string[] = process.execArgv): void {
  if (nodeFlags.some((flag) => flag.replaceAll('_', '-').startsWith(FLAG))) return;
  const check = (): void => {
    if (map.bytes < LARGE_MAP_BYTES) return;
    map.history.listeners.delete(check);
    v8.setFlagsFromString(`${FLAG}=${PERCENT}`);
  };
  map.history.listeners.add(check);
  check();
}

/**
 * Keeps the young generation of a small heap at its current size. V8 grows it whatever `--max-old-space-size` is, and runs one
 * full collection after another once the free part of the heap is smaller than two semi-spaces. Writes then stall, and leaders
 * lose their leases, long before the map is full. A size that the operator has given to `node` stays.
 */
export function limitYoungGeneration(): void {
  const isChosen = /semi[-_]space/.test(`${process.env['NODE_OPTIONS']} ${process.execArgv}`);
  if (!isChosen && processLimits().heapBytes <= SMALL_HEAP_BYTES) v8.setFlagsFromString('--semi-space-growth-factor=1');
}

// How much memory this thread may use. V8 reports only the sum of its two generations. The young one holds no lasting
// state, and can be most of a small heap, so its size is derived from whatever has configured the heap.
import { totalmem } from 'node:os';
import { getHeapStatistics } from 'node:v8';
import { resourceLimits } from 'node:worker_threads';

const MIB = 1_048_576;
/** The young generation has two semi-spaces, and as much as one of them for large objects. */
const SEMI_SPACES = 3;
/** How many semi-spaces V8 fits into a heap whose size follows from the machine's memory, as observed on Node.js 26. */
const DEFAULT_DIVISOR = 64 + SEMI_SPACES;
/** The same for a heap whose size is `--max-heap-size`. */
const GIVEN_HEAP_DIVISOR = 32;
const MIN_SEMI_SPACE_MIB = 2;
const MAX_SEMI_SPACE_MIB = 32;

export interface MemoryLimits {
  /** The limit of the old generation. */
  readonly heapBytes: number;
  /**
   * The heap that a map's default size is a share of, if not `heapBytes`. That share leaves room for a young generation in
   * V8's own proportion, so such a one is included: a lower limit would refuse writes to existing maps that fit.
   */
  readonly nominalHeapBytes?: number;
  /** The limit of the container, if there is one. */
  readonly containerBytes: number | undefined;
}

export function processLimits(): MemoryLimits {
  const containerBytes = process.constrainedMemory() || undefined;
  const totalMib = getHeapStatistics().heap_size_limit / MIB;
  const oldMib = configuredOldMib(containerBytes);
  if (oldMib !== undefined && oldMib < totalMib) return { heapBytes: oldMib * MIB, containerBytes };

  const defaultMib = youngMibOf(chosenSemiSpaceMib(totalMib, DEFAULT_DIVISOR));
  const givenMib = configuredYoungMib();
  // A program may have changed NODE_OPTIONS for its children, to a size that cannot be its own.
  const youngMib = givenMib !== undefined && givenMib < totalMib ? givenMib : defaultMib;
  const heapBytes = (totalMib - youngMib) * MIB;
  return { heapBytes, nominalHeapBytes: youngMib <= defaultMib ? totalMib * MIB : heapBytes, containerBytes };
}

/** The percentage takes precedence, and both flags override the limits of a worker. */
function configuredOldMib(containerBytes = Infinity): number | undefined {
  const percentage = numberFlag('max-old-space-size-percentage');
  if (percentage === undefined) return numberFlag('max-old-space-size');
  return Math.floor((Math.min(totalmem(), containerBytes) / MIB) * (percentage / 100));
}

/** A worker's `maxOldGenerationSizeMb` is of no use: a flag of the process that the worker cannot see may override it. */
function configuredYoungMib(): number | undefined {
  const heapMib = numberFlag('max-heap-size');
  const semiSpaceMib =
    numberFlag('max-semi-space-size') ??
    (heapMib && chosenSemiSpaceMib(heapMib, GIVEN_HEAP_DIVISOR)) ??
    (resourceLimits.maxYoungGenerationSizeMb ?? 0) / SEMI_SPACES;
  return semiSpaceMib > 0 ? youngMibOf(semiSpaceMib) : undefined;
}

/** What V8 chooses when it divides the heap itself. */
function chosenSemiSpaceMib(totalMib: number, divisor: number): number {
  return Math.min(Math.max(totalMib / divisor, MIN_SEMI_SPACE_MIB), MAX_SEMI_SPACE_MIB);
}

/** V8 rounds a semi-space up to a power of two. */
function youngMibOf(semiSpaceMib: number): number {
  return SEMI_SPACES * 2 ** Math.max(0, Math.ceil(Math.log2(semiSpaceMib)));
}

/** The last value of a flag of `node`. Zero stands for the default. */
function numberFlag(name: string): number | undefined {
  const flags = `${process.env['NODE_OPTIONS'] ?? ''} ${process.execArgv.join(' ')}`.replaceAll('_', '-');
  return Number([...flags.matchAll(new RegExp(`--${name}[= ]+"?([\\d.]+)`, 'g'))].at(-1)?.[1]) || undefined;
}

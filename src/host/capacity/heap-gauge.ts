import { constants, type PerformanceEntry, PerformanceObserver } from 'node:perf_hooks';
import { getHeapSpaceStatistics } from 'node:v8';
import { measureMemory } from 'node:vm';
import { processLimits } from '../../replica/limits/memory-limits.ts';
import type { Clock, Timer } from '../../runtime/clock.ts';

export interface HeapReading {
  /** The live part of the heap, as a fraction of its limit. */
  readonly usage: number;
  readonly limitBytes: number;
}

interface HeapGaugeOptions {
  readonly clock: Pick<Clock, 'nowMs' | 'setTimer'>;
  /** Whether the gauge has to ask for collections, instead of waiting for them. */
  readonly isHigh: (reading: HeapReading) => boolean;
  readonly onUsage: (reading: HeapReading) => void;
}

/** Collecting a larger heap in one pause could outlast a lease. V8 collects it incrementally, within about 20 seconds. */
const SMALL_HEAP_BYTES = 256 * 1_048_576;
/** The rest of a container's memory is for buffers, code and stacks. */
const CONTAINER_SHARE = 0.75;
/** The interval between requested collections is a multiple of the pause that one causes, within these limits. */
const BACKOFF = { minMs: 1_000, maxMs: 10_000, pauses: 10 } as const;

/**
 * Measures the live heap after each full garbage collection, since at any other time much of it may be garbage. While the
 * usage is high it requests collections: a host that refuses writes allocates too little to cause one, and would not
 * notice that memory has been freed.
 */
export class HeapGauge {
  readonly #options: HeapGaugeOptions;
  readonly #limitBytes: number;
  readonly #isSmall: boolean;
  readonly #observer = new PerformanceObserver((list) => {
    if (list.getEntries().some(isFullCollection)) this.#onCollected();
  });
  #isHigh = false;
  #isCollecting = false;
  #isClosed = false;
  #timer: Timer | undefined;

  constructor(options: HeapGaugeOptions) {
    const { heapBytes, containerBytes = Infinity } = processLimits();
    this.#options = options;
    this.#limitBytes = Math.min(heapBytes, CONTAINER_SHARE * containerBytes);
    this.#isSmall = this.#limitBytes <= SMALL_HEAP_BYTES;
    this.#observer.observe({ entryTypes: ['gc'] });
  }

  close(): void {
    this.#isClosed = true;
    this.#observer.disconnect();
    this.#timer?.cancel();
  }

  #onCollected(): void {
    if (this.#isClosed || (this.#isSmall && this.#isCollecting)) return;
    const reading = this.read();
    // What is allocated during an incremental collection survives it, and that can be much of a small heap.
    if (this.#isSmall && !this.#isHigh && this.#options.isHigh(reading)) void this.#collect();
    else this.#publish(reading, BACKOFF.minMs);
  }

  async #collect(): Promise<void> {
    const { clock } = this.#options;
    const startMs = clock.nowMs();
    this.#timer = undefined;
    this.#isCollecting = true;
    const isCollected = await requestCollection(this.#isSmall ? 'eager' : 'default');
    this.#isCollecting = false;
    if (this.#isClosed) return;
    const pauseMs = this.#isSmall && isCollected ? clock.nowMs() - startMs : 0;
    this.#publish(this.read(), Math.min(BACKOFF.maxMs, Math.max(BACKOFF.minMs, BACKOFF.pauses * pauseMs)));
  }

  #publish(reading: HeapReading, backoffMs: number): void {
    const { clock, isHigh, onUsage } = this.#options;
    this.#isHigh = isHigh(reading);
    if (!this.#isHigh) {
      this.#timer?.cancel();
      this.#timer = undefined;
    } else if (!this.#isCollecting) this.#timer ??= clock.setTimer(backoffMs, () => void this.#collect());
    onUsage(reading);
  }

  /** The young generation is left out, since it holds what has been allocated after the collection. */
  read(): HeapReading {
    const old = getHeapSpaceStatistics().filter((space) => !space.space_name.startsWith('new_'));
    const usedBytes = old.reduce((sum, space) => sum + space.space_used_size, 0);
    return { usage: usedBytes / this.#limitBytes, limitBytes: this.#limitBytes };
  }
}

function isFullCollection(entry: PerformanceEntry): boolean {
  return Reflect.get(Object(Reflect.get(entry, 'detail')), 'kind') === constants.NODE_PERFORMANCE_GC_MAJOR;
}

/** This needs neither the inspector nor a flag for the whole process. Returns false if the runtime does not support it. */
async function requestCollection(execution: 'eager' | 'default'): Promise<boolean> {
  try {
    await measureMemory({ execution });
    return true;
  } catch {
    return false;
  }
}

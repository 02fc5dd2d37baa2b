/** The spread of one quantity, in milliseconds. All values are 0 where nothing was measured. */
export interface Spread {
  /** The number of measurements. */
  readonly count: number;
  /** Half of the values are no greater. Quantiles are rounded up, by a tenth at most. */
  readonly p50Ms: number;
  /** 99 of 100 values are no greater. */
  readonly p99Ms: number;
  /**
   * The greatest value that was reached three times: an accident happens once, a habit again and again. The greatest of
   * all, while there are fewer than three.
   */
  readonly recurringMs: number;
  /** The greatest value. */
  readonly longestMs: number;
}

/** The measurements of a node: its network, its event loop and its disk. */
export interface Measured {
  /**
   * The time from a heartbeat to each voter's answer, over all voters, in the past hour: any of them may be the one
   * that the quorum needs tomorrow. Empty for a node that did not lead then.
   */
  readonly roundTrip: Spread;
  /** The delay with which the event loop served the node's timer, in the past hour. */
  readonly eventLoopDelay: Spread;
  /** The time that term and vote took to become durable, or to fail to, since the node was started. */
  readonly persist: Spread;
}

export const NO_SPREAD: Spread = Object.freeze({ count: 0, p50Ms: 0, p99Ms: 0, recurringMs: 0, longestMs: 0 });
export const NOTHING_MEASURED: Measured = Object.freeze({
  roundTrip: NO_SPREAD,
  eventLoopDelay: NO_SPREAD,
  persist: NO_SPREAD,
});

/** Combines the worst values of each, so that timings which suit them suit all. */
export function worstOf(spreads: readonly Spread[]): Spread {
  return spreads.reduce(
    (worst, each) => ({
      count: Math.max(worst.count, each.count),
      p50Ms: Math.max(worst.p50Ms, each.p50Ms),
      p99Ms: Math.max(worst.p99Ms, each.p99Ms),
      recurringMs: Math.max(worst.recurringMs, each.recurringMs),
      longestMs: Math.max(worst.longestMs, each.longestMs),
    }),
    NO_SPREAD,
  );
}

/** The growth from the end of one bucket to the end of the next: a quantile is at most 9 % too great. */
const BUCKETS_PER_OCTAVE = 8;
/** The end of the first bucket. */
const FIRST_END_MS = 0.01;
/** The number of buckets: from a hundredth of a millisecond to ten minutes, the longest timing that is accepted. */
const BUCKETS = 26 * BUCKETS_PER_OCTAVE + 1;
/**
 * The number of parts of the window. The oldest goes as a whole when a new one begins, so the histogram reaches back
 * for 3 to 4 of them.
 */
const PARTS = 4;
/** A value counts as a habit when it is reached this often. */
const RECURRING = 3;

/** The greatest count that fits into 16 bits. */
const MOST_SHORT = 0xffff;

/** One part of the window. */
interface Part {
  /** Counts of 16 bits, which take half the memory, until one of them is too great for that. */
  counts: Uint16Array | Uint32Array;
  count: number;
  longestMs: number;
}

/**
 * The distribution of a quantity in the recent past. Each part of the window takes 0.6 kB from its first value on. A
 * process may have thousands of these, so no memory is taken in advance.
 */
export class SlidingHistogram {
  readonly #partMs: number;
  readonly #parts: (Part | undefined)[] = [];
  #newest = 0;
  #newestEndMs: number | undefined;

  /** @param windowMs the time that it reaches back, in milliseconds; `Infinity` forgets nothing. */
  constructor(windowMs: number) {
    this.#partMs = windowMs / PARTS;
  }

  note(valueMs: number, nowMs: number): void {
    this.#slide(nowMs);
    const part = this.#parts[this.#newest] ?? this.#begin();
    const bucket = bucketOf(valueMs);
    const count = (part.counts[bucket] ?? 0) + 1;
    if (count > MOST_SHORT && part.counts instanceof Uint16Array) part.counts = new Uint32Array(part.counts);
    part.counts[bucket] = count;
    part.count += 1;
    part.longestMs = Math.max(part.longestMs, valueMs);
  }

  /** The distribution within the window at `nowMs`. */
  spread(nowMs: number): Spread {
    this.#slide(nowMs);
    let count = 0;
    let longestMs = 0;
    for (const part of this.#parts) {
      if (part === undefined) continue;
      count += part.count;
      longestMs = Math.max(longestMs, part.longestMs);
    }
    if (count === 0) return NO_SPREAD;
    const counts = this.#sum();
    const atRank = (rank: number): number => Math.min(longestMs, endOfRank(rank, counts));
    return {
      count,
      p50Ms: atRank(Math.ceil(count * 0.5)),
      p99Ms: atRank(Math.ceil(count * 0.99)),
      recurringMs: count < RECURRING ? longestMs : atRank(count - RECURRING + 1),
      longestMs,
    };
  }

  /** Begins the newest part of the window. */
  #begin(): Part {
    const part: Part = { counts: new Uint16Array(BUCKETS), count: 0, longestMs: 0 };
    this.#parts[this.#newest] = part;
    return part;
  }

  #slide(nowMs: number): void {
    this.#newestEndMs ??= nowMs + this.#partMs;
    if (nowMs < this.#newestEndMs) return;
    // After a long silence each part is emptied, and none twice.
    const passed = Math.min(PARTS, Math.floor((nowMs - this.#newestEndMs) / this.#partMs) + 1);
    for (let each = 0; each < passed; each++) {
      this.#newest = (this.#newest + 1) % PARTS;
      const part = this.#parts[this.#newest];
      if (part === undefined) continue;
      part.counts.fill(0);
      part.count = 0;
      part.longestMs = 0;
    }
    this.#newestEndMs = nowMs + this.#partMs;
  }

  /** Adds up all parts, once for all quantiles. */
  #sum(): Uint32Array {
    const sum = new Uint32Array(BUCKETS);
    for (const part of this.#parts) {
      if (part === undefined || part.count === 0) continue;
      const { counts } = part;
      for (let bucket = 0; bucket < BUCKETS; bucket++) sum[bucket] = (sum[bucket] ?? 0) + (counts[bucket] ?? 0);
    }
    return sum;
  }
}

/** The end of the bucket that holds the value of that rank. Rank 1 is the least value. */
function endOfRank(rank: number, counts: Uint32Array): number {
  let passed = 0;
  for (let bucket = 0; bucket < BUCKETS; bucket++) {
    passed += counts[bucket] ?? 0;
    if (passed >= rank) return FIRST_END_MS * 2 ** (bucket / BUCKETS_PER_OCTAVE);
  }
  return Number.POSITIVE_INFINITY;
}

function bucketOf(valueMs: number): number {
  const octaves = Math.log2(Math.max(valueMs, FIRST_END_MS) / FIRST_END_MS);
  return Math.min(BUCKETS - 1, Math.ceil(octaves * BUCKETS_PER_OCTAVE));
}

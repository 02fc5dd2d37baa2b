/** The distribution of one quantity, in milliseconds. All values are 0 if nothing was measured. */
export interface Spread {
  /** The number of measurements. */
  readonly count: number;
  /** The median. Quantiles are rounded up, by at most 10 %. */
  readonly p50Ms: number;
  /** The 99th percentile. */
  readonly p99Ms: number;
  /** The third-highest value, which ignores one-off spikes. The maximum while there are fewer than three samples. */
  readonly recurringMs: number;
  /** The maximum. */
  readonly longestMs: number;
}

/** The measurements of a node: its network, its event loop and its disk. */
export interface Measured {
  /**
   * Heartbeat round-trip time in the past hour, over all voters, since the quorum may come to depend on any of them.
   * Empty if the node did not lead during that time.
   */
  readonly roundTrip: Spread;
  /** How late the node's timer fired, in the past hour. */
  readonly eventLoopDelay: Spread;
  /** Latency of writes of term and vote, including failed ones, since the node started. */
  readonly persist: Spread;
}

/** What nodes report besides. These are not keys of the public type, whose users expect a value for every key. */
export interface MeasuredWithLosses extends Measured {
  /**
   * One sample for each lease that a stall has cost in the past hour: the time from its last renewal until the node had
   * contact with a quorum or a leader again. Absent until a lease has expired.
   */
  readonly leaseGap?: Spread | undefined;
  /** The same for interruptions that outlasted the lease by more than 5 s, which the timings are not to blame for. */
  readonly outage?: Spread | undefined;
}

/** An interruption that outlasts the lease by more than this is an outage. Failing over is then the right response. */
export const OUTAGE_MS = 5_000;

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

/** Buckets grow geometrically, so that a quantile is at most 9 % too high. */
const BUCKETS_PER_OCTAVE = 8;
/** The end of the first bucket. */
const FIRST_END_MS = 0.01;
/** Covers 0.01 ms to ten minutes, the longest accepted timing. */
const BUCKETS = 26 * BUCKETS_PER_OCTAVE + 1;
/** The window is split into parts. The oldest is dropped when a new one begins, so 3 to 4 of them are covered. */
const PARTS = 4;
/** A value counts as recurring once it is reached this often. */
export const RECURRING = 3;

const MAX_UINT16 = 0xffff;

/** One part of the window. */
interface Part {
  /** 16-bit counts to save memory, widened when one would overflow. */
  counts: Uint16Array | Uint32Array;
  count: number;
  longestMs: number;
}

/**
 * The distribution of a quantity over a sliding window. Each part of the window takes 0.6 kB. A process may have
 * thousands of histograms, so parts are allocated on first use.
 */
export class SlidingHistogram {
  readonly #partMs: number;
  readonly #parts: (Part | undefined)[] = [];
  #newest = 0;
  #newestEndMs: number | undefined;

  /** @param windowMs the length of the window; `Infinity` keeps everything. */
  constructor(windowMs: number) {
    this.#partMs = windowMs / PARTS;
  }

  note(valueMs: number, nowMs: number): void {
    this.#slide(nowMs);
    const part = this.#parts[this.#newest] ?? this.#begin();
    const bucket = bucketOf(valueMs);
    const count = (part.counts[bucket] ?? 0) + 1;
    if (count > MAX_UINT16 && part.counts instanceof Uint16Array) part.counts = new Uint32Array(part.counts);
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

  #begin(): Part {
    const part: Part = { counts: new Uint16Array(BUCKETS), count: 0, longestMs: 0 };
    this.#parts[this.#newest] = part;
    return part;
  }

  #slide(nowMs: number): void {
    this.#newestEndMs ??= nowMs + this.#partMs;
    if (nowMs < this.#newestEndMs) return;
    // After a long gap, clear each part once.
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

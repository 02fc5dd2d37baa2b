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

/** A moment, by both clocks. */
export interface Instant {
  /** Milliseconds by the monotonic clock, from any origin. It never runs backwards. */
  readonly nowMs: number;
  /**
   * Wall time in milliseconds. It serves one purpose: it ends a lease that a suspended clock would keep alive (rule 8).
   */
  readonly wallMs: number;
}

/** Tells whether `instantMs` has passed. True for `undefined`. */
export function isPast(instantMs: number | undefined, nowMs: number): boolean {
  return instantMs === undefined || nowMs >= instantMs;
}

/** The longest time that a timer of Node.js can wait, 24.8 days: a longer one ends at once. */
export const MAX_TIMER_MS: number = 2 ** 31 - 1;

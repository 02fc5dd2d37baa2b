import type { Instant } from './instants.ts';

/**
 * The duration of a lease, counted from when the acknowledged heartbeat was *sent* (rule 8, lease; diss. 6.4.1). Voters
 * grant `electionTimeoutMinMs`. The lease is shorter, so that it expires first even if their clocks run fast and the
 * leader's runs slow, each by `maxClockDrift`.
 */
export function leaseDurationMs(electionTimeoutMinMs: number, maxClockDrift: number): number {
  return (electionTimeoutMinMs * (1 - maxClockDrift)) / (1 + maxClockDrift);
}

/** The end of a lease. It expires as soon as either clock reaches its end (rule 8, lease). */
export interface LeaseEnd {
  /** By the monotonic clock. */
  readonly endMs: number;
  /** By wall time. */
  readonly endWallMs: number;
}

/** The lease in interop mode, where leadership never expires (rule 15). */
export const ENDLESS_LEASE: LeaseEnd = Object.freeze({
  endMs: Number.POSITIVE_INFINITY,
  endWallMs: Number.POSITIVE_INFINITY,
});

/**
 * The remaining lease, by whichever clock leaves less; 0 once expired. Wall time is needed because the monotonic clock
 * stops while a machine is suspended.
 */
export function leaseLeftMs({ endMs, endWallMs }: LeaseEnd, { nowMs, wallMs }: Instant): number {
  return Math.max(0, Math.min(endMs - nowMs, endWallMs - wallMs));
}

/**
 * Records when each recent heartbeat was sent, by both clocks. Rounds older than a lease are dropped, because a
 * response to them cannot renew it.
 */
export class SentRounds {
  readonly #atMs: Float64Array;
  readonly #atWallMs: Float64Array;
  #newest = 0;

  /** @param kept the number of rounds to remember: at least as many as are sent while a lease lasts. */
  constructor(kept: number) {
    this.#atMs = new Float64Array(kept);
    this.#atWallMs = new Float64Array(kept);
  }

  /** The newest round that was sent; `0` before the first. */
  get newest(): number {
    return this.#newest;
  }

  /** Records that the next round is sent now, and returns its number. */
  add({ nowMs, wallMs }: Instant): number {
    this.#newest += 1;
    const slot = this.#newest % this.#atMs.length;
    this.#atMs[slot] = nowMs;
    this.#atWallMs[slot] = wallMs;
    return this.#newest;
  }

  /** Skips rounds that were never sent. */
  skip(count: number): void {
    for (let step = 1; step <= Math.min(count, this.#atMs.length); step++) {
      const slot = (this.#newest + step) % this.#atMs.length;
      this.#atMs[slot] = Number.NEGATIVE_INFINITY;
      this.#atWallMs[slot] = Number.NEGATIVE_INFINITY;
    }
    this.#newest += count;
  }

  /** When `round` was sent, by the monotonic clock; `-Infinity` if it was dropped or never sent. */
  sentAtMs(round: number): number {
    return this.#read(this.#atMs, round);
  }

  /** Like {@link SentRounds.sentAtMs}, by the wall clock. */
  sentAtWallMs(round: number): number {
    return this.#read(this.#atWallMs, round);
  }

  #read(times: Float64Array, round: number): number {
    if (round < 1 || round > this.#newest || round <= this.#newest - times.length) return Number.NEGATIVE_INFINITY;
    return times[round % times.length] ?? Number.NEGATIVE_INFINITY;
  }
}

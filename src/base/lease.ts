import type { Instant } from './instants.js';

/**
 * The length of a lease, counted from the time at which the answered heartbeat was *sent* (rule 8, lease; diss. 6.4.1).
 * The voters promise `electionTimeoutMinMs`. The lease is shorter, so that it ends first even if their clocks run fast
 * and the leader's runs slow, each by `maxClockDrift`.
 */
export function leaseDurationMs(electionTimeoutMinMs: number, maxClockDrift: number): number {
  return (electionTimeoutMinMs * (1 - maxClockDrift)) / (1 + maxClockDrift);
}

/** The end of a lease. It is over as soon as one of the two clocks says so (rule 8, lease). */
export interface LeaseEnd {
  /** By the monotonic clock. */
  readonly endMs: number;
  /** By wall time. */
  readonly endWallMs: number;
}

/** The lease in interop mode: no clock ends the leadership of plain graft (rule 15, interop mode). */
export const ENDLESS_LEASE: LeaseEnd = Object.freeze({
  endMs: Number.POSITIVE_INFINITY,
  endWallMs: Number.POSITIVE_INFINITY,
});

/**
 * The rest of a lease in milliseconds, by the clock that leaves less; 0 once it is over. The monotonic clock does not
 * see the time that a machine was suspended; wall time does.
 */
export function leaseLeftMs({ endMs, endWallMs }: LeaseEnd, { nowMs, wallMs }: Instant): number {
  return Math.max(0, Math.min(endMs - nowMs, endWallMs - wallMs));
}

/**
 * Remembers when each recent heartbeat left, by both clocks. Rounds older than a lease are forgotten, since an answer
 * to one of them could prolong nothing.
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

  /** Notes that the next round leaves now, and returns its number. */
  add({ nowMs, wallMs }: Instant): number {
    this.#newest += 1;
    const slot = this.#newest % this.#atMs.length;
    this.#atMs[slot] = nowMs;
    this.#atWallMs[slot] = wallMs;
    return this.#newest;
  }

  /** The time at which `round` left, by the monotonic clock; `-Infinity` if it was forgotten or never left. */
  sentAtMs(round: number): number {
    return this.#read(this.#atMs, round);
  }

  /** The time at which `round` left, by the wall clock; `-Infinity` likewise. */
  sentAtWallMs(round: number): number {
    return this.#read(this.#atWallMs, round);
  }

  #read(times: Float64Array, round: number): number {
    if (round < 1 || round > this.#newest || round <= this.#newest - times.length) return Number.NEGATIVE_INFINITY;
    return times[round % times.length] ?? Number.NEGATIVE_INFINITY;
  }
}

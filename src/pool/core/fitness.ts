/** The longest backoff, and the time without a lapse after which earlier ones are forgotten. */
export const MAX_FITNESS_BACKOFF_MS = 60_000;

/**
 * - `fit`: the member can keep a lease.
 * - `late`: responses arrive too late for that, or not at all.
 * - `unsteady`: they are in time again, but the member has been late repeatedly, and its backoff is not over.
 */
export type FitnessState = 'fit' | 'late' | 'unsteady';

/**
 * Whether a member should ask for shards (rules P15 and J15, unwell members). One that cannot keep a lease may still
 * reach the others, and they would hand its share over to it for as long as it asks.
 *
 * A single lapse costs no backoff, because an outage of NATS or of the voters looks the same to every member.
 */
export class Fitness {
  #isLate = false;
  #backoffMs = 0;
  #relapses = 0;
  /** When the backoff ends, or has ended. */
  #fitFromMs = Number.NEGATIVE_INFINITY;

  get isLate(): boolean {
    return this.#isLate;
  }

  /** For how long responses must be in time after the latest lapse; 0 unless that came soon after another one. */
  get backoffMs(): number {
    return this.#backoffMs;
  }

  /** Whether the member has relapsed twice. After the first time, it has yet to learn whether the others did too. */
  get keepsRelapsing(): boolean {
    return this.#relapses > 1;
  }

  /** Most members have relapsed, so the cause does not lie with this one. */
  excuseRelapses(): void {
    this.#relapses = 0;
  }

  state(nowMs: number): FitnessState {
    if (this.#isLate) return 'late';
    return nowMs < this.#fitFromMs ? 'unsteady' : 'fit';
  }

  /**
   * A lease has expired, or would have if the member led anything.
   * @param settleMs how long a new member waits for its share, which is also the first backoff.
   */
  lapse(nowMs: number, settleMs: number): void {
    if (this.#isLate) return;
    // A lapse during the backoff moves no shards, so it only starts that backoff again.
    if (nowMs >= this.#fitFromMs) this.#backoffMs = this.nextBackoffMs(nowMs - this.#fitFromMs, settleMs);
    this.#relapses = this.#backoffMs === 0 ? 0 : this.#relapses + 1;
    this.#isLate = true;
  }

  /** A response has arrived early enough to keep a lease. */
  recover(nowMs: number): void {
    if (this.#isLate) this.#fitFromMs = nowMs + this.#backoffMs;
    this.#isLate = false;
  }

  protected nextBackoffMs(fitForMs: number, settleMs: number): number {
    if (fitForMs >= MAX_FITNESS_BACKOFF_MS) return 0;
    return Math.min(MAX_FITNESS_BACKOFF_MS, Math.max(settleMs, 2 * this.#backoffMs));
  }
}

import type { Clock } from '../runtime/clock.ts';
import type { Permits } from '../runtime/concurrency.ts';
import type { SchedulePolicy, ScheduleRecord } from './core/schedule.ts';

/** One schedule's claim to a place among the runs that its group may have at once. It keeps its turn across other steps. */
export class RunSlot {
  readonly #slots: Permits | undefined;
  readonly #clock: Clock;
  readonly #onGranted: () => void;
  #claim: { readonly sinceMs: number; release: (() => void) | undefined } | undefined;

  /** @param slots undefined outside a group, where there is no limit. */
  constructor(slots: Permits | undefined, clock: Clock, onGranted: () => void) {
    this.#slots = slots;
    this.#clock = clock;
    this.#onGranted = onGranted;
  }

  get isAwaited(): boolean {
    return this.#claim !== undefined && this.#claim.release === undefined;
  }

  /**
   * Returns whether a run may start. Otherwise `onGranted` is called once it may. An interrupted run has had its turn, and
   * may have left its work half done, so it goes first.
   */
  tryTake(record: ScheduleRecord | undefined): boolean {
    if (this.#slots === undefined || this.#claim !== undefined) return !this.isAwaited;
    const claim = { sinceMs: this.#clock.nowMs(), release: this.#slots.tryAcquire() };
    this.#claim = claim;
    if (claim.release !== undefined) return true;
    void this.#slots.acquire(record?.last?.state === 'interrupted' ? 'first' : 'last').then((release) => {
      if (this.#claim !== claim) return release();
      claim.release = release;
      this.#onGranted();
    });
    return false;
  }

  release(): void {
    this.#claim?.release?.();
    this.#claim = undefined;
  }

  /** Returns a policy by which the wait so far has not made a run late. */
  forgiving(policy: SchedulePolicy): SchedulePolicy {
    if (this.#claim === undefined) return policy;
    const waitedMs = Math.ceil(this.#clock.nowMs() - this.#claim.sinceMs);
    return { ...policy, catchUpMs: policy.catchUpMs + waitedMs, repeatWithinMs: policy.repeatWithinMs + waitedMs };
  }
}

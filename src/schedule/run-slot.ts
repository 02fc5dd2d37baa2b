import type { Clock, Timer, Timers } from '../runtime/clock.ts';
import type { Permits } from '../runtime/concurrency.ts';
import type { SchedulePolicy, ScheduleRecord } from './core/schedule.ts';

/** After this long, a run without a timeout gives up its slot, so that hung jobs cannot stop a group. */
const MAX_HOLD_MS = 900_000;

export interface RunSlotDeps {
  readonly slots: Permits;
  /** A run that has crashed twice needs this single permit too. Otherwise the one that is the cause would end the others again. */
  readonly afterCrashes: Permits;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly policy: SchedulePolicy;
  readonly onGranted: () => void;
  readonly takeTurn: () => Promise<void>;
  /** Balancing leaves the schedule's shard alone while it is pinned. */
  readonly setPinned: (isPinned: boolean) => void;
}

interface Claim {
  readonly sinceMs: number;
  readonly releases: (() => void)[];
  isGranted: boolean;
}

/** One schedule's claim to a place among the runs that its group may have at once. It keeps its turn across other steps. */
export class RunSlot {
  readonly #deps: RunSlotDeps;
  #claim: Claim | undefined;
  /** How long the next run has waited before the current claim. */
  #creditMs = 0;
  #pin: { readonly limit: Timer | undefined } | undefined;

  constructor(deps: RunSlotDeps) {
    this.#deps = deps;
  }

  get isAwaited(): boolean {
    return this.#claim?.isGranted === false;
  }

  /** Waits for the schedules that have woken up earlier, which counts like the wait for a slot. */
  async takeTurn(): Promise<void> {
    const sinceMs = this.#deps.clock.nowMs();
    await this.#deps.takeTurn();
    this.#creditMs += this.#deps.clock.nowMs() - sinceMs;
  }

  /** Returns whether a run may start, and then pins its shard until {@link unpin}. Otherwise `onGranted` is called once it may. */
  tryTake(record: ScheduleRecord | undefined): boolean {
    const { timers, policy, setPinned } = this.#deps;
    if (this.#claim === undefined) void this.#acquire(record);
    if (this.isAwaited) return false;
    this.#pin ??= { limit: policy.timeoutMs ? undefined : timers.setTimer(MAX_HOLD_MS, () => this.release()) };
    setPinned(true);
    return true;
  }

  /** An interrupted run has had its turn, and may have left its work half done, so it goes first. */
  async #acquire(record: ScheduleRecord | undefined): Promise<void> {
    const { slots, afterCrashes, clock, onGranted } = this.#deps;
    const claim: Claim = { sinceMs: clock.nowMs(), releases: [], isGranted: false };
    this.#claim = claim;
    const place = record?.last?.state === 'interrupted' ? 'first' : 'last';
    for (const permits of (record?.crashes ?? 0) > 1 ? [afterCrashes, slots] : [slots]) {
      const release = permits.tryAcquire() ?? (await permits.acquire(place));
      if (this.#claim !== claim) return release();
      claim.releases.push(release);
    }
    claim.isGranted = true;
    onGranted();
  }

  /** Frees the slot while the store fails, or after a requested run. The due run keeps the credit for its wait so far. */
  giveWay(): void {
    this.#creditMs = this.#waitedMs;
    for (const release of this.#claim?.releases ?? []) release();
    this.#claim = undefined;
  }

  /** Frees the slot, since the run has ended or is not due any more. */
  release(): void {
    this.giveWay();
    this.#creditMs = 0;
  }

  unpin(): void {
    if (this.#pin === undefined) return;
    this.#pin.limit?.cancel();
    this.#pin = undefined;
    this.#deps.setPinned(false);
  }

  close(): void {
    this.release();
    this.unpin();
  }

  /** Returns a policy by which the wait so far has not made a run late. */
  forgiving(policy: SchedulePolicy): SchedulePolicy {
    const waitedMs = Math.ceil(this.#waitedMs);
    return { ...policy, catchUpMs: policy.catchUpMs + waitedMs, repeatWithinMs: policy.repeatWithinMs + waitedMs };
  }

  get #waitedMs(): number {
    return this.#creditMs + (this.#claim === undefined ? 0 : this.#deps.clock.nowMs() - this.#claim.sinceMs);
  }
}

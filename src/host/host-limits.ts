import { APPLY_TURN_MS, type ReplicaLimits } from '../replica/limits.js';
import { TransferPermits } from '../replica/transfer-permits.js';
import type { Clock } from '../runtime/clock.js';
import { Permits } from '../runtime/concurrency.js';
import { CacheSweeper } from './cache-sweeper.js';
import { HostHeaps } from './host-heaps.js';

/** How many snapshots a host writes at once, and how many it sends. */
const MAX_SNAPSHOTS = 2;

/**
 * The bounds of rule 29, shared by all groups of a host (docs/internals/groups.md, rule G12, bounds). With bounds of their
 * own, 300 groups could hold 300 times the memory, and delay the beats by 300 time slices.
 */
export class HostLimits implements ReplicaLimits {
  /** The bytes of this host's commands that wait for their outcome. */
  readonly pending = { bytes: 0 };
  /** The bytes that its leaders have appended and not yet applied. */
  readonly unapplied = { bytes: 0 };
  readonly turns: ApplyTurns;
  readonly taking = new Permits(MAX_SNAPSHOTS);
  readonly sending = new TransferPermits(MAX_SNAPSHOTS);
  readonly caches: CacheSweeper;
  readonly heaps: HostHeaps;

  constructor(clock: Clock) {
    this.caches = new CacheSweeper(clock);
    this.heaps = new HostHeaps(clock, this.caches);
    this.turns = new ApplyTurns(clock);
  }
}

/** One time slice for applying entries in each turn of the event loop, which the groups use in rotation. */
export class ApplyTurns {
  readonly #clock: Pick<Clock, 'nowMs' | 'afterPendingInput'>;
  #spentMs = 0;
  #isTurnRequested = false;
  /** The groups that have found the slice used up. They go before those that have used it. */
  #passedOver: (() => void)[] = [];
  #interrupted: (() => void)[] = [];

  constructor(clock: Pick<Clock, 'nowMs' | 'afterPendingInput'>) {
    this.#clock = clock;
  }

  /**
   * Calls `apply` with the end of the slice, if some of it is left. `apply` returns whether it is done.
   * @returns undefined if it is done. Otherwise a promise that resolves when it is time to call again.
   */
  use(apply: (endsAtMs: number) => boolean): Promise<void> | undefined {
    this.#requestTurn();
    if (this.#spentMs >= APPLY_TURN_MS) return new Promise((resolve) => this.#passedOver.push(resolve));
    const startMs = this.#clock.nowMs();
    const isDone = apply(startMs + APPLY_TURN_MS - this.#spentMs);
    this.#spentMs += this.#clock.nowMs() - startMs;
    return isDone ? undefined : new Promise((resolve) => this.#interrupted.push(resolve));
  }

  #requestTurn(): void {
    if (this.#isTurnRequested) return;
    this.#isTurnRequested = true;
    this.#clock.afterPendingInput(() => {
      const waiting = [...this.#passedOver.splice(0), ...this.#interrupted.splice(0)];
      this.#isTurnRequested = false;
      this.#spentMs = 0;
      for (const resume of waiting) resume();
    });
  }
}

/** The budget for calls, and what each counts for besides its request. */
const CALLS = { bytes: 32 * 1_048_576, overheadBytes: 2_048 } as const;

/**
 * Bounds the calls that wait on a host, or those that run on it. It is separate from the budget for commands, or the accepted
 * calls would leave no room for their own writes.
 */
export class CallBudget {
  readonly #bytesOf = new Map<string, number>();
  #freeBytes: number = CALLS.bytes;
  #onEmpty: (() => void) | undefined;

  has(name: string): boolean {
    return this.#bytesOf.has(name);
  }

  /** A group may hold as much as is left free, so those without a quorum cannot block the others. */
  tryAdd(name: string, request: Uint8Array): boolean {
    const ownBytes = this.#bytesOf.get(name) ?? 0;
    const bytes = request.length + CALLS.overheadBytes;
    if (Math.max(ownBytes, bytes) > this.#freeBytes) return false;
    this.#bytesOf.set(name, ownBytes + bytes);
    this.#freeBytes -= bytes;
    return true;
  }

  remove(name: string, request: Uint8Array): void {
    const bytes = request.length + CALLS.overheadBytes;
    const ownBytes = (this.#bytesOf.get(name) ?? 0) - bytes;
    this.#freeBytes += bytes;
    if (ownBytes > 0) this.#bytesOf.set(name, ownBytes);
    else this.#bytesOf.delete(name);
    if (this.#bytesOf.size === 0) this.#onEmpty?.();
  }

  /** For one waiter only. */
  untilEmpty(): Promise<void> {
    return new Promise((resolve) => {
      this.#onEmpty = resolve;
      if (this.#bytesOf.size === 0) resolve();
    });
  }
}

import { GraftError } from '../../base/errors.ts';
import { bindContext } from '../../runtime/async-context.ts';
import type { Clock } from '../../runtime/clock.ts';
import { untilAborted } from '../../runtime/timeouts.ts';
import type { RaftGroup } from '../core/raft/raft-group.ts';
import type { LogEntry, LogIndex } from '../core/replication/log.ts';
import { APPLY_TURN_MS, type ReplicaLimits } from '../limits/limits.ts';
import { READ_BYTES, type ReplicaLog } from '../log/replica-log.ts';
import type { ReplicatedState } from './replicated-state.ts';

export interface ApplyQueueDeps {
  readonly clock: Pick<Clock, 'nowMs' | 'setTimer' | 'afterPendingInput'>;
  readonly group: RaftGroup;
  readonly log: ReplicaLog;
  readonly limits: Pick<ReplicaLimits, 'turns'>;
  readonly state: Pick<ReplicatedState<unknown, unknown>, 'apply'> & {
    /** Wraps each turn. If it throws, the turn has been rolled back. */
    transaction?(applyTurn: () => void): void;
  };
  /**
   * Called after each entry and each restored snapshot, before the state changes again. Must not throw.
   * @param bytes the size of the entry's payload; 0 for a snapshot.
   */
  readonly onApplied?: (index: LogIndex, bytes: number) => void;
  /** Called before each time slice, which it may extend. */
  readonly takeExtraMs?: () => number;
  /** Called after each time slice, with its duration. */
  readonly onSpent?: (ms: number) => void;
  /** An entry could not be read or applied, or a snapshot could not be restored. Nothing is applied after that. */
  readonly onFailure: (error: unknown) => void;
}

interface ApplyWaiter {
  readonly index: LogIndex;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

export interface ApplyLimits {
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
}

/** A snapshot that replaces the state up to an entry. */
interface PendingRestore {
  readonly index: LogIndex;
  readonly restore: () => Promise<unknown> | undefined;
  readonly done: () => void;
}

/** Applies committed entries in order, each once (docs/internals/replication.md, rule 27, applying). */
export class ApplyQueue {
  readonly #deps: ApplyQueueDeps;
  readonly #waiting = new Set<ApplyWaiter>();
  #applied: LogIndex = 0;
  #restored: LogIndex = 0;
  #restoring: LogIndex | undefined;
  #committed: LogIndex = 0;
  #isBusy = false;
  #isInTransaction = false;
  #turnEndsAtMs = 0;
  #closed: { readonly reason: unknown } | undefined;
  /** The remaining steps of a partly applied entry. */
  #steps: Iterator<void> | undefined;
  readonly #afterEntry: { readonly run: () => void; readonly reject: (error: unknown) => void }[] = [];
  readonly #restores: PendingRestore[] = [];

  constructor(deps: ApplyQueueDeps) {
    this.#deps = deps;
  }

  get applied(): LogIndex {
    return this.#applied;
  }

  /** The last entry of the newest snapshot that has replaced the state; 0 if none has. */
  get restored(): LogIndex {
    return this.#restored;
  }

  /**
   * The last entry of the snapshot that is being restored; undefined if none is. The state is incomplete meanwhile, and
   * stays so if restoring fails.
   */
  get restoring(): LogIndex | undefined {
    return this.#restoring;
  }

  /** Applies the entries up to `upTo` as soon as possible. */
  commit(upTo: LogIndex): void {
    if (this.#closed !== undefined) return;
    this.#committed = Math.max(this.#committed, upTo);
    if (!this.#isBusy) void this.#run();
  }

  /** Like {@link commit}, but resolves when the entries are applied. @throws the reason given to {@link close}. */
  async replay(index: LogIndex): Promise<void> {
    if (this.#closed !== undefined) throw this.#closed.reason;
    if (index <= this.#applied) return;
    let waiter: ApplyWaiter | undefined;
    await new Promise<void>((resolve, reject) => {
      waiter = { index, resolve, reject };
      this.#waiting.add(waiter);
      this.commit(index);
    }).finally(() => waiter && this.#waiting.delete(waiter));
  }

  /**
   * Queues `restore`, which brings the state to the entry `index`. It is skipped if the state is already there. Nothing is
   * applied or captured until its promise, if any, has resolved. Resolves after that; never, if the queue has failed or is
   * closed.
   */
  async replace(index: LogIndex, restore: PendingRestore['restore']): Promise<void> {
    await new Promise<void>((resolve) => {
      this.#restores.push({ index, restore, done: resolve });
      if (!this.#isBusy) void this.#run();
    });
  }

  /**
   * Resolves when the entry `index` is applied.
   * @throws GraftError `NO_ANSWER` after `timeoutMs`; the reason given to {@link close}; the reason of `signal` when that
   *   aborts.
   */
  async until(index: LogIndex, { timeoutMs, signal }: ApplyLimits): Promise<void> {
    if (index <= this.#applied) return;
    if (this.#closed !== undefined) throw this.#closed.reason;
    let stop = (): void => undefined;
    const applied = new Promise<void>((resolve, reject) => {
      const waiting = { index, resolve, reject };
      const timer = this.#deps.clock.setTimer(timeoutMs, () => reject(this.#lags(index)));
      this.#waiting.add(waiting);
      stop = () => {
        timer.cancel();
        this.#waiting.delete(waiting);
      };
    });
    try {
      await untilAborted(applied, signal);
    } finally {
      stop();
    }
  }

  /**
   * Calls `action` as soon as no entry is partly applied and no snapshot is being restored. A snapshot from the middle of
   * an entry would lose the rest of its commands (rule 32, batches).
   * @throws the error of `action`; the reason given to {@link close}.
   */
  async betweenEntries<Found>(action: () => Found): Promise<Found> {
    if (this.#closed !== undefined) throw this.#closed.reason;
    if (this.#steps === undefined && this.#restoring === undefined && !this.#isInTransaction) return action();
    return await new Promise((resolve, reject) => {
      this.#afterEntry.push({ run: bindContext(() => resolve(this.betweenEntries(action))), reject });
    });
  }

  close(reason: unknown): void {
    this.#closed = { reason };
    this.#committed = this.#applied;
    this.#isBusy = true;
    for (const { reject } of [...this.#waiting, ...this.#afterEntry.splice(0)]) reject(reason);
  }

  async #run(): Promise<void> {
    const { clock, group, log } = this.#deps;
    this.#isBusy = true;
    this.#turnEndsAtMs = clock.nowMs() + APPLY_TURN_MS;
    try {
      while (this.#restores.length > 0 || this.#applied < this.#committed) {
        const pending = this.#restores.shift();
        if (pending !== undefined) {
          const restored = this.#beginRestore(pending);
          if (restored !== undefined) await restored;
          if (this.#closed !== undefined) return;
          this.#endRestore(pending);
          continue;
        }
        // Later entries can still be replaced while the disk is being read.
        const upTo = this.#committed;
        const from = this.#applied + 1;
        // Most entries are cached, and need no await.
        const read = group.replicator?.recent(from, READ_BYTES) ?? (await log.read(from, READ_BYTES));
        for (let turn = this.#applyOrWait(read, upTo); turn !== undefined; turn = this.#applyOrWait(read, upTo)) {
          this.#wake();
          await turn;
          this.#turnEndsAtMs = clock.nowMs() + APPLY_TURN_MS;
        }
        this.#wake();
      }
      this.#isBusy = false;
    } catch (error) {
      // The queue stays busy, so it applies nothing more. Closing ends a read or a restore with an error.
      if (this.#closed === undefined) this.#deps.onFailure(error);
    }
  }

  #beginRestore({ index, restore }: PendingRestore): Promise<unknown> | undefined {
    if (index <= this.#applied || this.#closed !== undefined) return undefined;
    this.#restoring = index;
    return restore();
  }

  #endRestore({ index, done }: PendingRestore): void {
    if (this.#restoring !== undefined) {
      this.#restoring = undefined;
      this.#restored = index;
      this.#endEntry(index, 0);
      this.#wake();
    }
    done();
  }

  /** @returns undefined if all is applied, and otherwise the wait for the next turn. */
  #applyOrWait(read: readonly LogEntry[], upTo: LogIndex): Promise<void> | undefined {
    return this.#deps.limits.turns.use((endsAtMs) => {
      const { clock, state, onSpent, takeExtraMs } = this.#deps;
      this.#turnEndsAtMs = endsAtMs + (takeExtraMs?.() ?? 0);
      const startMs = clock.nowMs();
      const isDone =
        state.transaction === undefined ? this.#applyInTurn(read, upTo) : this.#applyInTransaction(read, upTo);
      onSpent?.(Math.max(0, clock.nowMs() - startMs));
      return isDone;
    }, this.#turnEndsAtMs);
  }

  /** A transaction never outlasts its turn, so no reader and no snapshot sees uncommitted commands (rule 52). */
  #applyInTransaction(read: readonly LogEntry[], upTo: LogIndex): boolean {
    const before = this.#applied;
    if (before >= Math.min(upTo, this.#committed, read.at(-1)?.index ?? 0)) return true;
    let isDone = true;
    this.#isInTransaction = true;
    try {
      this.#deps.state.transaction?.(() => {
        isDone = this.#applyInTurn(read, upTo);
      });
    } catch (cause) {
      // A closing leader serves reads until its work has ended, and they must not count on what was rolled back.
      this.#applied = before;
      this.#deps.onFailure(cause);
      this.close(this.#closed?.reason ?? new GraftError('NODE_CLOSED', 'the state machine has failed', { cause }));
    }
    this.#isInTransaction = false;
    this.#runAfterEntry();
    return isDone;
  }

  /**
   * Continues with the entries that were read, up to the entry `upTo`. One read can have thousands of commands, and a slow
   * state machine would delay heartbeats for all of them.
   * @returns false if the turn is over.
   */
  #applyInTurn(read: readonly LogEntry[], upTo: LogIndex): boolean {
    const { state } = this.#deps;
    const first = read[0]?.index ?? 0;
    do {
      const entry = read[this.#applied + 1 - first];
      // The queue may have been closed meanwhile.
      if (entry === undefined || entry.index > Math.min(upTo, this.#committed)) return true;
      this.#steps ??= state.apply(entry, this.#mustPause);
      if (this.#steps.next().done) this.#endEntry(entry.index, entry.payload.length);
    } while (!this.#mustPause());
    return false;
  }

  readonly #mustPause = (): boolean => this.#deps.clock.nowMs() >= this.#turnEndsAtMs;

  #endEntry(index: LogIndex, bytes: number): void {
    this.#steps = undefined;
    this.#applied = index;
    this.#deps.onApplied?.(index, bytes);
    if (this.#afterEntry.length === 0) return;
    // The turn ends here, so that the waiting actions find a commit between two entries.
    if (this.#isInTransaction) this.#turnEndsAtMs = Number.NEGATIVE_INFINITY;
    else this.#runAfterEntry();
  }

  #runAfterEntry(): void {
    for (const { run } of this.#afterEntry.splice(0)) run();
  }

  #wake(): void {
    for (const { index, resolve } of this.#waiting) if (index <= this.#applied) resolve();
  }

  #lags(index: LogIndex): GraftError {
    const text = `the read needs entry ${index}, and this replica has applied ${this.#applied}`;
    return new GraftError('NO_ANSWER', `${text}: read again later, or on another replica`);
  }
}

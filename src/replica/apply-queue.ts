import { GraftError } from '../base/errors.js';
import type { LogEntry, LogIndex } from '../core/replication/log.js';
import type { Clock } from '../runtime/clock.js';
import { untilAborted } from '../runtime/timeouts.js';

/** The functions that connect an {@link ApplyQueue}. */
export interface ApplyQueuePorts {
  readonly clock: Pick<Clock, 'nowMs' | 'setTimer' | 'afterPendingInput'>;
  /** Returns the entry `from` and some of those after it, or a promise of them if they have to be read from the disk. */
  readonly entries: (from: LogIndex) => readonly LogEntry[] | Promise<readonly LogEntry[]>;
  /** Applies an entry in steps. A step has to end as soon as `mustPause` says so. */
  readonly apply: (entry: LogEntry, mustPause: () => boolean) => Iterator<void>;
  /** Hears of an error of the two functions above. Nothing is applied after it. */
  readonly failed: (error: unknown) => void;
}

/** A call that waits until an entry is applied. */
interface WaitingForEntry {
  readonly index: LogIndex;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

/** The limits of a call that waits until an entry is applied. */
export interface ApplyLimits {
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
}

/** A state that replaces everything up to an entry. */
interface Replacing {
  readonly index: LogIndex;
  readonly restore: () => Promise<unknown> | undefined;
  readonly done: () => void;
}

/** The time that entries are applied for before messages get a turn, in milliseconds. */
const TURN_MS = 5;

/** Applies committed entries in order, each once (docs/internals/replication.md, rule 27, applying). */
export class ApplyQueue {
  readonly #ports: ApplyQueuePorts;
  readonly #waiting = new Set<WaitingForEntry>();
  #applied: LogIndex = 0;
  #restored: LogIndex = 0;
  #restoring: LogIndex | undefined;
  #committed: LogIndex = 0;
  #isBusy = false;
  #turnEndsAtMs = 0;
  #closed: { readonly reason: unknown } | undefined;
  /** The steps that are left of an entry which is applied in part. */
  #steps: Iterator<void> | undefined;
  readonly #afterEntry: { readonly run: () => void; readonly reject: (error: unknown) => void }[] = [];
  readonly #replacing: Replacing[] = [];

  constructor(ports: ApplyQueuePorts) {
    this.#ports = ports;
  }

  /** The last entry that was applied. */
  get applied(): LogIndex {
    return this.#applied;
  }

  /** The last entry of the newest snapshot that has replaced the state; 0 if none has. */
  get restored(): LogIndex {
    return this.#restored;
  }

  /**
   * The last entry of the snapshot that is being restored; undefined if none is. The state is incomplete meanwhile, and stays
   * so if restoring fails.
   */
  get restoring(): LogIndex | undefined {
    return this.#restoring;
  }

  /** Applies the entries up to `upTo` as soon as possible. */
  commit(upTo: LogIndex): void {
    this.#committed = Math.max(this.#committed, upTo);
    if (!this.#isBusy) void this.#run();
  }

  /**
   * Calls `restore`, which brings the state to the entry `index`. It waits for its turn, and is left out if the state is
   * already there. Nothing is applied or captured until its promise, if any, has resolved. Resolves after that; never, if
   * the queue has failed or is closed.
   */
  async replace(index: LogIndex, restore: Replacing['restore']): Promise<void> {
    await new Promise<void>((resolve) => {
      this.#replacing.push({ index, restore, done: resolve });
      if (!this.#isBusy) void this.#run();
    });
  }

  /**
   * Resolves when the entry `index` is applied.
   * @throws GraftError `NO_ANSWER` when that takes longer than `timeoutMs`; the error that {@link close} is given before;
   *   the reason of `signal` when that aborts.
   */
  async until(index: LogIndex, { timeoutMs, signal }: ApplyLimits): Promise<void> {
    if (index <= this.#applied) return;
    if (this.#closed !== undefined) throw this.#closed.reason;
    let stop = (): void => undefined;
    const applied = new Promise<void>((resolve, reject) => {
      const waiting = { index, resolve, reject };
      const timer = this.#ports.clock.setTimer(timeoutMs, () => reject(this.#lags(index)));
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
   * Calls `look` when no entry is applied in part and no snapshot is being restored: now, or when that has ended. A snapshot
   * from the middle of an entry would lose the rest of its commands (rule 32, batches).
   * @throws the error of `look`; the error that {@link close} is given before.
   */
  async betweenEntries<Found>(look: () => Found): Promise<Found> {
    if (this.#closed !== undefined) throw this.#closed.reason;
    if (this.#steps === undefined && this.#restoring === undefined) return look();
    return await new Promise((resolve, reject) => {
      this.#afterEntry.push({ run: () => resolve(this.betweenEntries(look)), reject });
    });
  }

  /** Applies nothing more. */
  close(reason: unknown): void {
    this.#closed = { reason };
    this.#committed = this.#applied;
    this.#isBusy = true;
    for (const { reject } of [...this.#waiting, ...this.#afterEntry.splice(0)]) reject(reason);
  }

  async #run(): Promise<void> {
    const { clock, entries } = this.#ports;
    this.#isBusy = true;
    this.#turnEndsAtMs = clock.nowMs() + TURN_MS;
    try {
      while (this.#replacing.length > 0 || this.#applied < this.#committed) {
        const replacing = this.#replacing.shift();
        if (replacing !== undefined) {
          const restored = this.#beginRestore(replacing);
          if (restored !== undefined) await restored;
          if (this.#closed !== undefined) return;
          this.#endRestore(replacing);
          continue;
        }
        // Entries behind this one can still be replaced by others while the disk is read.
        const upTo = this.#committed;
        const found = entries(this.#applied + 1);
        // An await costs a turn, and most entries are in memory.
        const read = found instanceof Promise ? await found : found;
        while (!this.#applyInTurn(read, upTo)) {
          this.#wake();
          await new Promise<void>((resolve) => clock.afterPendingInput(resolve));
          this.#turnEndsAtMs = clock.nowMs() + TURN_MS;
        }
        this.#wake();
      }
      this.#isBusy = false;
    } catch (error) {
      // The queue stays busy, so it applies nothing more.
      this.#ports.failed(error);
    }
  }

  #beginRestore({ index, restore }: Replacing): Promise<unknown> | undefined {
    if (index <= this.#applied || this.#closed !== undefined) return undefined;
    this.#restoring = index;
    return restore();
  }

  #endRestore({ index, done }: Replacing): void {
    if (this.#restoring !== undefined) {
      this.#restoring = undefined;
      this.#restored = index;
      this.#endEntry(index);
      this.#wake();
    }
    done();
  }

  /**
   * Goes on with the entries that were read, up to the entry `upTo`. One read can have thousands of commands, and a slow
   * state machine would hold up heartbeats for all of them.
   * @returns false if the time is over.
   */
  #applyInTurn(read: readonly LogEntry[], upTo: LogIndex): boolean {
    const { apply } = this.#ports;
    const first = read[0]?.index ?? 0;
    do {
      const entry = read[this.#applied + 1 - first];
      // The queue may have been closed meanwhile.
      if (entry === undefined || entry.index > Math.min(upTo, this.#committed)) return true;
      this.#steps ??= apply(entry, this.#mustPause);
      if (this.#steps.next().done) this.#endEntry(entry.index);
    } while (!this.#mustPause());
    return false;
  }

  readonly #mustPause = (): boolean => this.#ports.clock.nowMs() >= this.#turnEndsAtMs;

  #endEntry(index: LogIndex): void {
    this.#steps = undefined;
    this.#applied = index;
    if (this.#afterEntry.length > 0) for (const { run } of this.#afterEntry.splice(0)) run();
  }

  #wake(): void {
    for (const { index, resolve } of this.#waiting) if (index <= this.#applied) resolve();
  }

  #lags(index: LogIndex): GraftError {
    const text = `the read needs entry ${index}, and this replica has applied ${this.#applied}`;
    return new GraftError('NO_ANSWER', `${text}: read again later, or on another replica`);
  }
}

import { GraftError } from '../../base/errors.ts';
import type { Message, WriteNumber } from '../../base/messages.ts';
import type { Timer, Timers } from '../../runtime/clock.ts';
import { type Persist, type Sending, supersedes } from '../core/effects.ts';

/** The end of a write, as an input for the elector. */
export type WriteEnd = { readonly kind: 'persisted'; readonly write: WriteNumber } | { readonly kind: 'persistFailed' };

/** None of these functions may throw. */
export interface LogWriterDeps {
  /** Resolves when the state is durable. Rejects when that is not certain. */
  readonly persist: (state: Persist) => Promise<void>;
  readonly send: (sending: Sending) => void;
  /** Called for a message that must wait for a write. */
  readonly held: (message: Message) => void;
  readonly ended: (end: WriteEnd) => void;
  readonly timers: Timers;
  readonly report: (error: GraftError) => void;
}

/** File operations wait in the same queue as the application's hashing, compression and image work. */
export const SLOW_WRITE_ADVICE =
  "check the disk, and whether other work keeps Node's thread pool busy (UV_THREADPOOL_SIZE)";

/** The disk is reported as stalled when a pending write takes longer than this. */
const STALL_MS = 5000;
/** The last part of that time has its own timer, so that a process that was frozen can finish its write before the report. */
const STALL_GRACE_MS = 1000;
/**
 * Without a limit, a peer that invents ids could exhaust the memory of a node whose disk is stalled. Every rule
 * tolerates message loss.
 */
const MAX_HELD = 1024;

/**
 * Writes term and vote to the log without blocking the election, and holds back the messages that depend on them (rule
 * 1). One write is in flight at a time. Of those requested meanwhile, only the newest is made, since each holds the
 * whole state.
 */
export class LogWriter {
  readonly #deps: LogWriterDeps;
  readonly #held: Sending[] = [];
  readonly #onFlushed: (() => void)[] = [];
  #writing: Persist | undefined;
  #next: Persist | undefined;
  /** The newest completed write. */
  #durable: WriteNumber = 0;
  #stopped = false;

  constructor(deps: LogWriterDeps) {
    this.#deps = deps;
  }

  get isIdle(): boolean {
    return this.#writing === undefined;
  }

  /** Resolves when no write is pending. */
  async flushed(): Promise<void> {
    if (!this.isIdle) await new Promise<void>((resolve) => this.#onFlushed.push(resolve));
  }

  write(state: Persist): void {
    if (this.isIdle) void this.#write(state);
    else this.#next = state;
  }

  sendWhenDurable(sending: Sending): void {
    if (sending.after <= this.#durable) this.#deps.send(sending);
    else this.#hold(sending);
  }

  /** Drops the held messages, and ignores the end of a pending write. */
  stop(): void {
    this.#stopped = true;
    this.#held.length = 0;
  }

  #hold(sending: Sending): void {
    const { message } = sending;
    const older = this.#held.findIndex((held) => supersedes(sending, held));
    if (older >= 0) this.#held.splice(older, 1);
    if (this.#held.length >= MAX_HELD) return;
    this.#held.push(sending);
    this.#deps.held(message);
  }

  async #write(state: Persist): Promise<void> {
    this.#writing = state;
    const { persist, report, timers } = this.#deps;
    const alarm = watchForStall(timers, report);
    let isDurable = true;
    try {
      await persist(state);
    } catch {
      isDurable = false;
    }
    alarm.cancel();
    if (this.#stopped) return;
    this.#writing = undefined;
    const next = this.#next;
    this.#next = undefined;
    if (!isDurable) {
      // The held messages may depend on the state that was not written. The elector responds by requesting another
      // write.
      this.#held.length = 0;
      this.#end({ kind: 'persistFailed' });
      return;
    }
    this.#durable = state.write;
    if (next !== undefined) void this.#write(next);
    this.#release();
    this.#end({ kind: 'persisted', write: state.write });
  }

  #end(end: WriteEnd): void {
    this.#deps.ended(end);
    if (this.isIdle) for (const resolve of this.#onFlushed.splice(0)) resolve();
  }

  #release(): void {
    const { send } = this.#deps;
    const waiting = this.#held.splice(0);
    for (const sending of waiting) {
      if (sending.after <= this.#durable) send(sending);
      else this.#held.push(sending);
    }
  }
}

/** Reports a stalled disk, unless the returned timer is cancelled when a write ends. */
export function watchForStall(timers: Timers, report: (error: GraftError) => void): Timer {
  let timer = timers.setTimer(STALL_MS - STALL_GRACE_MS, () => {
    timer = timers.setTimer(STALL_GRACE_MS, () => {
      const text = `a write to the log has been pending for ${STALL_MS} ms: this node can store neither votes nor entries until it ends; ${SLOW_WRITE_ADVICE}`;
      report(new GraftError('LOG_WRITE_HANGS', text));
    });
  });
  return { cancel: () => timer.cancel() };
}

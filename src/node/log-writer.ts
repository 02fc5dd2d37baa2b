import { GraftError } from '../base/errors.js';
import type { Message, WriteNumber } from '../base/messages.js';
import { type Persist, receiverOf, type Sending } from '../core/election/effects.js';
import type { Timers } from '../runtime/clock.js';

/** The end of a write, as an input for the elector. */
export type WriteEnd = { readonly kind: 'persisted'; readonly write: WriteNumber } | { readonly kind: 'persistFailed' };

/** The connections of a {@link LogWriter}. None of these functions may throw. */
export interface LogWriterPorts {
  /** Resolves when the state is durable. Rejects when that is not certain. */
  readonly persist: (state: Persist) => Promise<void>;
  /** Sends a message, or broadcasts it. */
  readonly carry: (sending: Sending) => void;
  /** This message has to wait. */
  readonly held: (message: Message) => void;
  readonly ended: (end: WriteEnd) => void;
  readonly timers: Timers;
  readonly report: (error: GraftError) => void;
}

/** A write that lasts longer is reported. */
const HANGING_MS = 5000;
/**
 * The most messages that wait for a write. Without a limit, somebody who makes up ids could fill the memory of a node whose
 * disk hangs. Every rule allows for lost messages.
 */
const MOST_HELD = 1024;

/**
 * Writes term and vote to the log, and holds the messages that wait for them (rule 1). One write is under way at a time.
 * Of those that are asked for meanwhile only the newest is made, since it holds the whole state.
 */
export class LogWriter {
  readonly #ports: LogWriterPorts;
  readonly #held: Sending[] = [];
  #writing: Persist | undefined;
  #next: Persist | undefined;
  /** The newest write that has ended. */
  #durable: WriteNumber = 0;
  #stopped = false;

  constructor(ports: LogWriterPorts) {
    this.#ports = ports;
  }

  /** True when no write is under way. */
  get isIdle(): boolean {
    return this.#writing === undefined;
  }

  /** Writes this state as soon as the write that is under way has ended. */
  write(state: Persist): void {
    if (this.#writing === undefined) void this.#write(state);
    else this.#next = state;
  }

  /** Sends a message now, or when the write that it waits for has ended. */
  carryWhenDurable(sending: Sending): void {
    if (sending.after <= this.#durable) this.#ports.carry(sending);
    else this.#hold(sending);
  }

  /** Sends nothing more, and tells of no write any more. */
  stop(): void {
    this.#stopped = true;
    this.#held.length = 0;
  }

  /**
   * Holds a message back. It takes the place of an older one of its kind to the same node: that one says nothing any more,
   * and there would be one for each heartbeat while a disk hangs.
   */
  #hold(sending: Sending): void {
    const { message } = sending;
    const older = this.#held.findIndex((held) => replaces(sending, held));
    if (older >= 0) this.#held.splice(older, 1);
    if (this.#held.length >= MOST_HELD) return;
    this.#held.push(sending);
    this.#ports.held(message);
  }

  async #write(state: Persist): Promise<void> {
    this.#writing = state;
    const { ended, persist, report, timers } = this.#ports;
    const alarm = timers.setTimer(HANGING_MS, () => {
      const text = `a write to the log has lasted for ${HANGING_MS} ms: this node neither votes nor answers until it ends; look at the disk`;
      report(new GraftError('LOG_WRITE_HANGS', text));
    });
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
      // A message may rely on the state that was not written. The elector asks for another write when it hears of this.
      this.#held.length = 0;
      ended({ kind: 'persistFailed' });
      return;
    }
    this.#durable = state.write;
    if (next !== undefined) void this.#write(next);
    this.#release();
    ended({ kind: 'persisted', write: state.write });
  }

  #release(): void {
    const { carry } = this.#ports;
    const waiting = this.#held.splice(0);
    for (const sending of waiting) {
      if (sending.after <= this.#durable) carry(sending);
      else this.#held.push(sending);
    }
  }
}

function replaces(sending: Sending, older: Sending): boolean {
  return (
    receiverOf(older) === receiverOf(sending) &&
    older.message.kind === sending.message.kind &&
    isPreVote(older.message) === isPreVote(sending.message)
  );
}

function isPreVote(message: Message): boolean {
  return message.kind === 'voteResponse' && message.preVote;
}

import type { Clock, Timer } from '../../runtime/clock.js';
import type { FromWorker } from '../between/messages.js';
import type { SharedStatus } from '../between/shared-status.js';

/**
 * The number of messages that may be unread in the main thread. Beyond it, messages that can be spared are left out.
 */
const MOST_UNREAD = 256;

/** The part of a `MessagePort` that is needed. */
export interface OutboxPort {
  postMessage(message: FromWorker): void;
}

/**
 * Sends messages to the main thread, in order. The queue of a main thread that hangs for ever must not grow for ever.
 *
 * While too many messages are unread, errors and traces are left out. Errors are counted all the same. Of the changes
 * of leader, only the newest is kept, and sent later. Answers and messages about leadership are always sent. Their
 * number is limited, since a node whose main thread hangs soon stops leading.
 */
export class WorkerOutbox {
  readonly #port: OutboxPort;
  readonly #sharedStatus: SharedStatus;
  #posted = 0;
  #heldBack: FromWorker | undefined;

  constructor(port: OutboxPort, sharedStatus: SharedStatus) {
    this.#port = port;
    this.#sharedStatus = sharedStatus;
  }

  get isFull(): boolean {
    return ((this.#posted - this.#sharedStatus.messagesRead) | 0) >= MOST_UNREAD;
  }

  post(message: FromWorker): void {
    this.release();
    if (this.isFull && message.kind === 'leaderChange') this.#heldBack = message;
    else if (!this.isFull || (message.kind !== 'error' && message.kind !== 'trace')) this.#send(message);
  }

  /** Sends the message that was held back, if there is room again. */
  release(): void {
    if (this.#heldBack === undefined || this.isFull) return;
    this.#send(this.#heldBack);
    this.#heldBack = undefined;
  }

  #send(message: FromWorker): void {
    this.#posted = (this.#posted + 1) | 0;
    this.#port.postMessage(message);
  }
}

/** Options of a {@link MainThreadWatch}. */
export interface MainThreadWatchOptions {
  readonly sharedStatus: SharedStatus;
  readonly clock: Clock;
  /** The longest time that the main thread may show no life, in milliseconds. */
  readonly timeoutMs: number;
  readonly onSilent: (silentMs: number) => void;
  readonly onLife: () => void;
  /** Called at every check. */
  readonly onCheck: () => void;
}

/** The number of checks in one timeout. */
const CHECKS_PER_TIMEOUT = 20;
const LONGEST_INTERVAL_MS = 250;

/**
 * Finds out whether the main thread shows life. Its life sign is a counter in shared memory, which a timer of the main
 * thread increases.
 *
 * Only time in which this thread has run counts as silence. If the whole process was stopped, the clock has gone on
 * when it wakes up, and the counter has not: that is no sign of a hung main thread.
 */
export class MainThreadWatch {
  readonly #options: MainThreadWatchOptions;
  readonly #intervalMs: number;
  #timer: Timer | undefined;
  #beats: number;
  #checkedAtMs: number;
  #silentMs = 0;
  #silent = false;

  constructor(options: MainThreadWatchOptions) {
    this.#options = options;
    this.#intervalMs = Math.min(LONGEST_INTERVAL_MS, options.timeoutMs / CHECKS_PER_TIMEOUT);
    this.#beats = options.sharedStatus.beats;
    this.#checkedAtMs = options.clock.nowMs();
  }

  start(): void {
    this.#timer = this.#options.clock.setTimer(this.#intervalMs, () => {
      this.start();
      this.#check();
    });
  }

  stop(): void {
    this.#timer?.cancel();
  }

  /** The time for which the main thread has shown no life, in milliseconds. */
  silentMs(): number {
    const { sharedStatus, clock } = this.#options;
    const nowMs = clock.nowMs();
    const { beats } = sharedStatus;
    if (beats === this.#beats) this.#silentMs += Math.min(nowMs - this.#checkedAtMs, 2 * this.#intervalMs);
    else this.#silentMs = 0;
    this.#beats = beats;
    this.#checkedAtMs = nowMs;
    return this.#silentMs;
  }

  #check(): void {
    const { timeoutMs, onSilent, onLife, onCheck } = this.#options;
    const silentMs = this.silentMs();
    const silent = silentMs > timeoutMs;
    if (silent !== this.#silent) {
      this.#silent = silent;
      if (silent) onSilent(silentMs);
      else onLife();
    }
    onCheck();
  }
}

/** The number of requests that may wait for an answer. */
const MOST_WAITING = 64;

/** Asks the user's `grantVote` in the main thread. If the answer does not come in time, the vote is refused. */
export class GrantVoteRequests {
  readonly #outbox: WorkerOutbox;
  readonly #clock: Clock;
  readonly #limitMs: number;
  readonly #waiting = new Map<number, (granted: boolean) => void>();
  #asked = 0;

  constructor({
    outbox,
    clock,
    limitMs,
  }: { readonly outbox: WorkerOutbox; readonly clock: Clock; readonly limitMs: number }) {
    this.#outbox = outbox;
    this.#clock = clock;
    this.#limitMs = limitMs;
  }

  ask(position: Uint8Array): Promise<boolean> {
    // A main thread that hangs would find these questions only later, when nobody needs the answer.
    if (this.#waiting.size >= MOST_WAITING || this.#outbox.isFull) return Promise.resolve(false);
    this.#asked += 1;
    const number = this.#asked;
    return new Promise((resolve) => {
      const timer = this.#clock.setTimer(this.#limitMs, () => this.answer(number, false));
      this.#waiting.set(number, (granted) => {
        timer.cancel();
        resolve(granted);
      });
      this.#outbox.post({ kind: 'grantVote', number, position });
    });
  }

  /** Takes an answer. One that comes too late has no effect. */
  answer(number: number, granted: boolean): void {
    const settle = this.#waiting.get(number);
    this.#waiting.delete(number);
    settle?.(granted);
  }
}

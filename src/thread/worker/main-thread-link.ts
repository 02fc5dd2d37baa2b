import type { Clock, Timer } from '../../runtime/clock.ts';
import type { FromWorker } from '../between/messages.ts';
import type { SharedStatus } from '../between/shared-status.ts';

// The worker's view of the main thread, which may be slow or hung: nothing here waits for it without a bound.

/** Beyond this many unread messages, dispensable ones are dropped. */
const MAX_UNREAD = 256;

/** The part of a `MessagePort` that is needed. */
export interface OutboxPort {
  postMessage(message: FromWorker): void;
}

/**
 * Sends messages to the main thread in order, and bounds the queue of a main thread that hangs.
 *
 * While too many messages are unread, errors and traces are dropped; errors are still counted. Only the newest leader
 * change is kept, and sent later. Responses and messages about leadership are always sent. They are bounded, since a
 * node whose main thread hangs soon stops leading.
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
    return ((this.#posted - this.#sharedStatus.messagesRead) | 0) >= MAX_UNREAD;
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

export interface MainThreadWatchOptions {
  readonly sharedStatus: SharedStatus;
  readonly clock: Clock;
  /** How long the main thread may be unresponsive. */
  readonly timeoutMs: number;
  readonly onSilent: (silentMs: number) => void;
  readonly onResponsive: () => void;
  /** Called at every check. */
  readonly onCheck: () => void;
}

const CHECKS_PER_TIMEOUT = 20;
const MAX_CHECK_INTERVAL_MS = 250;

/**
 * Detects an unresponsive main thread by its pulse, a counter in shared memory that one of its timers increments.
 *
 * Only time in which this thread was running counts. If the whole process was paused, the clock has advanced and the
 * counter has not, but the main thread is not hung.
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
    this.#intervalMs = Math.min(MAX_CHECK_INTERVAL_MS, options.timeoutMs / CHECKS_PER_TIMEOUT);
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

  /** How long the main thread has been unresponsive. */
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
    const { timeoutMs, onSilent, onResponsive, onCheck } = this.#options;
    const silentMs = this.silentMs();
    const silent = silentMs > timeoutMs;
    if (silent !== this.#silent) {
      this.#silent = silent;
      if (silent) onSilent(silentMs);
      else onResponsive();
    }
    onCheck();
  }
}

const MAX_PENDING_VOTES = 64;

/** Calls the user's `grantVote` in the main thread. On timeout, the vote request is rejected. */
export class GrantVoteRequests {
  readonly #outbox: WorkerOutbox;
  readonly #clock: Clock;
  readonly #timeoutMs: number;
  readonly #pending = new Map<number, (granted: boolean) => void>();
  #lastNumber = 0;

  constructor(outbox: WorkerOutbox, clock: Clock, timeoutMs: number) {
    this.#outbox = outbox;
    this.#clock = clock;
    this.#timeoutMs = timeoutMs;
  }

  ask(position: Uint8Array): Promise<boolean> {
    // A hung main thread would see these requests only when they are obsolete.
    if (this.#pending.size >= MAX_PENDING_VOTES || this.#outbox.isFull) return Promise.resolve(false);
    this.#lastNumber += 1;
    const number = this.#lastNumber;
    return new Promise((resolve) => {
      const timer = this.#clock.setTimer(this.#timeoutMs, () => this.answer(number, false));
      this.#pending.set(number, (granted) => {
        timer.cancel();
        resolve(granted);
      });
      this.#outbox.post({ kind: 'grantVote', number, position });
    });
  }

  /** A late response is ignored. */
  answer(number: number, granted: boolean): void {
    const settle = this.#pending.get(number);
    this.#pending.delete(number);
    settle?.(granted);
  }
}

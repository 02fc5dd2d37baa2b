import type { Clock, Timer } from './clock.ts';
import { EventQueue, type QueuedEvent } from './event-queue.ts';

/** The timers of the event loop itself. */
export type NativeTimers = Pick<Clock, 'nowMs' | 'setTimer' | 'afterPendingInput'>;

/** Each so many pending timers add one millisecond to the minimum time between two wake-ups. */
const TIMERS_PER_MS = 100;
const MAX_BATCHING_MS = 10;

/**
 * Serves any number of timers with one timer of the event loop, and runs all callbacks that wait for pending input in
 * one turn.
 *
 * In a process with a thousand nodes, some heartbeats are due every millisecond. A wake-up costs more than a heartbeat,
 * both here and in each process that receives the packet. So with many timers, wake-ups are batched, and the heartbeats
 * of a batch are sent in one packet. No lease depends on a punctual timer (rule 8, lease).
 */
export class MergedTimers {
  readonly #native: NativeTimers;
  readonly #queue = new EventQueue();
  #timer: Timer | undefined;
  #timerAtMs = Number.POSITIVE_INFINITY;
  #batchEndsAtMs = Number.NEGATIVE_INFINITY;
  #maxBatchingMs = MAX_BATCHING_MS;
  #calls: PendingCall[] = [];

  constructor(native: NativeTimers) {
    this.#native = native;
  }

  /** Delays timers by at most `ms`. The lowest limit ever given applies. */
  limitBatching(ms: number): void {
    this.#maxBatchingMs = Math.min(this.#maxBatchingMs, ms);
  }

  /** {@inheritDoc Clock.setTimer} */
  setTimer(delayMs: number, callback: () => void): Timer {
    const event = this.#queue.push(this.#native.nowMs() + delayMs, callback);
    this.#arm();
    return { cancel: () => this.#cancel(event) };
  }

  /** {@inheritDoc Clock.afterPendingInput} */
  afterPendingInput(callback: () => void): Timer {
    const call = new PendingCall(callback);
    if (this.#calls.length === 0) this.#native.afterPendingInput(this.#onTurn);
    this.#calls.push(call);
    return call;
  }

  #cancel(event: QueuedEvent): void {
    this.#queue.remove(event);
    // An unused timer would keep the process alive.
    if (this.#queue.size === 0) this.#arm();
  }

  /** A timer that will fire too early is left alone, since an extra wake-up is cheaper than resetting it. */
  #arm(): void {
    const next = this.#queue.peek();
    if (next !== undefined && this.#timerAtMs <= next.atMs) return;
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#timerAtMs = next?.atMs ?? Number.POSITIVE_INFINITY;
    if (next === undefined) return;
    // Event loops count whole milliseconds, and would wake up too early for a fraction.
    const delayMs = Math.max(0, Math.ceil(Math.max(next.atMs, this.#batchEndsAtMs) - this.#native.nowMs()));
    this.#timer = this.#native.setTimer(delayMs, this.#onTimer);
  }

  readonly #onTimer = (): void => {
    this.#timer = undefined;
    this.#timerAtMs = Number.POSITIVE_INFINITY;
    const nowMs = this.#native.nowMs();
    this.#batchEndsAtMs = nowMs + Math.min(this.#maxBatchingMs, Math.floor(this.#queue.size / TIMERS_PER_MS));
    try {
      this.#queue.runUntil(nowMs);
    } finally {
      // One callback that throws must not cost the others their timers.
      this.#arm();
    }
  };

  readonly #onTurn = (): void => {
    const calls = this.#calls;
    this.#calls = [];
    let done = 0;
    try {
      while (done < calls.length) calls[done++]?.run();
    } finally {
      for (const call of calls.slice(done)) this.afterPendingInput(() => call.run());
    }
  };
}

class PendingCall implements Timer {
  #callback: (() => void) | undefined;

  constructor(callback: () => void) {
    this.#callback = callback;
  }

  /** Releases the callback, since the owner may keep this object. */
  run(): void {
    const callback = this.#callback;
    this.#callback = undefined;
    callback?.();
  }

  cancel(): void {
    this.#callback = undefined;
  }
}

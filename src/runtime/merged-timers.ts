import type { Clock, Timer } from './clock.js';
import { EventQueue, type QueuedEvent } from './event-queue.js';

/** The timers of the event loop itself. */
export type NativeTimers = Pick<Clock, 'nowMs' | 'setTimer' | 'afterPendingInput'>;

/** The number of waiting timers that add one millisecond to the rest between two wake-ups. */
const TIMERS_PER_MS = 100;
const LONGEST_REST_MS = 10;

/**
 * Serves any number of timers with one timer of the event loop, and runs everything that waits for pending input in one
 * turn of it.
 *
 * In a process with a thousand nodes, some heartbeats are due in each millisecond. Waking up costs more than a heartbeat
 * does, here and in each process that gets the packet. So with many timers it rests between two wake-ups, and the
 * heartbeats of that time leave in one packet. No lease depends on a punctual timer (rule 8, lease).
 */
export class MergedTimers {
  readonly #native: NativeTimers;
  readonly #queue = new EventQueue();
  #timer: Timer | undefined;
  #timerAtMs = Number.POSITIVE_INFINITY;
  #restEndsAtMs = Number.NEGATIVE_INFINITY;
  #longestRestMs = LONGEST_REST_MS;
  #calls: PendingCall[] = [];

  constructor(native: NativeTimers) {
    this.#native = native;
  }

  /** Rests for no longer than `ms` from now on. The shortest limit that was ever given holds. */
  limitBatching(ms: number): void {
    this.#longestRestMs = Math.min(this.#longestRestMs, ms);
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
    // A timer that nobody needs would keep the process alive.
    if (this.#queue.size === 0) this.#arm();
  }

  /** Sets the timer for the next event. One that fires earlier is left as it is, since it is cheaper to wake up once more. */
  #arm(): void {
    const next = this.#queue.peek();
    if (next !== undefined && this.#timerAtMs <= next.atMs) return;
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#timerAtMs = next?.atMs ?? Number.POSITIVE_INFINITY;
    if (next === undefined) return;
    // Event loops count whole milliseconds, and would wake up too early for a fraction.
    const delayMs = Math.max(0, Math.ceil(Math.max(next.atMs, this.#restEndsAtMs) - this.#native.nowMs()));
    this.#timer = this.#native.setTimer(delayMs, this.#onTimer);
  }

  readonly #onTimer = (): void => {
    this.#timer = undefined;
    this.#timerAtMs = Number.POSITIVE_INFINITY;
    const nowMs = this.#native.nowMs();
    this.#restEndsAtMs = nowMs + Math.min(this.#longestRestMs, Math.floor(this.#queue.size / TIMERS_PER_MS));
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

/** A call that waits for pending input. */
class PendingCall implements Timer {
  #callback: (() => void) | undefined;

  constructor(callback: () => void) {
    this.#callback = callback;
  }

  /** Forgets the callback, since the owner may keep this object. */
  run(): void {
    const callback = this.#callback;
    this.#callback = undefined;
    callback?.();
  }

  cancel(): void {
    this.#callback = undefined;
  }
}

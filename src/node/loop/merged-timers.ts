import type { Clock, Timer } from './clock.js';
import { EventQueue, type QueuedEvent } from './event-queue.js';

/** The timers of the event loop itself. */
export type NativeTimers = Pick<Clock, 'nowMs' | 'setTimer' | 'afterPendingInput'>;

/** The number of waiting timers that add one millisecond to the rest between two wake-ups. */
const TIMERS_PER_MS = 100;
const LONGEST_REST_MS = 10;
/** A shorter timer rings on time. Its node has short timings or is in an election, and a rest would be long for it. */
const SHORT_TIMER_MS = 50;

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
  /** The instants of the short timers in the queue. Each of them ends a rest. */
  readonly #punctual = new EventQueue();
  #timer: Timer | undefined;
  #timerAtMs = Number.POSITIVE_INFINITY;
  #restEndsAtMs = Number.NEGATIVE_INFINITY;
  #calls: PendingCall[] = [];

  constructor(native: NativeTimers) {
    this.#native = native;
  }

  /** {@inheritDoc Clock.setTimer} */
  setTimer(delayMs: number, callback: () => void): Timer {
    const event = this.#queue.push(this.#native.nowMs() + delayMs, callback);
    const instant = delayMs < SHORT_TIMER_MS ? this.#punctual.push(event.atMs, () => undefined) : undefined;
    this.#arm();
    return { cancel: () => this.#cancel(event, instant) };
  }

  /** {@inheritDoc Clock.afterPendingInput} */
  afterPendingInput(callback: () => void): Timer {
    const call = new PendingCall(callback);
    if (this.#calls.length === 0) this.#native.afterPendingInput(this.#onTurn);
    this.#calls.push(call);
    return call;
  }

  #cancel(event: QueuedEvent, instant: QueuedEvent | undefined): void {
    if (instant !== undefined) this.#punctual.remove(instant);
    this.#queue.remove(event);
    // A timer that nobody needs would keep the process alive.
    if (this.#queue.size === 0) this.#arm();
  }

  /** Sets the timer for the next event. One that fires earlier is left as it is, since it is cheaper to wake up once more. */
  #arm(): void {
    const dueAtMs = this.#queue.peek()?.atMs ?? Number.POSITIVE_INFINITY;
    const latestAtMs = this.#punctual.peek()?.atMs ?? Number.POSITIVE_INFINITY;
    const atMs = Math.min(latestAtMs, Math.max(dueAtMs, this.#restEndsAtMs));
    const isNeeded = this.#queue.size > 0;
    if (isNeeded && this.#timerAtMs <= atMs) return;
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#timerAtMs = atMs;
    if (!isNeeded) return;
    // Event loops count whole milliseconds, and would wake up too early for a fraction.
    const delayMs = Math.max(0, Math.ceil(atMs - this.#native.nowMs()));
    this.#timer = this.#native.setTimer(delayMs, this.#onTimer);
  }

  readonly #onTimer = (): void => {
    this.#timer = undefined;
    this.#timerAtMs = Number.POSITIVE_INFINITY;
    const nowMs = this.#native.nowMs();
    this.#restEndsAtMs = nowMs + Math.min(LONGEST_REST_MS, Math.floor(this.#queue.size / TIMERS_PER_MS));
    try {
      this.#queue.runUntil(nowMs);
      this.#punctual.runUntil(nowMs);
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

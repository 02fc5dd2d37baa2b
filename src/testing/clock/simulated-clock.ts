import { AssertionError } from 'node:assert';
import { setImmediate } from 'node:timers';
import { GraftError } from '../../base/errors.ts';
import { invalidOption } from '../../base/options.ts';
import type { Clock, Timer } from '../../runtime/clock.ts';
import { EventQueue } from '../../runtime/event-queue.ts';

/** More events than this at one instant are treated as an infinite loop. */
const MAX_EVENTS_PER_INSTANT = 1_000_000;

/** How much simulated time a wait may take, unless the caller gives a limit. */
export const DEFAULT_LIMIT_MS = 60_000;

/** Options of a {@link SimulatedClock}. */
export interface SimulatedClockOptions {
  /** The initial value of monotonic time, in milliseconds. Default 0. */
  readonly startMs?: number;
  /** The initial value of wall time, in milliseconds since 1970. Default 2024-01-01T00:00:00Z. */
  readonly wallStartMs?: number | undefined;
}

/**
 * A clock that only advances when the test advances it.
 *
 * Events run one by one, by time and then in the order in which they were set. After each event, the microtask queue is
 * drained before the next one. So one seed always gives the same run.
 *
 * Nothing waits for the real world, such as a file or a socket. Simulate these too, or await them between two calls of
 * {@link advance}. A process whose clock drifts, or that can be stopped, gets a `NodeClock` on top of this one.
 */
export class SimulatedClock implements Clock {
  readonly isSimulated = true;
  readonly #queue = new EventQueue();
  readonly #wallMinusMonotonicMs: number;
  #nowMs: number;
  #isAdvancing = false;

  constructor(options: SimulatedClockOptions = {}) {
    const { startMs = 0, wallStartMs = Date.UTC(2024, 0, 1) } = options;
    this.#nowMs = startMs;
    this.#wallMinusMonotonicMs = wallStartMs - startMs;
  }

  nowMs(): number {
    return this.#nowMs;
  }

  wallMs(): number {
    return this.#nowMs + this.#wallMinusMonotonicMs;
  }

  /** The number of pending timers. After everything has been closed, it should be 0. */
  get pendingTimers(): number {
    return this.#queue.size;
  }

  /**
   * Calls `callback` in `delayMs` milliseconds. A negative delay counts as 0.
   * @throws GraftError `INVALID_OPTION` when `delayMs` is not a number.
   */
  setTimer(delayMs: number, callback: () => void): Timer {
    if (Number.isNaN(delayMs))
      throw new GraftError('INVALID_OPTION', `delayMs is ${delayMs}: give milliseconds from 0`);
    const event = this.#queue.push(this.#nowMs + Math.max(0, delayMs), callback);
    return { cancel: () => this.#queue.remove(event) };
  }

  /** Calls `callback` after all events that are due at this instant. */
  afterPendingInput(callback: () => void): Timer {
    return this.setTimer(0, callback);
  }

  /**
   * Advances time by `ms` milliseconds, and runs all events up to and including that instant.
   *
   * Rejects with the error that an event throws. Time then stays at that event, and can be advanced again.
   * @throws GraftError `INVALID_OPTION` when `ms` is negative or not finite, or while time is being advanced already.
   */
  async advance(ms: number): Promise<void> {
    await this.#advanceTo(this.#nowMs + duration('ms', ms), () => false);
  }

  /**
   * Advances time until `condition` is true. Checks it after each event.
   *
   * @returns the elapsed milliseconds.
   * @throws AssertionError when `condition` is still false after `limitMs` milliseconds.
   * @throws GraftError `INVALID_OPTION` as {@link advance} does.
   */
  async advanceUntil(condition: () => boolean, limitMs: number): Promise<number> {
    const startMs = this.#nowMs;
    if (await this.#advanceTo(startMs + duration('limitMs', limitMs), condition)) return this.#nowMs - startMs;
    const left = this.#queue.size === 0 ? 'nothing is scheduled any more' : `${this.#queue.size} timers are pending`;
    throw new AssertionError({
      message: `still not so after ${limitMs} simulated ms (now ${this.#nowMs} ms; ${left}): ${condition}`,
    });
  }

  /**
   * Advances time until `promise` settles, and then settles in the same way. Use it for every call that waits for a
   * message or a timer, as in `await clock.settled(node.close())`. Awaiting such a call directly would hang, because
   * nothing advances the clock meanwhile.
   *
   * @param limitMs simulated milliseconds. Default 60,000.
   * @throws AssertionError when `promise` is still pending after `limitMs`.
   * @throws GraftError `INVALID_OPTION` if `promise` is not one, and as {@link advance} does.
   */
  async settled<T>(promise: Promise<T>, limitMs = DEFAULT_LIMIT_MS): Promise<T> {
    await this.advanceUntil(hasSettled(promise), limitMs);
    return await promise;
  }

  /**
   * Runs the events up to `endMs` without yielding, or until `isDone` returns true after one. No promise can settle
   * between two events, so this is only for code that has none.
   * @throws GraftError `INVALID_OPTION` if `endMs` is in the past, or while time is already being advanced.
   */
  advanceToSync(endMs: number, isDone: () => boolean = () => false): void {
    duration('the time until endMs', endMs - this.#nowMs);
    this.#beginAdvancing();
    try {
      for (let event = this.#queue.peek(); event !== undefined && event.atMs <= endMs; event = this.#queue.peek()) {
        this.#queue.remove(event);
        this.#nowMs = event.atMs;
        event.run();
        if (isDone()) return;
      }
      this.#nowMs = endMs;
    } finally {
      this.#isAdvancing = false;
    }
  }

  #beginAdvancing(): void {
    if (this.#isAdvancing) {
      throw new GraftError('INVALID_OPTION', 'the clock is being advanced already: await one advance before the next');
    }
    this.#isAdvancing = true;
  }

  #advanceTo(endMs: number, condition: () => boolean): Promise<boolean> {
    this.#beginAdvancing();
    let eventsAtThisInstant = 0;
    /**
     * Runs the next event.
     * @returns the result of `condition` at the end; undefined while more events may come.
     */
    const step = (): boolean | undefined => {
      if (condition()) return true;
      const event = this.#queue.peek();
      if (event === undefined || event.atMs > endMs) {
        this.#nowMs = endMs;
        return condition();
      }
      eventsAtThisInstant = event.atMs > this.#nowMs ? 1 : eventsAtThisInstant + 1;
      if (eventsAtThisInstant > MAX_EVENTS_PER_INSTANT) {
        throw new AssertionError({
          message: `time stands still at ${this.#nowMs} ms: more than ${MAX_EVENTS_PER_INSTANT} events in one instant`,
        });
      }
      this.#queue.remove(event);
      this.#nowMs = event.atMs;
      event.run();
      return undefined;
    };
    // Not an async function, because an additional promise would cost more than most events do.
    return new Promise<boolean>((resolve, reject) => {
      const next = (): void => {
        try {
          const result = step();
          if (result === undefined) {
            whenSettled(next);
            return;
          }
          this.#isAdvancing = false;
          resolve(result);
        } catch (error) {
          this.#isAdvancing = false;
          reject(error);
        }
      };
      whenSettled(next);
    });
  }
}

/** Returns a condition that becomes true when `promise` settles. */
export function hasSettled(promise: Promise<unknown>): () => boolean {
  if (typeof promise?.then !== 'function') {
    throw invalidOption('promise', promise, 'give the result of a call, or Promise.all() of several');
  }
  let isSettled = false;
  const mark = (): void => {
    isSettled = true;
  };
  promise.then(mark, mark);
  // The timeout error quotes the condition.
  return Object.assign(() => isSettled, { toString: () => 'the promise has settled' });
}

function duration(name: string, ms: number): number {
  if (Number.isFinite(ms) && ms >= 0) return ms;
  throw new GraftError('INVALID_OPTION', `${name} is ${ms}: give milliseconds from 0`);
}

/**
 * Calls `callback` once all promises have settled that can settle without the outside world, however long their chain
 * is.
 *
 * Node runs the callbacks of `nextTick` when no microtask is left, so one tick is exact. A number of
 * `await Promise.resolve()` would be a guess, and a turn of the event loop would take far longer. The callback itself
 * runs in a microtask again, because a tick that is requested within a tick runs before the microtasks.
 *
 * `callback` must not throw.
 */
function whenSettled(callback: () => void): void {
  // Jest's fake timers replace `nextTick` with a function that has a `clock`, and waits for the test to advance that.
  // They leave `node:timers` alone.
  if ('clock' in process.nextTick) setImmediate(inMicrotask, callback);
  else process.nextTick(inMicrotask, callback);
}

/** Like `queueMicrotask`, but cheaper, because it does not track the async context. Fake timers do not affect it. */
export function inMicrotask(callback: () => void): void {
  void SETTLED.then(callback);
}

const SETTLED = Promise.resolve();

import { hostname } from 'node:os';
import type { Incarnation, ProcessLocation } from '../base/messages.js';
import { type OptionRule, withMethods } from '../base/options.js';
import type { Rng } from '../base/random.js';
import { type Clock, DelayWatch, steplessClock, systemClock, type Timer } from './clock.js';
import { EventQueue, type QueuedEvent } from './event-queue.js';
import { LastWarmUp, WarmUpSchedule, type WarmUpScheduleOptions } from './warm-up.js';

/** The rules for the options `clock` and `rng`. */
export const CLOCK: OptionRule = withMethods(
  ['nowMs', 'wallMs', 'setTimer', 'afterPendingInput'],
  'give a Clock, such as a SimulatedClock',
);
export const RNG: OptionRule = withMethods(['next'], 'give an Rng, such as seededRng(1)');

/**
 * Objects that the nodes of a process need only once, such as a timer. The first node that asks for one creates it, and
 * the others get the same instance. Nodes share them if their drivers have the same `SharedParts`.
 */
export class SharedParts {
  readonly #parts = new Map<new () => unknown, unknown>();

  /** Returns the instance of this class. */
  get<Part>(type: new () => Part): Part {
    const known = this.#parts.get(type);
    if (known instanceof type) return known;
    const created = new type();
    this.#parts.set(type, created);
    return created;
  }
}

/**
 * The clock, timers and warm-up state that nodes, pools, voters and replicas run on. Those whose drivers have the same
 * {@link SharedParts} share one host, and with it one timer of the event loop and one warm-up.
 */
export class Host {
  readonly clock: Clock;
  readonly #timers: MergedTimers | undefined;
  readonly #lastWarmUps = new Map<string, LastWarmUp>();

  /** Returns a private host if the user gave a `clock` or the driver shares nothing, and the shared host otherwise. */
  static of(clock: Clock | undefined, shared: SharedParts | undefined): Host {
    return (clock ? undefined : shared?.get(Host)) ?? new Host(clock ?? steplessClock(systemClock));
  }

  /** @param clock default: the machine's clock, with all timers merged into one. */
  constructor(clock?: Clock) {
    if (clock !== undefined) {
      this.clock = clock;
      return;
    }
    const timers = new MergedTimers(systemClock);
    const delays = new DelayWatch();
    this.#timers = timers;
    this.clock = steplessClock({
      ...systemClock,
      setTimer: (delayMs, callback) => timers.setTimer(delayMs, callback),
      afterPendingInput: (callback) => timers.afterPendingInput(callback),
      watchDelay: (everyMs, onLate) => delays.watch(everyMs, onLate),
    });
  }

  /** Keeps merged timers punctual enough for a user: they are delayed by at most a tenth of its heartbeat interval. */
  keepPaceWith(heartbeatIntervalMs: number): void {
    this.#timers?.limitBatching(heartbeatIntervalMs / 10);
  }

  /**
   * Creates a warm-up schedule. Schedules with the same `kind` run the same code, so one warms up for all.
   * @returns undefined in simulated time, where compiling takes no time.
   */
  warmUps(kind: string, options: Omit<WarmUpScheduleOptions, 'clock' | 'last'>): WarmUpSchedule | undefined {
    if (this.clock.watchDelay === undefined) return undefined;
    const last = this.#lastWarmUps.get(kind) ?? new LastWarmUp();
    this.#lastWarmUps.set(kind, last);
    return new WarmUpSchedule({ clock: this.clock, last, ...options });
  }
}

const MAX_INCARNATION = 2 ** 48 - 1;

/** The host name and process id. Undefined in simulated time, where only the seed may determine a message. */
export function ownLocation({ watchDelay }: Clock): ProcessLocation {
  return watchDelay === undefined ? { host: undefined, pid: undefined } : { host: hostname(), pid: process.pid };
}

/** Generates the number that distinguishes this start of a node from every other one (rule 4, identity). */
export function drawIncarnation(rng: Rng): Incarnation {
  return 1 + Math.floor(rng.next() * MAX_INCARNATION);
}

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

import { type OptionRule, withMethods } from '../base/options.ts';
import { type Clock, DelayWatch, steplessClock, systemClock } from './clock.ts';
import { MergedTimers } from './merged-timers.ts';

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
 * The clock and timers that nodes, pools, voters and replicas run on. Those whose drivers have the same
 * {@link SharedParts} share one runtime, and with it one timer of the event loop.
 */
export class Runtime {
  readonly clock: Clock;
  readonly #timers: MergedTimers | undefined;

  /** Returns a private runtime if the user gave a `clock` or the driver shares nothing, and the shared runtime otherwise. */
  static of(clock: Clock | undefined, shared: SharedParts | undefined): Runtime {
    return (clock ? undefined : shared?.get(Runtime)) ?? new Runtime(clock ?? steplessClock(systemClock));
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

  get isShared(): boolean {
    return this.#timers !== undefined;
  }

  /** Keeps merged timers punctual enough for a user: they are delayed by at most a tenth of its heartbeat interval. */
  keepPaceWith(heartbeatIntervalMs: number): void {
    this.#timers?.limitBatching(heartbeatIntervalMs / 10);
  }
}

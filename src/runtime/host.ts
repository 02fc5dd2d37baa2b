import { type Clock, DelayWatch, steplessClock, systemClock } from './clock.js';
import { MergedTimers } from './merged-timers.js';

/** Holds the clock of this machine for any number of nodes. They share one timer of the event loop. */
export class SharedClock {
  readonly clock: Clock;
  readonly #timers = new MergedTimers(systemClock);

  constructor() {
    const delays = new DelayWatch();
    this.clock = steplessClock({
      ...systemClock,
      setTimer: (delayMs, callback) => this.#timers.setTimer(delayMs, callback),
      afterPendingInput: (callback) => this.#timers.afterPendingInput(callback),
      watchDelay: (everyMs, onLate) => delays.watch(everyMs, onLate),
    });
  }

  /** Keeps timers punctual enough for a node: they are gathered for a tenth of its heartbeat interval at most. */
  keepPaceWith(heartbeatIntervalMs: number): void {
    this.#timers.limitRest(heartbeatIntervalMs / 10);
  }
}

/**
 * Parts that the nodes of a process need only once, such as a timer. The first node that asks for a part makes it, and the
 * others get the same one. Nodes share parts if their drivers have the same `SharedParts`.
 */
export class SharedParts {
  readonly #parts = new Map<new () => unknown, unknown>();

  /** Returns the part of this class. */
  get<Part>(type: new () => Part): Part {
    const known = this.#parts.get(type);
    if (known instanceof type) return known;
    const made = new type();
    this.#parts.set(type, made);
    return made;
  }
}

import { type Clock, steplessClock, systemClock } from './clock.js';
import { DelayWatch } from './delay-watch.js';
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

import { type Clock, steplessClock, systemClock } from './clock.js';
import { DelayWatch } from './delay-watch.js';
import { MergedTimers } from './merged-timers.js';

/** Holds the clock of this machine for any number of nodes. They share one timer of the event loop. */
export class SharedClock {
  readonly clock: Clock;

  constructor() {
    const timers = new MergedTimers(systemClock);
    const delays = new DelayWatch();
    this.clock = steplessClock({
      ...systemClock,
      setTimer: (delayMs, callback) => timers.setTimer(delayMs, callback),
      afterPendingInput: (callback) => timers.afterPendingInput(callback),
      watchDelay: (everyMs, onLate) => delays.watch(everyMs, onLate),
    });
  }
}

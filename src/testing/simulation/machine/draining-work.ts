import type { Clock } from '../../../runtime/clock.js';
import type { Work } from '../../../runtime/work/leader-task.js';
import { timePassed } from '../../clock/time-passed.js';

/** Makes work that goes on until it is told to end, and then needs `drainMs` milliseconds for it. */
export function drainingWork(clock: Clock, drainMs: number): Work {
  return async ({ signal }) => {
    if (!signal.aborted) {
      await new Promise<void>((resolve) => signal.addEventListener('abort', () => resolve(), { once: true }));
    }
    await timePassed(clock, drainMs);
  };
}

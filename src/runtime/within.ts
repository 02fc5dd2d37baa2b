import type { Timers } from './clock.js';

/**
 * Waits for `done`, but no longer than `limitMs` milliseconds. `done` must not reject.
 * @returns whether `done` was in time.
 */
export async function within(timers: Timers, limitMs: number, done: Promise<unknown>): Promise<boolean> {
  return await new Promise<boolean>((resolve) => {
    const timer = timers.setTimer(limitMs, () => resolve(false));
    void done.then(() => {
      timer.cancel();
      resolve(true);
    });
  });
}

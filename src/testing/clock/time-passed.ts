import type { Clock } from '../../runtime/clock.js';

/** Resolves when `ms` milliseconds have passed by `clock`. */
export function timePassed(clock: Clock, ms: number): Promise<void> {
  return new Promise((resolve) => void clock.setTimer(ms, resolve));
}

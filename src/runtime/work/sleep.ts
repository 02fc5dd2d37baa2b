import { checkValue, milliseconds } from '../../base/options.ts';
import type { Timers } from '../clock.ts';
import { sleepUnlessAborted } from '../timeouts.ts';

const DURATION = milliseconds(0);

/**
 * The `sleep()` of leader work and scheduled jobs. It rejects on an abort, since the step after it would otherwise start
 * when the work should stop, and a loop that does not check the signal would block the event loop.
 *
 * @param timers must stop with the instance. The signal of a job that has finished never aborts, so a sleep which that
 *   job has left behind would otherwise keep the process alive.
 */
export async function sleepOrThrow(timers: Timers, ms: number, signal: AbortSignal): Promise<void> {
  await sleepUnlessAborted(timers, checkValue('the argument of sleep()', ms, DURATION), signal);
  signal.throwIfAborted();
}

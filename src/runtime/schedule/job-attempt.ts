import { GraftError } from '../../base/errors.js';
import type { RunStatus } from '../../base/schedule.js';
import { bindContext } from '../async-context.js';
import type { Timer, Timers } from '../clock.js';
import { ChildSignal } from '../timeouts.js';
import type { Leadership } from '../work/leader-task.js';
import { RunInterrupted, type ScheduledJob } from './options.js';

export interface JobAttemptOptions {
  readonly job: ScheduledJob;
  readonly clock: Timers;
  readonly timeoutMs: number | undefined;
  /** How long a job that has timed out may take to return. */
  readonly drainTimeoutMs: number;
}

export interface AttemptEnd {
  readonly state: 'finished' | 'failed' | 'interrupted';
  readonly cause?: unknown;
  /** The job has ignored its timeout, and may still be running. */
  readonly isHung?: boolean;
  /** The job has returned, but only after its timeout. */
  readonly isLate?: boolean;
}

/** Calls the job once, and resolves when it has returned or is given up. Never rejects. */
export async function attemptJob(
  { atMs, attempt }: RunStatus,
  leadership: Required<Leadership>,
  { job, clock, timeoutMs, drainTimeoutMs }: JobAttemptOptions,
): Promise<AttemptEnd> {
  // Each run has its own signals, so that listeners which a job leaves behind do not pile up.
  const [signal, lost] = [new ChildSignal(leadership.signal), new ChildSignal(leadership.lost)];
  let timer: Timer | undefined;
  let timeout: GraftError | undefined;
  let isHung = false;
  const isLeader = (): boolean => !isHung && leadership.isLeader();
  const run = { scheduledAt: new Date(atMs), attempt, term: leadership.term, isLeader };
  try {
    await new Promise((resolve, reject) => {
      const expire = (): void => {
        const reason = new GraftError('WORK_FAILED', `it has timed out after ${timeoutMs} ms`);
        // A job that was already told to stop is interrupted, which costs it no retry.
        if (!signal.signal.aborted && isLeader()) timeout = reason;
        timer = clock.setTimer(drainTimeoutMs, () => {
          isHung = true;
          reject(reason);
        });
        signal.abort(reason);
        lost.abort(reason);
      };
      if (timeoutMs !== undefined) timer = clock.setTimer(timeoutMs, bindContext(expire));
      Promise.resolve(job({ ...run, signal: signal.signal, lost: lost.signal })).then(resolve, reject);
    });
    return { state: 'finished', isLate: timeout !== undefined };
  } catch (cause) {
    if (timeout !== undefined) return { state: 'failed', cause: timeout, isHung };
    const wasStopped = signal.signal.aborted || !isLeader() || cause instanceof RunInterrupted;
    return { state: wasStopped ? 'interrupted' : 'failed', cause, isHung };
  } finally {
    timer?.cancel();
    signal.detach();
    lost.detach();
  }
}

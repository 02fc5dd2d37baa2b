import { causeText, GraftError } from '../base/errors.ts';
import { bindContext } from '../runtime/async-context.ts';
import type { Timer, Timers } from '../runtime/clock.ts';
import { ChildSignal, onAbort } from '../runtime/timeouts.ts';
import { isCausedByAbort, type Leadership } from '../runtime/work/leader-task.ts';
import { sleepOrThrow } from '../runtime/work/sleep.ts';
import type { RunStatus } from './core/schedule.ts';
import { RunInterrupted, type ScheduledJob, type ScheduledRun } from './options.ts';

/** Lets the owner watch a call of the job. A wrapper of the job would not do: reading `lost` counts as using it. */
export type TrackJob = (call: () => unknown, lost: AbortSignal) => Promise<void>;

export interface JobAttemptOptions {
  readonly job: ScheduledJob;
  readonly track: TrackJob | undefined;
  readonly clock: Timers;
  readonly timeoutMs: number | undefined;
  /** How long a job that has timed out may take to return. */
  readonly drainTimeoutMs: number;
  /** How long a planned handover leaves the job alone. */
  readonly finishMs: number;
}

export interface AttemptEnd {
  readonly state: 'finished' | 'failed' | 'interrupted';
  readonly cause?: unknown;
  /** The job has ignored its timeout, and may still be running. */
  readonly isHung?: boolean;
}

/**
 * Calls the job once, and resolves when it has returned or is given up. Never rejects.
 *
 * A job that returns after it was asked to stop may have done only half of its work, so it has not finished. A planned
 * handover therefore asks late, to let short runs finish.
 */
export async function attemptJob(
  status: RunStatus,
  leadership: Leadership,
  { job, track, clock, timeoutMs, drainTimeoutMs, finishMs }: JobAttemptOptions,
): Promise<AttemptEnd> {
  const controls = new RunControls(leadership);
  const { stop, lost } = controls;
  const timers: Timer[] = [];
  let timeout: GraftError | undefined;
  const askToStop = bindContext(() => stop.abort(leadership.signal.reason));
  const stopListening = onAbort(leadership.signal, () => {
    if (leadership.isLeader()) timers.push(clock.setTimer(finishMs, askToStop));
    else askToStop();
  });
  try {
    await new Promise((resolve, reject) => {
      const expire = (): void => {
        const reason = new GraftError('WORK_FAILED', `it has timed out after ${timeoutMs} ms`);
        // A job that was already told to stop is interrupted, which costs it no retry.
        if (!stop.signal.aborted && leadership.isLeader()) timeout = reason;
        const giveUp = (): void => {
          controls.isHung = true;
          reject(reason);
        };
        timers.push(clock.setTimer(drainTimeoutMs, giveUp));
        stop.abort(reason);
        lost.abort(reason);
      };
      if (timeoutMs !== undefined) timers.push(clock.setTimer(timeoutMs, bindContext(expire)));
      const call = (): unknown => job(controls.runFor(status, clock));
      Promise.resolve(track === undefined ? call() : track(call, lost.signal)).then(resolve, reject);
    });
    if (timeout !== undefined) throw timeout;
    if (controls.wasAskedToStop) throw new RunInterrupted('the job returned after it was asked to stop');
    return { state: 'finished' };
  } catch (cause) {
    const { isHung } = controls;
    if (timeout !== undefined) return { state: 'failed', cause: timeout, isHung };
    if (!controls.hasStoppedAsAsked(cause)) {
      // `Promise.all` rejects while its other branches are still running. They must not overlap with the next attempt.
      const reason = new GraftError('WORK_FAILED', `the attempt has failed: ${causeText(cause)}`, { cause });
      lost.abort(reason);
      stop.abort(reason);
    }
    // This includes a job that is still left alone: a service that shuts down may close what the job uses.
    const isEnding = leadership.signal.aborted || !leadership.isLeader();
    return { state: isEnding || cause instanceof RunInterrupted ? 'interrupted' : 'failed', cause, isHung };
  } finally {
    stopListening();
    for (const timer of timers) timer.cancel();
    stop.detach();
    lost.detach();
  }
}

/**
 * The ways in which a job learns that it must stop. Each run has its own signals, so that listeners which a job leaves
 * behind do not pile up.
 */
class RunControls {
  readonly stop: ChildSignal;
  readonly lost: ChildSignal;
  isHung = false;
  readonly #leadership: Leadership;
  readonly #takenSignals = new Set<AbortSignal>();
  #wasDenied = false;

  constructor(leadership: Leadership) {
    this.#leadership = leadership;
    this.stop = new ChildSignal(leadership.lost);
    this.lost = new ChildSignal(leadership.lost);
  }

  /**
   * No request reaches a job that has never taken a signal, called `sleep()`, or seen `isLeader()` return false. Its success
   * must count: one that blocks the event loop loses the lease in every attempt, and would do all its work `maxAttempts` times.
   */
  get wasAskedToStop(): boolean {
    return this.#wasDenied || [...this.#takenSignals].some(({ aborted }) => aborted);
  }

  /** Whether an attempt that has ended with `cause` has only obeyed its `signal`, as in a clean handover. */
  hasStoppedAsAsked(cause: unknown): boolean {
    const { stop, lost } = this;
    return (
      stop.signal.aborted && (cause instanceof RunInterrupted || isCausedByAbort(cause, [stop.signal, lost.signal]))
    );
  }

  runFor({ atMs, attempt, isManual }: RunStatus, timers: Timers): ScheduledRun {
    const take = ({ signal }: ChildSignal): AbortSignal => {
      this.#takenSignals.add(signal);
      return signal;
    };
    const isLeader = (): boolean => {
      const isValid = !this.isHung && this.#leadership.isLeader();
      this.#wasDenied ||= !isValid;
      return isValid;
    };
    const { stop, lost } = this;
    return {
      scheduledAt: new Date(atMs),
      attempt,
      isManual: isManual === true,
      term: this.#leadership.term,
      isLeader,
      sleep: (ms) => sleepOrThrow(timers, ms, take(stop)),
      get signal(): AbortSignal {
        return take(stop);
      },
      get lost(): AbortSignal {
        return take(lost);
      },
    };
  }
}

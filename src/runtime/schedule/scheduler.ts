import { BackOff } from '../../base/backoff.js';
import { causeText, GraftError } from '../../base/errors.js';
import { describe } from '../../base/names.js';
import {
  nextScheduleStep,
  parseScheduleRecord,
  type RunState,
  type RunStatus,
  type SchedulePolicy,
  type ScheduleRecord,
  type ScheduleStatus,
  type ScheduleStep,
  type Timetable,
} from '../../base/schedule.js';
import { type Clock, calendarMs } from '../clock.js';
import type { Reporter } from '../reporter.js';
import type { Waiting } from '../timeouts.js';
import type { Leadership, Work } from '../work/leader-task.js';
import { RunInterrupted, type ScheduledJob, type ScheduleStore } from './options.js';

const STORE_TIMEOUT_MS = 5_000;
/** The timeout once leadership is lost. The instance cannot campaign until its work has returned. */
const LAST_TRY_MS = 1_000;
const STORE_BACKOFF = { firstMs: 50, maxMs: 2_000, resetAfterMs: Number.POSITIVE_INFINITY } as const;
/** After the store has failed for this long, the leader steps down, since another instance may reach it. */
const STEP_DOWN_AFTER_MS = 30_000;
/** A few rejected writes are normal after a takeover or a lost response. */
const MAX_CONFLICTS = 5;
/** The longest timer. Timers do not follow a wall clock that is set, or a machine that is suspended. */
const RECHECK_MS = 5_000;

export interface SchedulerOptions {
  readonly name: string;
  readonly job: ScheduledJob;
  readonly timetable: Timetable;
  readonly policy: SchedulePolicy;
  readonly store: ScheduleStore;
  readonly clock: Clock;
  readonly reporter: Pick<Reporter, 'report' | 'log'>;
}

/** The value in the store. `record` is undefined if there is none, or if `text` is not a record. */
interface Stored {
  readonly text: string | undefined;
  readonly record: ScheduleRecord | undefined;
}

/** A run that this instance has tried to record as running, and whose end is not recorded yet. */
interface OpenRun {
  readonly start: ScheduleRecord;
  /** What is to replace `start`: the record with the run's outcome, or the previous one if the job was not called. */
  readonly end: ScheduleRecord;
}

/**
 * Runs one schedule while this instance leads. It performs the steps that `nextScheduleStep` decides, one at a time, so
 * runs never overlap. After any write that fails or whose outcome is unknown, it reads the record and decides again.
 */
export class Scheduler {
  readonly #options: SchedulerOptions;
  /** Undefined if the record has to be read. */
  #stored: Stored | undefined;
  /** Outlives a leadership: if this instance is elected again first, it still knows how the run has ended. */
  #open: OpenRun | undefined;
  #shown: ScheduleRecord | undefined;
  #problem: string | undefined;
  #conflicts = 0;
  #outage: { readonly sinceMs: number; readonly backoff: BackOff } | undefined;

  constructor(options: SchedulerOptions) {
    this.#options = options;
  }

  status(): ScheduleStatus {
    const { name, timetable } = this.#options;
    const { pattern, timezone } = timetable;
    return { name, pattern, timezone, last: this.#shown?.last, nextMs: this.#shown?.nextMs, problem: this.#problem };
  }

  /** Throws if the store keeps failing. */
  readonly work: Work = async (given) => {
    const leadership = { ...given, lost: given.lost ?? given.signal };
    const { signal, lost } = leadership;
    try {
      // A handover waits until the end of the last run is recorded.
      while (!signal.aborted || (this.#open !== undefined && !lost.aborted)) {
        await this.#advance(leadership);
        leadership.setFailing(this.#problem !== undefined || this.#shown?.last?.state === 'failed');
      }
      // The write is fenced, so it is safe without a lease. It succeeds unless a successor has already taken over.
      if (this.#open !== undefined) await this.#closeRun(this.#open, leadership).catch(() => undefined);
    } finally {
      this.#stored = undefined;
      this.#shown = undefined;
      this.#problem = undefined;
      this.#outage = undefined;
      this.#conflicts = 0;
    }
  };

  async #advance(leadership: Required<Leadership>): Promise<void> {
    try {
      if (this.#open !== undefined) await this.#closeRun(this.#open, leadership);
      else if (this.#stored === undefined) await this.#read(leadership);
      else await this.#step(this.#stored, leadership);
    } catch (cause) {
      this.#stored = undefined;
      const stop = this.#stopSignal(leadership);
      if (!stop.aborted) await this.#sleep(this.#noteFailure(cause, leadership), stop);
    }
  }

  async #step({ text, record }: Stored, leadership: Required<Leadership>): Promise<void> {
    const { timetable, policy, clock } = this.#options;
    const { term: token, signal } = leadership;
    // The lease has expired, and `signal` is about to abort.
    if (!leadership.isLeader()) return await this.#sleep(STORE_BACKOFF.firstMs, signal);
    if (text !== undefined && record === undefined) {
      return await this.#block(`its record is unreadable, ${describe(text)}: delete it to start afresh`, leadership);
    }
    const step = nextScheduleStep(record, { token, timetable, policy }, calendarMs(clock));
    switch (step.kind) {
      case 'write':
        return await this.#perform(step, record, leadership);
      case 'wait':
        this.#recover();
        leadership.setFailing(record?.last?.state === 'failed');
        while (!signal.aborted && calendarMs(clock) < step.untilMs) {
          await this.#sleep(Math.min(RECHECK_MS, step.untilMs - calendarMs(clock)), signal);
        }
        return;
      case 'fenced':
        return await this.#block(
          `its record has the token ${step.token}, and this leader only ${token}. If another cluster or pool uses ` +
            'this store, rename the schedule; if this one was recreated, delete the record',
          leadership,
        );
      case 'ahead':
        return await this.#block(
          `its record is ahead of this machine's clock, at ${timeText(step.afterMs)}: correct the clock that is ` +
            "wrong. If that was an earlier leader's, also delete the record",
          leadership,
        );
    }
  }

  async #perform(
    { record, run, skipped, abandoned }: Extract<ScheduleStep, { readonly kind: 'write' }>,
    previous: ScheduleRecord | undefined,
    leadership: Required<Leadership>,
  ): Promise<void> {
    const { name, policy, reporter } = this.#options;
    if (run !== undefined && previous !== undefined) this.#open = { start: record, end: previous };
    if (!(await this.#write(record, leadership))) return;
    if (abandoned !== undefined) {
      const text = `the run of ${name} for ${timeText(abandoned.atMs)} was interrupted in attempt ${abandoned.attempt}`;
      reporter.report(new GraftError('RUN_SKIPPED', `${text}, and is not repeated: check what it has left undone`));
    }
    // A run that cannot start any more is handed to the next leader as it was, with the runs that it would skip.
    if (run !== undefined && (leadership.signal.aborted || !leadership.isLeader())) return;
    if (skipped !== undefined) {
      const text = `${name} skips its runs from ${timeText(skipped.firstMs)} until before ${timeText(skipped.beforeMs)}`;
      if (!skipped.isTooLate) reporter.log('info', text, { schedule: name });
      else
        reporter.report(new GraftError('RUN_SKIPPED', `${text}: the limit for a late start is ${policy.catchUpMs} ms`));
    }
    if (run === undefined) return;
    leadership.setFailing(previous?.last?.state === 'failed');
    const state = await this.#runJob(run, leadership);
    this.#open = { start: record, end: { ...record, last: { ...run, state } } };
  }

  async #runJob({ atMs, attempt }: RunStatus, leadership: Required<Leadership>): Promise<RunState> {
    const { name, job, reporter } = this.#options;
    const { term, isLeader } = leadership;
    const what = `the run of ${name} for ${timeText(atMs)}`;
    const fields = { schedule: name, scheduledAt: timeText(atMs), attempt, term };
    // Each run has its own signals, so that listeners which a job leaves behind do not pile up.
    const [signal, lost] = [new ChildSignal(leadership.signal), new ChildSignal(leadership.lost)];
    reporter.log('debug', `${what} starts`, fields);
    try {
      await job({ scheduledAt: new Date(atMs), attempt, term, isLeader, signal: signal.signal, lost: lost.signal });
      reporter.log('debug', `${what} has finished`, fields);
      return 'finished';
    } catch (cause) {
      if (signal.signal.aborted || !isLeader() || cause instanceof RunInterrupted) {
        reporter.log('warn', `${what} was interrupted: ${causeText(cause)}`, fields);
        return 'interrupted';
      }
      reporter.report(new GraftError('WORK_FAILED', `${what} has failed: ${causeText(cause)}`, { cause }));
      return 'failed';
    } finally {
      signal.detach();
      lost.detach();
    }
  }

  /** Records the end of a run, if the store shows its start. */
  async #closeRun({ start, end }: OpenRun, leadership: Required<Leadership>): Promise<void> {
    const { record } = this.#stored ?? (await this.#read(leadership));
    const { version, token } = record ?? { version: 0, token: start.token };
    if (token === start.token && version === start.version) {
      if (!(await this.#write({ ...end, version: start.version + 1 }, leadership))) return;
    } else if (record !== undefined && token === start.token && version === start.version - 1) {
      // The start may still be in flight, or the read was stale. This write rules out the first, and fails in the
      // second case. Otherwise a run that never began, or one that has finished, could count as interrupted.
      if (!(await this.#write({ ...record, version: start.version + 1 }, leadership))) return;
    } else if (token <= start.token && version < start.version && this.#conflicts < MAX_CONFLICTS) {
      // The read was stale, unless the record was deleted.
      return await this.#conflict(leadership);
    }
    this.#open = undefined;
    // Lets heartbeats through while runs are made up, in case neither the job nor the store ever waits.
    await this.#sleep(0, leadership.signal);
  }

  // ---------------------------------------------------------------- the store

  async #read(leadership: Required<Leadership>): Promise<Stored> {
    const { name, store } = this.#options;
    const text: unknown = (await this.#call((waiting) => store.read(name, waiting), leadership)) ?? undefined;
    if (text !== undefined && typeof text !== 'string') {
      throw new GraftError('INVALID_VALUE', `read() returned ${describe(text)}: return the string, or undefined`);
    }
    this.#stored = { text, record: text === undefined ? undefined : parseScheduleRecord(text) };
    this.#shown = this.#stored.record;
    return this.#stored;
  }

  /** @returns false if the store holds something other than what was last read or written. */
  async #write(record: ScheduleRecord, leadership: Required<Leadership>): Promise<boolean> {
    const { name, store } = this.#options;
    const [expected, text] = [this.#stored?.text, JSON.stringify(record)];
    const isWritten: unknown = await this.#call((waiting) => store.replace(name, expected, text, waiting), leadership);
    if (typeof isWritten !== 'boolean') {
      throw new GraftError('INVALID_VALUE', `replace() returned ${describe(isWritten)}: return true or false`);
    }
    if (!isWritten) {
      await this.#conflict(leadership);
      return false;
    }
    this.#stored = { text, record };
    this.#shown = record;
    this.#recover();
    return true;
  }

  async #conflict(leadership: Required<Leadership>): Promise<void> {
    this.#stored = undefined;
    this.#conflicts += 1;
    if (this.#conflicts > MAX_CONFLICTS) {
      throw new GraftError('INVALID_VALUE', 'replace() keeps rejecting the record that read() has returned');
    }
    await this.#sleep(STORE_BACKOFF.firstMs, this.#stopSignal(leadership));
  }

  /** Rejects after the timeout or at the {@link #stopSignal}, even if the store ignores its signal. */
  async #call<Result>(call: (waiting: Waiting) => Promise<Result>, leadership: Required<Leadership>): Promise<Result> {
    const stop = this.#stopSignal(leadership);
    const timeoutMs = stop.aborted ? LAST_TRY_MS : STORE_TIMEOUT_MS;
    const child = new ChildSignal(stop.aborted ? undefined : stop);
    const { signal } = child;
    const timer = this.#options.clock.setTimer(timeoutMs, () => {
      child.abort(new GraftError('NO_ANSWER', `no response within ${timeoutMs} ms`));
    });
    try {
      return await new Promise<Result>((resolve, reject) => {
        signal.addEventListener('abort', () => reject(signal.reason));
        Promise.resolve(call({ signal })).then(resolve, reject);
      });
    } finally {
      timer.cancel();
      child.detach();
    }
  }

  #stopSignal({ signal, lost }: Required<Leadership>): AbortSignal {
    return this.#open === undefined ? signal : lost;
  }

  // ---------------------------------------------------------------- problems

  /**
   * @returns the delay before the next attempt.
   * @throws GraftError `SCHEDULE_BLOCKED` once another instance should try.
   */
  #noteFailure(cause: unknown, leadership: Leadership): number {
    const { name, clock } = this.#options;
    const reason = `its store has failed: ${causeText(cause)}`;
    if (this.#outage === undefined) this.#report(`${reason}; retrying`, leadership, cause);
    this.#outage ??= { sinceMs: clock.nowMs(), backoff: new BackOff(STORE_BACKOFF) };
    if (clock.nowMs() - this.#outage.sinceMs < STEP_DOWN_AFTER_MS) return this.#outage.backoff.next(0);
    throw new GraftError('SCHEDULE_BLOCKED', `schedule ${name} cannot run, since ${reason}`, { cause });
  }

  /** Waits for an operator. Stepping down would not help, since every leader finds the same record. */
  async #block(reason: string, leadership: Leadership): Promise<void> {
    this.#outage = undefined;
    this.#report(reason, leadership);
    this.#stored = undefined;
    await this.#sleep(RECHECK_MS, leadership.signal);
  }

  #report(reason: string, { setFailing }: Leadership, cause?: unknown): void {
    const text = `schedule ${this.#options.name} cannot run, since ${reason}`;
    if (text === this.#problem) return;
    this.#problem = text;
    setFailing(true);
    this.#options.reporter.report(new GraftError('SCHEDULE_BLOCKED', text, { cause }));
  }

  #recover(): void {
    this.#problem = undefined;
    this.#outage = undefined;
    this.#conflicts = 0;
  }

  /** Resolves after `ms` on the owner's clock, or as soon as `signal` aborts. */
  async #sleep(ms: number, signal: AbortSignal): Promise<void> {
    if (signal.aborted) return;
    await new Promise<void>((resolve) => {
      const end = (): void => {
        timer.cancel();
        signal.removeEventListener('abort', end);
        resolve();
      };
      const timer = this.#options.clock.setTimer(ms, end);
      signal.addEventListener('abort', end);
    });
  }
}

/**
 * Aborts when its parent does, until it is detached. `AbortSignal.any` cannot be detached, and would leave an
 * entry in the parent for every run of a leadership that lasts for months.
 */
class ChildSignal extends AbortController {
  readonly #parent: AbortSignal | undefined;
  readonly #follow = (): void => this.abort(this.#parent?.reason);

  constructor(parent: AbortSignal | undefined) {
    super();
    this.#parent = parent;
    if (parent?.aborted) this.#follow();
    else parent?.addEventListener('abort', this.#follow);
  }

  detach(): void {
    this.#parent?.removeEventListener('abort', this.#follow);
  }
}

function timeText(ms: number): string {
  return new Date(ms).toISOString();
}

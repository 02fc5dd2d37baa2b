// One leadership of one schedule.
//
//   Scheduler ─── schedule-rules  decides each change of the record, with run-rules
//       ├──────── StoredRecord    reads it, and writes it with a compare-and-set
//       ├──────── attemptJob      calls the job, with its timeout
//       ├──────── RunRequests     the calls of trigger() that are not recorded yet
//       ├──────── FailureHandover lets another member of a pool try a job that keeps failing
//       └──────── SteadyDate, ScheduleLog
import { BackOff } from '../base/backoff.js';
import { causeText, GraftError, publishedText } from '../base/errors.js';
import type { Term } from '../base/messages.js';
import { describe } from '../base/names.js';
import { shortLine } from '../base/printable.js';
import type { Clock, Timers } from '../runtime/clock.js';
import { ChildSignal, sleepUnlessAborted, timePassed, untilAborted } from '../runtime/timeouts.js';
import type { Leadership, SetFailing } from '../runtime/work/leader-task.js';
import {
  activityIntervalMs,
  mayFinishElsewhere,
  type RunOutcome,
  withActivity,
  withHandover,
  withOutcome,
} from './core/run-rules.js';
import {
  type RunStatus,
  type ScheduleRecord,
  type ScheduleStatus,
  type ScheduleStep,
  unlessFuture,
} from './core/schedule.js';
import { nextScheduleStep, overdueMsOf, withRequests } from './core/schedule-rules.js';
import { type FailureHandover, Tenure } from './failure-handover.js';
import { type AttemptEnd, attemptJob, type TrackJob } from './job-attempt.js';
import { closingWrite, type OpenRun } from './open-run.js';
import type { ScheduledJob, ScheduleStore } from './options.js';
import { RunRequests } from './run-requests.js';
import { ScheduleLog, type ScheduleLogOptions, scheduleTime } from './schedule-log.js';
import { SteadyDate } from './steady-date.js';
import { StoredRecord } from './stored-record.js';
import { onUncaughtError } from './uncaught-errors.js';

const STORE_BACKOFF = { firstMs: 50, maxMs: 2_000, resetAfterMs: Number.POSITIVE_INFINITY } as const;
/** After the store has failed for this long, the leader steps down, since another instance may reach it. */
const STEP_DOWN_AFTER_MS = 30_000;
/** The longest timer. Timers do not follow a wall clock that is set, or a machine that is suspended. */
const RECHECK_MS = 5_000;
/** How often a former leader tries to record its success. It cannot campaign meanwhile. */
const LAST_TRIES = 4;
const LAST_TRY_DELAY_MS = 250;
/** How long a waiting leader rereads the record for such a success. */
const REREAD_FOR_MS = 3_600_000;

/** One call of `schedule()`. */
export interface RegisteredSchedule extends ScheduleLogOptions {
  readonly job: ScheduledJob;
  readonly track: TrackJob | undefined;
  readonly store: ScheduleStore;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly drainTimeoutMs: number;
  readonly finishMs: number;
  readonly handover: FailureHandover | undefined;
  /** Outlives a leadership: if this instance is elected again first, it still knows how the run has ended. */
  open?: OpenRun | undefined;
}

/**
 * Performs the steps that `nextScheduleStep` decides, one at a time, so that runs never overlap. After any write that
 * fails or whose outcome is unknown, it reads the record and decides again.
 */
export class Scheduler {
  readonly #schedule: RegisteredSchedule;
  readonly #leadership: Leadership;
  readonly #stored: StoredRecord;
  readonly #requests: RunRequests;
  readonly #log: ScheduleLog;
  readonly #date: SteadyDate;
  readonly #tenure: Tenure;
  /** Ends the current wait. */
  #wakeUp: AbortController | undefined;
  #problem: string | undefined;
  #outage: { readonly sinceMs: number; readonly backoff: BackOff } | undefined;
  #hasHungJob = false;
  #failingReason: string | undefined;

  constructor(schedule: RegisteredSchedule, leadership: Leadership) {
    const { name, store, clock } = schedule;
    this.#schedule = schedule;
    this.#tenure = new Tenure(clock.nowMs());
    this.#leadership = leadership;
    this.#stored = new StoredRecord(name, store, clock);
    this.#requests = new RunRequests(name, clock);
    this.#log = new ScheduleLog(schedule);
    this.#date = new SteadyDate(clock, (toMs) => this.#log.dateStepped(toMs));
  }

  /** Undefined once it starts no more runs. */
  get term(): Term | undefined {
    const { term, signal, isLeader } = this.#leadership;
    return !signal.aborted && isLeader() ? term : undefined;
  }

  status(): Omit<ScheduleStatus, 'name' | 'pattern' | 'timezone'> {
    const [record, problem, wallMs] = [this.#stored.latest, this.#problem, this.#date.nowMs()];
    if (record === undefined) return { problem };
    const { last, nextMs, error } = record;
    const retryAtMs = last?.state === 'interrupted' ? record.resumeAtMs : record.retryAtMs;
    return {
      ...{ last, nextMs, problem, error, retryAtMs },
      lastSuccessMs: unlessFuture(record.lastSuccessMs, wallMs),
      lastSkipMs: unlessFuture(record.lastSkipMs, wallMs),
      overdueMs: overdueMsOf(record, wallMs),
    };
  }

  /** Resolves once the request is in the store. */
  async trigger(id: string): Promise<Date> {
    const recorded = this.#requests.add(id);
    this.#wakeUp?.abort();
    return await recorded;
  }

  /** Runs until leadership ends. Throws in order to step down. */
  async run(): Promise<void> {
    const schedule = this.#schedule;
    const { signal, lost } = this.#leadership;
    try {
      // A handover waits until the end of the last run is recorded.
      while (schedule.open === undefined ? !signal.aborted && !this.#hasHungJob : !lost.aborted) {
        await this.#advance();
        this.#showHealth();
      }
      await this.#closeWithoutLease();
    } finally {
      this.#requests.refuseAll(
        new GraftError('NOT_LEADER', `this instance has stopped leading schedule ${schedule.name}`),
      );
    }
    // The hung job may wake up and write. Only a higher token for the next attempt lets a resource tell the two apart.
    if (this.#hasHungJob) {
      const text = `the job of schedule ${schedule.name} is still running ${schedule.drainTimeoutMs} ms after its timeout`;
      throw new GraftError('WORK_FAILED', `${text}, and is given up: make it stop when signal aborts`);
    }
  }

  async #advance(): Promise<void> {
    const { open } = this.#schedule;
    try {
      await (open === undefined ? this.#step() : this.#closeRun(open));
    } catch (cause) {
      this.#stored.invalidate();
      if (!this.#stop.aborted) await this.#sleep(this.#noteFailure(cause), this.#stop);
    }
  }

  async #step(): Promise<void> {
    const { timetable, policy, handover } = this.#schedule;
    const { term: token, signal } = this.#leadership;
    const { text, record } = await this.#stored.read(signal);
    // The lease has expired, and `signal` is about to abort.
    if (this.term === undefined) return await this.#sleep(STORE_BACKOFF.firstMs, signal);
    if (text !== undefined && record === undefined) {
      const advice = 'check that the store keeps 2,048 characters, and delete the record to start afresh';
      return await this.#block(`its record is unreadable, ${describe(text)}: ${advice}`);
    }
    if (handover !== undefined && this.#isHandoverDue) return await this.#handOver(handover);
    const wallMs = this.#date.nowMs();
    const step = nextScheduleStep(record, { token, timetable, policy }, wallMs);
    // Requests are also recorded while a job runs, so a stream of them need not delay its start.
    if (step.kind === 'write') return await this.#perform(step, record);
    if (step.kind === 'fenced') {
      return await this.#block(
        `its record has the token ${step.token}, and this leader only ${token}. If another cluster or pool uses ` +
          'this store, rename the schedule; if this one was recreated, delete the record',
      );
    }
    if (!this.#requests.isEmpty) return await this.#recordRequests();
    if (step.kind === 'ahead') {
      return await this.#block(
        `its record is ahead of this machine's clock, at ${scheduleTime(step.afterMs)}: correct the clock that is ` +
          "wrong. If that was an earlier leader's, also delete the record",
      );
    }
    this.#recover();
    if (record !== undefined) await this.#idle(record, { fromMs: wallMs, untilMs: step.untilMs });
  }

  /** Returns when there is something new to decide. */
  async #idle(record: ScheduleRecord, { fromMs, untilMs }: { fromMs: number; untilMs: number }): Promise<void> {
    const { signal } = this.#leadership;
    this.#log.idle(record, fromMs);
    // If the date is set back, the record may be ahead of it, so that ends the wait too.
    for (let nowMs = fromMs; nowMs >= fromMs && nowMs < untilMs; nowMs = this.#date.nowMs()) {
      if (signal.aborted || !this.#requests.isEmpty || this.#isHandoverDue) return;
      this.#showHealth();
      await this.#sleepUntilRequest(Math.min(RECHECK_MS, untilMs - nowMs), signal);
      const mayChange = !signal.aborted && nowMs < fromMs + REREAD_FOR_MS && mayFinishElsewhere(record);
      if (mayChange && (await this.#stored.hasChanged(signal))) return;
    }
  }

  get #isHandoverDue(): boolean {
    const { handover, clock, policy } = this.#schedule;
    return handover?.isDue(this.#tenure, policy, clock.nowMs()) === true;
  }

  async #handOver(handover: FailureHandover): Promise<void> {
    this.#tenure.failuresInARow = 0;
    this.#log.handsOver();
    const hasRecovered = async (): Promise<boolean> =>
      (await this.#stored.hasChanged(new AbortController().signal)) && this.#stored.latest?.error === undefined;
    // The handover aborts `signal`, and then waits for this scheduler to return.
    await untilAborted(handover.start(hasRecovered), this.#leadership.signal).catch(() => undefined);
  }

  // ---------------------------------------------------------------- runs

  async #perform(
    { record, run, skipped, abandoned }: Extract<ScheduleStep, { readonly kind: 'write' }>,
    previous: ScheduleRecord | undefined,
  ): Promise<void> {
    const schedule = this.#schedule;
    if (run !== undefined && previous !== undefined) {
      this.#log.checkCatchUp(run, this.#date.nowMs());
      schedule.open = { start: record, close: ({ version }) => ({ ...previous, version: version + 1 }) };
    }
    if (!(await this.#write(record))) return;
    if (abandoned !== undefined) this.#log.abandoned(abandoned);
    // A run that cannot start any more is handed to the next leader as it was, with the runs that it would skip.
    if (run !== undefined && this.term === undefined) return;
    if (skipped !== undefined) this.#log.skipped(skipped);
    if (run === undefined) return;
    const end = await this.#runJob(run);
    const { state, cause } = end;
    const outcome: RunOutcome = state === 'failed' ? { state, error: shortLine(publishedText(cause)) } : { state };
    const endMs = this.#date.nowMs();
    schedule.open = {
      start: record,
      outcome,
      close: (running) => withOutcome(running, outcome, schedule.policy, endMs),
    };
    this.#tenure.noteAttempt(state);
    this.#hasHungJob = end.isHung === true;
    this.#log.ended(run, end, schedule.open.close(record));
  }

  /** Records requests and watches for overdue runs until the job has ended. Never rejects. */
  async #runJob(run: RunStatus): Promise<AttemptEnd> {
    const { signal, lost, term, isLeader } = this.#leadership;
    const { clock, timers, policy } = this.#schedule;
    const [ended, drained] = [new ChildSignal(signal), new ChildSignal(lost)];
    const tickMs = Math.min(RECHECK_MS, activityIntervalMs(policy));
    const active = (record: ScheduleRecord) => withActivity(record, policy, this.#date.nowMs());
    this.#showHealth();
    this.#log.starts(run, term);
    let hasCrashed = false;
    const noteCrash = (): void => {
      hasCrashed = true;
    };
    const stopListening = clock.isSimulated ? undefined : onUncaughtError(noteCrash);
    const options = { ...this.#schedule, clock: timers, timeoutMs: policy.timeoutMs };
    const attempt = attemptJob(run, this.#leadership, options);
    void attempt.then(() => {
      for (const each of [ended, drained]) each.abort('the job has ended');
    });
    while (!ended.signal.aborted) {
      if (this.#requests.isEmpty) await this.#sleepUntilRequest(tickMs, ended.signal);
      // A failing store is no reason to step down while the job runs. The caller's timeout reports it.
      else await this.#recordRequests().catch(() => this.#sleep(STORE_BACKOFF.maxMs, ended.signal));
      if (ended.signal.aborted) break;
      this.#log.checkOverdue(this.#stored.latest, this.#date.nowMs());
      this.#showHealth();
      await this.#note(active);
    }
    stopListening?.();
    // A crash handler may call close(). Without a backoff, a bad job would then end one instance after the other.
    if (signal.aborted && isLeader() && !hasCrashed) await this.#note(withHandover);
    while (!drained.signal.aborted && isLeader()) {
      await this.#note(active);
      await this.#sleep(tickMs, drained.signal);
    }
    for (const each of [ended, drained]) each.detach();
    return await attempt;
  }

  /** The write is conditional, so this is safe. Only a success is worth several tries, or counts on a successor's record. */
  async #closeWithoutLease(): Promise<void> {
    const schedule = this.#schedule;
    for (let left = schedule.open?.outcome?.state === 'finished' ? LAST_TRIES : 1; left > 0 && schedule.open; left--) {
      await this.#closeRun(schedule.open).catch(async () => {
        if (left > 1) await timePassed(schedule.clock, LAST_TRY_DELAY_MS);
      });
    }
  }

  /** Records the end of a run, if the store shows its start. */
  async #closeRun(open: OpenRun): Promise<void> {
    const closed = closingWrite(open, (await this.#stored.read(this.#stop)).record);
    // If it stays stale, the record was deleted.
    if (closed === 'stale' && this.#stored.mayBeStale) return await this.#stored.conflict(this.#stop);
    if (typeof closed === 'object' && !(await this.#write(closed))) return;
    this.#schedule.open = undefined;
    // Lets heartbeats through while runs are made up, in case neither the job nor the store ever waits.
    await this.#sleep(0, this.#leadership.signal);
  }

  /** Changes the record of the running attempt. If the store fails, the successor only knows less about it. */
  async #note(change: (record: ScheduleRecord) => ScheduleRecord | undefined): Promise<void> {
    const stored = await this.#stored.read(this.#stop).catch(() => undefined);
    const changed = stored?.record?.token === this.#leadership.term ? change(stored.record) : undefined;
    if (changed !== undefined) await this.#write(changed).catch(() => false);
  }

  async #recordRequests(): Promise<void> {
    const { record } = await this.#stored.read(this.#stop);
    if (this.#requests.isEmpty) return;
    // A successor's record is not ours to change: it would never notice the request.
    if (record?.token !== this.#leadership.term) return await this.#stored.conflict(this.#stop);
    await this.#write(withRequests(record, this.#requests.send(), this.#schedule.timetable, this.#date.nowMs()));
  }

  async #write(record: ScheduleRecord): Promise<boolean> {
    if (!(await this.#stored.write(record, this.#stop))) return false;
    this.#recover();
    this.#requests.accept(record);
    return true;
  }

  // ---------------------------------------------------------------- problems

  #showHealth(): void {
    const { problem, error, overdueMs, retryAtMs, last } = this.status();
    // Failing work pages an operator, which is too early while a retry may still succeed and delays no other run.
    const isRetried = retryAtMs !== undefined || (last?.state === 'running' && last.attempt > 1);
    const reason = problem ?? (isRetried && overdueMs === undefined ? undefined : error);
    if (reason === this.#failingReason) return;
    this.#failingReason = reason;
    const setFailing: SetFailing = this.#leadership.setFailing;
    setFailing(reason !== undefined, reason);
  }

  /**
   * @returns the delay before the next attempt.
   * @throws GraftError `SCHEDULE_BLOCKED` once another instance should try.
   */
  #noteFailure(cause: unknown): number {
    const { name, clock } = this.#schedule;
    const reason = `its store has failed: ${causeText(cause)}`;
    if (this.#outage === undefined) this.#report(`${reason}; retrying`, cause);
    this.#outage ??= { sinceMs: clock.nowMs(), backoff: new BackOff(STORE_BACKOFF) };
    if (clock.nowMs() - this.#outage.sinceMs < STEP_DOWN_AFTER_MS) return this.#outage.backoff.next(0);
    throw new GraftError('SCHEDULE_BLOCKED', `schedule ${name} cannot run, since ${reason}`, { cause });
  }

  /** Waits for an operator. Stepping down would not help, since every leader finds the same record. */
  async #block(reason: string): Promise<void> {
    this.#outage = undefined;
    this.#requests.refuseAll(this.#report(reason));
    this.#stored.invalidate();
    await this.#sleepUntilRequest(RECHECK_MS, this.#leadership.signal);
  }

  #report(reason: string, cause?: unknown): GraftError {
    const { name, reporter } = this.#schedule;
    const error = new GraftError('SCHEDULE_BLOCKED', `schedule ${name} cannot run, since ${reason}`, { cause });
    if (publishedText(error) === this.#problem) return error;
    this.#problem = publishedText(error);
    this.#showHealth();
    reporter.report(error);
    return error;
  }

  #recover(): void {
    this.#problem = undefined;
    this.#outage = undefined;
  }

  // ---------------------------------------------------------------- waiting

  /** Ends a call of the store. */
  get #stop(): AbortSignal {
    return this.#schedule.open === undefined ? this.#leadership.signal : this.#leadership.lost;
  }

  /** Like {@link #sleep}, but a request for a manual run also ends it. */
  async #sleepUntilRequest(ms: number, signal: AbortSignal): Promise<void> {
    const wakeUp = new ChildSignal(signal);
    this.#wakeUp = wakeUp;
    await this.#sleep(ms, wakeUp.signal);
    wakeUp.detach();
  }

  #sleep(ms: number, signal: AbortSignal): Promise<void> {
    return sleepUnlessAborted(this.#schedule.clock, ms, signal);
  }
}

// One leadership of one schedule.
//
//   Scheduler ─── schedule-rules  decides each change of the record, with run-rules
//       ├──────── StoredRecord    reads it, and writes it with a compare-and-set
//       ├──────── attemptJob      calls the job, with its timeout
//       ├──────── RunRequests     the requests of operators that are not recorded yet
//       ├──────── RunSlot         limits the runs of a group, and pins their shards
//       ├──────── FailureHandover lets another member of a pool try a job that keeps failing
//       └──────── SteadyDate, ScheduleLog, ScheduleHealth
import { aboutSchedule, GraftError, publishedText } from '../base/errors.ts';
import type { Term } from '../base/messages.ts';
import { describe } from '../base/names.ts';
import { shortLine } from '../base/printable.ts';
import type { Clock, Timers } from '../runtime/clock.ts';
import { ChildSignal, sleepUnlessAborted, timePassed, untilAborted } from '../runtime/timeouts.ts';
import type { Leadership } from '../runtime/work/leader-task.ts';
import { refusalError, type ScheduleCommand, withRequests } from './core/request-rules.ts';
import { historyOf } from './core/run-history.ts';
import { activityIntervalMs, mayFinishElsewhere, withActivity, withHandover, withOutcome } from './core/run-rules.ts';
import type { PastRun, RunOutcome, RunStatus, ScheduleLeader, ScheduleRecord, ScheduleStep } from './core/schedule.ts';
import { nextScheduleStep } from './core/schedule-rules.ts';
import { type ScheduleState, stateOf } from './core/schedule-status.ts';
import { parseStored } from './cron.ts';
import { type FailureHandover, Tenure } from './failure-handover.ts';
import { type AttemptEnd, attemptJob, type TrackJob } from './job-attempt.ts';
import { closingWrite, type OpenRun, unstartedRun } from './open-run.ts';
import type { ScheduledJob } from './options.ts';
import { RunRequests } from './run-requests.ts';
import type { RunSlot } from './run-slot.ts';
import { ScheduleHealth, STORE_BACKOFF } from './schedule-health.ts';
import { ScheduleLog, type ScheduleLogOptions, scheduleTime } from './schedule-log.ts';
import { SteadyDate } from './steady-date.ts';
import { StoredRecord, type StoredRecordOptions } from './stored-record.ts';
import { onUncaughtError } from './uncaught-errors.ts';

/** How often the date is checked. Timers do not follow a wall clock that is set, or a machine that is suspended. */
export const RECHECK_MS = 5_000;
/** The longest timer in a group, which checks the date for all its schedules. */
const GROUP_RECHECK_MS = 3_600_000;
/** How often a former leader tries to record its success. It cannot campaign meanwhile. */
const LAST_TRIES = 4;
const LAST_TRY_DELAY_MS = 250;
/** How long a waiting leader rereads the record for such a success. */
const REREAD_FOR_MS = 3_600_000;

/** A reason for aborting a wait. The default one would capture a stack. */
const WOKEN = 'woken';

/** What a group gives one of its schedules, for one leadership of its shard. */
export interface GroupPlace {
  readonly date: SteadyDate;
  readonly slot: RunSlot;
  /** True before `signal` aborts, since a group stops its schedules in portions. */
  readonly isStopping: () => boolean;
}

/** One call of `schedule()`, or one schedule of a group. */
export interface RegisteredSchedule extends ScheduleLogOptions, StoredRecordOptions {
  readonly job: ScheduledJob;
  readonly track: TrackJob | undefined;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly drainTimeoutMs: number;
  readonly finishMs: number;
  readonly handover: FailureHandover | undefined;
  readonly inGroup?: GroupPlace | undefined;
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
  readonly #health: ScheduleHealth;
  readonly #slot: RunSlot | undefined;
  /** Ends the current wait. */
  #wakeUp: AbortController | undefined;
  #hasHungJob = false;

  constructor(schedule: RegisteredSchedule, leadership: Leadership) {
    const { name, clock, inGroup } = schedule;
    this.#schedule = schedule;
    this.#tenure = new Tenure(clock.nowMs());
    this.#leadership = leadership;
    this.#stored = new StoredRecord(schedule);
    this.#requests = new RunRequests(name, clock);
    this.#log = new ScheduleLog(schedule);
    this.#date = inGroup?.date ?? new SteadyDate(clock, schedule);
    this.#health = new ScheduleHealth({ name, clock, leadership, log: this.#log, state: () => this.state() });
    this.#slot = inGroup?.slot;
  }

  /** Undefined once it starts no more runs. */
  get term(): Term | undefined {
    const { term, signal, isLeader } = this.#leadership;
    return !signal.aborted && !this.#schedule.inGroup?.isStopping() && isLeader() ? term : undefined;
  }

  state(): ScheduleState {
    const [record, { problem }] = [this.#stored.latest, this.#health];
    return record === undefined ? { problem } : { ...stateOf(record, this.#date.nowMs()), problem };
  }

  runs(): readonly PastRun[] | undefined {
    return this.#stored.latest && historyOf(this.#stored.latest);
  }

  /** Resolves once the request is in the store. */
  async request(id: string, command: ScheduleCommand): Promise<Date> {
    const recorded = this.#requests.add(id, command);
    this.wake();
    return await recorded;
  }

  /** Receives a value that the store has seen. An operator who has found no leader writes there directly. */
  observe(text: string | undefined): void {
    this.#stored.observed = text;
    if (this.#stored.isOutdated) this.wake();
  }

  /** Call it when the pattern has changed, or the date has jumped. */
  wake(): void {
    this.#wakeUp?.abort(WOKEN);
  }

  /** Runs until leadership ends. Throws in order to step down. */
  async run(): Promise<void> {
    const schedule = this.#schedule;
    const { signal, lost } = this.#leadership;
    try {
      // A handover waits until the end of the last run is recorded.
      while (schedule.open === undefined ? !signal.aborted && !this.#hasHungJob : !lost.aborted) {
        await this.#advance();
        // Not before the end is recorded: if the shard moved while the store fails, a finished run would be repeated.
        if (schedule.open === undefined) this.#slot?.unpin();
        this.#health.show();
      }
      await this.#closeWithoutLease();
    } finally {
      this.#slot?.giveWay();
      const text = `this instance has stopped leading schedule ${schedule.name}`;
      if (!this.#requests.isEmpty) this.#requests.refuse(new GraftError('NOT_LEADER', text));
    }
    // The hung job may wake up and write. Only a higher token for the next attempt lets a resource tell the two apart.
    if (this.#hasHungJob) {
      const text = `the job of schedule ${schedule.name} is still running ${schedule.drainTimeoutMs} ms after its timeout`;
      const error = new GraftError('WORK_FAILED', `${text}, and is given up: make it stop when signal aborts`);
      throw aboutSchedule(schedule.name, error);
    }
  }

  async #advance(): Promise<void> {
    const { open } = this.#schedule;
    try {
      await (open === undefined ? this.#step() : this.#closeRun(open));
    } catch (cause) {
      this.#stored.invalidate();
      this.#slot?.giveWay();
      if (!this.#stop.aborted) await this.#sleep(this.#health.noteFailure(cause), this.#stop);
    }
  }

  async #step(): Promise<void> {
    const { handover } = this.#schedule;
    const { term: token, signal } = this.#leadership;
    if (this.#stored.isOutdated) this.#stored.invalidate();
    const { text, record } = await this.#stored.read(signal);
    // The lease has expired or the group is stopping, and `signal` is about to abort.
    if (this.term === undefined) return await this.#sleep(STORE_BACKOFF.firstMs, signal);
    if (text !== undefined && record === undefined) {
      const advice = 'check that the store keeps 2,048 characters, and delete the record to start afresh';
      return await this.#block(`its record is unreadable, ${describe(text)}: ${advice}`);
    }
    if (handover !== undefined && this.#isHandoverDue) return await this.#handOver(handover);
    const wallMs = this.#date.nowMs();
    const step = nextScheduleStep(record, this.#leader, wallMs);
    if (step.kind === 'write' && step.run !== undefined && this.#slot?.tryTake(record) === false) {
      if (this.#requests.isEmpty) await this.#sleepUntilWoken(GROUP_RECHECK_MS, signal);
      else await this.#recordRequests();
      return;
    }
    // Requests are also recorded while a job runs, so a stream of them need not delay its start.
    if (step.kind === 'write') return await this.#perform(step, record);
    this.#slot?.release();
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
    this.#health.recover();
    if (record !== undefined) await this.#idle(record, { fromMs: wallMs, untilMs: step.untilMs });
    await this.#slot?.takeTurn();
  }

  get #leader(): ScheduleLeader {
    const { timetable, policy, instance } = this.#schedule;
    const token = this.#leadership.term;
    return { token, instance, timetable, policy: this.#slot?.forgiving(policy) ?? policy, parseStored };
  }

  /** Returns when there is something new to decide. */
  async #idle(record: ScheduleRecord, { fromMs, untilMs }: { fromMs: number; untilMs: number }): Promise<void> {
    const { signal } = this.#leadership;
    const { timetable } = this.#schedule;
    this.#log.idle(record, fromMs);
    // If the date is set back, the record may be ahead of it, so that ends the wait too.
    for (let nowMs = fromMs; nowMs >= fromMs && nowMs < untilMs; nowMs = this.#date.nowMs()) {
      if (!this.#requests.isEmpty || this.#stored.isOutdated || this.#isHandoverDue) return;
      this.#health.show();
      const mayChange = nowMs < fromMs + REREAD_FOR_MS && mayFinishElsewhere(record);
      const limitMs = mayChange || this.#schedule.inGroup === undefined ? RECHECK_MS : GROUP_RECHECK_MS;
      if (await this.#sleepUntilWoken(Math.min(limitMs, untilMs - nowMs), signal)) return;
      // A new pattern wakes nobody while the record is being read.
      if (mayChange && ((await this.#stored.hasChanged(signal)) || timetable !== this.#schedule.timetable)) return;
    }
  }

  /** Waits for an operator. Stepping down would not help, since every leader finds the same record. */
  async #block(reason: string): Promise<void> {
    this.#slot?.release();
    this.#requests.refuse(this.#health.block(reason));
    this.#stored.invalidate();
    await this.#sleepUntilWoken(RECHECK_MS, this.#leadership.signal);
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
      schedule.open = unstartedRun(record, previous);
    }
    if (!(await this.#write(record))) return;
    if (abandoned !== undefined) this.#log.abandoned(abandoned);
    // A run that cannot start any more is handed to the next leader as it was, with the runs that it would skip.
    if (run !== undefined && this.term === undefined) return;
    if (skipped !== undefined) this.#log.skipped(skipped);
    if (run === undefined) return;
    const end = await this.#runJob(run);
    if (run.isManual) this.#slot?.giveWay();
    else this.#slot?.release();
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
    this.#log.ended(run, end, schedule.open.close(record), endMs);
  }

  /** Records requests and watches for overdue runs until the job has ended. Never rejects. */
  async #runJob(run: RunStatus): Promise<AttemptEnd> {
    const { signal, lost, term, isLeader } = this.#leadership;
    const { clock, timers, policy } = this.#schedule;
    const [ended, drained] = [new ChildSignal(signal), new ChildSignal(lost)];
    const tickMs = Math.min(RECHECK_MS, activityIntervalMs(policy));
    const active = (record: ScheduleRecord) => withActivity(record, policy, this.#date.nowMs());
    this.#health.show();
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
      if (this.#requests.isEmpty) await this.#sleepUntilWoken(tickMs, ended.signal);
      // A failing store is no reason to step down while the job runs. The caller's timeout reports it.
      else await this.#recordRequests().catch(() => this.#sleep(STORE_BACKOFF.maxMs, ended.signal));
      if (ended.signal.aborted) break;
      this.#log.checkOverdue(this.#stored.latest, this.#date.nowMs());
      this.#health.show();
      if (this.#stored.isOutdated) this.#stored.invalidate();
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
    const batch = this.#requests.next();
    const changed = withRequests(record, batch, this.#leader, this.#date.nowMs());
    if ('code' in changed) return this.#requests.refuse(refusalError(this.#schedule.name, changed), batch.ids);
    this.#requests.markSent(batch);
    await this.#write(changed);
  }

  async #write(record: ScheduleRecord): Promise<boolean> {
    if (!(await this.#stored.write(record, this.#stop))) return false;
    this.#health.recover();
    this.#requests.accept(record);
    return true;
  }

  // ---------------------------------------------------------------- waiting

  /** Ends a call of the store. */
  get #stop(): AbortSignal {
    return this.#schedule.open === undefined ? this.#leadership.signal : this.#leadership.lost;
  }

  /** Like {@link #sleep}, but {@link wake} also ends it. Returns whether it has ended early. */
  async #sleepUntilWoken(ms: number, signal: AbortSignal): Promise<boolean> {
    const wakeUp = new ChildSignal(signal);
    this.#wakeUp = wakeUp;
    await this.#sleep(ms, wakeUp.signal);
    wakeUp.detach();
    return wakeUp.signal.aborted;
  }

  #sleep(ms: number, signal: AbortSignal): Promise<void> {
    return sleepUnlessAborted(this.#schedule.clock, ms, signal);
  }
}

import { aboutSchedule, fullCauseText, GraftError } from '../base/errors.ts';
import type { Term } from '../base/messages.ts';
import { describe } from '../base/names.ts';
import type { AttemptEvent } from '../base/node-events.ts';
import type { Reporter } from '../runtime/reporter.ts';
import type {
  AbandonedRun,
  RunStatus,
  SchedulePolicy,
  ScheduleRecord,
  SkippedRuns,
  Timetable,
} from './core/schedule.ts';
import { activeGap } from './core/schedule-rules.ts';
import { overdueMsOf } from './core/schedule-status.ts';
import type { AttemptEnd } from './job-attempt.ts';

const LARGE_CATCH_UP = 10;
/** A larger catch-up is extrapolated, since listing it would block the event loop. */
const MAX_COUNTED = 30;

export interface ScheduleLogOptions {
  readonly name: string;
  readonly timetable: Timetable;
  readonly policy: SchedulePolicy;
  /** The name of this member or node. */
  readonly instance: string;
  readonly reporter: ScheduleReporter;
}

export interface ScheduleReporter extends Pick<Reporter, 'report' | 'log' | 'warn'> {
  readonly events: { emit(name: 'run', event: AttemptEvent): boolean };
}

/** What a schedule tells its operator. A condition that lasts is reported once. */
export class ScheduleLog {
  readonly #options: ScheduleLogOptions;
  readonly #warned = new Set<'catchUp' | 'overdue' | 'gap'>();
  #warnedResumeMs: number | undefined;
  #wasPaused = false;

  constructor(options: ScheduleLogOptions) {
    this.#options = options;
  }

  /** Shows how the pattern was understood, long before a monthly job would. */
  nextRuns(wallMs: number): void {
    const { name, timetable, reporter } = this.#options;
    const nextRuns = this.#runsAfter(wallMs, 3).map(scheduleTime);
    if (nextRuns.length === 0) {
      const advice = 'all its times have passed, so the job will not be due again. Check the year';
      reporter.warn(`the pattern of schedule ${name} is ${describe(timetable.pattern)}: ${advice}`, { schedule: name });
    }
    const runs = nextRuns.length === 0 ? 'has no further run' : `runs next at ${nextRuns.join(', ')}`;
    const text = `schedule ${name}, "${timetable.pattern}" (${timetable.timezone}), ${runs}`;
    reporter.log('info', text, { schedule: name, nextRuns });
  }

  starts(run: RunStatus, term: Term): void {
    this.#options.reporter.log('debug', `${this.#subject(run)} starts`, this.#fields(run, term));
  }

  /** @param record shows the outcome. */
  ended(run: RunStatus, { state, cause }: AttemptEnd, record: ScheduleRecord, endMs: number): void {
    const { name: schedule, reporter, policy, instance } = this.#options;
    const { token, retryAtMs, failures } = record;
    const [subject, fields] = [this.#subject(run), this.#fields(run, token)];
    if (state === 'finished') reporter.log('debug', `${subject} has finished`, fields);
    else if (state === 'interrupted')
      reporter.log('warn', `${subject} was interrupted: ${fullCauseText(cause)}`, fields);
    else {
      let text = `${subject} has failed: ${fullCauseText(cause)}`;
      if (retryAtMs !== undefined) text += `; retry ${failures} of ${policy.retries} is at ${scheduleTime(retryAtMs)}`;
      else if (policy.retries > 0) text += '; it has no retry left';
      this.report(new GraftError('WORK_FAILED', text, { cause }));
    }
    const { atMs, attempt, isManual = false } = run;
    const startMs = record.runs?.[0]?.startMs ?? endMs;
    reporter.events.emit('run', {
      ...{ schedule, atMs, attempt, state, isManual, startMs, durationMs: Math.max(0, endMs - startMs), instance },
      term: token,
      error: state === 'finished' ? undefined : fullCauseText(cause),
    });
  }

  report(error: GraftError): void {
    this.#options.reporter.report(aboutSchedule(this.#options.name, error));
  }

  abandoned({ run, isTooLate }: AbandonedRun): void {
    const { repeatWithinMs, sinceMs = run.atMs } = this.#options.policy;
    const late =
      run.atMs < sinceMs
        ? 'is older than since'
        : `has waited over ${repeatWithinMs} ms for attempt ${run.attempt + 1}`;
    const why = isTooLate ? late : `was interrupted in attempt ${run.attempt}`;
    const text = `${this.#subject(run)} ${why}, and is not repeated`;
    this.report(new GraftError('RUN_SKIPPED', `${text}: check what it has left undone`));
  }

  skipped({ firstMs, beforeMs, reason }: SkippedRuns): void {
    const { name, policy, reporter } = this.#options;
    const text = `${name} skips its runs from ${scheduleTime(firstMs)} until before ${scheduleTime(beforeMs)}`;
    const why =
      reason === 'unplanned'
        ? 'the previous leader computed other times from the same pattern. If a run is missing, trigger it'
        : `the limit for a late start is ${policy.catchUpMs} ms`;
    if (reason === 'tooLate' || reason === 'unplanned') this.report(new GraftError('RUN_SKIPPED', `${text}: ${why}`));
    else reporter.log('info', text, { schedule: name, reason });
  }

  handsOver(): void {
    this.#warn('is failing on this instance, which tries to let another one lead');
  }

  /** Called before a run starts. */
  checkCatchUp({ atMs, isManual, attempt }: RunStatus, wallMs: number): void {
    if (isManual || attempt > 1 || this.#options.policy.isLatestOnly || this.#warned.has('catchUp')) return;
    const later = this.#runsAfter(atMs, MAX_COUNTED, wallMs);
    if (later.length + 1 < LARGE_CATCH_UP) return;
    const intervalMs = (Math.max(...later) - atMs) / later.length;
    const count =
      later.length < MAX_COUNTED ? later.length + 1 : `about ${Math.floor((wallMs - atMs) / intervalMs) + 1}`;
    this.#warned.add('catchUp');
    this.#warn(
      `is about to make up ${count} runs since ${scheduleTime(atMs)}, without a pause: to run fewer, set missed to ` +
        "'latest' or lower catchUpMs (--missed, --catch-up)",
    );
  }

  /** Called every few seconds while a job runs. */
  checkOverdue(record: ScheduleRecord | undefined, wallMs: number): void {
    if (record?.last === undefined || overdueMsOf(record, wallMs) === undefined || this.#warned.has('overdue')) return;
    this.#warned.add('overdue');
    this.#warn(
      `is overdue, since its run for ${scheduleTime(record.last.atMs)} has not ended: if the job can hang, set ` +
        'timeoutMs (--run-timeout)',
    );
  }

  /** Called when the leader begins to wait for a run. */
  idle(record: ScheduleRecord, wallMs: number): void {
    const { name: schedule, reporter } = this.#options;
    const isPaused = record.pausedMs !== undefined;
    if (isPaused !== this.#wasPaused)
      reporter.log('info', `schedule ${schedule} is ${isPaused ? 'paused' : 'resumed'}`, { schedule });
    this.#wasPaused = isPaused;
    const { retryAtMs, resumeAtMs = wallMs, error = 'its leader was lost repeatedly' } = record;
    if (resumeAtMs > wallMs && resumeAtMs !== this.#warnedResumeMs) {
      this.#warnedResumeMs = resumeAtMs;
      this.#warn(`backs off until ${scheduleTime(resumeAtMs)}, since ${error}`);
    }
    if (retryAtMs !== undefined) return;
    const wasInGap = this.#warned.has('gap');
    this.#warned.clear();
    const gap = activeGap(record, wallMs);
    if (gap === undefined) return;
    this.#warned.add('gap');
    if (wasInGap) return;
    this.#warn(
      `had reached ${scheduleTime(record.afterMs)}, which is ahead of this machine's clock. It continues until ` +
        `${scheduleTime(gap[1])}, and does not repeat the runs that were started early. If this clock is right and you ` +
        'need those runs, delete the record',
    );
  }

  #runsAfter(afterMs: number, limit: number, untilMs = Number.POSITIVE_INFINITY): number[] {
    const times: number[] = [];
    while (times.length < limit) {
      const nextMs = this.#options.timetable.next(times.at(-1) ?? afterMs);
      if (nextMs === undefined || nextMs > untilMs) break;
      times.push(nextMs);
    }
    return times;
  }

  #warn(text: string): void {
    const { name, reporter } = this.#options;
    reporter.warn(`schedule ${name} ${text}`, { schedule: name });
  }

  #subject({ atMs, isManual }: RunStatus): string {
    return `the ${isManual ? 'manual ' : ''}run of ${this.#options.name} for ${scheduleTime(atMs)}`;
  }

  #fields({ atMs, attempt }: RunStatus, term: Term): object {
    return { schedule: this.#options.name, scheduledAt: scheduleTime(atMs), attempt, term };
  }
}

export function scheduleTime(ms: number): string {
  return new Date(ms).toISOString();
}

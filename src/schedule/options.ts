/// <reference lib="esnext.temporal" />

import { GraftError } from '../base/errors.ts';
import { isClusterName, MAX_NAME_LENGTH } from '../base/names.ts';
import {
  checkOptions,
  checkValue,
  integerIn,
  invalidOption,
  milliseconds,
  numberIn,
  type OptionGroup,
  type OptionRule,
  type OptionTable,
  ofType,
  oneOf,
  withMethods,
} from '../base/options.ts';
import { ABORT_SIGNAL, type Waiting } from '../runtime/timeouts.ts';
import type { Leadership } from '../runtime/work/leader-task.ts';
import { isTime, type SchedulePolicy } from './core/schedule.ts';
import type { CronLike } from './cron.ts';

/** One run, as a scheduled job receives it. */
export interface ScheduledRun extends Omit<Leadership, 'setFailing'> {
  /**
   * Aborts when the job must stop: at its timeout, when it throws, when leadership is lost, or `drainTimeoutMs` after a planned
   * handover has begun. The run then does not count as finished.
   */
  readonly signal: AbortSignal;
  /** The time for which the run was scheduled. It is the same in every attempt, so it can be an idempotency key. */
  readonly scheduledAt: Date;
  /** 1, or more if the run has failed or was interrupted before. */
  readonly attempt: number;
  /** Whether `trigger()` has requested this run. */
  readonly isManual: boolean;
}

/**
 * A job that returns has finished, unless its `signal` has aborted by then. A planned handover first leaves the job
 * `drainTimeoutMs` to finish. It then aborts `signal`, and waits half as long again.
 */
export type ScheduledJob = (run: ScheduledRun) => unknown;

/**
 * Marks a run as interrupted although this instance still leads: `graft run` stops a program shortly before the lease
 * ends. The code `NOT_LEADER` would not do, since a job can get that from any other node or replica that it calls.
 */
export class RunInterrupted extends Error {}

/**
 * Keeps one string of up to 2,048 characters per schedule, durably, where all instances reach it. A call that rejects, or takes longer than
 * five seconds, is retried; `signal` aborts when its result is not awaited any longer.
 */
export interface ScheduleStore {
  /** Returns the record, or `undefined` if there is none. */
  read(name: string, options: Waiting): Promise<string | undefined>;
  /**
   * Atomically stores `record` if the stored one equals `expected`, where `undefined` means that there is none.
   * @returns whether it did.
   */
  replace(name: string, expected: string | undefined, record: string, options: Waiting): Promise<boolean>;
}

/** The key of a limit that a pool's bucket has for a record, if it is less than the usual one. */
export const MAX_BYTES: unique symbol = Symbol('maxBytes');

export interface SizedScheduleStore extends ScheduleStore {
  readonly [MAX_BYTES]?: number | undefined;
}

/** A pool's own store, which follows the records of its schedules also while others lead them. */
export interface WatchedScheduleStore extends SizedScheduleStore {
  /**
   * @param onValue receives each value that is read or written.
   * @returns a function that stops watching.
   */
  watch(name: string, onValue: (text: string | undefined) => void): () => void;
  /** Reads all records, until `visit` returns false. It does not remember them. Rejects with `NO_ANSWER` rather than omit one. */
  scan(visit: (name: string, text: string) => boolean, waiting: Waiting): Promise<void>;
  /** Reads a record, and does not remember it. */
  peek(name: string, waiting: Waiting): Promise<string | undefined>;
}

/** Options of `schedule()`. */
export interface ScheduleOptions extends Waiting {
  /** Keeps the record of runs. Required, except in a pool on PostgreSQL or JetStream, which keeps it there by default. */
  readonly store?: ScheduleStore | undefined;
  /** The IANA time zone of the pattern. Default: that of its prefix `CRON_TZ=`, or else `UTC`. */
  readonly timezone?: string | undefined;
  /**
   * What happens to runs that could not start on time, because nobody led or the previous run had not ended. `all`
   * makes them up in order, `latest` only the most recent one, and `skip` only that one if it is less than ten seconds
   * late. Default `all`.
   */
  readonly missed?: 'all' | 'latest' | 'skip' | undefined;
  /**
   * A run that is this late is not made up, and is reported as `RUN_SKIPPED`. The same limit applies to a retry from
   * its due time, and to a repetition from the interruption; with `missed: 'skip'`, those two may wait for one hour.
   * From 1000 to `Infinity`. Default seven days.
   */
  readonly catchUpMs?: number | undefined;
  /** What happens to a run whose end was not recorded. Default `repeat`. */
  readonly interrupted?: 'repeat' | 'skip' | undefined;
  /**
   * How often an interrupted run is started in all, so that a job which kills its process does not do so forever. 1 to
   * 1000. Default 10. Attempts that fail count toward {@link ScheduleOptions.retries} instead.
   */
  readonly maxAttempts?: number | undefined;
  /** How often a run that throws or times out is retried, also by a later leader. Later runs wait. 0 to 1000. Default 0. */
  readonly retries?: number | undefined;
  /** The backoff before the first retry. It doubles with each further one, up to an hour. Default 10000. */
  readonly retryDelayMs?: number | undefined;
  /**
   * After this long, the `signal` and `lost` of an attempt abort, and it has failed, however it ends. A job that is still
   * running `drainTimeoutMs` later is given up, and its leader steps down. Default: no timeout.
   */
  readonly timeoutMs?: number | undefined;
}

/**
 * The key of an internal option: how long a handover leaves a run to finish. The default is `drainTimeoutMs`, which
 * under `graft run` also includes the time to kill the program.
 */
export const FINISH_MS: unique symbol = Symbol('finishMs');

export interface InternalScheduleOptions extends ScheduleOptions {
  readonly [FINISH_MS]?: number;
}

/** How long a run that has not finished in a handover gets to stop. By default, both fit in Docker's ten seconds. */
export function timeToStopMs(finishMs: number): number {
  return Math.ceil(finishMs / 2);
}

/** The arguments of `schedule()`. */
export interface ScheduleCall {
  readonly name: string;
  readonly pattern: string | CronLike;
  readonly job: ScheduledJob;
  readonly options: InternalScheduleOptions;
}

export const DEFAULT_CATCH_UP_MS: number = 7 * 86_400_000;
export const DEFAULT_MAX_ATTEMPTS = 10;
export const DEFAULT_RETRY_DELAY_MS = 10_000;
/** With `missed: 'skip'`, a run still starts this late, since no timer or store is punctual. */
const ON_TIME_MS = 10_000;
/** With `missed: 'skip'`, a run that has begun is still repeated after a restart or failover of this length. */
const REPEAT_WITHIN_MS = 3_600_000;
const MAX_PATTERN_LENGTH = 256;

export const SCHEDULE_STORE: OptionRule = withMethods(
  ['read', 'replace'],
  'give a ScheduleStore, with read() and replace(): see docs/guide/schedules.md',
);

export const SCHEDULE_OPTIONS: OptionTable<ScheduleOptions> = {
  store: SCHEDULE_STORE,
  timezone: ofType('string', "give an IANA time zone, such as 'Europe/Berlin'"),
  missed: oneOf('all', 'latest', 'skip'),
  catchUpMs: numberIn(1_000, Number.POSITIVE_INFINITY, 'milliseconds, from 1000'),
  interrupted: oneOf('repeat', 'skip'),
  maxAttempts: integerIn(1, 1_000),
  retries: integerIn(0, 1_000),
  retryDelayMs: milliseconds(1),
  timeoutMs: milliseconds(1),
  signal: ABORT_SIGNAL,
};

const SCHEDULE_HINTS = [
  [
    /att?emp?ts?$|tries$|^(?:max_?)?retry$|^(?:retry|backoff)_?(?:limit|count)$/i,
    'did you mean retries? It counts the attempts after the first failure, whereas maxAttempts limits only interrupted runs',
  ],
  [/backoff/i, 'did you mean retryDelayMs?'],
  [/^delay/i, 'the pattern decides when a run starts, and retryDelayMs when a failed one is retried'],
  [/^catch_?up$/i, 'did you mean missed? catchUpMs limits only how late a run may start'],
  [/^tz$/i, 'did you mean timezone?'],
] as const satisfies OptionGroup['hints'];

const CRON = withMethods(['nextRun', 'getPattern'], "give a cron pattern, such as '0 3 * * *', or a Cron of croner");

/**
 * Checks everything but the syntax of the pattern and the time zone.
 * @throws GraftError `INVALID_OPTION`
 */
export function parseScheduleCall({ name, pattern, job, options }: ScheduleCall): SchedulePolicy {
  checkScheduleName(name);
  checkPattern(pattern);
  const policy = parsePolicy(job, options, SCHEDULE_OPTIONS);
  if (typeof pattern !== 'string' && options.timezone !== undefined)
    throw unused('timezone', 'a Cron: give it to the Cron');
  return policy;
}

export function checkScheduleName(name: string): void {
  if (isClusterName(name)) return;
  const advice = `give ASCII letters, digits, '_' and '-', with dots between tokens, ${MAX_NAME_LENGTH} characters at most`;
  throw invalidOption("the schedule's name", name, advice);
}

export function checkPattern(pattern: string | CronLike): void {
  const text = typeof pattern === 'string' ? pattern : checkValue('pattern', pattern, CRON).getPattern();
  if (text !== undefined && text.length > MAX_PATTERN_LENGTH) {
    throw invalidOption('pattern', text, `give at most ${MAX_PATTERN_LENGTH} characters`);
  }
}

/**
 * Returns milliseconds since 1970. Text needs a zone, since instances and operators are in different ones.
 * @throws GraftError `INVALID_OPTION`
 */
export function parseTime(name: string, time: Date | string): number {
  try {
    const ms = typeof time === 'string' ? Temporal.Instant.from(time).epochMilliseconds : time.getTime();
    if (isTime(ms)) return ms;
  } catch {
    // The advice below covers every cause.
  }
  throw invalidOption(
    name,
    time,
    'give a valid Date, or a date and time with its zone, such as 2027-01-31T03:00:00Z or 2027-01-31T04:00+01:00',
  );
}

/** @param names all options of the call. */
export function parsePolicy(job: unknown, options: ScheduleOptions, names: OptionGroup['names']): SchedulePolicy {
  checkValue('job', job, ofType('function', 'give schedule() the function that is to run'));
  checkOptions(options, { call: 'schedule', prefix: '', names, hints: SCHEDULE_HINTS });
  const { missed = 'all', catchUpMs, interrupted, maxAttempts, retries, retryDelayMs, timeoutMs } = options;
  if (retries === undefined && retryDelayMs !== undefined)
    throw invalidOption('retryDelayMs', retryDelayMs, 'give retries too');
  if (missed === 'skip' && catchUpMs !== undefined) throw unused('catchUpMs', "missed: 'skip'");
  if (interrupted === 'skip' && maxAttempts !== undefined) throw unused('maxAttempts', "interrupted: 'skip'");
  return {
    isLatestOnly: missed !== 'all',
    catchUpMs: missed === 'skip' ? ON_TIME_MS : Math.ceil(catchUpMs ?? DEFAULT_CATCH_UP_MS),
    repeatWithinMs: missed === 'skip' ? REPEAT_WITHIN_MS : Math.ceil(catchUpMs ?? DEFAULT_CATCH_UP_MS),
    maxAttempts: interrupted === 'skip' ? 1 : (maxAttempts ?? DEFAULT_MAX_ATTEMPTS),
    retries: retries ?? 0,
    retryDelayMs: Math.ceil(retryDelayMs ?? DEFAULT_RETRY_DELAY_MS),
    timeoutMs,
  };
}

function unused(option: string, other: string): GraftError {
  return new GraftError('INVALID_OPTION', `${option} has no meaning with ${other}`);
}

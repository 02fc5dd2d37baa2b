// The status and the stored record of a schedule. schedule-rules.ts and run-rules.ts decide how the record changes.

import type { Term } from '../../base/messages.ts';

export const RUN_STATES = ['running', 'finished', 'failed', 'interrupted', 'abandoned'] as const;

/**
 * `failed`: the job threw or timed out. `interrupted`: its leader stopped or was lost before the end was recorded. `abandoned`: it
 * was interrupted or waiting for a retry, and is not started again.
 */
export type RunState = (typeof RUN_STATES)[number];

/** One run of a scheduled job. */
export interface RunStatus {
  /** Its scheduled time, in milliseconds since 1970. */
  readonly atMs: number;
  /** Counts from 1. */
  readonly attempt: number;
  readonly state: RunState;
  /** Set if it was started by `trigger()`. */
  readonly isManual?: boolean | undefined;
}

/** How an attempt has ended. */
export type RunOutcome =
  { readonly state: 'finished' | 'interrupted' } | { readonly state: 'failed'; readonly error: string };

export const SKIP_REASONS = ['tooLate', 'superseded', 'dropped', 'beforeSince', 'edited', 'unplanned'] as const;

/**
 * `tooLate`: `catchUpMs` has excluded some of the times. `superseded`: only the latest run is made up. `dropped`: a pause was
 * ended with `skipMissed`. `beforeSince`: the entry's `since` excludes them. `edited`: they are missed times of an earlier
 * pattern or zone. `unplanned`: the previous leader did not find these times in the same pattern.
 */
export type SkipReason = (typeof SKIP_REASONS)[number];

/** A run in the history of a schedule, with the details of its latest attempt where they are known, or a range of skipped times. */
export interface PastRun extends Omit<RunStatus, 'state'> {
  /** A `skipped` entry stands for the scheduled times from `atMs` up to `untilMs` that have no run. Its `attempt` is 0. */
  readonly state: RunState | 'skipped';
  readonly untilMs?: number | undefined;
  readonly reason?: SkipReason | undefined;
  /** In milliseconds since 1970. */
  readonly startMs?: number | undefined;
  readonly durationMs?: number | undefined;
  /** The member or node that has started the attempt. */
  readonly instance?: string | undefined;
  /** Why its last failed attempt has failed, in at most 80 characters. A success clears it. */
  readonly error?: string | undefined;
}

/** How many schedules of a group are in which state. */
export interface ScheduleCounts {
  readonly schedules: number;
  /** Those that have failed, or are overdue, blocked or invalid. */
  readonly failing: number;
  readonly paused: number;
  /** Those that are due, and wait because of `concurrency`. */
  readonly waiting: number;
}

/**
 * A schedule as one instance knows it. Only its leader knows the optional fields.
 *
 * They come from the record, and so survive a change of leader. The job's return value is neither stored nor reported.
 * `graft status` does not read the record itself, so it shows no schedules while all instances are down. A pool's
 * voters may still report their names and patterns, for up to ten minutes.
 */
export interface ScheduleStatus {
  readonly name: string;
  readonly pattern: string;
  readonly timezone: string;
  readonly last?: RunStatus | undefined;
  /** The scheduled time of the next run, in milliseconds since 1970. It is in the past while runs are made up. */
  readonly nextMs?: number | undefined;
  /** The message of `SCHEDULE_BLOCKED`, while that lasts. */
  readonly problem?: string | undefined;
  /** When a run last finished without an error, in milliseconds since 1970. */
  readonly lastSuccessMs?: number | undefined;
  /** When a run was last reported as `RUN_SKIPPED`, in milliseconds since 1970. */
  readonly lastSkipMs?: number | undefined;
  /** Why the last attempt that ended has failed, in at most 200 characters. A successful run clears it. */
  readonly error?: string | undefined;
  /** When the backoff of the run in `last` ends, in milliseconds since 1970. Absent if it has no retry left. */
  readonly retryAtMs?: number | undefined;
  /** For how long a run has been due without starting. Absent while that is less than a minute. */
  readonly overdueMs?: number | undefined;
  /** When it was paused, in milliseconds since 1970. It has no `nextMs` meanwhile. */
  readonly pausedMs?: number | undefined;
  /** The history, the latest attempt first. A status from another process has it only if there was room. */
  readonly runs?: readonly PastRun[] | undefined;
  /** The name of its group of schedules. */
  readonly group?: string | undefined;
  /** Set on the entry that summarizes a group. That entry has the group's name, and no pattern. */
  readonly counts?: ScheduleCounts | undefined;
}

/** The stored state of a schedule. */
export interface ScheduleRecord {
  /** Counts the writes, so that no value recurs and a delayed compare-and-set cannot succeed later. */
  readonly version: number;
  /** The fencing token of the writer. */
  readonly token: Term;
  readonly pattern: string;
  readonly timezone: string;
  /** Every run up to this time has been started or skipped. */
  readonly afterMs: number;
  /** The next run, if the pattern has one. */
  readonly nextMs: number | undefined;
  readonly last: RunStatus | undefined;
  // A stored record may lack any of the remaining fields.
  /** How many attempts of `last` have failed and were given a retry. */
  readonly failures?: number | undefined;
  readonly retryAtMs?: number | undefined;
  /** The `scheduledAt` of a manual run that has not started yet. */
  readonly requestedMs?: number | undefined;
  /** The times for which the job was asked to run, and has not started yet. */
  readonly queue?: readonly number[] | undefined;
  /** The times in `requestedMs` and `queue` that were requested before the pause, and wait for its end. */
  readonly held?: readonly number[] | undefined;
  /** Due times after `afterMs` that were requested, and so get no regular run. */
  readonly claimed?: readonly number[] | undefined;
  /** The latest requests of operators, so that one which is sent again changes nothing. */
  readonly requests?: readonly (readonly [id: string, atMs: number])[] | undefined;
  readonly gaps?: readonly ScheduleGap[] | undefined;
  readonly error?: string | undefined;
  readonly lastSuccessMs?: number | undefined;
  readonly lastSkipMs?: number | undefined;
  /** How many attempts in a row, of any run, were interrupted without a planned handover. */
  readonly crashes?: number | undefined;
  /** No attempt starts before this time, because of `crashes`. */
  readonly resumeAtMs?: number | undefined;
  /** Until when `last` is known to be running or backing off, if that is long after its scheduled time. */
  readonly activeMs?: number | undefined;
  /** How many attempts `last` had before it was run again on request. They count toward no limit. */
  readonly earlierAttempts?: number | undefined;
  readonly pausedMs?: number | undefined;
  /** The pauses whose times are dropped, until `afterMs` has passed them. */
  readonly pauses?: readonly SchedulePause[] | undefined;
  /** See run-history.ts. */
  readonly runs?: readonly PastRun[] | undefined;
  /** The latest first. In `runs`, routine skips would displace the failures. */
  readonly skips?: readonly SkippedRuns[] | undefined;
}

/** The scheduled times after `fromMs`, up to and including `toMs`, are skipped. */
export type SchedulePause = readonly [fromMs: number, toMs: number];

/** No scheduled run strictly between these two times has ever been started. Gaps are disjoint, and end by `afterMs`. */
export type ScheduleGap = readonly [afterMs: number, beforeMs: number];

/** The times at which a job is due. */
export interface Timetable {
  readonly pattern: string;
  readonly timezone: string;
  /** The first scheduled time that is later than `afterMs`. */
  next(afterMs: number): number | undefined;
}

export interface SchedulePolicy {
  /** Whether a due run is skipped if a later one is due too. */
  readonly isLatestOnly: boolean;
  /** A run that is at least this late is skipped. */
  readonly catchUpMs: number;
  /** A run is abandoned when its retry or repetition is at least this late. */
  readonly repeatWithinMs: number;
  /** A run is abandoned when it has been interrupted this often. */
  readonly maxAttempts: number;
  /** How often a failed run is retried. */
  readonly retries: number;
  /** The backoff before the first retry. */
  readonly retryDelayMs: number;
  /** For each attempt. */
  readonly timeoutMs: number | undefined;
  /** No run before this time starts, except on request. */
  readonly sinceMs?: number | undefined;
}

export interface ScheduleLeader {
  readonly token: Term;
  /** Its name, for the history. */
  readonly instance?: string | undefined;
  readonly timetable: Timetable;
  readonly policy: SchedulePolicy;
  /** Parses the pattern of an earlier leader, if that is possible. */
  readonly parseStored?: ((record: ScheduleRecord) => Timetable | undefined) | undefined;
}

/** The runs from `firstMs` up to, but not including, `beforeMs`. */
export interface SkippedRuns {
  readonly firstMs: number;
  readonly beforeMs: number;
  readonly reason: SkipReason;
}

export interface AbandonedRun {
  readonly run: RunStatus;
  /** Otherwise it has no attempt left. */
  readonly isTooLate: boolean;
}

export type ScheduleStep =
  /** Write `record`. If `run` is given and the write succeeds, run the job. */
  | {
      readonly kind: 'write';
      readonly record: ScheduleRecord;
      readonly run?: RunStatus;
      readonly skipped?: SkippedRuns | undefined;
      readonly abandoned?: AbandonedRun;
    }
  | { readonly kind: 'wait'; readonly untilMs: number }
  /** The record was written with a higher token. */
  | { readonly kind: 'fenced'; readonly token: Term }
  /** The record was written by a clock far ahead of this one. */
  | { readonly kind: 'ahead'; readonly afterMs: number };

/** A smaller difference between wall clocks only delays a run, and is not worth a report. */
export const MAX_SKEW_MS = 60_000;

/** An event that a wrong clock has dated in the future would look recent to an alert for months. */
export function unlessFuture(atMs: number | undefined, wallMs: number): number | undefined {
  return atMs !== undefined && atMs <= wallMs + MAX_SKEW_MS ? atMs : undefined;
}

export function revised(record: ScheduleRecord, changes: Partial<ScheduleRecord>): ScheduleRecord {
  return { ...record, ...changes, version: record.version + 1 };
}

/** Whether this is what a removal has left. The next leader of that name sees a new pattern, which applies from then on. */
export function isRemoved({ token }: ScheduleRecord): boolean {
  return token === 0;
}

/** The start of the year 10000. */
const MAX_TIME_MS = 253_402_300_800_000;

/** Whether `value` is a wall time that can be printed as a date. */
export function isTime(value: unknown): value is number {
  return typeof value === 'number' && Math.abs(value) < MAX_TIME_MS;
}

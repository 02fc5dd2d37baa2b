// The status and the stored record of a schedule. schedule-rules.ts and run-rules.ts decide how the record changes.

import { fieldsOf, isCount, tryParseJson } from '../../base/json.js';
import type { Term } from '../../base/messages.js';
import { shortLine } from '../../base/printable.js';

const RUN_STATES = ['running', 'finished', 'failed', 'interrupted', 'abandoned'] as const;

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
  /** Set if it was started by `trigger()`. `atMs` is then the time of the request. */
  readonly isManual?: boolean | undefined;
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
  /** The latest requests for a manual run, so that one which is sent again starts nothing. */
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
}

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
}

/** The runs from `firstMs` up to, but not including, `beforeMs`. */
export interface SkippedRuns {
  readonly firstMs: number;
  readonly beforeMs: number;
  /**
   * `tooLate`: `catchUpMs` has excluded some of them. `superseded`: only the latest run is made up. `unplanned`: the
   * previous leader did not find these times in the same pattern.
   */
  readonly reason: 'tooLate' | 'superseded' | 'unplanned';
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

export function encodeScheduleRecord(record: ScheduleRecord): string {
  const { last, retryAtMs } = record;
  // A run that waits for its retry is stored as interrupted. Peers read `retryAtMs` only in that state.
  return JSON.stringify(retryAtMs === undefined ? record : { ...record, last: { ...last, state: 'interrupted' } });
}

/** Returns `undefined` unless `text` is the JSON of a record. A stored record may be padded with blanks on either side. */
export function parseScheduleRecord(text: string): ScheduleRecord | undefined {
  const fields = fieldsOf(tryParseJson(text));
  const { version, token, pattern, timezone, afterMs, nextMs } = fields;
  const last = readRunStatus(fields['last']);
  if (!isCount(version) || !isCount(token) || !isTime(afterMs)) return undefined;
  if (typeof pattern !== 'string' || typeof timezone !== 'string') return undefined;
  if ((nextMs !== undefined && !isTime(nextMs)) || (fields['last'] !== undefined && last === undefined))
    return undefined;
  const time = (name: string): number | undefined => (isTime(fields[name]) ? fields[name] : undefined);
  const retryAtMs = last?.state === 'interrupted' ? time('retryAtMs') : undefined;
  const hasFailed = last?.state === 'failed' || retryAtMs !== undefined;
  const error = fields['error'] ?? (hasFailed ? 'its error was not recorded' : undefined);
  return {
    ...{ version, token, pattern, timezone, afterMs, nextMs, retryAtMs },
    last: last && hasFailed ? { ...last, state: 'failed' } : last,
    failures: isCount(fields['failures']) ? fields['failures'] : undefined,
    requestedMs: time('requestedMs'),
    requests: readPairs(fields['requests'], (id) => typeof id === 'string'),
    gaps: readPairs(fields['gaps'], isTime),
    error: typeof error === 'string' ? shortLine(error) : undefined,
    lastSuccessMs: time('lastSuccessMs'),
    lastSkipMs: time('lastSkipMs'),
    crashes: isCount(fields['crashes']) ? fields['crashes'] : undefined,
    resumeAtMs: time('resumeAtMs'),
    activeMs: time('activeMs'),
  };
}

function readPairs<First>(list: unknown, isFirst: (value: unknown) => value is First): [First, number][] | undefined {
  if (!Array.isArray(list)) return undefined;
  return list.filter((pair) => Array.isArray(pair) && isFirst(pair[0]) && isTime(pair[1]));
}

/** Returns `undefined` unless `value` is a {@link RunStatus}. */
export function readRunStatus(value: unknown): RunStatus | undefined {
  const fields = fieldsOf(value);
  const { atMs, attempt } = fields;
  const state = RUN_STATES.find((each) => each === fields['state']);
  if (!isTime(atMs) || !isCount(attempt) || state === undefined) return undefined;
  return { atMs, attempt, state, ...(fields['isManual'] === true && { isManual: true }) };
}

/** The start of the year 10000. */
const MAX_TIME_MS = 253_402_300_800_000;

/** Whether `value` is a wall time that can be printed as a date. */
export function isTime(value: unknown): value is number {
  return typeof value === 'number' && Math.abs(value) < MAX_TIME_MS;
}

// The record of a schedule, and the decision of what its leader does next.
//
// Every change of the record is a compare-and-set, and a run starts only after the record says so. Two properties
// follow. A finished run is never repeated, because `afterMs` has passed it. No run is missed unnoticed, because
// `afterMs` advances only by starting a run or by a step that names what it skips. Neither depends on clocks agreeing.
import type { Term } from './messages.js';

const RUN_STATES = ['running', 'finished', 'failed', 'interrupted', 'abandoned'] as const;

/**
 * `failed`: the job threw. `interrupted`: its leader stopped or was lost before the end was recorded. `abandoned`: it
 * was interrupted, and is not repeated.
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

/** A schedule as one instance knows it. Only its leader knows the optional fields. */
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
  /** When the failed run in `last` is retried, in milliseconds since 1970. Absent if it has no retry left. */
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
  /** The first run after `afterMs`, if the pattern has one. */
  readonly nextMs: number | undefined;
  readonly last: RunStatus | undefined;
}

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
  /** How often an interrupted run is started in all. */
  readonly maxAttempts: number;
}

export interface ScheduleLeader {
  readonly token: Term;
  readonly timetable: Timetable;
  readonly policy: SchedulePolicy;
}

/** The runs from `firstMs` up to, but not including, `beforeMs`. */
export interface SkippedRuns {
  readonly firstMs: number;
  readonly beforeMs: number;
  /** Whether `catchUpMs` has excluded some of them. */
  readonly isTooLate: boolean;
}

export type ScheduleStep =
  /** Write `record`. If `run` is given and the write succeeds, run the job. */
  | {
      readonly kind: 'write';
      readonly record: ScheduleRecord;
      readonly run?: RunStatus;
      readonly skipped?: SkippedRuns | undefined;
      readonly abandoned?: RunStatus;
    }
  | { readonly kind: 'wait'; readonly untilMs: number }
  /** The record was written with a higher token. */
  | { readonly kind: 'fenced'; readonly token: Term }
  /** The record was written by a clock far ahead of this one. */
  | { readonly kind: 'ahead'; readonly afterMs: number };

/** A smaller difference between wall clocks only delays a run, and is not worth a report. */
const MAX_SKEW_MS = 60_000;

/**
 * Decides what the leader does next. It has no job running, so a run that the record shows as running was interrupted.
 * @param wallMs whole milliseconds since 1970.
 */
export function nextScheduleStep(
  record: ScheduleRecord | undefined,
  leader: ScheduleLeader,
  wallMs: number,
): ScheduleStep {
  const { token, timetable, policy } = leader;
  if (record === undefined) return { kind: 'write', record: revised(0, leader, wallMs, undefined) };
  if (record.token > token) return { kind: 'fenced', token: record.token };
  const { version, afterMs, last } = record;
  const isChanged = record.pattern !== timetable.pattern || record.timezone !== timetable.timezone;
  // A new leader writes its token at once, which makes every delayed write of its predecessor fail.
  if (record.token < token || isChanged || last?.state === 'running') {
    // A new pattern applies from now, or from the first run that the old one has missed. Otherwise a change from daily
    // to hourly would make up every hour since the last run.
    const fromMs = isChanged ? Math.max(afterMs, Math.min(wallMs, (record.nextMs ?? wallMs + 1) - 1)) : afterMs;
    const ended: RunStatus | undefined = last?.state === 'running' ? { ...last, state: 'interrupted' } : last;
    return { kind: 'write', record: revised(version, leader, fromMs, ended) };
  }
  if (last?.state === 'interrupted') {
    if (last.attempt >= policy.maxAttempts) {
      const abandoned: RunStatus = { ...last, state: 'abandoned' };
      return { kind: 'write', record: revised(version, leader, afterMs, abandoned), abandoned };
    }
    const run: RunStatus = { atMs: last.atMs, attempt: last.attempt + 1, state: 'running' };
    return { kind: 'write', record: revised(version, leader, afterMs, run), run };
  }
  if (afterMs > wallMs + MAX_SKEW_MS) return { kind: 'ahead', afterMs };
  const firstMs = timetable.next(afterMs) ?? Number.POSITIVE_INFINITY;
  return firstMs > wallMs ? { kind: 'wait', untilMs: firstMs } : startDue(record, leader, firstMs, wallMs);
}

function startDue(record: ScheduleRecord, leader: ScheduleLeader, firstMs: number, wallMs: number): ScheduleStep {
  const { timetable, policy } = leader;
  const limitMs = wallMs - policy.catchUpMs;
  const isTooLate = firstMs <= limitMs;
  const earliestMs = isTooLate ? timetable.next(limitMs) : firstMs;
  if (earliestMs === undefined || earliestMs > wallMs) {
    const skipped = { firstMs, beforeMs: earliestMs ?? wallMs, isTooLate };
    return { kind: 'write', record: revised(record.version, leader, limitMs, record.last), skipped };
  }
  const atMs = policy.isLatestOnly ? latestDue(timetable, earliestMs, wallMs) : earliestMs;
  const run: RunStatus = { atMs, attempt: 1, state: 'running' };
  const skipped = atMs > firstMs ? { firstMs, beforeMs: atMs, isTooLate } : undefined;
  return { kind: 'write', record: revised(record.version, leader, atMs, run), run, skipped };
}

/** Bisects, since listing a week of runs of every second would block the event loop for minutes. */
function latestDue(timetable: Timetable, dueMs: number, wallMs: number): number {
  // `latestMs` is a due run, and none is due after `endMs`.
  let [latestMs, endMs] = [dueMs, wallMs];
  let probeMs = latestMs;
  while (latestMs < endMs) {
    const foundMs = timetable.next(probeMs);
    if (foundMs !== undefined && foundMs <= endMs) latestMs = foundMs;
    else endMs = probeMs;
    probeMs = Math.floor((latestMs + endMs) / 2);
  }
  return latestMs;
}

function revised(
  version: number,
  { token, timetable }: ScheduleLeader,
  afterMs: number,
  last: RunStatus | undefined,
): ScheduleRecord {
  const { pattern, timezone } = timetable;
  return { version: version + 1, token, pattern, timezone, afterMs, nextMs: timetable.next(afterMs), last };
}

/** Returns `undefined` unless `text` is the JSON of a record. */
export function parseScheduleRecord(text: string): ScheduleRecord | undefined {
  let fields: Readonly<Record<string, unknown>>;
  try {
    fields = Object(JSON.parse(text));
  } catch {
    return undefined;
  }
  const { version, token, pattern, timezone, afterMs, nextMs } = fields;
  const last = readRunStatus(fields['last']);
  if (!isWhole(version) || !isWhole(token) || !isTime(afterMs)) return undefined;
  if (typeof pattern !== 'string' || typeof timezone !== 'string') return undefined;
  if ((nextMs !== undefined && !isTime(nextMs)) || (fields['last'] !== undefined && last === undefined))
    return undefined;
  return { version, token, pattern, timezone, afterMs, nextMs, last };
}

/** Returns `undefined` unless `value` is a {@link RunStatus}. */
export function readRunStatus(value: unknown): RunStatus | undefined {
  const fields: Readonly<Record<string, unknown>> = Object(value);
  const { atMs, attempt } = fields;
  const state = RUN_STATES.find((each) => each === fields['state']);
  return isTime(atMs) && isWhole(attempt) && state !== undefined ? { atMs, attempt, state } : undefined;
}

/** The start of the year 10000. */
const MAX_TIME_MS = 253_402_300_800_000;

/** Whether `value` is a wall time that can be printed as a date. */
export function isTime(value: unknown): value is number {
  return typeof value === 'number' && Math.abs(value) < MAX_TIME_MS;
}

function isWhole(value: unknown): value is number {
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= 0;
}

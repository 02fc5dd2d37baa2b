// What the leader of a schedule does next, as pure functions of the record and the date.
//
// Every change of the record is a compare-and-set, and a run starts only after the record says so. Two properties
// follow. A finished run is never repeated, because `afterMs` has passed it and no gap contains it. No run is missed
// unnoticed, because `afterMs` advances only by starting a run or by a step that names what it skips. Neither depends on
// clocks agreeing.
import { withoutPauses, withPausesPassed } from './pauses.ts';
import { runsOf } from './run-history.ts';
import { continueLastRun, withOutcome, withStart } from './run-rules.ts';
import {
  isRemoved,
  MAX_SKEW_MS,
  type RunStatus,
  revised,
  type ScheduleGap,
  type ScheduleLeader,
  type ScheduleRecord,
  type ScheduleStep,
  type SkippedRuns,
  type Timetable,
} from './schedule.ts';

/** Shorter skips are routine with `missed: 'latest'`, and would push the gap of a wrong date out of the record. */
const MIN_GAP_MS = 3_600_000;
const MAX_GAPS = 4;

/**
 * Decides what the leader does next. It has no job running, so a run that the record shows as running was interrupted.
 * @param wallMs whole milliseconds since 1970.
 */
export function nextScheduleStep(
  record: ScheduleRecord | undefined,
  given: ScheduleLeader,
  wallMs: number,
): ScheduleStep {
  const leader = { ...given, timetable: withoutPauses(given, record) };
  const { token, timetable } = leader;
  const { pattern, timezone } = timetable;
  if (record === undefined) {
    const times = { afterMs: wallMs, nextMs: timetable.next(wallMs) };
    return { kind: 'write', record: { version: 1, token, pattern, timezone, ...times, last: undefined } };
  }
  if (record.token > token) return { kind: 'fenced', token: record.token };
  const { last, requestedMs, queue = [] } = record;
  const cursorMs = cursorOf(record, wallMs);
  // A new leader writes its token at once, which makes every delayed write of its predecessor fail.
  if (record.token < token || !hasPatternOf(record, timetable) || last?.state === 'running') {
    return adoptRecord(record, leader, wallMs);
  }
  // An operator who has repaired the mail server wants one report now, and no retry after it.
  if (last !== undefined && last.state !== 'finished' && queue.includes(last.atMs)) {
    return startRequested(record, leader, last.atMs, wallMs);
  }
  const unfinished = continueLastRun(record, leader, wallMs);
  if (unfinished !== undefined) return unfinished;
  const nextMs = timetable.next(cursorMs);
  const isPaused = record.pausedMs !== undefined;
  const isDue = !isPaused && nextMs !== undefined && nextMs <= wallMs;
  const manualMs = queue[0] ?? requestedMs;
  // Manual and scheduled runs alternate, so that neither a catch-up nor a stream of requests starves the other.
  if (manualMs !== undefined && !(isDue && last?.isManual)) return startRequested(record, leader, manualMs, wallMs);
  if (isPaused) return { kind: 'wait', untilMs: Number.POSITIVE_INFINITY };
  if (cursorMs > wallMs + MAX_SKEW_MS) return { kind: 'ahead', afterMs: cursorMs };
  if (isDue) return startDue(record, leader, nextMs, wallMs);
  // The status shows `nextMs`, which changes after a pause, and when the date enters or leaves a gap.
  if (nextMs !== record.nextMs) return { kind: 'write', record: withPausesPassed(revised(record, { nextMs })) };
  return { kind: 'wait', untilMs: nextMs ?? Number.POSITIVE_INFINITY };
}

/** A time that has run before gets its next attempt, and all its retries again, unless this is its pending retry. */
function startRequested(record: ScheduleRecord, leader: ScheduleLeader, atMs: number, wallMs: number): ScheduleStep {
  const earlierAttempts = runsOf(record).find((each) => each.atMs === atMs)?.attempt;
  const run: RunStatus = { atMs, attempt: (earlierAttempts ?? 0) + 1, state: 'running', isManual: true };
  const queue = record.queue?.filter((each) => each !== atMs);
  const requestedMs = record.requestedMs === atMs ? undefined : record.requestedMs;
  const taken = {
    ...record,
    queue,
    requestedMs,
    ...(record.retryAtMs === undefined && { earlierAttempts, failures: undefined }),
  };
  return { kind: 'write', record: withStart(taken, run, leader, wallMs), run };
}

function hasPatternOf(record: ScheduleRecord, { pattern, timezone }: Timetable): boolean {
  return record.pattern === pattern && record.timezone === timezone;
}

/** Writes this leader's token and pattern, and marks a running run as interrupted. */
function adoptRecord(
  record: ScheduleRecord,
  { token, timetable, policy }: ScheduleLeader,
  wallMs: number,
): ScheduleStep {
  const { pattern, timezone } = timetable;
  const cursorMs = cursorOf(record, wallMs);
  const firstMs = timetable.next(cursorMs);
  const isEdited = !hasPatternOf(record, timetable);
  // The predecessor may have computed other times from the same text, with an older croner or other time zone data.
  const isReadDifferently = record.token < token && cursorMs === record.afterMs && record.nextMs !== firstMs;
  // New times apply from now, or from the first of the old ones that was missed. Otherwise a change from daily to hourly
  // would make up every hour since the last run.
  const fromMs =
    isEdited || isReadDifferently ? Math.max(cursorMs, Math.min(wallMs, (record.nextMs ?? wallMs + 1) - 1)) : cursorMs;
  const moved = { ...withCursor(record, timetable, { toMs: fromMs, wallMs }), token, pattern, timezone };
  const adopted =
    record.last?.state === 'running'
      ? withOutcome(moved, { state: 'interrupted' }, policy, wallMs)
      : revised(moved, {});
  if (isEdited || firstMs === undefined || firstMs > fromMs) return { kind: 'write', record: adopted };
  // Only the operator can tell whether the predecessor has lost these runs, or has done their work at another hour.
  const skipped: SkippedRuns = { firstMs, beforeMs: adopted.nextMs ?? wallMs, reason: 'unplanned' };
  return { kind: 'write', record: { ...adopted, lastSkipMs: wallMs }, skipped };
}

function startDue(record: ScheduleRecord, leader: ScheduleLeader, firstMs: number, wallMs: number): ScheduleStep {
  const { timetable, policy } = leader;
  const limitMs = wallMs - policy.catchUpMs;
  const isTooLate = firstMs <= limitMs;
  const lastSkipMs = isTooLate ? wallMs : record.lastSkipMs;
  const earliestMs = isTooLate ? timetable.next(limitMs) : firstMs;
  if (earliestMs === undefined || earliestMs > wallMs) {
    const skipped: SkippedRuns = { firstMs, beforeMs: earliestMs ?? wallMs, reason: 'tooLate' };
    const moved = withCursor(record, timetable, { toMs: limitMs, wallMs, skipped });
    return { kind: 'write', record: revised(moved, { lastSkipMs }), skipped };
  }
  const atMs = policy.isLatestOnly ? latestDue(timetable, earliestMs, wallMs) : earliestMs;
  const run: RunStatus = { atMs, attempt: 1, state: 'running' };
  const skipped: SkippedRuns | undefined =
    atMs > firstMs ? { firstMs, beforeMs: atMs, reason: isTooLate ? 'tooLate' : 'superseded' } : undefined;
  const moved = withCursor(record, timetable, { toMs: atMs, wallMs, skipped });
  return { kind: 'write', record: withStart({ ...moved, lastSkipMs }, run, leader, wallMs), run, skipped };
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

// ---------------------------------------------------------------- wrong dates

/**
 * The gap in which the schedule continues, if the record is ahead of this date.
 *
 * A leader whose date is three months ahead skips three months of runs. Its successor cannot tell whether that clock or
 * its own is the wrong one, so it must not set `afterMs` back: it could repeat finished runs. Starting runs that were
 * only ever skipped is safe in both cases.
 */
export function activeGap({ afterMs, gaps }: ScheduleRecord, wallMs: number): ScheduleGap | undefined {
  if (afterMs <= wallMs + MAX_SKEW_MS) return undefined;
  return gaps?.find(([fromMs, beforeMs]) => fromMs <= wallMs + MAX_SKEW_MS && wallMs < beforeMs);
}

/** The next run is the first one after this time. */
function cursorOf(record: ScheduleRecord, wallMs: number): number {
  return activeGap(record, wallMs)?.[0] ?? record.afterMs;
}

interface CursorMove {
  readonly toMs: number;
  readonly wallMs: number;
  readonly skipped?: SkippedRuns | undefined;
}

function withCursor(
  record: ScheduleRecord,
  timetable: Timetable,
  { toMs, wallMs, skipped }: CursorMove,
): ScheduleRecord {
  const active = activeGap(record, wallMs);
  const gaps = (record.gaps ?? []).filter((gap) => gap !== active);
  if (active !== undefined) gaps.push([toMs, active[1]]);
  if (skipped !== undefined && skipped.beforeMs - skipped.firstMs >= MIN_GAP_MS) {
    gaps.push([cursorOf(record, wallMs), toMs]);
  }
  return withPausesPassed({
    ...record,
    afterMs: Math.max(record.afterMs, toMs),
    nextMs: timetable.next(toMs),
    gaps: gaps.length === 0 ? undefined : gaps.slice(-MAX_GAPS),
  });
}

// ---------------------------------------------------------------- lost writes

/**
 * Whether `stored` is an earlier state of `newest`, so that the store has lost the writes in between.
 *
 * A record that follows an operator's deletion also has a lower version, but it begins at the date of its creation. That
 * is after the `afterMs` of the deleted one, unless that one was ahead of the clock. An undone start sets `afterMs`
 * back, so a success that is not later than that of `newest` also shows that the record is the same.
 */
export function isRolledBack(stored: ScheduleRecord, newest: ScheduleRecord, wallMs: number): boolean {
  const hasEarlierToken = stored.token <= newest.token || isRemoved(newest);
  const isSameRecord =
    stored.afterMs <= newest.afterMs || (stored.lastSuccessMs ?? Infinity) <= (newest.lastSuccessMs ?? 0);
  const isEarlier = stored.version < newest.version && hasEarlierToken && isSameRecord;
  return isEarlier && newest.afterMs <= wallMs + MAX_SKEW_MS;
}

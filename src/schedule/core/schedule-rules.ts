// What the leader of a schedule does next, as pure functions of the record and the date.
//
// Every change of the record is a compare-and-set, and a run starts only after the record says so. Two properties
// follow. A finished run is never repeated, because `afterMs` has passed it and no gap contains it. No run is missed
// unnoticed, because `afterMs` advances only by starting a run or by a step that records what it skips. Neither depends on
// clocks agreeing.
import { dueTimes, excludedRange, firstLostTime, NO_TIMES, storedTimetable, withoutExcluded } from './due-times.ts';
import { runsOf, withSkip } from './run-history.ts';
import { continueLastRun, withOutcome, withStart } from './run-rules.ts';
import {
  isRemoved,
  MAX_SKEW_MS,
  type RunStatus,
  revised,
  type ScheduleGap,
  type ScheduleLeader,
  type SchedulePolicy,
  type ScheduleRecord,
  type ScheduleStep,
  type SkippedRuns,
  type Timetable,
} from './schedule.ts';

/** Shorter skips are routine with `missed: 'latest'`, and would push the gap of a wrong date out of the record. */
const MIN_GAP_MS = 3_600_000;
const MAX_GAPS = 4;
/** A new schedule begins at a `since` that is at most this old, since a list takes time to reach the owner. */
const RECENT_SINCE_MS = 600_000;

/**
 * Decides what the leader does next. It has no job running, so a run that the record shows as running was interrupted.
 * @param wallMs whole milliseconds since 1970.
 */
export function nextScheduleStep(
  record: ScheduleRecord | undefined,
  given: ScheduleLeader,
  wallMs: number,
): ScheduleStep {
  if (record === undefined) {
    const { token, timetable, policy } = withoutExcluded(given, record);
    const { pattern, timezone } = timetable;
    const afterMs = beginningOf(policy, wallMs);
    const times = { afterMs, nextMs: timetable.next(afterMs) };
    return { kind: 'write', record: { version: 1, token, pattern, timezone, ...times, last: undefined } };
  }
  if (record.token > given.token) return { kind: 'fenced', token: record.token };
  const { last, held = [] } = record;
  // A new leader writes its token at once, which makes every delayed write of its predecessor fail.
  if (record.token < given.token || !hasPatternOf(record, given.timetable) || last?.state === 'running') {
    return adoptRecord(record, given, wallMs);
  }
  const due = dueTimes(given.timetable, record, wallMs);
  const leader = withoutExcluded({ ...given, timetable: due }, record);
  const { timetable } = leader;
  const requested = requestedTimes(record).filter((atMs) => !held.includes(atMs));
  // An operator who has repaired the mail server wants one report now, and no retry after it.
  if (last !== undefined && last.state !== 'finished' && requested.includes(last.atMs)) {
    return startRequested(record, leader, last.atMs, wallMs);
  }
  const unfinished = continueLastRun(record, leader, wallMs);
  if (unfinished !== undefined) return unfinished;
  const cursorMs = cursorOf(record, wallMs);
  const firstMs = due.next(cursorMs);
  const excluded = firstMs !== undefined && firstMs <= wallMs ? excludedRange(given, record, firstMs) : undefined;
  if (excluded !== undefined) {
    const skipped = { ...excluded, beforeMs: Math.min(excluded.beforeMs, wallMs + 1) };
    const moved = withCursor(record, timetable, { toMs: skipped.beforeMs - 1, wallMs, skipped });
    return { kind: 'write', record: revised(moved, {}), skipped };
  }
  const nextMs = timetable.next(cursorMs);
  const isPaused = record.pausedMs !== undefined;
  const isDue = !isPaused && nextMs !== undefined && nextMs <= wallMs;
  const [manualMs] = requested;
  // Manual and scheduled runs alternate, so that neither a catch-up nor a stream of requests starves the other.
  if (manualMs !== undefined && !(isDue && last?.isManual)) return startRequested(record, leader, manualMs, wallMs);
  if (isPaused) return { kind: 'wait', untilMs: Number.POSITIVE_INFINITY };
  if (cursorMs > wallMs + MAX_SKEW_MS) return { kind: 'ahead', afterMs: cursorMs };
  if (isDue) return startDue(record, leader, nextMs, wallMs);
  // The status shows `nextMs`, which changes with `since`, and when the date enters or leaves a gap.
  if (nextMs !== record.nextMs) return { kind: 'write', record: revised(record, { nextMs }) };
  return { kind: 'wait', untilMs: nextMs ?? Number.POSITIVE_INFINITY };
}

/** The manual runs that have not started, in their order. */
export function requestedTimes({ queue = [], requestedMs }: ScheduleRecord): readonly number[] {
  return requestedMs === undefined ? queue : [...queue, requestedMs];
}

/** The runs of a new schedule are those after this time. */
function beginningOf({ sinceMs = Number.NEGATIVE_INFINITY }: SchedulePolicy, wallMs: number): number {
  return wallMs - sinceMs <= RECENT_SINCE_MS ? Math.min(wallMs, sinceMs - 1) : wallMs;
}

/** If `atMs` is due and has not started, the run that was requested for it takes the place of the regular one. */
export function withClaim(record: ScheduleRecord, given: ScheduleLeader, atMs: number, wallMs: number): ScheduleRecord {
  const due = dueTimes(given.timetable, record, wallMs);
  const { timetable } = withoutExcluded({ ...given, timetable: due }, record);
  const cursorMs = cursorOf(record, wallMs);
  if (atMs <= cursorMs || timetable.next(atMs - 1) !== atMs) return record;
  const firstMs = due.next(cursorMs) ?? atMs;
  if (firstMs < atMs && !given.policy.isLatestOnly) return { ...record, claimed: [...(record.claimed ?? []), atMs] };
  const skipped: SkippedRuns | undefined =
    firstMs < atMs ? { firstMs, beforeMs: atMs, reason: 'superseded' } : undefined;
  return withCursor(record, timetable, { toMs: atMs, wallMs, skipped });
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
function adoptRecord(record: ScheduleRecord, leader: ScheduleLeader, wallMs: number): ScheduleStep {
  const { token, timetable, policy } = leader;
  const { pattern, timezone } = timetable;
  const { moved, skipped } = withTimesOf(leader, record, wallMs);
  const taken = { ...withSkip(moved, skipped, wallMs), token, pattern, timezone };
  const adopted =
    record.last?.state === 'running'
      ? withOutcome(taken, { state: 'interrupted' }, policy, wallMs)
      : revised(taken, {});
  return { kind: 'write', record: adopted, skipped };
}

/**
 * Moves a record to the times of a leader. The predecessor may have had another pattern, or have computed other times from
 * the same text, with an older croner or other time zone data.
 */
function withTimesOf(
  leader: ScheduleLeader,
  record: ScheduleRecord,
  wallMs: number,
): { readonly moved: ScheduleRecord; readonly skipped?: SkippedRuns | undefined } {
  const { timetable, policy } = leader;
  const { nextMs: plannedMs = Number.POSITIVE_INFINITY } = record;
  const [cursorMs, isEdited] = [cursorOf(record, wallMs), !hasPatternOf(record, timetable)];
  const runnable = (times: Timetable): Timetable => withoutExcluded({ ...leader, timetable: times }, record).timetable;
  const own = dueTimes(timetable, { ...record, nextMs: undefined }, wallMs);
  const hasRun = (afterMs: number, untilMs: number): boolean => (runnable(own).next(afterMs) ?? untilMs + 1) <= untilMs;
  // New times apply from now, or from the first of the old ones that was missed. Otherwise a change from daily to hourly
  // would make up every hour since the last run.
  const fromMs = Math.max(cursorMs, Math.min(isRemoved(record) ? beginningOf(policy, wallMs) : wallMs, plannedMs - 1));
  const isUnplanned =
    !isEdited && record.token < leader.token && cursorMs === record.afterMs && hasRun(cursorMs, fromMs);
  const toMs = isEdited || isUnplanned ? fromMs : cursorMs;
  // A run that is due still starts, unless this leader has a due run to take its place.
  const kept = hasRun(fromMs, wallMs) ? own : dueTimes(timetable, record, wallMs);
  const moved = withCursor(record, runnable(kept), { toMs, wallMs });
  if (isUnplanned) {
    // Only the operator can tell whether the predecessor has lost these runs, or has done their work at another hour.
    const skipped: SkippedRuns = {
      firstMs: own.next(cursorMs) ?? toMs,
      beforeMs: moved.nextMs ?? wallMs,
      reason: 'unplanned',
    };
    return { moved: { ...moved, lastSkipMs: wallMs }, skipped };
  }
  const old = dueTimes(isEdited ? storedTimetable(record, leader) : NO_TIMES, record, wallMs);
  const isKept = (atMs: number): boolean => atMs === moved.nextMs || (atMs > toMs && own.next(atMs - 1) === atMs);
  const firstMs = firstLostTime(old, isKept, { afterMs: cursorMs, wallMs });
  return { moved, skipped: firstMs === undefined ? undefined : { firstMs, beforeMs: wallMs + 1, reason: 'edited' } };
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
  const afterMs = Math.max(record.afterMs, toMs);
  return {
    ...withSkip(record, skipped, wallMs),
    afterMs,
    pauses: record.pauses?.filter(([, endMs]) => endMs > toMs),
    claimed: record.claimed?.filter((atMs) => atMs > toMs),
    nextMs: timetable.next(toMs),
    gaps: gaps.length === 0 ? undefined : gaps.slice(-MAX_GAPS),
  };
}

// ---------------------------------------------------------------- lost writes

/**
 * Whether `stored` is an earlier state of `newest`, so that the store has lost the writes in between.
 *
 * A record that follows an operator's deletion also has a lower version, but it begins at the date of its creation. That
 * is after the `afterMs` of the deleted one, unless that one was ahead of the clock or `since` is recent. An undone start sets `afterMs`
 * back, so a success that is not later than that of `newest` also shows that the record is the same.
 */
export function isRolledBack(stored: ScheduleRecord, newest: ScheduleRecord, wallMs: number): boolean {
  const hasEarlierToken = stored.token <= newest.token || isRemoved(newest);
  const isSameRecord =
    stored.afterMs <= newest.afterMs || (stored.lastSuccessMs ?? Infinity) <= (newest.lastSuccessMs ?? 0);
  const isEarlier = stored.version < newest.version && hasEarlierToken && isSameRecord;
  return isEarlier && newest.afterMs <= wallMs + MAX_SKEW_MS;
}

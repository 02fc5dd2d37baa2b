// Which times a schedule still owes a run. Each due time either starts, or is recorded as skipped.
import type { ScheduleLeader, ScheduleRecord, SkippedRuns, Timetable } from './schedule.ts';

/** Beyond this many times that both have, an old pattern is assumed to have one that the new pattern lacks. */
const MAX_COMPARED = 20;

export const NO_TIMES: Timetable = { pattern: '', timezone: '', next: () => undefined };

/** The times of the pattern, with one that was due under an earlier pattern, and without those that a request runs. */
export function dueTimes(timetable: Timetable, record: ScheduleRecord, wallMs: number): Timetable {
  const { nextMs: dueMs = Number.POSITIVE_INFINITY, claimed = [] } = record;
  const next = (afterMs: number): number | undefined => {
    const ownMs = timetable.next(afterMs);
    const nextMs = afterMs < dueMs && dueMs <= wallMs ? Math.min(dueMs, ownMs ?? dueMs) : ownMs;
    return nextMs !== undefined && claimed.includes(nextMs) ? next(nextMs) : nextMs;
  };
  return { ...timetable, next };
}

/** Leaves out the times that are before `since`, or that an operator has dropped. */
export function withoutExcluded(leader: ScheduleLeader, record: ScheduleRecord | undefined): ScheduleLeader {
  const next = (afterMs: number): number | undefined => {
    const nextMs = leader.timetable.next(afterMs);
    const excluded = nextMs === undefined ? undefined : excludedRange(leader, record, nextMs);
    return excluded === undefined ? nextMs : next(excluded.beforeMs - 1);
  };
  return { ...leader, timetable: { ...leader.timetable, next } };
}

/** The excluded times that begin with `firstMs`, if that is one. */
export function excludedRange(
  { policy: { sinceMs } }: ScheduleLeader,
  record: ScheduleRecord | undefined,
  firstMs: number,
): SkippedRuns | undefined {
  if (sinceMs !== undefined && firstMs < sinceMs) return { firstMs, beforeMs: sinceMs, reason: 'beforeSince' };
  const pause = record?.pauses?.find(([fromMs, toMs]) => fromMs < firstMs && firstMs <= toMs);
  return pause && { firstMs, beforeMs: pause[1] + 1, reason: 'dropped' };
}

/** The times of a record's pattern. If that cannot be parsed, any time from its next run on may be one. */
export function storedTimetable(record: ScheduleRecord, { parseStored }: ScheduleLeader): Timetable {
  const { nextMs } = record;
  return parseStored?.(record) ?? { ...NO_TIMES, next: (afterMs) => nextMs && Math.max(nextMs, afterMs + 1) };
}

/** The first due time of `old` after `afterMs` that is not kept. */
export function firstLostTime(
  old: Timetable,
  isKept: (atMs: number) => boolean,
  { afterMs, wallMs }: { readonly afterMs: number; readonly wallMs: number },
): number | undefined {
  let atMs = old.next(afterMs);
  for (let compared = 0; atMs !== undefined && atMs <= wallMs; compared++) {
    if (compared === MAX_COMPARED || !isKept(atMs)) return atMs;
    atMs = old.next(atMs);
  }
  return undefined;
}

// Which times a pause skips. Runs that were due before it began are still made up afterwards.
import type { ScheduleLeader, SchedulePause, ScheduleRecord, Timetable } from './schedule.ts';

/** Beyond this, the latest two are merged. That takes as many pauses without the backlog having been made up. */
const MAX_PAUSES = 4;

/** The times of a leader's timetable that are neither in a past pause nor before `sinceMs`. */
export function withoutPauses({ timetable, policy }: ScheduleLeader, record: ScheduleRecord | undefined): Timetable {
  const next = (afterMs: number): number | undefined => {
    const nextMs = timetable.next(Math.max(afterMs, (policy.sinceMs ?? afterMs) - 1));
    if (nextMs === undefined) return undefined;
    const pause = record?.pauses?.find(([fromMs, toMs]) => fromMs < nextMs && nextMs <= toMs);
    return pause === undefined ? nextMs : next(pause[1]);
  };
  return { pattern: timetable.pattern, timezone: timetable.timezone, next };
}

/** Ends the pause. It needs no timetable, so anybody can do it. */
export function withResumption(record: ScheduleRecord, wallMs: number): ScheduleRecord {
  const { pausedMs, pauses = [] } = record;
  if (pausedMs === undefined) return record;
  const ended: SchedulePause = [pauses[MAX_PAUSES - 1]?.[0] ?? pausedMs, wallMs];
  return withPausesPassed({ ...record, pausedMs: undefined, pauses: [...pauses.slice(0, MAX_PAUSES - 1), ended] });
}

/** Advances `afterMs` over the first pause, if no earlier run is due. */
export function withPausesPassed(record: ScheduleRecord): ScheduleRecord {
  const { afterMs, nextMs = Number.POSITIVE_INFINITY } = record;
  const [first, ...pauses] = record.pauses ?? [];
  // A `nextMs` that `afterMs` has passed is outdated, or lies in a gap.
  if (first === undefined || nextMs <= Math.max(first[0], afterMs)) return record;
  return withPausesPassed({ ...record, afterMs: Math.max(afterMs, first[1]), pauses });
}

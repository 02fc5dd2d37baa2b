// What operators see of a record, and of a group of schedules.
import { historyOf } from './run-history.ts';
import {
  type ScheduleCounts,
  type ScheduleRecord,
  type ScheduleStatus,
  type Timetable,
  unlessFuture,
} from './schedule.ts';

const OVERDUE_MS = 60_000;

/** The part of a status that only the leader of a schedule, or its record, has. */
export type ScheduleState = Omit<ScheduleStatus, 'name' | 'pattern' | 'timezone'>;

/** The status of the schedules on one shard of a group. It has the name of the shard's election. */
export interface ShardStatus extends ScheduleStatus {
  /** Some of those that are failing or paused. */
  readonly named?: readonly ScheduleStatus[] | undefined;
}

/** Everything but the history, which most callers do not need. */
export function stateOf(record: ScheduleRecord, wallMs: number): ScheduleState {
  const { last, error, pausedMs } = record;
  const retryAtMs = last?.state === 'interrupted' ? record.resumeAtMs : record.retryAtMs;
  return {
    ...{ last, nextMs: pausedMs === undefined ? record.nextMs : undefined, error, retryAtMs, pausedMs },
    lastSuccessMs: unlessFuture(record.lastSuccessMs, wallMs),
    lastSkipMs: unlessFuture(record.lastSkipMs, wallMs),
    overdueMs: overdueMsOf(record, wallMs),
  };
}

export function statusOf(name: string, record: ScheduleRecord, wallMs: number): ScheduleStatus {
  const { pattern, timezone } = record;
  return { name, pattern, timezone, ...stateOf(record, wallMs), runs: historyOf(record) };
}

/** For how long a scheduled run or a retry has been due without starting, if that is long enough to be a problem. */
export function overdueMsOf({ nextMs, retryAtMs, pausedMs }: ScheduleRecord, wallMs: number): number | undefined {
  const lateMs = wallMs - Math.min(nextMs ?? wallMs, retryAtMs ?? wallMs);
  return lateMs >= OVERDUE_MS && pausedMs === undefined ? lateMs : undefined;
}

/** The same for a run that waits for a slot. That is normal, until its next time has come too. */
export function overdueMsOfWaiting(state: ScheduleState, timetable: Timetable, wallMs: number): number | undefined {
  const dueMs = Math.min(state.nextMs ?? wallMs, state.retryAtMs ?? wallMs);
  const isOverdue = state.pausedMs === undefined && (timetable.next(dueMs) ?? Number.POSITIVE_INFINITY) <= wallMs;
  return isOverdue ? wallMs - dueMs : undefined;
}

/** What the summary of a group shows beside its counts: the earliest next run, and the latest skip. */
export function summaryOf(group: string, parts: readonly ScheduleStatus[]): ScheduleStatus {
  const sorted = (field: 'nextMs' | 'lastSkipMs'): number[] =>
    parts.flatMap((part) => part[field] ?? []).sort((one, other) => one - other);
  const [nextMs, lastSkipMs] = [sorted('nextMs').at(0), sorted('lastSkipMs').at(-1)];
  return { name: group, pattern: '', timezone: '', group, nextMs, lastSkipMs };
}

/** Replaces the shards of each group by one summary, which the schedules that they name follow. */
export function withGroupsMerged(all: readonly ShardStatus[]): readonly ScheduleStatus[] {
  return [...Map.groupBy(all, ({ group }) => group)].flatMap(([group, shards]) => {
    if (group === undefined) return shards;
    const sum = (field: keyof ScheduleCounts) =>
      shards.reduce((total, { counts }) => total + (counts?.[field] ?? 0), 0);
    const summary: ScheduleStatus = {
      ...summaryOf(group, shards),
      counts: { schedules: sum('schedules'), failing: sum('failing'), paused: sum('paused'), waiting: sum('waiting') },
    };
    return [summary, ...shards.flatMap(({ named = [] }) => named)];
  });
}

export function byScheduleName(one: ScheduleStatus, other: ScheduleStatus): number {
  return one.name < other.name ? -1 : 1;
}

// What an operator's request changes in the record of a schedule.
import { withResumption } from './pauses.ts';
import { newestRun } from './run-history.ts';
import { awaitsAttempt } from './run-rules.ts';
import {
  type RunStatus,
  revised,
  type ScheduleLeader,
  type ScheduleRecord,
  type Timetable,
  unlessFuture,
} from './schedule.ts';

/** A number is the scheduled time to run the job for. With `trigger`, the leader chooses the time. */
export type ScheduleCommand = 'trigger' | 'pause' | 'resume' | number;

const MAX_REQUESTS = 8;
const MAX_QUEUED = 10;

export interface Refusal {
  readonly code: 'INVALID_OPTION' | 'BUSY' | 'SCHEDULE_BLOCKED';
  readonly reason: string;
}

/** Requests with the same command, which are recorded together. */
export interface RequestBatch<Command extends ScheduleCommand = ScheduleCommand> {
  readonly command: Command;
  readonly ids: readonly string[];
}

/** @returns the record to write, also for known `ids`, since only a write proves that a read was current. */
export function withRequests(
  record: ScheduleRecord,
  { command, ids }: RequestBatch,
  { timetable, policy }: ScheduleLeader,
  wallMs: number,
): ScheduleRecord | Refusal {
  if (command === 'pause' || command === 'resume') return withPauseRequests(record, { command, ids }, wallMs);
  if (unknownIds(record, ids).length === 0) return revised(record, {});
  const { last, queue = [] } = record;
  const isHeld = record.pausedMs !== undefined && awaitsAttempt(record);
  // The operator means the run that is being tried again. An extra run would do its work under another key.
  if (command === 'trigger' && last?.state === 'running' && last.attempt > 1) return withIds(record, ids, last.atMs);
  // With a single attempt, the user would rather lose an interrupted run than have it repeated.
  const needsRerun = (run: RunStatus | undefined): boolean =>
    run?.state === 'failed' || (run?.state === 'abandoned' && policy.maxAttempts > 1);
  const rerun = isHeld ? last : [last, newestRun(record, wallMs)].find(needsRerun);
  const atMs = command === 'trigger' ? rerun?.atMs : command;
  if (isHeld && atMs !== last?.atMs) {
    return {
      code: 'SCHEDULE_BLOCKED',
      reason: 'it is paused, and its last run is unfinished: resume it, or trigger that run first',
    };
  }
  if (atMs === undefined) {
    const requestedMs = record.requestedMs ?? unusedTime(record, timetable, wallMs);
    return withIds({ ...record, requestedMs }, ids, requestedMs);
  }
  if (queue.includes(atMs)) return withIds(record, ids, atMs);
  // The last run is exempt, since the others may be waiting for it.
  if (atMs !== last?.atMs) {
    if (atMs > wallMs)
      return { code: 'INVALID_OPTION', reason: 'that time is in the future: give one that has passed' };
    if (queue.length >= MAX_QUEUED) {
      return { code: 'BUSY', reason: `${MAX_QUEUED} requested runs are waiting: try again when one has started` };
    }
  }
  return withIds({ ...record, queue: [...queue, atMs] }, ids, atMs);
}

/** The part of {@link withRequests} that needs no leader. */
export function withPauseRequests(
  record: ScheduleRecord,
  { command, ids }: RequestBatch<'pause' | 'resume'>,
  wallMs: number,
): ScheduleRecord {
  if (unknownIds(record, ids).length === 0) return revised(record, {});
  const paused = { ...record, pausedMs: record.pausedMs ?? wallMs };
  return withIds(command === 'pause' ? paused : withResumption(record, wallMs), ids, wallMs);
}

/** What replaces a removed record. It keeps the version, so that members can tell if the store loses the removal. */
export function removedRecord(record: ScheduleRecord | undefined, wallMs: number): ScheduleRecord {
  const version = (record?.version ?? 0) + 1;
  return { version, token: 0, pattern: '', timezone: '', afterMs: wallMs, nextMs: undefined, last: undefined };
}

function unknownIds({ requests = [] }: ScheduleRecord, ids: readonly string[]): readonly string[] {
  return ids.filter((id) => !requests.some(([each]) => each === id));
}

function withIds(record: ScheduleRecord, ids: readonly string[], atMs: number): ScheduleRecord {
  const added = unknownIds(record, ids).map((id) => [id, atMs] as const);
  return revised(record, { requests: [...(record.requests ?? []), ...added].slice(-MAX_REQUESTS) });
}

/** Jobs use `scheduledAt` as an idempotency key, so an extra run must not share it with another run. */
function unusedTime({ last }: ScheduleRecord, timetable: Timetable, wallMs: number): number {
  const atMs = Math.max(wallMs, (unlessFuture(last?.atMs, wallMs) ?? 0) + 1);
  return timetable.next(atMs - 1) === atMs ? atMs + 1 : atMs;
}

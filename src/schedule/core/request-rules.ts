// What an operator's request changes in the record of a schedule.
import { GraftError } from '../../base/errors.ts';
import { newestRun } from './run-history.ts';
import { awaitsAttempt } from './run-rules.ts';
import {
  type PastRun,
  revised,
  type ScheduleLeader,
  type ScheduleRecord,
  type Timetable,
  unlessFuture,
} from './schedule.ts';
import { requestedTimes, withClaim } from './schedule-rules.ts';

/** A number is the scheduled time to run the job for. With `trigger`, the leader chooses the time. */
export type ScheduleCommand = 'trigger' | PauseCommand | number;
/** `continue` and `resume` both end a pause. `resume` also drops its times, as it does on a leader of release 3.0. */
export type PauseCommand = 'pause' | 'continue' | 'resume';

export function isPauseCommand(command: unknown): command is PauseCommand {
  return command === 'pause' || command === 'continue' || command === 'resume';
}

const MAX_REQUESTS = 8;
const MAX_QUEUED = 10;
const MAX_PAUSES = 4;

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
  leader: ScheduleLeader,
  wallMs: number,
): ScheduleRecord | Refusal {
  if (isPauseCommand(command)) return withPauseRequests(record, { command, ids }, wallMs);
  if (unknownIds(record, ids).length === 0) return revised(record, {});
  const { last, queue = [] } = record;
  const accept = (changed: ScheduleRecord, atMs: number): ScheduleRecord =>
    withIds({ ...changed, held: record.held?.filter((each) => each !== atMs) }, ids, atMs);
  const isHeld = record.pausedMs !== undefined && awaitsAttempt(record);
  // The operator means the run that is being tried again. An extra run would do its work under another key.
  if (command === 'trigger' && last?.state === 'running' && last.attempt > 1 && hasGoneWrong(record)) {
    return accept(record, last.atMs);
  }
  // With a single attempt, the user would rather lose an interrupted run than have it repeated.
  const isRepeatable = leader.policy.maxAttempts > 1;
  const needsRerun = (run: PastRun | undefined): boolean =>
    run?.state === 'failed' || (run?.state === 'abandoned' && isRepeatable);
  const isBackingOff = last?.state === 'interrupted' && record.resumeAtMs !== undefined && isRepeatable;
  const rerun = isHeld || isBackingOff ? last : [last, newestRun(record, wallMs)].find(needsRerun);
  const atMs = command === 'trigger' ? rerun?.atMs : command;
  if (isHeld && atMs !== last?.atMs) {
    return {
      code: 'SCHEDULE_BLOCKED',
      reason: 'it is paused, and its last run is unfinished: resume it, or trigger that run first',
    };
  }
  if (atMs === undefined) {
    const requestedMs = record.requestedMs ?? unusedTime(record, leader.timetable, wallMs);
    return accept({ ...record, requestedMs }, requestedMs);
  }
  if (queue.includes(atMs)) return accept(record, atMs);
  const queued = { ...record, queue: [...queue, atMs] };
  // The last run is exempt, since the others may be waiting for it.
  if (atMs === last?.atMs) return accept(queued, atMs);
  if (atMs > wallMs) return { code: 'INVALID_OPTION', reason: 'that time is in the future: give one that has passed' };
  if (queue.length >= MAX_QUEUED) {
    return { code: 'BUSY', reason: `${MAX_QUEUED} requested runs are waiting: try again when one has started` };
  }
  const claimed = withClaim(queued, leader, atMs, wallMs);
  if ((claimed.claimed?.length ?? 0) <= MAX_QUEUED) return accept(claimed, atMs);
  return {
    code: 'BUSY',
    reason: `${MAX_QUEUED} missed runs were requested before their turn: request the oldest first`,
  };
}

/** Whether the last run has failed, was requested again, or keeps crashing. One that a deploy has interrupted has not. */
function hasGoneWrong({ failures, earlierAttempts, crashes = 0 }: ScheduleRecord): boolean {
  return (failures ?? earlierAttempts) !== undefined || crashes > 1;
}

/** The part of {@link withRequests} that needs no leader. */
export function withPauseRequests(
  record: ScheduleRecord,
  { command, ids }: RequestBatch<PauseCommand>,
  wallMs: number,
): ScheduleRecord | Refusal {
  if (unknownIds(record, ids).length === 0) return revised(record, {});
  const { pausedMs, pauses = [], nextMs = Number.POSITIVE_INFINITY } = record;
  if (command === 'pause') {
    const paused = pausedMs === undefined ? { ...record, pausedMs: wallMs, held: requestedTimes(record) } : record;
    return withIds(paused, ids, wallMs);
  }
  const resumed = { ...record, pausedMs: undefined, held: undefined };
  // The caller learns with which time the runs continue.
  if (command === 'continue') return withIds(resumed, ids, record.nextMs ?? wallMs);
  if (pausedMs === undefined || nextMs > wallMs) return withIds(resumed, ids, wallMs);
  if (pauses.length < MAX_PAUSES) return withIds({ ...resumed, pauses: [...pauses, [pausedMs, wallMs]] }, ids, wallMs);
  const advice = 'try again when those have started, or resume it without skipMissed';
  return { code: 'BUSY', reason: `it still has runs from before its last ${MAX_PAUSES} pauses: ${advice}` };
}

export function refusalError(schedule: string, { code, reason }: Refusal): GraftError {
  return new GraftError(code, `schedule ${schedule} refuses the request, since ${reason}`);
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

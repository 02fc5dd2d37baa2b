// What becomes of a run once it has started: its outcome, its retries, and its repetition after an interruption. These are
// pure functions of the record and the date. schedule-rules.ts decides which run starts.
import { newestRun, withEnd, withHistory } from './run-history.ts';
import {
  MAX_SKEW_MS,
  type RunOutcome,
  type RunStatus,
  revised,
  type ScheduleLeader,
  type SchedulePolicy,
  type ScheduleRecord,
  type ScheduleStep,
  unlessFuture,
} from './schedule.ts';

/** The backoff of retries stops doubling here. */
const MAX_RETRY_DELAY_MS = 3_600_000;
/** Long enough for a supervisor to restart the instances that a job has crashed. Kubernetes waits up to five minutes. */
const CRASH_BACKOFF = { firstMs: 30_000, maxMs: 300_000 } as const;
/** How often a long attempt updates `activeMs` within the limit for its repetition. */
const UPDATES_PER_LIMIT = 10;
const MIN_UPDATE_INTERVAL_MS = 500;

/** Repeats, retries or abandons the last run. Later runs wait for it, so that they stay in order. */
export function continueLastRun(
  record: ScheduleRecord,
  leader: ScheduleLeader,
  wallMs: number,
): ScheduleStep | undefined {
  const { last, retryAtMs, resumeAtMs, failures = 0, earlierAttempts = 0 } = record;
  const { policy } = leader;
  // The backoff also holds after a run is abandoned, or a backlog of runs would crash one instance each.
  const crashBackoff = waitUntil(resumeAtMs, CRASH_BACKOFF.maxMs, wallMs);
  if (last === undefined || !awaitsAttempt(record)) return crashBackoff;
  const isExcluded = !last.isManual && last.atMs < (policy.sinceMs ?? last.atMs);
  const isTooLate = isExcluded || waitedMs(record, wallMs) >= policy.repeatWithinMs;
  if (isTooLate || (retryAtMs === undefined && last.attempt - earlierAttempts - failures >= policy.maxAttempts)) {
    const run: RunStatus = { ...last, state: 'abandoned' };
    const ended = revised(record, { last: run, retryAtMs: undefined, lastSkipMs: wallMs });
    return { kind: 'write', record: ended, abandoned: { run, isTooLate } };
  }
  if (record.pausedMs !== undefined) return { kind: 'wait', untilMs: Number.POSITIVE_INFINITY };
  const wait = crashBackoff ?? waitUntil(retryAtMs, retryBackoffMs(policy, failures), wallMs);
  if (wait !== undefined) return wait;
  const run: RunStatus = { ...last, attempt: last.attempt + 1, state: 'running' };
  return { kind: 'write', record: withStart(record, run, leader, wallMs), run };
}

/** Whether the last run is yet to be repeated or retried. */
export function awaitsAttempt({ last, retryAtMs }: ScheduleRecord): boolean {
  return last?.state === 'interrupted' || retryAtMs !== undefined;
}

/** For how long the last run has been waiting for its next attempt. A backoff does not count. */
function waitedMs({ last, retryAtMs, activeMs }: ScheduleRecord, wallMs: number): number {
  return wallMs - (retryAtMs ?? activeMs ?? last?.atMs ?? wallMs);
}

/** A time that is further away than its whole backoff was dated by a clock that was ahead. */
function waitUntil(untilMs: number | undefined, backoffMs: number, wallMs: number): ScheduleStep | undefined {
  const isPending = untilMs !== undefined && wallMs < untilMs && untilMs - wallMs <= backoffMs + MAX_SKEW_MS;
  return isPending ? { kind: 'wait', untilMs } : undefined;
}

function retryBackoffMs({ retryDelayMs }: SchedulePolicy, failures: number): number {
  return Math.max(retryDelayMs, Math.min(retryDelayMs * 2 ** (failures - 1), MAX_RETRY_DELAY_MS));
}

/** The record that has to be stored before the job is called for `run`. */
export function withStart(
  record: ScheduleRecord,
  run: RunStatus,
  { policy, instance }: ScheduleLeader,
  wallMs: number,
): ScheduleRecord {
  const started = {
    ...withHistory(record, run, { startMs: wallMs, durationMs: undefined, instance }),
    ...(run.attempt === 1 && { failures: undefined, earlierAttempts: undefined }),
    ...{ retryAtMs: undefined, resumeAtMs: undefined, activeMs: undefined },
  };
  return withActivity(started, policy, wallMs) ?? revised(started, {});
}

/**
 * Notes that the attempt is still running, or returns `undefined` if the record is recent enough. Without this, a job that
 * takes longer than `catchUpMs` would be too late for its repetition as soon as it is interrupted.
 */
export function withActivity(
  record: ScheduleRecord,
  policy: SchedulePolicy,
  wallMs: number,
): ScheduleRecord | undefined {
  const isRecent = record.last?.state === 'finished' || waitedMs(record, wallMs) < activityIntervalMs(policy);
  return isRecent ? undefined : revised(record, { activeMs: wallMs });
}

export function activityIntervalMs({ repeatWithinMs }: SchedulePolicy): number {
  return Math.max(MIN_UPDATE_INTERVAL_MS, Math.floor(repeatWithinMs / UPDATES_PER_LIMIT));
}

/**
 * Marks the running attempt as interrupted when a planned handover begins. The job may outlast the drain, and the successor
 * would take a record that still shows it as running for a crash. If the job finishes after all, that overrides the mark.
 */
export function withHandover(record: ScheduleRecord): ScheduleRecord | undefined {
  const { last } = record;
  return last?.state === 'running' ? revised(record, { last: { ...last, state: 'interrupted' } }) : undefined;
}

/** Whether the record still lacks the end of the attempt that `start` has begun. */
export function awaitsOutcome(record: ScheduleRecord, start: ScheduleRecord, outcome: RunOutcome | undefined): boolean {
  const { last, token, version } = record;
  if (last === undefined || version < start.version) return false;
  // The work is done, whoever leads by now and whatever became of later attempts, unless it was requested again since.
  if (outcome?.state === 'finished') {
    const isSameRun = last.atMs === start.last?.atMs && last.isManual === start.last.isManual;
    return isSameRun && record.earlierAttempts === start.earlierAttempts && last.state !== 'finished';
  }
  if (token !== start.token) return false;
  // An attempt that had timed out before a handover began has failed.
  return last.state === 'running' || (last.state === 'interrupted' && outcome?.state === 'failed');
}

/** Whether an earlier leader may still report that it has finished the last run. */
export function mayFinishElsewhere({ last, retryAtMs, failures = 0, earlierAttempts = 0 }: ScheduleRecord): boolean {
  if (last?.state !== 'failed') return last?.state === 'interrupted' || last?.state === 'abandoned';
  return last.attempt > earlierAttempts + failures + (retryAtMs === undefined ? 1 : 0);
}

/** The record after an attempt of its last run has ended at `wallMs`. An interruption is one without a planned handover. */
export function withOutcome(
  record: ScheduleRecord,
  outcome: RunOutcome,
  policy: SchedulePolicy,
  wallMs: number,
): ScheduleRecord {
  const stopped = revised(withEnd(record, outcome, wallMs), { lastSkipMs: unlessFuture(record.lastSkipMs, wallMs) });
  if (outcome.state === 'interrupted') return withCrash(stopped, policy, wallMs);
  const ended = { ...stopped, crashes: undefined, resumeAtMs: undefined, retryAtMs: undefined, activeMs: undefined };
  if (outcome.state !== 'failed') {
    // A backfill must not hide that a later run has failed.
    const error = ended.last?.isManual ? newestRun(ended, wallMs)?.error : undefined;
    return { ...ended, error, failures: undefined, lastSuccessMs: wallMs };
  }
  const failures = (record.failures ?? 0) + 1;
  if (failures > policy.retries) return { ...ended, error: outcome.error };
  return { ...ended, error: outcome.error, failures, retryAtMs: wallMs + retryBackoffMs(policy, failures) };
}

/** One crash is an ordinary failover. From the second in a row, the job may be the cause, though outages look the same. */
function withCrash(record: ScheduleRecord, policy: SchedulePolicy, wallMs: number): ScheduleRecord {
  const crashes = (record.crashes ?? 0) + 1;
  if (crashes === 1) return { ...record, crashes };
  const resumeAtMs = wallMs + Math.min(CRASH_BACKOFF.firstMs * 2 ** (crashes - 2), CRASH_BACKOFF.maxMs);
  const error = `${crashes} attempts in a row were interrupted by a crash or a lost lease: the logs of their leaders show the cause`;
  const activeMs = waitedMs(record, wallMs) < policy.repeatWithinMs ? resumeAtMs : record.activeMs;
  return { ...record, crashes, resumeAtMs, activeMs, error };
}

// The past runs and skips in a schedule's record. Only the number of a rerun's attempt depends on them, so they may be lost.
import { shortLine } from '../../base/printable.ts';
import type { PastRun, RunOutcome, RunStatus, ScheduleRecord, SkippedRuns } from './schedule.ts';

export const MAX_RUN_ERROR_LENGTH = 80;
export const MAX_RUNS = 20;
export const MAX_SKIPS = 5;
/** Beyond the latest runs, only those that have not finished are kept. */
const LATEST_RUNS = 10;

/** The history, the latest attempt first. The state of that attempt is the one in `last`. */
export function runsOf({ last, runs = [] }: ScheduleRecord): readonly PastRun[] {
  return last === undefined ? runs : withLatest(runs, last);
}

/** What operators see: the runs, and between them the skips. */
export function historyOf(record: ScheduleRecord): readonly PastRun[] {
  const history = [...runsOf(record)];
  for (const { firstMs, beforeMs, reason } of record.skips ?? []) {
    const at = history.findIndex(({ atMs, startMs = atMs }) => startMs < firstMs);
    const skip: PastRun = { atMs: firstMs, untilMs: beforeMs - 1, attempt: 0, state: 'skipped', reason };
    history.splice(at === -1 ? history.length : at, 0, skip);
  }
  return history;
}

export function withSkip(record: ScheduleRecord, skipped: SkippedRuns | undefined, wallMs: number): ScheduleRecord {
  if (skipped === undefined) return record;
  const passed = { ...skipped, beforeMs: Math.min(skipped.beforeMs, wallMs + 1) };
  return { ...record, skips: [passed, ...(record.skips ?? [])].slice(0, MAX_SKIPS) };
}

/** The run with the latest time that has passed. After a backfill, that is not the last run. */
export function newestRun(record: ScheduleRecord, wallMs: number): PastRun | undefined {
  return runsOf(record)
    .filter(({ atMs }) => atMs <= wallMs)
    .sort((one, other) => other.atMs - one.atMs)[0];
}

/** Makes `run` the last run. */
export function withHistory(record: ScheduleRecord, run: RunStatus, details: Partial<PastRun>): ScheduleRecord {
  const runs = withLatest(runsOf(record), { ...run, ...details });
  const kept = runs.filter(({ state }, at) => at < LATEST_RUNS || state !== 'finished');
  return { ...record, last: run, runs: kept.length > MAX_RUNS ? withoutOldest(kept) : kept };
}

/** Ends the attempt of the last run. When an interrupted one has stopped is unknown. */
export function withEnd(record: ScheduleRecord, outcome: RunOutcome, wallMs: number): ScheduleRecord {
  if (record.last === undefined) return record;
  const last = { ...record.last, state: outcome.state };
  if (outcome.state === 'interrupted') return { ...record, last };
  const startMs = runsOf(record)[0]?.startMs;
  return withHistory(record, last, {
    durationMs: startMs === undefined ? undefined : Math.max(0, wallMs - startMs),
    error: outcome.state === 'failed' ? shortLine(outcome.error, MAX_RUN_ERROR_LENGTH) : undefined,
  });
}

/** Makes room. Successes go first, so that a failure stays until it is run again. The latest run goes last. */
export function withoutOldest(runs: readonly PastRun[]): readonly PastRun[] {
  const at = runs.findLastIndex(({ state }) => state === 'finished');
  return runs.toSpliced(at > 0 ? at : -1, 1);
}

function withLatest(runs: readonly PastRun[], run: PastRun): readonly PastRun[] {
  const { isManual: _, ...earlier } = runs.find(({ atMs }) => atMs === run.atMs) ?? run;
  return [{ ...earlier, ...run }, ...runs.filter(({ atMs }) => atMs !== run.atMs)];
}

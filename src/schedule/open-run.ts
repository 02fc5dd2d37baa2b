import { awaitsOutcome, withHandover } from './core/run-rules.ts';
import type { RunOutcome, ScheduleRecord } from './core/schedule.ts';

/** A run that this instance has tried to record as running, and whose end is not recorded yet. */
export interface OpenRun {
  readonly start: ScheduleRecord;
  readonly outcome?: RunOutcome;
  /** Adds the run's outcome to the record, or undoes the start if the job was not called. */
  readonly close: (running: ScheduleRecord) => ScheduleRecord;
}

/** A run whose job has not been called. Its start is undone, unless that would also undo what an operator has written since. */
export function unstartedRun(start: ScheduleRecord, previous: ScheduleRecord): OpenRun {
  const close = (running: ScheduleRecord): ScheduleRecord =>
    (running.version === start.version ? undefined : withHandover(running)) ?? {
      ...previous,
      version: running.version + 1,
    };
  return { start, close };
}

/**
 * Decides how to close a run, given what the store has returned.
 * @returns the record to write; `stale` if `record` is older than the run; `undefined` if there is nothing to record.
 */
export function closingWrite(
  { start, outcome, close }: OpenRun,
  record: ScheduleRecord | undefined,
): ScheduleRecord | 'stale' | undefined {
  if (record === undefined) return 'stale';
  if (awaitsOutcome(record, start, outcome)) return close(record);
  const { version, token } = record;
  // The start may still be in flight, or the read was stale. This write rules out the first, and fails in the second case.
  // Otherwise a run that never began, or one that has finished, could count as interrupted.
  if (token === start.token && version === start.version - 1) return { ...record, version: start.version + 1 };
  return token <= start.token && version < start.version ? 'stale' : undefined;
}

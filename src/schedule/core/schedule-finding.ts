import { degraded, type Finding } from '../../base/verdict.ts';
import type { ScheduleStatus } from './schedule.ts';

/** Returns at most one finding, even for a schedule that is blocked, overdue and failing at once. */
export function scheduleFinding(
  schedule: ScheduleStatus,
): Finding<'scheduleBlocked' | 'scheduleOverdue' | 'scheduleFailed'> | undefined {
  const { name, last, problem, error, retryAtMs, overdueMs, counts } = schedule;
  if (counts?.failing) {
    return degraded('scheduleFailed', name, `schedules of group ${name} are failing: schedules.list() has them all`);
  }
  const lastError = error === undefined ? '' : `. Its last error: ${error}`;
  if (problem !== undefined) return degraded('scheduleBlocked', name, problem + lastError);
  if (overdueMs !== undefined) {
    return degraded('scheduleOverdue', name, `schedule ${name} is overdue, ${overdueCause(schedule)}${lastError}`);
  }
  if (last?.state === 'abandoned') {
    const text = `schedule ${name} has abandoned its last run: check what is left undone, and trigger it if it may run again`;
    return degraded('scheduleFailed', name, text + lastError);
  }
  if (error === undefined && last?.state !== 'failed') return undefined;
  const isRetried = retryAtMs !== undefined || (last?.state === 'running' && last.attempt > 1);
  // A stored record of a failed run may lack the error.
  const cause = error ?? 'see the log of its leader';
  return degraded(
    'scheduleFailed',
    name,
    `schedule ${name} has failed${isRetried ? ', and is retried' : ''}: ${cause}`,
  );
}

function overdueCause({ last, retryAtMs, group }: ScheduleStatus): string {
  if (retryAtMs !== undefined) return 'since a failed run waits for its retry';
  const advice = group === undefined ? 'see the log of its leader' : 'if runs wait for a slot, raise concurrency';
  if (last?.state !== 'running') return `and no run has started: ${advice}`;
  return 'since an earlier run has not ended: if it hangs, restart its leader, and set timeoutMs (--run-timeout)';
}

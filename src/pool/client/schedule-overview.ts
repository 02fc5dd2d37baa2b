import type { ScheduleStatus } from '../../schedule/core/schedule.ts';
import { type ListedSchedules, parseRelayedSchedules } from '../../schedule/core/schedule-json.ts';
import { byScheduleName, withGroupsMerged } from '../../schedule/core/schedule-status.ts';
import type { MemberReport } from '../wire/bucket-json.ts';
import type { PoolReport } from '../wire/codec.ts';

/** Merges the members' schedules, sorted by name. The report of a schedule's leader counts, since it knows the runs. */
export function schedulesOf(reports: readonly MemberReport[]): readonly ScheduleStatus[] {
  const newest = new Map<string, { readonly term: number; readonly status?: ScheduleStatus }>();
  for (const { schedules = [], omittedSchedules, elections } of reports) {
    const terms = new Map<string, number>(elections.map(({ election, term = 0 }) => [election, term]));
    for (const status of schedules) {
      const term = terms.get(status.name) ?? 0;
      if (term > (newest.get(status.name)?.term ?? -1)) newest.set(status.name, { term, status });
    }
    if (omittedSchedules === undefined) continue;
    // If the leader had no room for a schedule, a follower's entry would show it as one that has never run.
    for (const [name, term] of terms) if (term > (newest.get(name)?.term ?? 0)) newest.set(name, { term });
  }
  return withGroupsMerged([...newest.values()].flatMap(({ status }) => status ?? [])).toSorted(byScheduleName);
}

/** The field `omittedSchedules` of an overview on JetStream. */
export function omittedSchedulesOf(reports: readonly MemberReport[]): Pick<ListedSchedules, 'omittedSchedules'> {
  const omittedSchedules = reports.reduce((sum, each) => sum + (each.omittedSchedules ?? 0), 0);
  return omittedSchedules > 0 ? { omittedSchedules } : {};
}

/** Merges the schedules that the voters relay, sorted by name. The newest status of each counts. */
export function relayedSchedulesOf(reports: readonly PoolReport[]): ListedSchedules {
  const lists = reports.map((each) => ({ ...each, schedules: parseRelayedSchedules(each.schedules) }));
  const oldestFirst = lists.flatMap((each) => each.schedules).sort((a, b) => a.term - b.term || a.frame - b.frame);
  const newest = new Map(oldestFirst.map(({ term: _term, frame: _frame, ...status }) => [status.name, status]));
  const total = Math.max(...lists.map(({ schedules, omittedSchedules = 0 }) => schedules.length + omittedSchedules));
  return {
    ...(newest.size > 0 && { schedules: withGroupsMerged([...newest.values()]).toSorted(byScheduleName) }),
    ...(total > newest.size && { omittedSchedules: total - newest.size }),
  };
}

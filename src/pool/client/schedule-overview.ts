import type { ScheduleStatus } from '../../base/schedule.js';
import type { MemberReport } from '../../wire/pool/bucket-json.js';

/** Merges the members' schedules, sorted by name. The report of a schedule's leader counts, since it knows the runs. */
export function schedulesOf(reports: readonly MemberReport[]): readonly ScheduleStatus[] {
  const newest = new Map<string, { readonly term: number; readonly status: ScheduleStatus }>();
  for (const { schedules = [], elections } of reports) {
    for (const status of schedules) {
      const term = elections.find(({ election }) => election === status.name)?.term ?? 0;
      if (term > (newest.get(status.name)?.term ?? -1)) newest.set(status.name, { term, status });
    }
  }
  return [...newest.values()].map(({ status }) => status).sort((one, other) => (one.name < other.name ? -1 : 1));
}

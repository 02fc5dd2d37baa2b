import type { ScheduleStatus } from '../schedule/core/schedule.ts';
import type { NodeReport } from '../transport/control/node-report.ts';

/** Merges the nodes' schedules, sorted by name. The newest leader's report counts, since only it knows the runs. */
export function clusterSchedules(nodes: readonly NodeReport[]): readonly ScheduleStatus[] {
  const rank = ({ isLeader, term }: NodeReport): number => (isLeader ? term : -1);
  const all = nodes.toSorted((one, other) => rank(one) - rank(other)).flatMap(({ schedules = [] }) => schedules);
  const byName = new Map(all.map((schedule) => [schedule.name, schedule]));
  return [...byName.values()].sort((one, other) => (one.name < other.name ? -1 : 1));
}

/** How many schedules had no room in the leader's response. */
export function omittedScheduleCount(nodes: readonly NodeReport[]): number {
  return nodes.find(({ isLeader }) => isLeader)?.omittedSchedules ?? 0;
}

// Statuses of whole deployments, for the tests of the verdict and of how it is shown.
import { Round } from '../../../src/client/cluster-status.ts';
import { overviewOfMembers } from '../../../src/pool/client/pool-overview.ts';
import { following, leading, statusOf } from '../dashboard/reports.ts';

/**
 * Replicas that the first of `ids` leads, unless it is down.
 * @param inactive those that do not answer the leader.
 * @param more returns further fields of a report.
 */
export function replicasOf(ids: readonly string[], { down = [], inactive = down, more = (_id) => ({}) } = {}) {
  const members = ids.map((id) => ({ id, role: 'voter', isActive: !inactive.includes(id), entriesBehind: 0 }));
  const log = { lastIndex: 12_345_678, commitIndex: 12_345_678, appliedIndex: 12_345_678 };
  const replica = { ...log, counts: true, role: 'voter', format: 2, members };
  const round = new Round('jobs', undefined);
  for (const id of ids.filter((each) => !down.includes(each))) {
    const fields = { voters: ids, size: ids.length, replica, ...more(id) };
    const leader = down.includes(ids[0]) ? undefined : ids[0];
    const report = id === ids[0] ? leading(id, 7, { heir: ids[1], ...fields }) : following(id, leader, 7, fields);
    round.add(statusOf(0, report).nodes[0]);
  }
  return round.end(0);
}

/** The fields of a host that leads one of `listed` groups. */
export function hosting(listed: number, problems = {}) {
  const none = { failed: 0, starting: 0, noLeader: 0, catchingUp: 0, voterSilent: 0, underReplicated: 0 };
  const unhealthy = Object.entries(problems).flatMap(([problem, length]) =>
    Array.from({ length }, (_, index) => ({ name: `tenant-${index}`, problem })),
  );
  const counts = { listed, maxGroups: 5_000, local: listed, leading: 1, resting: 0, queued: 0, diskBytes: 1 };
  return { groups: { ...counts, problems: { ...none, ...problems }, unhealthy, retiring: [] } };
}

export const RUN_MS = Date.parse('2026-03-02T03:00:00Z');
const DAY_MS = 86_400_000;

/** A nightly schedule. `run` overrides fields of its last run. */
export function nightly(run = {}, more = {}) {
  return {
    ...{ name: 'report', pattern: '0 3 * * *', timezone: 'UTC', nextMs: RUN_MS + DAY_MS },
    ...{
      last: { atMs: RUN_MS, attempt: 1, state: 'finished', ...run },
      lastSuccessMs: RUN_MS - DAY_MS + 4_321,
      ...more,
    },
  };
}

/** A pool on JetStream whose only member leads these schedules. `errors` has the failing work, by election. */
export function poolOf(schedules, errors = {}, member = 'web-1') {
  const names = new Set([...schedules.map(({ name }) => name), ...Object.keys(errors)]);
  const failures = Object.entries(errors).map(([election, error]) => ({ election, error, agoMs: 0, isFailing: true }));
  const report = {
    ...{ member, session: 1, groups: [], schedules, profile: { metadata: '', isDraining: false, failures } },
    elections: [...names].map((election) => ({ election, term: 5, leaseLeftMs: 400 })),
  };
  return overviewOfMembers('orders', [report], { servers: [{ server: 'n1', leads: true, answers: true }] });
}

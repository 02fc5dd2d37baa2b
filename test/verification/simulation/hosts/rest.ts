import type { ReplicaHost } from '../../../../src/replica/index.ts';
import { describe } from './lease-watch.ts';
import type { Handle } from './machine.ts';

type Host = ReplicaHost<Handle>;

/** What the hosts are expected to have. */
export interface RestExpectation {
  /** Every name that was used. */
  readonly names: readonly string[];
  /** The names of the groups that belong on all hosts. */
  readonly everywhere: readonly string[];
  readonly balance: boolean;
}

/** Says why the hosts are not at rest, or returns undefined. It only looks, since a request could wake a group. */
export function findUnrest(hosts: readonly Host[], expected: RestExpectation): string | undefined {
  const ids = hosts.map(({ id }) => id).join();
  const groups = expected.names.map((name) => hosts.flatMap((host) => host.peek(name) ?? []));
  const existing = groups.filter((copies) => copies.length > 0);
  for (const host of hosts) {
    const status = host.status();
    const { listed, local, resting, queued, unhealthy, retiring } = status;
    if (host.election.leader === undefined) return `the catalogue has no leader on ${host.id}`;
    if (votersOf(host) !== ids) return `the hosts are ${ids}, and ${host.id} lists ${votersOf(host)}`;
    // Only a move by the operator repairs a group that has lost one of its `voters`.
    const problems = unhealthy.filter(({ problem }) => problem !== 'underReplicated');
    const isHealthy = resting === local && queued + problems.length + retiring.length === 0;
    if (!isHealthy) return `${host.id} has the status ${JSON.stringify(status)}`;
    if (listed !== existing.length) return `${host.id} lists ${listed} groups, and ${existing.length} have copies`;
  }
  for (const copies of existing) {
    const unrest = findGroupUnrest(copies, ids, expected);
    if (unrest !== undefined) return unrest;
  }
  return undefined;
}

function findGroupUnrest(copies: readonly Handle[], hostIds: string, expected: RestExpectation): string | undefined {
  const ids = copies.map(({ machine }) => machine.id).join();
  const leader = copies.find(({ map }) => map.replica.election.isLeader());
  if (leader === undefined) return `${copies.map(describe).join(', ')}: none leads`;
  if (expected.everywhere.includes(leader.name) && ids !== hostIds) return `${leader.name} is only on ${ids}`;
  if (expected.balance && copies.some(({ replica }) => replica.elector.priority > leader.replica.elector.priority)) {
    return `${describe(leader)} leads, which is not its preferred host`;
  }
  const { commitIndex } = leader.map.replica.election.status().replica;
  for (const copy of copies) {
    const { counts, appliedIndex } = copy.map.replica.election.status().replica;
    if (copy.number !== leader.number) return `${describe(copy)} runs beside ${describe(leader)}`;
    if (!counts) return `${describe(copy)} is no voter`;
    if (appliedIndex !== commitIndex) return `${describe(copy)} has applied ${appliedIndex} of ${commitIndex} entries`;
    const voters = votersOf(copy.map.replica);
    if (voters !== ids) return `${describe(copy)} lists ${voters}, and the copies are on ${ids}`;
  }
  return undefined;
}

function votersOf({ members }: Pick<Host, 'members'>): string {
  const described = members.peek().map(({ id, role }) => (role === 'voter' ? id : `${id} (${role})`));
  return described.sort().join();
}

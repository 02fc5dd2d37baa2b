import { GROUP_PROBLEMS, type GroupsStatus } from '../base/states.ts';
import type { NodeStatus } from '../election/node/status.ts';
import { labelsOf } from './readings.ts';
import type { Labels, Reading } from './registry-metrics.ts';

interface HostReading extends Omit<Reading<NodeStatus>, 'read'> {
  readonly read: (groups: GroupsStatus, id: string) => number | readonly (readonly [Labels, number])[];
}

const OF_GROUPS: readonly HostReading[] = [
  { name: 'graft_host_listed_groups', help: 'The groups in the catalogue.', read: ({ listed }) => listed },
  { name: 'graft_host_max_groups', help: 'The maxGroups of this host.', read: ({ maxGroups }) => maxGroups },
  {
    name: 'graft_host_max_listed_groups',
    help: 'The limit for the groups in the catalogue.',
    read: ({ maxListed, maxGroups }) => maxListed ?? maxGroups,
  },
  {
    name: 'graft_host_moving_groups',
    help: 'The groups in the catalogue that are not at their target.',
    read: ({ moving }) => moving ?? [],
  },
  {
    name: 'graft_host_under_replicated_groups',
    help: 'The groups in the catalogue that have too few voters on the hosts that answer this one.',
    read: ({ underReplicated }) => underReplicated ?? [],
  },
  {
    name: 'graft_host_copies',
    help: 'The groups that have reported this host as a member, with its zone.',
    labels: ['zone'],
    read: ({ hosts = [] }, own) =>
      hosts.filter(({ id }) => id === own).map(({ zone = own, copies }) => [{ zone }, copies]),
  },
  { name: 'graft_host_local_groups', help: 'The groups of which this host has a copy.', read: ({ local }) => local },
  { name: 'graft_host_leading_groups', help: 'The groups that this host leads.', read: ({ leading }) => leading },
  {
    name: 'graft_host_resting_groups',
    help: 'The groups of this host that need no heartbeats of their own.',
    read: ({ resting }) => resting,
  },
  {
    name: 'graft_host_queued_groups',
    help: 'The groups of this host that wait for their turn to start, campaign, or change their members.',
    read: ({ queued }) => queued,
  },
  {
    name: 'graft_host_unhealthy_groups',
    help: 'The groups of this host that have each problem.',
    labels: ['problem'],
    read: ({ problems }) => GROUP_PROBLEMS.map((problem) => [{ problem }, problems[problem]]),
  },
  {
    // The other problems pass through thousands of groups in a failover, and each name would leave a series behind.
    name: 'graft_host_group_failed',
    help: '1 for each of the first 20 groups that have failed on this host.',
    labels: ['group', 'code'],
    read: ({ unhealthy }) =>
      unhealthy.filter(({ problem }) => problem === 'failed').map(({ name, code = '' }) => [{ group: name, code }, 1]),
  },
  {
    name: 'graft_host_retiring_hosts',
    help: 'The hosts that are being removed.',
    read: ({ retiring }) => retiring.length,
  },
  {
    name: 'graft_host_log_bytes',
    help: 'The size of the shared log of this host, without snapshots.',
    read: ({ diskBytes }) => diskBytes,
  },
  {
    name: 'graft_host_heap_usage_ratio',
    help: 'The live share of the heap of this host, after the last full garbage collection.',
    read: ({ heapUsage }) => heapUsage ?? [],
  },
];

/** The metrics of a `ReplicaHost`, which is watched through its `election`. Other nodes have no samples in them. */
export const HOST_READINGS: readonly Reading<NodeStatus>[] = OF_GROUPS.map(({ read, ...spec }) => ({
  ...spec,
  read: (status) => {
    const samples = status.groups === undefined ? [] : read(status.groups, status.id);
    if (typeof samples === 'number') return [[labelsOf(status), samples]];
    return samples.map(([labels, value]) => [{ ...labelsOf(status), ...labels }, value]);
  },
}));

import type { GraftErrorCode } from '../base/errors.ts';
import { type ReplicaMember, type State, WORK_STATES } from '../base/states.ts';
import type { NodeStatus } from '../election/node/status.ts';
import { errorSamples, type Labels, type Reading } from './registry-metrics.ts';

/** A gauge with at most one sample per node. */
interface MetricReading {
  readonly name: string;
  readonly help: string;
  /** Returns undefined for a node that has no such value. */
  readonly read: (status: NodeStatus) => number | undefined;
}

/** The errors that a running node can report. */
const REPORTED: readonly GraftErrorCode[] = [
  'LOG_WRITE_FAILED',
  'DRIVER_FAILED',
  'DRIVER_DISCONNECTED',
  'DRIVER_CLOSED',
  'MALFORMED_MESSAGE',
  'LOG_WRITE_HANGS',
  'EVENT_LOOP_BLOCKED',
  'NO_LEADER',
  'DUPLICATE_ID',
  'TOO_MANY_VOTERS',
  'UNLISTED_VOTER',
  'SECOND_LEADER',
  'PLAIN_GRAFT_PEER',
  'TERM_EXHAUSTED',
  'TIMINGS_TOO_TIGHT',
  'TIMINGS_SLACK',
  'HANDLER_FAILED',
  'WORK_FAILED',
  'STATE_MACHINE_FAILED',
  'CLUSTER_MISMATCH',
  'INTERNAL',
];

const STATES: readonly Exclude<State, 'CLOSED'>[] = ['FOLLOWER', 'PRE_CANDIDATE', 'CANDIDATE', 'LEADER'];

const VERDICTS: readonly NodeStatus['tuning']['verdict'][] = [
  'tooTight',
  'fits',
  'needlesslySlack',
  'notEnoughSamples',
];

const VALUES: readonly MetricReading[] = [
  {
    name: 'graft_is_leader',
    help: '1 if this node is the leader and its lease is valid at the time of the scrape, else 0.',
    read: ({ isLeader }) => Number(isLeader),
  },
  { name: 'graft_term', help: 'The highest term that this node has seen.', read: ({ term }) => term },
  {
    name: 'graft_knows_leader',
    help: '1 if this node knows a leader, which may be itself, else 0.',
    read: ({ leader }) => Number(leader !== undefined),
  },
  {
    name: 'graft_lease_left_seconds',
    help: 'Time until the lease expires unless it is renewed; 0 on a node that is not the leader.',
    read: ({ leaseLeftMs }) => leaseLeftMs / 1000,
  },
  {
    name: 'graft_voters',
    help: 'The number of voters in the configuration of this node.',
    read: ({ size }) => size,
  },
  {
    name: 'graft_is_voter',
    help: '1 on a voter; 0 on an observer, and on a replica without a vote.',
    read: ({ observer, replica }) => Number(!observer && !replica?.isHeld && (replica?.role ?? 'voter') === 'voter'),
  },
  {
    name: 'graft_event_loop_delay_seconds',
    help: "Event loop delay, measured when the node's timer last fired or a tick was late.",
    read: ({ eventLoopDelayMs }) => eventLoopDelayMs / 1000,
  },
  {
    name: 'graft_event_loop_delay_max_seconds',
    help: 'Maximum event loop delay since the node started.',
    read: ({ longestEventLoopDelayMs }) => longestEventLoopDelayMs / 1000,
  },
  {
    name: 'graft_event_loop_delay_p99_seconds',
    help: '99th percentile of the event loop delay over the past hour.',
    read: ({ measured }) => measured.eventLoopDelay.p99Ms / 1000,
  },
  {
    name: 'graft_heartbeat_round_trip_p50_seconds',
    help: 'Median heartbeat round trip over the past hour; 0 if this node did not lead.',
    read: ({ measured }) => measured.roundTrip.p50Ms / 1000,
  },
  {
    name: 'graft_heartbeat_round_trip_p99_seconds',
    help: '99th percentile of the heartbeat round trip over the past hour; 0 if this node did not lead.',
    read: ({ measured }) => measured.roundTrip.p99Ms / 1000,
  },
  {
    name: 'graft_persist_max_seconds',
    help: 'Maximum latency of persisting term and vote since the node started.',
    read: ({ measured }) => measured.persist.longestMs / 1000,
  },
  {
    name: 'graft_election_timeout_min_seconds',
    help: 'The configured electionTimeoutMinMs, in seconds.',
    read: ({ timings }) => timings.electionTimeoutMinMs / 1000,
  },
  {
    name: 'graft_recommended_election_timeout_min_seconds',
    help: 'The electionTimeoutMinMs that this node recommends, in seconds; 0 until it has enough samples.',
    read: ({ tuning }) => (tuning.recommended?.electionTimeoutMinMs ?? 0) / 1000,
  },
  {
    name: 'graft_replica_counts',
    help: '1 if this replica is a voter; 0 if it has no vote, or cannot write to its disk.',
    read: ({ replica }) => replica && Number(replica.counts),
  },
  {
    name: 'graft_replica_held',
    help: '1 if this replica was recovered beside a working cluster, and waits for a decision; otherwise 0.',
    read: ({ replica }) => replica && Number(replica.isHeld === true),
  },
  {
    name: 'graft_replica_last_index',
    help: 'Index of the last entry in the log of this replica.',
    read: ({ replica }) => replica?.lastIndex,
  },
  {
    name: 'graft_replica_commit_index',
    help: 'Index of the last entry that this replica knows to be committed.',
    read: ({ replica }) => replica?.commitIndex,
  },
  {
    name: 'graft_replica_applied_index',
    help: 'Index of the last entry that this replica has applied.',
    read: ({ replica }) => replica?.appliedIndex,
  },
  {
    name: 'graft_replica_verified_index',
    help: 'Index of the last entry at which the checksums of this replica agreed with a majority.',
    read: ({ replica }) => replica?.verifiedIndex,
  },
  {
    name: 'graft_replica_diverged_index',
    help: 'Index of an entry at which this replica differs from others, while no majority agrees with it; otherwise 0.',
    read: ({ replica }) => replica && (replica.divergedAtIndex ?? 0),
  },
  {
    name: 'graft_replica_disk_usage_ratio',
    help: 'Disk space that this replica needs, as a share of what it can use. Above 1 its disk counts as full.',
    read: ({ replica }) => replica?.diskUsage,
  },
];

/** An enum as a gauge: 1 for the current value and 0 for the others. */
interface Alternative {
  readonly name: string;
  readonly help: string;
  readonly label: string;
  readonly values: readonly string[];
  /** Returns undefined for a node that has no such value. */
  readonly read: (status: NodeStatus) => string | undefined;
}

const ALTERNATIVES: readonly Alternative[] = [
  {
    name: 'graft_state',
    help: '1 for the current state of the node, 0 for the others.',
    label: 'state',
    values: STATES,
    read: ({ state }) => state,
  },
  {
    name: 'graft_work',
    help: '1 for the state of the work under lead(), 0 for the others.',
    label: 'state',
    values: WORK_STATES,
    read: ({ work }) => work,
  },
  {
    name: 'graft_timings_verdict',
    help: '1 for the current verdict on the timings, 0 for the others.',
    label: 'verdict',
    values: VERDICTS,
    read: ({ tuning }) => tuning.verdict,
  },
  {
    name: 'graft_replica_role',
    help: '1 for the role of this replica, 0 for the others.',
    label: 'role',
    values: ['voter', 'staging', 'learner', 'joining', 'removed'],
    read: ({ replica }) => replica?.role,
  },
];

/** A gauge with a sample for each member. Only the leader has it. */
interface MemberReading extends Omit<MetricReading, 'read'> {
  readonly read: (member: ReplicaMember) => number | undefined;
}

const OF_MEMBERS: readonly MemberReading[] = [
  {
    name: 'graft_member_active',
    help: 'On the leader: 1 if this member answers heartbeats, else 0.',
    read: ({ isActive }) => Number(isActive === true),
  },
  {
    name: 'graft_member_entries_behind',
    help: 'On the leader: the committed entries that this member lacks.',
    read: ({ entriesBehind }) => entriesBehind,
  },
  {
    name: 'graft_member_snapshot_remaining_bytes',
    help: 'On the leader: the bytes that this member lacks of the snapshot that it is being sent; 0 if there is none.',
    read: ({ snapshot }) => (snapshot === undefined ? 0 : snapshot.totalBytes - snapshot.bytes),
  },
];

/** The labels that identify a node. */
export function labelsOf({ cluster, id }: NodeStatus): Labels {
  return { cluster, id };
}

/** The metrics that are read from a node's status. They disappear when the node closes. */
export const NODE_READINGS: readonly Reading<NodeStatus>[] = [
  ...VALUES.map(
    ({ name, help, read }): Reading<NodeStatus> => ({
      name,
      help,
      read: (status) => {
        const value = read(status);
        return value === undefined ? [] : [[labelsOf(status), value]];
      },
    }),
  ),
  ...ALTERNATIVES.map(
    ({ name, help, label, values, read }): Reading<NodeStatus> => ({
      name,
      help,
      labels: [label],
      read: (status) => {
        const current = read(status);
        if (current === undefined) return [];
        return values.map((value) => [{ ...labelsOf(status), [label]: value }, Number(value === current)]);
      },
    }),
  ),
  ...OF_MEMBERS.map(
    ({ name, help, read }): Reading<NodeStatus> => ({
      name,
      help,
      labels: ['member', 'role'],
      read: (status) =>
        ((status.isLeader && status.replica?.members) || []).flatMap((member) => {
          const value = read(member);
          return value === undefined ? [] : [[{ ...labelsOf(status), member: member.id, role: member.role }, value]];
        }),
    }),
  ),
  {
    name: 'graft_info',
    help: 'Always 1. The label has the version of graft-election that this node runs.',
    labels: ['version'],
    read: (status) => [[{ ...labelsOf(status), version: status.version }, 1]],
  },
  {
    name: 'graft_errors_total',
    help: 'Errors by code, including those whose report was suppressed.',
    labels: ['code'],
    isCounter: true,
    read: (status) => errorSamples(labelsOf(status), REPORTED, status.errors),
  },
];

/** The size of a replicated map, as `ReplicatedMap.usage()` returns it. */
export interface MapSize {
  readonly keys: number;
  readonly bytes: number;
  readonly maxBytes: number;
}

const MAP_VALUES: readonly (readonly [name: string, field: keyof MapSize, help: string])[] = [
  ['graft_map_keys', 'keys', 'The number of keys in the map.'],
  ['graft_map_bytes', 'bytes', 'The estimated memory of the map, which its size limit applies to.'],
  ['graft_map_max_bytes', 'maxBytes', 'The size limit for writes through this replica.'],
];

export const MAP_READINGS: readonly Reading<readonly [Labels, MapSize]>[] = MAP_VALUES.map(([name, field, help]) => ({
  name,
  help,
  read: ([labels, size]) => [[labels, size[field]]],
}));

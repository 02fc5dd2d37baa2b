import type { ReplicaRole } from '../../../src/base/states.ts';
import { COMPARISON_CONFIGURATIONS, type ComparisonBounds } from './comparison-configurations.ts';
import { SNAPSHOT_CONFIGURATIONS, type TransferBounds } from './snapshot-configurations.ts';

/** The limits for the changes of members. */
export interface MemberBounds {
  /** The roles of `a`, `b` and so on at the start. */
  readonly roles: readonly ReplicaRole[];
  /** The number of requests to remove a voter or promote a learner. */
  readonly changes: number;
  /** How many leaders get such requests. A run ends when one more is elected. */
  readonly changingLeaders: number;
}

export interface DiskBounds extends Pick<MemberBounds, 'roles' | 'changes'> {
  /** The number of disks that begin to hang. */
  readonly failures: number;
}

export interface LeaseBounds {
  /** The number of heartbeat intervals that pass. */
  readonly ticks: number;
}

export interface ReadBounds {
  readonly mode: 'lease' | 'quorum';
  readonly requests: number;
  readonly lostDisks: number;
  /** For each election after the first: whether the leader wins again, or another voter. Default: either. */
  readonly successors?: readonly ('same' | 'other')[];
  /** For each request: the number of elections before it. Default: any. */
  readonly afterElections?: readonly number[];
}

export interface ReleaseBounds {
  /** How often a machine is rolled back. Each may be upgraded again. */
  readonly rollbacks: number;
}

export interface RecoveryBounds {
  /** The number of restores and forced clusters. */
  readonly recoveries: number;
  /** How often a machine starts with an empty directory after the first of them. */
  readonly joins: number;
}

export interface SurvivorBounds {
  /** The number of voters at the start. One more machine joins them. */
  readonly founders: number;
  readonly joinsAs: 'voter' | 'learner';
  readonly lostDisks: number;
  /** The number of recoveries after which the group runs again. */
  readonly recoveries: number;
}

/** The limits within which every run of three replicators is tried. */
export interface ReplicaConfiguration {
  readonly name: string;
  readonly purpose: string;
  /** The newest term that anybody may reach. */
  readonly terms: number;
  /** The number of commands that are proposed. */
  readonly proposals: number;
  /** The number of times that a machine loses its power, with any part of what was not synced. */
  readonly crashes: number;
  /** The number of times that a machine replaces its applied entries by a snapshot. */
  readonly snapshots: number;
  /**
   * The size of a step. With `message`, one message arrives, or one machine ends its writes. With `exchange`, a follower
   * and its leader go on until both are silent. That leaves out many orders of events, and so reaches longer runs.
   */
  readonly step: 'message' | 'exchange';
  /** If given, whole RaftGroups are explored with real elections, by single messages and without snapshots. */
  readonly election?: {
    /** The number of election timeouts. */
    readonly campaigns: number;
    readonly transfers: number;
    readonly preVote: boolean;
    /** Whether finishing a write is a step of its own. Otherwise it is part of the step that began the write. */
    readonly slowWrites: boolean;
  };
  /** If given, only the comparison of replicas is explored, in the steps of `ComparisonCluster`. */
  readonly comparison?: ComparisonBounds;
  /** If given, whole RaftGroups are explored while they transfer snapshots, in the steps of `SnapshotCluster`. */
  readonly transfers?: TransferBounds;
  /** If given, whole RaftGroups are explored with changes of members, in the steps of `MemberCluster`. */
  readonly members?: MemberBounds;
  /** The same for `DiskCluster`. */
  readonly disks?: DiskBounds;
  /** The same for `LeaseCluster`. */
  readonly leases?: LeaseBounds;
  /** The same for `ReadCluster`. */
  readonly reads?: ReadBounds;
  /** The same for `ReleaseCluster`. */
  readonly releases?: ReleaseBounds;
  /** The same for `RecoveryCluster`. A recovered cluster may begin even if `terms` elections have been held. */
  readonly recovery?: RecoveryBounds;
  /** The same for `SurvivorCluster`. */
  readonly survivors?: SurvivorBounds;
}

export const REPLICA_CONFIGURATIONS: readonly ReplicaConfiguration[] = [
  {
    name: 'replicas-two-leaders',
    purpose: 'a leader follows another one, and finds its entries',
    terms: 2,
    proposals: 0,
    crashes: 0,
    snapshots: 0,
    step: 'message',
  },
  {
    name: 'replicas-crash',
    purpose: 'a machine loses its power, and with it any part of what was not on its disk',
    terms: 2,
    proposals: 0,
    crashes: 1,
    snapshots: 0,
    step: 'message',
  },
  {
    name: 'replicas-three-leaders',
    purpose: 'a third leader finds the entries of two others, and a machine loses its power',
    terms: 3,
    proposals: 0,
    crashes: 1,
    snapshots: 0,
    step: 'message',
  },
  {
    name: 'replicas-command',
    purpose: 'a command is in flight while leaders change',
    terms: 2,
    proposals: 1,
    crashes: 0,
    snapshots: 0,
    step: 'message',
  },
  {
    name: 'replicas-snapshot',
    purpose: 'a follower needs a snapshot, while leaders change and a machine loses its power',
    terms: 2,
    proposals: 0,
    crashes: 1,
    snapshots: 1,
    step: 'message',
  },
  {
    name: 'replicas-together',
    purpose: 'all of these together, in larger steps',
    terms: 3,
    proposals: 1,
    crashes: 1,
    snapshots: 1,
    step: 'exchange',
  },
  {
    name: 'raft-two-elections',
    purpose: 'real elections: a second candidate, at any point of the first leadership',
    terms: 2,
    proposals: 0,
    crashes: 0,
    snapshots: 0,
    step: 'message',
    election: { campaigns: 2, transfers: 0, preVote: false, slowWrites: false },
  },
  {
    name: 'raft-command',
    purpose: 'real elections: the second candidate may lack a committed command',
    terms: 2,
    proposals: 1,
    crashes: 0,
    snapshots: 0,
    step: 'message',
    election: { campaigns: 2, transfers: 0, preVote: false, slowWrites: false },
  },
  {
    name: 'raft-pre-vote',
    purpose: 'real elections with pre-votes',
    terms: 2,
    proposals: 0,
    crashes: 0,
    snapshots: 0,
    step: 'message',
    election: { campaigns: 2, transfers: 0, preVote: true, slowWrites: false },
  },
  {
    name: 'raft-crash',
    purpose: 'real elections: two candidates in one term, and a power cut while votes or entries are written',
    terms: 1,
    proposals: 0,
    crashes: 1,
    snapshots: 0,
    step: 'message',
    election: { campaigns: 2, transfers: 0, preVote: false, slowWrites: true },
  },
  {
    name: 'raft-transfer',
    purpose: 'real elections: a transfer while entries are in flight',
    terms: 2,
    proposals: 0,
    crashes: 0,
    snapshots: 0,
    step: 'message',
    election: { campaigns: 1, transfers: 1, preVote: false, slowWrites: false },
  },
  {
    name: 'raft-removals',
    purpose: 'two of three leaders remove voters from four, each unaware of the other',
    terms: 3,
    proposals: 0,
    crashes: 0,
    snapshots: 0,
    step: 'exchange',
    members: { roles: ['voter', 'voter', 'voter', 'voter'], changes: 2, changingLeaders: 2 },
  },
  {
    name: 'raft-promotion',
    purpose: 'a learner is promoted or a voter removed, while the leader changes and a machine restarts',
    terms: 2,
    proposals: 0,
    crashes: 1,
    snapshots: 0,
    step: 'exchange',
    members: { roles: ['voter', 'voter', 'learner'], changes: 2, changingLeaders: 2 },
  },
  {
    name: 'raft-failed-disks',
    purpose: 'members are removed or promoted while up to two disks hang, noticed or not',
    terms: 1,
    proposals: 0,
    crashes: 0,
    snapshots: 0,
    step: 'exchange',
    disks: { roles: ['voter', 'voter', 'voter', 'learner'], changes: 3, failures: 2 },
  },
  {
    name: 'raft-timings',
    purpose: 'followers restart with shorter or longer timings, while their leader renews its lease and removes them',
    terms: 1,
    proposals: 0,
    crashes: 2,
    snapshots: 0,
    step: 'exchange',
    leases: { ticks: 4 },
  },
  {
    name: 'raft-releases',
    purpose: 'a member is rolled back and upgraded, while the leader changes and the first change ends format 1',
    terms: 2,
    proposals: 0,
    crashes: 0,
    snapshots: 0,
    step: 'exchange',
    releases: { rollbacks: 1 },
  },
  {
    name: 'raft-recovery',
    purpose: 'a cluster is restored or forced beside survivors that elect leaders',
    terms: 3,
    proposals: 0,
    crashes: 0,
    snapshots: 0,
    step: 'exchange',
    recovery: { recoveries: 1, joins: 0 },
  },
  {
    name: 'raft-recovery-restart',
    purpose: 'one node is recovered beside a working cluster, and any machine restarts',
    terms: 2,
    proposals: 0,
    crashes: 1,
    snapshots: 0,
    step: 'exchange',
    recovery: { recoveries: 1, joins: 0 },
  },
  {
    name: 'raft-recovery-join',
    purpose: 'an empty directory joins the recovered cluster or the old one',
    terms: 2,
    proposals: 0,
    crashes: 0,
    snapshots: 0,
    step: 'exchange',
    recovery: { recoveries: 1, joins: 1 },
  },
  {
    name: 'raft-two-recoveries',
    purpose: 'two recoveries, on one machine or on two',
    terms: 1,
    proposals: 0,
    crashes: 0,
    snapshots: 0,
    step: 'exchange',
    recovery: { recoveries: 2, joins: 0 },
  },
  ...COMPARISON_CONFIGURATIONS,
  {
    name: 'reads-lease',
    purpose: 'no lease read is stale across a change of leader and a restart',
    terms: 2,
    proposals: 0,
    crashes: 1,
    snapshots: 0,
    step: 'exchange',
    reads: { mode: 'lease', requests: 1, lostDisks: 0 },
  },
  {
    name: 'reads-quorum',
    purpose: 'no quorum read is stale, even if the clock of a deposed leader stands still',
    terms: 2,
    proposals: 0,
    crashes: 0,
    snapshots: 0,
    step: 'exchange',
    reads: { mode: 'quorum', requests: 2, lostDisks: 0 },
  },
  {
    name: 'reads-reelected',
    purpose: 'the same for a leader of two terms, whose round numbers repeat',
    terms: 3,
    proposals: 0,
    crashes: 0,
    snapshots: 0,
    step: 'exchange',
    reads: { mode: 'quorum', requests: 2, lostDisks: 0, successors: ['same', 'other'], afterElections: [1, 3] },
  },
  {
    name: 'reads-lost-disk',
    purpose: 'the same when a voter loses the disk that had the newer term',
    terms: 2,
    proposals: 0,
    crashes: 0,
    snapshots: 0,
    step: 'exchange',
    reads: { mode: 'quorum', requests: 1, lostDisks: 1 },
  },
  ...SNAPSHOT_CONFIGURATIONS,
  {
    name: 'survivors-voter',
    purpose: 'a recovery judges every disk while a voter is filled and the leader changes',
    terms: 2,
    proposals: 0,
    crashes: 0,
    snapshots: 0,
    step: 'exchange',
    survivors: { founders: 2, joinsAs: 'voter', lostDisks: 0, recoveries: 0 },
  },
  {
    name: 'survivors-crash',
    purpose: 'the same with one leader, and a power cut as the voter joins',
    terms: 1,
    proposals: 0,
    crashes: 1,
    snapshots: 0,
    step: 'exchange',
    survivors: { founders: 2, joinsAs: 'voter', lostDisks: 0, recoveries: 0 },
  },
  {
    name: 'survivors-learner',
    purpose: 'the same for a learner',
    terms: 1,
    proposals: 0,
    crashes: 1,
    snapshots: 0,
    step: 'exchange',
    survivors: { founders: 2, joinsAs: 'learner', lostDisks: 0, recoveries: 0 },
  },
  {
    name: 'survivors-lost-disk',
    purpose: 'the same while a new directory is filled under a listed id',
    terms: 1,
    proposals: 0,
    crashes: 0,
    snapshots: 0,
    step: 'exchange',
    survivors: { founders: 2, joinsAs: 'voter', lostDisks: 1, recoveries: 0 },
  },
  {
    name: 'survivors-recovered',
    purpose: 'the same while a group that was recovered grows again',
    terms: 1,
    proposals: 0,
    crashes: 0,
    snapshots: 0,
    step: 'exchange',
    survivors: { founders: 1, joinsAs: 'voter', lostDisks: 0, recoveries: 1 },
  },
];

/** These take minutes and gigabytes, so `--ci` leaves them out. */
export const LARGE_REPLICA_CONFIGURATIONS: readonly ReplicaConfiguration[] = [
  {
    name: 'replicas-two-commands',
    purpose: 'the same with two commands',
    terms: 3,
    proposals: 2,
    crashes: 1,
    snapshots: 1,
    step: 'exchange',
  },
];

const ALL = [...REPLICA_CONFIGURATIONS, ...LARGE_REPLICA_CONFIGURATIONS];

export function isReplicaConfiguration(name: string): boolean {
  return ALL.some((configuration) => configuration.name === name);
}

/** @throws Error for a name that there is not. */
export function replicaConfigurationNamed(name: string): ReplicaConfiguration {
  const found = ALL.find((configuration) => configuration.name === name);
  if (found === undefined) throw new Error(`no configuration ${name}: see npm run model -- --list`);
  return found;
}

import type { NodeId } from './names.ts';

/** The role of a node in its term (diss. 3.4, 9.6). A `leader` may still wait for its first lease. */
export type Role = 'follower' | 'preCandidate' | 'candidate' | 'leader';

/**
 * A node's visible state. `LEADER` means that it has won the vote *and* holds the lease (rule 8, lease). A node that
 * has won but still waits for its first lease is `CANDIDATE`. `CLOSED` is final.
 */
export type State = 'FOLLOWER' | 'PRE_CANDIDATE' | 'CANDIDATE' | 'LEADER' | 'CLOSED';

/** The reason for a change of state. */
export type ChangeReason =
  /** A vote, or a pre-vote, was won; for `LEADER`, the lease with it. */
  | 'won'
  /** The election timeout of a follower or candidate fired (rule 5). */
  | 'electionTimeout'
  /** The outgoing leader asked for a campaign (rule 9), or the node campaigns as a last resort (rule 10). */
  | 'asked'
  /** Too many votes of this term went to others. The node tries again in the next term. */
  | 'lostElection'
  /** A heartbeat arrived from a leader of this term or a newer one. */
  | 'heardLeader'
  /** A message carried a newer term (diss. 3.3). */
  | 'newerTerm'
  /** This voter gave its vote to another candidate. */
  | 'votedForOther'
  /** No quorum responded in time (rule 8). */
  | 'leaseExpired'
  /** The leader stepped down on purpose (rule 9, leadership transfer). */
  | 'steppedDown'
  /** The application cannot do a leader's work for the time being (rule 10, heir). */
  | 'unfit'
  /** A second leader appeared in the same term (rule 14). */
  | 'secondLeader'
  /** Another live process has this node's id (rule 4). */
  | 'duplicateId'
  /** More voters are alive than the cluster's size (rule 3). */
  | 'tooManyVoters'
  /** Term and vote could not be made durable (docs/internals/election.md, section 5). */
  | 'persistFailed'
  | 'closed';

/** The visible state of a role. A leader that is not `leading` yet is waiting for its first lease. */
export function shownAs(role: Role, leading: boolean): State {
  switch (role) {
    case 'follower':
      return 'FOLLOWER';
    case 'preCandidate':
      return 'PRE_CANDIDATE';
    case 'candidate':
      return 'CANDIDATE';
    case 'leader':
      return leading ? 'LEADER' : 'CANDIDATE';
    default:
      return role satisfies never;
  }
}

/**
 * A `voter` counts toward the quorum and may lead. A `learner` does neither, but serves reads and forwards writes. A
 * `staging` member is a learner that the leader promotes as soon as it has caught up.
 */
export type ReplicaRole = 'voter' | 'staging' | 'learner';

/** How much of a snapshot a member has received. */
export interface TransferProgress {
  readonly bytes: number;
  readonly totalBytes: number;
}

/** A member of a cluster of replicas. Only the leader knows the last four properties; elsewhere they are undefined. */
export interface ReplicaMember {
  readonly id: NodeId;
  readonly role: ReplicaRole;
  /** Undefined on transports without addresses, such as NATS. */
  readonly address: string | undefined;
  readonly isLeader: boolean;
  /** Whether it has answered a heartbeat within the longest election timeout. */
  readonly isActive: boolean | undefined;
  /** The age of the last heartbeat that it has answered, in milliseconds. Undefined if it has not answered this leader. */
  readonly lastHeardMs: number | undefined;
  /** How many committed entries it lacks. Undefined if it has not answered this leader. */
  readonly entriesBehind: number | undefined;
  /** Present while it receives and installs a snapshot. `entriesBehind` does not fall meanwhile. */
  readonly snapshot?: TransferProgress | undefined;
}

export const SHORTAGES = ['throughput', 'disk', 'heap'] as const;

/** The state of a replica's log. Indexes start at 1. */
export interface ReplicaStatus {
  /**
   * Whether this replica is a voter and counts toward a quorum. False until all replicas have met at the first start,
   * after a lost disk until it has caught up (rule 22, lost disk), and while its log is closed after a failed write.
   * In the status of a host's `election`, it is also false after a start until the host votes in its groups.
   */
  readonly counts: boolean;
  /** The last entry that it has. While its log is closed, the last one that it has applied. */
  readonly lastIndex: number;
  /** The last entry that it knows to be committed. While its log is closed, the last one that it has applied. */
  readonly commitIndex: number;
  /** The last entry applied to its state machine. */
  readonly appliedIndex: number;
  /** `joining` while its directory is not listed, and `removed` once the leader has said that it is no member. */
  readonly role?: ReplicaRole | 'joining' | 'removed' | undefined;
  /** The members in its newest configuration; none until it has one. */
  readonly members?: readonly ReplicaMember[] | undefined;
  /** Tells apart clusters of the same name. 0 until it is known, and in a cluster that began in format 1. */
  readonly clusterId?: number | undefined;
  /** The stored format. The members of a cluster in format 1 are fixed until it is raised to 2. */
  readonly format?: 1 | 2 | undefined;
  /** The version of the state machine that is in effect at that entry. */
  readonly machineVersion?: number | undefined;
  /** The last entry at which its checksums agreed with those of a majority. */
  readonly verifiedIndex?: number | undefined;
  /** An entry at which it differs from another replica, while no majority agrees with it. Otherwise absent. */
  readonly divergedAtIndex?: number | undefined;
  /**
   * The disk space that it needs, as a share of what it can use. Above 1 its disk counts as full. Absent for a custom
   * storage. On a host it covers all groups.
   */
  readonly diskUsage?: number | undefined;
  /**
   * The resources for lack of which writes are being refused. Absent if there are none.
   * - `throughput`: Writes keep arriving faster than they are replicated and applied. On a host it covers all groups.
   * - `disk`: No majority of the voters has disk space.
   * - `heap`: The heap of its host is nearly full.
   */
  readonly shortages?: readonly ('throughput' | 'disk' | 'heap')[] | undefined;
  /** True if it was recovered beside a working cluster, and waits for an operator's decision. Otherwise absent. */
  readonly isHeld?: boolean | undefined;
  /** True while its directory belongs to no cluster, and it may not found one without `graft init`. Otherwise absent. */
  readonly awaitsCluster?: boolean | undefined;
  /** The local number of keys of a `ReplicatedMap`, and their size. Absent for other state machines. */
  readonly map?: { readonly keys: number; readonly bytes: number } | undefined;
}

/** The limit for each list of groups in a host's status. */
export const MAX_NAMED_GROUPS = 20;

/** In order of precedence. */
export const GROUP_PROBLEMS = [
  'failed',
  'starting',
  'noLeader',
  'catchingUp',
  'voterSilent',
  'underReplicated',
] as const;

/**
 * Why a group on a host is not healthy. With several reasons, the earliest in the list below is reported.
 * - `failed`: Its replica has closed with an error, or could not start.
 * - `starting`: It has not started yet, or is being restored.
 * - `noLeader`: This host knows no leader of it.
 * - `catchingUp`: This copy is not a full member yet, or lacks committed entries.
 * - `voterSilent`: This host leads it, and one of its voters does not answer.
 * - `underReplicated`: This host leads it, and it has fewer voters than it was placed on, for example after the removal of a host.
 */
export type GroupProblem = (typeof GROUP_PROBLEMS)[number];

export interface UnhealthyGroup {
  readonly name: string;
  readonly problem: GroupProblem;
  /** The code of the error, if it has failed. */
  readonly code?: string | undefined;
}

export const HOST_PROBLEMS = ['silent', 'diskFailed', 'copiesFailed', 'diskExhausted', 'full'] as const;

export type HostProblem = (typeof HOST_PROBLEMS)[number];

/** A summary of the groups of one host. */
export interface GroupsStatus {
  /** The groups in the catalogue, as far as this host has applied it. */
  readonly listed: number;
  /** The limit for `local` when a group is placed with `copies`, and for `listed` when any other group is created. */
  readonly maxGroups: number;
  /** The limit for `listed`, if at least half of the groups have `copies`. */
  readonly maxListed?: number | undefined;
  /** The listed groups that are not at their target. This and the next two are absent while the catalogue has version 1. */
  readonly moving?: number | undefined;
  /** The listed groups that have fewer voters than they should, not counting failed copies and hosts that are down. */
  readonly underReplicated?: number | undefined;
  /** All hosts, including silent ones, with the number of groups that each is a member of. Zones are known once `copies` is used. */
  readonly hosts?:
    | readonly {
        readonly id: NodeId;
        readonly zone?: string | undefined;
        readonly copies: number;
        /**
         * Absent while the host works. With any problem but `full` it is down, and is replaced after `repairAfterMs`.
         * - `silent`: It does not answer this host.
         * - `diskFailed`: Its writes fail or hang.
         * - `copiesFailed`: Copies have failed on it, and none is running.
         * - `diskExhausted`: Its disk is so full that it no longer follows its groups.
         * - `full`: It is short of disk space or heap, and gets no further copies.
         */
        readonly problem?: 'silent' | 'diskFailed' | 'copiesFailed' | 'diskExhausted' | 'full' | undefined;
      }[]
    | undefined;
  /** The groups of which this host has a copy. The following numbers count among these. */
  readonly local: number;
  readonly leading: number;
  /** Those whose election rests on the host's beats, and so costs nothing. */
  readonly resting: number;
  /** Those that wait for their turn to start, campaign, or change their members. */
  readonly queued: number;
  /** How many have each problem. The catalogue's leader also counts the groups whose hosts are all down, as `noLeader`. */
  readonly problems: Readonly<Record<GroupProblem, number>>;
  /** The first 20 of them, the worst problems first. */
  readonly unhealthy: readonly UnhealthyGroup[];
  /** Up to 20 names that no request can create until they are restored or removed. Absent if there are none. */
  readonly awaitingRestore?: readonly string[] | undefined;
  /** The hosts that are being removed, and still have groups. */
  readonly retiring: readonly NodeId[];
  /** The size of the shared log, without snapshots. */
  readonly diskBytes: number;
  /** The share of its disk that the host needs, with the reserve. From 1 on it is full. Absent if it cannot be measured. */
  readonly diskUsage?: number | undefined;
  /** The live share of its heap after the last full garbage collection. Absent before the first. */
  readonly heapUsage?: number | undefined;
  /** As {@link ReplicaStatus.shortages}, for any of its groups. */
  readonly shortages?: ReplicaStatus['shortages'];
}

/** In order of precedence. */
export const WORK_STATES = ['failed', 'stopping', 'failing', 'running', 'done', 'waiting', 'none'] as const;

/**
 * The state of the work under `lead()`. With several `lead()` calls, the earliest in the list below is reported.
 * - `failed`: It threw. The node leaves leadership to healthy ones until `lead()` is called again.
 * - `stopping`: Its `signal` has aborted, and it has not returned. Until it has, the node leaves leadership to healthy ones.
 * - `failing`: It is running but reports that it makes no progress; see `Leadership.setFailing`.
 * - `running`: It has started in this term, and has not returned.
 * - `done`: It has returned on its own and is done for this term. The node keeps leading.
 * - `waiting`: It will run when this node leads.
 * - `none`: No `lead()` is pending, so a leader does only what its listeners do.
 */
export type WorkState = (typeof WORK_STATES)[number];

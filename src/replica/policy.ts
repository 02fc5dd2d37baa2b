import type { NodeId } from '../base/names.ts';
import type { AssumedVersions, ComparisonPolicy, MachineView } from './core/raft/comparison-io.ts';

/** The behaviour that differs between a replica on its own and one of thousands. */
export interface ReplicaPolicy extends ComparisonPolicy {
  /** Refuse to start on a log that another one has replaced (rule 38, a lost disk). */
  readonly refusesReplacedLog: boolean;
  /** Repeat a request to join with a backoff, or the joining groups would keep a slow host overloaded (rule G17). */
  readonly joinsWithBackoff: boolean;
}

/** A running group, whose version tells how far an upgrade of the user's code has come. */
export interface VersionedGroup {
  readonly state: Pick<MachineView, 'declaredVersion' | 'machineVersion' | 'hasCommands'>;
  /** Whether it has yet to apply entries from before its start, which may raise its version. */
  readonly isReplaying: boolean;
}

export interface PeerVersions extends AssumedVersions {
  /** The replicas of users' machines from which `precedentFor` concludes. */
  readonly groups: Set<VersionedGroup>;
}

/** The part of a `ReplicaEnvironment` that the components of a replica read. */
export interface ReplicaConditions {
  readonly policy: ReplicaPolicy;
  /**
   * While this is true, the replica elects and replicates, but holds back local proposals, reads and leadership events. Once
   * it is false, it stays false.
   */
  readonly isWithheld: boolean;
  /** Without it, a machine version needs a response from every member. */
  readonly peerVersions?: PeerVersions | undefined;
  /** False if that member's process is known to be down. */
  isReachable(id: NodeId): boolean;
}

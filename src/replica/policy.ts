import type { NodeId } from '../base/names.js';
import type { HostVersions } from './host-versions.js';

/** The behaviour that differs between a replica on its own and one of thousands. */
export interface ReplicaPolicy {
  /** Compare checksums and versions only when a response can decide something (rule G8, idle groups). */
  readonly comparesLazily: boolean;
  /** Close when a majority has other checksums, even if the program has not asked for that. */
  readonly closesOnDivergence: boolean;
  /** Queue the reads of followers until a new leader can serve, instead of leaving them to their retry. */
  readonly queuesEarlyReads: boolean;
  /** Refuse to start on a log that another one has replaced (rule 38, a lost disk). */
  readonly refusesReplacedLog: boolean;
}

/** The part of a `ReplicaEnvironment` that the components of a replica read. */
export interface ReplicaConditions {
  readonly policy: ReplicaPolicy;
  /**
   * While this is true, the replica elects and replicates, but holds back local proposals, reads and leadership events. Once
   * it is false, it stays false.
   */
  readonly isWithheld: boolean;
  /** Shared by the groups of a host. Without it, a machine version needs a response from every member. */
  readonly hostVersions?: HostVersions | undefined;
  /** False if that member's process is known to be down. */
  isReachable(id: NodeId): boolean;
}

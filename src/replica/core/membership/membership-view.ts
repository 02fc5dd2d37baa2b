import type { Term } from '../../../base/messages.ts';
import type { NodeId } from '../../../base/names.ts';
import type { ReplicaRole } from '../../../base/states.ts';

export interface MemberRole {
  readonly id: NodeId;
  readonly role: ReplicaRole;
}

/** A replica's place in its cluster at one instant, for code that manages the cluster's members. */
export interface MembershipView {
  /** The newest configuration that it knows to be committed. Empty, with version 0, if it has none. */
  readonly members: readonly MemberRole[];
  readonly version: number;
  /** Its own role there. Undefined unless that configuration has its storage id. */
  readonly role: ReplicaRole | undefined;
  /** Whether its log has a newer configuration, which may still commit. */
  readonly isChanging: boolean;
  /** Whether the leader has told it that it is not a member (rule 39, removal). */
  readonly isRemoved: boolean;
  /** Whether its state machine has restored the snapshot and applied the entries with which it was started. */
  readonly hasApplied: boolean;
  /** Whether the program is still setting it up, and may yet fail to. False while the program waits for a read or proposal. */
  readonly isStarting?: boolean;
  /** Set while it holds the lease and has committed an entry of its term. No older entry can commit after that. */
  readonly leaderTerm: Term | undefined;
  /** Set while it leads and sleeps, if its designated successor has a higher priority (rule G13, balance). */
  readonly betterLeader: NodeId | undefined;
}

/** A change of one member, which takes effect only if the configuration still has this version. */
export interface MemberStep {
  readonly action: 'remove' | 'promote' | 'demote';
  readonly id: NodeId;
  readonly version: number;
}

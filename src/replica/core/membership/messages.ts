import type { Incarnation } from '../../../base/messages.ts';
import type { NodeId } from '../../../base/names.ts';
import type { ReplicaMember, ReplicaRole } from '../../../base/states.ts';

/** The part of a notice that asks whether its sender is a member (docs/internals/replication.md, rule 37, joining). */
export interface Hello {
  /** The process that asks. Answers repeat it. */
  readonly incarnation: Incarnation;
  /** The newest version of the configuration that a leader has told it. A late hello has an old one. */
  readonly toldVersion: number;
  /** The role that it wants, if it is not a member yet. */
  readonly role: ReplicaRole;
  /** Whether it was started with `join`. */
  readonly join: boolean;
  /** Whether it may come back after a removal (rule 39, removal). */
  readonly rejoin: boolean;
  /** Whether its directory has been a member before. */
  readonly wasMember: boolean;
}

/** What a leader tells a node that has said hello. All other nodes answer `unknown`. */
export type HelloVerdict = 'unknown' | 'pending' | 'listed' | 'removed' | 'full' | 'upgradeNeeded';

export interface HelloAnswer {
  readonly incarnation: Incarnation;
  readonly verdict: HelloVerdict;
  /** The addresses that the sender uses for its peers (rule 41, addresses). */
  readonly addresses: readonly { readonly id: NodeId; readonly address: string }[];
  /** For members that announce no address: the one in the sender's options. It is used for hellos only. */
  readonly configuredAddresses?: HelloAnswer['addresses'] | undefined;
}

/** The result that a caller wants. `list` changes nothing. */
export interface MemberChange {
  readonly action: 'list' | 'add' | 'update' | 'promote' | 'demote' | 'remove';
  /** One id, or several for `remove`. */
  readonly ids: readonly NodeId[];
  /** Read by `add` only. */
  readonly role: ReplicaRole;
  readonly address: string | undefined;
}

/** Asks the leader for a change of members. It is repeated until it has a final answer (rule 44, requests). */
export interface ChangeRequest extends MemberChange {
  readonly kind: 'changeRequest';
  readonly from: NodeId;
  readonly origin: Incarnation;
  readonly serial: number;
  /** The version of the configuration on which it is based. */
  readonly version: number;
}

/** Why a change can never be made. */
export type ChangeRefusal = 'unknownMember' | 'lastVoter' | 'tooManyMembers' | 'otherRole' | 'oldRelease';

export type ChangeOutcome =
  | 'done'
  /** The configuration has another version. The request has to be based on that one. */
  | 'stale'
  /** The change is in progress, or waits for another one. */
  | 'waiting'
  /** The change waits for members that are silent or cannot write (rule 35). */
  | 'unsafe'
  /** The change waits for members whose round trip is too long for the lease (rule 35). */
  | 'tooDistant'
  /** The change waits for members that have not said whether they know format 2 (rule 45). */
  | 'formatUnknown'
  | ChangeRefusal;

/** Whether a request with this outcome is over. Otherwise its sender repeats it. */
export function isFinal(outcome: ChangeOutcome): boolean {
  return outcome !== 'waiting' && outcome !== 'unsafe' && outcome !== 'tooDistant' && outcome !== 'formatUnknown';
}

export interface ChangeAnswer {
  readonly kind: 'changeAnswer';
  readonly origin: Incarnation;
  readonly serial: number;
  readonly outcome: ChangeOutcome;
  /** The version of the leader's newest configuration. */
  readonly version: number;
  /** The members that are the reason for the outcome. */
  readonly ids: readonly NodeId[];
  /** The answer to `list`. */
  readonly members: readonly ReplicaMember[];
}

import type { Term } from '../../base/messages.js';
import type { NodeId } from '../../base/names.js';
import type { ElectionName, PoolName, Session } from './ids.js';
import type { VoterList } from './messages.js';

export type VoterMembershipKind = 'meeting' | 'joining' | 'listed' | 'replaced';

/** The status of a voter at one instant. */
export interface VoterStatus {
  readonly id: NodeId;
  /** The list of voters; `undefined` until all of them have met for the first time (rule P9, first start). */
  readonly list: VoterList | undefined;
  /**
   * The part of this voter in the group (rule P9, list of voters). `meeting`: the first start is not over. `joining`: the
   * others have begun, and it takes a seat among them. `listed`: it is a voter. `replaced`: it was one, and never will be
   * again.
   */
  readonly membership: VoterMembershipKind;
  /**
   * The voters that a first start still waits for, since all have to be there once (rule P9); or those that a voter which
   * takes a seat has not heard. Empty later.
   */
  readonly waitsFor: readonly NodeId[];
  /** True if it votes: the first start is over, and so is the wait after its own start (rule P4, promise). */
  readonly votes: boolean;
  /**
   * Milliseconds since it last declined a leader, or since it began to vote if that was later; `undefined` while it
   * does not vote. A rolling update may restart the next voter once this has reached `promiseMs` (rule P10, replacing
   * voters).
   */
  readonly inStepMs: number | undefined;
  readonly pools: readonly PoolStatus[];
}

/** The status of one pool, as one voter sees it. */
export interface PoolStatus {
  readonly pool: PoolName;
  readonly sessions: number;
  readonly elections: readonly VoterElectionStatus[];
  /** The spread of each shard group over its members (rule P12, fair share). */
  readonly spreads: readonly ShardSpread[];
}

/** The number of shards that each member of a group leads. */
export interface ShardSpread {
  readonly group: ElectionName;
  readonly shards: number;
  /** Every member that takes part, also those that lead nothing. */
  readonly holders: readonly ShardHolder[];
}

export interface ShardHolder {
  readonly member: NodeId;
  readonly session: Session;
  /** The number of shards in which this voter stands by it as their leader. */
  readonly led: number;
}

export interface VoterElectionStatus {
  readonly election: ElectionName;
  /** The session that this voter stands by, if there is one. */
  readonly standsBy: StoodByStatus | undefined;
  /** The newest term that this voter knows. */
  readonly term: Term;
}

export interface StoodByStatus {
  readonly member: NodeId;
  readonly session: Session;
  readonly leads: boolean;
  /** The fencing token, if the session leads. The election's `term` may be greater, for example after a change of voters. */
  readonly token?: Term;
  /** Milliseconds until the promise ends, if nothing more is heard of this session (rule P4). */
  readonly promiseLeftMs: number;
}

/** The status of a member at one instant. */
export interface MemberStatus {
  readonly name: NodeId;
  readonly session: Session;
  /** The voters on the newest list that a voter has named; empty before the first answer. */
  readonly voters: readonly MemberVoterStatus[];
  readonly elections: readonly MemberElectionStatus[];
}

export interface MemberVoterStatus {
  readonly voter: NodeId;
  /** Milliseconds since the newest frame that it has answered was sent; `undefined` if it never answered. */
  readonly answeredMs: number | undefined;
}

export interface MemberElectionStatus {
  readonly election: ElectionName;
  readonly role: 'waiting' | 'standing' | 'leading';
  /** The fencing token of a leader; `undefined` while this member does not lead. */
  readonly term: Term | undefined;
  /** The rest of the lease, in milliseconds; 0 while this member does not lead. */
  readonly leaseLeftMs: number;
  /** The voters that stand by this member in this election. */
  readonly standingBy: readonly NodeId[];
}

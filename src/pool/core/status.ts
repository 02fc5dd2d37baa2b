import type { Term } from '../../base/messages.ts';
import type { NodeId } from '../../base/names.ts';
import type { ElectionName, PoolName, Session } from './ids.ts';
import type { VoterList } from './messages.ts';

export type VoterMembershipKind = 'meeting' | 'joining' | 'listed' | 'replaced';

export interface VoterStatus {
  readonly id: NodeId;
  /** `undefined` until all voters have met for the first time (rule P9, first start). */
  readonly list: VoterList | undefined;
  /**
   * `meeting`: the voters are still bootstrapping. `joining`: it is joining a running set. `listed`: it is a voter.
   * `replaced`: it was one, and never will be again (rule P9, list of voters).
   */
  readonly membership: VoterMembershipKind;
  /** While meeting or joining, the voters that have not responded yet (rule P9). Empty afterwards. */
  readonly waitsFor: readonly NodeId[];
  /** True while it has found no voter set to join, and may not found one without `graft init`. Otherwise absent. */
  readonly awaitsCluster?: boolean | undefined;
  /** True once it has bootstrapped and the wait after its start is over (rule P4, promise). */
  readonly votes: boolean;
  /**
   * Milliseconds since it last declined a leader or started voting, whichever was later; `undefined` while it does not
   * vote. A rolling update may restart the next voter once this reaches `promiseMs` (rule P10).
   */
  readonly inStepMs: number | undefined;
  readonly pools: readonly PoolStatus[];
}

export interface PoolStatus {
  readonly pool: PoolName;
  readonly sessions: number;
  readonly elections: readonly VoterElectionStatus[];
  /** How each shard group is distributed over its members (rule P12, fair share). */
  readonly spreads: readonly ShardSpread[];
  /** The elections whose last candidate is dead or drained. They are not in {@link elections}. Absent if there are none. */
  readonly orphaned?: readonly ElectionName[] | undefined;
}

/** The number of shards that each member of a group leads. */
export interface ShardSpread {
  readonly group: ElectionName;
  readonly shards: number;
  /** Includes members that lead nothing. */
  readonly holders: readonly ShardHolder[];
  /** Set if the shards have names instead of numbers. */
  readonly isNamed?: boolean | undefined;
  /** Set in an operator's overview if the names of some shards have other characters, such as dots. */
  readonly hasEscapedNames?: boolean | undefined;
}

export interface ShardHolder {
  readonly member: NodeId;
  readonly session: Session;
  /** The number of shards for which this voter grants it the leader's lease. */
  readonly led: number;
}

export interface VoterElectionStatus {
  readonly election: ElectionName;
  /** The session to which this voter grants a lease, if any. */
  readonly standsBy: StoodByStatus | undefined;
  /** The highest term that this voter knows. */
  readonly term: Term;
}

export interface StoodByStatus {
  readonly member: NodeId;
  readonly session: Session;
  readonly leads: boolean;
  /** The fencing token, if the session leads. The election's `term` may be higher, as after a change of voters. */
  readonly token?: Term;
  /** Milliseconds until the grant expires without a further heartbeat (rule P4). */
  readonly promiseLeftMs: number;
}

export interface MemberStatus {
  readonly name: NodeId;
  readonly session: Session;
  /** The voters on the latest known list; empty before the first response. */
  readonly voters: readonly MemberVoterStatus[];
  readonly elections: readonly MemberElectionStatus[];
}

export interface MemberVoterStatus {
  readonly voter: NodeId;
  /** The age of the latest heartbeat that it has responded to; `undefined` if it never has. */
  readonly answeredMs: number | undefined;
}

export interface MemberElectionStatus {
  readonly election: ElectionName;
  readonly role: 'waiting' | 'standing' | 'leading';
  /** The fencing token; `undefined` unless this member leads. */
  readonly term: Term | undefined;
  /** 0 unless this member leads. */
  readonly leaseLeftMs: number;
  /** The voters that grant this member a lease in this election. */
  readonly standingBy: readonly NodeId[];
}

import type { CommonFault, DiskPlan, NetworkPlan, Whom } from '../../simulation/plan/plan.js';

/** Everything that a seed decides about a world of a pool before anything happens in it. It is plain data. */
export interface PoolPlan {
  readonly seed: number;
  /** The name of the pool. */
  readonly pool: string;
  readonly voters: readonly VoterPlan[];
  readonly members: readonly MemberPlan[];
  /** The number of shards that all members share, besides their elections. Default: none. */
  readonly shards?: number | undefined;
  /** The time for which a voter stands by a session after it has heard from it, in milliseconds (rule P4, promise). */
  readonly promiseMs: number;
  /** The time after which an election that nobody wants is forgotten, in milliseconds (rule P2, memory). */
  readonly forgetAfterMs: number;
  /** True if the voters have met before. Otherwise the world begins with their first start (rule P9, first start). */
  readonly hasBegun: boolean;
  readonly network: NetworkPlan;
  /** The disks of the voters. */
  readonly disk: DiskPlan;
  /**
   * Faults in the order of `atMs`. Each includes its end, so any of them can be left out without changing the others.
   */
  readonly schedule: readonly PoolScheduleItem[];
  /**
   * The time at which all faults end. From then on everything works, and every election that a member wants must have a
   * leader.
   */
  readonly quietAtMs: number;
}

/** A machine with a disk and a voter. */
export interface VoterPlan {
  readonly id: string;
  /** The speed of its clock: 1.05 runs 5 % fast. */
  readonly rate: number;
}

/** A machine without a disk, with a copy of the service. */
export interface MemberPlan extends VoterPlan {
  /** The elections that it wants to lead, if the world has no service of its own. */
  readonly elections: readonly string[];
  /**
   * The time for which it takes part in an election, and then stays away, in milliseconds. Undefined if it always takes
   * part.
   */
  readonly comesAndGoesMs?: number | undefined;
  /** The time that its work takes to end, in milliseconds. */
  readonly drainMs: number;
}

/** A fault and its time, in milliseconds since the world began. */
export type PoolScheduleItem = PoolFault & { readonly atMs: number };

/**
 * A fault or an operation in a world of a pool. `whom` is the id of a member or a voter. It may also be `LEADER`, the
 * member that was elected last, or `NEWCOMER`, the machine that got a voter last.
 */
export type PoolFault =
  | CommonFault
  | VoterChange
  /**
   * A voter loses its disk, and takes its seat with an empty one (rule P9, lost disk). Nothing happens to a member, and
   * nothing while another voter has no seat, since a majority has to be left.
   */
  | { readonly kind: 'loseDisk'; readonly whom: Whom }
  /** Calls `Pool.stepDown()` for this election, or for all that `whom` leads. Nothing happens if it leads none. */
  | { readonly kind: 'stepDown'; readonly whom: Whom; readonly election?: string | undefined };

/**
 * A change that a person makes to the voters (rule P10, replacing voters). It waits until the change before it is over,
 * and until every voter has its seat. `voter` is the name of a voter, on whichever machine it runs by then.
 */
export type VoterChange =
  /**
   * The voter takes its seat on a new machine. The old machine is down or cut off for `awayMs`, and then its voter comes
   * back with the old disk. Nothing happens with fewer than three voters.
   */
  | { readonly kind: 'loseMachine'; readonly voter: string; readonly how: 'down' | 'cutOff'; readonly awayMs: number }
  /** A further voter joins. Nothing happens if there is one of that name. */
  | { readonly kind: 'addVoter'; readonly voter: string }
  /** The voter is taken off the list, and its process runs on. Nothing happens to the only voter. */
  | { readonly kind: 'removeVoter'; readonly voter: string };

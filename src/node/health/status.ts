import type { GraftErrorCode } from '../../base/errors.js';
import type { Incarnation, Term } from '../../base/messages.js';
import type { NodeId } from '../../base/names.js';
import type { ReplicaStatus, State, WorkState } from '../../base/states.js';
import type { Timings } from '../../base/timings.js';
import type { TimingsAdvice } from '../../core/tuning/advise-timings.js';
import type { Measured } from '../../core/tuning/measured.js';

/** Everything that a node knows at one instant. */
export interface NodeStatus {
  readonly id: NodeId;
  readonly cluster: string;
  /** The voters, if the cluster lists them. */
  readonly voters: readonly NodeId[] | undefined;
  /** The number of voters in the cluster. */
  readonly size: number;
  readonly state: State;
  readonly term: Term;
  readonly vote: string | undefined;
  readonly leader: NodeId | undefined;
  readonly isLeader: boolean;
  /**
   * Milliseconds until the lease ends, unless it is prolonged. The clock that ends it sooner counts (rule 8, lease). 0
   * on a node that does not lead, `Infinity` in interop mode.
   */
  readonly leaseLeftMs: number;
  /** The state of the work under `lead()`. It also tells why a node does not stand for election. */
  readonly work: WorkState;
  /** On the leader, the voter that would take over from it (rule 10, heir). */
  readonly heir: NodeId | undefined;
  readonly priority: number;
  readonly observer: boolean;
  readonly interop: boolean;
  readonly incarnation: Incarnation;
  /** The machine and the process that this node runs in. Undefined in simulated time. */
  readonly host: string | undefined;
  readonly pid: number | undefined;
  /** The version of this library. */
  readonly version: string;
  /** Milliseconds since this node was started. */
  readonly uptimeMs: number;
  /**
   * The latest delay of the event loop, in milliseconds. It is measured whenever the node's timer fires. Between, a
   * tick in every twelfth of the lease notices longer blocks.
   */
  readonly eventLoopDelayMs: number;
  /**
   * The longest such delay since this node was started, in milliseconds. A block may have been longer by a twelfth of
   * the lease.
   */
  readonly longestEventLoopDelayMs: number;
  /** The timings of this node. They must be the same on every node of a cluster. */
  readonly timings: Timings;
  /** The delays that this node has measured. Round trips are measured while it leads. */
  readonly measured: Measured;
  /** The verdict on `timings` after these measurements. `adviseTimings(measured, timings)` also gives the reasons. */
  readonly tuning: Pick<TimingsAdvice, 'verdict' | 'recommended'>;
  /** The state of the replicated log. Absent unless this node is the election of a replica. */
  readonly replica?: ReplicaStatus;
  /** The number of errors of each code. */
  readonly errors: Readonly<Partial<Record<GraftErrorCode, number>>>;
}

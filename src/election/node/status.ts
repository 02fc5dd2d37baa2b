import type { GraftErrorCode } from '../../base/errors.ts';
import type { Instant } from '../../base/instants.ts';
import { leaseLeftMs } from '../../base/lease.ts';
import type { Incarnation, ProcessLocation, Term } from '../../base/messages.ts';
import type { NodeId } from '../../base/names.ts';
import type { GroupsStatus, ReplicaStatus, State, WorkState } from '../../base/states.ts';
import type { Timings } from '../../base/timings.ts';
import type { ScheduleStatus } from '../../schedule/core/schedule.ts';
import { VERSION } from '../../version.ts';
import type { Elector } from '../core/elector.ts';
import { judgeTimings, type TimingsAdvice } from '../core/tuning/advise-timings.ts';
import type { Measured } from '../core/tuning/measured.ts';

/** A snapshot of everything that a node knows. */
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
   * Milliseconds until the lease expires unless it is renewed, by whichever clock ends it sooner (rule 8, lease). 0 on
   * a node that does not lead, `Infinity` in interop mode.
   */
  readonly leaseLeftMs: number;
  /** The state of the work under `lead()`. It also explains why a node does not campaign. */
  readonly work: WorkState;
  /** On the leader, its designated successor (rule 10, heir). */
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
   * The latest event loop delay, in milliseconds. It is measured whenever the node's timer fires. In between, a tick
   * every twelfth of the lease detects longer blocks.
   */
  readonly eventLoopDelayMs: number;
  /**
   * The longest such delay since this node was started, in milliseconds. A block may have been longer by a twelfth of
   * the lease.
   */
  readonly longestEventLoopDelayMs: number;
  /** The timings of this node. Those of other nodes may differ. */
  readonly timings: Timings;
  /** The delays that this node has measured. Round trips are measured while it leads. */
  readonly measured: Measured;
  /** How well `timings` fit these measurements. */
  readonly tuning: Pick<TimingsAdvice, 'verdict' | 'recommended'>;
  /** The state of the replicated log. Absent unless this node is the election of a replica. */
  readonly replica?: ReplicaStatus;
  /** A summary of the groups. Absent unless this node is the election of a `ReplicaHost`'s catalogue. */
  readonly groups?: GroupsStatus;
  /** The pending calls of `schedule()`. Absent if there are none. */
  readonly schedules?: readonly ScheduleStatus[];
  /** How often each error has occurred. */
  readonly errors: Readonly<Partial<Record<GraftErrorCode, number>>>;
}

/** The parts of a node's status that the elector does not know. */
interface NodeActivity {
  readonly work: NodeStatus['work'];
  readonly errors: NodeStatus['errors'];
  readonly delay: { readonly latestMs: number; readonly longestMs: number };
  readonly measured: Measured;
  readonly location: ProcessLocation;
}

/** What a {@link StatusView} reads from an elector, or from shared memory if the node is in another thread. */
type StatusSource = Pick<
  Elector,
  'settings' | 'incarnation' | 'term' | 'votedFor' | 'state' | 'leader' | 'heir' | 'lease'
>;

/** Computes a node's state from the clock and the end of the lease, rather than from the last event (rule 8, lease). */
export class StatusView {
  /** While true, the node appears as a follower that knows no leader. */
  isWithheld = false;
  readonly #elector: StatusSource;
  readonly #startedAtMs: number;
  #closed = false;

  constructor(elector: StatusSource, startedAtMs: number) {
    this.#elector = elector;
    this.#startedAtMs = startedAtMs;
  }

  /** Reports the node as closed from now on, even if a stalled disk keeps its elector from closing. */
  close(): void {
    this.#closed = true;
  }

  get isClosed(): boolean {
    return this.#closed;
  }

  isLeader(at: Instant): boolean {
    return !this.isWithheld && this.#leaseLeftMs(at) > 0;
  }

  state(at: Instant): State {
    if (this.#closed) return 'CLOSED';
    const { state } = this.#elector;
    return this.isWithheld || (state === 'LEADER' && !this.isLeader(at)) ? 'FOLLOWER' : state;
  }

  leader(at: Instant): NodeId | undefined {
    const { leader, settings } = this.#elector;
    return this.#closed || this.isWithheld || (leader === settings.id && !this.isLeader(at)) ? undefined : leader;
  }

  status(at: Instant, { work, errors, delay, measured, location }: NodeActivity): NodeStatus {
    const { settings, term, votedFor, heir, incarnation } = this.#elector;
    const { id, membership, priority, observer, interop, timings } = settings;
    const isLeader = this.isLeader(at);
    return {
      id,
      cluster: membership.name,
      voters: membership.voters,
      size: membership.size,
      state: this.state(at),
      term,
      vote: votedFor,
      leader: this.leader(at),
      isLeader,
      leaseLeftMs: isLeader ? this.#leaseLeftMs(at) : 0,
      work,
      heir,
      priority,
      observer,
      interop,
      incarnation,
      host: location.host,
      pid: location.pid,
      version: VERSION,
      uptimeMs: at.nowMs - this.#startedAtMs,
      eventLoopDelayMs: delay.latestMs,
      longestEventLoopDelayMs: delay.longestMs,
      timings,
      measured,
      tuning: judgeTimings(measured, timings),
      errors,
    };
  }

  #leaseLeftMs(at: Instant): number {
    const { lease } = this.#elector;
    return lease === undefined ? 0 : leaseLeftMs(lease, at);
  }
}

import type { Instant } from '../../base/instants.js';
import { leaseLeftMs } from '../../base/lease.js';
import type { ProcessLocation } from '../../base/messages.js';
import type { NodeId } from '../../base/names.js';
import type { State } from '../../base/states.js';
import type { Elector } from '../../core/election/elector.js';
import { judgeTimings } from '../../core/tuning/advise-timings.js';
import type { Measured } from '../../core/tuning/measured.js';
import { VERSION } from '../../version.js';
import type { NodeStatus } from './status.js';

/** The parts of a node's status that the elector does not know. */
export interface NodeActivity {
  readonly work: NodeStatus['work'];
  readonly errors: NodeStatus['errors'];
  readonly delay: { readonly latestMs: number; readonly longestMs: number };
  readonly measured: Measured;
  readonly location: ProcessLocation;
}

/** The part of an elector that a {@link StatusView} reads. A node in another thread shares the same facts. */
export type StatusSource = Pick<
  Elector,
  'settings' | 'incarnation' | 'term' | 'votedFor' | 'state' | 'leader' | 'heir' | 'lease'
>;

/**
 * Computes the state of a node at an instant. It goes by the clock and the end of the lease, and not by the last event
 * (rule 8, lease).
 */
export class StatusView {
  readonly #elector: StatusSource;
  readonly #startedAtMs: number;
  #closed = false;

  constructor(elector: StatusSource, startedAtMs: number) {
    this.#elector = elector;
    this.#startedAtMs = startedAtMs;
  }

  /** Shows the node as closed from now on. Its elector may not know, if a disk hangs. */
  close(): void {
    this.#closed = true;
  }

  get isClosed(): boolean {
    return this.#closed;
  }

  isLeader(at: Instant): boolean {
    return this.#leaseLeftMs(at) > 0;
  }

  state(at: Instant): State {
    if (this.#closed) return 'CLOSED';
    const { state } = this.#elector;
    return state === 'LEADER' && !this.isLeader(at) ? 'FOLLOWER' : state;
  }

  leader(at: Instant): NodeId | undefined {
    const { leader, settings } = this.#elector;
    return this.#closed || (leader === settings.id && !this.isLeader(at)) ? undefined : leader;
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
      errors: withDeprecatedCodes(errors),
    };
  }

  #leaseLeftMs(at: Instant): number {
    const { lease } = this.#elector;
    return lease === undefined ? 0 : leaseLeftMs(lease, at);
  }
}

/**
 * Makes the count of `LOG_WRITE_HANGS` readable under its deprecated name too. The alias is not enumerable, so metrics,
 * JSON and sums count each error once.
 */
function withDeprecatedCodes(errors: NodeStatus['errors']): NodeStatus['errors'] {
  const value = errors.LOG_WRITE_HANGS;
  return value === undefined ? errors : Object.defineProperty({ ...errors }, 'INPUT_OVERFLOW', { value });
}

import type { NodeId } from '../../../base/names.ts';
import type { ElectionName } from '../ids.ts';
import { MAX_CLAIMS, type VoterEpoch } from '../messages.ts';
import type { Participation } from './participation.ts';
import type { VoterLinks } from './voter-links.ts';

/** Above this many left elections, silent voters are suspended. It leaves most of a heartbeat to other claims. */
const MAX_LEFT = MAX_CLAIMS / 4;

/**
 * Bounds the left elections that a member keeps while a voter is silent (rule P11, limits).
 *
 * They cannot simply be dropped. The voter may still receive heartbeats, which would renew its grants forever (rule P6,
 * both sides know the same). So the member suspends the voter: its heartbeats omit that voter's epoch, which makes it
 * ignore their claims. The voter can then know only the elections that the member had at that moment. Their leaves are
 * kept until it responds, and later elections need no acknowledgement from it.
 */
export class SuspendedVoters {
  readonly #voters: VoterLinks;
  /** The elections that each suspended voter may know. */
  readonly #suspended = new Map<NodeId, ReadonlySet<ElectionName>>();
  /** The voters that have not responded since the last check that found too many left elections. */
  readonly #silent = new Set<NodeId>();
  #checkMs = Number.NEGATIVE_INFINITY;

  constructor(voters: VoterLinks) {
    this.#voters = voters;
  }

  has(voter: NodeId): boolean {
    return this.#suspended.has(voter);
  }

  /** The epochs for the next heartbeat. */
  epochs(): readonly VoterEpoch[] {
    const epochs = this.#voters.epochs();
    return this.#suspended.size === 0 ? epochs : epochs.filter(({ voter }) => !this.has(voter));
  }

  /** Whether a suspended voter may hold an earlier claim for this election. */
  isOwed({ election, acknowledgedBy }: Participation): boolean {
    for (const [voter, elections] of this.#suspended) {
      if (elections.has(election) && !acknowledgedBy.has(voter)) return true;
    }
    return false;
  }

  /** Records a response. Returns whether it has ended a suspension. */
  resume(voter: NodeId): boolean {
    this.#silent.delete(voter);
    return this.#suspended.delete(voter);
  }

  /**
   * Called before each heartbeat, and acts at most once per `promiseMs`. If there are too many left elections, it
   * suspends the voters that have been silent since the last check, and returns those elections.
   */
  check(participations: ReadonlyMap<ElectionName, Participation>, nowMs: number): readonly Participation[] {
    if (participations.size <= MAX_LEFT || nowMs < this.#checkMs) return [];
    this.#checkMs = nowMs + this.#voters.pace.promiseMs;
    for (const voter of this.#silent) if (this.#voters.link(voter) === undefined) this.resume(voter);
    const left: Participation[] = [];
    for (const participation of participations.values()) if (!participation.isWanted) left.push(participation);
    if (left.length <= MAX_LEFT) return [];
    for (const { voter } of this.epochs()) {
      if (this.#silent.has(voter)) this.#suspended.set(voter, new Set(participations.keys()));
      else this.#silent.add(voter);
    }
    return left;
  }
}

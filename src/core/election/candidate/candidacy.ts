import type { Instant } from '../../../base/instants.js';
import type { PreVoteRequest, VoteRequest } from '../../../base/messages.js';
import type { NodeId } from '../../../base/names.js';
import type { VoteTally } from './vote-tally.js';

/** The most hints that one round follows. */
const MOST_HINTS = 16;

export interface CandidacyStart {
  readonly request: PreVoteRequest | VoteRequest;
  readonly tally: VoteTally;
  readonly began: Instant;
  /** The time for which answers count, from `began` on. */
  readonly lastsMs: number;
  /** The length of a lease. It would count from `began`. */
  readonly leaseMs: number;
}

/** One question for votes or pre-votes, and the answers to it so far. */
export class Candidacy {
  /** The question. It is repeated unchanged (rule 6, pre-vote). */
  readonly request: PreVoteRequest | VoteRequest;
  readonly tally: VoteTally;
  /** The voters whose votes are promises too (rule 8, lease). */
  readonly standing = new Set<NodeId>();
  /** End of the lease that a quorum of such promises makes, by both clocks. It counts from the first question. */
  readonly leaseEndMs: number;
  readonly leaseEndWallMs: number;
  /** The time of the last repetition, by the monotonic clock. */
  askedAtMs: number;
  readonly #endsAtMs: number;
  readonly #endsAtWallMs: number;
  #hints = 0;

  constructor({ request, tally, began, lastsMs, leaseMs }: CandidacyStart) {
    this.request = request;
    this.tally = tally;
    this.leaseEndMs = began.nowMs + leaseMs;
    this.leaseEndWallMs = began.wallMs + leaseMs;
    this.askedAtMs = began.nowMs;
    tally.grant(request.candidate);
    this.#endsAtMs = began.nowMs + lastsMs;
    this.#endsAtWallMs = began.wallMs + lastsMs;
  }

  /**
   * Tells whether answers come too late to count, by either clock. An old pre-vote says nothing about the present. An
   * old vote may be of a voter that has lost its log since, and votes again (rule 7, stickiness).
   */
  isOver({ nowMs, wallMs }: Instant): boolean {
    return nowMs >= this.#endsAtMs || wallMs >= this.#endsAtWallMs;
  }

  /**
   * Counts a hint of a refusal, and tells whether it can still bring the next request forward. The number is bounded:
   * otherwise a voter that always says "ask again at once" would be asked without end.
   */
  takeHint(): boolean {
    this.#hints += 1;
    return this.#hints <= MOST_HINTS;
  }
}

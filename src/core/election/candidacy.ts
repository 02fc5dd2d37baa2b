import type { Instant } from '../../base/instants.js';
import type { PreVoteRequest, VoteRequest } from '../../base/messages.js';
import type { NodeId } from '../../base/names.js';
import type { Electorate } from '../membership/electorate.js';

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

/** The result of a vote so far. */
export type VoteResult = 'won' | 'lost' | 'pending';

/**
 * Collects the answers to one question for votes or pre-votes. It keeps a set of voters, so an answer that arrives twice
 * counts once (rule 2). Anonymous grants exist in interop mode only (rule 15).
 */
export class VoteTally {
  protected readonly granted = new Set<string>();
  protected readonly refused = new Set<string>();
  protected anonymous = 0;
  protected readonly electorate: Electorate;

  /** @param electorate the voters whose answers count. No more answers are remembered than there are voters. */
  constructor(electorate: Electorate) {
    this.electorate = electorate;
  }

  grant(voter: string): void {
    if (this.granted.size >= this.electorate.size) return;
    this.granted.add(voter);
    this.refused.delete(voter);
  }

  /** Counts a grant of a Go peer, which names nobody. Each peer answers once, since a request is sent once a term. */
  grantAnonymously(): void {
    if (this.anonymous < this.electorate.size) this.anonymous += 1;
  }

  /** Counts a refusal. A grant of the same voter stays: votes are never taken back. */
  refuse(voter: string): void {
    if (this.granted.has(voter) || this.refused.size >= this.electorate.size) return;
    this.refused.add(voter);
  }

  get grants(): number {
    return this.granted.size + this.anonymous;
  }

  outcome(): VoteResult {
    if (this.electorate.isQuorum([...this.granted], this.anonymous)) return 'won';
    return this.electorate.isQuorumWithout([...this.refused]) ? 'pending' : 'lost';
  }
}

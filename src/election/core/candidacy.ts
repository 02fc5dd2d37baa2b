import type { Instant } from '../../base/instants.ts';
import type { PreVoteRequest, VoteRequest, VoteResponse } from '../../base/messages.ts';
import type { NodeId } from '../../base/names.ts';
import type { Electorate } from './electorate.ts';

/** How many retry hints one round follows at most. */
const MAX_HINTS = 16;

export interface CandidacyOptions {
  readonly request: PreVoteRequest | VoteRequest;
  readonly tally: VoteTally;
  readonly began: Instant;
  /** How long responses count, from `began`. */
  readonly lastsMs: number;
  /** The lease duration, counted from `began`. */
  readonly leaseMs: number;
  /** The round that this one continues: the pre-vote that was won, or a vote round of the same term. */
  readonly previous?: Candidacy | undefined;
}

/** One vote or pre-vote round, and the responses to it so far. */
export class Candidacy {
  /** Retries resend this request unchanged (rule 6, pre-vote). */
  readonly request: PreVoteRequest | VoteRequest;
  readonly tally: VoteTally;
  /** The voters that granted a lease with their vote (rule 8, lease). */
  readonly grantors = new Set<NodeId>();
  /** When the lease from a quorum of such grants would expire, by both clocks. It counts from the first request. */
  readonly leaseEndMs: number;
  readonly leaseEndWallMs: number;
  /** Until when a round that times out is followed by another in the same term (rule 5, slow writes). */
  repeatsUntilMs: number;
  /** When the request was last sent, by the monotonic clock. */
  requestedAtMs: number;
  readonly #endsAtMs: number;
  readonly #endsAtWallMs: number;
  /** The voters that have granted the pre-vote for this term. Shared by all rounds that follow it. */
  readonly #expected: Set<NodeId>;
  #hints = 0;

  constructor({ request, tally, began, lastsMs, leaseMs, previous }: CandidacyOptions) {
    this.request = request;
    this.tally = tally;
    this.#expected = previous === undefined ? new Set() : previous.#expected;
    this.repeatsUntilMs = previous?.repeatsUntilMs ?? began.nowMs;
    this.leaseEndMs = began.nowMs + leaseMs;
    this.leaseEndWallMs = began.wallMs + leaseMs;
    this.requestedAtMs = began.nowMs;
    tally.grant(request.candidate);
    this.#endsAtMs = began.nowMs + lastsMs;
    this.#endsAtWallMs = began.wallMs + lastsMs;
  }

  /**
   * Whether responses are too late to count, by either clock. An old pre-vote says nothing about the present. An old
   * vote may come from a voter that has since lost its vote file and votes again (rule 7, stickiness).
   */
  isOver({ nowMs, wallMs }: Instant): boolean {
    return nowMs >= this.#endsAtMs || wallMs >= this.#endsAtWallMs;
  }

  expectVote({ term, voter }: VoteResponse): void {
    const hasRoom = this.#expected.size < this.tally.size;
    if (term === this.request.term && voter !== undefined && hasRoom) this.#expected.add(voter);
  }

  /**
   * Whether votes that are still being written could win this round. After a rejection, a rival may have split the
   * vote, and a silent voter may well be dead, so only those that have granted the pre-vote are awaited.
   */
  get awaitsVotes(): boolean {
    return !this.tally.hasRejections || [...this.#expected].some((voter) => !this.tally.has(voter));
  }

  /**
   * Counts a rejection's retry hint, and returns whether it may still bring the next request forward. Without the
   * bound, a voter that always says "retry now" would be asked endlessly.
   */
  takeHint(): boolean {
    this.#hints += 1;
    return this.#hints <= MAX_HINTS;
  }
}

export type VoteResult = 'won' | 'lost' | 'pending';

/**
 * Counts the responses of one round. It keeps sets of voters, so a duplicate response counts once (rule 2). Anonymous
 * grants exist only in interop mode (rule 15).
 */
export class VoteTally {
  protected readonly granted = new Set<string>();
  protected readonly rejected = new Set<string>();
  protected anonymous = 0;
  protected readonly electorate: Electorate;

  /** @param electorate the voters whose responses count. Its size bounds the number of responses kept. */
  constructor(electorate: Electorate) {
    this.electorate = electorate;
  }

  grant(voter: string): void {
    if (this.granted.size >= this.electorate.size) return;
    this.granted.add(voter);
    this.rejected.delete(voter);
  }

  /** Counts a Go peer's anonymous grant. Each peer responds once, because interop mode sends one request per term. */
  grantAnonymously(): void {
    if (this.anonymous < this.electorate.size) this.anonymous += 1;
  }

  /** Counts a rejection, unless the voter has already granted its vote: votes are never revoked. */
  reject(voter: string): void {
    if (this.granted.has(voter) || this.rejected.size >= this.electorate.size) return;
    this.rejected.add(voter);
  }

  /** The number of voters. */
  get size(): number {
    return this.electorate.size;
  }

  get hasRejections(): boolean {
    return this.rejected.size > 0;
  }

  has(voter: string): boolean {
    return this.granted.has(voter) || this.rejected.has(voter);
  }

  get grants(): number {
    return this.granted.size + this.anonymous;
  }

  outcome(): VoteResult {
    if (this.electorate.isQuorum([...this.granted], this.anonymous)) return 'won';
    return this.electorate.isQuorumWithout([...this.rejected]) ? 'pending' : 'lost';
  }
}

import type { Instant } from '../../base/instants.js';
import type { PreVoteRequest, VoteRefusal, VoteRequest, VoteResponse } from '../../base/messages.js';
import type { ElectionState } from './election-state.js';
import type { LeaderDuties } from './leader-role.js';

/** The answer to a request for a vote or a pre-vote. */
type Verdict = Pick<VoteResponse, 'granted'> & Partial<Pick<VoteResponse, 'retryAfterMs' | 'standsBy'>>;

/** The duties of every voter, whatever its role: it gives its vote, or refuses it (rules 1, 6 and 7). */
export class VoterDuties {
  readonly state: ElectionState;
  readonly #leader: LeaderDuties;

  constructor(state: ElectionState, leader: LeaderDuties) {
    this.state = state;
    this.#leader = leader;
  }

  /**
   * The reason for which a request of one of this cluster's voters is refused at this instant; `undefined` when it is
   * granted. Votes and traces both use this function, so the reported reason is the real one.
   */
  refusalOf(request: VoteRequest | PreVoteRequest, grantVote: boolean, at: Instant): VoteRefusal | undefined {
    const { voterState, leading, settings, isInDoubt } = this.state;
    if (isInDoubt) return 'inDoubt';
    if (leading && this.#leader.leaseHolds(at) && !settings.interop) return 'leads';
    if (voterState.refusedForMs(request, at.nowMs) > 0) return 'promised';
    if (request.term < voterState.term) return 'oldTerm';
    if (request.term < voterState.leastTerm) return 'newLog';
    if (!this.couldVoteFor(request)) return 'votedForOther';
    return grantVote ? undefined : 'position';
  }

  /**
   * Answers whether this voter would vote for a candidate (rule 6, pre-vote). Changes nothing, on the disk or here, so
   * a node that asks in vain disturbs nobody. Plain graft has no such question.
   */
  onPreVoteRequest(request: PreVoteRequest, grantVote: boolean, at: Instant): void {
    const { settings, voterState } = this.state;
    if (settings.observer || settings.interop) return;
    const granted = this.refusalOf(request, grantVote, at) === undefined;
    this.#answer(request, { granted, retryAfterMs: voterState.refusedForMs(request, at.nowMs) });
  }

  /**
   * Gives this voter's one vote of a term, or refuses it (rule 1, term and vote).
   *
   * A voter that has promised to stand by a leader refuses without taking over the candidate's newer term (rule 7,
   * stickiness). Otherwise a node that was cut off could depose a healthy leader when it comes back. Without such a
   * promise this voter takes the newer term over, even if it then refuses its vote.
   */
  onVoteRequest(request: VoteRequest, grantVote: boolean, at: Instant): void {
    const { state } = this;
    const { settings, voterState, campaignDelay } = state;
    if (settings.observer) return;
    const refusal = this.refusalOf(request, grantVote, at);
    if (refusal === 'inDoubt' || refusal === 'promised' || refusal === 'leads') {
      // In interop mode, remember that term: the candidate has voted for itself there, so this node could not win it.
      if (settings.interop) voterState.skipTerm(request.term);
      this.#answer(request, { granted: false, retryAfterMs: voterState.refusedForMs(request, at.nowMs) });
      return;
    }
    if (request.term > voterState.term) state.adoptTerm(request.term, at);
    if (refusal !== undefined) {
      this.#answer(request, { granted: false });
      return;
    }
    const standsBy = voterState.grantOf(request)?.standsBy ?? (request.standBy && this.standByCandidate(at));
    voterState.grant(request, standsBy);
    campaignDelay.forget();
    state.becomeFollower('votedForOther', at);
    this.#answer(request, { granted: true, standsBy });
  }

  /**
   * Makes the vote a promise too (rule 8, lease): no vote for anybody else for `electionTimeoutMinMs`, as after an
   * answer to a heartbeat. A repeated request does not prolong the promise, since the lease counts from the first one.
   *
   * A witness does not promise. Until heartbeats are answered, a leader can hand over only to voters that have
   * promised, and a witness never leads.
   *
   * @returns true when this voter promises.
   */
  standByCandidate({ nowMs }: Instant): boolean {
    const { settings, priority, voterState } = this.state;
    if (settings.interop || priority === 0 || !voterState.mayPromise(nowMs)) return false;
    voterState.standByLeader(nowMs);
    return true;
  }

  /**
   * Tells whether this voter has a vote left for `request`. It has none in a term whose leader it has heard. A request
   * in such a term is late, or comes from that very leader after it has lost its log. Such a leader would count its
   * heartbeats from 1 again, and would be taken for its former self (rule 7, stickiness).
   */
  couldVoteFor(request: VoteRequest | PreVoteRequest): boolean {
    const { voterState, termLeader } = this.state;
    if (request.term === voterState.term && termLeader !== undefined) return false;
    return voterState.couldVoteFor(request);
  }

  #answer(request: VoteRequest | PreVoteRequest, { granted, retryAfterMs = 0, standsBy = false }: Verdict): void {
    const { settings, voterState, incarnation, outbox } = this.state;
    outbox.send(request.candidate, {
      kind: 'voteResponse',
      preVote: request.kind === 'preVoteRequest',
      term: granted ? request.term : voterState.term,
      granted,
      standsBy,
      voter: settings.id,
      incarnation,
      round: request.round,
      retryAfterMs: granted || settings.interop ? 0 : Math.ceil(retryAfterMs),
      leastTerm: granted ? 0 : voterState.leastTerm,
    });
  }
}

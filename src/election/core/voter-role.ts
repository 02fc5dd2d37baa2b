import type { Instant } from '../../base/instants.ts';
import type { PreVoteRequest, Term, VoteRefusal, VoteRequest, VoteResponse } from '../../base/messages.ts';
import { DUE } from './effects.ts';
import type { ElectionState } from './election-state.ts';
import { grantDurationMs } from './grants.ts';
import type { LeaderRole } from './leader-role.ts';

/** The decision on a vote or pre-vote request. */
type Verdict = Pick<VoteResponse, 'granted'> & Partial<Pick<VoteResponse, 'retryAfterMs' | 'standsBy'>>;

/** Every voter, whatever its role, grants or rejects votes (rules 1, 6 and 7). */
export class VoterRole {
  readonly state: ElectionState;
  readonly #leader: LeaderRole;

  constructor(state: ElectionState, leader: LeaderRole) {
    this.state = state;
    this.#leader = leader;
  }

  /**
   * Why a voter's request would be rejected at this instant; `undefined` if it would be granted. Voting and tracing
   * both use this method, so the reported reason is the real one.
   */
  refusalOf(request: VoteRequest | PreVoteRequest, grantVote: boolean, at: Instant): VoteRefusal | undefined {
    const { voterState, leading, settings, isInDoubt } = this.state;
    if (isInDoubt) return 'inDoubt';
    if (leading && this.#leader.leaseHolds(at) && !settings.interop) return 'leads';
    if (voterState.blockedForMs(request, at.nowMs) > 0) return 'promised';
    if (request.term < voterState.term) return 'oldTerm';
    if (request.term < voterState.leastTerm) return 'newLog';
    if (!this.couldVoteFor(request)) return 'votedForOther';
    return grantVote ? undefined : 'position';
  }

  /**
   * Responds whether this voter would vote for the candidate (rule 6, pre-vote). Changes no state, so a hopeless
   * pre-vote disrupts nobody. Plain graft has no pre-vote.
   */
  onPreVoteRequest(request: PreVoteRequest, grantVote: boolean, at: Instant): void {
    const { settings, voterState } = this.state;
    if (settings.observer || settings.interop) return;
    const granted = this.refusalOf(request, grantVote, at) === undefined;
    this.#respond(request, { granted, retryAfterMs: voterState.blockedForMs(request, at.nowMs) }, at);
  }

  /**
   * Grants or rejects this voter's one vote of a term (rule 1, term and vote).
   *
   * A voter that has granted a lease rejects without adopting the candidate's term (rule 7, stickiness). Otherwise a
   * node returning from a partition could depose a healthy leader. Without such a grant, it adopts the newer term even
   * if it then rejects the request.
   */
  onVoteRequest(request: VoteRequest, grantVote: boolean, at: Instant): void {
    const { state } = this;
    const { settings, voterState, campaignDelay } = state;
    if (settings.observer) return;
    const refusal = this.refusalOf(request, grantVote, at);
    if (refusal === 'inDoubt' || refusal === 'promised' || refusal === 'leads') {
      // In interop mode, remember that term: the candidate has voted for itself there, so this node could not win it.
      if (settings.interop) voterState.skipTerm(request.term);
      this.#respond(request, { granted: false, retryAfterMs: voterState.blockedForMs(request, at.nowMs) }, at);
      return;
    }
    if (refusal === 'position' && voterState.isReleasedBy(request)) this.onRejectedSuccessor(request, at);
    if (request.term > voterState.term) state.adoptTerm(request.term, at);
    if (refusal !== undefined) {
      this.#respond(request, { granted: false }, at);
      return;
    }
    const standsBy = voterState.grantOf(request)?.standsBy ?? (request.standBy && this.grantLeaseWithVote(at));
    voterState.grant(request, standsBy);
    campaignDelay.forget();
    state.becomeFollower('votedForOther', at);
    this.#respond(request, { granted: true, standsBy }, at);
  }

  /**
   * The application rejects the target of a transfer (rule 9, leadership transfer). Its request still proves that the
   * leader has stepped down, so this voter ends its lease grant and starts a pre-vote without the election timeout.
   *
   * The target may yet win with other votes. Those voters keep their grants, so the pre-vote then fails. A campaign
   * without a pre-vote would depose the winner. Replicas need none of this, since their leader waits until the target
   * has caught up.
   */
  onRejectedSuccessor({ candidate }: VoteRequest, { nowMs }: Instant): void {
    const { voterState, deadlines, electorate, rng, role, seats, settings, termLeader } = this.state;
    if (seats !== undefined) return;
    voterState.releaseGrant();
    const isOutgoingLeader = termLeader === settings.id;
    if (role !== 'follower' || isOutgoingLeader || !settings.preVote) return;
    // The rejecting voters all get here at once. They go in the order of their ids, each with time for one retry, so
    // that they rarely split the vote. Without a voter list, the order is random.
    const ahead = electorate.voters?.filter((id) => id < settings.id && id !== candidate && id !== termLeader);
    const rank = ahead?.length ?? rng.next() * Math.max(0, electorate.size - 3);
    const startMs = nowMs + rank * 2 * settings.timings.requestIntervalMs;
    deadlines.set(DUE.election, Math.min(startMs, deadlines.at(DUE.election)));
  }

  /**
   * Grants a lease with the vote (rule 8, lease): no vote for anybody else for `electionTimeoutMinMs`, as after a
   * heartbeat response. A retried request does not extend the grant, because the lease counts from the first request.
   *
   * A witness grants none. Until heartbeats are acknowledged, a leader can transfer only to voters that granted a
   * lease, and a witness never leads.
   *
   * @returns whether a lease was granted.
   */
  grantLeaseWithVote({ nowMs }: Instant): boolean {
    const { settings, priority, voterState } = this.state;
    if (settings.interop || priority === 0 || !voterState.mayGrantLease(nowMs)) return false;
    voterState.grantLease(nowMs);
    return true;
  }

  /**
   * Whether this voter has a vote left for `request`. It has none in a term whose leader it has seen. Such a request is
   * either late, or comes from that same leader after it lost its vote file. That leader would number its heartbeats
   * from 1 again and be mistaken for its former self (rule 7, stickiness).
   */
  couldVoteFor(request: VoteRequest | PreVoteRequest): boolean {
    const { voterState, termLeader } = this.state;
    if (request.term === voterState.term && termLeader !== undefined) return false;
    return voterState.couldVoteFor(request);
  }

  /**
   * The term that a rejection names. One that waits for a slow write names none above the candidate's own. It could
   * overtake the vote request of that newer term, and the candidate would write first the term and then its vote.
   */
  termOfRejection({ kind, term }: VoteRequest | PreVoteRequest, { nowMs }: Instant): Term {
    const { settings, voterState } = this.state;
    if (!settings.preVote || !voterState.isWriting || this.state.slowWriteMs(nowMs) === 0) return voterState.term;
    return Math.min(voterState.term, kind === 'preVoteRequest' ? Math.max(0, term - 1) : term);
  }

  #respond(request: VoteRequest | PreVoteRequest, verdict: Verdict, at: Instant): void {
    const { settings, voterState, incarnation, outbox } = this.state;
    const { granted, retryAfterMs = 0, standsBy = false } = verdict;
    outbox.send(request.candidate, {
      kind: 'voteResponse',
      preVote: request.kind === 'preVoteRequest',
      term: granted ? request.term : this.termOfRejection(request, at),
      granted,
      standsBy,
      ...(standsBy && { grantMs: grantDurationMs(settings.timings) }),
      voter: settings.id,
      incarnation,
      round: request.round,
      retryAfterMs: granted || settings.interop ? 0 : Math.ceil(retryAfterMs),
      leastTerm: granted ? 0 : voterState.leastTerm,
    });
  }
}

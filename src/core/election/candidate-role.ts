import type { Instant } from '../../base/instants.js';
import type { PreVoteRequest, VoteRequest, VoteResponse } from '../../base/messages.js';
import type { ChangeReason } from '../../base/states.js';
import { Candidacy } from './candidacy.js';
import { DUE } from './effects.js';
import type { ElectionState } from './election-state.js';
import type { InputContext } from './inputs.js';
import type { LeaderDuties } from './leader-role.js';

/** The duties of a candidate, and of a pre-candidate: it asks for votes and counts them (rules 2, 5 and 6). */
export class CandidateDuties {
  readonly state: ElectionState;
  readonly #leader: LeaderDuties;

  constructor(state: ElectionState, leader: LeaderDuties) {
    this.state = state;
    this.#leader = leader;
  }

  /** Stands for election, if this node may: no leader was heard in time, or somebody asks for it. */
  stand(reason: ChangeReason, at: InputContext): void {
    const { state } = this;
    const { voterState, settings } = state;
    if (state.role === 'leader') {
      // It won the vote but has no lease: give up, so that another node can try.
      if (!state.leading) state.loseLeadership(reason, at);
      return;
    }
    if (!this.mayStand()) {
      if (voterState.term >= Number.MAX_SAFE_INTEGER) {
        const text = `term ${voterState.term} is the last one: this cluster can elect nobody again`;
        state.outbox.report('TERM_EXHAUSTED', text);
      }
      state.becomeFollower(reason, at);
      state.isLed = false;
    } else if (settings.preVote || state.hasSurplusVoters) {
      this.#becomePreCandidate(reason, at.nowMs, at);
    } else if (voterState.isFree(at.nowMs) && at.position !== 'unknown' && !voterState.isWriting) {
      this.campaign({ transfer: false }, reason, at);
    } else {
      state.deadlines.set(DUE.election, Math.max(voterState.freeAtMs, at.nowMs) + state.requestDelayMs());
    }
  }

  /** Tells whether this node may ask for votes at all. */
  mayStand(): boolean {
    const { voterState, hasSurplusVoters, priority, settings, duplicateId } = this.state;
    if (settings.observer || priority === 0 || duplicateId.present) return false;
    if (voterState.term >= Number.MAX_SAFE_INTEGER) return false;
    // Pre-votes are asked even if there are too many voters, so that this goes on being noticed. They lead to
    // nothing. Plain graft has no pre-votes (rule 15, interop mode).
    return !hasSurplusVoters || !settings.interop;
  }

  /**
   * Begins a new term with its own vote in it, and asks everybody for theirs (diss. 3.4). Does nothing while the
   * application cannot tell its position (rule 13).
   */
  campaign({ transfer }: { readonly transfer: boolean }, reason: ChangeReason, at: InputContext): void {
    const { state } = this;
    const { voterState, deadlines, settings } = state;
    const { position } = at;
    if (position === 'unknown') return;
    // A node with a new log gets here only after its wait. Note that now, so that it is saved together with the vote
    // and needs no write later.
    if (voterState.isNew) voterState.settle();
    deadlines.clear(DUE.settle);
    const transferTerm = transfer ? voterState.term : 0;
    state.enterTerm(voterState.nextTerm);
    voterState.cast(settings.id);
    state.role = 'candidate';
    state.reason = reason;
    state.round += 1;
    const request: VoteRequest = {
      kind: 'voteRequest',
      term: voterState.term,
      candidate: settings.id,
      position,
      transferTerm,
      standBy: this.asksToStandBy(transfer),
      incarnation: state.incarnation,
      round: state.round,
    };
    const lastsMs = this.candidacyMs();
    state.candidacy = this.#newCandidacy(request, lastsMs, at);
    state.outbox.broadcast(request);
    deadlines.set(DUE.election, at.nowMs + lastsMs);
    if (settings.interop) deadlines.clear(DUE.request);
    else deadlines.set(DUE.request, at.nowMs + state.requestDelayMs());
  }

  /** Asks for votes or pre-votes, for the first time or again (rule 6, pre-vote). */
  ask(at: InputContext): void {
    const { state } = this;
    if (state.role === 'preCandidate') {
      if (state.candidacy?.isOver(at) ?? true) state.candidacy = this.#newPreVote(at);
      if (state.candidacy === undefined) state.deadlines.set(DUE.request, at.nowMs + state.requestDelayMs());
    } else if (state.role !== 'candidate' || state.settings.interop) {
      return;
    }
    if (state.candidacy === undefined) return;
    state.candidacy.askedAtMs = at.nowMs;
    state.outbox.broadcast(state.candidacy.request);
    state.deadlines.set(DUE.request, this.#askAgainAtMs(at.nowMs));
    this.#countPreVotes(at);
  }

  /** Goes on with what had to wait for a write. In a cluster of one voter, its own vote is all that there is. */
  onPersisted(at: InputContext): void {
    if (this.state.role === 'candidate') this.#countVotes(at);
    else this.#countPreVotes(at);
  }

  onVoteResponse(response: VoteResponse, at: InputContext): void {
    if (response.granted) this.onGrant(response, at);
    else this.#onRefusal(response, at);
  }

  /** Counts a grant if it answers the present question (rules 2 and 6). */
  onGrant(response: VoteResponse, at: InputContext): void {
    const { candidacy } = this.state;
    if (candidacy === undefined || response.preVote !== (candidacy.request.kind === 'preVoteRequest')) return;
    if (response.term !== candidacy.request.term || candidacy.isOver(at)) return;
    if (response.voter === undefined) {
      candidacy.tally.grantAnonymously();
    } else {
      if (response.round !== candidacy.request.round) return;
      candidacy.tally.grant(response.voter);
      if (response.standsBy) candidacy.standing.add(response.voter);
    }
    if (response.preVote) this.#countPreVotes(at);
    else this.#countVotes(at);
  }

  /**
   * Tells whether to ask for votes that are promises too (rule 8, lease). This node does so only if it expects no
   * rival: voters that have promised themselves to a candidate that loses elect nobody else for `electionTimeoutMinMs`.
   * Plain graft has no such votes.
   */
  asksToStandBy(transfer: boolean): boolean {
    const { settings, campaignDelay } = this.state;
    return !settings.interop && (transfer || campaignDelay.isOwn);
  }

  /**
   * The length of a candidacy: a random election timeout (rule 5), shortened for clock drift. A voter that voted for
   * this candidate and then lost its log may vote again after `electionTimeoutMaxMs` (rule 7, stickiness). This
   * candidacy is over by then.
   */
  candidacyMs(): number {
    const { timings, leaseMs } = this.state.settings;
    return (this.state.randomTimeoutMs() * leaseMs) / timings.electionTimeoutMinMs;
  }

  #becomePreCandidate(reason: ChangeReason, askAtMs: number, at: InputContext): void {
    const { state } = this;
    const { deadlines } = state;
    state.role = 'preCandidate';
    state.reason = reason;
    state.isLed = false;
    state.candidacy = undefined;
    deadlines.clear(DUE.election);
    deadlines.set(DUE.request, askAtMs);
    if (askAtMs <= at.nowMs && deadlines.take(DUE.request, at.nowMs)) this.ask(at);
  }

  /** Makes a new question; undefined while the application cannot tell its position (rule 13). */
  #newPreVote(at: InputContext): Candidacy | undefined {
    const { state } = this;
    const { position } = at;
    if (position === 'unknown') return undefined;
    state.round += 1;
    const request: PreVoteRequest = {
      kind: 'preVoteRequest',
      term: state.voterState.nextTerm,
      candidate: state.settings.id,
      position,
      incarnation: state.incarnation,
      round: state.round,
    };
    return this.#newCandidacy(request, state.settings.timings.electionTimeoutMinMs, at);
  }

  #newCandidacy(request: PreVoteRequest | VoteRequest, lastsMs: number, began: Instant): Candidacy {
    const { memory, settings, electorate } = this.state;
    return new Candidacy({ request, tally: memory.tally(electorate), began, lastsMs, leaseMs: settings.leaseMs });
  }

  /**
   * Returns the time to ask again. An heir that asks before its own promise has ended only wants to learn when the
   * promises of the others end. So it asks once, and again when its own has ended.
   */
  #askAgainAtMs(nowMs: number): number {
    const { voterState, role, campaignDelay } = this.state;
    const isEarly = campaignDelay.isOwn && role === 'preCandidate' && !voterState.isFree(nowMs);
    return isEarly ? voterState.freeAtMs : nowMs + this.state.requestDelayMs();
  }

  /** Campaigns once a quorum would vote for this node, and it would itself. */
  #countPreVotes(at: InputContext): void {
    const { voterState, candidacy, deadlines, isInDoubt, role } = this.state;
    if (role !== 'preCandidate' || isInDoubt || candidacy?.tally.outcome() !== 'won') return;
    // A node whose disk hangs must not go from term to term.
    if (voterState.isWriting) return;
    if (voterState.isFree(at.nowMs)) {
      this.campaign({ transfer: false }, 'won', at);
      return;
    }
    if (voterState.freeAtMs < deadlines.at(DUE.request)) deadlines.set(DUE.request, voterState.freeAtMs);
  }

  #countVotes(at: InputContext): void {
    // Its own vote is among them, and counts once it is durable (rule 1).
    if (this.state.voterState.pendingWrite !== 0) return;
    const outcome = this.state.candidacy?.tally.outcome();
    if (outcome === 'won') this.#leader.begin(at);
    else if (outcome === 'lost' && this.state.settings.preVote) {
      this.#becomePreCandidate('lostElection', at.nowMs + this.#pauseAfterLossMs(), at);
    }
  }

  /**
   * Returns a random pause after a lost election, longer after each one lost in a row. Where messages take longer than
   * the request interval, the same candidates would otherwise split the vote again and again.
   */
  #pauseAfterLossMs(): number {
    const { state } = this;
    const { requestIntervalMs, electionTimeoutMinMs } = state.settings.timings;
    state.lossesInRow += 1;
    return state.rng.next() * Math.min(requestIntervalMs * 2 ** state.lossesInRow, electionTimeoutMinMs);
  }

  #onRefusal(response: VoteResponse, at: InputContext): void {
    const { state } = this;
    const { voterState, candidacy, role, settings } = state;
    if (response.term > voterState.term) {
      // This node is behind: it takes the term over and, if it was asking, asks about the one after it (rule 6).
      const asking = role === 'preCandidate' || role === 'candidate';
      state.adoptTerm(response.term, at);
      if (asking && settings.preVote && this.mayStand()) {
        this.#becomePreCandidate('newerTerm', at.nowMs + state.requestDelayMs(), at);
      }
      return;
    }
    if (candidacy === undefined || response.round !== candidacy.request.round || response.voter === undefined) return;
    if (response.leastTerm > candidacy.request.term) {
      // That voter's log is new, and it votes in later terms alone. A campaign that can do without it goes on.
      voterState.skipTerm(response.leastTerm - 1);
      if (role === 'preCandidate') {
        state.candidacy = undefined;
        return;
      }
    }
    if (response.retryAfterMs > 0) {
      this.#followHint(response.retryAfterMs, candidacy, at);
    } else if (role === 'candidate' && response.term === voterState.term) {
      candidacy.tally.refuse(response.voter);
      this.#countVotes(at);
    }
  }

  /**
   * Asks again when the voter that refused is free (rule 7, stickiness). The heir's question should arrive at that very
   * instant. The voter counted the wait from the arrival of the last pre-vote request, so the heir counts it from when
   * it sent that. A vote request leaves only once the vote is on the disk, so there the wait counts from now. Other
   * candidates add a random delay, so that they seldom split the vote.
   */
  #followHint(retryAfterMs: number, candidacy: Candidacy, { nowMs }: Instant): void {
    const { deadlines, role, campaignDelay } = this.state;
    const sentAtMs = role === 'preCandidate' ? candidacy.askedAtMs : nowMs;
    const askAtMs = campaignDelay.isOwn
      ? Math.max(nowMs, sentAtMs + retryAfterMs)
      : nowMs + retryAfterMs + this.state.requestDelayMs();
    if (askAtMs < deadlines.at(DUE.request) && candidacy.takeHint()) deadlines.set(DUE.request, askAtMs);
  }
}

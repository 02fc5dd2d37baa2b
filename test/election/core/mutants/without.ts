import type { Instant } from '../../../../src/base/instants.js';
import type { LeaseEnd } from '../../../../src/base/lease.js';
import type {
  HeartbeatResponse,
  PreVoteRequest,
  Term,
  VoteRequest,
  VoteResponse,
} from '../../../../src/base/messages.js';
import type { NodeId } from '../../../../src/base/names.js';
import type { ChangeReason } from '../../../../src/base/states.js';
import type { Candidacy } from '../../../../src/election/core/candidacy.js';
import { VoteTally } from '../../../../src/election/core/candidacy.js';
import { CandidateRole } from '../../../../src/election/core/candidate-role.js';
import type { Outcome } from '../../../../src/election/core/effects.js';
import type { ElectionState } from '../../../../src/election/core/election-state.js';
import {
  ELECTOR_PARTS,
  Elector,
  type ElectorOptions,
  type ElectorParts,
} from '../../../../src/election/core/elector.js';
import type { Electorate } from '../../../../src/election/core/electorate.js';
import type { ResponseResult } from '../../../../src/election/core/follower-progress.js';
import { FollowerRole } from '../../../../src/election/core/follower-role.js';
import type { Input } from '../../../../src/election/core/inputs.js';
import { LeaderRole } from '../../../../src/election/core/leader-role.js';
import { LeaderState } from '../../../../src/election/core/leader-state.js';
import type { Settings } from '../../../../src/election/core/options.js';
import { SenderCheck } from '../../../../src/election/core/sender-check.js';
import { DuplicateId, SurplusVoters } from '../../../../src/election/core/voter-conflicts.js';
import { VoterRole } from '../../../../src/election/core/voter-role.js';
import { VoterState } from '../../../../src/election/core/voter-state.js';

// Electors with one protection taken away each. Everything else is the real thing.

/** An elector of which some parts are others. */
export function electorWith(parts: Partial<ElectorParts>): new (start: ElectorOptions) => Elector {
  const all = Object.freeze({ ...ELECTOR_PARTS, ...parts });
  return class extends Elector {
    constructor(start: ElectorOptions) {
      super(start, all);
    }
  };
}

/** A voter state that stands by no leader. */
class UnstickyVoterState extends VoterState {
  override grantLease(): void {}
}

/** Rule 7: no stickiness. */
export const WithoutStickiness = electorWith({
  voterState: (settings, recovered) => new UnstickyVoterState(settings, recovered),
});

/** A voter state whose promise to a leader dies with that leader's term. */
class ForgetfulVoterState extends VoterState {
  override enterTerm(term: Term): void {
    super.enterTerm(term);
    this.stickyUntilMs = Number.NEGATIVE_INFINITY;
  }
}

/** A voter state whose promise to its leader can be taken back. */
class RevocableVoterState extends VoterState {
  revoke(): void {
    this.stickyUntilMs = Number.NEGATIVE_INFINITY;
  }
}

/** Rule 10: that a process is said to be gone is taken for proof: what was promised to it is void. */
export const WithHintsForProof = electorWith({
  voterState: (settings, recovered) => new RevocableVoterState(settings, recovered),
  follower: (state, candidate) => new CredulousFollower(state, candidate),
});

class CredulousFollower extends FollowerRole {
  override onPeerGone(id: NodeId, at: Instant): void {
    const { voterState, isLed, termLeader } = this.state;
    if (isLed && id === termLeader && voterState instanceof RevocableVoterState) voterState.revoke();
    super.onPeerGone(id, at);
  }
}

/** Rule 7: stickiness is forgotten when a newer term is entered. */
export const WithStickinessOfOneTerm = electorWith({
  voterState: (settings, recovered) => new ForgetfulVoterState(settings, recovered),
});

/** A voter state that waits for no former self. */
class UnwaryVoterState extends VoterState {
  override awaitFormerGrants(): number {
    return Number.NEGATIVE_INFINITY;
  }
}

/** Rule 7: no wait after a start. */
export const WithoutStartWait = electorWith({
  voterState: (settings, recovered) => new UnwaryVoterState(settings, recovered),
});

/** Rule 7: a new log waits as an old one does, electionTimeoutMin. */
export const WithoutNewLogWait = electorWith({
  voterState: (settings, recovered) => new VoterState(settings, { ...recovered, isNew: false }),
});

/** Rule 7: a new log votes in any term, also in one in which a lost log may have voted. */
export const WithVotesOfLostLogs = electorWith({
  voterState: (settings, recovered) => new VoterState({ ...settings, firstTerm: 1 }, recovered),
});

/** Rule 1: the vote does not survive a restart, the term does. */
export const WithVoteForgottenOnRestart = electorWith({
  voterState: (settings, recovered) => new VoterState(settings, { ...recovered, votedFor: undefined }),
});

/** A voter state that compares terms with >=: every request of the present term is one of a new term. */
class TermBlindVoterState extends VoterState {
  override couldVoteFor({ term }: VoteRequest | PreVoteRequest): boolean {
    return term >= this.term;
  }
}

/** Rule 1: one vote a request, not a term. */
export const WithTermsComparedLoosely = electorWith({
  voterState: (settings, recovered) => new TermBlindVoterState(settings, recovered),
});

/** Rule 7: a term whose leader was heard has votes left, for that leader. */
export const WithVotesForALedTerm = electorWith({ voter: (state, leader) => new VoterOfLedTerms(state, leader) });

class VoterOfLedTerms extends VoterRole {
  override couldVoteFor(request: VoteRequest | PreVoteRequest): boolean {
    return this.state.voterState.couldVoteFor(request);
  }
}

/**
 * Rule 1: a heartbeat of the same term clears the vote, as in nats-io/graft, which does not ask whether a term is led.
 */
export const WithVoteClearedByHeartbeat = electorWith({
  voter: (state, leader) => new VoterOfLedTerms(state, leader),
  follower: (state, candidate) => new ForgetfulFollower(state, candidate),
});

class ForgetfulFollower extends FollowerRole {
  override acceptLeader(at: Instant): void {
    this.state.voterState.enterTerm(this.state.voterState.term);
    super.acceptLeader(at);
  }
}

/** A leadership that knows how long a lease is. Not by a name that ends as the names of instants do. */
class MeasuredLeadership extends LeaderState {
  protected readonly leaseLength: number;

  constructor(settings: Settings, electorate: Electorate) {
    super(settings, electorate);
    this.leaseLength = settings.leaseMs;
  }
}

/** A leadership that counts the lease from when an answer came. */
class ReceiptLeadership extends MeasuredLeadership {
  override startLeaseFromVotes(won: Candidacy, nowMs: number): void {
    super.startLeaseFromVotes(won, nowMs);
    const lateMs = nowMs + this.leaseLength - won.leaseEndMs;
    this.leaseEndMs += lateMs;
    this.leaseEndWallMs += lateMs;
  }

  protected override extendLease(at: Instant): void {
    const before = this.quorumRound;
    super.extendLease(at);
    if (this.quorumRound === before) return;
    const lateMs = at.nowMs - this.rounds.sentAtMs(this.quorumRound);
    this.leaseEndMs += lateMs;
    this.leaseEndWallMs += lateMs;
  }
}

/** Rule 8: the lease is counted from receipt, not from sending. */
export const WithLeaseFromReceipt = electorWith({
  leaderState: (settings, electorate) => new ReceiptLeadership(settings, electorate),
});

/** Rules 7 and 8: votes are called promises, and are not kept. */
export const WithVotesNotStoodBy = electorWith({
  voter: (state, leader) =>
    new (class extends VoterRole {
      override grantLeaseWithVote(): boolean {
        return true;
      }
    })(state, leader),
});

/** Rule 8: as an older version, which knows votes that are no promises only. */
export const WithoutVotesThatPromise = electorWith({
  voter: (state, leader) =>
    new (class extends VoterRole {
      override grantLeaseWithVote(): boolean {
        return false;
      }
    })(state, leader),
});

/** A voter state that knows candidates by their ids alone. */
class ProcessBlindVoterState extends VoterState {
  override couldVoteFor({ candidate, term }: VoteRequest | PreVoteRequest): boolean {
    if (term !== this.term) return term > this.term;
    return this.votedFor === undefined || this.votedFor === candidate;
  }
}

/** Rules 4 and 8: a vote that one process of a candidate got, another one gets too. */
export const WithVotesForAnyProcess = electorWith({
  voterState: (settings, recovered) => new ProcessBlindVoterState(settings, recovered),
});

/** Rule 8: every vote is taken for a promise. */
export const WithVotesTakenForPromises = electorWith({
  candidate: (state, leader) =>
    new (class extends CandidateRole {
      override onGrant(response: VoteResponse, at: Instant): void {
        super.onGrant({ ...response, standsBy: true }, at);
      }
    })(state, leader),
});

/** Rule 8, lease: a node that was elected a round trip ago shows LEADER, however long that round trip is. */
class HastyLeadership extends MeasuredLeadership {
  override startLeaseFromVotes(won: Candidacy): void {
    super.startLeaseFromVotes(won, won.leaseEndMs - this.leaseLength);
  }
}

export const WithHastyLeases = electorWith({
  leaderState: (settings, electorate) => new HastyLeadership(settings, electorate),
});

/** Rule 8: everyone asks for votes that are promises, be there as many candidates as there are. */
export const WithPromisesAskedByAll = electorWith({
  candidate: (state, leader) =>
    new (class extends CandidateRole {
      override requestsLease(): boolean {
        return true;
      }
    })(state, leader),
});

/** Rule 8: the lease allows for no drift of the clocks. */
export const WithLeaseThatTrustsClocks = electorWith({
  leaderState: (settings, electorate) => {
    const timings = { ...settings.timings, maxClockDrift: 0 };
    return new LeaderState(Object.freeze({ ...settings, timings, leaseMs: timings.electionTimeoutMinMs }), electorate);
  },
});

/** A leadership that looks at the monotonic clock alone. */
class MonotonicLeadership extends LeaderState {
  override holds({ nowMs }: Instant): boolean {
    return super.holds({ nowMs, wallMs: Number.NEGATIVE_INFINITY });
  }
}

/** Rule 8: wall time does not end a lease. */
export class WithoutWallClock extends electorWith({
  leaderState: (settings, electorate) => new MonotonicLeadership(settings, electorate),
}) {
  override get lease(): LeaseEnd | undefined {
    return super.lease && { ...super.lease, endWallMs: Number.POSITIVE_INFINITY };
  }
}

/** A leadership that is for ever. */
class EndlessLeadership extends LeaderState {
  override nextRound(at: Instant): number {
    this.extendLease();
    return super.nextRound(at);
  }

  protected override extendLease(): void {
    this.leaseEndMs = Number.MAX_VALUE;
    this.leaseEndWallMs = Number.MAX_VALUE;
  }
}

/** Rule 8: a won vote is all that it takes to lead, for as long as nobody says otherwise. */
export const WithoutLease = electorWith({
  leaderState: (settings, electorate) => new EndlessLeadership(settings, electorate),
});

/** A leadership that takes an answer to an old heartbeat for one to the newest. */
class RoundBlindLeadership extends LeaderState {
  override recordResponse(response: HeartbeatResponse, at: Instant): ResponseResult {
    return super.recordResponse({ ...response, round: this.rounds.newest }, at);
  }
}

/** Rule 8: an answer to an old round counts as new. */
export const WithStaleRoundsCounted = electorWith({
  leaderState: (settings, electorate) => new RoundBlindLeadership(settings, electorate),
});

/** A leader that keeps its lease in mind when it hands over. */
class ClingingLeader extends LeaderRole {
  /** The end of the lease that was given up; 0 once leadership was lost in another way. */
  keptUntilMs = 0;

  override begin(at: Instant): void {
    this.keptUntilMs = 0;
    super.begin(at);
  }

  override transferLeadership(to: NodeId | undefined, at: Instant, reason?: ChangeReason): void {
    this.keptUntilMs = this.state.leaderState?.leaseEndMs ?? 0;
    super.transferLeadership(to, at, reason);
  }
}

/** Rule 9: the lease is kept while the heir campaigns. */
export class WithLeaseDuringTransfer extends Elector {
  protected readonly clinging: { leader?: ClingingLeader };

  constructor(start: ElectorOptions) {
    const clinging: { leader?: ClingingLeader } = {};
    const leader = (state: ElectionState): LeaderRole => {
      clinging.leader = new ClingingLeader(state);
      return clinging.leader;
    };
    super(start, Object.freeze({ ...ELECTOR_PARTS, leader }));
    this.clinging = clinging;
  }

  override isLeader(at: Instant): boolean {
    return super.isLeader(at) || this.leaseLeftMs(at) > 0;
  }

  override get lease(): LeaseEnd | undefined {
    const endMs = this.clinging.leader?.keptUntilMs ?? 0;
    return super.lease ?? (endMs > 0 ? { endMs, endWallMs: Number.POSITIVE_INFINITY } : undefined);
  }
}

/** Rule 9: having sent TimeoutNow, it takes the lease up again when an answer comes in. */
export const WithLeaseResumed = electorWith({
  leader: (state) =>
    new (class extends LeaderRole {
      override transferLeadership(to: NodeId | undefined, at: Instant, reason?: ChangeReason): void {
        const { leaderState } = this.state;
        super.transferLeadership(to, at, reason);
        this.state.leaderState = leaderState;
        this.state.role = 'leader';
      }
    })(state),
});

/** Rule 9: the flag of the transfer stays for every campaign that follows. */
export const WithTransferFlagKept = electorWith({
  candidate: (state, leader) =>
    new (class extends CandidateRole {
      protected transferred = false;

      override campaign({ transfer }: { readonly transfer: boolean }, reason: ChangeReason, at: Instant): void {
        this.transferred ||= transfer;
        super.campaign({ transfer: this.transferred }, reason, at);
      }
    })(state, leader),
});

/** A voter state that does not ask which leader has given up. */
class EasilyReleasedVoterState extends VoterState {
  override isReleasedBy({ term, transferTerm }: VoteRequest): boolean {
    return transferTerm > 0 && term > this.term;
  }
}

/** Rule 9: a transfer passes the promise to any leader, also to one that came after the outgoing one. */
export const WithTransferPastLaterLeaders = electorWith({
  voterState: (settings, recovered) => new EasilyReleasedVoterState(settings, recovered),
});

/** Rule 7: the answer of a voter that may have lost its log begins a lease, like any other. */
export const WithLeaseBegunByNewLogs = electorWith({
  leader: (state) =>
    new (class extends LeaderRole {
      override onHeartbeatResponse(response: HeartbeatResponse, at: Instant): void {
        super.onHeartbeatResponse({ ...response, newLog: false }, at);
      }
    })(state),
});

/** A tally that counts responses. */
class CountingTally extends VoteTally {
  override grant(voter: string): void {
    if (this.granted.has(voter)) this.grantAnonymously();
    super.grant(voter);
  }
}

/** Rule 2: responses are counted, not voters, as in nats-io/graft. */
export const WithResponsesCounted = electorWith({
  tally: (electorate) => new CountingTally(electorate),
});

/** Rule 2: a vote that names nobody counts. */
export const WithAnonymousVotes = electorWith({
  senders: (state) =>
    new (class extends SenderCheck {
      override acceptsVoteResponse(response: VoteResponse, at: Instant): boolean {
        return response.voter === undefined || super.acceptsVoteResponse(response, at);
      }
    })(state),
});

/** A candidate for which any grant answers the question that is being asked. */
class UndiscerningCandidate extends CandidateRole {
  override onGrant(response: VoteResponse, at: Instant): void {
    const request = this.state.candidacy?.request;
    if (request === undefined) return;
    const { term, round } = request;
    super.onGrant({ ...response, term, round, preVote: request.kind === 'preVoteRequest' }, at);
  }
}

/** Rule 6: any grant answers the question that is being asked. */
export const WithOldAnswersCounted = electorWith({
  candidate: (state, leader) => new UndiscerningCandidate(state, leader),
});

/** Rule 6: an asker that is behind does not take the term of a refusal over (etcd 8243). */
export class WithoutLearningFromRefusals extends Elector {
  override handle(input: Input): Outcome {
    if (input.kind !== 'message' || input.message.kind !== 'voteResponse') return super.handle(input);
    const { message } = input;
    const term = message.granted ? message.term : Math.min(message.term, this.term);
    return super.handle({ ...input, message: { ...message, term } });
  }
}

/** Rule 7: a voter refuses, but takes over the term of whoever asks. */
export class WithStickinessThatTakesTerms extends Elector {
  override handle(input: Input): Outcome {
    if (input.kind !== 'message' || input.message.kind !== 'voteRequest') return super.handle(input);
    const { term, candidate: voter, incarnation } = input.message;
    const news = {
      preVote: false,
      granted: false,
      standsBy: false,
      term,
      voter,
      incarnation,
      round: 0,
      retryAfterMs: 0,
      leastTerm: 0,
    };
    const learned = super.handle({ ...input, message: { kind: 'voteResponse', ...news } });
    const answered = super.handle(input);
    return { ...answered, effects: [...learned.effects, ...answered.effects] };
  }
}

/** Rule 11: heartbeats of an old term are not answered. */
export class WithoutTellingStaleLeaders extends Elector {
  override handle(input: Input): Outcome {
    const stale = input.kind === 'message' && input.message.kind === 'heartbeat' && input.message.term < this.term;
    return super.handle(stale ? { kind: 'deadline', nowMs: input.nowMs, wallMs: input.wallMs } : input);
  }
}

/** Rules 8, 11: the news to a stale leader carries the round of its old heartbeat. */
export class WithRoundInNews extends Elector {
  override handle(input: Input): Outcome {
    const { effects, nextDeadlineMs } = super.handle(input);
    if (input.kind !== 'message' || input.message.kind !== 'heartbeat') return { effects, nextDeadlineMs };
    const { round } = input.message;
    const rounded = effects.map((effect) =>
      effect.kind === 'send' && effect.message.kind === 'heartbeatResponse'
        ? { ...effect, message: { ...effect.message, round } }
        : effect,
    );
    return { effects: rounded, nextDeadlineMs };
  }
}

/** Rule 14: a second leader of a term is followed like the first. */
export const WithSecondLeaderIgnored = electorWith({
  follower: (state, candidate) =>
    new (class extends FollowerRole {
      override onSecondLeader(): void {}
    })(state, candidate),
});

class BlindDuplicateId extends DuplicateId {
  override observe(): boolean {
    return false;
  }
}

/** Rule 4: a second process with this id is not noticed. */
export const WithoutSeeingDuplicateIds = electorWith({
  duplicateId: (state) => new BlindDuplicateId(state),
});

class BlindSurplusVoters extends SurplusVoters {
  override observe(): boolean {
    return false;
  }
}

/** Rule 3: more voters than the size are not noticed. */
export const WithoutSeeingSurplusVoters = electorWith({
  surplusVoters: ({ settings, outbox, deadlines }) => new BlindSurplusVoters(settings, outbox, deadlines),
});

/** Rule 1: messages wait for no write. */
export class WithSendsBeforePersist extends Elector {
  override handle(input: Input): Outcome {
    return withoutWaits(super.handle(input));
  }
}

/**
 * Rule 1: messages wait for the write of their own input, and for no earlier one. So a vote that is asked for again while
 * it is being written is given from memory.
 */
export class WithVotesFromMemory extends Elector {
  override handle(input: Input): Outcome {
    const outcome = super.handle(input);
    return outcome.effects.some(({ kind }) => kind === 'persist') ? outcome : withoutWaits(outcome);
  }
}

function withoutWaits({ effects, nextDeadlineMs }: Outcome): Outcome {
  const atOnce = effects.map((effect) => ('after' in effect ? { ...effect, after: 0 } : effect));
  return { effects: atOnce, nextDeadlineMs };
}

/** Rule 9: every rejected request of a transfer ends the lease grant, even a grant to the target itself. */
export const WithGrantEndedByAnyRejection = electorWith({
  voter: (state, leader) =>
    new (class extends VoterRole {
      override onVoteRequest(request: VoteRequest, grantVote: boolean, at: Instant): void {
        if (request.transferTerm > 0 && this.refusalOf(request, grantVote, at) === 'position')
          this.onRejectedSuccessor(request, at);
        super.onVoteRequest(request, grantVote, at);
      }
    })(state, leader),
});

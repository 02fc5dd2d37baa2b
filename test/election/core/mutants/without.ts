import type { Instant } from '../../../../src/base/instants.ts';
import type { LeaseEnd } from '../../../../src/base/lease.ts';
import type {
  HeartbeatResponse,
  PreVoteRequest,
  Term,
  VoteRequest,
  VoteResponse,
} from '../../../../src/base/messages.ts';
import type { NodeId } from '../../../../src/base/names.ts';
import type { ChangeReason } from '../../../../src/base/states.ts';
import type { Candidacy } from '../../../../src/election/core/candidacy.ts';
import { VoteTally } from '../../../../src/election/core/candidacy.ts';
import { CandidateRole } from '../../../../src/election/core/candidate-role.ts';
import type { Outcome } from '../../../../src/election/core/effects.ts';
import type { ElectionState } from '../../../../src/election/core/election-state.ts';
import {
  ELECTOR_PARTS,
  Elector,
  type ElectorOptions,
  type ElectorParts,
} from '../../../../src/election/core/elector.ts';
import type { Electorate } from '../../../../src/election/core/electorate.ts';
import type { ResponseResult } from '../../../../src/election/core/follower-progress.ts';
import { FollowerRole } from '../../../../src/election/core/follower-role.ts';
import type { Input } from '../../../../src/election/core/inputs.ts';
import { LeaderRole } from '../../../../src/election/core/leader-role.ts';
import { LeaderState } from '../../../../src/election/core/leader-state.ts';
import type { Settings } from '../../../../src/election/core/options.ts';
import { SenderCheck } from '../../../../src/election/core/sender-check.ts';
import { DuplicateId, SurplusVoters } from '../../../../src/election/core/voter-conflicts.ts';
import { VoterRole } from '../../../../src/election/core/voter-role.ts';
import { VoterState } from '../../../../src/election/core/voter-state.ts';

// Mutants: electors that each lack one protection, and are otherwise the real implementation.

/** An elector class with some of its parts replaced. */
export function electorWith(parts: Partial<ElectorParts>): new (start: ElectorOptions) => Elector {
  const all = Object.freeze({ ...ELECTOR_PARTS, ...parts });
  return class extends Elector {
    constructor(start: ElectorOptions) {
      super(start, all);
    }
  };
}

/** A voter state that never grants a lease. */
class UnstickyVoterState extends VoterState {
  override grantLease(): void {}
}

/** Rule 7: no stickiness. */
export const WithoutStickiness = electorWith({
  voterState: (settings, recovered) => new UnstickyVoterState(settings, recovered),
});

/** A voter state whose lease grant ends with the leader's term. */
class ForgetfulVoterState extends VoterState {
  override enterTerm(term: Term): void {
    super.enterTerm(term);
    this.stickyUntilMs = Number.NEGATIVE_INFINITY;
  }
}

/** A voter state whose lease grant can be revoked. */
class RevocableVoterState extends VoterState {
  revoke(): void {
    this.stickyUntilMs = Number.NEGATIVE_INFINITY;
  }
}

/** Rule 10: a hint that the leader's process is gone is treated as proof, and revokes the lease grant. */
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

/** A voter state that does not wait for the lease grants of its previous run to expire. */
class UnwaryVoterState extends VoterState {
  override awaitFormerGrants(): number {
    return Number.NEGATIVE_INFINITY;
  }
}

/** Rule 7: no startup wait. */
export const WithoutStartWait = electorWith({
  voterState: (settings, recovered) => new UnwaryVoterState(settings, recovered),
});

/** Rule 7: a voter with a new vote file waits only electionTimeoutMinMs, like any other. */
export const WithoutNewLogWait = electorWith({
  voterState: (settings, recovered) => new VoterState(settings, { ...recovered, isNew: false }),
});

/** Rule 7: a voter with a new vote file votes in any term, even one in which the lost file may have held a vote. */
export const WithVotesOfLostLogs = electorWith({
  voterState: (settings, recovered) => new VoterState({ ...settings, firstTerm: 1 }, recovered),
});

/** Rule 1: the vote does not survive a restart, the term does. */
export const WithVoteForgottenOnRestart = electorWith({
  voterState: (settings, recovered) => new VoterState(settings, { ...recovered, votedFor: undefined }),
});

/** A voter state that compares terms with >=, so a request of the current term looks like one of a new term. */
class TermBlindVoterState extends VoterState {
  override couldVoteFor({ term }: VoteRequest | PreVoteRequest): boolean {
    return term >= this.term;
  }
}

/** Rule 1: one vote per request, instead of one per term. */
export const WithTermsComparedLoosely = electorWith({
  voterState: (settings, recovered) => new TermBlindVoterState(settings, recovered),
});

/** Rule 7: a voter still votes for the known leader of a term, in that term. */
export const WithVotesForALedTerm = electorWith({ voter: (state, leader) => new VoterOfLedTerms(state, leader) });

class VoterOfLedTerms extends VoterRole {
  override couldVoteFor(request: VoteRequest | PreVoteRequest): boolean {
    return this.state.voterState.couldVoteFor(request);
  }
}

/**
 * Rule 1: a heartbeat of the same term clears the vote, as in nats-io/graft, which also votes in a term with a known
 * leader.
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

/** A leader state that knows the lease duration. The model checker would take a name ending in `Ms` for an instant. */
class MeasuredLeadership extends LeaderState {
  protected readonly leaseLength: number;

  constructor(settings: Settings, electorate: Electorate) {
    super(settings, electorate);
    this.leaseLength = settings.leaseMs;
  }
}

/** A leader state that counts the lease from when a response arrived. */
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

/** Rules 7 and 8: a voter confirms a lease grant with its vote, and does not honor it. */
export const WithVotesNotStoodBy = electorWith({
  voter: (state, leader) =>
    new (class extends VoterRole {
      override grantLeaseWithVote(): boolean {
        return true;
      }
    })(state, leader),
});

/** Rule 8: like an older version, a voter never grants a lease with its vote. */
export const WithoutVotesThatPromise = electorWith({
  voter: (state, leader) =>
    new (class extends VoterRole {
      override grantLeaseWithVote(): boolean {
        return false;
      }
    })(state, leader),
});

/** A voter state that identifies candidates by id, and ignores their incarnation. */
class ProcessBlindVoterState extends VoterState {
  override couldVoteFor({ candidate, term }: VoteRequest | PreVoteRequest): boolean {
    if (term !== this.term) return term > this.term;
    return this.votedFor === undefined || this.votedFor === candidate;
  }
}

/** Rules 4 and 8: a vote for one incarnation of a candidate is also granted to another. */
export const WithVotesForAnyProcess = electorWith({
  voterState: (settings, recovered) => new ProcessBlindVoterState(settings, recovered),
});

/** Rule 8: the candidate treats every vote as a lease grant. */
export const WithVotesTakenForPromises = electorWith({
  candidate: (state, leader) =>
    new (class extends CandidateRole {
      override onGrant(response: VoteResponse, at: Instant): void {
        super.onGrant({ ...response, standsBy: true }, at);
      }
    })(state, leader),
});

/** Rule 8, lease: a winner shows LEADER on the lease from its votes, however long their round trip took. */
class HastyLeadership extends MeasuredLeadership {
  override startLeaseFromVotes(won: Candidacy): void {
    super.startLeaseFromVotes(won, won.leaseEndMs - this.leaseLength);
  }
}

export const WithHastyLeases = electorWith({
  leaderState: (settings, electorate) => new HastyLeadership(settings, electorate),
});

/** Rule 8: every candidate requests lease grants with its votes, even if it expects rivals. */
export const WithPromisesAskedByAll = electorWith({
  candidate: (state, leader) =>
    new (class extends CandidateRole {
      override requestsLease(): boolean {
        return true;
      }
    })(state, leader),
});

/** Rule 8: the lease does not allow for clock drift. */
export const WithLeaseThatTrustsClocks = electorWith({
  leaderState: (settings, electorate) => {
    const timings = { ...settings.timings, maxClockDrift: 0 };
    return new LeaderState(Object.freeze({ ...settings, timings, leaseMs: timings.electionTimeoutMinMs }), electorate);
  },
});

/** A leader state that checks only the monotonic clock. */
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

/** A leader state whose lease never expires. */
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

/** Rule 8: no lease. The winner of an election leads until a message deposes it. */
export const WithoutLease = electorWith({
  leaderState: (settings, electorate) => new EndlessLeadership(settings, electorate),
});

/** A leader state that treats a response to an old heartbeat as a response to the newest. */
class RoundBlindLeadership extends LeaderState {
  override recordResponse(response: HeartbeatResponse, at: Instant): ResponseResult {
    return super.recordResponse({ ...response, round: this.rounds.newest }, at);
  }
}

/** Rule 8: a response to an old round counts for the newest round. */
export const WithStaleRoundsCounted = electorWith({
  leaderState: (settings, electorate) => new RoundBlindLeadership(settings, electorate),
});

/** A leader that remembers its lease when it transfers leadership. */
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

/** Rule 9: the leader keeps its lease while its successor campaigns. */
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

/** Rule 9: after sending TimeoutNow, the leader resumes its lease when a heartbeat response arrives. */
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

/** Rule 9: the transfer flag stays set in all later campaigns. */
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

/** A voter state that does not check which leader has stepped down. */
class EasilyReleasedVoterState extends VoterState {
  override isReleasedBy({ term, transferTerm }: VoteRequest): boolean {
    return transferTerm > 0 && term > this.term;
  }
}

/** Rule 9: a transfer waives any lease grant, even one to a later leader than the one that stepped down. */
export const WithTransferPastLaterLeaders = electorWith({
  voterState: (settings, recovered) => new EasilyReleasedVoterState(settings, recovered),
});

/** Rule 7: the response of a voter that may have lost its vote file can start a first lease. */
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

/** Rule 2: an anonymous vote counts. */
export const WithAnonymousVotes = electorWith({
  senders: (state) =>
    new (class extends SenderCheck {
      override acceptsVoteResponse(response: VoteResponse, at: Instant): boolean {
        return response.voter === undefined || super.acceptsVoteResponse(response, at);
      }
    })(state),
});

/** A candidate that counts any grant for its current request. */
class UndiscerningCandidate extends CandidateRole {
  override onGrant(response: VoteResponse, at: Instant): void {
    const request = this.state.candidacy?.request;
    if (request === undefined) return;
    const { term, round } = request;
    super.onGrant({ ...response, term, round, preVote: request.kind === 'preVoteRequest' }, at);
  }
}

/** Rule 6: a grant counts for the current request, whatever its term, round and kind. */
export const WithOldAnswersCounted = electorWith({
  candidate: (state, leader) => new UndiscerningCandidate(state, leader),
});

/** Rule 6: a pre-candidate that is behind does not adopt the term of a rejection (etcd 8243). */
export class WithoutLearningFromRefusals extends Elector {
  override handle(input: Input): Outcome {
    if (input.kind !== 'message' || input.message.kind !== 'voteResponse') return super.handle(input);
    const { message } = input;
    const term = message.granted ? message.term : Math.min(message.term, this.term);
    return super.handle({ ...input, message: { ...message, term } });
  }
}

/** Rule 7: a voter rejects a candidate, but adopts its term. */
export class WithStickinessThatTakesTerms extends Elector {
  override handle(input: Input): Outcome {
    if (input.kind !== 'message' || input.message.kind !== 'voteRequest') return super.handle(input);
    const { term, candidate: voter, incarnation } = input.message;
    const rejection = {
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
    const learned = super.handle({ ...input, message: { kind: 'voteResponse', ...rejection } });
    const handled = super.handle(input);
    return { ...handled, effects: [...learned.effects, ...handled.effects] };
  }
}

/** Rule 11: heartbeats of an old term get no response. */
export class WithoutTellingStaleLeaders extends Elector {
  override handle(input: Input): Outcome {
    const stale = input.kind === 'message' && input.message.kind === 'heartbeat' && input.message.term < this.term;
    return super.handle(stale ? { kind: 'deadline', nowMs: input.nowMs, wallMs: input.wallMs } : input);
  }
}

/** Rules 8, 11: the response to a stale leader carries the round of its old heartbeat. */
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

/** Rule 4: a second process with this id is not detected. */
export const WithoutSeeingDuplicateIds = electorWith({
  duplicateId: (state) => new BlindDuplicateId(state),
});

class BlindSurplusVoters extends SurplusVoters {
  override observe(): boolean {
    return false;
  }
}

/** Rule 3: surplus voters are not detected. */
export const WithoutSeeingSurplusVoters = electorWith({
  surplusVoters: ({ settings, outbox, deadlines }) => new BlindSurplusVoters(settings, outbox, deadlines),
});

/** Rule 1: messages do not wait for writes. */
export class WithSendsBeforePersist extends Elector {
  override handle(input: Input): Outcome {
    return withoutWaits(super.handle(input));
  }
}

/**
 * Rule 1: messages wait only for the write of their own input, not for earlier ones. A repeated vote request is
 * therefore granted from memory while the vote is still being written.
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

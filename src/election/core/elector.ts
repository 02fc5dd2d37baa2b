import type { Instant } from '../../base/instants.ts';
import { ENDLESS_LEASE, type LeaseEnd, leaseLeftMs } from '../../base/lease.ts';
import type {
  HeartbeatResponse,
  Incarnation,
  Message,
  PreVoteRequest,
  Term,
  VoteRefusal,
  VoteRequest,
} from '../../base/messages.ts';
import type { NodeId } from '../../base/names.ts';
import { type State, shownAs } from '../../base/states.ts';
import { CandidateRole } from './candidate-role.ts';
import type { CoverPort } from './cover-port.ts';
import { CoverRole } from './cover-role.ts';
import type { Effect, Outcome } from './effects.ts';
import { DUE } from './effects.ts';
import { ElectionState, type ElectorOptions, STATE_FACTORIES, type StateFactories } from './election-state.ts';
import type { Electorate } from './electorate.ts';
import { FollowerRole } from './follower-role.ts';
import type { Input, InputContext } from './inputs.ts';
import { LeaderRole } from './leader-role.ts';
import type { LeaderState } from './leader-state.ts';
import type { Settings } from './options.ts';
import { isSeatTaken, type Seats } from './seats.ts';
import { SenderCheck } from './sender-check.ts';
import { VoterRole } from './voter-role.ts';

export type { ElectorOptions } from './election-state.ts';

/** Creates the parts of an {@link Elector}. Mutation tests replace a part to remove a rule and observe the harm. */
export interface ElectorParts extends StateFactories {
  readonly senders: (state: ElectionState) => SenderCheck;
  readonly leader: (state: ElectionState) => LeaderRole;
  readonly candidate: (state: ElectionState, leader: LeaderRole) => CandidateRole;
  readonly voter: (state: ElectionState, leader: LeaderRole) => VoterRole;
  readonly follower: (state: ElectionState, candidate: CandidateRole) => FollowerRole;
  readonly covers: (state: ElectionState, leader: LeaderRole, port: CoverPort) => CoverRole;
}

export const ELECTOR_PARTS = Object.freeze<ElectorParts>({
  ...STATE_FACTORIES,
  senders: (state) => new SenderCheck(state),
  leader: (state) => new LeaderRole(state),
  candidate: (state, leader) => new CandidateRole(state, leader),
  voter: (state, leader) => new VoterRole(state, leader),
  follower: (state, candidate) => new FollowerRole(state, candidate),
  covers: (state, leader, port) => new CoverRole(state, leader, port),
});

/**
 * One node's side of the election: a state machine with no clock, timer, randomness or I/O of its own. Everything it
 * does is the {@link Outcome} of an {@link Input}.
 *
 * ```text
 *                      handle(input) -> { effects, nextDeadlineMs }
 *   Elector ── SenderCheck    filters messages by sender
 *      ├────── VoterRole      grants or rejects votes
 *      ├────── FollowerRole   tracks the leader and grants it a lease
 *      ├────── CandidateRole  requests votes and counts them
 *      ├────── LeaderRole     heartbeats, lease, leadership transfer
 *      ├────── CoverRole      in a group of a host: rests on the host's beats
 *      └────── ElectionState  all state, and the role transitions
 *                 └─ Outbox   effects, in the order in which they must be performed
 * ```
 *
 * Read {@link ElectionState} next, then the roles in the order of an election: candidate, voter, leader, follower.
 */
export class Elector {
  readonly #election: ElectionState;
  readonly #senders: SenderCheck;
  readonly #leader: LeaderRole;
  readonly #candidate: CandidateRole;
  readonly #voter: VoterRole;
  readonly #follower: FollowerRole;
  readonly #covers: CoverRole | undefined;
  #closed = false;

  constructor(start: ElectorOptions, parts: ElectorParts = ELECTOR_PARTS) {
    const election = new ElectionState(start, parts);
    this.#election = election;
    this.#senders = parts.senders(election);
    this.#leader = parts.leader(election);
    this.#candidate = parts.candidate(election, this.#leader);
    this.#voter = parts.voter(election, this.#leader);
    this.#follower = parts.follower(election, this.#candidate);
    this.#covers = start.covers && parts.covers(election, this.#leader, start.covers);
  }

  // ------------------------------------------------------------------ queries

  get settings(): Settings {
    return this.#election.settings;
  }

  get incarnation(): Incarnation {
    return this.#election.incarnation;
  }

  get term(): Term {
    return this.#election.voterState.term;
  }

  get votedFor(): string | undefined {
    return this.#election.voterState.votedFor;
  }

  /** {@inheritDoc VoterState.storedGrantMs} */
  get storedGrantMs(): number | undefined {
    return this.#election.voterState.storedGrantMs;
  }

  /** The known leader of `term`. This node itself only while its state is LEADER. */
  get leader(): NodeId | undefined {
    return knownLeader(this.#election);
  }

  get state(): State {
    return this.#closed ? 'CLOSED' : shownAs(this.#election.role, this.#election.leading);
  }

  /** The voters whose votes and lease grants count now. Those of a replica can change. */
  get electorate(): Electorate {
    return this.#election.electorate;
  }

  /** This leader's heartbeats and the responses to them, for reading only. Undefined unless its role is `leader`. */
  get heartbeats(): LeaderState | undefined {
    return this.#election.leaderState;
  }

  /** This leader's designated successor (rule 10, heir). */
  get heir(): NodeId | undefined {
    return this.#election.leaderState?.heir;
  }

  /** Whether the last leader has named this node as its successor. */
  get isHeir(): boolean {
    return this.#election.campaignDelay.isOwn;
  }

  /** This node's priority as a successor. */
  get priority(): number {
    return this.#election.priority;
  }

  /** Whether this follower's lease grant is renewed by beats (rule G5, beats). */
  get isCovering(): boolean {
    return this.#covers?.isCovering === true;
  }

  /** Whether this node rests on the beats of its host, as a follower that covers or as a leader that sleeps. */
  get isResting(): boolean {
    return this.isCovering || this.#election.leaderState?.sleep !== undefined;
  }

  /** When the election timeout fires unless a message arrives first (rule 5); `Infinity` for a leader. */
  get electionTimeoutAtMs(): number {
    return this.#election.deadlines.at(DUE.election);
  }

  /** {@inheritDoc ElectionState.slowWriteMs} */
  slowWriteMs(nowMs: number): number {
    return this.#election.slowWriteMs(nowMs);
  }

  /**
   * Whether this node leads at this instant, by both clocks (rule 8, lease). Never true after the lease has expired.
   */
  isLeader(at: Instant): boolean {
    return this.#election.leading && this.#leader.leaseHolds(at);
  }

  /** When the lease expires unless it is renewed (rule 8). Endless in interop mode; undefined without a lease. */
  get lease(): LeaseEnd | undefined {
    const { leaderState, leading, settings } = this.#election;
    if (!leading || leaderState === undefined) return undefined;
    if (settings.interop) return ENDLESS_LEASE;
    return leaderState.leaseEnd;
  }

  /** The remaining lease by both clocks; 0 without a lease, `Infinity` in interop mode. */
  leaseLeftMs(at: Instant): number {
    const { lease } = this;
    return lease === undefined ? 0 : leaseLeftMs(lease, at);
  }

  /** The possible successors, best first; empty unless this node leads (rule 10, heir). */
  heirs(): readonly NodeId[] {
    return this.#leader.heirs();
  }

  /** Whether leadership can be transferred to `to`, or to any voter if `to` is omitted. */
  mayHandOver(to?: NodeId): boolean {
    const heirs = this.#election.leading ? this.heirs() : [];
    return to === undefined ? heirs.length > 0 : heirs.includes(to);
  }

  /**
   * Whether this input may trigger a vote request, in which case it must carry the application's position (rule 13).
   */
  needsPosition(kind: Input['kind'], message: Message | undefined, nowMs: number): boolean {
    const { role, deadlines, settings } = this.#election;
    if (role === 'leader' || settings.observer) return false;
    if (kind === 'deadline') return Math.min(deadlines.at(DUE.request), deadlines.at(DUE.election)) <= nowMs;
    if (message === undefined) return kind === 'campaign' || kind === 'persisted';
    return message.kind === 'timeoutNow' || (message.kind === 'voteResponse' && message.granted);
  }

  /** {@inheritDoc VoterRole.refusalOf} */
  refusalOf(request: VoteRequest | PreVoteRequest, grantVote: boolean, at: Instant): VoteRefusal | undefined {
    return this.#voter.refusalOf(request, grantVote, at);
  }

  /**
   * The round-trip time of the heartbeat that `response` acknowledges. Undefined unless it is the first response to a
   * recent heartbeat of this node's current leadership.
   */
  roundTripMs(response: HeartbeatResponse, { nowMs }: Instant): number | undefined {
    return response.term === this.term ? this.#election.leaderState?.roundTripMs(response, nowMs) : undefined;
  }

  // ---------------------------------------------------------------- inputs

  /** Processes one input and returns the effects and the next deadline. Never throws because of a peer's message. */
  handle(input: Input): Outcome {
    const election = this.#election;
    if (this.#closed) return { effects: election.outbox.drain(), nextDeadlineMs: Number.POSITIVE_INFINITY };
    const { role, leading, isLed, termLeader } = election;
    const { term } = this;
    // An expired lease is lost for good, because isLeader() may already have returned false. So check it before
    // processing the input, which could be a response that would renew the lease.
    if (leading && !this.#leader.leaseHolds(input)) election.loseLeadership('leaseExpired', input);
    this.#covers?.before(input);
    this.#take(input);
    this.#covers?.after(input);
    const nextDeadlineMs = election.deadlines.next();
    const isUnchanged =
      role === election.role && leading === election.leading && isLed === election.isLed && !this.#closed;
    if (isUnchanged && !election.voterState.dirty && term === this.term) {
      this.#holdMessages();
      return { effects: election.outbox.drain(), nextDeadlineMs };
    }
    const leader = knownLeader({ role, leading, isLed, termLeader });
    return { effects: this.#effects(input, shownAs(role, leading), term, leader), nextDeadlineMs };
  }

  /**
   * Drops leadership without running any rule, after an exception has left the state untrustworthy. No input may
   * follow.
   */
  abandon(): void {
    const election = this.#election;
    election.role = 'follower';
    election.leading = false;
    election.leaderState = undefined;
    election.isLed = false;
  }

  #take(input: Input): void {
    switch (input.kind) {
      case 'message':
        this.#onMessage(input.message, input.grantVote, input);
        break;
      case 'deadline':
        this.#onDeadlines(input);
        break;
      case 'start':
        this.#onStart(input);
        break;
      case 'persisted':
        this.#election.voterState.persisted(input.write);
        this.#election.writeTimer.finish(this.#election.voterState, input.nowMs);
        this.#candidate.onPersisted(input);
        break;
      case 'persistFailed':
        this.#onPersistFailed(input);
        break;
      case 'campaign':
        this.#candidate.startElection('asked', input);
        break;
      case 'peerGone':
        this.#follower.onPeerGone(input.id, input);
        break;
      case 'transfer':
        if (this.mayHandOver(input.to)) this.#leader.transferLeadership(input.to, input);
        break;
      case 'stepDown':
        if (this.#election.role === 'leader') this.#leader.transferLeadership(undefined, input);
        break;
      case 'canLead':
        this.#onCanLead(input.canLead, input);
        break;
      case 'seats':
        this.#onSeats(input.seats, input);
        break;
      case 'pauseRenewal':
        this.#election.leaderState?.pauseRenewal(input.untilMs);
        break;
      case 'heartbeatBy':
        this.#leader.sendHeartbeatBy(input.atMs);
        break;
      case 'covers':
        break;
      case 'close':
        this.#onClose(input);
        break;
      default:
        never(input);
    }
  }

  #onMessage(message: Message, grantVote: boolean, at: InputContext): void {
    const senders = this.#senders;
    switch (message.kind) {
      case 'heartbeat':
        if (senders.acceptsHeartbeat(message, at)) this.#follower.onHeartbeat(message, at);
        break;
      case 'heartbeatResponse':
        if (senders.acceptsHeartbeatResponse(message, at)) this.#leader.onHeartbeatResponse(message, at);
        break;
      case 'voteRequest':
        if (senders.acceptsCandidate(message, grantVote, at)) this.#voter.onVoteRequest(message, grantVote, at);
        break;
      case 'preVoteRequest':
        if (senders.acceptsCandidate(message, grantVote, at)) this.#voter.onPreVoteRequest(message, grantVote, at);
        break;
      case 'voteResponse':
        if (senders.acceptsVoteResponse(message, at) && !this.settings.observer)
          this.#candidate.onVoteResponse(message, at);
        break;
      case 'presence':
        senders.onPresence(message, at);
        break;
      case 'timeoutNow':
        this.#follower.onTimeoutNow(message, at);
        break;
      default:
        never(message);
    }
  }

  #onDeadlines(at: InputContext): void {
    const { nowMs } = at;
    const { voterState, surplusVoters, deadlines, role } = this.#election;
    if (deadlines.take(DUE.heartbeat, nowMs) && role === 'leader') this.#leader.sendHeartbeat(at);
    if (deadlines.take(DUE.settle, nowMs)) voterState.settle();
    if (deadlines.take(DUE.request, nowMs)) this.#candidate.requestVotes(at);
    if (deadlines.take(DUE.election, nowMs)) this.#candidate.startElection('electionTimeout', at);
    if (deadlines.take(DUE.transfer, nowMs)) this.#leader.sendTimeoutNow(at);
    if (deadlines.take(DUE.presence, nowMs)) this.#senders.announcePresence(at);
    if (deadlines.take(DUE.surplusVoters, nowMs)) surplusVoters?.recheck(nowMs);
  }

  #onStart({ nowMs }: Instant): void {
    const election = this.#election;
    const { voterState, deadlines, settings } = election;
    if (settings.observer) return;
    const waitUntilMs = voterState.awaitFormerGrants(nowMs);
    voterState.storeLongerGrant();
    if (voterState.isSettling) deadlines.set(DUE.settle, waitUntilMs);
    deadlines.set(DUE.presence, nowMs);
    // A pre-vote is harmless, so start one as soon as a live leader's heartbeat would have arrived; voting still waits
    // for the startup wait. Without pre-vote the node can only campaign, so it waits for the election timeout first.
    const firstMs = settings.preVote
      ? nowMs + settings.timings.heartbeatIntervalMs * (1 + election.rng.next())
      : Math.max(waitUntilMs, nowMs + election.randomTimeoutMs());
    deadlines.set(DUE.election, firstMs);
  }

  /**
   * The write failed, so no message with this vote was sent. The vote may have reached the disk anyway, so the node
   * keeps it and writes it again before anything relies on it (docs/internals/election.md, section 5).
   */
  #onPersistFailed(at: Instant): void {
    this.#election.voterState.persistFailed();
    this.#election.writeTimer.finish(this.#election.voterState, at.nowMs);
    if (this.#election.role !== 'preCandidate') this.#election.revertToFollower('persistFailed', at);
  }

  #onCanLead(canLead: boolean, at: Instant): void {
    this.#election.canLead = canLead;
    if (canLead) return;
    if (this.#election.role === 'leader') this.#leader.transferLeadership(undefined, at, 'unfit');
    else this.#election.revertToFollower('unfit', at);
  }

  #onSeats(seats: Seats, at: Instant): void {
    const { nowMs } = at;
    const election = this.#election;
    const { id } = election.settings;
    const wasTaken = isSeatTaken(election.seats, id);
    const hasChanged = election.seats?.members !== seats.members;
    election.seats = seats;
    election.electorate = seats.electorate ?? election.electorate;
    if (seats.members !== undefined) election.leaderState?.reconfigure(election.electorate, seats.members);
    // The votes so far were requested from, and counted among, other voters (rule 34, one voter at a time).
    if (hasChanged && election.role !== 'leader') election.revertToFollower('lostElection', at);
    if (wasTaken === isSeatTaken(seats, id)) return;
    // The leader counted the previous storage id until it appended this configuration, so its lease may still rest on a
    // grant from that replica. The promoted replica inherits the grant (rule 22, lost disk).
    if (wasTaken) election.voterState.grantLease(nowMs);
    else election.deadlines.set(DUE.presence, nowMs);
  }

  #onClose(at: Instant): void {
    const election = this.#election;
    if (election.role === 'leader') election.loseLeadership('closed', at);
    election.reason = 'closed';
    election.isLed = false;
    election.deadlines.clearAll();
    this.#closed = true;
  }

  // ---------------------------------------------------------------- effects

  #effects(input: Input, from: State, termBefore: Term, leaderBefore: NodeId | undefined): readonly Effect[] {
    const { voterState, lossReason, outbox, reason, settings } = this.#election;
    const { leader, state: to, term } = this;
    const persists = voterState.dirty && input.kind !== 'persistFailed' && !settings.observer;
    const persist = persists ? voterState.takeForPersist() : undefined;
    this.#election.writeTimer.observe(voterState, input.nowMs);
    this.#holdMessages();
    const leaderChanged = leader !== leaderBefore || (leader !== undefined && term !== termBefore);
    if (from === to && !leaderChanged && !persists) return outbox.drain();
    // A loss of leadership is reported with the term that was led and the reason that ended it.
    const wasLeader = from === 'LEADER';
    const why = wasLeader && to !== 'CLOSED' ? lossReason : reason;
    return outbox.drainWith({
      change:
        from === to ? undefined : { kind: 'stateChange', from, to, term: wasLeader ? termBefore : term, reason: why },
      leaderChange: leaderChanged ? { leader, term } : undefined,
      persist,
    });
  }

  /** Every message relies on term and vote, so it waits for all pending writes (rule 1). Observers write nothing. */
  #holdMessages(): void {
    const { voterState, outbox, settings } = this.#election;
    const write = voterState.pendingWrite;
    if (write !== 0 && !settings.observer) outbox.waitFor(write);
  }
}

function knownLeader(election: Pick<ElectionState, 'role' | 'leading' | 'isLed' | 'termLeader'>): NodeId | undefined {
  const { role, leading, isLed, termLeader } = election;
  return !isLed || (role === 'leader' && !leading) ? undefined : termLeader;
}

function never(value: never): never {
  throw new Error(`not an input of an elector: ${JSON.stringify(value)}`);
}

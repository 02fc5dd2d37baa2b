import type { Instant } from '../../base/instants.js';
import { ENDLESS_LEASE, type LeaseEnd, leaseLeftMs } from '../../base/lease.js';
import type {
  HeartbeatResponse,
  Incarnation,
  Message,
  PreVoteRequest,
  Term,
  VoteRefusal,
  VoteRequest,
} from '../../base/messages.js';
import type { NodeId } from '../../base/names.js';
import { type State, shownAs } from '../../base/states.js';
import { isSeatTaken, type Seats } from '../membership/seats.js';
import { CandidateDuties } from './candidate-role.js';
import type { Effect, Outcome } from './effects.js';
import { DUE } from './effects.js';
import { ELECTION_MEMORY, type ElectionMemory, ElectionState, type ElectorStart } from './election-state.js';
import { FollowerDuties } from './follower-role.js';
import type { Input, InputContext } from './inputs.js';
import { LeaderDuties } from './leader-role.js';
import type { Settings } from './options.js';
import { SenderCheck } from './sender-check.js';
import { VoterDuties } from './voter-role.js';

export type { ElectorStart } from './election-state.js';

/** Makes the parts of an {@link Elector}. Tests hand in others, to take a rule away and see the harm. */
export interface ElectorParts extends ElectionMemory {
  readonly senders: (state: ElectionState) => SenderCheck;
  readonly leader: (state: ElectionState) => LeaderDuties;
  readonly candidate: (state: ElectionState, leader: LeaderDuties) => CandidateDuties;
  readonly voter: (state: ElectionState, leader: LeaderDuties) => VoterDuties;
  readonly follower: (state: ElectionState, candidate: CandidateDuties) => FollowerDuties;
}

export const ELECTOR_PARTS = Object.freeze<ElectorParts>({
  ...ELECTION_MEMORY,
  senders: (state) => new SenderCheck(state),
  leader: (state) => new LeaderDuties(state),
  candidate: (state, leader) => new CandidateDuties(state, leader),
  voter: (state, leader) => new VoterDuties(state, leader),
  follower: (state, candidate) => new FollowerDuties(state, candidate),
});

/**
 * One node's part in the election: a state machine without a clock, a timer, randomness or IO of its own. Everything
 * that it does is the {@link Outcome} of an {@link Input}.
 *
 * ```text
 *                      handle(input) -> { effects, nextDeadlineMs }
 *   Elector ── SenderCheck      whose messages count
 *      ├────── VoterDuties      gives or refuses votes
 *      ├────── FollowerDuties   finds out who leads, and promises it to vote for nobody else
 *      ├────── CandidateDuties  asks for votes and counts them
 *      ├────── LeaderDuties     heartbeats, lease, handover
 *      └────── ElectionState    all that is known, and the changes of role
 *                 └─ Outbox     effects, in the order in which they have to be performed
 * ```
 *
 * Read {@link ElectionState} next, then the duties in the order of an election: candidate, voter, leader, follower.
 */
export class Elector {
  readonly #election: ElectionState;
  readonly #senders: SenderCheck;
  readonly #leader: LeaderDuties;
  readonly #candidate: CandidateDuties;
  readonly #voter: VoterDuties;
  readonly #follower: FollowerDuties;
  #closed = false;

  constructor(start: ElectorStart, parts: ElectorParts = ELECTOR_PARTS) {
    const election = new ElectionState(start, parts);
    this.#election = election;
    this.#senders = parts.senders(election);
    this.#leader = parts.leader(election);
    this.#candidate = parts.candidate(election, this.#leader);
    this.#voter = parts.voter(election, this.#leader);
    this.#follower = parts.follower(election, this.#candidate);
  }

  // ---------------------------------------------------------------- questions

  get settings(): Settings {
    return this.#election.settings;
  }

  get incarnation(): Incarnation {
    return this.#election.incarnation;
  }

  get term(): Term {
    return this.#election.voterState.term;
  }

  /** The term that a campaign of this node would enter. */
  get nextTerm(): Term {
    return this.#election.voterState.nextTerm;
  }

  get votedFor(): string | undefined {
    return this.#election.voterState.votedFor;
  }

  /** The node that leads `term`, as far as is known. This node itself only while it is shown as LEADER. */
  get leader(): NodeId | undefined {
    return knownLeader(this.#election);
  }

  get state(): State {
    return this.#closed ? 'CLOSED' : shownAs(this.#election.role, this.#election.leading);
  }

  /** The voter that this leader has named to take over first (rule 10, heir). */
  get heir(): NodeId | undefined {
    return this.#election.leaderState?.heir;
  }

  /** The instant at which the election timeout ends, unless a message comes first (rule 5); `Infinity` for a leader. */
  get electionTimeoutAtMs(): number {
    return this.#election.deadlines.at(DUE.election);
  }

  /** Tells whether this node leads at this instant, by the clocks (rule 8, lease): never true a moment too long. */
  isLeader(at: Instant): boolean {
    return this.#election.leading && this.#leader.leaseHolds(at);
  }

  /**
   * The end of the lease unless it is prolonged, by both clocks (rule 8). Never, in interop mode. Undefined without
   * one.
   */
  get lease(): LeaseEnd | undefined {
    const { leaderState, leading, settings } = this.#election;
    if (!leading || leaderState === undefined) return undefined;
    if (settings.interop) return ENDLESS_LEASE;
    return { endMs: leaderState.leaseEndMs, endWallMs: leaderState.leaseEndWallMs };
  }

  /** The rest of the lease, in milliseconds, by both clocks; 0 without one, `Infinity` in interop mode. */
  leaseLeftMs(at: Instant): number {
    const { lease } = this;
    return lease === undefined ? 0 : leaseLeftMs(lease, at);
  }

  /** The voters that could take over from this leader, the best first; empty when it does not lead (rule 10, heir). */
  heirs(): readonly NodeId[] {
    return this.#leader.heirs();
  }

  /** Tells whether there is a voter to hand leadership to: `to` if given, any voter otherwise. */
  mayHandOver(to?: NodeId): boolean {
    const heirs = this.#election.leading ? this.heirs() : [];
    return to === undefined ? heirs.length > 0 : heirs.includes(to);
  }

  /**
   * Tells whether an input at this time may make this node ask for votes. The input then has to carry the application's
   * position (rule 13).
   */
  needsPosition(kind: Input['kind'], message: Message | undefined, nowMs: number): boolean {
    const { role, deadlines, settings } = this.#election;
    if (role === 'leader' || settings.observer) return false;
    if (kind === 'deadline') return Math.min(deadlines.at(DUE.request), deadlines.at(DUE.election)) <= nowMs;
    if (message === undefined) return kind === 'campaign' || kind === 'persisted';
    return message.kind === 'timeoutNow' || (message.kind === 'voteResponse' && message.granted);
  }

  /** {@inheritDoc VoterDuties.refusalOf} */
  refusalOf(request: VoteRequest | PreVoteRequest, grantVote: boolean, at: Instant): VoteRefusal | undefined {
    return this.#voter.refusalOf(request, grantVote, at);
  }

  /**
   * The time that the heartbeat which `response` answers was under way, there and back, in milliseconds. Undefined
   * unless it is the first answer to a recent heartbeat of the leadership that this node has now.
   */
  roundTripMs(response: HeartbeatResponse, { nowMs }: Instant): number | undefined {
    return response.term === this.term ? this.#election.leaderState?.roundTripMs(response, nowMs) : undefined;
  }

  // ---------------------------------------------------------------- inputs

  /**
   * Takes one input. Returns the effects to perform, and the next deadline. Never throws for anything that a peer sent.
   */
  handle(input: Input): Outcome {
    const election = this.#election;
    if (this.#closed) return { effects: election.outbox.drain(), nextDeadlineMs: Number.POSITIVE_INFINITY };
    const { role, leading, isLed, termLeader } = election;
    const { term } = this;
    // A lease that has run out is lost for good, since isLeader() has returned false. So this is checked before the
    // input is taken, which may be an answer that would have prolonged the lease.
    if (leading && !this.#leader.leaseHolds(input)) election.loseLeadership('leaseExpired', input);
    this.#take(input);
    const nextDeadlineMs = election.deadlines.next();
    const isAsBefore =
      role === election.role && leading === election.leading && isLed === election.isLed && !this.#closed;
    if (isAsBefore && !election.voterState.dirty && term === this.term) {
      this.#holdMessages();
      return { effects: election.outbox.drain(), nextDeadlineMs };
    }
    const leader = knownLeader({ role, leading, isLed, termLeader });
    return { effects: this.#effects(input, shownAs(role, leading), term, leader), nextDeadlineMs };
  }

  /**
   * Drops leadership without running any rule, because one has thrown and the state cannot be trusted. No input may follow.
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
        this.#candidate.onPersisted(input);
        break;
      case 'persistFailed':
        this.#onPersistFailed(input);
        break;
      case 'campaign':
        this.#candidate.stand('asked', input);
        break;
      case 'peerGone':
        this.#follower.onPeerGone(input.id, input);
        break;
      case 'transfer':
        if (this.mayHandOver(input.to)) this.#leader.handOver(input.to, input);
        break;
      case 'stepDown':
        if (this.#election.role === 'leader') this.#leader.handOver(undefined, input);
        break;
      case 'canLead':
        this.#onCanLead(input.canLead, input);
        break;
      case 'seats':
        this.#onSeats(input.seats, input);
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
        if (senders.accepts(message.voter, message.incarnation, at)) this.#leader.onHeartbeatResponse(message, at);
        break;
      case 'voteRequest':
        if (senders.accepts(message.candidate, message.incarnation, at))
          this.#voter.onVoteRequest(message, grantVote, at);
        break;
      case 'preVoteRequest':
        if (senders.accepts(message.candidate, message.incarnation, at))
          this.#voter.onPreVoteRequest(message, grantVote, at);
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
    if (deadlines.take(DUE.heartbeat, nowMs) && role === 'leader') this.#leader.beat(at);
    if (deadlines.take(DUE.settle, nowMs)) voterState.settle();
    if (deadlines.take(DUE.request, nowMs)) this.#candidate.ask(at);
    if (deadlines.take(DUE.election, nowMs)) this.#candidate.stand('electionTimeout', at);
    if (deadlines.take(DUE.handover, nowMs)) this.#leader.repeatHandover(at);
    if (deadlines.take(DUE.presence, nowMs)) this.#senders.sayPresence(at);
    if (deadlines.take(DUE.surplusVoters, nowMs)) surplusVoters?.look(nowMs);
  }

  #onStart({ nowMs }: Instant): void {
    const election = this.#election;
    const { voterState, deadlines, settings } = election;
    if (settings.observer) return;
    const waitUntilMs = voterState.awaitFormerPromises(nowMs);
    if (voterState.isNew) deadlines.set(DUE.settle, waitUntilMs);
    deadlines.set(DUE.presence, nowMs);
    // Asking for pre-votes harms nobody. So this node asks as soon as it would have heard a living leader, and votes
    // only when its wait is over. Without pre-votes it can only campaign, so it waits for the election timeout first.
    const firstMs = settings.preVote
      ? nowMs + settings.timings.heartbeatIntervalMs * (1 + election.rng.next())
      : Math.max(waitUntilMs, nowMs + election.randomTimeoutMs());
    deadlines.set(DUE.election, firstMs);
  }

  /**
   * The write failed, so no message with this vote was sent. The vote may still be on the disk. So this node keeps it,
   * and writes it again before anything relies on it (docs/internals/election.md, section 5).
   */
  #onPersistFailed(at: Instant): void {
    this.#election.voterState.persistFailed();
    if (this.#election.role !== 'preCandidate') this.#election.standBack('persistFailed', at);
  }

  #onCanLead(canLead: boolean, at: Instant): void {
    this.#election.canLead = canLead;
    if (canLead) return;
    if (this.#election.role === 'leader') this.#leader.handOver(undefined, at, 'unfit');
    else this.#election.standBack('unfit', at);
  }

  #onSeats(seats: Seats, { nowMs }: Instant): void {
    const election = this.#election;
    const wasTaken = isSeatTaken(election.seats);
    election.seats = seats;
    if (wasTaken === isSeatTaken(seats)) return;
    // The leader counted the former directory until it appended this list, so its lease may still rest on a promise of
    // that directory. The promise passes on with the seat (rule 22, lost disk).
    if (wasTaken) election.voterState.standByLeader(nowMs);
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
    this.#holdMessages();
    const leaderChanged = leader !== leaderBefore || (leader !== undefined && term !== termBefore);
    if (from === to && !leaderChanged && !persists) return outbox.drain();
    // A leadership that ends is reported under the term that was led, with the reason that ended it.
    const wasLeader = from === 'LEADER';
    const why = wasLeader && to !== 'CLOSED' ? lossReason : reason;
    return outbox.drainWith({
      change:
        from === to ? undefined : { kind: 'stateChange', from, to, term: wasLeader ? termBefore : term, reason: why },
      leaderChange: leaderChanged ? { leader, term } : undefined,
      persist,
    });
  }

  /** All messages rely on term and vote, so they wait for every pending write (rule 1). An observer writes nothing. */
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

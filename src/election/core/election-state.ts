import { type Instant, isPast } from '../../base/instants.ts';
import type { Incarnation, ProcessLocation, Term } from '../../base/messages.ts';
import type { NodeId } from '../../base/names.ts';
import type { Rng } from '../../base/random.ts';
import type { ChangeReason, Role } from '../../base/states.ts';
import type { Candidacy } from './candidacy.ts';
import { VoteTally } from './candidacy.ts';
import type { CoverPort } from './cover-port.ts';
import { DeadlineTable, DUE, Outbox } from './effects.ts';
import type { Electorate } from './electorate.ts';
import type { TransferRequest } from './leader-state.ts';
import { LeaderState } from './leader-state.ts';
import type { Settings } from './options.ts';
import type { Seats } from './seats.ts';
import { DuplicateId, SurplusVoters } from './voter-conflicts.ts';
import { type Recovered, VoterState } from './voter-state.ts';

export interface ElectorOptions {
  readonly settings: Settings;
  readonly rng: Rng;
  readonly incarnation: Incarnation;
  /** Where this process runs; reported to another process with the same id (rule 4, identity). Default: unknown. */
  readonly location?: ProcessLocation;
  /** The hard state read from the vote file (rule 1, term and vote). */
  readonly recovered: Recovered;
  /** Given if this is a group of a host, whose beats can stand for its heartbeats (rule G5, beats). */
  readonly covers?: CoverPort | undefined;
}

/** Creates the stateful parts of an election. Mutation tests replace a part to remove a rule. */
export interface StateFactories {
  readonly voterState: (settings: Settings, recovered: Recovered) => VoterState;
  readonly leaderState: (settings: Settings, electorate: Electorate) => LeaderState;
  readonly tally: (electorate: Electorate) => VoteTally;
  readonly duplicateId: (state: ElectionState) => DuplicateId;
  readonly surplusVoters: (state: ElectionState) => SurplusVoters;
}

export const UNKNOWN_LOCATION: ProcessLocation = { host: undefined, pid: undefined };

export const STATE_FACTORIES = Object.freeze<StateFactories>({
  voterState: (settings, recovered) => new VoterState(settings, recovered),
  leaderState: (settings, electorate) => new LeaderState(settings, electorate),
  tally: (electorate) => new VoteTally(electorate),
  duplicateId: (state) => new DuplicateId(state),
  surplusVoters: ({ settings, outbox, deadlines }) => new SurplusVoters(settings, outbox, deadlines),
});

/**
 * All election state of one node, and the role transitions that any role can trigger. The role classes read and modify
 * it, and keep no state of their own.
 */
export class ElectionState {
  readonly settings: Settings;
  readonly incarnation: Incarnation;
  readonly location: ProcessLocation;
  readonly rng: Rng;
  readonly factories: StateFactories;
  readonly deadlines = new DeadlineTable();
  readonly outbox = new Outbox();
  readonly voterState: VoterState;
  readonly campaignDelay: CampaignDelay;
  readonly writeTimer = new WriteTimer();
  readonly duplicateId: DuplicateId;
  /** Undefined if voters are listed, because their ids then decide who counts (rule 3, cluster). */
  readonly surplusVoters: SurplusVoters | undefined;

  /** The voters whose votes and lease grants currently count. */
  electorate: Electorate;
  role: Role = 'follower';
  /** Reason for the last visible state change. */
  reason: ChangeReason = 'electionTimeout';
  /** Reason for the last loss of leadership. Separate from `reason`, which the same input may overwrite. */
  lossReason: ChangeReason = 'leaseExpired';
  /** True from gaining the lease until losing it. The visible state is LEADER during that time. */
  leading = false;
  /** Set while the role is `leader`. */
  leaderState: LeaderState | undefined;
  /** The current vote or pre-vote round; set while the role is `preCandidate` or `candidate`. */
  candidacy: Candidacy | undefined;
  /** Set after stepping down, until a successor takes over or the transfer times out. */
  transfer: TransferRequest | undefined;
  /** False while the application cannot do a leader's work (rule 10, heir). */
  canLead = true;
  /** Replaces the priority of the settings, in a hosted group (rule G13, balance). */
  preference: number | undefined;
  /** The storage ids of the voters, if this node belongs to a replica (rule 22, lost disk). */
  seats: Seats | undefined;
  /** Number of the latest vote or pre-vote round. */
  round: number;
  /** The leader seen in this term. It is remembered even after it goes silent. */
  termLeader: NodeId | undefined;
  /** True as long as `termLeader` is believed to lead. */
  isLed = false;
  /** Two leaders were seen in this term, so neither is followed (rule 14, impossible things). */
  disputed = false;
  /** The highest term in which a node outside the voter list was seen to lead during this term (rule 11); else 0. */
  unlistedLeaderTerm: Term = 0;
  /** The latest heartbeat round received in this term. */
  receivedRound = 0;
  /** Elections lost since the last contact with a leader. */
  lossesInRow = 0;
  /** Candidacies given up for lack of a response since the last contact with a leader (rule 5, slow writes). */
  timeoutsInRow = 0;
  /** Until then, no election timeout starts a campaign, so that a Go peer can catch up with the term (rule 15). */
  yieldsUntilMs: number | undefined;

  constructor(
    { settings, rng, incarnation, location = UNKNOWN_LOCATION, recovered }: ElectorOptions,
    factories: StateFactories,
  ) {
    this.settings = settings;
    this.electorate = settings.electorate;
    this.incarnation = incarnation;
    this.location = location;
    this.rng = rng;
    this.factories = factories;
    this.voterState = factories.voterState(settings, recovered);
    this.campaignDelay = new CampaignDelay(settings, rng);
    this.duplicateId = factories.duplicateId(this);
    if (settings.electorate.voters === undefined && !settings.observer)
      this.surplusVoters = factories.surplusVoters(this);
    // Start at random, so that a response to a previous process's request is not mistaken for a response to ours.
    this.round = Math.floor(rng.next() * 2 ** 32);
  }

  /** This node must not vote while its id is duplicated or there are too many voters (rules 3 and 4). */
  get isInDoubt(): boolean {
    return this.duplicateId.present || this.hasSurplusVoters;
  }

  /** More voters are alive than the cluster's size (rule 3, cluster). */
  get hasSurplusVoters(): boolean {
    return this.surplusVoters?.present ?? false;
  }

  /** This node's priority as a successor; 0 while the application cannot lead (rule 10, heir). */
  get priority(): number {
    return this.canLead ? (this.preference ?? this.settings.priority) : 0;
  }

  /** A timeout in [electionTimeoutMinMs, electionTimeoutMaxMs) (rule 5, election timeout). */
  randomTimeoutMs(): number {
    const { electionTimeoutMinMs, electionTimeoutMaxMs } = this.settings.timings;
    return electionTimeoutMinMs + this.rng.next() * (electionTimeoutMaxMs - electionTimeoutMinMs);
  }

  /**
   * How long the pending or the last write of term and vote has taken, if two such writes outlast the shortest round of
   * an election (rule 5, slow writes); otherwise 0. A write that ended before the last contact with a leader is forgotten.
   */
  slowWriteMs(nowMs: number): number {
    const writeMs = this.writeTimer.durationMs(nowMs);
    return 2 * writeMs > this.settings.leaseMs ? writeMs : 0;
  }

  /** The delay before a request is retried: 50 to 100 % of the request interval (rule 6, pre-vote). */
  requestDelayMs(): number {
    return this.settings.timings.requestIntervalMs * (0.5 + 0.5 * this.rng.next());
  }

  // ---------------------------------------------------------------- role and term transitions

  /** A leader has been elected, so the next election starts without any backoff. */
  endElection(): void {
    this.lossesInRow = 0;
    this.timeoutsInRow = 0;
    this.writeTimer.forget();
  }

  /** Becomes a follower and restarts the election timeout. */
  becomeFollower(reason: ChangeReason, { nowMs }: Instant): void {
    if (this.role !== 'follower') this.#leaveRole(reason);
    this.deadlines.set(DUE.election, nowMs + this.campaignDelay.waitMs());
  }

  /** Ends leadership, even if it never became visible for lack of a lease. */
  loseLeadership(reason: ChangeReason, at: Instant): void {
    this.leading = false;
    this.lossReason = reason;
    this.leaderState = undefined;
    this.campaignDelay.forget();
    this.becomeFollower(reason, at);
  }

  /** Stops leading or campaigning. Does nothing for a follower. */
  revertToFollower(reason: ChangeReason, at: Instant): void {
    if (this.role === 'leader') this.loseLeadership(reason, at);
    else if (this.role !== 'follower') this.becomeFollower(reason, at);
  }

  /** Adopts a newer term seen in a message, as a follower (diss. 3.3). */
  adoptTerm(term: Term, at: Instant): void {
    this.revertToFollower('newerTerm', at);
    this.enterTerm(term);
  }

  /** Enters a term and forgets the old one, except for the leases granted in it (rule 7, stickiness). */
  enterTerm(term: Term): void {
    this.voterState.enterTerm(term);
    this.isLed = false;
    this.termLeader = undefined;
    this.disputed = false;
    this.unlistedLeaderTerm = 0;
    this.receivedRound = 0;
    this.transfer = undefined;
    this.deadlines.clear(DUE.transfer);
  }

  #leaveRole(reason: ChangeReason): void {
    this.role = 'follower';
    this.reason = reason;
    this.isLed = false;
    this.candidacy = undefined;
    this.deadlines.clear(DUE.request);
    this.deadlines.clear(DUE.heartbeat);
    this.deadlines.clear(DUE.lease);
  }
}

/** Measures how long the writes of term and vote take (rule 5, slow writes). */
class WriteTimer {
  #beganMs: number | undefined;
  #lastMs = 0;

  /** A write that is queued behind another counts from the end of that one. */
  observe({ isWriting }: VoterState, nowMs: number): void {
    if (isWriting) this.#beganMs ??= nowMs;
  }

  finish(voterState: VoterState, nowMs: number): void {
    this.#lastMs = nowMs - (this.#beganMs ?? nowMs);
    this.#beganMs = undefined;
    this.observe(voterState, nowMs);
  }

  forget(): void {
    this.#lastMs = 0;
  }

  /** The duration of the last write, or of the pending one if that is longer already. */
  durationMs(nowMs: number): number {
    return Math.max(this.#lastMs, nowMs - (this.#beganMs ?? nowMs));
  }
}

/**
 * Decides how long a follower waits to campaign after the leader goes silent (rule 10, heir). The designated successor
 * goes first and the others give it a head start, unless both it and the leader are known to be gone.
 */
class CampaignDelay {
  readonly #settings: Settings;
  readonly #rng: Rng;
  /** The current leader, and the successor named in its latest heartbeat. */
  #leader: NodeId | undefined;
  #heir: NodeId | undefined;
  #isLeaderGone = false;
  /**
   * The successor is considered gone until this time. A leader soon replaces a silent successor, so one that is still
   * named afterwards must be back.
   */
  #heirGoneUntilMs: number | undefined;

  constructor(settings: Settings, rng: Rng) {
    this.#settings = settings;
    this.#rng = rng;
  }

  /** Whether this node is the designated successor. */
  get isOwn(): boolean {
    return this.#heir === this.#settings.id;
  }

  /** Records a heartbeat, which overrides any earlier hint that the leader is gone. */
  observe(leader: NodeId, heir: NodeId | undefined): void {
    if (this.#heirGoneUntilMs !== undefined && heir !== this.#heir) this.#heirGoneUntilMs = undefined;
    this.#leader = leader;
    this.#heir = heir;
    this.#isLeaderGone = false;
  }

  forget(): void {
    this.#leader = undefined;
    this.#heir = undefined;
    this.#isLeaderGone = false;
  }

  /**
   * Records the transport's hint that `id` is gone. Only the leader and its successor matter.
   * @returns whether the hint is new. A follower must not draw a new random delay for each repeated hint: the shortest
   * would win, and all followers would campaign at once.
   */
  noteGone(id: NodeId, nowMs: number): boolean {
    if (id === this.#leader) {
      const isNews = !this.#isLeaderGone;
      this.#isLeaderGone = true;
      return isNews;
    }
    if (id !== this.#heir) return false;
    const isNews = isPast(this.#heirGoneUntilMs, nowMs);
    this.#heirGoneUntilMs = nowMs + this.#settings.timings.electionTimeoutMinMs;
    return isNews;
  }

  /**
   * The time from the last heartbeat until this node campaigns. Plain graft names no successor, so nobody gets a head
   * start in interop mode (rule 15).
   */
  waitMs(): number {
    const { timings, interop } = this.#settings;
    const { electionTimeoutMinMs, electionTimeoutMaxMs, heartbeatIntervalMs } = timings;
    if (this.isOwn) return electionTimeoutMinMs;
    const heirsTurnMs = interop ? 0 : heartbeatIntervalMs;
    return heirsTurnMs + electionTimeoutMinMs + this.#rng.next() * (electionTimeoutMaxMs - electionTimeoutMinMs);
  }

  /**
   * When to start a pre-vote because the leader is reported gone; `undefined` to keep the normal timeout. The successor
   * starts one heartbeat interval before its own lease grant expires, to learn when the others' grants do. If there is
   * no successor, or it is gone too, all followers start at a random time shortly after the grants expire, so that they
   * rarely split the vote.
   *
   * @param freeAtMs when this node's own lease grants expire.
   */
  earlyPreVoteAtMs(freeAtMs: number, nowMs: number): number | undefined {
    if (!this.#isLeaderGone) return undefined;
    const { heartbeatIntervalMs } = this.#settings.timings;
    if (this.isOwn) return freeAtMs - heartbeatIntervalMs;
    const heirLives = this.#heir !== undefined && isPast(this.#heirGoneUntilMs, nowMs);
    return heirLives ? undefined : freeAtMs + this.#rng.next() * heartbeatIntervalMs;
  }
}

import { type Instant, isPast } from '../../base/instants.js';
import type { Incarnation, ProcessLocation, Term } from '../../base/messages.js';
import type { NodeId } from '../../base/names.js';
import type { Rng } from '../../base/random.js';
import type { ChangeReason, Role } from '../../base/states.js';
import type { Electorate } from '../membership/electorate.js';
import type { Seats } from '../membership/seats.js';
import type { Candidacy } from './candidacy.js';
import { VoteTally } from './candidacy.js';
import { DeadlineTable, DUE, Outbox } from './effects.js';
import type { TransferRequest } from './leader-state.js';
import { LeaderState } from './leader-state.js';
import type { Settings } from './options.js';
import { DuplicateId, SurplusVoters } from './voter-conflicts.js';
import { type Recovered, VoterState } from './voter-state.js';

/** Everything that an elector needs to start. */
export interface ElectorStart {
  readonly settings: Settings;
  readonly rng: Rng;
  readonly incarnation: Incarnation;
  /** The place of this process, for the operator of another one with the same id (rule 4, identity). Default: unknown. */
  readonly location?: ProcessLocation;
  /** The content of the log (rule 1, term and vote). */
  readonly recovered: Recovered;
}

/** Makes the objects that an election remembers things in. Tests hand in others, to take a rule away. */
export interface ElectionMemory {
  readonly voterState: (settings: Settings, recovered: Recovered) => VoterState;
  readonly leaderState: (settings: Settings, electorate: Electorate) => LeaderState;
  readonly tally: (electorate: Electorate) => VoteTally;
  readonly duplicateId: (state: ElectionState) => DuplicateId;
  readonly surplusVoters: (state: ElectionState) => SurplusVoters;
}

export const UNKNOWN_LOCATION: ProcessLocation = { host: undefined, pid: undefined };

export const ELECTION_MEMORY = Object.freeze<ElectionMemory>({
  voterState: (settings, recovered) => new VoterState(settings, recovered),
  leaderState: (settings, electorate) => new LeaderState(settings, electorate),
  tally: (electorate) => new VoteTally(electorate),
  duplicateId: (state) => new DuplicateId(state),
  surplusVoters: ({ settings, outbox, deadlines }) => new SurplusVoters(settings, outbox, deadlines),
});

/**
 * Everything that one node knows about its election, and the changes of role that any duty can bring about. The duties
 * of each role read and change it; none of them keeps anything of its own.
 */
export class ElectionState {
  readonly settings: Settings;
  readonly incarnation: Incarnation;
  readonly location: ProcessLocation;
  readonly rng: Rng;
  readonly memory: ElectionMemory;
  readonly deadlines = new DeadlineTable();
  readonly outbox = new Outbox();
  readonly voterState: VoterState;
  readonly campaignDelay: CampaignDelay;
  readonly duplicateId: DuplicateId;
  /** Undefined where voters are listed: there ids decide who counts (rule 3, cluster). */
  readonly surplusVoters: SurplusVoters | undefined;

  /** The voters whose votes and promises count now. */
  electorate: Electorate;
  role: Role = 'follower';
  /** Reason of the last change that shows. */
  reason: ChangeReason = 'electionTimeout';
  /** Reason of the last loss of leadership. Kept apart from `reason`, which the same input may overwrite. */
  lossReason: ChangeReason = 'leaseExpired';
  /** True from the moment when the lease was gained until it is lost: the node shows itself as LEADER. */
  leading = false;
  /** Set while the role is `leader`. */
  leaderState: LeaderState | undefined;
  /** The present question for votes or pre-votes; set while the role is `preCandidate` or `candidate`. */
  candidacy: Candidacy | undefined;
  /** Set after leadership was given up, until somebody has taken over or the time for that has passed. */
  transfer: TransferRequest | undefined;
  /** False while the application cannot do a leader's work (rule 10, heir). */
  canLead = true;
  /** The directories that count, if this node belongs to a replica (rule 22, lost disk). */
  seats: Seats | undefined;
  /** Number of the last question for votes. */
  round: number;
  /** The leader that was heard in this term. It stays known when it falls silent. */
  termLeader: NodeId | undefined;
  /** True as long as `termLeader` is believed to lead. */
  isLed = false;
  /** Two leaders of this term were heard: neither is followed (rule 14, impossible things). */
  disputed = false;
  /** The newest round of the leader's heartbeats that was heard in this term. */
  heardRound = 0;
  /** Elections lost since a leader was last heard. */
  lossesInRow = 0;

  constructor(
    { settings, rng, incarnation, location = UNKNOWN_LOCATION, recovered }: ElectorStart,
    memory: ElectionMemory,
  ) {
    this.settings = settings;
    this.electorate = settings.electorate;
    this.incarnation = incarnation;
    this.location = location;
    this.rng = rng;
    this.memory = memory;
    this.voterState = memory.voterState(settings, recovered);
    this.campaignDelay = new CampaignDelay(settings, rng);
    this.duplicateId = memory.duplicateId(this);
    if (settings.electorate.voters === undefined && !settings.observer) this.surplusVoters = memory.surplusVoters(this);
    // Not from 0: an answer to a question of this process's predecessor must not pass for one to its own.
    this.round = Math.floor(rng.next() * 2 ** 32);
  }

  /** Votes of this node mean nothing while its id, or the number of voters, is in doubt (rules 3 and 4). */
  get isInDoubt(): boolean {
    return this.duplicateId.present || this.hasSurplusVoters;
  }

  /** More voters are alive than the cluster's size (rule 3, cluster). */
  get hasSurplusVoters(): boolean {
    return this.surplusVoters?.present ?? false;
  }

  /** This node's priority as an heir: none while the application cannot lead (rule 10, heir). */
  get priority(): number {
    return this.canLead ? this.settings.priority : 0;
  }

  /** A wait in [electionTimeoutMinMs, electionTimeoutMaxMs) (rule 5, election timeout). */
  randomTimeoutMs(): number {
    const { electionTimeoutMinMs, electionTimeoutMaxMs } = this.settings.timings;
    return electionTimeoutMinMs + this.rng.next() * (electionTimeoutMaxMs - electionTimeoutMinMs);
  }

  /** The wait before a request is repeated: from half of the interval to all of it (rule 6, pre-vote). */
  requestDelayMs(): number {
    return this.settings.timings.requestIntervalMs * (0.5 + 0.5 * this.rng.next());
  }

  // ---------------------------------------------------------------- changes of role and term

  /** Follows, and waits for a leader until the election timeout. */
  becomeFollower(reason: ChangeReason, { nowMs }: Instant): void {
    if (this.role !== 'follower') this.#leaveRole(reason);
    this.deadlines.set(DUE.election, nowMs + this.campaignDelay.waitMs());
  }

  /** Ends leadership, also one that was never shown for want of a lease. */
  loseLeadership(reason: ChangeReason, at: Instant): void {
    this.leading = false;
    this.lossReason = reason;
    this.leaderState = undefined;
    this.campaignDelay.forget();
    this.becomeFollower(reason, at);
  }

  /** Gives up to lead, or to stand for election, whichever this node does. */
  standBack(reason: ChangeReason, at: Instant): void {
    if (this.role === 'leader') this.loseLeadership(reason, at);
    else if (this.role !== 'follower') this.becomeFollower(reason, at);
  }

  /** Takes over a newer term that was heard of (diss. 3.3), as a follower. */
  adoptTerm(term: Term, at: Instant): void {
    this.standBack('newerTerm', at);
    this.enterTerm(term);
  }

  /** Begins a term. All that was known of the old one is over, except the promises made in it (rule 7, stickiness). */
  enterTerm(term: Term): void {
    this.voterState.enterTerm(term);
    this.isLed = false;
    this.termLeader = undefined;
    this.disputed = false;
    this.heardRound = 0;
    this.transfer = undefined;
    this.deadlines.clear(DUE.handover);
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

/**
 * Decides how long a follower waits before it campaigns when the leader falls silent (rule 10, heir). The heir goes
 * first, and the others leave it some time. Where leader and heir are both known to be gone, there is nobody to wait
 * for.
 */
class CampaignDelay {
  readonly #settings: Settings;
  readonly #rng: Rng;
  /** The leader that this node follows, and the heir that its newest heartbeat has named. */
  #leader: NodeId | undefined;
  #heir: NodeId | undefined;
  #isLeaderGone = false;
  /**
   * End of the time for which the heir counts as gone. A leader soon names another heir when one falls silent, so an
   * heir that is still named later is back.
   */
  #heirGoneUntilMs: number | undefined;

  constructor(settings: Settings, rng: Rng) {
    this.#settings = settings;
    this.#rng = rng;
  }

  /** True when this node is the heir. */
  get isOwn(): boolean {
    return this.#heir === this.#settings.id;
  }

  /** Notes a heartbeat. The leader is not gone, whatever was said of it before. */
  hear(leader: NodeId, heir: NodeId | undefined): void {
    if (this.#heirGoneUntilMs !== undefined && heir !== this.#heir) this.#heirGoneUntilMs = undefined;
    this.#leader = leader;
    this.#heir = heir;
    this.#isLeaderGone = false;
  }

  /** Forgets leader and heir: this node follows nobody any more. */
  forget(): void {
    this.#leader = undefined;
    this.#heir = undefined;
    this.#isLeaderGone = false;
  }

  /**
   * Notes that the transport calls `id` gone. Only leader and heir matter.
   * @returns true when that is news. A follower must not draw a new random delay at each repetition: the shortest would
   * win, and all followers would ask at once.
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
   * The time from the last heartbeat until this node campaigns, in milliseconds. Plain graft names no heir, so in
   * interop mode nobody goes first (rule 15, interop mode).
   */
  waitMs(): number {
    const { timings, interop } = this.#settings;
    const { electionTimeoutMinMs, electionTimeoutMaxMs, heartbeatIntervalMs } = timings;
    if (this.isOwn) return electionTimeoutMinMs;
    const heirsTurnMs = interop ? 0 : heartbeatIntervalMs;
    return heirsTurnMs + electionTimeoutMinMs + this.#rng.next() * (electionTimeoutMaxMs - electionTimeoutMinMs);
  }

  /**
   * The time at which to ask for pre-votes because the leader is said to be gone; `undefined` when that changes
   * nothing. The heir asks a heartbeat interval before its own promise ends, to learn when the others' promises do.
   * Where there is no heir, or it is gone as well, all followers ask soon after the promises have ended, at random, so
   * that they seldom split the vote.
   *
   * @param freeAtMs the time at which this node's own promises end.
   */
  askEarlyAtMs(freeAtMs: number, nowMs: number): number | undefined {
    if (!this.#isLeaderGone) return undefined;
    const { heartbeatIntervalMs } = this.#settings.timings;
    if (this.isOwn) return freeAtMs - heartbeatIntervalMs;
    const heirLives = this.#heir !== undefined && isPast(this.#heirGoneUntilMs, nowMs);
    return heirLives ? undefined : freeAtMs + this.#rng.next() * heartbeatIntervalMs;
  }
}

import type { Instant } from '../../base/instants.js';
import { SentRounds } from '../../base/lease.js';
import type { HeartbeatResponse, Incarnation, Term } from '../../base/messages.js';
import type { NodeId } from '../../base/names.js';
import type { Electorate } from '../membership/electorate.js';
import type { Candidacy } from './candidacy.js';
import type { Settings } from './options.js';

/** Everything that a leader of one term knows: its heartbeats, the answers to them, its lease and its heir. */
export class LeaderState {
  /** End of the lease by the monotonic clock (rule 8, lease); `-Infinity` before the first. */
  leaseEndMs = Number.NEGATIVE_INFINITY;
  /** End of the lease by wall time, which goes on while a machine is suspended. */
  leaseEndWallMs = Number.NEGATIVE_INFINITY;
  /** The voter that should take over first (rule 10, heir). */
  heir: NodeId | undefined;
  /** The newest round that a quorum has answered. This leader counts as one that has. */
  quorumRound = 0;

  readonly rounds: SentRounds;
  /** The other voters. */
  readonly peers: FollowerProgress[] = [];
  readonly #settings: Settings;
  readonly #electorate: Electorate;
  readonly #doubtRounds: number;
  /** True in a cluster of one voter: its leader waits for no answer. */
  readonly #isQuorumAlone: boolean;
  /** The voters whose votes were promises, if the first lease rests on votes. */
  #standing: readonly NodeId[] = [];

  constructor(settings: Settings, electorate: Electorate) {
    this.#settings = settings;
    this.#electorate = electorate;
    this.#isQuorumAlone = electorate.isQuorum([settings.id]);
    const { heartbeatIntervalMs, electionTimeoutMaxMs } = settings.timings;
    this.rounds = new SentRounds(Math.ceil(settings.leaseMs / heartbeatIntervalMs) + 2);
    this.#doubtRounds = Math.ceil(electionTimeoutMaxMs / heartbeatIntervalMs);
    for (const voter of electorate.voters ?? []) {
      if (voter !== settings.id) this.peers.push(new FollowerProgress(voter));
    }
  }

  /** Tells whether the lease holds at this instant, by both clocks. */
  holds({ nowMs, wallMs }: Instant): boolean {
    return nowMs < this.leaseEndMs && wallMs < this.leaseEndWallMs;
  }

  /**
   * Starts the lease at the election, if a quorum has voted for this node and has also promised to vote for nobody else
   * (rule 8, lease). It counts from when the votes were first asked for.
   *
   * If too little of it is left, it is not taken, and the leader waits for the answers to its first heartbeats.
   * Otherwise the lease could run out before they come, and leadership would be shown and lost at once.
   */
  standOn({ standing, leaseEndMs, leaseEndWallMs }: Candidacy, nowMs: number): void {
    const { leaseMs, timings } = this.#settings;
    if (!this.#electorate.isQuorum([this.#settings.id, ...standing])) return;
    const leftMs = leaseEndMs - nowMs;
    const tookMs = leaseMs - leftMs;
    if (leftMs < tookMs + timings.heartbeatIntervalMs) return;
    this.leaseEndMs = leaseEndMs;
    this.leaseEndWallMs = leaseEndWallMs;
    this.#standing = [...standing].sort();
  }

  /** Notes that a heartbeat leaves now, and returns its round. */
  beat(at: Instant): number {
    const round = this.rounds.add(at);
    if (this.#isQuorumAlone) this.extendLease(at);
    return round;
  }

  /** Tells whether `voter` is one of the other voters. */
  knows(voter: NodeId): boolean {
    return this.#known(voter) !== undefined;
  }

  /** Takes in an answer to a heartbeat. Prolongs the lease when a quorum has now answered a newer round. */
  answer(response: HeartbeatResponse, at: Instant): AnswerFinding {
    if (response.round < 1 || response.round > this.rounds.newest) return 'stale';
    const peer = this.peer(response.voter);
    if (peer === undefined) return 'stale';
    const finding = peer.answer(response, this.rounds.newest, this.#doubtRounds);
    // An answer to the round that a quorum has answered already, or to an older one, cannot prolong the lease.
    if (finding === 'counts' && response.round > this.quorumRound) this.extendLease(at);
    return finding;
  }

  /** {@inheritDoc Elector.roundTripMs} */
  roundTripMs({ voter, round }: HeartbeatResponse, nowMs: number): number | undefined {
    const known = this.peers.find((peer) => peer.id === voter);
    // Only listed voters answer, if there is a list. A repeated answer would measure more than its round trip.
    if (known === undefined ? this.#electorate.voters !== undefined : round <= known.answeredRound) {
      return undefined;
    }
    const sentAtMs = this.rounds.sentAtMs(round);
    return sentAtMs === Number.NEGATIVE_INFINITY ? undefined : nowMs - sentAtMs;
  }

  /** Finds the voter called `id`. Where voters are not listed, each node that answers is one (rule 3, cluster). */
  peer(id: NodeId): FollowerProgress | undefined {
    return this.#known(id) ?? this.#meet(id);
  }

  #known(id: NodeId): FollowerProgress | undefined {
    return this.peers.find((peer) => peer.id === id);
  }

  #meet(id: NodeId): FollowerProgress | undefined {
    const { voters, size } = this.#electorate;
    if (voters !== undefined) return undefined;
    const peer = new FollowerProgress(id);
    if (this.peers.length > size * 2 + 8) this.peers.shift();
    this.peers.push(peer);
    return peer;
  }

  /**
   * Chooses the heir that the next heartbeats name: of the voters that answered the newest rounds, the one with the
   * highest priority. The present heir stays while it is one of the best, so that the name does not flap (rule 10,
   * heir).
   */
  chooseHeir(): void {
    const freshest = this.#freshestAnswer();
    let best: FollowerProgress | undefined;
    for (const peer of this.peers) {
      if (mayInherit(peer, freshest) && (best === undefined || this.#isBetter(peer, best))) best = peer;
    }
    this.heir = best?.id;
  }

  /**
   * Lists the voters that could take over, the best first. Voters with priority 0, and those whose id is in doubt, are
   * not among them. Before the first answer to a heartbeat, these are the voters whose votes were promises.
   */
  heirs(): readonly NodeId[] {
    const freshest = this.#freshestAnswer();
    if (freshest === 0 && this.quorumRound === 0) return this.#standing;
    return this.peers
      .filter((peer) => mayInherit(peer, freshest))
      .sort((a, b) => (this.#isBetter(a, b) ? -1 : 1))
      .map((peer) => peer.id);
  }

  /**
   * Prolongs the lease. It now ends `leaseMs` after the newest heartbeat that a quorum has answered was *sent* (rule 8,
   * lease). `_at` is for tests that override this with a broken rule.
   */
  protected extendLease(_at: Instant): void {
    const round = this.#newestQuorumRound();
    if (round > this.quorumRound) this.#countFrom(round);
  }

  /** Finds the newest round that a quorum has answered. */
  #newestQuorumRound(): number {
    if (this.#isAnsweredByQuorum(this.rounds.newest)) return this.rounds.newest;
    let newest = this.quorumRound;
    for (const { answeredRound } of this.peers) {
      if (answeredRound > newest && this.#isAnsweredByQuorum(answeredRound)) newest = answeredRound;
    }
    return newest;
  }

  /** Tells whether a quorum has answered `round` or a newer one. This leader counts as one that has. */
  #isAnsweredByQuorum(round: number): boolean {
    const ids = [this.#settings.id];
    for (const peer of this.peers) if (peer.answeredRound >= round) ids.push(peer.id);
    return this.#electorate.isQuorum(ids);
  }

  #countFrom(round: number): void {
    const { leaseMs } = this.#settings;
    this.quorumRound = round;
    this.leaseEndMs = this.rounds.sentAtMs(round) + leaseMs;
    this.leaseEndWallMs = this.rounds.sentAtWallMs(round) + leaseMs;
  }

  #freshestAnswer(): number {
    let freshest = 0;
    for (const { priority, answeredRound } of this.peers) {
      if (priority > 0 && answeredRound > freshest) freshest = answeredRound;
    }
    return freshest;
  }

  #isBetter(a: FollowerProgress, b: FollowerProgress): boolean {
    if (a.priority !== b.priority) return a.priority > b.priority;
    const { heir } = this;
    if (heir !== undefined && b.id === heir) return false;
    return (heir !== undefined && a.id === heir) || a.id < b.id;
  }
}

/** Allows for one missing round: the answer to the newest heartbeat may still be on its way. */
function mayInherit(peer: FollowerProgress, freshestAnswer: number): boolean {
  return peer.priority > 0 && peer.answeredRound > 0 && peer.answeredRound >= freshestAnswer - 1;
}

/** The meaning of an answer to a heartbeat for the leader. */
export type AnswerFinding =
  /** It counts. */
  | 'counts'
  /** It is older than another answer, or the voter sent it before it was restarted (rule 4, identity). */
  | 'stale'
  /** Two live processes answer under this id (rule 4). */
  | 'twins';

/** One other voter, as the leader knows it from the answers to its heartbeats. */
export class FollowerProgress {
  readonly id: NodeId;
  /** The newest round that it has answered; 0 before the first answer, and while its id is in doubt. */
  answeredRound = 0;
  /** Its priority as an heir (rule 10, heir). */
  priority = 0;
  /** The process that answers now. */
  incarnation: Incarnation = 0;
  /** The process that answered before; 0 when there was none. */
  formerIncarnation: Incarnation = 0;
  /** The newest round that had been sent when the present process was first heard. */
  #sinceRound = 0;
  #doubtedUntilRound = 0;

  constructor(id: NodeId) {
    this.id = id;
  }

  /**
   * Takes in an answer. After a restart, a voter answers with a new incarnation. Late answers of the old process still
   * come in: those to rounds that were sent before the new process was first heard say nothing. But if the old process
   * answers a round that was sent later, two live processes share the id.
   *
   * @param newestRound the newest round that the leader has sent.
   * @param doubtRounds the number of rounds that must pass with one owner of the id before its answers count again.
   */
  answer(response: HeartbeatResponse, newestRound: number, doubtRounds: number): AnswerFinding {
    const { incarnation, round } = response;
    if (incarnation !== this.incarnation) {
      if (round <= this.#sinceRound) return 'stale';
      if (incarnation === this.formerIncarnation) {
        this.#doubtedUntilRound = newestRound + doubtRounds;
        this.answeredRound = 0;
        return 'twins';
      }
      this.formerIncarnation = this.incarnation;
      this.incarnation = incarnation;
      this.#sinceRound = newestRound;
    }
    if (round <= this.#doubtedUntilRound) return 'stale';
    this.priority = response.priority;
    if (round <= this.answeredRound) return 'stale';
    this.answeredRound = round;
    return 'counts';
  }
}

/** The number of messages to the first heir before the others are asked too. */
const FIRST_HEIR_TURNS = 4;

/**
 * Decides which voter is asked to take over (rule 9, leadership transfer). A message may get lost, so there are
 * several.
 */
export class TransferRequest {
  readonly #term: Term;
  readonly #heirs: readonly NodeId[];
  readonly #endsAtMs: number;
  #sent = 0;

  /** @param heirs the voters that could take over, the best first; not empty. */
  constructor(term: Term, heirs: readonly NodeId[], endsAtMs: number) {
    this.#term = term;
    this.#heirs = heirs;
    this.#endsAtMs = endsAtMs;
  }

  /** The voter to ask now; undefined once the term or the time for it is over. */
  next(term: Term, nowMs: number): NodeId | undefined {
    if (term !== this.#term || nowMs >= this.#endsAtMs) return undefined;
    const turn = Math.max(0, this.#sent - FIRST_HEIR_TURNS + 1);
    this.#sent += 1;
    return this.#heirs[turn % this.#heirs.length];
  }
}

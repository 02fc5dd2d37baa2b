import { type Instant, isPast } from '../../base/instants.ts';
import { type LeaseEnd, leaseLeftMs, SentRounds } from '../../base/lease.ts';
import type { HeartbeatResponse, Term } from '../../base/messages.ts';
import type { NodeId } from '../../base/names.ts';
import type { Candidacy } from './candidacy.ts';
import type { Electorate } from './electorate.ts';
import { FollowerProgress, type ResponseResult } from './follower-progress.ts';
import { heartbeatIntervalFor, leaseFromGrantMs } from './grants.ts';
import type { Settings } from './options.ts';
import type { RosterMember } from './seats.ts';
import type { Sleep } from './sleep.ts';

/** A lease of `leaseMs`, counted from the sending of the heartbeat `round`. */
interface Renewal {
  readonly round: number;
  readonly leaseMs: number;
}

/** A leader's state for one term: heartbeats sent, responses received, its lease and its designated successor. */
export class LeaderState {
  /** End of the lease by the monotonic clock (rule 8, lease); `-Infinity` before the first. */
  leaseEndMs = Number.NEGATIVE_INFINITY;
  /** End of the lease by wall time, which keeps running while a machine is suspended. */
  leaseEndWallMs = Number.NEGATIVE_INFINITY;
  /** The duration of the latest renewal: the configured lease, or less while a voter has shorter timings. */
  leaseMs: number;
  /** The designated successor (rule 10, heir). */
  heir: NodeId | undefined;
  /** The latest round acknowledged by a quorum, counting this leader. */
  quorumRound = 0;
  /** Set while the beats of its host stand for this leader's heartbeats (rule G8, idle groups). */
  sleep: Sleep | undefined;

  readonly rounds: SentRounds;
  /** The other voters, and among replicas also the members without a vote. */
  peers: FollowerProgress[] = [];
  readonly #settings: Settings;
  #electorate: Electorate;
  readonly #doubtRounds: number;
  /** True in a single-voter cluster, whose leader needs no responses. */
  #isQuorumAlone: boolean;
  /** The voters that granted a lease with their vote, if the first lease came from the election. */
  #grantors: readonly NodeId[] = [];
  #pausedUntilMs: number | undefined;

  constructor(settings: Settings, electorate: Electorate) {
    this.#settings = settings;
    this.leaseMs = settings.leaseMs;
    this.#electorate = electorate;
    this.#isQuorumAlone = electorate.isQuorum([settings.id]);
    const { heartbeatIntervalMs, electionTimeoutMaxMs } = settings.timings;
    this.rounds = new SentRounds(Math.ceil(settings.leaseMs / heartbeatIntervalMs) + 2);
    this.#doubtRounds = Math.ceil(electionTimeoutMaxMs / heartbeatIntervalMs);
    for (const voter of electorate.voters ?? []) {
      if (voter !== settings.id) this.peers.push(new FollowerProgress(voter));
    }
  }

  /** The heartbeat interval that fits {@link LeaderState.leaseMs}. */
  get intervalMs(): number {
    return heartbeatIntervalFor(this.#settings.timings, this.leaseMs);
  }

  /** Counts by a new configuration from now on. The lease stays, since it fits that one too (rule 35). */
  reconfigure(electorate: Electorate, members: readonly RosterMember[]): void {
    const own = this.#settings.id;
    this.#electorate = electorate;
    this.#isQuorumAlone = electorate.isQuorum([own]);
    this.#pausedUntilMs = undefined;
    this.#grantors = this.#grantors.filter((id) => electorate.includes(id));
    this.peers = members
      .filter(({ id }) => id !== own)
      .map(({ id, storageId, role }) => {
        const known = this.#known(id);
        const peer =
          known !== undefined && (known.storageId ?? storageId) === storageId ? known : new FollowerProgress(id);
        peer.storageId = storageId;
        peer.isLearner = role === 'learner';
        return peer;
      });
  }

  /** Keeps the lease on its current heartbeat, so that distant members have time to answer that one (rule 35). */
  pauseRenewal(untilMs: number): void {
    this.#pausedUntilMs = untilMs;
  }

  /** The latest round that a member has acknowledged; 0 for none. */
  roundOf(id: NodeId): number {
    return this.#known(id)?.ackedRound ?? 0;
  }

  /** Whether a member's grant lasts until the lease ends. After a short grant, a longer lease first has to run down. */
  isBackedBy(id: NodeId): boolean {
    const peer = this.#known(id);
    if (peer === undefined || peer.ackedRound < this.quorumRound) return false;
    const { endMs, endWallMs } = this.#endOf(peer.ackedRound, this.#leaseFrom(peer));
    return endMs >= this.leaseEndMs && endWallMs >= this.leaseEndWallMs;
  }

  /** Whether a member has acknowledged none of the heartbeats of the last `electionTimeoutMaxMs`. */
  isSilent(id: NodeId): boolean {
    if (this.sleep !== undefined) return this.sleep.coverOf(id)?.isOver !== false;
    return this.rounds.newest - this.roundOf(id) > this.#doubtRounds;
  }

  /** Whether the heartbeat `round` was sent less than a lease ago. */
  isRecent(round: number, nowMs: number): boolean {
    return round > 0 && nowMs - this.rounds.sentAtMs(round) < this.#settings.leaseMs;
  }

  /** The age of the latest heartbeat that a member has acknowledged. Beyond a lease, it is estimated from the interval. */
  lastHeardMs(id: NodeId, nowMs: number): number | undefined {
    const { rounds } = this;
    const cover = this.sleep?.coverOf(id);
    if (cover !== undefined) return nowMs - cover.sent.nowMs;
    const round = this.roundOf(id);
    if (round === 0) return undefined;
    const estimateMs = rounds.sentAtMs(rounds.newest) - (rounds.newest - round) * this.intervalMs;
    return nowMs - (Number.isFinite(rounds.sentAtMs(round)) ? rounds.sentAtMs(round) : estimateMs);
  }

  /** Whether the lease is valid at this instant, by both clocks. */
  holds({ nowMs, wallMs }: Instant): boolean {
    if (this.sleep === undefined) return nowMs < this.leaseEndMs && wallMs < this.leaseEndWallMs;
    const { endMs, endWallMs } = this.leaseEnd;
    return nowMs < endMs && wallMs < endWallMs;
  }

  /** The end of the lease. While this leader sleeps, it advances without any input (rule G7, leases). */
  get leaseEnd(): LeaseEnd {
    const fromHeartbeats = { endMs: this.leaseEndMs, endWallMs: this.leaseEndWallMs };
    if (this.sleep === undefined) return fromHeartbeats;
    const { leaseEnd: fromBeats, comparedAt: at } = this.sleep;
    return leaseLeftMs(fromHeartbeats, at) > leaseLeftMs(fromBeats, at) ? fromHeartbeats : fromBeats;
  }

  /**
   * Ends the sleep, and keeps its lease. The answered beats become heartbeat rounds, numbered as if one had been sent in
   * every interval, so no other rule has to know of beats.
   */
  wake(): void {
    const { sleep, rounds, leaseEnd } = this;
    if (sleep === undefined) return;
    const quorumBeat = sleep.quorumSupport.sent;
    // A beat from before the last heartbeat counts as that one. A later round asks more of a change of members (rule 35).
    let quorumRound = rounds.newest;
    for (const { voter, sent } of [...sleep.covers].sort((one, other) => one.sent.nowMs - other.sent.nowMs)) {
      const elapsedMs = sent.nowMs - rounds.sentAtMs(rounds.newest);
      if (elapsedMs > 0) {
        rounds.skip(Math.max(0, Math.floor(elapsedMs / this.intervalMs) - 1));
        rounds.add(sent);
      }
      const peer = this.#known(voter);
      if (peer !== undefined && elapsedMs >= 0) peer.ackedRound = rounds.newest;
      if (sent.nowMs <= quorumBeat.nowMs) quorumRound = rounds.newest;
    }
    this.sleep = undefined;
    if (leaseEnd.endMs === this.leaseEndMs && leaseEnd.endWallMs === this.leaseEndWallMs) return;
    this.quorumRound = quorumRound;
    this.leaseEndMs = leaseEnd.endMs;
    this.leaseEndWallMs = leaseEnd.endWallMs;
  }

  /**
   * Starts the lease at election time if a quorum granted one with its votes (rule 8, lease). It counts from the first
   * vote request.
   *
   * If too little of it remains, the leader waits for its first heartbeat responses instead. Otherwise the lease could
   * expire before they arrive, and leadership would be announced and lost immediately.
   */
  startLeaseFromVotes({ grantors, leaseEndMs, leaseEndWallMs }: Candidacy, nowMs: number): void {
    const { leaseMs, timings } = this.#settings;
    if (!this.#electorate.isQuorum([this.#settings.id, ...grantors])) return;
    const leftMs = leaseEndMs - nowMs;
    const tookMs = leaseMs - leftMs;
    if (leftMs < tookMs + timings.heartbeatIntervalMs) return;
    this.leaseEndMs = leaseEndMs;
    this.leaseEndWallMs = leaseEndWallMs;
    this.#grantors = [...grantors].sort();
  }

  /** Records that a heartbeat is sent now, and returns its round. */
  nextRound(at: Instant): number {
    const round = this.rounds.add(at);
    if (this.#isQuorumAlone) this.extendLease(at);
    return round;
  }

  knows(voter: NodeId): boolean {
    return this.#known(voter) !== undefined;
  }

  /** Renews the lease if this response completes a quorum for a newer round. */
  recordResponse(response: HeartbeatResponse, at: Instant): ResponseResult {
    if (response.round < 1 || response.round > this.rounds.newest) return 'stale';
    const peer = this.peer(response.voter);
    if (peer === undefined) return 'stale';
    const result = peer.recordResponse(response, this.rounds.newest, this.#doubtRounds);
    // A response to a round that a quorum has already acknowledged cannot renew the lease.
    if (result === 'counts' && response.round > this.quorumRound) this.extendLease(at);
    return result;
  }

  /** {@inheritDoc Elector.roundTripMs} */
  roundTripMs({ voter, round }: HeartbeatResponse, nowMs: number): number | undefined {
    const known = this.peers.find((peer) => peer.id === voter);
    // Ignore unlisted voters, and duplicate responses, which would overstate the round trip.
    if (known === undefined ? this.#electorate.voters !== undefined : round <= known.ackedRound) {
      return undefined;
    }
    const sentAtMs = this.rounds.sentAtMs(round);
    return sentAtMs === Number.NEGATIVE_INFINITY ? undefined : nowMs - sentAtMs;
  }

  /** Finds a voter's progress. If voters are not listed, any node that responds is a voter (rule 3, cluster). */
  peer(id: NodeId): FollowerProgress | undefined {
    return this.#known(id) ?? this.#addPeer(id);
  }

  #known(id: NodeId): FollowerProgress | undefined {
    return this.peers.find((peer) => peer.id === id);
  }

  #addPeer(id: NodeId): FollowerProgress | undefined {
    const { voters, size } = this.#electorate;
    if (voters !== undefined) return undefined;
    const peer = new FollowerProgress(id);
    if (this.peers.length > size * 2 + 8) this.peers.shift();
    this.peers.push(peer);
    return peer;
  }

  /**
   * Chooses the successor to name in the next heartbeats: the highest priority among the voters that acknowledged the
   * latest rounds. The current successor wins ties, so that the choice does not flap (rule 10, heir).
   */
  chooseHeir(): void {
    const freshest = this.#newestAck();
    let best: FollowerProgress | undefined;
    for (const peer of this.peers) {
      if (this.#maySucceed(peer, freshest) && (best === undefined || this.#isBetter(peer, best))) best = peer;
    }
    this.heir = best?.id;
  }

  /**
   * Lists the possible successors, best first, excluding voters with priority 0 or a duplicate id. Before the first
   * heartbeat response, these are the voters that granted a lease with their vote.
   */
  heirs(): readonly NodeId[] {
    const freshest = this.#newestAck();
    if (freshest === 0 && this.quorumRound === 0) return this.#grantors;
    return this.peers
      .filter((peer) => this.#maySucceed(peer, freshest))
      .sort((a, b) => (this.#isBetter(a, b) ? -1 : 1))
      .map((peer) => peer.id);
  }

  /**
   * Extends the lease from the *send* time of the latest heartbeat acknowledged by a quorum (rule 8, lease).
   */
  protected extendLease({ nowMs }: Instant): void {
    if (!isPast(this.#pausedUntilMs, nowMs)) return;
    const round = this.#newestQuorumRound();
    if (round > this.quorumRound) this.#countFrom(round, nowMs);
  }

  #newestQuorumRound(): number {
    if (this.#isAckedByQuorum(this.rounds.newest)) return this.rounds.newest;
    let newest = this.quorumRound;
    for (const { ackedRound } of this.peers) {
      if (ackedRound > newest && this.#isAckedByQuorum(ackedRound)) newest = ackedRound;
    }
    return newest;
  }

  /** Whether a quorum, counting this leader, has acknowledged `round` or a later one. */
  #isAckedByQuorum(round: number): boolean {
    const ids = [this.#settings.id];
    for (const peer of this.peers) if (peer.ackedRound >= round) ids.push(peer.id);
    return this.#electorate.isQuorum(ids);
  }

  #countFrom(quorumRound: number, nowMs: number): void {
    this.quorumRound = quorumRound;
    const { round, leaseMs } = this.#chooseRenewal(quorumRound, nowMs);
    const { endMs, endWallMs } = this.#endOf(round, leaseMs);
    if (endMs > nowMs) this.leaseMs = leaseMs;
    // Earlier, longer grants still hold, and callers may rely on the remaining time that they were told.
    if (endMs < this.leaseEndMs && endWallMs < this.leaseEndWallMs) return;
    this.leaseEndMs = endMs;
    this.leaseEndWallMs = endWallMs;
  }

  /**
   * Follows the shortest grant, unless the round trip has used up half of it. One member whose timings are too short for
   * the network must not end a leadership that a quorum of longer grants supports.
   */
  #chooseRenewal(quorumRound: number, nowMs: number): Renewal {
    const isUsable = ({ round, leaseMs }: Renewal): boolean => nowMs - this.rounds.sentAtMs(round) <= leaseMs / 2;
    const shortest = { round: quorumRound, leaseMs: this.#shortestLeaseMs(quorumRound) };
    if (isUsable(shortest)) return shortest;
    const granted = this.peers.map((peer) => ({ round: peer.ackedRound, leaseMs: this.#leaseFrom(peer) }));
    return granted.find((each) => isUsable(each) && this.isGrantedByQuorum(each)) ?? shortest;
  }

  protected isGrantedByQuorum({ round, leaseMs }: Renewal): boolean {
    const grantors = this.peers.filter((peer) => peer.ackedRound >= round && this.#leaseFrom(peer) >= leaseMs);
    return this.#electorate.isQuorum([this.#settings.id, ...grantors.map(({ id }) => id)]);
  }

  #endOf(round: number, leaseMs: number): LeaseEnd {
    return { endMs: this.rounds.sentAtMs(round) + leaseMs, endWallMs: this.rounds.sentAtWallMs(round) + leaseMs };
  }

  /**
   * The lease that the shortest recent grant supports. Voters outside the quorum of `round` and staging members count
   * too: they need heartbeats within their own timeouts, and the next configuration may depend on them (rule 35).
   */
  #shortestLeaseMs(round: number): number {
    let { leaseMs } = this.#settings;
    for (const peer of this.peers) {
      if (peer.isLearner || round - peer.ackedRound > this.#doubtRounds) continue;
      leaseMs = Math.min(leaseMs, this.#leaseFrom(peer));
    }
    return leaseMs;
  }

  #leaseFrom({ grantMs }: FollowerProgress): number {
    return leaseFromGrantMs(this.#settings.timings, grantMs);
  }

  #newestAck(): number {
    let freshest = 0;
    for (const { id, priority, ackedRound } of this.peers) {
      if (priority > 0 && ackedRound > freshest && this.#electorate.includes(id)) freshest = ackedRound;
    }
    return freshest;
  }

  /** Tolerates one missing round, because the response to the latest heartbeat may still be in flight. */
  #maySucceed({ id, priority, ackedRound }: FollowerProgress, newestAck: number): boolean {
    return priority > 0 && ackedRound > 0 && ackedRound >= newestAck - 1 && this.#electorate.includes(id);
  }

  #isBetter(a: FollowerProgress, b: FollowerProgress): boolean {
    if (a.priority !== b.priority) return a.priority > b.priority;
    const { heir } = this;
    if (heir !== undefined && b.id === heir) return false;
    return (heir !== undefined && a.id === heir) || a.id < b.id;
  }
}

/** How often the first successor is asked before the others get a turn. */
const FIRST_HEIR_TURNS = 4;

/** Picks the recipient of each TimeoutNow, which is repeated in case of loss (rule 9, leadership transfer). */
export class TransferRequest {
  readonly #term: Term;
  readonly #heirs: readonly NodeId[];
  readonly #endsAtMs: number;
  #sent = 0;

  /** @param heirs the possible successors, best first; not empty. */
  constructor(term: Term, heirs: readonly NodeId[], endsAtMs: number) {
    this.#term = term;
    this.#heirs = heirs;
    this.#endsAtMs = endsAtMs;
  }

  /** The voter to ask now; undefined once the term has changed or the transfer has timed out. */
  next(term: Term, nowMs: number): NodeId | undefined {
    if (term !== this.#term || nowMs >= this.#endsAtMs) return undefined;
    const turn = Math.max(0, this.#sent - FIRST_HEIR_TURNS + 1);
    this.#sent += 1;
    return this.#heirs[turn % this.#heirs.length];
  }
}

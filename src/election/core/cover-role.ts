import type { Instant } from '../../base/instants.ts';
import { leaseLeftMs } from '../../base/lease.ts';
import type { Message, Term } from '../../base/messages.ts';
import { quorumSize } from '../../base/quorum.ts';
import type { CoverPort, GivenCover, ReceivedCover } from './cover-port.ts';
import { DUE } from './effects.ts';
import type { ElectionState } from './election-state.ts';
import type { FollowerProgress } from './follower-progress.ts';
import type { Input } from './inputs.ts';
import type { LeaderRole } from './leader-role.ts';
import type { LeaderState } from './leader-state.ts';
import type { Seats } from './seats.ts';
import { Sleep } from './sleep.ts';

/** A follower's cover, and what it would have said in a heartbeat response when it gave that. */
export interface StandingAnswer {
  readonly cover: GivenCover;
  readonly term: Term;
  readonly priority: number;
  readonly seats: Seats | undefined;
}

/**
 * Lets the election of a hosted group rest on its host's beats (docs/internals/groups.md, rules G5 to G8). It runs before
 * and after every input of the elector.
 *
 * - A follower *covers* its leader: beats renew its lease grant, and it sets no election timeout.
 * - A leader whose followers cover it *sleeps*: it sends no heartbeats, and its lease counts from the answered beats.
 *   While it is awake, covers count for nothing.
 */
export class CoverRole {
  readonly state: ElectionState;
  protected readonly port: CoverPort;
  readonly #leader: LeaderRole;
  /** Whether log and membership need nothing from the election. */
  #mayRest = false;
  #standing: StandingAnswer | undefined;
  /** The priority that the leader was told in the last heartbeat response; undefined if none was sent since a cover ended. */
  #toldPriority: number | undefined;
  /**
   * The round that a covering member must have answered: the newest one when leadership, successor or covers last changed.
   * The member knows the successor then, and the leader knows its priority even if an earlier response was lost.
   */
  #named:
    | { readonly by: LeaderState; readonly heir: unknown; readonly covers: unknown; readonly round: number }
    | undefined;
  /** The covers that were last checked for refusal, and what they were checked against. */
  #checked: { readonly covers: unknown; readonly by: unknown; readonly seats: unknown } | undefined;
  #prioritySeats: Seats | undefined;
  #preferredLeader: CoverPort['preferredLeader'];
  #isBehind = false;

  constructor(state: ElectionState, leader: LeaderRole, port: CoverPort) {
    this.state = state;
    this.port = port;
    this.#leader = leader;
  }

  get isCovering(): boolean {
    return this.#standing !== undefined;
  }

  before(input: Input): void {
    const { state } = this;
    if (input.kind === 'covers') this.#mayRest = input.mayRest;
    if (this.#standing?.cover.isOver) {
      // The leader's host is silent, or has said that it does not lead.
      state.isLed = false;
      this.#endCover();
    }
    if (input.kind === 'message' && this.#isNewHeartbeat(input.message)) this.#toldPriority = state.priority;
    const { leaderState } = state;
    if (leaderState?.sleep !== undefined) {
      if (this.mustWake(leaderState, leaderState.sleep, input)) this.#wake(leaderState, input);
    } else if (input.kind === 'deadline' && state.leading && state.deadlines.at(DUE.heartbeat) <= input.nowMs) {
      if (leaderState !== undefined && this.#mayRest) this.#tryToSleep(leaderState, input);
    }
  }

  after(input: Input): void {
    const { state } = this;
    const { deadlines, leaderState } = state;
    const { preferredLeader, isBehind } = this.port;
    if (
      state.seats !== this.#prioritySeats ||
      preferredLeader !== this.#preferredLeader ||
      isBehind !== this.#isBehind
    ) {
      this.#preferredLeader = preferredLeader;
      this.#isBehind = isBehind;
      this.#prioritySeats = state.seats;
      state.preference = this.port.priorityAmong(state.electorate.voters ?? []);
    }
    if (this.#standing !== undefined && !this.stillHolds(this.#standing, input)) this.#endCover();
    if (this.#standing === undefined && this.#toldPriority === state.priority && this.#mayCover(input))
      this.#beginCover();
    if (this.#standing !== undefined) deadlines.clear(DUE.election);
    this.refuseStaleCovers();
    if (leaderState === undefined) return;
    const named = this.#named;
    const isSame = named?.by === leaderState && named.heir === leaderState.heir && named.covers === this.port.received;
    if (!isSame) this.#noteNamed(leaderState);
    // The host reports a support that runs out.
    if (leaderState.sleep !== undefined) deadlines.clear(DUE.lease);
  }

  // ---------------------------------------------------------------- the follower

  /** A duplicate or reordered heartbeat gets no response, so the leader learns no priority from it. */
  #isNewHeartbeat(message: Message): boolean {
    if (message.kind !== 'heartbeat') return false;
    const { voterState, receivedRound } = this.state;
    return message.term > voterState.term || (message.term === voterState.term && message.round > receivedRound);
  }

  /** Whether this voter would grant a lease if a heartbeat arrived now. */
  #mayCover({ nowMs }: Instant): boolean {
    const { role, isLed, isInDoubt, voterState } = this.state;
    const isFollowing = role === 'follower' && isLed;
    return this.#mayRest && isFollowing && !isInDoubt && voterState.mayGrantLease(nowMs) && voterState.leastTerm === 0;
  }

  /** Rule G5: a cover ends before anything changes that would change the response to a heartbeat. */
  protected stillHolds({ term, priority, seats }: StandingAnswer, at: Instant): boolean {
    const { state } = this;
    return this.#mayCover(at) && term === state.voterState.term && priority === state.priority && seats === state.seats;
  }

  #beginCover(): void {
    const { voterState, termLeader, incarnation, priority, seats } = this.state;
    const { term } = voterState;
    const cover = termLeader && this.port.give(termLeader, term, incarnation);
    this.#toldPriority = undefined;
    if (!cover) return;
    this.#standing = { cover, term, priority, seats };
    voterState.beginCover(cover);
  }

  /** The election timeout counts from the last beat, as it would from the last heartbeat. */
  #endCover(): void {
    const { voterState, deadlines, role, campaignDelay, settings } = this.state;
    this.#standing?.cover.end();
    this.#standing = undefined;
    this.#toldPriority = undefined;
    voterState.endCover();
    if (role !== 'follower' || deadlines.at(DUE.election) !== Number.POSITIVE_INFINITY) return;
    const heardAtMs = voterState.freeAtMs - settings.timings.electionTimeoutMinMs;
    deadlines.set(DUE.election, heardAtMs + campaignDelay.waitMs());
  }

  // ---------------------------------------------------------------- the leader

  /** Rule G6: a follower that covers somebody who does not lead it would never campaign, or learn of its removal. */
  protected refuseStaleCovers(): void {
    const { leaderState: by, seats, voterState } = this.state;
    const covers = this.port.received;
    const checked = this.#checked;
    if (covers.length === 0 || (checked?.covers === covers && checked.by === by && checked.seats === seats)) return;
    for (const cover of covers) if (cover.term !== voterState.term || by?.knows(cover.voter) !== true) cover.refuse();
    this.#checked = { covers: this.port.received, by, seats };
  }

  #noteNamed(by: LeaderState): void {
    this.#named = { by, heir: by.heir, covers: this.port.received, round: by.rounds.newest };
  }

  /** Rule G8: sleeps instead of sending the heartbeat that is due, if every member is either covered or silent. */
  #tryToSleep(leaderState: LeaderState, at: Instant): void {
    const { deadlines, electorate } = this.state;
    const covers: ReceivedCover[] = [];
    for (const peer of leaderState.peers) {
      const cover = this.port.received.find(({ voter }) => voter === peer.id);
      if (cover !== undefined && this.counts(cover, peer)) covers.push(cover);
      else if (cover !== undefined || (this.port.isReachable(peer.id) && !leaderState.isSilent(peer.id))) return;
    }
    if (leaderState.heirs()[0] !== leaderState.heir) return;
    const needed = quorumSize(electorate.size) - 1;
    const supports = needed === 0 ? [this.port.ownSupport] : covers.filter(({ voter }) => electorate.includes(voter));
    const sleep = new Sleep(covers, supports, Math.max(1, needed), at);
    if (!this.isCurrent(sleep, at)) return;
    leaderState.sleep = sleep;
    deadlines.clear(DUE.heartbeat);
  }

  /**
   * Rule G8: a sleeping leader has no timer for its lease. Unless the beats of a quorum back that, it would run out, and
   * the host might have nothing to report.
   */
  protected isCurrent({ leaseEnd }: Sleep, at: Instant): boolean {
    return leaseLeftMs(leaseEnd, at) > 0;
  }

  /**
   * Rule G7: only the replica whose heartbeat responses count can cover. Another one with its id may have a directory
   * that is not listed. It must also know the successor.
   */
  protected counts({ term, incarnation }: ReceivedCover, peer: FollowerProgress): boolean {
    const isSameReplica = term === this.state.voterState.term && incarnation === peer.incarnation;
    return isSameReplica && peer.ackedRound >= (this.#named?.round ?? Number.POSITIVE_INFINITY);
  }

  protected mustWake(leaderState: LeaderState, sleep: Sleep, input: Input): boolean {
    if (input.kind === 'message') return !this.#isLateResponse(input.message, sleep);
    if (input.kind === 'seats') return true;
    if (input.kind !== 'covers') return false;
    const isNew = (cover: ReceivedCover): boolean => leaderState.knows(cover.voter) && !sleep.covers.includes(cover);
    return !this.#mayRest || sleep.isDisturbed || this.port.received.some(isNew);
  }

  /** Responses to the last heartbeats must not wake the leader, or it could never sleep on a slow link. */
  #isLateResponse(message: Message, sleep: Sleep): boolean {
    return message.kind === 'heartbeatResponse' && message.incarnation === sleep.coverOf(message.voter)?.incarnation;
  }

  #wake(leaderState: LeaderState, at: Instant): void {
    leaderState.wake();
    this.#leader.sendHeartbeat(at);
    this.#noteNamed(leaderState);
  }
}

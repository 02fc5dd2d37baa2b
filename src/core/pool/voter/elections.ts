import type { ElectionName, Session } from '../ids.js';
import { placeInOrder } from '../ids.js';
import type { GroupShare } from '../messages.js';
import { intervalsOf, type PoolIntervals, type VoterSettings } from '../options.js';
import { electionOf, type ShardOffer } from '../shards.js';
import type { ShardSpread } from '../status.js';
import { FreeElections, type KnownElection } from './free-elections.js';
import { KnownGroup, type ShardChoice, type SharingMember } from './known-group.js';
import type { KnownSession, Sessions } from './sessions.js';

export interface InvitationLimits {
  readonly settleMs: number;
  readonly maxInvited: number;
}

/** One pool's active elections on a voter: their sessions, who holds each grant, and whom to invite next. */
export class Elections {
  readonly #sessions: Sessions;
  readonly #intervals: PoolIntervals;
  readonly #settleMs: number;
  readonly #maxElections: number;
  readonly #known = new Map<ElectionName, KnownElection>();
  readonly #free: FreeElections;
  readonly #groups = new Map<ElectionName, KnownGroup>();
  /** Elections that have lost their last session since the last {@link takeRecent}. */
  readonly #recent = new Set<ElectionName>();
  /**
   * Until when members may report further shards that they led before this voter knew them. It covers all groups, since
   * a member may take seconds to get to its second group.
   */
  #learnsUntilMs = Number.NEGATIVE_INFINITY;

  constructor(
    sessions: Sessions,
    { promiseMs, maxElections }: VoterSettings,
    { settleMs, maxInvited }: InvitationLimits,
  ) {
    this.#sessions = sessions;
    this.#intervals = intervalsOf(promiseMs);
    this.#free = new FreeElections(this.#intervals, maxInvited);
    this.#settleMs = settleMs;
    this.#maxElections = maxElections;
  }

  get size(): number {
    return this.#known.size;
  }

  all(): Iterable<KnownElection> {
    return this.#known.values();
  }

  get(election: ElectionName): KnownElection | undefined {
    return this.#known.get(election);
  }

  enter(session: KnownSession, election: ElectionName, nowMs: number): KnownElection {
    const known = this.#known.get(election) ?? this.#create(election, nowMs);
    known.sessions.add(session.session);
    session.elections.add(election);
    return known;
  }

  #create(election: ElectionName, nowMs: number): KnownElection {
    const known: KnownElection = {
      election,
      sessions: new Set(),
      standsBy: 0,
      isLed: false,
      token: 0,
      invited: new Set(),
      turn: 'taken',
      inviteMs: 0,
      group: undefined,
      shard: 0,
      holder: undefined,
    };
    this.#known.set(election, known);
    // Delay the first invitation: other members are likely to join at the same time, and all voters should choose among
    // the same ones.
    this.#free.delay(known, nowMs + this.#intervals.repeatMs);
    this.#recent.delete(election);
    return known;
  }

  leave(session: KnownSession, election: ElectionName): void {
    const known = this.#known.get(election);
    if (known === undefined) return;
    const hasLedShard = known.group !== undefined && known.isLed && known.standsBy === session.session;
    this.release(session, known);
    session.elections.delete(election);
    known.sessions.delete(session.session);
    // A member that hands over a shard is the only one below its share, and would get the same shard straight back.
    if (!hasLedShard) known.invited.delete(session.session);
    this.#dropIfUnwanted(known);
  }

  #dropIfUnwanted(known: KnownElection): void {
    const { election, group, sessions } = known;
    if (sessions.size > 0 || group !== undefined) return;
    this.#known.delete(election);
    this.#free.delete(known);
    this.#recent.add(election);
  }

  // ------------------------------------------------------------ shard groups

  /** Sets the groups in which the session wants a share (rule P12). Returns those for which there is no room. */
  setGroups(session: KnownSession, groups: readonly ShardOffer[], nowMs: number): readonly ElectionName[] {
    const refused: ElectionName[] = [];
    for (const group of session.groups) {
      if (!groups.some((each) => each.group === group)) this.#leaveGroup(session, group);
    }
    for (const { group, shards, isPaused = false } of groups) {
      const known = this.#groups.get(group) ?? new KnownGroup(group, this.#settleMs);
      const participant = known.get(session.session);
      if (participant?.shards === shards && participant.isPaused === isPaused) continue;
      if (this.#known.size + shards - known.shards > this.#maxElections) {
        refused.push(group);
        continue;
      }
      this.#groups.set(group, known);
      session.groups.add(group);
      const before = known.shards;
      const { session: number, member } = session;
      known.join({ session: number, member, shards, isPaused, joinedMs: nowMs });
      this.#resize(known, before, nowMs);
      for (const election of session.granted) {
        const led = this.#known.get(election);
        if (led?.group === known) this.#hold(led, session.session);
      }
    }
    return refused;
  }

  spreads(): readonly ShardSpread[] {
    const led = new Map<SharingMember, number>();
    for (const { holder, isLed } of this.#known.values()) {
      if (holder !== undefined && isLed) led.set(holder, (led.get(holder) ?? 0) + 1);
    }
    return [...this.#groups.values()].map((known) => {
      const holders = [...known.participants()].map((holder) => {
        return { member: holder.member, session: holder.session, led: led.get(holder) ?? 0 };
      });
      return { group: known.group, shards: known.shards, holders };
    });
  }

  /** The groups in which the session exceeds its share. */
  surplusOf(session: KnownSession, nowMs: number): readonly GroupShare[] {
    const shares: GroupShare[] = [];
    // While many elections are free, as after a member has died, it is not yet known who will end up with too many.
    if (this.#free.size * 50 > this.#known.size) return shares;
    for (const group of session.groups) {
      const share = this.#groups.get(group)?.shareOf(session.session, nowMs, this.#intervals.heartbeatMs);
      if (share !== undefined) shares.push({ group, share, isRefused: false });
    }
    return shares;
  }

  #leaveGroup(session: KnownSession, group: ElectionName): void {
    session.groups.delete(group);
    const known = this.#groups.get(group);
    if (known === undefined) return;
    const before = known.shards;
    known.leave(session.session);
    if (known.size === 0) this.#groups.delete(group);
    this.#resize(known, before, 0);
  }

  #resize(group: KnownGroup, before: number, nowMs: number): void {
    const { shards } = group;
    for (let shard = before; shard < shards; shard++) {
      const election = electionOf(group.group, shard);
      const known = this.#known.get(election) ?? this.#create(election, nowMs);
      Object.assign(known, { group, shard });
    }
    for (let shard = shards; shard < before; shard++) {
      const known = this.#known.get(electionOf(group.group, shard));
      if (known === undefined) continue;
      known.group = undefined;
      known.invited.clear();
      this.#dropIfUnwanted(known);
    }
  }

  /** Counts the shard toward this session's share; 0 for none. */
  #hold(known: KnownElection, session: Session): void {
    if (known.group === undefined) return;
    const holder = known.group.get(session);
    if (known.holder === holder) return;
    if (known.holder !== undefined) known.holder.held -= 1;
    if (holder !== undefined) holder.held += 1;
    known.holder = holder;
  }

  // ------------------------------------------------------------ grants

  grant(session: KnownSession, known: KnownElection, isLed: boolean): void {
    known.standsBy = session.session;
    known.isLed = isLed;
    this.#free.delete(known);
    this.#hold(known, session.session);
    session.granted.add(known.election);
  }

  /** Ends the grant, so that another session can be invited immediately (rule P7, invitations; rule P8, handover). */
  release(session: KnownSession, known: KnownElection): void {
    if (known.standsBy !== session.session) return;
    known.invited.clear();
    // The former leader is invited last, since it may have lost its connection.
    if (known.isLed) known.invited.add(session.session);
    known.standsBy = 0;
    known.isLed = false;
    this.#free.add(known);
    this.#hold(known, 0);
    session.granted.delete(known.election);
  }

  /** Delays the next invitation: a leader exists and will request this voter's grant again. */
  leaveToLeader(known: KnownElection, nowMs: number): void {
    if (known.turn === 'taken') return;
    this.#free.delay(known, Math.max(known.inviteMs, nowMs + 2 * this.#intervals.heartbeatMs));
  }

  /**
   * Records that a session leads a shard that this voter considered free. A member reports thousands of shards
   * gradually to a voter that has just met it. The rest only seem free, so invitations pause meanwhile (rule P11).
   * @returns whether this voter is still learning who leads.
   */
  learnLeader({ session }: KnownSession, { group }: KnownElection, nowMs: number): boolean {
    const joinedMs = group?.get(session)?.joinedMs;
    if (joinedMs === undefined) return false;
    const { heartbeatMs } = this.#intervals;
    // Longer than a grant, since heartbeats may be lost. After a longer silence the session is forgotten and rejoins.
    const gapMs = 6 * heartbeatMs;
    if (nowMs > Math.max(joinedMs + gapMs, this.#learnsUntilMs)) return false;
    this.#learnsUntilMs = nowMs + gapMs;
    this.#free.pause(nowMs + 3 * heartbeatMs);
    return true;
  }

  /** Chooses a session to invite for each election that is due (rule P7). */
  *invitations(nowMs: number): Generator<{ readonly election: ElectionName; readonly session: Session }> {
    for (const known of this.#free.promoteDue(nowMs)) this.#hold(known, 0);
    const choices = new Map<KnownGroup, ShardChoice>();
    for (const known of this.#free.take(nowMs)) {
      const session = this.#chooseFor(known, choices);
      known.invited.add(session);
      this.#hold(known, session);
      yield { election: known.election, session };
    }
  }

  /** @param choices caches one chooser per group for this round of invitations. */
  #chooseFor(known: KnownElection, choices: Map<KnownGroup, ShardChoice>): Session {
    const { group, shard, sessions, invited } = known;
    const choose = group && (choices.get(group) ?? group.chooser());
    if (group !== undefined && choose !== undefined) choices.set(group, choose);
    const chosen = choose?.(shard, invited);
    if (chosen !== undefined) return chosen;
    if (choose !== undefined || invited.size === sessions.size) invited.clear();
    return choose?.(shard, invited) ?? this.#nextOf(known);
  }

  nextInvitationMs(): number {
    return this.#free.nextMs();
  }

  takeRecent(): ReadonlySet<ElectionName> {
    const recent = new Set(this.#recent);
    this.#recent.clear();
    return recent;
  }

  /** The first session in this election's order that has not been invited yet. There always is one. */
  #nextOf({ election, sessions, invited }: KnownElection): Session {
    let first: Session = 0;
    let minPlace = Number.POSITIVE_INFINITY;
    for (const session of sessions) {
      const member = this.#sessions.get(session)?.member;
      if (member === undefined || invited.has(session)) continue;
      const place = placeInOrder(election, member);
      if (place > minPlace || (place === minPlace && session > first)) continue;
      first = session;
      minPlace = place;
    }
    return first;
  }
}

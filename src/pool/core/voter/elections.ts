import { MAX_NAME_LENGTH } from '../../../base/names.ts';
import type { AssignmentRound, Sharer } from '../balance/division.ts';
import { GroupLedger, type LedgerTimings, type ListChanges } from '../balance/group-ledger.ts';
import { listIdOf, orderOf, ShardList } from '../balance/shard-list.ts';
import { NO_OUTSIDE_GROUPS, type PoolShares, TotalBalance } from '../balance/total-balance.ts';
import type { ElectionName, Session } from '../ids.ts';
import { placeInOrder } from '../ids.ts';
import type { GroupShare } from '../messages.ts';
import { intervalsOf, type PoolIntervals, type VoterSettings } from '../options.ts';
import { electionOf, type ShardOffer } from '../shards.ts';
import type { ShardSpread } from '../status.ts';
import { FreeElections, type KnownElection } from './free-elections.ts';
import type { KnownSession, Sessions } from './sessions.ts';

/** Per response, which must fit into one message. The rest are named once these have moved. */
const MAX_MOVABLE = 500;

/** The groups of a heartbeat that a voter could not adopt. */
export interface UnmetGroups {
  /** Those for which it has no room. */
  readonly refused: readonly ElectionName[];
  /** One whose list of names it does not know. */
  readonly neededNames: ElectionName | undefined;
}

export interface InvitedSession {
  readonly election: ElectionName;
  readonly session: Session;
  /** Whether this is a shard that another member refuses, or did a moment ago. */
  readonly isFailing: boolean;
}

export interface InvitationLimits {
  readonly settleMs: number;
  readonly maxInvited: number;
}

/** One pool's active elections on a voter: their sessions, who holds each grant, and whom to invite next. */
export class Elections {
  readonly #sessions: Sessions;
  readonly #intervals: PoolIntervals;
  readonly #timings: LedgerTimings;
  readonly #maxElections: number;
  readonly #known = new Map<ElectionName, KnownElection>();
  readonly #free: FreeElections;
  readonly #groups = new Map<ElectionName, GroupLedger>();
  readonly #totals = new TotalBalance();
  /** New groups that wait for further members. Their shards are not queued, so they hold up no other election. */
  readonly #gathering = new Set<GroupLedger>();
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
    this.#timings = { promiseMs, settleMs };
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
      grantedMs: 0,
      expiredMember: undefined,
      turn: 'taken',
      inviteMs: 0,
      group: undefined,
      key: 0,
      order: 0,
    };
    this.#known.set(election, known);
    // Delay the first invitation: other members are likely to join at the same time, and all voters should choose among
    // the same ones.
    this.#free.delay(known, nowMs + this.#intervals.repeatMs);
    this.#recent.delete(election);
    return known;
  }

  leave(session: KnownSession, election: ElectionName, nowMs: number): void {
    const known = this.#known.get(election);
    if (known === undefined) return;
    const hasLedShard = known.group !== undefined && known.isLed && known.standsBy === session.session;
    if (hasLedShard && known.group !== undefined) this.#totals.noteRelease(session.session, known.group.group, nowMs);
    this.release(session, known);
    session.elections.delete(election);
    // Members repeat a leave while a voter is down. Each repeat would put them first in line again (rule P7).
    const hasLeft = known.sessions.delete(session.session);
    // A member that hands over a shard is the only one below its share, and would get the same shard straight back.
    if (hasLeft && !hasLedShard) known.invited.delete(session.session);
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

  /** Sets the groups in which the session wants a share (rule P12). */
  setGroups(session: KnownSession, offers: readonly ShardOffer[], nowMs: number): UnmetGroups {
    const refused: ElectionName[] = [];
    let neededNames: ElectionName | undefined;
    for (const group of session.groups) {
      if (!offers.some((each) => each.group === group)) this.#leaveGroup(session, group, nowMs);
    }
    for (const offer of offers) {
      const { group } = offer;
      const ledger = this.#groups.get(group) ?? new GroupLedger(group, this.#timings);
      const known = ledger.listById(listIdOf(offer));
      const list =
        known ?? (offer.digest === undefined || offer.names !== undefined ? new ShardList(offer) : undefined);
      if (list === undefined) neededNames ??= group;
      else if (known === undefined && !this.#hasRoom(ledger, list)) refused.push(group);
      else this.#joinGroup(session, ledger, { list, offer }, nowMs);
    }
    return { refused, neededNames };
  }

  #hasRoom(ledger: GroupLedger, list: ShardList): boolean {
    const longest = Math.max(...(list.names ?? [String(list.size - 1)]).map(({ length }) => length));
    if (ledger.group.length + 1 + longest > MAX_NAME_LENGTH) return false;
    return this.#known.size + ledger.growthBy(list) <= this.#maxElections;
  }

  #joinGroup(known: KnownSession, ledger: GroupLedger, offered: Pick<Sharer, 'list' | 'offer'>, nowMs: number): void {
    const { session, member } = known;
    if (ledger.size === 0) this.#gathering.add(ledger);
    this.#groups.set(ledger.group, ledger);
    known.groups.add(ledger.group);
    const formerOffer = ledger.get(session)?.offer;
    this.#resize(ledger, ledger.join({ session, member, joinedMs: nowMs, ...offered }, nowMs), nowMs);
    // The ledger keeps its object unless the offer has changed.
    if (ledger.get(session)?.offer !== formerOffer) this.#free.reconsider(ledger);
  }

  #leaveGroup(session: KnownSession, group: ElectionName, nowMs: number): void {
    session.groups.delete(group);
    const ledger = this.#groups.get(group);
    if (ledger === undefined) return;
    this.#resize(ledger, ledger.leave(session.session, nowMs), nowMs);
    if (ledger.size > 0) return;
    this.#groups.delete(group);
    this.#gathering.delete(ledger);
  }

  #resize(group: GroupLedger, { added, removed }: ListChanges, nowMs: number): void {
    for (const key of added) {
      const election = electionOf(group.group, key);
      const known = this.#known.get(election) ?? this.#create(election, nowMs);
      Object.assign(known, { group, key, order: orderOf(key) });
      group.hold(key, known.standsBy);
      if (this.#gathering.has(group) && known.sessions.size === 0) this.#free.delete(known);
    }
    for (const key of removed) {
      const known = this.#known.get(electionOf(group.group, key));
      if (known === undefined) continue;
      known.group = undefined;
      known.invited.clear();
      if (known.standsBy === 0) this.#free.add(known);
      this.#dropIfUnwanted(known);
    }
  }

  /** Queues the shards of the groups that have waited long enough for their members by `nowMs`. */
  endGathering(nowMs: number): void {
    for (const group of this.#gathering) {
      if (nowMs < group.gatherUntilMs) continue;
      this.#gathering.delete(group);
      for (const key of group.keys()) {
        const known = this.#known.get(electionOf(group.group, key));
        if (known?.standsBy === 0 && known.turn === 'taken') this.#free.add(known);
      }
    }
  }

  spreads(): readonly ShardSpread[] {
    const led = new Map([...this.#groups.values()].map((group) => [group, new Map<Session, number>()]));
    for (const { group, standsBy, isLed } of this.#known.values()) {
      const counts = group && led.get(group);
      if (isLed) counts?.set(standsBy, (counts.get(standsBy) ?? 0) + 1);
    }
    return [...led].map(([ledger, counts]) => {
      const holders = [...ledger.sharers()].map(({ member, session }) => {
        return { member, session, led: counts.get(session) ?? 0 };
      });
      const isNamed = [...ledger.sharers()].some(({ offer }) => offer.digest !== undefined);
      return { group: ledger.group, shards: ledger.shards, holders, ...(isNamed && { isNamed }) };
    });
  }

  get #shares(): PoolShares {
    return { ledgers: [...this.#groups.values()], outside: NO_OUTSIDE_GROUPS };
  }

  /** The groups in which the session exceeds its share. */
  surplusOf(session: KnownSession, nowMs: number): readonly GroupShare[] {
    const shares: GroupShare[] = [];
    let room = MAX_MOVABLE;
    const plan = this.#totals.planHandOver(this.#shares, nowMs);
    for (const group of session.groups) {
      const surplus = this.#groups.get(group)?.surplusOf(session.session, nowMs, plan);
      const movable = surplus?.movable?.slice(0, room).map(String);
      // On the wire, an empty list would mean that any shard will do.
      if (surplus === undefined || movable?.length === 0) continue;
      room -= movable?.length ?? 0;
      shares.push({ group, share: surplus.share, isRefused: false, ...(movable && { movable }) });
    }
    return shares;
  }

  // ------------------------------------------------------------ grants

  grant(session: KnownSession, known: KnownElection, isLed: boolean, nowMs: number): void {
    if (known.standsBy === 0) known.grantedMs = nowMs;
    known.standsBy = session.session;
    known.isLed = isLed;
    this.#free.delete(known);
    known.group?.hold(known.key, session.session);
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
    known.group?.hold(known.key, 0);
    session.granted.delete(known.election);
  }

  /** Keeps the elections and shards of a session whose grant has expired from the next process of a crash loop (rule P15). */
  expire(session: KnownSession, nowMs: number): void {
    const { member } = session;
    for (const group of session.groups) {
      const ledger = this.#groups.get(group);
      const sharer = ledger?.get(session.session);
      if (sharer !== undefined) ledger?.noteExpiry({ joinedMs: sharer.joinedMs, expiredMs: nowMs });
    }
    for (const election of session.granted) {
      const known = this.#known.get(election);
      if (known === undefined || known.group !== undefined) continue;
      this.release(session, known);
      // The order depends only on names, so a process that restarts under this one would come first every time.
      if (known.expiredMember === member) {
        for (const other of known.sessions) if (this.#sessions.get(other)?.member === member) known.invited.add(other);
      }
      known.expiredMember = member;
    }
  }

  /** A candidate that withdraws this late has timed out. An earlier one may have won, and its work failed at once. */
  noteWithdrawal({ session }: KnownSession, election: ElectionName, nowMs: number): void {
    const known = this.#known.get(election);
    if (known?.standsBy !== session || known.isLed) return;
    if (nowMs >= known.grantedMs + 2 * this.#intervals.heartbeatMs) this.#free.slowDown(nowMs);
  }

  /**
   * A candidate has asked for a shard that went to the next in line first. That one will hand a shard over again, and so
   * on forever, unless the candidate's invitations stay open for longer (rule P15).
   */
  noteCandidacy(session: KnownSession, { group, standsBy }: KnownElection, nowMs: number): void {
    if (group === undefined || standsBy === 0 || standsBy === session.session) return;
    session.slowUntilMs = nowMs + this.#timings.settleMs;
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
  *invitations(nowMs: number): Generator<InvitedSession> {
    this.endGathering(nowMs);
    for (const { group, key } of this.#free.promoteDue(nowMs)) group?.hold(key, 0);
    const rounds = new Map<GroupLedger, AssignmentRound>();
    const taken = this.#free.take(nowMs);
    for (const { group, key } of taken) group?.hold(key, 0);
    const hasShards = taken.some(({ group }) => group !== undefined);
    const owners = hasShards ? this.#totals.planAssignment(this.#shares, nowMs) : undefined;
    for (const known of taken) {
      const { election, group, key } = known;
      const round = group && (rounds.get(group) ?? group.startRound(nowMs, owners));
      if (group !== undefined && round !== undefined) rounds.set(group, round);
      const session = this.#chooseFor(known, round);
      // Even if it is 0, so that a shard that nobody can take does not stay at the head of the queue.
      known.invited.add(session);
      if (session === 0) {
        // No invitation is open, so it must not occupy the small window of a slowed pool for as long as one.
        this.#free.delay(known, Math.min(known.inviteMs, nowMs + 2 * this.#intervals.heartbeatMs));
        continue;
      }
      if (round !== undefined && nowMs < (this.#sessions.get(session)?.slowUntilMs ?? nowMs)) {
        this.#free.delay(known, Math.max(known.inviteMs, nowMs + this.#intervals.promiseMs));
      }
      round?.assign(key, session);
      yield { election, session, isFailing: group?.isRefusedElsewhere(key, session) === true };
    }
  }

  /** Returns 0 if no member can take this shard. */
  #chooseFor(known: KnownElection, round: AssignmentRound | undefined): Session {
    const { key, sessions, invited } = known;
    const chosen = round?.first(key, invited);
    if (chosen !== undefined) return chosen;
    if (round !== undefined || invited.size === sessions.size) invited.clear();
    return round?.first(key, invited) ?? this.#nextOf(known);
  }

  nextInvitationMs(): number {
    let nextMs = this.#free.nextMs();
    for (const { gatherUntilMs } of this.#gathering) nextMs = Math.min(nextMs, gatherUntilMs);
    return nextMs;
  }

  takeRecent(): ReadonlySet<ElectionName> {
    const recent = new Set(this.#recent);
    this.#recent.clear();
    return recent;
  }

  /** The first session in this election's order that has not been invited yet. 0 if it has no sessions. */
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

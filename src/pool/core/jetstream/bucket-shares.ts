import type { AssignmentRound } from '../balance/division.ts';
import { GroupLedger } from '../balance/group-ledger.ts';
import type { OwnGroup, OwnGroups, OwnShard } from '../balance/own-groups.ts';
import { listIdOf, ShardList } from '../balance/shard-list.ts';
import type { ElectionName, Session } from '../ids.ts';
import { electionOf, type ShardOffer } from '../shards.ts';
import { type BucketElection, TURN_MS, type Turn } from './bucket-election.ts';
import type { OtherBuckets } from './bucket-identity.ts';
import type { BucketDeps } from './bucket-member-io.ts';
import { BucketTotals } from './bucket-totals.ts';
import type { OtherSession, OtherSessions } from './other-sessions.ts';
import type { OwnSession } from './own-session.ts';
import type { ShardCount } from './records.ts';

/** For how many `promiseMs` a member must have been present before others hand shards over for it. */
export const SETTLED_AFTER = 2;
/** For how many `promiseMs` after an outage a member waits for the others to reconnect, instead of taking all shards. */
const GATHER_AFTER_SILENCE = 0.5;
/** Lets the shards of one batch find their leaders before the next is released, even if work stops at once. */
const HAND_OVER_EVERY_MS = 100;

export interface BucketSharesDeps extends BucketDeps {
  readonly own: OwnSession;
  readonly others: OtherSessions;
  readonly otherBuckets: OtherBuckets;
}

interface GroupView {
  readonly ledger: GroupLedger;
  /** The assignment of free shards in the current pass. */
  round: AssignmentRound | undefined;
  /** Whether some member has another list than this one. */
  isDisputed: boolean;
  /** The latest notice of each member that has been compared with the keys, and whether they disagreed. */
  readonly compared: Map<Session, { readonly count: ShardCount; readonly differs: boolean }>;
}

/**
 * Balances the shards of a member on JetStream (rule J9, fair share). There is no voter to keep a {@link GroupLedger},
 * so every member keeps one: offers come from presence notices, and holders from the keys. Members that know the same
 * reach the same assignment, and each claims its part without waiting for a turn.
 */
export class BucketShares {
  readonly #deps: BucketSharesDeps;
  readonly #groups: OwnGroups;
  readonly #elections: ReadonlyMap<ElectionName, BucketElection>;
  readonly #views = new Map<OwnGroup, GroupView>();
  readonly #totals: BucketTotals;
  #offers: readonly ShardOffer[] = [];
  /** The offers in the last notice, as JSON. */
  #announced = '[]';
  /** The groups in which the last notice asked for a share. */
  #sharedGroups: readonly ElectionName[] = [];
  #hasNewcomer = false;
  #handOverMs = Number.NEGATIVE_INFINITY;
  /** No turn starts before this, since no member could claim a shard until then. */
  #turnsFromMs = Number.NEGATIVE_INFINITY;

  constructor(deps: BucketSharesDeps, groups: OwnGroups, elections: ReadonlyMap<ElectionName, BucketElection>) {
    this.#deps = deps;
    this.#groups = groups;
    this.#elections = elections;
    this.#totals = new BucketTotals(deps.settings);
  }

  // ------------------------------------------------------------ notices

  /** Whether this member's offers have changed since it last announced them, or a new member has yet to learn them. */
  get hasNews(): boolean {
    return this.#hasNewcomer || this.#totals.hasNews || JSON.stringify(this.#openOffers()) !== this.#announced;
  }

  /** Whether this member has left a group or begun to drain since its last notice. */
  get hasWithdrawn(): boolean {
    const shared = new Set(sharedGroupsOf(this.#offers));
    return this.#sharedGroups.some((group) => !shared.has(group));
  }

  announce(): readonly ShardCount[] | undefined {
    const offers = this.#openOffers();
    this.#announced = JSON.stringify(offers);
    this.#sharedGroups = sharedGroupsOf(offers);
    this.#hasNewcomer = false;
    const loads = this.#totals.announce();
    if (offers.length === 0) return undefined;
    return offers.map((offer) => {
      const own = this.#groups.get(offer.group);
      const names = own !== undefined && this.#views.get(own)?.isDisputed === true ? own.list.names : undefined;
      const led = [...this.#elections.values()].filter(({ shard, isTaken }) => shard?.own === own && isTaken).length;
      return { ...offer, led, ...loads.get(offer.group), ...(names && { names }) };
    });
  }

  /** A member that cannot reach the bucket in time can take nothing. */
  #openOffers(): readonly ShardOffer[] {
    const { requests, fitness, otherBuckets } = this.#deps;
    return requests.isSilent || fitness.isLate || otherBuckets.isBlocked ? [] : this.#offers;
  }

  // ------------------------------------------------------------ ledgers

  /** Brings the ledgers up to date at the start of a pass. Resting elections have kept their holders. */
  update(due: readonly BucketElection[], nowMs: number): void {
    this.#offers = this.#groups.offers(nowMs, this.#deps.fitness.state(nowMs));
    for (const own of this.#views.keys()) {
      if (this.#groups.get(own.group) !== own || own.list.size === 0) this.#views.delete(own);
    }
    if (this.#offers.length === 0) return;
    const alive = this.#deps.others.offering(nowMs);
    const silent = this.#silentHolders(due, nowMs);
    // A notice that comes later shows that the member has merely stopped renewing, since it leads nothing.
    const others = alive.filter(
      ({ session, offeredMs }) => offeredMs > (silent.get(session) ?? Number.NEGATIVE_INFINITY),
    );
    for (const { offersUntilMs } of others) this.#deps.deadline.atLatest(offersUntilMs);
    for (const offer of this.#offers) this.#updateOffers(offer, others, nowMs);
    for (const one of due) {
      if (one.shard === undefined) continue;
      if (one.isDrained) this.#totals.noteStepDown(one);
      const holder = this.#holderOf(one);
      this.#views.get(one.shard.own)?.ledger.hold(one.shard.key, silent.has(holder) ? 0 : holder);
    }
    for (const [own, view] of this.#views) this.#compare(own, view, others);
    const ledgers = [...this.#views.values()].map(({ ledger }) => ledger);
    if (ledgers.some((ledger) => ledger.size > 1 && ledger.areMostUnsteady())) this.#deps.fitness.excuseRelapses();
    for (const [session, expiredMs] of silent) {
      const joinedMs = this.#deps.others.get(session)?.sinceMs;
      if (joinedMs !== undefined) for (const ledger of ledgers) ledger.noteExpiry({ joinedMs, expiredMs });
    }
    this.#totals.update(ledgers, { own: this.#deps.own.session, others }, nowMs);
  }

  /** The sessions that keys name, but that have ended or may be ended, and since when. */
  #silentHolders(due: readonly BucketElection[], nowMs: number): ReadonlyMap<Session, number> {
    const silent = new Map<Session, number>();
    for (const one of due) {
      // A member that has led nothing for a while has not renewed its session, but a claim shows that it is alive.
      const other = one.rumour === undefined ? this.#deps.others.get(this.#holderOf(one)) : undefined;
      if (other !== undefined && nowMs >= other.silentSinceMs) silent.set(other.session, other.silentSinceMs);
    }
    return silent;
  }

  /** `0` for none. */
  #holderOf(one: BucketElection): Session {
    const { record } = one.entry;
    if (one.isTaken) return this.#deps.own.session;
    return one.rumour?.holder ?? (record === undefined || record.isFree ? 0 : record.session);
  }

  #updateOffers(offer: ShardOffer, others: readonly OtherSession[], nowMs: number): void {
    const { settings, own: ownSession, deadline } = this.#deps;
    const { name, promiseMs } = settings;
    const own = this.#groups.get(offer.group);
    if (own === undefined) return;
    const settleMs = SETTLED_AFTER * promiseMs;
    const view = this.#views.get(own) ?? {
      ledger: new GroupLedger(own.group, { promiseMs, settleMs }),
      round: undefined,
      isDisputed: false,
      compared: new Map(),
    };
    this.#views.set(own, view);
    const { ledger } = view;
    const wasDisputed = view.isDisputed;
    const present = new Set([ownSession.session]);
    view.round = undefined;
    view.isDisputed = false;
    ledger.join({ session: ownSession.session, member: name, joinedMs: nowMs, list: own.list, offer }, nowMs);
    for (const { session, member, sinceMs: joinedMs, groups } of others) {
      const count = groups.find(({ group }) => group === own.group);
      if (count === undefined) continue;
      const theirs = { ...count, shards: count.shards ?? own.list.size };
      const isKnown = theirs.digest === undefined || theirs.names !== undefined;
      // Until its names arrive, a member with another list is assumed to have the one that it had.
      const list = ledger.listById(listIdOf(theirs)) ?? (isKnown ? new ShardList(theirs) : ledger.get(session)?.list);
      view.isDisputed ||= listIdOf(theirs) !== own.list.id;
      if (list === undefined) continue;
      this.#hasNewcomer ||= ledger.get(session) === undefined;
      present.add(session);
      ledger.join({ session, member, joinedMs, list, offer: theirs }, nowMs);
      if (joinedMs + settleMs > nowMs) deadline.atLatest(joinedMs + settleMs);
    }
    this.#hasNewcomer ||= view.isDisputed && !wasDisputed;
    for (const { session } of [...ledger.sharers()]) {
      if (present.has(session)) continue;
      ledger.leave(session, nowMs);
      view.compared.delete(session);
    }
  }

  /** Reads the group's keys again if two notices in a row contradict them, as they do after lost messages. */
  #compare(own: OwnGroup, { ledger, compared }: GroupView, others: readonly OtherSession[]): void {
    for (const { session, groups } of others) {
      const count = groups.find(({ group }) => group === own.group);
      const last = compared.get(session);
      if (count === undefined || count === last?.count || ledger.get(session)?.list.id !== own.list.id) continue;
      const differs = count.led !== ledger.heldBy(session);
      const isStale = differs && last?.differs === true && last.count.led === count.led;
      compared.set(session, { count, differs: differs && !isStale });
      if (!isStale) continue;
      for (const one of this.#elections.values()) if (one.shard?.own === own && !one.isTaken) one.forgetReading();
    }
  }

  isAloneIn(own: OwnGroup): boolean {
    const sharers = [...(this.#views.get(own)?.ledger.sharers() ?? [])];
    return sharers.every(({ session, offer }) => session === this.#deps.own.session || offer.isDraining === true);
  }

  isRefusedElsewhere({ own, key }: OwnShard): boolean {
    return this.#views.get(own)?.ledger.isRefusedElsewhere(key, this.#deps.own.session) === true;
  }

  // ------------------------------------------------------------ decisions

  restartTurns(nowMs: number): void {
    this.#turnsFromMs = nowMs;
  }

  /** When this member may take a shard that is vacant from `vacantSinceMs`. Call it once per shard and pass. */
  turnOf(one: BucketElection, vacantSinceMs: number, nowMs: number): Turn {
    const { settings, own, requests } = this.#deps;
    const { shard, rumour, entry } = one;
    const view = shard && this.#views.get(shard.own);
    // It resumes its own claim, or a leadership that has lapsed.
    if (shard === undefined || view === undefined || one.isTaken || one.isHeldBy(own.session)) {
      return { vacantSinceMs, dueMs: vacantSinceMs, isFirst: true };
    }
    if (rumour !== undefined) return { vacantSinceMs, dueMs: Number.POSITIVE_INFINITY, isFirst: false };
    // It released the shard during an outage, and the others still take it for the holder.
    if (one.isReleased && one.changedMs < requests.resumedMs)
      return { vacantSinceMs, dueMs: vacantSinceMs, isFirst: true };
    const gatheredMs = requests.resumedMs + GATHER_AFTER_SILENCE * settings.promiseMs;
    const openMs = Math.max(vacantSinceMs, view.ledger.gatherUntilMs, gatheredMs);
    if (nowMs < openMs) return { vacantSinceMs, dueMs: openMs, isFirst: false };
    view.round ??= view.ledger.startRound(nowMs, this.#totals.planAssignment(nowMs));
    const former = new Set([entry.record?.session ?? 0]);
    // After an outage, shards are released because leases have expired. Skipping their holders would leave some short.
    const hasLapsed = !one.isDrained && one.changedMs < gatheredMs;
    // The member that has released a shard gets it back only if nobody else can take it.
    const isHandedOver =
      entry.record?.isFree === true && !hasLapsed && view.round.first(shard.key, former) !== undefined;
    const skipped = isHandedOver ? former : new Set<Session>();
    const { first, before, isFull, isUnplanned } = view.round.placeOf(shard.key, own.session, skipped);
    // A member that has its share leaves the shard to others, unless nobody takes it.
    const waitMs = before * TURN_MS + (isFull ? settings.promiseMs : 0);
    // In a new bucket, the member for which the shard is planned may have started later, and still be waiting (rule J12).
    const turnsFromMs = this.#turnsFromMs + (isUnplanned && !isFull ? settings.promiseMs : 0);
    const dueMs = before === 0 ? openMs : Math.max(openMs, turnsFromMs) + waitMs;
    view.round.assign(shard.key, nowMs >= dueMs ? own.session : (first ?? 0));
    return { vacantSinceMs, dueMs, isFirst: before === 0 };
  }

  /**
   * The shard may have come back because it failed elsewhere, and the refusal may still be on its way. In a small group
   * the same shard would be handed over again.
   */
  noteWin(nowMs: number): void {
    if (this.#views.size > 1) this.#handOverMs = nowMs + HAND_OVER_EVERY_MS;
  }

  /** The shards that this member starts to hand over now. */
  handOver(nowMs: number): readonly ElectionName[] {
    if (nowMs < this.#handOverMs) {
      this.#deps.deadline.atLatest(this.#handOverMs);
      return [];
    }
    const plan = this.#totals.planHandOver(nowMs);
    const elections = [...this.#views].flatMap(([own, { ledger }]) => {
      const surplus = ledger.surplusOf(this.#deps.own.session, nowMs, plan);
      this.#deps.deadline.atLatest(ledger.recountMs);
      return own.handOver(surplus, own.maxMoves, nowMs).map((key) => electionOf(own.group, key));
    });
    if (elections.length > 0) this.#handOverMs = nowMs + HAND_OVER_EVERY_MS;
    return elections;
  }
}

function sharedGroupsOf(offers: readonly ShardOffer[]): readonly ElectionName[] {
  return offers.filter(({ isDraining }) => isDraining !== true).map(({ group }) => group);
}

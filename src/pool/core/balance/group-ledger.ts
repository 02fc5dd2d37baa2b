import { type ElectionName, placeInOrder, type Session } from '../ids.ts';
import { type ShardKey, type ShardOffer, shardKeyOf } from '../shards.ts';
import { AssignmentRound, type Division, levelOf, roomOf, type Sharer, type Stake } from './division.ts';
import { orderOf, type ShardList } from './shard-list.ts';

/** The longest wait for one more member before the first shards of a group are assigned, and how often it repeats. */
const MAX_GATHER_MS = 1_000;
const GATHER_ROUNDS = 3;

export interface LedgerTimings {
  readonly promiseMs: number;
  /** How long a member must have been present before others hand shards over for it. */
  readonly settleMs: number;
}

export interface ListChanges {
  readonly added: readonly ShardKey[];
  readonly removed: readonly ShardKey[];
}

/** What a member that holds too many shards should do. */
export interface Surplus {
  /** How many it keeps. */
  readonly share: number;
  /** Which ones it hands over; `undefined` if any will do. */
  readonly movable: readonly ShardKey[] | undefined;
}

interface Shard {
  readonly key: ShardKey;
  band: Band;
  holder: Session;
}

/** The shards that are on the same members' lists. While all members agree, a group is a single band. */
export interface Band {
  readonly lists: ReadonlySet<number>;
  size: number;
  readonly held: Map<Session, Set<Shard>>;
}

/** The members that should get the `extra` shards of each band, so that their totals over all groups are even. */
export type RemainderOwners = ReadonlyMap<Band, ReadonlySet<Session>>;

export interface HandOverPlan {
  readonly owners: RemainderOwners;
  /** Members that settle by then count as settled. */
  readonly settledByMs: number;
  /** False while the totals are about to change. No shard moves for their sake alone then. */
  readonly isSteady: boolean;
  /** When the plan may change by itself. */
  readonly untilMs: number;
}

const UNCHANGED: ListChanges = Object.freeze({ added: [], removed: [] });

/**
 * Who holds which shard of a group, who can take which, and what follows from that: where a free shard goes, and who
 * hands shards over (rules P12 and J9, fair share). Each voter keeps one per group, and so does each member on
 * JetStream. It only gives advice: a wrong ledger costs moves or time, never safety.
 *
 * Each band is divided evenly among the members that list it, so a shard never moves for the sake of a member that
 * cannot take it. A shard that some member refuses is left out of the division: its work may fail everywhere, and each
 * attempt would otherwise push a healthy shard away.
 */
export class GroupLedger {
  readonly group: ElectionName;
  readonly #promiseMs: number;
  readonly #settleMs: number;
  readonly #gatherMs: number;
  readonly #sharers = new Map<Session, Sharer>();
  /** The distinct lists of the members, by id. */
  readonly #lists = new Map<number, { readonly list: ShardList; users: number }>();
  readonly #shards = new Map<ShardKey, Shard>();
  #bands: readonly Band[] = [];
  /** How many members refuse each shard. */
  readonly #refusals = new Map<ShardKey, number>();
  /**
   * The shards that are left out of the division, and until when. After a failure, that lasts beyond the last refusal,
   * which ends just before the next attempt fails.
   */
  readonly #failingUntilMs = new Map<ShardKey, number>();
  /** For each of those shards, the only session that has refused it; `0` if several have. */
  readonly #soleRefusers = new Map<ShardKey, Session>();
  /**
   * Those of them whose work has failed. The others count again as soon as their work has stopped. A member that takes
   * its shards back after an outage would otherwise seem to hold none, and get every shard that becomes free.
   */
  readonly #failed = new Set<ShardKey>();
  #firstJoinMs = Number.POSITIVE_INFINITY;
  #gatherUntilMs = Number.POSITIVE_INFINITY;
  /** Each member's surplus by band, and until when that holds if nothing changes. */
  #surpluses = new Map<Session, Map<Band, number>>();
  #countedUntilMs = Number.NEGATIVE_INFINITY;
  #countedPlan: HandOverPlan | undefined;
  #version = 0;
  /** When a member last joined, left, or began or ceased to drain. */
  #membersChangedMs = Number.NEGATIVE_INFINITY;
  /** The last sign of life of the latest holder that died before it had settled. */
  #earlyDeathMs = Number.NEGATIVE_INFINITY;

  constructor(group: ElectionName, { promiseMs, settleMs }: LedgerTimings) {
    this.group = group;
    this.#promiseMs = promiseMs;
    this.#settleMs = settleMs;
    this.#gatherMs = Math.min(promiseMs, MAX_GATHER_MS);
  }

  /** The number of members. */
  get size(): number {
    return this.#sharers.size;
  }

  /** The number of shards that are on any member's list. */
  get shards(): number {
    return this.#shards.size;
  }

  /** Rises with every change of an offer or a holder. */
  get version(): number {
    return this.#version;
  }

  keys(): Iterable<ShardKey> {
    return this.#shards.keys();
  }

  sharers(): Iterable<Readonly<Sharer>> {
    return this.#sharers.values();
  }

  get(session: Session): Readonly<Sharer> | undefined {
    return this.#sharers.get(session);
  }

  listById(id: number): ShardList | undefined {
    return this.#lists.get(id)?.list;
  }

  /** At most how many shards the group gains if a member brings this list. */
  growthBy(list: ShardList): number {
    if (list.names !== undefined) return [...list.keys()].filter((key) => !this.#shards.has(key)).length;
    const counts = [...this.#lists.values()].map((known) => (known.list.names === undefined ? known.list.size : 0));
    return Math.max(0, list.size - Math.max(0, ...counts));
  }

  /** Whether a member refuses the shard, or did so a moment ago. */
  isFailing(key: ShardKey): boolean {
    return this.#failingUntilMs.has(key);
  }

  /** Whether a member other than `session` refuses the shard, or did so a moment ago: backoffs often end together. */
  isRefusedElsewhere(key: ShardKey, session: Session): boolean {
    return (this.#soleRefusers.get(key) ?? session) !== session;
  }

  /** The members that are on probation, or that refuse a shard which no other member refuses. */
  failingMembers(): readonly Session[] {
    const sessions = [...this.#soleRefusers.values()].filter((session) => this.#sharers.has(session));
    for (const { session, offer } of this.#sharers.values()) {
      if (offer.isDraining !== true && (offer.isPaused === true || offer.limit !== undefined)) sessions.push(session);
    }
    return sessions;
  }

  /**
   * Until when no shard should be assigned, because members are still arriving; the first would otherwise take all.
   * The wait ends for good as soon as a member holds a shard.
   */
  get gatherUntilMs(): number {
    return this.#gatherUntilMs;
  }

  /**
   * From when shards may move for the sake of the totals. A member leaves its groups one after another, and would
   * otherwise be owed shards in those that it is about to leave.
   */
  get steadyFromMs(): number {
    return Math.max(this.#gatherUntilMs, this.#membersChangedMs + this.#gatherMs / 5);
  }

  // ------------------------------------------------------------ changes

  /** Adds a member or replaces its offer. */
  join(given: Omit<Sharer, 'place' | 'refused'>, nowMs: number): ListChanges {
    const { session, member, list, offer } = given;
    const known = this.#sharers.get(session);
    if (known?.list.id === list.id && isSameOffer(known.offer, offer)) return UNCHANGED;
    this.#noteChange();
    if (known === undefined || known.offer.isDraining !== offer.isDraining) this.#membersChangedMs = nowMs;
    const refused = new Set(offer.refused?.map(shardKeyOf));
    this.#countRefusals(known?.refused ?? [], -1, nowMs);
    this.#countRefusals(refused, 1, nowMs);
    for (const key of refused) this.#soleRefusers.set(key, this.isRefusedElsewhere(key, session) ? 0 : session);
    for (const key of [...refused].slice(0, refused.size - (offer.stopping ?? 0))) this.#failed.add(key);
    const formerList = known?.list;
    if (known === undefined) {
      this.#sharers.set(session, { ...given, refused, place: placeInOrder(this.group, member) });
      this.#gather(session, nowMs);
    } else {
      Object.assign(known, { list, offer, refused });
    }
    const isNew = this.#countUsers(list, 1);
    const isGone = formerList !== undefined && this.#countUsers(formerList, -1);
    return isNew || isGone ? this.#rebuildBands() : UNCHANGED;
  }

  /** The shards that the member still holds count as free from now on. */
  leave(session: Session, nowMs: number): ListChanges {
    const known = this.#sharers.get(session);
    if (known === undefined) return UNCHANGED;
    this.#noteChange();
    this.#sharers.delete(session);
    this.#membersChangedMs = nowMs;
    this.#countRefusals(known.refused, -1, nowMs);
    return this.#countUsers(known.list, -1) ? this.#rebuildBands() : UNCHANGED;
  }

  /** Counts the shard toward the share of this session, which leads it or is about to; `0` for none. */
  hold(key: ShardKey, session: Session): void {
    const shard = this.#shards.get(key);
    if (shard === undefined || shard.holder === session) return;
    this.#noteChange();
    const former = shard.band.held.get(shard.holder);
    former?.delete(shard);
    if (former?.size === 0) shard.band.held.delete(shard.holder);
    shard.holder = session;
    addToBand(shard);
    if (this.#sharers.has(session)) this.#gatherUntilMs = Math.min(this.#gatherUntilMs, this.#firstJoinMs);
  }

  /**
   * A holder's lease has expired. If it had not settled yet, members that have joined since its death come last for free
   * shards. In a crash loop, each process would otherwise inherit the shards of the one before (rule P15).
   */
  noteExpiry({ joinedMs, expiredMs }: { readonly joinedMs: number; readonly expiredMs: number }): void {
    // A member that was there when this ledger began may be of any age.
    if (joinedMs <= this.#firstJoinMs + this.#gatherMs) return;
    const diedMs = expiredMs - this.#promiseMs;
    if (diedMs < joinedMs + this.#settleMs) this.#earlyDeathMs = Math.max(this.#earlyDeathMs, diedMs);
  }

  #noteChange(): void {
    this.#countedUntilMs = Number.NEGATIVE_INFINITY;
    this.#version += 1;
  }

  #gather(session: Session, nowMs: number): void {
    this.#firstJoinMs = Math.min(this.#firstJoinMs, nowMs);
    if (nowMs >= this.#gatherUntilMs) return;
    const lastMs = this.#firstJoinMs + GATHER_ROUNDS * this.#gatherMs;
    this.#gatherUntilMs = this.heldBy(session) > 0 ? nowMs : Math.min(nowMs + this.#gatherMs, lastMs);
  }

  #countRefusals(keys: Iterable<ShardKey>, change: 1 | -1, nowMs: number): void {
    for (const key of keys) {
      const count = (this.#refusals.get(key) ?? 0) + change;
      if (count === 0) this.#refusals.delete(key);
      else this.#refusals.set(key, count);
      const untilMs = this.#failed.has(key) ? nowMs + this.#settleMs : nowMs;
      this.#failingUntilMs.set(key, count === 0 ? untilMs : Number.POSITIVE_INFINITY);
    }
  }

  /** Returns when the next one expires. */
  expireFailures(nowMs: number): number {
    let nextMs = Number.POSITIVE_INFINITY;
    for (const [key, untilMs] of this.#failingUntilMs) {
      if (nowMs < untilMs) {
        nextMs = Math.min(nextMs, untilMs);
      } else {
        this.#failingUntilMs.delete(key);
        this.#soleRefusers.delete(key);
        this.#failed.delete(key);
      }
    }
    return nextMs;
  }

  /** Returns whether the list has got its first user or lost its last. */
  #countUsers(list: ShardList, change: 1 | -1): boolean {
    const known = this.#lists.get(list.id) ?? { list, users: 0 };
    known.users += change;
    if (known.users === 0) this.#lists.delete(list.id);
    else this.#lists.set(list.id, known);
    return known.users === (change === 1 ? 1 : 0);
  }

  #rebuildBands(): ListChanges {
    const lists = [...this.#lists.values()].map(({ list }) => list);
    const bands = new Map<string, Band>();
    const bandOf = (key: ShardKey): Band | undefined => {
      const ids = lists.filter((list) => list.has(key)).map(({ id }) => id);
      if (ids.length === 0) return undefined;
      const name = ids.join();
      const band = bands.get(name) ?? { lists: new Set(ids), size: 0, held: new Map() };
      bands.set(name, band);
      band.size += 1;
      return band;
    };
    const [added, removed]: [ShardKey[], ShardKey[]] = [[], []];
    for (const shard of this.#shards.values()) {
      const band = bandOf(shard.key);
      if (band === undefined) {
        this.#shards.delete(shard.key);
        removed.push(shard.key);
      } else {
        shard.band = band;
        addToBand(shard);
      }
    }
    for (const list of lists) {
      for (const key of list.keys()) {
        const band = this.#shards.has(key) ? undefined : bandOf(key);
        if (band === undefined) continue;
        this.#shards.set(key, { key, band, holder: 0 });
        added.push(key);
      }
    }
    this.#bands = [...bands.values()];
    return { added, removed };
  }

  // ------------------------------------------------------------ shares

  heldBy(session: Session): number {
    return this.#bands.reduce((sum, { held }) => sum + (held.get(session)?.size ?? 0), 0);
  }

  /** Like {@link heldBy}, without the failing shards. */
  loadOf(session: Session): number {
    const failing = [...this.#failingUntilMs.keys()].filter((key) => this.#shards.get(key)?.holder === session);
    return this.heldBy(session) - failing.length;
  }

  divisions(settledByMs: number): ReadonlyMap<Band, Division> {
    return new Map(this.#bands.map((band) => [band, this.#divide(band, settledByMs)]));
  }

  /** When the next member settles; `Infinity` if all have. */
  nextSettledMs(nowMs: number): number {
    let nextMs = Number.POSITIVE_INFINITY;
    for (const { joinedMs } of this.#sharers.values()) {
      if (joinedMs + this.#settleMs > nowMs) nextMs = Math.min(nextMs, joinedMs + this.#settleMs);
    }
    return nextMs;
  }

  /**
   * By when the members settle that arrived together with one that has settled; at least `nowMs`. They are planned for
   * at once, because a separate plan for each would stop different shards.
   */
  batchSettledMs(nowMs: number): number {
    const times = [...this.#sharers.values()].map(({ joinedMs }) => joinedMs + this.#settleMs);
    let endMs = Number.NEGATIVE_INFINITY;
    for (const settledMs of times.sort((one, other) => one - other)) {
      if (settledMs > endMs && settledMs <= nowMs) endMs = settledMs + this.#gatherMs;
    }
    return Math.max(nowMs, endMs);
  }

  /** Starts a round in which free shards are assigned. Nothing else may change the ledger during it. */
  startRound(nowMs: number, owners: RemainderOwners | undefined): AssignmentRound {
    this.expireFailures(nowMs);
    const divisions = new Map<Band, Division>();
    const guardedUntilMs = this.#earlyDeathMs + this.#settleMs;
    const settledByMs = nowMs < guardedUntilMs ? guardedUntilMs : Number.POSITIVE_INFINITY;
    return new AssignmentRound(this, (key) => {
      const band = this.#shards.get(key)?.band;
      if (band === undefined) return undefined;
      const division = divisions.get(band) ?? {
        ...this.#divide(band, settledByMs),
        owners: owners?.get(band),
      };
      if (!divisions.has(band)) division.extra -= division.stakes.filter(({ held }) => held > division.level).length;
      divisions.set(band, division);
      return division;
    });
  }

  /** `undefined` unless the member holds more than its share. */
  surplusOf(session: Session, nowMs: number, plan: HandOverPlan | undefined): Surplus | undefined {
    if (nowMs >= this.#countedUntilMs || plan !== this.#countedPlan) this.#countSurpluses(nowMs, plan);
    const surpluses = [...(this.#surpluses.get(session) ?? [])];
    if (surpluses.length === 0) return undefined;
    const share = surpluses.reduce((rest, [, count]) => rest - count, this.heldBy(session));
    // In a small group, the longest-held shard is often the very one that the receiver refuses.
    const avoidsFailing = plan !== undefined && this.#failingUntilMs.size > 0;
    if (this.#bands.length === 1 && !avoidsFailing) return { share, movable: undefined };
    // Sorted, so that all voters name the same shards.
    const movable = surpluses.flatMap(([{ held }, count]) => {
      const keys = [...(held.get(session) ?? [])].map(({ key }) => key).filter((key) => !this.isFailing(key));
      return keys.sort((one, other) => orderOf(one) - orderOf(other)).slice(0, count);
    });
    return { share, movable };
  }

  /** When the last result of {@link surplusOf} may change by itself, because a member settles or a failure expires. */
  get recountMs(): number {
    return this.#countedUntilMs;
  }

  #countSurpluses(nowMs: number, plan: HandOverPlan | undefined): void {
    this.#surpluses = new Map();
    this.#countedUntilMs = plan?.untilMs ?? Math.min(this.expireFailures(nowMs), this.nextSettledMs(nowMs));
    this.#countedPlan = plan;
    for (const band of this.#bands) {
      const { stakes, level, extra } = this.#divide(band, plan?.settledByMs ?? nowMs);
      const owners = plan?.owners.get(band);
      const isOwner = ({ session }: Sharer): boolean => owners?.has(session) === true;
      // Without a plan, the remainder stays with members that hold it already. Their order must not depend on how many
      // they hold, which changes while they hand shards over.
      const over = stakes
        .filter(({ held }) => held > level)
        .sort(
          ({ sharer: one }, { sharer: other }) =>
            Number(isOwner(other)) - Number(isOwner(one)) || one.session - other.session,
        );
      for (const [index, { sharer, held }] of over.entries()) {
        const keepsExtra = plan?.isSteady === true ? isOwner(sharer) : index < extra;
        const count = held - level - (keepsExtra ? 1 : 0);
        if (count === 0) continue;
        this.#surpluses.set(sharer.session, (this.#surpluses.get(sharer.session) ?? new Map()).set(band, count));
      }
    }
  }

  /**
   * Whether the members in a backoff outnumber the healthy ones. The cause is then a common one, such as a job that blocks
   * every instance, and the few others must not get all shards (rule P15).
   */
  areMostUnsteady(): boolean {
    // By name, since a member on JetStream whose session was ended appears twice for a moment.
    const unsteady = new Set<string>();
    let healthy = 0;
    for (const { member, offer } of this.#sharers.values()) {
      if (offer.isUnsteady === true) unsteady.add(member);
      else if (offer.isPaused !== true) healthy += 1;
    }
    return unsteady.size > healthy;
  }

  /** Members that have not settled by `nowMs` get no more than they hold. Free shards are divided too. */
  #divide(band: Band, nowMs: number): Division {
    let total = band.size;
    const failingHeld = new Map<Session, number>();
    for (const key of this.#failingUntilMs.keys()) {
      const shard = this.#shards.get(key);
      if (shard?.band !== band) continue;
      total -= 1;
      failingHeld.set(shard.holder, (failingHeld.get(shard.holder) ?? 0) + 1);
    }
    const stakes: Stake[] = [];
    const ignoresBackoffs = this.areMostUnsteady();
    for (const sharer of this.#sharers.values()) {
      const { session, list, offer, joinedMs } = sharer;
      if (offer.isDraining === true || !band.lists.has(list.id)) continue;
      const held = (band.held.get(session)?.size ?? 0) - (failingHeld.get(session) ?? 0);
      const counted = ignoresBackoffs && offer.isUnsteady === true ? { ...offer, isPaused: false } : offer;
      const room = nowMs < joinedMs + this.#settleMs ? 0 : roomOf(counted, this.heldBy(session));
      stakes.push({ sharer, held, cap: held + room });
    }
    // During an outage all members are late. They are invited anyway, and should win equal numbers when it ends.
    if (nowMs === Number.POSITIVE_INFINITY && stakes.every(({ sharer }) => sharer.offer.isPaused === true)) {
      for (const stake of stakes) stake.cap = Number.POSITIVE_INFINITY;
    }
    return { stakes, ...levelOf(total, stakes) };
  }
}

function addToBand(shard: Shard): void {
  const { holder, band } = shard;
  if (holder !== 0) band.held.set(holder, (band.held.get(holder) ?? new Set()).add(shard));
}

function isSameOffer(one: ShardOffer, other: ShardOffer): boolean {
  if (one.isPaused !== other.isPaused || one.isDraining !== other.isDraining || one.limit !== other.limit) return false;
  if (one.stopping !== other.stopping || one.isUnsteady !== other.isUnsteady) return false;
  const [refused, otherRefused] = [one.refused ?? [], other.refused ?? []];
  return refused.length === otherRefused.length && refused.every((name, index) => name === otherRefused[index]);
}

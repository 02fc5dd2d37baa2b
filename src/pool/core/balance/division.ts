// An even division of shards among members, and the order in which they get the free ones.
import type { NodeId } from '../../../base/names.ts';
import type { Session } from '../ids.ts';
import type { ShardKey, ShardOffer } from '../shards.ts';
import { orderOf, type ShardList } from './shard-list.ts';

export interface Sharer {
  readonly session: Session;
  readonly member: NodeId;
  readonly joinedMs: number;
  /** A hash of the member's name, from which its rank in each shard derives. */
  readonly place: number;
  list: ShardList;
  offer: ShardOffer;
  refused: ReadonlySet<ShardKey>;
}

/** A member's place in the line for a free shard. */
export interface Place {
  /** The member at the head of the line. */
  readonly first: Session | undefined;
  /** The number of members ahead of it. */
  readonly before: number;
  /** Whether it has its share while a member ahead of it has not. */
  readonly isFull: boolean;
  /** Whether the totals are more even if a member ahead of it gets the shard. */
  readonly isUnplanned: boolean;
}

/** A member's part in one band, without the failing shards. */
export interface Stake {
  readonly sharer: Sharer;
  held: number;
  /** The most that it may hold. At least {@link held}. */
  cap: number;
}

/** An even division of a band: every member gets `level` shards or its cap, and `extra` of them get one more. */
export interface Division {
  readonly stakes: readonly Stake[];
  readonly level: number;
  extra: number;
  /** Who should get those; `undefined` if any member will do. */
  readonly owners?: ReadonlySet<Session> | undefined;
}

/** What a round needs of the group's ledger. */
interface Holdings {
  hold(key: ShardKey, session: Session): void;
  heldBy(session: Session): number;
  isFailing(key: ShardKey): boolean;
}

/** How many more shards a member accepts. */
export function roomOf({ isPaused, limit = Number.POSITIVE_INFINITY }: ShardOffer, held: number): number {
  return isPaused === true ? 0 : Math.max(0, limit - held);
}

/** Divides `total` evenly, and what members cannot take because of their caps among the rest. */
export function levelOf(total: number, stakes: readonly Stake[]): Pick<Division, 'level' | 'extra'> {
  const caps = stakes.map(({ cap }) => cap).filter((cap) => cap !== Number.POSITIVE_INFINITY);
  let [rest, members] = [total, stakes.length];
  for (const cap of caps.sort((one, other) => one - other)) {
    if (cap > Math.floor(rest / members)) break;
    rest -= cap;
    members -= 1;
  }
  if (members === 0) return { level: Number.POSITIVE_INFINITY, extra: 0 };
  return { level: Math.floor(rest / members), extra: rest % members };
}

/** The tiers of the line for a free shard. Within a tier, members are ordered by 31 bits of their rank. */
const UNPLANNED = 2 ** 31;
const FULL = 2 ** 32;
const PAUSED = 2 ** 52;

/**
 * Assigns free shards: each goes to the first member in the shard's order that is below its share, or else to one that
 * has its share, or else to one that is paused. Processes with the same ledger make the same choice.
 */
export class AssignmentRound {
  readonly #ledger: Holdings;
  readonly #divisionOf: (key: ShardKey) => Division | undefined;

  constructor(ledger: Holdings, divisionOf: (key: ShardKey) => Division | undefined) {
    this.#ledger = ledger;
    this.#divisionOf = divisionOf;
  }

  /** The first member in line, apart from those in `skipped`; `undefined` if there is none. */
  first(key: ShardKey, skipped: ReadonlySet<Session>): Session | undefined {
    return this.placeOf(key, 0, skipped).first;
  }

  /** A member that is not in line comes after all that are. */
  placeOf(key: ShardKey, own: Session, skipped: ReadonlySet<Session>): Place {
    // This runs for every free shard in every pass, so the others are scored only once.
    let ownScore = Number.POSITIVE_INFINITY;
    if (own !== 0) this.#score(key, skipped, (_, score) => (ownScore = score), own);
    let first: Session | undefined;
    let minScore = Number.POSITIVE_INFINITY;
    let before = 0;
    this.#score(key, skipped, (session, score) => {
      if (score < ownScore || (score === ownScore && session < own)) before += 1;
      if (score > minScore || (score === minScore && session > (first ?? 0))) return;
      first = session;
      minScore = score;
    });
    const isBehind = (tier: number): boolean => ownScore >= tier && minScore < tier;
    return { first, before, isFull: isBehind(FULL), isUnplanned: isBehind(UNPLANNED) };
  }

  /** Counts a shard that nobody holds toward this member's share. */
  assign(key: ShardKey, session: Session): void {
    const division = this.#divisionOf(key);
    const stake = division?.stakes.find(({ sharer }) => sharer.session === session);
    this.#ledger.hold(key, session);
    if (division === undefined || stake === undefined || this.#ledger.isFailing(key)) return;
    if (stake.held === division.level) division.extra -= 1;
    stake.held += 1;
  }

  #score(
    key: ShardKey,
    skipped: ReadonlySet<Session>,
    note: (session: Session, score: number) => void,
    only?: Session,
  ): void {
    const division = this.#divisionOf(key);
    if (division === undefined) return;
    const { stakes, level, extra, owners } = division;
    const order = orderOf(key);
    const isFailing = this.#ledger.isFailing(key);
    for (const { sharer, held, cap } of stakes) {
      const { session, refused, offer } = sharer;
      if (session !== (only ?? session) || skipped.has(session) || refused.has(key)) continue;
      let tier = held >= cap ? PAUSED : 0;
      if (isFailing) {
        // It has no place in the division, so it goes to whoever holds the fewest.
        const all = this.#ledger.heldBy(session);
        tier = (roomOf(offer, all) === 0 ? PAUSED : 0) + all * FULL;
      } else if (held > level || (held === level && extra <= 0)) {
        tier += FULL;
      } else if (held === level && owners?.has(session) === false) {
        tier += UNPLANNED;
      }
      note(session, tier + (shardRank(sharer, order) >>> 1));
    }
  }
}

/** A member's rank in a shard's order: a cheaper equivalent of `placeInOrder`. */
export function shardRank({ place }: Sharer, order: number): number {
  let hash = Math.imul(place ^ Math.imul(order + 1, 0x9e3779b1), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}

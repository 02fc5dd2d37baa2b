import type { NodeId } from '../../../base/names.js';
import type { ElectionName, Session } from '../ids.js';
import { placeInOrder } from '../ids.js';

/** A session that takes part in a shard group. */
export interface SharingMember {
  readonly session: Session;
  readonly member: NodeId;
  /** A number that stands for the member's name in the orders of the shards. */
  readonly place: number;
  /** The number of shards that it wants to choose from. */
  shards: number;
  /** True while it should get no more than it has. */
  isPaused: boolean;
  readonly joinedMs: number;
  /** The number of shards that it leads, stands for, or was invited to last. */
  held: number;
  /** The number of shards that it should lead, as of the last count. */
  share: number;
}

/** Names the next session to invite to a shard; `undefined` if all were invited. */
export type ShardChoice = (shard: number, invited: ReadonlySet<Session>) => Session | undefined;

/**
 * A shard group, as a voter knows it: the sessions that take part, and the fair share of each (rule P12, fair share).
 */
export class KnownGroup {
  readonly group: ElectionName;
  readonly #settleMs: number;
  readonly #participants = new Map<Session, SharingMember>();
  /** The time of the next count of shares. */
  #countMs = Number.NEGATIVE_INFINITY;

  /** @param settleMs the time after which a new member gets elections of others. */
  constructor(group: ElectionName, settleMs: number) {
    this.group = group;
    this.#settleMs = settleMs;
  }

  /** The number of participants. */
  get size(): number {
    return this.#participants.size;
  }

  /** The number of shards: the greatest one that any participant has named. */
  get shards(): number {
    let max = 0;
    for (const { shards } of this.#participants.values()) max = Math.max(max, shards);
    return max;
  }

  participants(): Iterable<SharingMember> {
    return this.#participants.values();
  }

  get(session: Session): SharingMember | undefined {
    return this.#participants.get(session);
  }

  join(given: Omit<SharingMember, 'place' | 'held' | 'share'>): void {
    this.#countMs = Number.NEGATIVE_INFINITY;
    const known = this.#participants.get(given.session);
    if (known !== undefined) Object.assign(known, { shards: given.shards, isPaused: given.isPaused });
    else
      this.#participants.set(given.session, {
        ...given,
        place: placeInOrder(this.group, given.member),
        held: 0,
        share: Number.POSITIVE_INFINITY,
      });
  }

  leave(session: Session): void {
    // The shares of the others are greater now. With the old ones, they would hand over what they have just taken.
    this.#countMs = Number.NEGATIVE_INFINITY;
    this.#participants.delete(session);
  }

  /**
   * Begins to share free elections out.
   * @returns a function that names the next session for a shard: the first in the order of its election that has less
   *   than its share. If there is none, it names the first of the others.
   */
  chooser(): ShardChoice {
    const participants = [...this.#participants.values()];
    const active = participants.filter(({ isPaused }) => !isPaused);
    const total = participants.reduce((sum, { isPaused, held }) => sum - (isPaused ? held : 0), this.shards);
    const base = Math.floor(total / active.length);
    // So many members get one more than the others.
    let extra = (total % active.length) - active.filter(({ held }) => held > base).length;
    return (shard, invited) => {
      let first: SharingMember | undefined;
      let minPlace = Number.POSITIVE_INFINITY;
      for (const participant of participants) {
        if (shard >= participant.shards || invited.has(participant.session)) continue;
        const { held, isPaused } = participant;
        const hasRoom = !isPaused && (held < base || (held === base && extra > 0));
        const place = placeOf(participant, shard) + (hasRoom ? 0 : FULL);
        if (place > minPlace || (place === minPlace && participant.session > (first?.session ?? 0))) continue;
        first = participant;
        minPlace = place;
      }
      if (first?.held === base) extra -= 1;
      return first?.session;
    };
  }

  /** Returns the share of a session if it holds more than that; `undefined` otherwise. */
  shareOf(session: Session, nowMs: number, countEveryMs: number): number | undefined {
    if (nowMs >= this.#countMs) {
      this.#countMs = nowMs + countEveryMs;
      this.#countShares(nowMs);
    }
    const participant = this.#participants.get(session);
    return participant !== undefined && participant.held > participant.share ? participant.share : undefined;
  }

  /**
   * Calculates the share of each member. Those that lead most keep one more than the others, where the shards cannot be
   * divided evenly. So no election changes its leader without need.
   */
  #countShares(nowMs: number): void {
    const settled: SharingMember[] = [];
    // Free shards count too. Whoever has just taken many of them would otherwise hand some over, and get others.
    let total = this.shards;
    for (const participant of this.#participants.values()) {
      participant.share = Number.POSITIVE_INFINITY;
      if (!participant.isPaused && nowMs >= participant.joinedMs + this.#settleMs) settled.push(participant);
      else total -= participant.held;
    }
    settled.sort((one, other) => other.held - one.held || one.session - other.session);
    const base = Math.floor(total / settled.length);
    const extra = total % settled.length;
    for (const [index, participant] of settled.entries()) participant.share = index < extra ? base + 1 : base;
  }
}

/** Returns the place of a member in the order of a shard. It does the same as {@link placeInOrder}, with fewer steps. */
function placeOf({ place }: SharingMember, shard: number): number {
  let hash = Math.imul(place ^ Math.imul(shard + 1, 0x9e3779b1), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}

/** Added to the place of a member that has its share already, so that it comes after all others. */
const FULL = 2 ** 32;

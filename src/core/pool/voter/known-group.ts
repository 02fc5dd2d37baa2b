import type { NodeId } from '../../../base/names.js';
import type { ElectionName, Session } from '../ids.js';
import { placeInOrder } from '../ids.js';

export interface SharingMember {
  readonly session: Session;
  readonly member: NodeId;
  /** A hash of the member's name, from which its rank in each shard derives. */
  readonly place: number;
  /** The size of the group according to this member. */
  shards: number;
  /** While set, it gets no further shards. */
  isPaused: boolean;
  readonly joinedMs: number;
  /** The number of shards that it leads, campaigns for, or was last invited to. */
  held: number;
  /** The number of shards that it should lead, as last computed. */
  share: number;
}

/** Returns the next session to invite to a shard; `undefined` if all have been invited. */
export type ShardChoice = (shard: number, invited: ReadonlySet<Session>) => Session | undefined;

/** A voter's view of a shard group: its sessions, and the fair share of each (rule P12, fair share). */
export class KnownGroup {
  readonly group: ElectionName;
  readonly #settleMs: number;
  readonly #participants = new Map<Session, SharingMember>();
  /** When to recompute the shares. */
  #countMs = Number.NEGATIVE_INFINITY;

  constructor(group: ElectionName, settleMs: number) {
    this.group = group;
    this.#settleMs = settleMs;
  }

  get size(): number {
    return this.#participants.size;
  }

  /** The highest shard count of any participant. */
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
    // The others' shares have grown. With the old ones, they would hand over what they have just taken.
    this.#countMs = Number.NEGATIVE_INFINITY;
    this.#participants.delete(session);
  }

  /**
   * Returns a function that assigns free shards: each to the first session in the shard's order that is below its share
   * or, failing that, to the first of the others.
   */
  chooser(): ShardChoice {
    const participants = [...this.#participants.values()];
    const active = participants.filter(({ isPaused }) => !isPaused);
    const total = participants.reduce((sum, { isPaused, held }) => sum - (isPaused ? held : 0), this.shards);
    const base = Math.floor(total / active.length);
    // How many more members may get one shard above the base share.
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

  /** The session's share if it holds more than that; `undefined` otherwise. */
  shareOf(session: Session, nowMs: number, countEveryMs: number): number | undefined {
    if (nowMs >= this.#countMs) {
      this.#countMs = nowMs + countEveryMs;
      this.#countShares(nowMs);
    }
    const participant = this.#participants.get(session);
    return participant !== undefined && participant.held > participant.share ? participant.share : undefined;
  }

  /** The remainder goes to the members that hold the most, so that no shard moves needlessly. */
  #countShares(nowMs: number): void {
    const settled: SharingMember[] = [];
    // Free shards count too. A member that has just taken many would otherwise hand some over, only to get others.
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

/** A member's rank in a shard's order: a cheaper equivalent of {@link placeInOrder}. */
function placeOf({ place }: SharingMember, shard: number): number {
  let hash = Math.imul(place ^ Math.imul(shard + 1, 0x9e3779b1), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}

/** Added to the rank of a member that has its share, so that it comes after all others. */
const FULL = 2 ** 32;

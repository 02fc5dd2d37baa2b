import type { NodeId } from '../../../base/names.js';
import type { ElectionName, Session } from '../ids.js';
import { placeInOrder } from '../ids.js';
import { type ShardGroup, shardOf } from '../shards.js';

interface OwnGroup {
  readonly shards: number;
  /** Shards that this member does not take, for example since its work on them has just failed. */
  readonly refused: Set<ElectionName>;
}

/** A member that takes part in a group. */
export interface Sharer {
  readonly member: NodeId;
  readonly session: Session;
}

/** The shard groups of a member on JetStream, and its share of each (rule J9, fair share). */
export class BucketShares {
  readonly #groups = new Map<ElectionName, OwnGroup>();

  get groups(): readonly ShardGroup[] {
    return [...this.#groups].map(([group, { shards, refused }]) => ({ group, shards, isPaused: refused.size > 0 }));
  }

  join({ group, shards }: ShardGroup): void {
    this.#groups.set(group, { shards, refused: new Set() });
  }

  leave(group: ElectionName): void {
    this.#groups.delete(group);
  }

  /** Returns the group of a shard in which this member takes part; `undefined` for other elections. */
  groupOf(election: ElectionName): ElectionName | undefined {
    const place = shardOf(election);
    if (place === undefined) return undefined;
    return place.shard < (this.#groups.get(place.group)?.shards ?? 0) ? place.group : undefined;
  }

  refuse(election: ElectionName): void {
    this.#of(election)?.refused.add(election);
  }

  accept(election: ElectionName): void {
    this.#of(election)?.refused.delete(election);
  }

  /**
   * Returns the number of shards that `own` should lead: those of the group divided by the number of members. The first
   * members in the order of the group get one more if they cannot be divided evenly.
   */
  shareOf(group: ElectionName, own: Sharer, others: readonly Sharer[]): number {
    const { shards = 0 } = this.#groups.get(group) ?? {};
    const members = others.length + 1;
    const place = placeInOrder(group, own.member);
    const before = others.filter(({ member, session }) => {
      const otherPlace = placeInOrder(group, member);
      return otherPlace < place || (otherPlace === place && session < own.session);
    });
    return Math.floor(shards / members) + (before.length < shards % members ? 1 : 0);
  }

  #of(election: ElectionName): OwnGroup | undefined {
    const group = this.groupOf(election);
    return group === undefined ? undefined : this.#groups.get(group);
  }
}

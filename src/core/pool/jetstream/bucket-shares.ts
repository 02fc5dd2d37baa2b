import type { NodeId } from '../../../base/names.js';
import type { ElectionName, Session } from '../ids.js';
import { placeInOrder } from '../ids.js';
import { type ShardGroup, type ShardOffer, shardOf } from '../shards.js';

interface OwnGroup {
  readonly shards: number;
  /** Shards that this member will not take, for example because its work on them has just failed. */
  readonly refused: Set<ElectionName>;
}

export interface Sharer {
  readonly member: NodeId;
  readonly session: Session;
}

export class BucketShares {
  readonly #groups = new Map<ElectionName, OwnGroup>();

  get groups(): readonly ShardOffer[] {
    return [...this.#groups].map(([group, { shards, refused }]) => ({ group, shards, isPaused: refused.size > 0 }));
  }

  join({ group, shards }: ShardGroup): void {
    this.#groups.set(group, { shards, refused: new Set() });
  }

  leave(group: ElectionName): void {
    this.#groups.delete(group);
  }

  /** `undefined` unless the election is a shard of a group that this member has joined. */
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

  /** The group's shards divided by its members. The first members in the group's order get the remainder. */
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

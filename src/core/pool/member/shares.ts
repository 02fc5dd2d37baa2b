import type { NodeId } from '../../../base/names.js';
import type { ElectionName } from '../ids.js';
import type { GroupShare } from '../messages.js';
import type { ShardGroup } from '../shards.js';

interface OwnGroup {
  readonly group: ElectionName;
  readonly shards: number;
  /** Shards that this member does not take, for example since earlier work on them has not ended yet. */
  readonly refused: Set<ElectionName>;
  /** The share of this member, by each voter that finds that it leads too many. */
  readonly shares: Map<NodeId, number>;
  /** The shards that this member leads and keeps, beginning with the one that it has led for the longest time. */
  readonly kept: Set<ElectionName>;
  /** The shards that this member leads until their work has ended. */
  readonly handedOver: Set<ElectionName>;
}

/** The shard groups of a member, and its share of each (rule P12, fair share). */
export class Shares {
  readonly #groups = new Map<ElectionName, OwnGroup>();

  get size(): number {
    return this.#groups.size;
  }

  /** The number of shards in all groups. */
  get shards(): number {
    return [...this.#groups.values()].reduce((sum, { shards }) => sum + shards, 0);
  }

  /** The groups, as frames name them; `undefined` if there are none. */
  get claims(): readonly ShardGroup[] | undefined {
    if (this.#groups.size === 0) return undefined;
    return [...this.#groups.values()].map(({ group, shards, refused }) => {
      return refused.size === 0 ? { group, shards } : { group, shards, isPaused: true };
    });
  }

  join({ group, shards }: ShardGroup): void {
    const empty = { refused: new Set<ElectionName>(), shares: new Map<NodeId, number>() };
    this.#groups.set(group, { group, shards, ...empty, kept: new Set(), handedOver: new Set() });
  }

  leave(group: ElectionName): void {
    this.#groups.delete(group);
  }

  clear(): void {
    this.#groups.clear();
  }

  /** Tells whether this election belongs to a group of the member. */
  has(election: ElectionName): boolean {
    return this.#of(election) !== undefined;
  }

  /** Tells whether the member would lead this election as a part of its share. */
  wants(election: ElectionName): boolean {
    return this.#of(election)?.refused.has(election) === false;
  }

  refuse(election: ElectionName): void {
    this.#of(election)?.refused.add(election);
  }

  accept(election: ElectionName): void {
    this.#of(election)?.refused.delete(election);
  }

  /** Notes that this member leads the election from now on. */
  win(election: ElectionName): void {
    this.#of(election)?.kept.add(election);
  }

  /** Notes that this member does not lead the election any more. */
  lose(election: ElectionName): void {
    const own = this.#of(election);
    own?.kept.delete(election);
    own?.handedOver.delete(election);
  }

  /** Notes the shares in an answer. They replace everything that this voter has said about shares. */
  receive(voter: NodeId, shares: readonly GroupShare[] = []): void {
    for (const { group, shares: known } of this.#groups.values()) {
      const share = shares.find((each) => each.group === group && !each.isRefused);
      if (share === undefined) known.delete(voter);
      else known.set(voter, share.share);
    }
  }

  /**
   * Chooses the elections to hand over, since this member leads more than its share.
   *
   * Those go first that it has led for the longest time. An election that has just come back, since nobody else could take
   * it, would otherwise be handed over again and again.
   * @param quorum the number of voters that have to agree. One alone may have just restarted, and not know everybody yet.
   * @param mostOf returns how many elections of a group may be handed over at a time.
   */
  *surplus(quorum: number, maxOf: (shards: number) => number): Iterable<ElectionName> {
    for (const { shards, shares, kept, handedOver } of this.#groups.values()) {
      const share = [...shares.values()].sort((one, other) => one - other)[quorum - 1];
      if (share === undefined) continue;
      let count = Math.min(kept.size - share, maxOf(shards) - handedOver.size);
      for (const election of kept) {
        if (count <= 0) break;
        count -= 1;
        kept.delete(election);
        handedOver.add(election);
        yield election;
      }
    }
  }

  #of(election: ElectionName): OwnGroup | undefined {
    for (const own of this.#groups.values()) {
      if (!election.startsWith(own.group) || election[own.group.length] !== '.') continue;
      const shard = Number(election.slice(own.group.length + 1));
      if (shard >= 0 && shard < own.shards) return own;
    }
    return undefined;
  }
}

import type { NodeId } from '../../../base/names.js';
import type { ElectionName } from '../ids.js';
import type { GroupShare } from '../messages.js';
import type { ShardGroup, ShardOffer } from '../shards.js';

interface OwnGroup {
  readonly group: ElectionName;
  readonly shards: number;
  /** Shards that this member will not take, for example because earlier work on them is still running. */
  readonly refused: Set<ElectionName>;
  /** This member's share according to each voter that finds it leading too many. */
  readonly shares: Map<NodeId, number>;
  /** The shards that this member leads and keeps, longest-held first. */
  readonly kept: Set<ElectionName>;
  /** The shards that this member leads until their work has drained. */
  readonly handedOver: Set<ElectionName>;
}

/** The shard groups of a member, and its share of each (rule P12, fair share). */
export class Shares {
  readonly #groups = new Map<ElectionName, OwnGroup>();

  get size(): number {
    return this.#groups.size;
  }

  get shards(): number {
    return [...this.#groups.values()].reduce((sum, { shards }) => sum + shards, 0);
  }

  /** The groups as they appear in heartbeats. */
  get claims(): readonly ShardOffer[] | undefined {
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

  has(election: ElectionName): boolean {
    return this.#of(election) !== undefined;
  }

  wants(election: ElectionName): boolean {
    return this.#of(election)?.refused.has(election) === false;
  }

  refuse(election: ElectionName): void {
    this.#of(election)?.refused.add(election);
  }

  accept(election: ElectionName): void {
    this.#of(election)?.refused.delete(election);
  }

  win(election: ElectionName): void {
    this.#of(election)?.kept.add(election);
  }

  lose(election: ElectionName): void {
    const own = this.#of(election);
    own?.kept.delete(election);
    own?.handedOver.delete(election);
  }

  /** A response replaces everything that this voter has reported about shares. */
  receive(voter: NodeId, shares: readonly GroupShare[] = []): void {
    for (const { group, shares: known } of this.#groups.values()) {
      const share = shares.find((each) => each.group === group && !each.isRefused);
      if (share === undefined) known.delete(voter);
      else known.set(voter, share.share);
    }
  }

  /**
   * Chooses the shards to hand over. The longest-held go first; otherwise a shard that has just come back, because
   * nobody else could take it, would be handed over again and again.
   * @param quorum how many voters must agree. A single one may have just restarted and not know every member yet.
   * @param maxOf how many shards of a group may be handed over at a time.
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

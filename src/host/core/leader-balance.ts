import type { NodeId } from '../../base/names.ts';
import type { Listing } from './catalogue-records.ts';
import type { HostLoads } from './host-loads.ts';

/** A change of one group's preferred leader. */
export interface LeaderShift {
  readonly group: Listing;
  readonly leader: NodeId;
}

/**
 * Evens out the preferred leaders (docs/internals/groups.md, rule G13, balance). Two hosts need not share a group, as when they
 * are in the same zone. A leadership then passes along a chain of groups, and the hosts in between keep their number.
 */
export class LeaderBalance {
  readonly #loads: HostLoads;
  /** For each preferred leader and each other host, the groups in which that host could take over. */
  readonly #edges = new Map<NodeId, Map<NodeId, Set<Listing>>>();

  /** @param loads must count each chain before the next one is taken. */
  constructor(loads: HostLoads, groups: Iterable<Listing>) {
    this.#loads = loads;
    for (const group of groups) {
      const { leader, voters = [] } = group;
      if (leader === undefined) continue;
      const edges = this.#edges.get(leader) ?? new Map<NodeId, Set<Listing>>();
      for (const id of voters) if (id !== leader) edges.set(id, (edges.get(id) ?? new Set<Listing>()).add(group));
      this.#edges.set(leader, edges);
    }
  }

  /** Returns shifts that take one leadership to a host with at least two fewer, if there are any. No group is used twice. */
  takeChain(): readonly LeaderShift[] | undefined {
    const loads = this.#loads;
    for (const from of [...this.#edges.keys()].sort((one, other) => loads.leadersOn(other) - loads.leadersOn(one))) {
      const chains = this.#shortestChains(from);
      const to = [...chains.keys()].reduce((best, id) => (loads.leadersOn(id) < loads.leadersOn(best) ? id : best));
      if (loads.leadersOn(from) - loads.leadersOn(to) < 2) continue;
      const chain = chains.get(to) ?? [];
      for (const { group } of chain) {
        for (const groups of this.#edges.get(group.leader ?? from)?.values() ?? []) groups.delete(group);
      }
      return chain;
    }
    return undefined;
  }

  /** A breadth-first search: a `Map` also iterates over the entries that are added meanwhile. */
  #shortestChains(from: NodeId): ReadonlyMap<NodeId, readonly LeaderShift[]> {
    const chains = new Map<NodeId, readonly LeaderShift[]>([[from, []]]);
    for (const [host, chain] of chains) {
      for (const [leader, [group]] of this.#edges.get(host) ?? []) {
        if (group !== undefined && !chains.has(leader)) chains.set(leader, [...chain, { group, leader }]);
      }
    }
    return chains;
  }
}

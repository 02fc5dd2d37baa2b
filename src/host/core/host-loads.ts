import type { NodeId } from '../../base/names.ts';
import type { HostProfile, Placement } from './catalogue-records.ts';

/** The zones and limits of the hosts, and how many copies and leaderships the targets of all groups give to each. */
export class HostLoads {
  readonly profiles: ReadonlyMap<NodeId, HostProfile>;
  /** The number of groups that are placed on particular hosts. */
  placed = 0;
  #onAllHosts = 0;
  #copies = new Map<NodeId, number>();
  #leaders = new Map<NodeId, number>();

  constructor(profiles: ReadonlyMap<NodeId, HostProfile>) {
    this.profiles = profiles;
  }

  /** Returns a copy, on which changes can be tried. */
  clone(): HostLoads {
    const clone = new HostLoads(this.profiles);
    clone.placed = this.placed;
    clone.#onAllHosts = this.#onAllHosts;
    clone.#copies = new Map(this.#copies);
    clone.#leaders = new Map(this.#leaders);
    return clone;
  }

  zoneOf(id: NodeId): string {
    return this.profiles.get(id)?.zone ?? id;
  }

  /** How many of `others` are in the zone of this host. */
  sharingZone(id: NodeId, others: readonly NodeId[]): number {
    const zone = this.zoneOf(id);
    return others.reduce((count, other) => count + Number(this.zoneOf(other) === zone), 0);
  }

  /** Whether replacing one of a group's hosts spreads it over the zones at least as well as before. */
  keepsZones(voters: readonly NodeId[], from: NodeId, to: NodeId): boolean {
    const others = voters.filter((id) => id !== from);
    return this.sharingZone(to, others) <= this.sharingZone(from, others);
  }

  copiesOn(id: NodeId): number {
    return this.#onAllHosts + (this.#copies.get(id) ?? 0);
  }

  /** Whether a group that is placed on particular hosts has this one. */
  isTargeted(id: NodeId): boolean {
    return this.#copies.has(id);
  }

  /** Leaves out the groups that are on all hosts, whose preferred leaders rotate (rule G13, balance). */
  leadersOn(id: NodeId): number {
    return this.#leaders.get(id) ?? 0;
  }

  /** False for a host that has not registered, since its zone is unknown. */
  isBelowLimit(id: NodeId): boolean {
    return this.copiesOn(id) < (this.profiles.get(id)?.limit ?? 0);
  }

  /** Counts the change of one group. Undefined stands for a group that does not exist. */
  replace(before: Placement | undefined, after: Placement | undefined): void {
    if (before !== undefined) this.#count(before, -1);
    if (after !== undefined) this.#count(after, 1);
  }

  #count({ voters, leader }: Placement, delta: number): void {
    if (voters === undefined) this.#onAllHosts += delta;
    else this.placed += delta;
    for (const id of voters ?? []) addTo(this.#copies, id, delta);
    if (leader !== undefined) addTo(this.#leaders, leader, delta);
  }
}

/** Groups by name. Every change is counted in the loads, so that placing a group takes no pass over all others. */
export class CountedGroups<Group extends Placement> extends Map<string, Group> {
  readonly #loads: HostLoads;
  readonly #hasTarget: (group: Group) => boolean;

  constructor(loads: HostLoads, hasTarget: (group: Group) => boolean = () => true) {
    super();
    this.#loads = loads;
    this.#hasTarget = hasTarget;
  }

  override set(name: string, group: Group): this {
    this.#loads.replace(this.#counted(this.get(name)), this.#counted(group));
    return super.set(name, group);
  }

  override delete(name: string): boolean {
    this.#loads.replace(this.#counted(this.get(name)), undefined);
    return super.delete(name);
  }

  override clear(): void {
    for (const name of this.keys()) this.delete(name);
  }

  #counted(group: Group | undefined): Group | undefined {
    return group !== undefined && this.#hasTarget(group) ? group : undefined;
  }
}

function addTo(counts: Map<NodeId, number>, id: NodeId, delta: number): void {
  const count = (counts.get(id) ?? 0) + delta;
  if (count === 0) counts.delete(id);
  else counts.set(id, count);
}

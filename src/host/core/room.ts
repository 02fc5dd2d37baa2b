import {
  type Footprint,
  type HostVitals,
  MAX_SIZED_GROUPS,
  type SizedGroup,
  UNLIMITED_BYTES,
} from '../../base/host-vitals.ts';
import type { NodeId } from '../../base/names.ts';
import { type Listing, reportedVoters } from './catalogue-records.ts';
import { canVote } from './condition.ts';
import type { HostFacts } from './host-io.ts';

// Decides whether a copy fits a host before it is sent (docs/internals/groups.md, rule G23, planned moves).

export const NO_FOOTPRINT: Footprint = Object.freeze({ heap: 0, log: 0, database: 0 });

/** The room of the hosts at one instant, less the moves that they do not know of yet. */
export class HostRoom {
  readonly #facts: HostFacts;
  /** Undefined for a host that has sent no vitals. */
  readonly #left = new Map<NodeId, Footprint | undefined>();

  constructor(facts: HostFacts) {
    this.#facts = facts;
  }

  /** A group always fits a host on which it votes already. */
  fits(group: Listing, id: NodeId): boolean {
    const left = this.#leftOn(id);
    if (left === undefined || reportedVoters(group).includes(id)) return true;
    const size = footprintOf(this.#facts, group);
    return size !== undefined && size.heap <= left.heap && size.log <= left.log && size.database <= left.database;
  }

  reserve(group: Listing, id: NodeId): void {
    const left = this.#leftOn(id);
    this.#left.set(id, left && roomAfter(left, footprintOf(this.#facts, group)));
  }

  #leftOn(id: NodeId): Footprint | undefined {
    if (this.#left.has(id)) return this.#left.get(id);
    const { catalogue } = this.#facts;
    const vitals = this.#facts.vitalsOf(id);
    this.#left.set(id, vitals?.room);
    if (vitals === undefined || vitals.catalogueIndex >= catalogue.index) return vitals?.room;
    // Such a move may even have ended since the host measured its room.
    for (const group of catalogue.listings.values()) {
      if ((group.revision ?? 0) > vitals.catalogueIndex && group.voters?.includes(id)) this.reserve(group, id);
    }
    return this.#left.get(id);
  }
}

/** Estimates what a new copy of this group needs, from the vitals of its members. Undefined until they know. */
export function footprintOf(facts: HostFacts, { number, report }: Listing): Footprint | undefined {
  const all = (report?.members ?? []).flatMap(({ id }) => facts.vitalsOf(id) ?? []);
  const exact = all.flatMap(({ largest }) => largest.find(({ group }) => group === number)?.size ?? []);
  const sizes = exact.length > 0 ? exact : all.flatMap(({ others }) => others ?? []);
  // Hosts that are loading their copies will soon know. A host that is down or sends no vitals never tells, so its groups go
  // unchecked. A copy that waits for it must not reserve all room, which would stop every other repair.
  const willTell = ({ id }: { readonly id: NodeId }): boolean => facts.vitalsOf(id) !== undefined && canVote(facts, id);
  return sizes.length === 0 && report?.members.some(willTell) ? undefined : sizes.reduce(larger, NO_FOOTPRINT);
}

/** Reduces the sizes of any number of copies to what fits in a beat. */
export function summarizeSizes(groups: readonly SizedGroup[]): Pick<HostVitals, 'largest' | 'others'> {
  const total = ({ size }: SizedGroup): number => size.heap + size.log + size.database;
  const sorted = groups.toSorted((one, other) => total(other) - total(one));
  const others = sorted.slice(MAX_SIZED_GROUPS).reduce((bound, { size }) => larger(bound, size), NO_FOOTPRINT);
  return { largest: sorted.slice(0, MAX_SIZED_GROUPS), others };
}

/**
 * A copy of unknown size takes all room. A host learns on which disk its databases are from the first one, so it takes no
 * second before it has measured that.
 */
export function roomAfter(room: Footprint, size: Footprint | undefined): Footprint {
  if (size === undefined) return NO_FOOTPRINT;
  const left = subtract(room, size);
  return room.database === UNLIMITED_BYTES && size.database > 0 ? { ...left, database: 0 } : left;
}

/** Stops at zero. */
export function subtract(from: Footprint, size: Footprint): Footprint {
  return combine(from, size, (one, other) => Math.max(0, one - other));
}

function larger(one: Footprint, other: Footprint): Footprint {
  return combine(one, other, Math.max);
}

function combine(one: Footprint, other: Footprint, operation: (one: number, other: number) => number): Footprint {
  return {
    heap: operation(one.heap, other.heap),
    log: operation(one.log, other.log),
    database: operation(one.database, other.database),
  };
}

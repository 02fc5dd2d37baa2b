import { GraftError } from '../../base/errors.ts';
import type { NodeId } from '../../base/names.ts';
import {
  type CatalogueEntry,
  type CatalogueHead,
  type CommandOf,
  type Departure,
  type HostProfile,
  hasReports,
  type Listing,
  nameSome,
  type Reservation,
  type Retirement,
} from './catalogue-records.ts';
import { groupsWithoutRoom } from './choosing.ts';
import type { HostLoads } from './host-loads.ts';

/** The rest of the catalogue. */
interface Tables {
  readonly listings: Map<string, Listing>;
  readonly reservations: ReadonlyMap<string, Reservation>;
  readonly profiles: Map<NodeId, HostProfile>;
  readonly loads: HostLoads;
  groupsKeeping(id: NodeId): Generator<string>;
}

/** The methods of the catalogue that are not public. */
interface Steps {
  retarget(listing: Listing, target: Pick<Listing, 'voters' | 'policy'>, entry: CatalogueEntry): void;
  mayCancel(retirement: Retirement): boolean;
}

/** How many removed hosts are remembered, for the commands that were in flight during their removal. */
const MAX_DEPARTURES = 32;

/**
 * The catalogue's state and commands for removing hosts (docs/internals/groups.md, rule G18, removing a host). While version 1 is
 * in effect, the effect of a command must never change, since stored logs are replayed.
 */
export class CatalogueRemovals {
  readonly retirements = new Map<NodeId, Retirement>();
  /** The index of the last command that took a host away from the groups that are on all hosts. */
  hostsRevision: number | undefined;
  departures: readonly Departure[] | undefined;
  readonly #catalogue: Tables;
  readonly #steps: Steps;

  constructor(catalogue: Tables, steps: Steps) {
    this.#catalogue = catalogue;
    this.#steps = steps;
  }

  load(head: CatalogueHead): void {
    this.retirements.clear();
    for (const retirement of head.retirements) this.retirements.set(retirement.id, retirement);
    this.hostsRevision = head.hostsRevision;
    this.departures = head.departures;
  }

  retire({ ids, voters: voting }: CommandOf<'retire'>, entry: CatalogueEntry): undefined {
    const stays = (id: NodeId): boolean => !ids.includes(id);
    const refuse = (why: string): GraftError =>
      new GraftError('UNSAFE_CHANGE', `cannot remove ${ids.join(', ')}: ${why}`);
    if (!voting.some((id) => stays(id) && !this.retirements.has(id))) {
      throw refuse('all other voting hosts are being removed. Add a host first');
    }
    const namesOne = ({ voters }: Pick<Listing, 'voters'>): boolean => voters?.every(stays) === false;
    const pinned = [...this.#catalogue.listings.values()].filter(
      (listing) => listing.copies === undefined && namesOne(listing),
    );
    const orphans = pinned.filter(({ voters }) => voters?.some(stays) === false).map(({ name }) => name);
    if (orphans.length > 0) {
      throw refuse(
        `no other host has ${orphans.length} of the groups (${nameSome(orphans)}). Move or remove them first`,
      );
    }
    const added = ids.filter((id) => !this.retirements.has(id));
    const leaving = added.length > 0 ? [...added, ...this.retirements.keys()] : [];
    const stranded = groupsWithoutRoom(this.#catalogue, { leaving, candidates: [...this.#catalogue.profiles.keys()] });
    if (stranded.length > 0) {
      const advice = 'Add a host first, or move them with fewer copies';
      throw refuse(
        `no other host can take over a copy of ${stranded.length} of the groups (${nameSome(stranded)}). ${advice}`,
      );
    }
    const restoring = [...this.#catalogue.reservations.values()].filter(namesOne).map(({ name }) => name);
    if (restoring.length > 0)
      throw refuse(`groups are being restored there (${nameSome(restoring)}). Try again afterwards`);
    for (const listing of pinned) {
      this.#steps.retarget(
        listing,
        { voters: listing.voters?.filter(stays), policy: listing.policy ?? listing.voters },
        entry,
      );
    }
    for (const id of added) this.retirements.set(id, { id, confirmedBy: [] });
    if (added.length === 0 || !hasReports(entry)) return;
    this.hostsRevision = entry.index;
    for (const listing of this.#catalogue.listings.values()) {
      if (listing.voters === undefined && listing.refilling !== undefined)
        this.#steps.retarget(listing, listing, entry);
    }
  }

  confirm({ id, by }: CommandOf<'confirm'>): undefined {
    const retirement = this.retirements.get(id);
    if (retirement === undefined || retirement.confirmedBy.includes(by)) return;
    this.retirements.set(id, { ...retirement, confirmedBy: [...retirement.confirmedBy, by] });
  }

  /** Checks again, since the removal may have been cancelled and repeated while the command was in flight. */
  drained({ id }: CommandOf<'drained'>): undefined {
    const retirement = this.retirements.get(id);
    if (retirement !== undefined && this.#catalogue.groupsKeeping(id).next().done) {
      this.retirements.set(id, { ...retirement, isDrained: true });
    }
  }

  release({ id, stays }: CommandOf<'release'>, entry: CatalogueEntry): undefined {
    const retirement = this.retirements.get(id);
    if (retirement === undefined) return;
    if (stays && !this.#steps.mayCancel(retirement)) {
      throw new GraftError(
        'BUSY',
        `host ${id} has left all its groups, and is being removed: add it again when it is gone`,
      );
    }
    this.retirements.delete(id);
    if (!stays) {
      this.#catalogue.profiles.delete(id);
      if (hasReports(entry))
        this.departures = [...(this.departures ?? []), { id, index: entry.index }].slice(-MAX_DEPARTURES);
      return;
    }
    for (const listing of this.#catalogue.listings.values()) {
      const { policy } = listing;
      if (!policy?.includes(id)) continue;
      const voters = policy.filter((each) => each === id || listing.voters?.includes(each));
      this.#catalogue.listings.set(listing.name, {
        ...listing,
        voters,
        policy: voters.length < policy.length ? policy : undefined,
      });
    }
  }
}

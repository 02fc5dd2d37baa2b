import { GraftError } from '../base/errors.js';
import type { Term } from '../base/messages.js';
import { describe, type GroupNumber, type NodeId } from '../base/names.js';
import type { ReplicaSeat } from '../core/membership/seats.js';
import type { Entry, StateMachine } from '../replica/state-machine.js';

/** A group in the catalogue. */
export interface Listing {
  readonly name: string;
  /** The index of the command that has created it, so a namesake gets another one. */
  readonly number: GroupNumber;
  /** Its place in the rotation of preferred leaders (rule G13, balance). */
  readonly turn: number;
  /** The term in which its log begins. It is above those of earlier groups, so fencing tokens rise if the name is reused. */
  readonly firstTerm: Term;
  /** Its first configuration (rule G3, new groups). Empty in a restored group, which begins on one host. */
  readonly seats: readonly ReplicaSeat[];
  /** The hosts on which it is placed. Undefined for all hosts, including future ones. */
  readonly voters?: readonly NodeId[] | undefined;
}

/** The number for a group that a host is restoring. The group exists only once it has been published. */
export interface Reservation extends Pick<Listing, 'name' | 'number' | 'turn' | 'firstTerm'> {
  readonly by: NodeId;
}

/** A host that is being removed, and the hosts that have confirmed that their groups no longer have it as a member. */
export interface Retirement {
  readonly id: NodeId;
  readonly confirmedBy: readonly NodeId[];
}

type Placed = Pick<Listing, 'name' | 'voters'>;

/** Stored as JSON. `limit` is the proposer's `maxGroups`, so all hosts decide alike whatever their own is. */
export type CatalogueCommand =
  | ({ readonly op: 'create'; readonly seats: readonly ReplicaSeat[]; readonly limit: number } & Placed)
  | { readonly op: 'remove'; readonly name: string }
  | ({ readonly op: 'move' } & Placed)
  | {
      readonly op: 'reserve';
      readonly name: string;
      readonly by: NodeId;
      readonly replace: boolean;
      readonly limit: number;
    }
  | ({ readonly op: 'publish'; readonly replace: boolean } & Placed & Pick<Listing, 'number' | 'firstTerm'>)
  | { readonly op: 'cancel'; readonly name: string; readonly number: GroupNumber }
  /** `voters` are the voting hosts, of which one must stay. */
  | { readonly op: 'retire'; readonly ids: readonly NodeId[]; readonly voters: readonly NodeId[] }
  | { readonly op: 'confirm'; readonly id: NodeId; readonly by: NodeId }
  /** Ends a retirement, because the host is gone or is to stay. */
  | { readonly op: 'release'; readonly id: NodeId }
  /** Only in the entry of a recovery, which leaves the host `id` alone (rule G19, backup and recovery). */
  | { readonly op: 'recover'; readonly id: NodeId; readonly lost: readonly GroupNumber[] };

/** The group that the command has dealt with, if there is one. */
export type CatalogueResult = Pick<Listing, 'number' | 'turn' | 'firstTerm'> | undefined;

/** The first chunk of a snapshot. The others are lists of {@link Listing}. */
interface CatalogueHead {
  readonly index: number;
  readonly leastTerm: Term;
  readonly reservations: readonly Reservation[];
  readonly retirements: readonly Retirement[];
}

const LISTINGS_PER_CHUNK = 256;
/** How many terms a group may use while the log's time does not advance, as it does after a wall clock was set back. */
const SPARE_TERMS = 1_000;
/** How many names an error lists. */
const MAX_NAMED = 5;

/** Says which groups exist, and where (docs/internals/groups.md, rule G2, catalogue). */
export class CatalogueMachine implements StateMachine<CatalogueCommand, CatalogueResult> {
  readonly snapshotIsRepeatable = true;
  readonly listings = new Map<string, Listing>();
  readonly reservations = new Map<string, Reservation>();
  readonly retirements = new Map<NodeId, Retirement>();
  /** The index of the last command. A group with a number up to this that is not listed or reserved has been removed. */
  index = 0;
  /** Counts the changes that can alter the members of existing groups. */
  placementVersion = 0;
  readonly #onChange: () => void;
  #turns = new Set<number>();
  /** No lower turn is free. */
  #freeTurn = 0;
  /** The lowest first term for a new group, whatever the time is. */
  #leastTerm: Term = 1;

  /** @param onChange called during each change, so it must put off its work. */
  constructor(onChange: () => void = () => undefined) {
    this.#onChange = onChange;
  }

  apply(command: CatalogueCommand, entry: Entry): CatalogueResult {
    this.index = entry.index;
    this.#onChange();
    if (command.op !== 'create' && command.op !== 'remove') this.placementVersion += 1;
    switch (command.op) {
      case 'create':
        return this.listings.get(command.name) ?? this.#create(command, entry);
      case 'remove':
        this.#drop(this.reservations, command.name);
        this.#spareTermsOf(command.name);
        return this.#drop(this.listings, command.name);
      case 'move':
        return this.#move(command);
      case 'reserve':
        return this.#reserve(command, entry);
      case 'publish':
        return this.#publish(command);
      case 'cancel':
        if (this.reservations.get(command.name)?.number !== command.number) return undefined;
        return this.#drop(this.reservations, command.name);
      case 'retire':
        this.#retire(command);
        return undefined;
      case 'confirm':
        this.#confirm(command.id, command.by);
        return undefined;
      case 'release':
        this.retirements.delete(command.id);
        return undefined;
      case 'recover':
        this.#recover(command.id, new Set(command.lost));
        return undefined;
      default:
        // Its proposer has another outcome, and so closes as diverged.
        throw new GraftError('CLUSTER_MISMATCH', 'this cluster consists of hosts: give a replica another cluster name');
    }
  }

  snapshot(): readonly Uint8Array[] {
    const [reservations, retirements] = [[...this.reservations.values()], [...this.retirements.values()]];
    const head = { index: this.index, leastTerm: this.#leastTerm, reservations, retirements };
    const all = [...this.listings.values()];
    const parts: unknown[] = [head satisfies CatalogueHead];
    for (let at = 0; at < all.length; at += LISTINGS_PER_CHUNK) parts.push(all.slice(at, at + LISTINGS_PER_CHUNK));
    return parts.map((part) => new TextEncoder().encode(JSON.stringify(part)));
  }

  restore(chunks: Iterable<Uint8Array>): void {
    const [first = '', ...rest] = Array.from(chunks, (chunk) => new TextDecoder().decode(chunk));
    const head: CatalogueHead = JSON.parse(first);
    const listings = rest.flatMap((text): Listing[] => JSON.parse(text));
    for (const map of [this.listings, this.reservations, this.retirements]) map.clear();
    for (const listing of listings) this.listings.set(listing.name, listing);
    for (const reservation of head.reservations) this.reservations.set(reservation.name, reservation);
    for (const retirement of head.retirements) this.retirements.set(retirement.id, retirement);
    this.#turns = new Set([...listings, ...head.reservations].map(({ turn }) => turn));
    this.#freeTurn = 0;
    this.index = head.index;
    this.#leastTerm = head.leastTerm;
    this.placementVersion += 1;
    this.#onChange();
  }

  #create({ name, seats, voters, limit }: Extract<CatalogueCommand, { op: 'create' }>, entry: Entry): Listing {
    this.#checkLimit(name, limit);
    this.#checkNotRetiring(voters);
    const staying = seats.filter(({ voter }) => !this.retirements.has(voter));
    if (staying.length === 0) this.#checkNotRetiring(seats.map(({ voter }) => voter));
    const firstTerm = Math.max(this.#leastTerm, entry.timeMs);
    const listing = { name, number: entry.index, turn: this.#takeTurn(), firstTerm, seats: staying, voters };
    this.listings.set(name, listing);
    return listing;
  }

  #move({ name, voters }: Placed): Listing {
    const listing = this.listings.get(name);
    if (listing === undefined) throw unknownGroup(name);
    this.#checkNotRetiring(voters);
    this.listings.set(name, { ...listing, voters });
    // What the hosts have confirmed was about other groups.
    for (const id of this.retirements.keys()) this.retirements.set(id, { id, confirmedBy: [] });
    return listing;
  }

  #reserve({ name, by, replace, limit }: Extract<CatalogueCommand, { op: 'reserve' }>, entry: Entry): Reservation {
    if (this.listings.has(name) && !replace) throw groupExists(name);
    if (!this.listings.has(name) && !this.reservations.has(name)) this.#checkLimit(name, limit);
    this.#checkNotRetiring([by]);
    this.#drop(this.reservations, name);
    this.#spareTermsOf(name);
    const firstTerm = Math.max(this.#leastTerm, entry.timeMs);
    const reservation = { name, number: entry.index, turn: this.#takeTurn(), firstTerm, by };
    this.reservations.set(name, reservation);
    return reservation;
  }

  /** Replaces the group of that name in one step, so a restore that fails loses nothing. */
  #publish({ name, number, firstTerm, voters, replace }: Extract<CatalogueCommand, { op: 'publish' }>): Listing {
    const reservation = this.reservations.get(name);
    // A group that was created since has a greater number, and may have greater fencing tokens.
    const isOvertaken = replace && (this.listings.get(name)?.number ?? 0) > number;
    if (reservation?.number !== number || isOvertaken) {
      const text = `group ${describe(name)} was created, removed or restored by somebody else during this restore`;
      throw new GraftError('BUSY', `${text}: restore it again if that is still wanted`);
    }
    if (this.listings.has(name) && !replace) throw groupExists(name);
    this.#checkNotRetiring([reservation.by, ...(voters ?? [])]);
    this.#drop(this.listings, name);
    this.reservations.delete(name);
    const listing = { name, number, turn: reservation.turn, firstTerm, seats: [], voters };
    this.listings.set(name, listing);
    return listing;
  }

  #retire({ ids, voters: voting }: Extract<CatalogueCommand, { op: 'retire' }>): void {
    const stays = (id: NodeId): boolean => !ids.includes(id);
    if (!voting.some((id) => stays(id) && !this.retirements.has(id))) {
      const text = `cannot remove ${ids.join(', ')}: all other voting hosts are being removed`;
      throw new GraftError('UNSAFE_CHANGE', `${text}. Add a host first`);
    }
    const pinned = [...this.listings.values()].filter(({ voters }) => voters?.every(stays) === false);
    const orphans = pinned.filter(({ voters }) => voters?.some(stays) === false).map(({ name }) => describe(name));
    if (orphans.length > 0) {
      const names = orphans.slice(0, MAX_NAMED).join(', ') + (orphans.length > MAX_NAMED ? ', …' : '');
      const text = `cannot remove ${ids.join(', ')}: no other host has ${orphans.length} of the groups (${names})`;
      throw new GraftError('UNSAFE_CHANGE', `${text}. Move or remove them first`);
    }
    for (const listing of pinned)
      this.listings.set(listing.name, { ...listing, voters: listing.voters?.filter(stays) });
    for (const id of ids) if (!this.retirements.has(id)) this.retirements.set(id, { id, confirmedBy: [] });
  }

  #confirm(id: NodeId, by: NodeId): void {
    const confirmedBy = this.retirements.get(id)?.confirmedBy;
    if (confirmedBy?.includes(by) === false) this.retirements.set(id, { id, confirmedBy: [...confirmedBy, by] });
  }

  /** Forgets everything that refers to the hosts of the old cluster. No seat of a first configuration can be taken any more. */
  #recover(survivor: NodeId, lost: ReadonlySet<GroupNumber>): void {
    for (const listing of [...this.listings.values()]) {
      const voters = isPinnedToOthers(listing, survivor) ? undefined : listing.voters;
      if (lost.has(listing.number)) this.#drop(this.listings, listing.name);
      else this.listings.set(listing.name, { ...listing, seats: [], voters });
    }
    for (const name of [...this.reservations.keys()]) this.#drop(this.reservations, name);
    this.retirements.clear();
  }

  #checkLimit(name: string, limit: number): void {
    const count = this.listings.size + this.reservations.size;
    if (count < limit) return;
    const text = `group ${describe(name)} was not created: there are ${count} groups, and maxGroups is ${limit}`;
    throw new GraftError('TOO_MANY_GROUPS', `${text}. Remove groups, or raise maxGroups and the memory of all hosts`);
  }

  #checkNotRetiring(ids: readonly NodeId[] | undefined): void {
    const id = ids?.find((each) => this.retirements.has(each));
    if (id !== undefined) throw new GraftError('UNKNOWN_MEMBER', `host ${id} is being removed: use another one`);
  }

  /** Keeps later groups clear of the terms of this one, which is about to go. */
  #spareTermsOf(name: string): void {
    const listing = this.listings.get(name);
    if (listing !== undefined) this.#leastTerm = Math.max(this.#leastTerm, listing.firstTerm + SPARE_TERMS);
  }

  /** The lowest free turn, so that the rotation stays even when groups come and go. */
  #takeTurn(): number {
    while (this.#turns.has(this.#freeTurn)) this.#freeTurn += 1;
    this.#turns.add(this.#freeTurn);
    return this.#freeTurn;
  }

  #drop(from: Map<string, Listing> | Map<string, Reservation>, name: string): CatalogueResult {
    const dropped = from.get(name);
    if (dropped === undefined) return undefined;
    from.delete(name);
    this.#turns.delete(dropped.turn);
    this.#freeTurn = Math.min(this.#freeTurn, dropped.turn);
    return dropped;
  }
}

export function isPinnedToOthers({ voters }: Listing, id: NodeId): boolean {
  return voters?.some((voter) => voter !== id) === true;
}

export function unknownGroup(name: string): GraftError {
  return new GraftError('UNKNOWN_GROUP', `there is no group ${describe(name)}: names() lists the groups`);
}

function groupExists(name: string): GraftError {
  const text = `group ${describe(name)} exists, and may hold newer writes than the backup`;
  return new GraftError('GROUP_EXISTS', `${text}: restore under another name, or give replace: true`);
}

import { GraftError } from '../../base/errors.ts';
import type { Term } from '../../base/messages.ts';
import { describe, type GroupNumber, type NodeId } from '../../base/names.ts';
import { AwaitedGroups, awaitsRestore, isBarrierName } from './awaited-groups.ts';
import {
  type CatalogueCommand,
  type CatalogueEntry,
  type CatalogueHead,
  type CatalogueResult,
  type CheckedPlacement,
  type CommandOf as Command,
  type GroupId,
  type GroupReport,
  type HostProfile,
  hasReports,
  type Listing,
  MAX_LISTED_GROUPS,
  type Placement,
  type PlannedChange,
  type Reservation,
  type Restored,
  type Retirement,
} from './catalogue-records.ts';
import { CatalogueRemovals } from './catalogue-removals.ts';
import { chooseHosts, chooseLeader } from './choosing.ts';
import { CountedGroups, HostLoads } from './host-loads.ts';

export { nameSome } from './catalogue-records.ts';

/** How many terms a group may use while the log's time does not advance, as it does after a wall clock was set back. */
const SPARE_TERMS = 1_000;

/**
 * Says which groups exist, where they should be, and where they are (docs/internals/groups.md, rules G2 and G20). While
 * version 1 is in effect, the effect of a command must never change, since stored logs are replayed.
 */
export class CatalogueState {
  readonly profiles = new Map<NodeId, HostProfile>();
  readonly loads = new HostLoads(this.profiles);
  readonly listings: Map<string, Listing> = new CountedGroups<Listing>(this.loads);
  readonly reservations: Map<string, Reservation> = new CountedGroups<Reservation>(
    this.loads,
    ({ voters }) => voters !== undefined,
  );
  readonly awaited = new AwaitedGroups();
  readonly #removals: CatalogueRemovals = new CatalogueRemovals(this, {
    retarget: (listing, target, entry) => this.#retarget(listing, target, entry),
    mayCancel: (retirement) => this.mayCancel(retirement),
  });
  readonly retirements: Map<NodeId, Retirement> = this.#removals.retirements;
  /** The index of the last command. A group with a number up to this that is not listed or reserved has been removed. */
  index = 0;
  #turns = new Set<number>();
  /** No lower turn is free. */
  #freeTurn = 0;
  /** The lowest first term for a new group, whatever the time is. */
  #leastTerm: Term = 1;

  get head(): CatalogueHead {
    const [reservations, retirements] = [[...this.reservations.values()], [...this.retirements.values()]];
    return {
      index: this.index,
      leastTerm: this.#leastTerm,
      reservations,
      retirements,
      hostsRevision: this.#removals.hostsRevision,
      departures: this.#removals.departures,
      profiles: this.profiles.size > 0 ? [...this.profiles.values()] : undefined,
      awaited: this.awaited.stored,
    };
  }

  /** Replaces the whole state. */
  load(head: CatalogueHead, listings: readonly Listing[]): void {
    for (const map of [this.listings, this.reservations, this.profiles]) map.clear();
    for (const profile of head.profiles ?? []) this.profiles.set(profile.id, profile);
    for (const listing of listings) this.listings.set(listing.name, listing);
    for (const reservation of head.reservations) this.reservations.set(reservation.name, reservation);
    this.#turns = new Set([...listings, ...head.reservations].map(({ turn }) => turn));
    this.#freeTurn = 0;
    this.index = head.index;
    this.#leastTerm = head.leastTerm;
    this.#removals.load(head);
    this.awaited.load(head.awaited);
  }

  // ---------------------------------------------------------------- queries

  /** The restored group of this name that is being replicated, if there is one. */
  pendingOf(name: string): Reservation | undefined {
    const reservation = this.reservations.get(name);
    return reservation?.isPending ? reservation : undefined;
  }

  /** Rule G2: a catalogue that has not reached a group's number knows nothing about it. */
  isGone(name: string, number: GroupNumber): boolean {
    const { index, listings, reservations } = this;
    return number <= index && listings.get(name)?.number !== number && reservations.get(name)?.number !== number;
  }

  /** Rule G29: whether a backup has, or may have, the data for this name. A new group would take its place. */
  isCreationBlocked(name: string): boolean {
    return this.awaited.has(name) || [...this.reservations.keys()].some(isBarrierName);
  }

  /** Rises whenever a host leaves the group's target. */
  revisionOf({ revision = 0, voters }: Listing): number {
    return voters === undefined ? Math.max(revision, this.#removals.hostsRevision ?? 0) : revision;
  }

  /**
   * Whether a host that is outside the target is no member either, and cannot become one. A report of an older revision does
   * not show that: its leader may have admitted the host afterwards.
   */
  hasLeft(listing: Listing, id: NodeId): boolean {
    const { report } = listing;
    return report?.revision === this.revisionOf(listing) && report.members.every((member) => member.id !== id);
  }

  /** The names of the groups that a retiring host has to wait for. A pending restore has no report, so it always counts. */
  *groupsKeeping(id: NodeId): Generator<string> {
    for (const { name, isPending } of this.reservations.values()) if (isPending) yield name;
    for (const listing of this.listings.values()) {
      const isKept = this.isStillTargeted(listing, id) || !this.hasLeft(listing, id);
      if (isKept && this.pendingOf(listing.name) === undefined) yield listing.name;
    }
  }

  /** Rule G18: a retiring host stays in the target of a group with `copies` until it is replaced, and so may yet be admitted. */
  protected isStillTargeted({ copies, voters }: Listing, id: NodeId): boolean {
    return copies !== undefined && voters?.includes(id) === true;
  }

  /** The hosts that a command would give to a group now, or the reason why it would be refused. */
  hostsFor(
    { name, number }: GroupId,
    { voters, choice, seenIndex }: CheckedPlacement,
  ): Placement['voters'] | GraftError {
    if (choice === undefined) return voters;
    const listing = this.listings.get(name);
    if (listing?.number === number && listing.copies === choice.copies) return listing.voters;
    const hosts = choice.hosts.filter((id) => !this.isRetired(id, seenIndex));
    const holders = listing === undefined ? [] : (listing.voters ?? hosts);
    return chooseHosts(this.loads, { ...choice, hosts }, { name, number, holders });
  }

  // ---------------------------------------------------------------- commands

  /** @throws GraftError if the command is refused. Only {@link index} has changed then. */
  apply(command: CatalogueCommand, entry: CatalogueEntry): CatalogueResult {
    this.index = entry.index;
    switch (command.op) {
      case 'create':
        return this.listings.get(command.name) ?? this.pendingOf(command.name) ?? this.#create(command, entry);
      case 'remove':
        this.awaited.delete(command.name);
        this.#drop(this.reservations, command.name);
        this.#spareTermsOf(command.name);
        return this.#drop(this.listings, command.name);
      case 'move':
        return this.#move(command, entry);
      case 'reserve':
        return this.#reserve(command, entry);
      case 'publish':
        this.#stage(command, entry);
        return this.#commit(command);
      case 'stage':
        return this.#stage(command, entry);
      case 'stopped':
        return this.#stopped(command);
      case 'commit':
        return this.#commit(command);
      case 'cancel':
        if (this.reservations.get(command.name)?.number !== command.number) return undefined;
        return this.#drop(this.reservations, command.name);
      case 'await':
        return this.#await(command);
      case 'withdraw':
        return this.awaited.withdraw(command.ticket);
      case 'report':
        return this.#report(command);
      case 'refill':
        return this.#refill(command);
      case 'emptied':
        return this.#emptied(command);
      case 'register':
        return this.#register(command);
      case 'place':
        for (const change of command.changes) this.#place(change, command.seenIndex, entry);
        return undefined;
      case 'retire':
        return this.#removals.retire(command, entry);
      case 'confirm':
        return this.#removals.confirm(command);
      case 'drained':
        return this.#removals.drained(command);
      case 'release':
        return this.#removals.release(command, entry);
      case 'recover':
        return this.#recover(command.id, new Set(command.lost));
      default:
        // Its proposer has another outcome, and so closes as diverged.
        throw new GraftError('CLUSTER_MISMATCH', 'this cluster consists of hosts: give a replica another cluster name');
    }
  }

  #create(command: Command<'create'>, entry: CatalogueEntry): Listing | undefined {
    const { name, seats, choice, limit, seenIndex } = command;
    if (this.isCreationBlocked(name)) return undefined;
    this.#checkLimit(name, choice === undefined ? limit : MAX_LISTED_GROUPS);
    const voters = this.#checkedHosts({ name, number: entry.index }, command);
    const staying = seats.filter(({ voter }) => (choice ? voters?.includes(voter) : !this.isRetired(voter, seenIndex)));
    if (staying.length === 0)
      this.#checkNotRetiring(
        seats.map(({ voter }) => voter),
        seenIndex,
      );
    const firstTerm = Math.max(this.#leastTerm, entry.timeMs);
    const listing = { name, number: entry.index, turn: this.#takeTurn(), firstTerm, seats: staying, voters };
    if (!hasReports(entry)) return this.#put(listing);
    const members = staying.map(({ voter: id }) => ({ id, role: 'voter' }) as const);
    return this.#put({
      ...listing,
      copies: choice?.copies,
      leader: this.#leaderAmong(voters, listing),
      revision: entry.index,
      report: { members, version: 1, revision: entry.index },
    });
  }

  #move(command: Command<'move'>, entry: CatalogueEntry): Listing {
    const listing = this.listings.get(command.name);
    if (listing === undefined) throw unknownGroup(command.name, this);
    const copies = command.choice?.copies;
    if (copies !== undefined && copies === listing.copies) return listing;
    const voters = this.#checkedHosts(listing, command);
    // What the hosts have confirmed was about other groups.
    for (const [id, retirement] of this.retirements) this.retirements.set(id, { ...retirement, confirmedBy: [] });
    return this.#retarget({ ...listing, copies }, { voters, policy: undefined }, entry);
  }

  #place(change: PlannedChange, seenIndex: number, entry: CatalogueEntry): void {
    const { name, number, voters, leader } = change;
    const listing = this.listings.get(name);
    if (listing?.number !== number || !this.isPlanCurrent(listing, change)) return;
    const isUsable = (id: NodeId): boolean => listing.voters?.includes(id) || !this.isRetired(id, seenIndex);
    if (voters === undefined) this.#put({ ...listing, leader });
    else if (voters.every(isUsable)) this.#retarget({ ...listing, leader }, { voters }, entry);
  }

  /** Rule G23: a plan that was delayed would undo the user's `move()`, or replace a second host at once. */
  protected isPlanCurrent(listing: Listing, { revision }: PlannedChange): boolean {
    return revision === this.revisionOf(listing);
  }

  /** Also ends a refill, since the new target may need that host. */
  #retarget(listing: Listing, { voters, policy }: Pick<Listing, 'voters' | 'policy'>, entry: CatalogueEntry): Listing {
    if (!hasReports(entry)) return this.#put({ ...listing, voters });
    const leader = this.#leaderAmong(voters, listing);
    return this.#put({ ...listing, voters, leader, policy, revision: entry.index, refilling: undefined });
  }

  #report({ name, number, report }: Command<'report'>): undefined {
    const listing = this.listings.get(name);
    if (listing?.number === number && isNewerReport(report, listing.report)) this.#put({ ...listing, report });
  }

  #refill({ name, number, id, revision }: Command<'refill' | 'emptied'>): Listing {
    const listing = this.listings.get(name);
    if (listing?.number !== number) throw unknownGroup(name, this);
    if (listing.refilling === id) return listing;
    if (listing.refilling !== undefined || revision !== this.revisionOf(listing)) {
      const text = `group ${describe(name)} cannot spare this copy while another one is being refilled or moved`;
      throw new GraftError('UNSAFE_CHANGE', `${text}. Try again when that has ended`);
    }
    return this.#put({ ...listing, refilling: id, revision: this.index });
  }

  #emptied({ name, number, id, revision }: Command<'refill' | 'emptied'>): undefined {
    const listing = this.listings.get(name);
    if (listing?.number !== number || listing.refilling !== id || revision !== this.revisionOf(listing)) return;
    this.#put({ ...listing, refilling: undefined });
  }

  // ---------------------------------------------------------------- restores

  #await({ names, ticket }: Command<'await'>): undefined {
    const unlisted = names.filter((name) => !this.listings.has(name));
    this.awaited.checkLimit(unlisted, this.listings.size);
    for (const name of unlisted) this.awaited.add(name, ticket);
  }

  #reserve({ name, by, replace, limit }: Command<'reserve'>, entry: CatalogueEntry): Reservation {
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

  #stage(restored: Restored, entry: CatalogueEntry): Reservation {
    const { name, number, firstTerm, choice, replace, seenIndex } = restored;
    const reservation = this.reservations.get(name);
    // A group that was created since has a greater number, and may have greater fencing tokens.
    const isOvertaken = replace && (this.listings.get(name)?.number ?? 0) > number;
    if (reservation?.number !== number || isOvertaken) throw restoreOvertaken(name);
    if (this.listings.has(name) && !replace) throw groupExists(name);
    this.#checkNotRetiring([reservation.by], seenIndex);
    const voters = this.#checkedHosts(restored, restored);
    const leader = hasReports(entry) ? this.#leaderAmong(voters, reservation) : undefined;
    const stoppedOn = restored.awaitsStop && this.listings.get(name)?.copies !== undefined ? [] : undefined;
    const placement = { voters, copies: choice?.copies, leader };
    this.reservations.set(name, { ...reservation, firstTerm, ...placement, isPending: true, stoppedOn });
    return reservation;
  }

  #stopped({ name, number, id }: Command<'stopped'>): undefined {
    const pending = this.pendingOf(name);
    if (pending?.number !== number || pending.stoppedOn?.includes(id) !== false) return;
    this.reservations.set(name, { ...pending, stoppedOn: [...pending.stoppedOn, id].sort() });
  }

  #commit({ name, number }: GroupId): Listing | undefined {
    const pending = this.pendingOf(name);
    if (pending?.number !== number) return undefined;
    const { turn, firstTerm, voters, copies, leader } = pending;
    this.#drop(this.listings, name);
    this.reservations.delete(name);
    this.awaited.delete(name);
    return this.#put({ name, number, turn, firstTerm, seats: [], voters, copies, leader });
  }

  // ---------------------------------------------------------------- hosts

  #register({ id, zone, limit, seenIndex }: Command<'register'>): undefined {
    if (!this.isRetired(id, seenIndex)) this.profiles.set(id, { id, zone, limit });
  }

  /** Rule G18: the request to remove a drained host may be in flight. Groups that took it back would lose that voter. */
  protected mayCancel({ isDrained }: Retirement): boolean {
    return !isDrained;
  }

  /** Forgets everything that refers to the hosts of the old cluster, including first configurations and reports. */
  #recover(survivor: NodeId, lost: ReadonlySet<GroupNumber>): undefined {
    for (const listing of [...this.listings.values()]) {
      const { name, number, turn, firstTerm, copies } = listing;
      const pinned = isPinnedToOthers(listing, survivor) ? undefined : listing.voters;
      const voters = copies === undefined ? pinned : [survivor];
      // A lost group without `copies` can be created again, and stored logs must replay that way.
      if (lost.has(number) && copies !== undefined) this.awaited.add(name);
      if (lost.has(number)) this.#drop(this.listings, name);
      else this.#put({ name, number, turn, firstTerm, seats: [], voters, copies });
    }
    for (const name of [...this.reservations.keys()]) this.#drop(this.reservations, name);
    this.retirements.clear();
    for (const id of this.profiles.keys()) if (id !== survivor) this.profiles.delete(id);
  }

  // ---------------------------------------------------------------- shared steps

  #put(listing: Listing): Listing {
    this.listings.set(listing.name, listing);
    return listing;
  }

  #checkedHosts(group: GroupId, placement: CheckedPlacement): Placement['voters'] {
    const voters = this.hostsFor(group, placement);
    if (voters instanceof GraftError) throw voters;
    this.#checkNotRetiring(voters, placement.seenIndex);
    return voters;
  }

  #leaderAmong(voters: Placement['voters'], { leader, turn }: Pick<Listing, 'leader' | 'turn'>): NodeId | undefined {
    return voters && (voters.find((id) => id === leader) ?? chooseLeader(this.loads, voters, turn));
  }

  #checkLimit(name: string, limit: number): void {
    const count = this.listings.size + [...this.reservations.keys()].filter((each) => !isBarrierName(each)).length;
    if (count < limit) return;
    const text = `group ${describe(name)} was not created: there are ${count} groups`;
    const advice =
      limit < MAX_LISTED_GROUPS
        ? `and maxGroups is ${limit}. Remove groups, or raise maxGroups and the memory of all hosts`
        : 'which is the most that a cluster holds. Remove groups, or start a second cluster';
    throw new GraftError('TOO_MANY_GROUPS', `${text}, ${advice}`);
  }

  /**
   * Rule G18: whether a host is being removed, or has been since the proposer checked its hosts. A late command would otherwise
   * give a group a voter that never starts.
   */
  protected isRetired(id: NodeId, seenIndex: number = this.index): boolean {
    return (
      this.retirements.has(id) ||
      this.#removals.departures?.some((each) => each.id === id && each.index > seenIndex) === true
    );
  }

  #checkNotRetiring(ids: readonly NodeId[] | undefined, seenIndex?: number): void {
    const id = ids?.find((each) => this.isRetired(each, seenIndex));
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

export function isPinnedToOthers({ copies, voters, policy = voters }: Listing, id: NodeId): boolean {
  return copies === undefined && policy?.some((voter) => voter !== id) === true;
}

export function unknownGroup(
  name: string,
  { awaited }: Pick<CatalogueState, 'awaited'>,
  advice = 'names() lists the groups',
): GraftError {
  if (awaited.has(name)) return awaitsRestore(name, 'UNKNOWN_GROUP');
  return new GraftError('UNKNOWN_GROUP', `there is no group ${describe(name)}: ${advice}`);
}

function groupExists(name: string): GraftError {
  const text = `group ${describe(name)} exists, and may hold newer writes than the backup`;
  return new GraftError('GROUP_EXISTS', `${text}: restore under another name, or give replace: true`);
}

export function restoreOvertaken(name: string): GraftError {
  const text = `group ${describe(name)} was created, removed or restored by somebody else during this restore`;
  return new GraftError('BUSY', `${text}: restore it again if that is still wanted`);
}

/** Reports of successive leaders can arrive in any order. */
export function isNewerReport({ version, revision }: GroupReport, known: GroupReport | undefined): boolean {
  if (known === undefined) return true;
  return (
    version >= known.version && revision >= known.revision && (version > known.version || revision > known.revision)
  );
}

import { GraftError } from '../../base/errors.js';
import type { Term } from '../../base/messages.js';
import { describe, type GroupNumber, type NodeId } from '../../base/names.js';
import {
  CATALOGUE_VERSION,
  type CatalogueCommand,
  type CatalogueEntry,
  type CatalogueHead,
  type CatalogueResult,
  type CheckedPlacement,
  type Departure,
  type GroupId,
  type GroupReport,
  type HostProfile,
  type Listing,
  MAX_GROUPS,
  type Placement,
  type PlannedChange,
  type Reservation,
  type Restored,
  type Retirement,
} from './catalogue-records.js';
import { chooseHosts, chooseLeader, groupsWithoutRoom } from './choosing.js';
import { CountedGroups, HostLoads } from './host-loads.js';

type Command<Op extends CatalogueCommand['op']> = Extract<CatalogueCommand, { readonly op: Op }>;

/** How many terms a group may use while the log's time does not advance, as it does after a wall clock was set back. */
const SPARE_TERMS = 1_000;
/** How many groups an error names. */
const MAX_NAMED = 5;
/** How many removed hosts are remembered, for the commands that were in flight during their removal. */
const MAX_DEPARTURES = 32;

/**
 * Says which groups exist, where they should be, and where they are (docs/internals/groups.md, rules G2 and G20). While
 * version 1 is in effect, each command must do exactly what it does in release 0.3.
 */
export class CatalogueState {
  readonly profiles = new Map<NodeId, HostProfile>();
  readonly loads = new HostLoads(this.profiles);
  readonly listings: Map<string, Listing> = new CountedGroups<Listing>(this.loads);
  readonly reservations: Map<string, Reservation> = new CountedGroups<Reservation>(
    this.loads,
    ({ voters }) => voters !== undefined,
  );
  readonly retirements = new Map<NodeId, Retirement>();
  /** The index of the last command. A group with a number up to this that is not listed or reserved has been removed. */
  index = 0;
  /** The index of the last command that took a host away from the groups that are on all hosts. */
  #hostsRevision: number | undefined;
  #departures: readonly Departure[] | undefined;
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
      hostsRevision: this.#hostsRevision,
      departures: this.#departures,
      profiles: this.profiles.size > 0 ? [...this.profiles.values()] : undefined,
    };
  }

  /** Replaces the whole state. */
  load(head: CatalogueHead, listings: readonly Listing[]): void {
    for (const map of [this.listings, this.reservations, this.retirements, this.profiles]) map.clear();
    for (const profile of head.profiles ?? []) this.profiles.set(profile.id, profile);
    for (const listing of listings) this.listings.set(listing.name, listing);
    for (const reservation of head.reservations) this.reservations.set(reservation.name, reservation);
    for (const retirement of head.retirements) this.retirements.set(retirement.id, retirement);
    this.#turns = new Set([...listings, ...head.reservations].map(({ turn }) => turn));
    this.#freeTurn = 0;
    this.index = head.index;
    this.#leastTerm = head.leastTerm;
    this.#hostsRevision = head.hostsRevision;
    this.#departures = head.departures;
  }

  // ---------------------------------------------------------------- queries

  /** The restored group of this name that is being replicated, if there is one. */
  pendingOf(name: string): Reservation | undefined {
    const reservation = this.reservations.get(name);
    return reservation?.isPending ? reservation : undefined;
  }

  /** Rises whenever a host leaves the group's target. */
  revisionOf({ revision = 0, voters }: Listing): number {
    return voters === undefined ? Math.max(revision, this.#hostsRevision ?? 0) : revision;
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
      case 'commit':
        return this.#commit(command);
      case 'cancel':
        if (this.reservations.get(command.name)?.number !== command.number) return undefined;
        return this.#drop(this.reservations, command.name);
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
        return this.#retire(command, entry);
      case 'confirm':
        return this.#confirm(command);
      case 'drained':
        return this.#drained(command);
      case 'release':
        return this.#release(command, entry);
      case 'recover':
        return this.#recover(command.id, new Set(command.lost));
      default:
        // Its proposer has another outcome, and so closes as diverged.
        throw new GraftError('CLUSTER_MISMATCH', 'this cluster consists of hosts: give a replica another cluster name');
    }
  }

  #create(command: Command<'create'>, entry: CatalogueEntry): Listing {
    const { name, seats, choice, limit, seenIndex } = command;
    this.#checkLimit(name, choice === undefined ? limit : MAX_GROUPS);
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
    if (listing === undefined) throw unknownGroup(command.name);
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
    if (listing?.number !== number) throw unknownGroup(name);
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
    this.reservations.set(name, { ...reservation, firstTerm, voters, copies: choice?.copies, leader, isPending: true });
    return reservation;
  }

  #commit({ name, number }: GroupId): Listing | undefined {
    const pending = this.pendingOf(name);
    if (pending?.number !== number) return undefined;
    const { turn, firstTerm, voters, copies, leader } = pending;
    this.#drop(this.listings, name);
    this.reservations.delete(name);
    return this.#put({ name, number, turn, firstTerm, seats: [], voters, copies, leader });
  }

  // ---------------------------------------------------------------- hosts

  #register({ id, zone, limit, seenIndex }: Command<'register'>): undefined {
    if (!this.isRetired(id, seenIndex)) this.profiles.set(id, { id, zone, limit });
  }

  #retire({ ids, voters: voting }: Command<'retire'>, entry: CatalogueEntry): undefined {
    const stays = (id: NodeId): boolean => !ids.includes(id);
    const refuse = (why: string): GraftError =>
      new GraftError('UNSAFE_CHANGE', `cannot remove ${ids.join(', ')}: ${why}`);
    if (!voting.some((id) => stays(id) && !this.retirements.has(id))) {
      throw refuse('all other voting hosts are being removed. Add a host first');
    }
    const namesOne = ({ voters }: Pick<Listing, 'voters'>): boolean => voters?.every(stays) === false;
    const pinned = [...this.listings.values()].filter((listing) => listing.copies === undefined && namesOne(listing));
    const orphans = pinned.filter(({ voters }) => voters?.some(stays) === false).map(({ name }) => name);
    if (orphans.length > 0) {
      throw refuse(
        `no other host has ${orphans.length} of the groups (${nameSome(orphans)}). Move or remove them first`,
      );
    }
    const added = ids.filter((id) => !this.retirements.has(id));
    const leaving = added.length > 0 ? [...added, ...this.retirements.keys()] : [];
    const stranded = groupsWithoutRoom(this, { leaving, candidates: [...this.profiles.keys()] });
    if (stranded.length > 0) {
      const advice = 'Add a host first, or move them with fewer copies';
      throw refuse(
        `no other host can take over a copy of ${stranded.length} of the groups (${nameSome(stranded)}). ${advice}`,
      );
    }
    const restoring = [...this.reservations.values()].filter(namesOne).map(({ name }) => name);
    if (restoring.length > 0)
      throw refuse(`groups are being restored there (${nameSome(restoring)}). Try again afterwards`);
    for (const listing of pinned) {
      this.#retarget(
        listing,
        { voters: listing.voters?.filter(stays), policy: listing.policy ?? listing.voters },
        entry,
      );
    }
    for (const id of added) this.retirements.set(id, { id, confirmedBy: [] });
    if (added.length === 0 || !hasReports(entry)) return;
    this.#hostsRevision = entry.index;
    for (const listing of this.listings.values()) {
      if (listing.voters === undefined && listing.refilling !== undefined) this.#retarget(listing, listing, entry);
    }
  }

  #confirm({ id, by }: Command<'confirm'>): undefined {
    const retirement = this.retirements.get(id);
    if (retirement === undefined || retirement.confirmedBy.includes(by)) return;
    this.retirements.set(id, { ...retirement, confirmedBy: [...retirement.confirmedBy, by] });
  }

  /** Checks again, since the removal may have been cancelled and repeated while the command was in flight. */
  #drained({ id }: Command<'drained'>): undefined {
    const retirement = this.retirements.get(id);
    if (retirement !== undefined && this.groupsKeeping(id).next().done) {
      this.retirements.set(id, { ...retirement, isDrained: true });
    }
  }

  #release({ id, stays }: Command<'release'>, entry: CatalogueEntry): undefined {
    const retirement = this.retirements.get(id);
    if (retirement === undefined) return;
    if (stays && !this.mayCancel(retirement)) {
      throw new GraftError(
        'BUSY',
        `host ${id} has left all its groups, and is being removed: add it again when it is gone`,
      );
    }
    this.retirements.delete(id);
    if (!stays) {
      this.profiles.delete(id);
      if (hasReports(entry))
        this.#departures = [...(this.#departures ?? []), { id, index: entry.index }].slice(-MAX_DEPARTURES);
      return;
    }
    for (const listing of this.listings.values()) {
      const { policy } = listing;
      if (!policy?.includes(id)) continue;
      const voters = policy.filter((each) => each === id || listing.voters?.includes(each));
      this.#put({ ...listing, voters, policy: voters.length < policy.length ? policy : undefined });
    }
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
    const count = this.listings.size + this.reservations.size;
    if (count < limit) return;
    const text = `group ${describe(name)} was not created: there are ${count} groups`;
    const advice =
      limit < MAX_GROUPS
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
      this.retirements.has(id) || this.#departures?.some((each) => each.id === id && each.index > seenIndex) === true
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

export function unknownGroup(name: string): GraftError {
  return new GraftError('UNKNOWN_GROUP', `there is no group ${describe(name)}: names() lists the groups`);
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

/** Lists the first few of these groups, for an error message. */
export function nameSome(names: readonly string[], format: (name: string) => string = describe): string {
  const shown = names.slice(0, MAX_NAMED).map((name) => format(name));
  return shown.join(', ') + (names.length > MAX_NAMED ? ', …' : '');
}

function hasReports({ machineVersion = 1 }: CatalogueEntry): boolean {
  return machineVersion >= CATALOGUE_VERSION;
}

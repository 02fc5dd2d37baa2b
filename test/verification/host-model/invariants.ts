import type { GroupNumber, NodeId } from '../../../src/base/names.ts';
import type { Listing } from '../../../src/host/core/catalogue-records.ts';
import { isUnderReplicated } from '../../../src/host/core/target.ts';
import type { MemberRole } from '../../../src/replica/core/membership/membership-view.ts';
import { INVARIANTS } from './properties.ts';
import {
  FOUNDING_STORAGE,
  type Group,
  type Host,
  holdsForMajority,
  type Member,
  NAME,
  required,
  votersOf,
} from './state.ts';
import type { World } from './world.ts';

// The invariants use the true state of groups and disks, and none of the core's rules.

export function violationIn(world: World): string | undefined {
  const { state, hosts, everListed, discarded, ended, asked, retiredIn } = world.catalogue;
  const listing = state.listings.get(NAME);
  for (const { replica } of world.hosts) {
    if (replica?.isWithheld === false && !everListed.includes(replica.number)) return INVARIANTS.withheld;
  }
  if (ended !== undefined && hasRunningQuorum(world, ended)) return INVARIANTS.oldStopped;
  for (const group of world.groups) {
    const { number, committed, inFlight = committed, holders } = group;
    const isLive = everListed.includes(number) && !discarded.includes(number);
    if (!isLive && state.reservations.get(NAME)?.number !== number) continue;
    const voters = votersOf(world.configuration(committed));
    if (isLive && (listing?.number !== number || !voters.some(({ id }) => holders.includes(id))))
      return INVARIANTS.writeKept;
    const deleted = [...voters, ...votersOf(world.configuration(inFlight))].find((voter) =>
      isDeleted(world, group, voter),
    );
    if (deleted !== undefined) return `${INVARIANTS.voterKept}: ${deleted.id} in group ${number}`;
  }
  if (world.groups.filter(({ leader }) => leader && !world.host(leader).replica?.isWithheld).length > 1)
    world.reach('two groups serve');
  if (listing === undefined) return undefined;
  const configuration = world.configuration(world.group(listing.number).committed);
  const { members } = configuration;
  if (retiredIn === 2 && members.some(({ id }) => !hosts.includes(id))) return INVARIANTS.removedHost;
  if (votersOf(configuration).length >= (asked ?? stayingHosts(world).length)) return undefined;
  world.reach('under-replicated');
  const facts = world.factsOf(required(world.hosts[0]), world.catalogue);
  // Version 1 does not record what the user had asked for before a host was removed.
  return retiredIn === 1 || isUnderReplicated(facts, listing, members) ? undefined : INVARIANTS.underReplicated;
}

/** Call it when a leader takes the vote of `id`, which leaves `remaining` voters. */
export function checkLostVote(world: World, number: GroupNumber, id: NodeId, remaining: number): void {
  const { state, refilled, retiredIn, fewestAsked } = world.catalogue;
  const listing = state.listings.get(NAME);
  if (listing?.number !== number || (retiredIn !== undefined && listing.copies === undefined)) return;
  if (!refilled.includes(id) && remaining < fewestAsked)
    world.violation ??= `${INVARIANTS.moveKeepsVoters}: ${id} goes`;
  if (remaining < Math.min(2, fewestAsked)) world.violation ??= `${INVARIANTS.refillKeepsVoters}: ${id} goes`;
}

/** Call it when a leader decides to remove `id`. It cannot answer for a host that falls silent afterwards. */
export function checkRemoval(world: World, leader: Host, id: NodeId): void {
  const { catalogue, silentSinceMs } = world.factsOf(leader);
  const { copies, voters = [], refilling } = catalogue.listings.get(NAME) ?? {};
  if (copies === undefined || id === refilling || catalogue.retirements.has(id)) return;
  const current = votersOf(world.configuration(world.group(required(leader.replica).number).committed));
  const isSilent = (host: NodeId): boolean => silentSinceMs(host) !== undefined;
  const works = current.some((voter) => voter.id === id) && !isSilent(id) && world.host(id).failed === undefined;
  if (works && voters.some(isSilent)) world.violation ??= `${INVARIANTS.workingVoterKept}: ${id} goes`;
}

/** Call it when a plan has changed this listing. */
export function checkPlannedChange(world: World, { copies, voters: before = [] }: Listing): void {
  const { voters: after = [] } = required(world.catalogue.state.listings.get(NAME));
  if (before.some((id) => !after.includes(id) && world.host(id).diverged !== undefined))
    world.violation ??= INVARIANTS.divergedKept;
  const added = after.filter((id) => !before.includes(id));
  if (after.length !== before.length || added.length > (copies === undefined ? 0 : 1))
    world.violation ??= `${INVARIANTS.plannedChange}: ${before} becomes ${after}`;
}

function hasRunningQuorum(world: World, number: GroupNumber): boolean {
  const voters = votersOf(world.configuration(world.group(number).committed));
  return holdsForMajority(voters, (voter) => world.isRunning(voter, number));
}

export function checkCommittedRestore(world: World, old: Listing | undefined): void {
  if (old?.copies !== undefined && hasRunningQuorum(world, old.number)) world.violation ??= INVARIANTS.oldStopped;
  const listing = required(world.catalogue.state.listings.get(NAME));
  const { origin, committed } = world.group(listing.number);
  const voters = votersOf(world.configuration(committed)).map(({ id }) => id);
  if (origin === 'unreadable backup') world.violation ??= INVARIANTS.readable;
  // A removal may begin while the commit is in flight. The retiring host then stays until the group can spare it.
  const placements = listing.voters ? [listing.voters] : [stayingHosts(world), world.catalogue.hosts];
  if (!placements.some((ids) => holdsForMajority(ids, (id) => voters.includes(id))))
    world.violation ??= INVARIANTS.replicated;
}

/** Whether a permanent fault has taken a quorum or a host that is needed, so that only an operator can help. */
export function needsOperator(world: World): boolean {
  const { state, hosts } = world.catalogue;
  const isAlive = (id: NodeId): boolean => world.host(id).status !== 'gone' || !hosts.includes(id);
  if (![hosts, stayingHosts(world)].every((ids) => holdsForMajority(ids, isAlive))) return true;
  const listing = state.listings.get(NAME);
  if (listing === undefined) return false;
  const group = world.group(listing.number);
  const voters = votersOf(world.configuration(group.committed));
  const canRun = (id: NodeId): boolean => isAlive(id) && world.host(id).diverged !== group.number;
  const canVote = (voter: Member): boolean => canRun(voter.id) && !isLost(group, voter);
  // The planner replaces a dead host, as long as there is another one.
  if (listing.copies !== undefined)
    return !holdsForMajority(voters, canVote) || stayingHosts(world).filter(isAlive).length < listing.copies;
  const placement = placementOf(world, listing).filter((id) => id !== listing.refilling);
  if (!holdsForMajority(voters, canVote) || (listing.refilling !== undefined && !isAlive(listing.refilling)))
    return true;
  if (placement.every(canRun)) return false;
  return (
    !holdsForMajority(placement, canRun) ||
    placement.some((id) => !canRun(id) && voters.every((voter) => voter.id !== id))
  );
}

/** Says what is left to do. Nothing may be when no host or group has a step left. */
export function unfinishedWork(world: World): string | undefined {
  const { state, isUpgraded, unemptied } = world.catalogue;
  const listing = state.listings.get(NAME);
  const reservation = state.reservations.get(NAME);
  if (reservation && (reservation.isPending || world.host(reservation.by).status === 'up'))
    return 'a reservation is left';
  if (listing !== undefined && state.awaited.has(NAME)) return 'a listed group awaits its restore';
  if (state.retirements.size > 0) return 'a retirement is left';
  if (listing?.refilling !== undefined) return 'a refill is left';
  const placement = listing === undefined ? [] : placementOf(world, listing);
  for (const { id, status, copies, replica, diverged, call, flights } of world.hosts) {
    if (status !== 'up') continue;
    const wanted = placement.includes(id) ? listing?.number : undefined;
    // Without reports, a copy that no leader has removed cannot know that it is not needed.
    const kept = isUpgraded ? wanted : listing?.number;
    if (copies.some(({ number }) => number !== kept)) return `${id} keeps a copy`;
    if (wanted !== undefined && diverged !== wanted && replica?.isWithheld !== false) return `${id} does not serve`;
    if (call !== undefined || flights.length > 0) return `${id} waits for ever`;
  }
  if (listing === undefined) return undefined;
  if (placement.filter((id) => world.host(id).status === 'up').length < (listing.copies ?? 0))
    return 'a lost host was not replaced';
  if (unemptied.length > 0) return 'an accepted refill was dropped';
  const isPlaced = (members: readonly MemberRole[] = []): boolean =>
    members.length === placement.length && members.every(({ id, role }) => role === 'voter' && placement.includes(id));
  if (!isPlaced(world.configuration(world.group(listing.number).committed).members))
    return 'the members differ from the target';
  return isUpgraded && !isPlaced(listing.report?.members) ? 'the report differs from the target' : undefined;
}

function stayingHosts({ catalogue: { hosts, state } }: World): readonly NodeId[] {
  return hosts.filter((id) => !state.retirements.has(id));
}

function placementOf(world: World, { voters }: Listing): readonly NodeId[] {
  return stayingHosts(world).filter((id) => voters?.includes(id) ?? true);
}

function isDeleted(world: World, group: Group, voter: Member): boolean {
  const wasCreated = voter.storageId !== FOUNDING_STORAGE || group.founded.includes(voter.id);
  return wasCreated && !world.hasCopy(voter, group.number) && !isLost(group, voter);
}

function isLost({ lost }: Group, { id, storageId }: Member): boolean {
  return lost?.id === id && lost.storageId === storageId;
}

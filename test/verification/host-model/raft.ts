import type { GroupNumber, NodeId } from '../../../src/base/names.ts';
import type { MemberStep } from '../../../src/replica/core/membership/membership-view.ts';
import { checkLostVote } from './invariants.ts';
import {
  type Configuration,
  type Group,
  HOSTS,
  type Host,
  holdsForMajority,
  including,
  type Member,
  NAME,
  required,
  votersOf,
} from './state.ts';
import type { Offer, World } from './world.ts';

// A group's Raft, reduced to what rules 34 to 39 of docs/internals/replication.md guarantee.

export function foundGroup(
  world: World,
  number: GroupNumber,
  origin: Group['origin'],
  members: readonly Member[],
): void {
  const committed = world.context.machines.configurations.idOf({ members, version: 1 });
  const holders = members.map(({ id }) => id);
  const group = {
    number,
    origin,
    first: committed,
    committed,
    inFlight: undefined,
    removed: [],
    leader: undefined,
    term: 0,
    holders,
    founded: [],
    lost: undefined,
  };
  world.groups = [...world.groups, group].sort((one, other) => one.number - other.number);
}

export function offerGroupSteps(world: World, group: Group, offer: Offer): void {
  const { number, leader, inFlight } = group;
  if (leader === undefined) {
    offerElections(world, group, offer);
    return;
  }
  if (inFlight !== undefined) {
    offer('commit', { id: leader, text: 'commits the configuration', run: (next) => commit(next, number, inFlight) });
  }
  for (const host of world.hosts) {
    if (host.replica?.number !== number || host.replica.isRemoved) continue;
    if (isBehind(world, host)) offer('learn', { id: host.id, text: 'catches up with its group', run: catchUp });
    else if (inFlight === undefined) offerAdmission(world, group, host, offer);
  }
}

/** An election includes the first commit of the term, which either commits or discards a configuration in flight. */
export function offerElections(world: World, group: Group, offer: Offer): void {
  const { number, committed, inFlight, holders, leader, term } = group;
  for (const kept of inFlight === undefined ? [committed] : [inFlight, committed]) {
    const configuration = world.configuration(kept);
    if (!hasQuorum(world, number, configuration)) continue;
    for (const voter of votersOf(configuration)) {
      const { id } = voter;
      if (id === leader || !holders.includes(id) || !world.isRunning(voter, number)) continue;
      const run = (next: World): void => {
        next.update(number, { leader: id, term: term + 1 });
        commit(next, number, kept);
      };
      offer('elect', { id, text: kept === inFlight ? 'is elected, and commits the configuration' : 'is elected', run });
    }
  }
}

/** Rules 37 to 39: what the leader does about a running replica. */
function offerAdmission(world: World, group: Group, { id, replica }: Host, offer: Offer): void {
  const { number } = group;
  const listed = world.configuration(group.committed).members.find((member) => member.id === id);
  const { storageId } = required(world.copyOn(id, number));
  const isListed = listed?.storageId === storageId;
  if (isListed && listed.role !== 'staging') return;
  const joinsAs = (listed ?? replica)?.role === 'learner' ? 'learner' : 'staging';
  const changed = withMember(world, group, id, { id, storageId, role: isListed ? 'voter' : joinsAs });
  const run = (next: World): void => {
    if (group.removed.includes(id)) next.reach('member rejoined');
    if (listed !== undefined && !isListed) next.reach('member replaced');
    append(next, number, changed);
  };
  if (listed !== undefined) {
    if (!hasQuorum(world, number, changed)) return;
    offer(isListed ? 'promote' : 'join', { id, text: isListed ? 'is promoted' : 'replaces its former copy', run });
  } else if (group.removed.includes(id) && !replica?.rejoin) {
    offer('tell', { id, text: 'is told that it was removed', run: tellRemoved });
  } else {
    const leader = world.host(required(group.leader));
    const core = world.context.machines.revive(leader.core, world.factsOf(leader));
    if (core.admits(NAME, number, id)) offer('join', { id, text: 'is admitted', run });
    else world.reach('join denied');
  }
}

function tellRemoved(_: World, host: Host): void {
  host.replica = { ...required(host.replica), isRemoved: true };
}

/** Returns the ways in which a request to change a member can end now. There is none while it has to wait. */
export function outcomesOfStep(
  world: World,
  number: GroupNumber,
  { action, id, version }: MemberStep,
): readonly ((next: World) => void)[] {
  const group = world.group(number);
  const current = world.configuration(group.committed);
  const member = current.members.find((each) => each.id === id);
  if (version !== current.version || member === undefined) return [() => undefined];
  if (group.leader === undefined || group.inFlight !== undefined) return [];
  const role = action === 'promote' ? 'staging' : 'learner';
  const changed = withMember(world, group, id, action === 'remove' ? undefined : { ...member, role });
  if (!hasQuorum(world, number, changed)) return [() => undefined];
  if (id === group.leader) {
    const transfers: ((next: World) => void)[] = [];
    offerElections(world, group, (_, election) => transfers.push((next) => election.run(next, next.host(election.id))));
    return transfers;
  }
  return [
    (next) => {
      if (member.role === 'voter') checkLostVote(next, number, id, votersOf(changed).length);
      append(next, number, changed);
    },
  ];
}

/** Whether the host runs a member that its leader has something to tell. */
export function isBehind(world: World, { id, replica }: Host): boolean {
  if (replica === undefined) return false;
  const { number, leader, committed, holders } = world.group(replica.number);
  if (leader === undefined) return false;
  if (!replica.rejoin && world.copyOn(id, number)?.known === committed && holders.includes(id)) return false;
  return world.configuration(committed).members.some((member) => member.id === id && world.hasCopy(member, number));
}

export function catchUp(world: World, host: Host): void {
  const replica = required(host.replica);
  const { number, committed, holders } = world.group(replica.number);
  host.copies = host.copies.map((copy) => (copy.number === number ? { ...copy, known: committed } : copy));
  host.replica = { ...replica, rejoin: false };
  if (!holders.includes(host.id)) world.update(number, { holders: including(holders, host.id) });
}

/** Also deposes a leader that has lost its quorum. */
export function closeReplica(world: World, host: Host): void {
  if (host.replica === undefined) return;
  const { number, leader, committed, inFlight } = world.group(host.replica.number);
  host.replica = undefined;
  if (leader === host.id || !hasQuorum(world, number, world.configuration(inFlight ?? committed))) {
    world.update(number, { leader: undefined });
  }
}

function append(world: World, number: GroupNumber, configuration: Configuration): void {
  world.update(number, { inFlight: world.context.machines.configurations.idOf(configuration) });
}

/** Each commit also stands for an acknowledged write, which only the running voters have. */
function commit(world: World, number: GroupNumber, committed: number): void {
  const group = world.group(number);
  const [before, after] = [world.configuration(group.committed), world.configuration(committed)];
  const has = ({ members }: Configuration, id: NodeId): boolean => members.some((member) => member.id === id);
  const removed = HOSTS.filter((id) => !has(after, id) && (has(before, id) || group.removed.includes(id)));
  const holders = votersOf(after)
    .filter((voter) => world.isRunning(voter, number))
    .map(({ id }) => id);
  world.update(number, { committed, inFlight: undefined, removed, holders });
  catchUp(world, world.host(required(group.leader)));
}

function withMember(world: World, group: Group, id: NodeId, member: Member | undefined): Configuration {
  const { members, version } = world.configuration(group.committed);
  const changed = [...members.filter((other) => other.id !== id), ...(member === undefined ? [] : [member])];
  return { members: changed.sort((one, other) => (one.id < other.id ? -1 : 1)), version: version + 1 };
}

function hasQuorum(world: World, number: GroupNumber, configuration: Configuration): boolean {
  return holdsForMajority(votersOf(configuration), (voter) => world.isRunning(voter, number));
}

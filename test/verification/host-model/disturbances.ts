import { commandOf, endCall } from './calls.ts';
import { offerElections } from './raft.ts';
import { commitCommand, outcomesOf } from './requests.ts';
import { close, endFlight, endProcess, erase } from './shell.ts';
import { HOSTS, type Host, idsOf, READ, required, votersOf } from './state.ts';
import type { Action, World } from './world.ts';

// What users and faults do to the hosts. The hosts have to converge without any further step of these.

export type Fault =
  | 'crash'
  /** A request or call fails or is cancelled. It may still take effect, at any later time. */
  | 'timeout'
  | 'election'
  | 'failure'
  | 'divergence'
  /** A host crashes and loses the copy that it ran. */
  | 'damage'
  /** A running host is considered silent for a while. */
  | 'suspicion'
  /** The next step of a host or group waits for any length of time. */
  | 'delay';

/** The next operation of the script, if it can begin. */
export function nextOperation(world: World): Action | undefined {
  const position = world.schedule.operations;
  const operation = world.context.script[position];
  if (operation === undefined) return undefined;
  const { kind, hosts = '', copies, on } = operation;
  const id = on === undefined ? world.catalogueLeader : idsOf(on)[0];
  if (id === undefined || (on !== undefined && (!world.host(id).isCurrent || world.host(id).call))) return undefined;
  const run = (next: World, host: Host): void => {
    next.schedule.operations += 1;
    if (kind === 'upgrade') next.append(next.context.machines.catalogueId({ ...next.catalogue, isUpgraded: true }));
    else if (kind === 'kill') for (const victim of idsOf(hosts)) endProcess(next, next.host(victim), 'gone');
    else if (kind === 'recover') recoverCorrupt(next, host);
    else if (on === undefined) {
      const command = commandOf(operation, next.factsOf(host, next.catalogue));
      if (command === undefined) next.reach('call refused');
      else commitCommand(next, command);
    } else {
      host.call = { operation: position, stage: 'reading' };
      next.send(host, 'call', READ);
    }
  };
  return { id, text: `${on === undefined ? 'performs' : 'begins'} ${kind}(${copies ?? hosts})`, run };
}

/** Late effects of failed requests, and `open()` of a diverged copy. They follow from a fault, and do not count as one. */
export function aftereffects(world: World): readonly Action[] {
  const actions: Action[] = [];
  for (const request of world.shared.strays) {
    for (const takeEffect of outcomesOf(world, request)) {
      const run = (next: World): void => {
        next.shared.strays = next.shared.strays.filter((other) => other !== request);
        takeEffect(next);
      };
      actions.push({ id: required(HOSTS[0]), text: 'or another leader receives the failed', request, run });
    }
  }
  for (const { id, diverged } of world.hosts) {
    if (diverged !== undefined)
      actions.push({ id, text: 'calls open()', run: (next, host) => next.post(host, { kind: 'opened' }) });
  }
  return actions;
}

export function faultsIn(world: World, kinds: readonly Fault[]): readonly Action[] {
  const actions: Action[] = [];
  for (const group of kinds.includes('election') ? world.groups : []) {
    if (group.leader !== undefined) offerElections(world, group, (_, election) => actions.push(election));
  }
  for (const { id, status, replica, flights, call } of world.hosts) {
    if (status !== 'up') continue;
    const add = (kind: Fault, text: string, run: Action['run']): void => {
      if (kinds.includes(kind)) actions.push({ id, text, run });
    };
    add('crash', 'crashes', (next, host) => endProcess(next, host, 'down'));
    add('suspicion', 'seems silent', (next) => {
      next.shared.suspected = id;
    });
    for (const flight of flights) {
      if (flight.owner === 'startup') continue;
      add('timeout', `gives up the request of its ${flight.owner}`, (next, host) => {
        if (flight.lag === undefined) next.shared.strays = [...next.shared.strays, flight.request];
        endFlight(next, host, flight, false);
      });
    }
    if (call?.stage === 'filling' || call?.stage === 'waiting') add('timeout', 'aborts restore()', endCall);
    if (replica === undefined) continue;
    add('failure', 'has a replica that fails', (next, host) => close(next, host, 'withBackoff'));
    add('divergence', 'has a replica that diverges', (next, host) => close(next, host, 'never'));
    // Any group loses data if its only up-to-date voter is destroyed.
    const { lost, holders, committed, inFlight = committed } = world.group(replica.number);
    const hasSpare = (configuration: number): boolean =>
      votersOf(world.configuration(configuration)).some((voter) => voter.id !== id && holders.includes(voter.id));
    if (kinds.includes('damage') && lost === undefined && hasSpare(committed) && hasSpare(inFlight))
      add('damage', 'crashes and loses its copy', damage);
  }
  return actions;
}

function recoverCorrupt(world: World, host: Host): void {
  endProcess(world, host, 'down');
  host.copies = host.copies.map((copy) => ({ ...copy, isCorrupt: true }));
  commitCommand(world, { op: 'recover', id: host.id, lost: host.copies.map(({ number }) => number) });
}

function damage(world: World, host: Host): void {
  const { number, storageId } = required(world.copyOn(host.id, required(host.replica).number));
  endProcess(world, host, 'down');
  erase(world, host, number);
  world.update(number, { lost: { id: host.id, storageId } });
}

import type { CatalogueCommand } from '../../../src/host/core/catalogue-records.ts';
import { checkCommittedRestore, checkPlannedChange } from './invariants.ts';
import { INVARIANTS } from './properties.ts';
import { foundGroup, outcomesOfStep } from './raft.ts';
import { HOSTS, holdsForMajority, NAME, required } from './state.ts';
import type { World } from './world.ts';

/** Makes a request take effect. @returns whether it has succeeded. */
type Outcome = (next: World) => boolean;

/** Returns the ways in which a proposal or a change of members can take effect now. */
export function outcomesOf(world: World, requestId: number): readonly Outcome[] {
  const { machines } = world.context;
  const request = machines.requests.at(requestId);
  if (request.kind === 'propose') {
    return world.catalogueLeader === undefined ? [] : [(next) => commitCommand(next, request.command)];
  }
  if (request.kind !== 'changeMember') throw new Error(`the host model cannot perform a ${request.kind}`);
  const { number, step } = request;
  if (number !== 0) {
    return outcomesOfStep(world, number, step).map((run) => (next) => {
      run(next);
      return true;
    });
  }
  const { catalogue } = world;
  if (step.version !== HOSTS.length - catalogue.hosts.length) return [() => false];
  const hosts = catalogue.hosts.filter((id) => id !== step.id);
  if (world.catalogueLeader === undefined || !holdsForMajority(hosts, (id) => world.host(id).status === 'up'))
    return [];
  return [
    (next) => {
      next.reach('host removed');
      next.append(machines.catalogueId({ ...catalogue, hosts }));
      return true;
    },
  ];
}

/** @returns false if the catalogue refuses the command. */
export function commitCommand(world: World, command: CatalogueCommand): boolean {
  const before = required(world.shared.log.at(-1));
  const after = world.context.machines.apply(before, command);
  if (after === before && command.op === 'place') world.reach('plan ignored');
  if (after === before) return true;
  world.reach(`${command.op} ${after === undefined ? 'refused' : 'applied'}`);
  if (after === undefined) return false;
  const listing = world.catalogue.state.listings.get(NAME);
  if (command.op === 'create' && world.catalogue.tickets.length > 0) world.violation ??= INVARIANTS.awaited;
  world.append(after);
  if (command.op === 'place') checkPlannedChange(world, required(listing));
  if (command.op === 'commit') checkCommittedRestore(world, listing);
  if (command.op === 'create') {
    const { number, seats } = required(world.catalogue.state.listings.get(NAME));
    foundGroup(
      world,
      number,
      'created',
      seats.map(({ voter: id, storageId }) => ({ id, storageId, role: 'voter' })),
    );
  }
  return true;
}

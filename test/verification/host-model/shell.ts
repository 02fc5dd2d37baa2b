import type { GroupNumber } from '../../../src/base/names.ts';
import type { Retry } from '../../../src/host/core/host-io.ts';
import { continueCall, endCall, offerRestoreSteps } from './calls.ts';
import { INVARIANTS } from './properties.ts';
import { closeReplica } from './raft.ts';
import { outcomesOf } from './requests.ts';
import {
  type Flight,
  FOUNDING_STORAGE,
  type Host,
  including,
  NAME,
  newProcess,
  READ,
  required,
  type Task,
} from './state.ts';
import type { Offer, World } from './world.ts';

// What src/host does around the core. Each effect completes in a step of its own, so a crash can come between any two.

const ACTIVITY_OF_TASK = { create: 'disk', delete: 'disk', queue: 'start', stop: 'stop' } as const;
const VERB_OF_TASK = { create: 'creates', delete: 'deletes', queue: 'may start', stop: 'stops' } as const;

export function offerHostSteps(world: World, host: Host, offer: Offer): void {
  const { id, tasks } = host;
  for (const task of tasks) {
    const { kind, number } = task;
    if (kind === 'create' && tasks.some((other) => other.kind === kind && other.number < number)) continue;
    offer(ACTIVITY_OF_TASK[kind], {
      id,
      text: `${VERB_OF_TASK[kind]} copy ${number}`,
      run: (next, own) => complete(next, own, task),
    });
  }
  const { state } = world.catalogueOf(host);
  const reserved = state.reservations.get(NAME);
  const awaitsStop = reserved?.stoppedOn !== undefined || state.listings.get(NAME)?.copies !== undefined;
  if (host.status === 'up' && awaitsStop && host.savedIndex < (reserved?.number ?? 0)) {
    const run = (_next: World, own: Host): void => {
      own.savedIndex = state.index;
    };
    offer('disk', { id, text: 'takes a snapshot of the catalogue', run });
  }
  if (host.replica?.hasApplied === false) offer('load', { id, text: 'reads the restored snapshot', run: load });
  for (const flight of host.flights) offerFlight(world, host, flight, offer);
  offerRestoreSteps(world, host, offer);
  for (const subject of ['name', 'removal'] as const) {
    const dueMs = world.context.machines.cores.at(host.core).deadlines[subject];
    if (dueMs === Number.POSITIVE_INFINITY) continue;
    const run = (next: World, own: Host): void => {
      own.core = next.context.machines.afterDeadline(own.core, subject);
      next.handle(own, { name: subject === 'name' ? NAME : undefined, kind: 'changed' });
    };
    offer('timer', { id, text: `has waited ${dueMs} ms`, run });
  }
}

// ---------------------------------------------------------------- the process

/** @param lag how many entries of the catalogue it has to apply again. */
export function startProcess(world: World, host: Host, lag: number): void {
  host.status = 'up';
  world.setLag(host, lag);
  world.send(host, 'startup', READ);
  world.post(host, { kind: 'found', copies: host.copies.map(({ number, isRestored }) => ({ number, isRestored })) });
  closeIfRemoved(world, host);
}

export function endProcess(world: World, host: Host, status: 'down' | 'gone'): void {
  closeReplica(world, host);
  world.setLag(host, 0);
  Object.assign(host, newProcess({ ...host, status }));
}

export function applyEntry(world: World, host: Host): void {
  world.setLag(host, world.lagOf(host) - 1);
  host.flights = host.flights.map((flight) => (flight.lag ? { ...flight, lag: flight.lag - 1 } : flight));
  closeIfRemoved(world, host);
}

function closeIfRemoved(world: World, host: Host): void {
  if (!world.catalogueOf(host).hosts.includes(host.id)) endProcess(world, host, 'gone');
}

// ---------------------------------------------------------------- copies

function complete(world: World, host: Host, task: Task): void {
  const { kind, number } = task;
  host.tasks = host.tasks.filter((other) => other !== task);
  if (kind === 'create') create(world, host, task);
  else if (kind === 'queue') world.post(host, { kind: 'slot', number });
  else if (kind === 'stop') close(world, host, undefined);
  else {
    world.reach(host.diverged === number ? 'diverged copy deleted' : 'copy deleted');
    if (host.failed === number) world.reach('failed copy deleted');
    deleteDatabase(world, host, number);
    erase(world, host, number);
    world.post(host, { kind: 'deleted', number });
  }
}

function create(world: World, host: Host, { number, isFounding, isRestored = false }: Task): void {
  const { founded, committed, inFlight = committed, lost } = world.group(number);
  const members = [committed, inFlight].flatMap((id) => world.configuration(id).members);
  const used = [...members, lost].map((member) => (member?.id === host.id ? member.storageId : FOUNDING_STORAGE));
  let copy = { number, isRestored, storageId: Math.max(...used) + 1, known: 0 };
  if (isFounding) {
    if (founded.includes(host.id)) world.violation ??= INVARIANTS.foundedOnce;
    world.update(number, { founded: including(founded, host.id) });
    host.mark = Math.max(host.mark, number);
    copy = { ...copy, storageId: FOUNDING_STORAGE, known: world.group(number).first };
  }
  host.copies = [...host.copies, copy];
  world.post(host, { kind: 'created', number });
}

function deleteDatabase(world: World, host: Host, number: GroupNumber): void {
  const core = world.context.machines.revive(host.core, world.factsOf(host));
  const isDeleted = core.mayDeleteDatabase(
    NAME,
    number,
    world.copyOn(host.id, number)?.isCorrupt ? 'corrupt' : 'intact',
  );
  world.reach(isDeleted ? 'database deleted' : 'database kept');
  if (isDeleted && world.catalogue.dropped?.includes(number)) world.violation ??= INVARIANTS.databaseKept;
}

export function erase(world: World, host: Host, number: GroupNumber): void {
  if (world.copyOn(host.id, number) === undefined) return;
  host.copies = host.copies.filter((copy) => copy.number !== number);
  if (host.failed === number) host.failed = undefined;
  if (host.diverged === number) host.diverged = undefined;
  world.update(number, { holders: world.group(number).holders.filter((id) => id !== host.id) });
}

function load(world: World, host: Host): void {
  const replica = required(host.replica);
  if (
    world.group(replica.number).origin === 'unreadable backup' &&
    world.copyOn(host.id, replica.number)?.known !== 0
  ) {
    close(world, host, 'onRequest');
  } else host.replica = { ...replica, hasApplied: true };
}

export function close(world: World, host: Host, retry: Retry | undefined): void {
  const { number, isRemoved } = required(host.replica);
  closeReplica(world, host);
  host.tasks = host.tasks.filter(({ kind }) => kind !== 'stop');
  if (retry !== undefined && world.context.hasVitals) host.failed = number;
  if (retry === 'never') host.diverged = number;
  world.post(host, { kind: 'closed', number, isRemoved, retry });
}

// ---------------------------------------------------------------- requests

function offerFlight(world: World, { id }: Host, flight: Flight, offer: Offer): void {
  const { owner, request, lag } = flight;
  if (lag === 0) {
    offer('response', {
      id,
      text: 'gets the response to',
      request,
      run: (next, own) => endFlight(next, own, flight, !flight.isRefused),
    });
  }
  if (lag !== undefined) return;
  for (const takeEffect of outcomesOf(world, request)) {
    const run = (next: World, own: Host): void => {
      const isRefused = !takeEffect(next);
      const isProposal = next.context.machines.requests.at(request).kind === 'propose';
      const answered = { ...flight, lag: isProposal ? next.lagOf(own) : 0, isRefused };
      own.flights = own.flights.map((other) => (other === flight ? answered : other));
      if (owner === 'call' && own.call?.stage === 'reserving')
        own.call = { ...own.call, number: next.catalogue.state.index };
    };
    offer(owner === 'call' ? 'call' : 'request', { id, text: 'gets through with', request, run });
  }
}

export function endFlight(world: World, host: Host, flight: Flight, isDone: boolean): void {
  const { owner } = flight;
  host.flights = host.flights.filter((other) => other !== flight);
  if (owner === 'startup') host.isCurrent = true;
  else if (owner !== 'call')
    world.handle(host, { name: owner === 'name' ? NAME : undefined, kind: 'requestEnded', isDone });
  else if (isDone) continueCall(world, host);
  else endCall(world, host);
}

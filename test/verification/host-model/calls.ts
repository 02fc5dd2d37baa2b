import type { CatalogueCommand } from '../../../src/host/core/catalogue-records.ts';
import type { HostFacts } from '../../../src/host/core/host-io.ts';
import {
  refillRefusal,
  removalRefusal,
  restoreRefusal,
  stalledRefill,
  upgradeRefusal,
} from '../../../src/host/core/refusals.ts';
import { choiceOf } from '../../../src/host/core/target.ts';
import { foundGroup } from './raft.ts';
import { type Call, FOUNDING_STORAGE, type Host, idsOf, NAME, required } from './state.ts';
import type { Offer, World } from './world.ts';

// The calls of users, as src/host performs them: a read of the catalogue, the checks, and a proposal.

export interface Operation {
  /** `preempt` cancels another host's refill, `stay` the removal of a host, and `kill` stops a host for good. */
  readonly kind:
    | 'create'
    | 'move'
    | 'remove'
    | 'refill'
    | 'preempt'
    | 'restore'
    /** The marks of `restoreAll`. Each host has a ticket of its own. */
    | 'await'
    | 'withdraw'
    | 'retire'
    | 'stay'
    | 'upgrade'
    /** The only host stops with a corrupt log of the group, and is recovered. */
    | 'recover'
    | 'kill';
  /** The voters, or the hosts that it concerns, one letter each. Default: a placement on all hosts. */
  readonly hosts?: string;
  /** For `create` and `move`, instead of `hosts`. */
  readonly copies?: number;
  /** The host on which it is called. Without one, it is checked and committed in a single step. */
  readonly on?: string;
  readonly isUnreadable?: boolean;
}

const MAX_GROUPS = 10;
/** Only their order matters, and that they differ from the core's own timeouts. */
const RESTORE_DEADLINES = { majorityAtMs: 10_000, abandonAtMs: 30_000 };

/** Returns the first command of a call, or undefined if its checks refuse it. */
export function commandOf({ kind, hosts, copies }: Operation, facts: HostFacts): CatalogueCommand | undefined {
  const { catalogue, id } = facts;
  const name = NAME;
  const all = facts.hosts.map((host) => host.id);
  const voters = hosts === undefined ? undefined : idsOf(hosts);
  const listing = catalogue.listings.get(name);
  if (voters?.some((voter) => !all.includes(voter))) return undefined;
  const choice = copies === undefined ? undefined : choiceOf(facts, copies);
  switch (kind) {
    case 'create': {
      const seats = (voters ?? all).map((voter) => ({ voter, storageId: FOUNDING_STORAGE }));
      return { op: kind, name, seats, voters, choice, seenIndex: catalogue.index, limit: MAX_GROUPS };
    }
    case 'move':
      return { op: kind, name, voters, choice, seenIndex: catalogue.index };
    case 'remove':
      return { op: kind, name };
    case 'refill':
      if (listing === undefined || upgradeRefusal(facts, kind) || refillRefusal(facts, listing)) return undefined;
      return { op: kind, name, number: listing.number, id, revision: catalogue.revisionOf(listing) };
    case 'preempt': {
      const stalled = listing && stalledRefill(facts, listing);
      if (listing === undefined || stalled === undefined) return undefined;
      return { op: 'emptied', name, number: listing.number, id: stalled, revision: catalogue.revisionOf(listing) };
    }
    case 'restore':
      if ((listing && upgradeRefusal(facts, kind)) || restoreRefusal(facts, name, { voters })) return undefined;
      return { op: 'reserve', name, by: id, replace: true, limit: MAX_GROUPS };
    case 'await':
      return { op: kind, names: [name], ticket: 1 + all.indexOf(id) };
    case 'withdraw':
      return { op: kind, ticket: 1 + all.indexOf(id) };
    case 'retire':
      return removalRefusal(facts, required(voters)) ? undefined : { op: kind, ids: required(voters), voters: all };
    case 'stay':
      return { op: 'release', id: required(voters?.[0]), stays: true };
    default:
      throw new Error(`${kind} is not a call`);
  }
}

/** Continues a call whose read or proposal has succeeded. */
export function continueCall(world: World, host: Host): void {
  const call = required(host.call);
  if (call.stage === 'reading') {
    const command = commandOf(required(world.context.script[call.operation]), world.factsOf(host));
    if (command === undefined) {
      world.reach('call refused');
      endCall(world, host);
      return;
    }
    if (command.op === 'reserve') world.post(host, { kind: 'restoreBegun' });
    const seenIndex = world.catalogueOf(host).state.index;
    host.call = command.op === 'reserve' ? { ...call, stage: 'reserving', seenIndex } : { ...call, stage: 'proposing' };
    world.send(host, 'call', { kind: 'propose', command });
  } else if (call.stage === 'reserving') {
    host.call = { ...call, stage: 'filling' };
    world.post(host, { kind: 'filling', number: required(call.number) });
  } else if (call.stage === 'staging') {
    host.call = { ...call, stage: 'waiting' };
    world.post(host, { kind: 'restoreStaged', restore: { number: required(call.number), ...RESTORE_DEADLINES } });
  } else endCall(world, host);
}

/** Ends a call at any stage. */
export function endCall(world: World, host: Host): void {
  const { stage, number } = required(host.call);
  host.call = undefined;
  if (stage === 'filling') world.post(host, { kind: 'created', number: required(number) });
  if (stage !== 'reading' && stage !== 'proposing') world.post(host, { kind: 'restoreEnded', number });
}

export function offerRestoreSteps(world: World, host: Host, offer: Offer): void {
  const { id, call } = host;
  if (call?.stage === 'filling') offer('disk', { id, text: 'writes the backup', run: writeBackup });
  if (call?.stage === 'waiting' && world.catalogueOf(host).state.reservations.get(NAME)?.number !== call.number) {
    offer('call', { id, text: 'returns from restore()', run: endCall });
  }
}

function writeBackup(world: World, host: Host): void {
  const call: Call = required(host.call);
  const { hosts, isUnreadable } = required(world.context.script[call.operation]);
  const [number, storageId] = [required(call.number), FOUNDING_STORAGE + 1];
  foundGroup(world, number, isUnreadable ? 'unreadable backup' : 'backup', [{ id: host.id, storageId, role: 'voter' }]);
  host.copies = [...host.copies, { number, isRestored: true, storageId, known: world.group(number).committed }];
  world.post(host, { kind: 'created', number });
  const { isUpgraded } = world.catalogueOf(host);
  const restored = {
    name: NAME,
    number,
    firstTerm: 1,
    seenIndex: call.seenIndex,
    voters: hosts === undefined ? undefined : idsOf(hosts),
    replace: isUpgraded,
    awaitsStop: true,
  };
  host.call = { ...call, stage: 'staging' };
  world.send(host, 'call', { kind: 'propose', command: { op: isUpgraded ? 'stage' : 'publish', ...restored } });
}

import type { GroupNumber, NodeId } from '../../../src/base/names.ts';
import { isDown } from '../../../src/host/core/condition.ts';
import type { HostEffect, HostFacts, HostInput, HostRequest, NameEvent } from '../../../src/host/core/host-io.ts';
import type { MembershipView } from '../../../src/replica/core/membership/membership-view.ts';
import type { Operation } from './calls.ts';
import type { Interned } from './interned.ts';
import { checkRemoval } from './invariants.ts';
import type { Catalogue, Machines } from './machines.ts';
import { INVARIANTS, type Situation } from './properties.ts';
import {
  type Configuration,
  FOUNDING_STORAGE,
  type Group,
  HOSTS,
  type Host,
  holdsForMajority,
  type Member,
  NAME,
  type Owner,
  required,
  type Schedule,
  type Shared,
  type StoredCopy,
} from './state.ts';
import { vitalsOf } from './vitals.ts';

/** What all states of one exploration have in common. */
export interface Context {
  readonly machines: Machines;
  readonly script: readonly Operation[];
  readonly hasVitals: boolean;
  readonly factKeys: Interned<readonly number[]>;
  readonly reached: Set<Situation>;
}

/** What a host or a group does by itself. The scheduler orders and delays steps by activity and host. */
export type Activity =
  | 'apply'
  | 'changed'
  | 'request'
  | 'response'
  | 'call'
  | 'disk'
  | 'start'
  | 'load'
  | 'stop'
  | 'timer'
  | 'recover'
  | 'elect'
  | 'commit'
  | 'learn'
  | 'join'
  | 'promote'
  | 'tell';

export interface Action {
  readonly id: NodeId;
  /** What host `id` does, for a counterexample. */
  readonly text: string;
  /** The id of the request that the text refers to. */
  readonly request?: number;
  /** Gets a copy of the world in which the action was offered, and host `id` in that copy. */
  run(world: World, host: Host): void;
}

export type Offer = (activity: Activity, action: Action) => void;

/** One state of the model. It gives each core its facts, and takes its effects. */
export class World {
  readonly context: Context;
  readonly schedule: Schedule;
  readonly shared: Shared;
  readonly hosts: readonly Host[];
  groups: readonly Group[];
  /** The invariant that the step to this state has broken. */
  violation: string | undefined;

  constructor(from: Pick<World, 'context' | 'schedule' | 'shared' | 'hosts' | 'groups'>) {
    this.context = from.context;
    this.schedule = { ...from.schedule };
    this.shared = { ...from.shared };
    this.hosts = from.hosts.map((host) => ({ ...host }));
    this.groups = from.groups;
  }

  host(id: NodeId): Host {
    return required(this.hosts[HOSTS.indexOf(id)]);
  }

  reach(situation: Situation): void {
    this.context.reached.add(situation);
  }

  // ---------------------------------------------------------------- the catalogue

  /** The catalogue with all committed entries. */
  get catalogue(): Catalogue {
    return this.context.machines.catalogues.at(this.shared.log.at(-1));
  }

  /** The first running host, if there is a quorum. */
  get catalogueLeader(): NodeId | undefined {
    const { hosts } = this.catalogue;
    const isUp = (id: NodeId): boolean => this.host(id).status === 'up';
    return holdsForMajority(hosts, isUp) ? hosts.find(isUp) : undefined;
  }

  catalogueOf(host: Host): Catalogue {
    return this.context.machines.catalogues.at(this.shared.log.at(-1 - this.lagOf(host)));
  }

  lagOf({ id }: Host): number {
    return required(this.shared.lags[HOSTS.indexOf(id)]);
  }

  setLag({ id }: Host, lag: number): void {
    this.shared.lags = this.shared.lags.map((old, index) => (HOSTS[index] === id ? lag : old));
  }

  append(catalogue: number): void {
    if (catalogue === this.shared.log.at(-1)) return;
    this.shared.log = [...this.shared.log, catalogue];
    this.shared.lags = this.hosts.map((host) => (host.status === 'up' ? this.lagOf(host) + 1 : 0));
  }

  // ---------------------------------------------------------------- groups

  group(number: GroupNumber): Group {
    return required(this.groups.find((group) => group.number === number));
  }

  update(number: GroupNumber, change: Partial<Group>): void {
    this.groups = this.groups.map((group) => (group.number === number ? { ...group, ...change } : group));
  }

  configuration(id: number): Configuration {
    return this.context.machines.configurations.at(id);
  }

  copyOn(id: NodeId, number: GroupNumber): StoredCopy | undefined {
    return this.host(id).copies.find((copy) => copy.number === number);
  }

  hasCopy({ id, storageId }: Member, number: GroupNumber): boolean {
    return this.copyOn(id, number)?.storageId === storageId;
  }

  isRunning(member: Member, number: GroupNumber): boolean {
    return this.host(member.id).replica?.number === number && this.hasCopy(member, number);
  }

  // ---------------------------------------------------------------- facts

  factsOf(host: Host, { state, hosts, isUpgraded }: Catalogue = this.catalogueOf(host)): HostFacts {
    const sinceMs = this.context.machines.cores.at(host.core).hasWaited ? Number.NEGATIVE_INFINITY : 0;
    const silentSinceMs = (id: NodeId) => (id !== host.id && this.#isSilent(this.host(id)) ? sinceMs : undefined);
    const facts: HostFacts = {
      id: host.id,
      catalogue: state,
      isCurrent: host.isCurrent,
      isUpgraded,
      leadsCatalogue: this.catalogueLeader === host.id,
      hosts: hosts.map((id) => ({ id, storageId: FOUNDING_STORAGE, role: 'voter' })),
      hostsVersion: HOSTS.length - hosts.length,
      log: { storageId: FOUNDING_STORAGE, mark: host.mark },
      silentSinceMs,
      storageIdOf: () => FOUNDING_STORAGE,
      downSinceMs: (id) => (isDown(facts, id) ? sinceMs : undefined),
      vitalsOf: (id) => vitalsOf(this, this.host(id)),
      savedIndex: host.savedIndex,
      // The model has no leases.
      grantsEndMs: () => 0,
      hasRoom: () => true,
      viewOf: (number) => this.#viewOf(host, number),
    };
    return facts;
  }

  /** Identifies the facts whose change the shell announces, which are all but the high-water mark. */
  factsIdOf(host: Host): number {
    const { id, replica } = host;
    const values = [
      HOSTS.indexOf(id),
      required(this.shared.log.at(-1 - this.lagOf(host))),
      +host.isCurrent,
      host.savedIndex,
      +(this.catalogueLeader === id),
    ];
    for (const other of this.hosts) values.push(+this.#isSilent(other));
    if (this.context.hasVitals)
      for (const other of this.hosts) values.push(required(vitalsOf(this, other)).fault, other.failed ?? 0);
    if (replica !== undefined) {
      const { number, leader, term, inFlight } = this.group(replica.number);
      const { known, storageId } = required(this.copyOn(id, number));
      values.push(number, known, storageId, +replica.isRemoved, +replica.hasApplied);
      if (leader === id) values.push(term, +(inFlight !== undefined));
    }
    return this.context.factKeys.idOf(values);
  }

  #isSilent({ id, status }: Host): boolean {
    return status !== 'up' || id === this.shared.suspected;
  }

  #viewOf({ id, replica }: Host, number: GroupNumber): MembershipView | undefined {
    if (replica?.number !== number) return undefined;
    const { leader, term, inFlight } = this.group(number);
    const { members, version } = this.configuration(required(this.copyOn(id, number)).known);
    return {
      members,
      version,
      role: members.find((member) => member.id === id && this.hasCopy(member, number))?.role,
      isChanging: leader === id && inFlight !== undefined,
      isRemoved: replica.isRemoved,
      hasApplied: replica.hasApplied,
      leaderTerm: leader === id ? term : undefined,
      betterLeader: undefined,
    };
  }

  // ---------------------------------------------------------------- inputs and effects

  post(host: Host, event: NameEvent): void {
    this.handle(host, { name: NAME, ...event });
  }

  /** Posts `changed` if the facts have changed. */
  announceChanges(host: Host): void {
    const facts = this.factsIdOf(host);
    if (facts === host.seen) return;
    host.seen = facts;
    for (const name of [NAME, undefined]) this.handle(host, { name, kind: 'changed' }, facts);
  }

  handle(host: Host, input: HostInput, facts: number = this.factsIdOf(host)): void {
    const { core, effects } = this.context.machines.handle(host.core, input, facts, host.mark, () =>
      this.factsOf(host),
    );
    host.core = core;
    for (const effect of effects) this.#perform(host, input.name === undefined ? 'removal' : 'name', effect);
  }

  send(host: Host, owner: Owner, request: HostRequest): void {
    if (request.kind === 'changeMember' && request.number !== 0 && request.step.action === 'remove')
      checkRemoval(this, host, request.step.id);
    const lag = request.kind === 'read' ? this.lagOf(host) : undefined;
    const flight = { owner, request: this.context.machines.requests.idOf(request), lag, isRefused: false };
    host.flights = [...host.flights, flight].sort((one, other) => (one.owner < other.owner ? -1 : 1));
  }

  #perform(host: Host, owner: Owner, effect: HostEffect): void {
    if (effect.kind === 'request') this.send(host, owner, effect.request);
    else if (effect.kind === 'cancelRequest') host.flights = host.flights.filter((flight) => flight.owner !== owner);
    else if (effect.kind === 'release') host.replica = { ...required(host.replica), isWithheld: false };
    else if (effect.kind === 'start') {
      const { number, role, rejoin, isWithheld } = effect;
      if (host.replica !== undefined) this.violation ??= INVARIANTS.oneReplica;
      if (host.diverged === number) this.violation ??= INVARIANTS.diverged;
      host.failed = undefined;
      const hasApplied = this.group(number).origin === 'created';
      host.replica = { number, role, rejoin, isWithheld, isRemoved: false, hasApplied };
    } else if (effect.kind === 'create') {
      const { kind, number, founding, label } = effect;
      host.tasks = [
        ...host.tasks,
        { kind, number, isFounding: founding !== undefined, isRestored: label.isRestored === true },
      ];
    } else if (!host.tasks.some(({ kind, number }) => kind === effect.kind && number === effect.number)) {
      host.tasks = [...host.tasks, { kind: effect.kind, number: effect.number }];
    }
  }
}

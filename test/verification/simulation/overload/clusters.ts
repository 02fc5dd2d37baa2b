// Replicas and hosts with finite processors, disks and links, behind one interface.

import type { NodeStatus } from '../../../../src/election/node/status.ts';
import { Replica } from '../../../../src/replica/index.ts';
import { timePassed } from '../../../../src/runtime/timeouts.ts';
import type { MemoryNetwork, SimulatedClock } from '../../../../src/testing/index.ts';
import { Hosts } from '../../../host/hosts.ts';
import { SimulatedReplicas, Tally } from '../../replica-worlds/simulated-replicas.ts';

/** The default of the option `timeoutMs`. */
export const TIMEOUT_MS = 10_000;

export interface Resources {
  /** How long one command blocks the process that applies it. */
  readonly applyMs?: number;
  /** How long a disk takes to sync. */
  readonly syncMs?: number;
  /** The bandwidth of each direction of each link. */
  readonly bytesPerSecond?: number;
}

/** A command that takes no time, whatever `applyMs` is. */
export const CHEAP = 'cheap';

/** Clients are numbered, and spread over the nodes and groups. */
export interface FiniteCluster {
  readonly clock: SimulatedClock;
  readonly network: MemoryNetwork;
  /** The share of all commands that crosses the busiest link. */
  readonly linkShare: number;
  write(client: number, command: string, signal?: AbortSignal): Promise<number>;
  /** Reads every copy, and returns the number of commands that all groups together have applied. */
  count(): Promise<number>;
  terms(): string;
  statuses(): readonly NodeStatus[];
}

class SlowTally extends Tally {
  readonly #work: () => void;

  constructor(work: () => void) {
    super();
    this.#work = work;
  }

  override apply(...args: Parameters<Tally['apply']>): number {
    if (args[0] !== CHEAP) this.#work();
    return super.apply(...args);
  }
}

async function countOf(replicas: readonly Replica<string, number, Tally>[]): Promise<number> {
  return Math.max(...(await Promise.all(replicas.map((replica) => replica.read(({ commands }) => commands)))));
}

export async function finiteReplicas(
  { applyMs = 0, syncMs = 0, bytesPerSecond }: Resources,
  through: 'leader' | 'follower' | 'followers' | 'all',
  options = {},
): Promise<FiniteCluster & { readonly world: SimulatedReplicas }> {
  const work = (id: string) => applyMs > 0 && world.replicas.find((each) => each.id === id)?.cpu.spend(applyMs);
  const world = await SimulatedReplicas.start(options, 2, (id) => new SlowTally(() => work(id)));
  await world.run(1_000);
  world.syncMs = syncMs;
  world.network.setConditions({ bytesPerSecond });
  const all = world.replicas.map(({ replica }) => replica);
  const leader = world.leader.replica;
  const followers = all.filter((each) => each !== leader);
  const entries = { all, leader: [leader], follower: followers.slice(0, 1), followers }[through];
  return {
    world,
    clock: world.clock,
    network: world.network,
    linkShare: 1,
    write: (client, command, signal) => entries[client % entries.length].propose(command, { signal }),
    count: () => countOf(all),
    terms: () => all.map(({ election }) => election.term).join(),
    statuses: () => all.map((replica) => replica.status()),
  };
}

export async function finiteHosts(
  { applyMs = 0, syncMs = 0, bytesPerSecond }: Resources,
  groups: number,
  through: 'propose' | 'call',
): Promise<FiniteCluster & { readonly hosts: Hosts }> {
  const hosts = await Hosts.start({
    balance: false,
    start: (options) => {
      const machine = new SlowTally(() => applyMs > 0 && hosts.processes.get(options.id).cpu.spend(applyMs));
      return Replica.start({ ...options, machine });
    },
    serve: (replica, command) => replica.propose(command),
  });
  const all = hosts.ids.map((id) => hosts.host(id));
  const names = Array.from({ length: groups }, (_, at) => `g${at}`);
  const copies = await hosts.settle(Promise.all(names.map((name) => Promise.all(all.map((host) => host.open(name))))));
  await hosts.untilResting();
  for (const id of hosts.ids)
    hosts.beforeWrite.set(id, (step) => step.startsWith('sync') && timePassed(hosts.clock, syncMs));
  hosts.network.setConditions({ bytesPerSecond });
  const [most, next] = all
    .map((_, at) => copies.filter((group) => group[at].election.isLeader()).length / groups)
    .sort((one, other) => other - one);
  return {
    hosts,
    network: hosts.network,
    // The entries of the sender's groups, and what it forwards to those of the receiver.
    linkShare: most + next / all.length,
    clock: hosts.clock,
    write(client, command, signal) {
      const [group, host] = [client % groups, Math.floor(client / groups) % all.length];
      if (through === 'call') return all[host].call(names[group], command, { signal });
      return copies[group][host].propose(command, { signal });
    },
    count: async () => (await Promise.all(copies.map(countOf))).reduce((sum, count) => sum + count),
    terms: () => [...all, ...copies.flat()].map(({ election }) => election.term).join(),
    statuses: () => all.map(({ election }) => election.status()),
  };
}

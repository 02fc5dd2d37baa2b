import type { GraftError } from '../../../src/base/errors.ts';
import { parseClusterName, parseNodeId } from '../../../src/base/names.ts';
import { MapMachine } from '../../../src/map/map-machine.ts';
import type { MapReplica } from '../../../src/map/map-store.ts';
import { forceNewCluster, Replica, type ReplicationOptions, restoreSnapshot } from '../../../src/replica/index.ts';
import type { Passage } from '../../../src/testing/disk/simulated-disk.ts';
import { SimulatedLogStorage } from '../../../src/testing/disk/simulated-log-storage.ts';
import { MemoryNetwork, MockRpcDriver, NodeClock, SimulatedClock, seededRng } from '../../../src/testing/index.ts';

export const VOTERS = ['a', 'b', 'c'];
const LIMIT_MS = 30_000;

/** A disk, and the replica of `graft kv` that may run on it. */
export class Host {
  readonly id: string;
  readonly name: string;
  readonly storage: SimulatedLogStorage;
  readonly errors: GraftError[] = [];
  /** Lets a test stop or fail the steps of writes. */
  passage: Passage | undefined;
  replica: MapReplica<string>;
  clock: NodeClock;
  machine = new MapMachine<string>();
  readonly #world: RecoveryWorld;
  #kill = (): void => undefined;

  constructor(world: RecoveryWorld, id: string, name: string) {
    this.#world = world;
    this.id = id;
    this.name = name;
    const passage: Passage = async (step, land) => {
      await Promise.resolve();
      return this.passage === undefined ? land() : await this.passage(step, land);
    };
    const owner = { cluster: parseClusterName(name), id: parseNodeId(id) };
    this.storage = new SimulatedLogStorage({ owner, rng: world.nextRng(), passage });
  }

  get codes(): readonly string[] {
    return [...new Set(this.errors.map(({ code }) => code))];
  }

  get status() {
    return this.replica.election.status();
  }

  get entries() {
    return [...this.machine.view().entries([''])];
  }

  /** Starts with the options of the first start, as an operator would. */
  async start(more: Partial<ReplicationOptions> = {}): Promise<this> {
    const world = this.#world;
    const clock = new NodeClock(world.clock);
    this.clock = clock;
    const rpc = new MockRpcDriver(world.network, { clock });
    this.#kill = () => {
      clock.kill();
      void rpc.close();
    };
    this.machine = new MapMachine<string>();
    const { id, storage, machine } = this;
    const handler = { asyncError: (error: GraftError) => void this.errors.push(error) };
    const options = { cluster: { name: this.name, voters: VOTERS }, id, storage, machine, rpc, clock, handler };
    this.replica = await world.settled(Replica.start({ ...options, rng: world.nextRng(), ...more }));
    return this;
  }

  kill(): void {
    this.#kill();
    this.storage.kill();
  }

  force() {
    const { storage, id, name } = this;
    return forceNewCluster({ storage, id, name, clock: this.#world.clock, rng: this.#world.nextRng() });
  }

  restore(file: Uint8Array, clockAheadMs = 0) {
    const { storage, id, name } = this;
    const wallMs = (): number => this.#world.clock.wallMs() + clockAheadMs;
    const clock = Object.assign(new NodeClock(this.#world.clock), { wallMs });
    return restoreSnapshot({ file, storage, id, name, clock, rng: this.#world.nextRng() });
  }

  /** Resolves with the new version of the key. */
  async put(key: string, value: string, only?: number): Promise<number | undefined> {
    await this.get(key);
    const { outcome, version } = await this.#world.settled(this.replica.propose({ key, value, only }));
    return outcome === 'changed' ? version : undefined;
  }

  get(key: string) {
    return this.#world.settled(this.replica.read((machine) => machine.get(key)));
  }

  async backup(): Promise<Uint8Array> {
    const parts: Uint8Array[] = [];
    for await (const part of await this.#world.settled(this.replica.snapshot())) parts.push(part);
    return Buffer.concat(parts);
  }
}

/** Replicas on a simulated clock and network, which may belong to several clusters. */
export class RecoveryWorld {
  readonly clock = new SimulatedClock();
  readonly network = new MemoryNetwork({ clock: this.clock, rng: seededRng(1), delayMs: [1, 3] });
  #seed = 1;

  nextRng() {
    this.#seed += 1;
    return seededRng(this.#seed);
  }

  /** A machine with an empty disk. */
  host(id: string, name = 'flags'): Host {
    return new Host(this, id, name);
  }

  /** Founds a cluster of a, b and c. Resolves with the leader first. */
  async found(format: 1 | 2 = 2): Promise<Host[]> {
    const hosts = VOTERS.map((id) => this.host(id));
    for (const host of hosts) {
      Object.assign(host.storage, { format: format === 2 ? 2 : undefined });
      await host.start();
      Object.assign(host.storage, { format: 2 });
    }
    await this.until(() => hosts.some(({ replica }) => replica.election.isLeader()));
    return hosts.sort((one, other) => Number(other.status.isLeader) - Number(one.status.isLeader));
  }

  /** Starts the other two ids with empty disks, and waits until all three vote. */
  async refill(first: Host): Promise<Host[]> {
    const others = VOTERS.filter((id) => id !== first.id).map((id) => this.host(id, first.name));
    for (const host of others) await host.start({ join: true });
    await this.until(() => others.every(({ status }) => status.replica?.role === 'voter'));
    return others;
  }

  async until(condition: () => boolean): Promise<void> {
    await this.clock.advanceUntil(condition, LIMIT_MS);
  }

  async settled<T>(promise: Promise<T>): Promise<T> {
    let isSettled = false;
    const settle = (): void => {
      isSettled = true;
    };
    promise.then(settle, settle);
    await this.until(() => isSettled);
    return await promise;
  }
}

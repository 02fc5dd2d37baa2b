import { parseClusterName, parseNodeId } from '../../src/base/names.ts';
import { type LogPorts, type LogStorage, ReplicatedMap, type StoredLog } from '../../src/replica/index.ts';
import { SimulatedLogStorage } from '../../src/testing/disk/simulated-log-storage.ts';
import { MemoryNetwork, MockRpcDriver, NodeClock, SimulatedClock, seededRng } from '../../src/testing/index.ts';

const VOTERS = ['a', 'b', 'c'];
const LIMIT_MS = 20_000;

/** A machine with a copy of the map. Its disk outlives the process. */
export class MachineWithMap implements LogStorage {
  readonly #world: SimulatedMaps;
  readonly #id: string;
  readonly #storage: SimulatedLogStorage;
  #clock: NodeClock | undefined;
  #rpc: MockRpcDriver | undefined;
  #starts = 0;
  /** While true, entries cannot be read from the disk. */
  isUnreadable = false;

  constructor(world: SimulatedMaps, id: string) {
    this.#world = world;
    this.#id = id;
    const owner = { cluster: parseClusterName('map'), id: parseNodeId(id) };
    this.#storage = new SimulatedLogStorage({ owner, rng: seededRng(VOTERS.indexOf(id)) });
  }

  async open(ports: LogPorts): Promise<StoredLog> {
    const log = await this.#storage.open(ports);
    const read = log.read.bind(log);
    log.read = async (range) => {
      if (this.isUnreadable) throw new Error('the disk cannot be read');
      return await read(range);
    };
    return log;
  }

  async start(): Promise<ReplicatedMap<unknown>> {
    const { clock: worldClock, network } = this.#world;
    this.#starts += 1;
    const clock = new NodeClock(worldClock);
    const rpc = new MockRpcDriver(network, { clock });
    this.#clock = clock;
    this.#rpc = rpc;
    const rng = seededRng(100 * this.#starts + VOTERS.indexOf(this.#id));
    const cluster = { name: 'map', voters: VOTERS };
    return await ReplicatedMap.start<unknown>({ cluster, id: this.#id, rpc, storage: this, clock, rng });
  }

  kill(): void {
    this.#clock?.kill();
    void this.#rpc?.close();
    this.#storage.kill();
  }
}

/** A map on three machines, on a simulated clock and network. */
export class SimulatedMaps {
  readonly clock = new SimulatedClock();
  readonly network = new MemoryNetwork({ clock: this.clock, rng: seededRng(1), delayMs: [1, 3] });
  readonly machines = VOTERS.map((id) => new MachineWithMap(this, id));

  /** Starts the map on all machines. */
  async start(): Promise<readonly ReplicatedMap<unknown>[]> {
    return await this.settled(Promise.all(this.machines.map((machine) => machine.start())));
  }

  /** Waits for a promise in simulated time. Throws an error if it takes more than 20 seconds. */
  async settled<T>(promise: Promise<T>): Promise<T> {
    let isSettled = false;
    const settle = (): void => {
      isSettled = true;
    };
    promise.then(settle, settle);
    await this.clock.advanceUntil(() => isSettled, LIMIT_MS);
    return await promise;
  }
}

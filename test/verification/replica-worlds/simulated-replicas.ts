import type { GraftError } from '../../../src/base/errors.ts';
import { parseClusterName, parseNodeId } from '../../../src/base/names.ts';
import { type Entry, Replica, type ReplicationOptions, type StateMachine } from '../../../src/replica/index.ts';
import { timePassed } from '../../../src/runtime/timeouts.ts';
import type { SimulatedDisk } from '../../../src/testing/disk/simulated-disk.ts';
import { SimulatedLogStorage } from '../../../src/testing/disk/simulated-log-storage.ts';
import { MockRpcDriver, NodeClock, seededRng } from '../../../src/testing/index.ts';
import { BusyClock } from '../../host/busy-clock.ts';
import { StoryWorld } from '../simulation/story-world.ts';

/** Counts the commands that it is given, and their bytes. */
export class Tally implements StateMachine<string, number> {
  commands = 0;
  /** The index of the last command. */
  lastIndex = 0;

  apply(_command: string, { index }: Entry): number {
    this.commands += 1;
    this.lastIndex = index;
    return this.commands;
  }

  snapshot(): Iterable<Uint8Array> {
    return [Buffer.from(JSON.stringify(this.commands))];
  }

  restore(chunks: Iterable<Uint8Array>): void {
    this.commands = JSON.parse(Buffer.concat([...chunks]).toString());
  }
}

/** A replica on a machine of its own. */
export interface SimulatedReplica {
  readonly id: string;
  readonly replica: Replica<string, number, Tally>;
  readonly tally: Tally;
  readonly clock: NodeClock;
  /** Lets its state machine take time. */
  readonly cpu: BusyClock;
  readonly disk: SimulatedDisk;
  /** The codes of the errors that it has reported. */
  readonly errors: readonly string[];
  /** Their messages. */
  readonly messages: readonly string[];
  /** While true, each write of this machine fails. */
  isDiskFull: boolean;
  /** While true, no write of this machine ends. */
  isDiskHanging: boolean;
  /** How long each sync of this machine takes. */
  syncMs?: number;
}

const VOTERS = ['a', 'b', 'c'];
const LIMIT_MS = 20_000;

/** Three whole replicas on a simulated clock and network, for stories that a test tells step by step. */
export class SimulatedReplicas extends StoryWorld {
  readonly replicas: SimulatedReplica[] = [];
  /** Makes the state machine of each process. Replace it to deploy other code. */
  createMachine: (id: string) => Tally = () => new Tally();
  /** How long each disk takes to sync. */
  syncMs = 0;
  readonly #storages = new Map<string, SimulatedLogStorage>();
  #starts = 0;
  #more: Partial<ReplicationOptions> = {};
  #format: 1 | 2 = 2;
  #segmentBytes: number | undefined;

  constructor() {
    super(1, [1, 3], LIMIT_MS);
  }

  static async start(
    more: Partial<ReplicationOptions> = {},
    format: 1 | 2 = 2,
    createMachine?: (id: string) => Tally,
    segmentBytes?: number,
  ): Promise<SimulatedReplicas> {
    const world = new SimulatedReplicas();
    world.createMachine = createMachine ?? world.createMachine;
    world.#more = more;
    world.#format = format;
    world.#segmentBytes = segmentBytes;
    const starting = VOTERS.map((id) => world.#start(id));
    await world.until(() => world.replicas.length === VOTERS.length);
    await Promise.all(starting);
    await world.until(() => world.leader !== undefined);
    return world;
  }

  get leader(): SimulatedReplica | undefined {
    return this.replicas.find(({ replica }) => replica.election.isLeader());
  }

  /** Closes a replica, and starts it again on its disk. `meanwhile` is called in between. */
  async restart(former: SimulatedReplica, meanwhile?: () => unknown): Promise<SimulatedReplica> {
    await this.settled(former.replica.close());
    this.replicas.splice(this.replicas.indexOf(former), 1);
    await meanwhile?.();
    return await this.settled(this.#start(former.id));
  }

  /** Restarts a replica with an empty disk. */
  refill(former: SimulatedReplica): Promise<SimulatedReplica> {
    return this.restart(former, () => this.#storages.delete(former.id));
  }

  /** Starts a further replica, which asks to become a voter. */
  join(id: string): Promise<SimulatedReplica> {
    return this.settled(this.#start(id));
  }

  async #start(id: string): Promise<SimulatedReplica> {
    const clock = new NodeClock(this.clock);
    const cpu = new BusyClock(clock, this.clock);
    const tally = this.createMachine(id);
    const rng = seededRng(10 + this.#starts);
    this.#starts += 1;
    const storage =
      this.#storages.get(id) ??
      new SimulatedLogStorage({
        owner: { cluster: parseClusterName('tally'), id: parseNodeId(id) },
        rng,
        segmentBytes: this.#segmentBytes,
        passage: async (step, land) => {
          const machine = this.replicas.find((each) => each.id === id);
          while (machine?.isDiskHanging) await new Promise<void>((resolve) => this.clock.setTimer(10, resolve));
          const syncMs = machine?.syncMs || this.syncMs;
          await (syncMs > 0 && step.startsWith('sync') ? timePassed(this.clock, syncMs) : Promise.resolve());
          if (machine?.isDiskFull && step !== 'close') throw new Error('no space left');
          land();
        },
      });
    this.#storages.set(id, storage);
    const rpc = new MockRpcDriver(this.network, { clock });
    if (this.#format === 1) Object.assign(rpc, { format: undefined });
    const place = VOTERS.includes(id)
      ? { cluster: { name: 'tally', voters: VOTERS } }
      : { cluster: { name: 'tally' }, join: true };
    const errors: string[] = [];
    const messages: string[] = [];
    const asyncError = ({ code, message }: GraftError): void => {
      errors.push(code);
      messages.push(message);
    };
    const handler = { asyncError };
    const options = { ...place, id, rpc, storage, clock: cpu, rng, handler, machine: tally, ...this.#more };
    const replica = await Replica.start<string, number, Tally>(options);
    const { disk } = storage;
    const started = { id, replica, tally, clock, cpu, disk, errors, messages, isDiskFull: false, isDiskHanging: false };
    this.replicas.push(started);
    return started;
  }
}

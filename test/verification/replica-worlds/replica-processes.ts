import { parseClusterName, parseNodeId } from '../../../src/base/names.ts';
import { decodeFrame, encodeFrame } from '../../../src/election/wire/codec.ts';
import { Replica } from '../../../src/replica/index.ts';
import { SimulatedLogStorage } from '../../../src/testing/disk/simulated-log-storage.ts';
import { seededRng } from '../../../src/testing/index.ts';
import { StoryWorld } from '../simulation/story-world.ts';
import { Tally } from './simulated-replicas.ts';

const VOTERS = ['a', 'b', 'c'];
const EVERYTHING = ['election', 'log'];

/**
 * Replicas on a simulated clock, with links between processes. `MemoryNetwork` cuts links between ids, so it cannot put
 * two processes with one id on different sides of a partition.
 */
export class ReplicaProcesses extends StoryWorld {
  readonly processes = [];
  /** The largest number of processes that were leader at one instant. */
  mostLeaders = 0;
  /** Changes each election message on its way, as a driver or a release that lacks a field does. */
  rewrite = (message) => message;
  /** Carries each message of the log from one process to another. */
  route = (_from, _to, _payload: Uint8Array, deliver: () => void): unknown => this.clock.setTimer(1, deliver);
  readonly #cuts = new Set<string>();

  constructor() {
    super(1, [1, 1], 20_000);
  }

  /** Starts three replicas, and waits until a command is applied by all of them. */
  static async start(more = {}) {
    const world = new ReplicaProcesses();
    const all = [];
    for (const id of VOTERS) all.push(await world.add(id, more));
    await world.until(() => world.leaders.length === 1);
    const [leader] = world.leaders;
    await world.settled(leader.replica.propose('first'));
    await world.run(100);
    return { world, leader, followers: all.filter((each) => each !== leader) };
  }

  get leaders() {
    return this.processes.filter(({ replica }) => replica?.election.isLeader());
  }

  /** Starts a process, by default with an empty directory. `prepare` can cut its links first. */
  async add(
    id: string,
    { storage = undefined, segmentBytes = undefined, prepare = (_process) => undefined, ...more } = {},
  ) {
    const number = this.processes.length;
    const rng = seededRng(1 + number);
    storage ??= new SimulatedLogStorage({
      owner: { cluster: parseClusterName('tally'), id: parseNodeId(id) },
      rng,
      segmentBytes,
    });
    const process = { id, number, storage, errors: [], receivers: {}, replica: undefined };
    this.processes.push(process);
    prepare(process);
    const handler = { asyncError: ({ code }) => void process.errors.push(code) };
    const options = { cluster: { name: 'tally', voters: VOTERS }, id, storage, rng, handler, clock: this.clock };
    process.replica = await this.settled(
      Replica.start({ ...options, rpc: this.#driver(process), machine: new Tally(), ...more }),
    );
    return process;
  }

  /** Cuts the links between two groups in both directions, for all traffic or for one kind. */
  cut(some, others, traffic = EVERYTHING): void {
    for (const link of links(some, others, traffic)) this.#cuts.add(link);
  }

  connect(some, others, traffic = EVERYTHING): void {
    for (const link of links(some, others, traffic)) this.#cuts.delete(link);
  }

  /** Lets time pass, and counts the leaders every 10 ms. */
  override async run(ms: number): Promise<void> {
    for (let passedMs = 0; passedMs < ms; passedMs += 10) {
      await this.clock.advance(10);
      this.mostLeaders = Math.max(this.mostLeaders, this.leaders.length);
    }
  }

  #driver(self) {
    const carry = (traffic, to, ...delivered) => {
      for (const other of this.processes) {
        if (other === self || (to !== undefined && other.id !== to)) continue;
        if (this.#cuts.has(`${traffic} ${self.number} ${other.number}`)) continue;
        const deliver = () => other.receivers[traffic]?.(...delivered);
        if (traffic === 'log') this.route(self, other, delivered[1], deliver);
        else this.clock.setTimer(1, deliver);
      }
    };
    const send = (to, message) => carry('election', to, decodeFrame(encodeFrame(this.rewrite(message))));
    return {
      init: async ({ receive }) => {
        self.receivers.election = receive;
      },
      send,
      broadcast: (message) => send(undefined, message),
      openPeerChannel: async (receive) => {
        self.receivers.log = receive;
        const sendPayload = (to, payload) => {
          self.beforeSending?.();
          carry('log', to, self.id, payload);
        };
        return { send: sendPayload, close: async () => undefined };
      },
      close: async () => {
        self.receivers = {};
      },
    };
  }
}

function* links(some, others, traffic) {
  for (const kind of traffic) {
    for (const one of some) {
      for (const other of others) {
        yield `${kind} ${one.number} ${other.number}`;
        yield `${kind} ${other.number} ${one.number}`;
      }
    }
  }
}

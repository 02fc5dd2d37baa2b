// Hosts on a network, disks and clocks in memory, in simulated time.
import { onTestFinished } from 'vitest';
import { ReplicaHost, ReplicatedMap } from '../../src/replica/index.ts';
import {
  MemoryNetwork,
  MockRpcDriver,
  NodeClock,
  SimulatedClock,
  SimulatedHostStorage,
  seededRng,
} from '../../src/testing/index.ts';
import { BusyClock } from './busy-clock.ts';

/** A `start` function whose maps have the property `driver`, through which a test reaches the inside of a group. */
export async function startKeepingDriver(options) {
  return Object.assign(await ReplicatedMap.start(options), { driver: options.rpc });
}

export class Hosts {
  clock = new SimulatedClock();
  network = new MemoryNetwork({ clock: this.clock, delayMs: 1 });
  /** By id: the running host, its clock and driver, and its disk, which outlasts it. */
  processes = new Map();
  disks = new Map();
  /** By id: a function that is awaited before each step of a write, and may throw. */
  beforeWrite = new Map();
  errors = [];
  #starts = 0;

  /** Starts the founders, and waits until the catalogue has a leader. */
  static async start(options = {}, voters = ['a', 'b', 'c']) {
    const hosts = new Hosts(voters, options);
    await Promise.all(voters.map((id) => hosts.start(id)));
    await hosts.until(() => voters.every((id) => hosts.host(id).election.leader !== undefined));
    return hosts;
  }

  constructor(voters, options) {
    this.voters = voters;
    this.options = options;
    onTestFinished(() => {
      for (const id of this.ids) this.kill(id);
    });
  }

  get ids() {
    return [...this.processes.keys()].sort();
  }

  host(id) {
    return this.processes.get(id).host;
  }

  /** Starts or restarts a host. One that is no founder joins. */
  async start(id, options = {}) {
    const rng = seededRng(++this.#starts);
    const passage = async (step, land) => {
      await this.beforeWrite.get(id)?.(step);
      land();
    };
    const owner = { cluster: 'shop', id };
    if (!this.disks.has(id)) this.disks.set(id, new SimulatedHostStorage({ owner, rng, passage }));
    const clock = new NodeClock(this.clock);
    const rpc = new MockRpcDriver(this.network, { clock });
    const handler = { asyncError: (error) => void this.errors.push({ id, code: error.code, message: error.message }) };
    const cluster = this.voters.includes(id) ? { name: 'shop', voters: this.voters } : { name: 'shop' };
    const join = !this.voters.includes(id);
    const cpu = new BusyClock(clock, this.clock);
    const own = { id, cluster, join, rpc, clock: cpu, rng, handler, storage: this.disks.get(id) };
    const host = await ReplicaHost.start({ ...own, ...this.options, ...options });
    this.processes.set(id, { host, clock, cpu, rpc });
    return host;
  }

  /** Cuts the power. */
  kill(id) {
    const { clock, rpc } = this.processes.get(id);
    this.processes.delete(id);
    clock.kill();
    void rpc.close();
    this.disks.get(id)?.cutPower();
  }

  loseDisk(id) {
    this.kill(id);
    this.disks.delete(id);
  }

  /** The paths of the snapshots of groups on a host's disk. */
  async snapshotsOf(id) {
    const names = await this.disks
      .get(id)
      .disk.mount(async (_step, land) => land())
      .readdir('/');
    return names.filter((name) => /^group-[1-9]/.test(name)).map((name) => `/${name}`);
  }

  async damageSnapshots(id) {
    const { disk } = this.disks.get(id);
    for (const path of await this.snapshotsOf(id))
      disk.install(
        path,
        disk.read(path).map((byte, at) => (at === 40 ? ~byte : byte)),
      );
  }

  /** Advances the time until `promise` settles, and settles like it. */
  async settle(promise, limitMs = 60_000) {
    let isSettled = false;
    const done = () => (isSettled = true);
    promise.then(done, done);
    await this.until(() => isSettled, limitMs);
    return await promise;
  }

  /** @returns the time that has passed. */
  async until(condition, limitMs = 60_000) {
    try {
      return await this.clock.advanceUntil(condition, limitMs);
    } catch (cause) {
      const statuses = this.ids.map((id) => `${id}: ${JSON.stringify(this.host(id).status())}`);
      throw new Error([cause.message, ...statuses, JSON.stringify(this.errors.slice(-5))].join('\n'), { cause });
    }
  }

  /** Creates groups `g0` and so on through host `id`, each with the key `name`. */
  async create(count, id = this.ids[0]) {
    const names = Array.from({ length: count }, (_, at) => `g${at}`);
    await this.settle(Promise.all(names.map(async (name) => (await this.host(id).open(name)).set('name', name))));
    return names;
  }

  /** Waits until every copy on these hosts rests on the beats, and nothing is queued. */
  async untilResting(ids = this.ids) {
    const isResting = (id) => {
      const { local, resting, queued } = this.host(id).status();
      return local > 0 && resting === local && queued === 0;
    };
    const startMs = this.clock.nowMs();
    // Computing the status at every event would take most of a test's time.
    for (let stable = 0; stable < 3; stable = ids.every(isResting) ? stable + 1 : 0) {
      if (this.clock.nowMs() > startMs + 60_000) await this.until(() => false, 0);
      await this.clock.advance(100);
    }
  }

  /** The hosts that lead a group at this instant. */
  leadersOf(name) {
    return this.ids.filter((id) => this.host(id).peek(name)?.replica.election.isLeader());
  }

  electionOf(id, name) {
    return this.host(id).peek(name).replica.election;
  }

  /** Makes a host the leader of a group, or else of the catalogue. */
  async handTo(to, name) {
    const electionOf = (id) => (name === undefined ? this.host(id).election : this.electionOf(id, name));
    const from = name === undefined ? this.ids.find((id) => electionOf(id).isLeader()) : this.leadersOf(name)[0];
    if (from === to) return;
    // The leader must have heard from its successor.
    await this.clock.advance(10);
    await this.settle(electionOf(from).transfer({ to }));
  }

  /** Cuts the link between two hosts, in both directions. */
  cut(one, other) {
    this.network.cut({ from: one, to: other });
    this.network.cut({ from: other, to: one });
  }

  membersOf(name, id = this.leadersOf(name)[0]) {
    const members = this.processes.get(id)?.host.peek(name)?.replica.members.peek() ?? [];
    return members.map((member) => (member.role === 'voter' ? member.id : `${member.id}:${member.role}`)).sort();
  }

  /** Reads a key through a host. */
  get(id, name, key) {
    return this.settle(
      this.host(id)
        .open(name, { create: false })
        .then((map) => map.get(key)),
    );
  }
}

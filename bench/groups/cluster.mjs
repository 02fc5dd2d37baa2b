import { mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { NatsServer } from '../../scripts/harness/nats-server.mjs';
import { freePort } from '../../scripts/harness/ports.mjs';
import { Trio } from '../replica/trio.mjs';

const POLL_MS = 50;
const HEALTH_LIMIT_MS = 2_000;
const TRANSFERS_AT_ONCE = 64;

/** A system has not reached a state within its time limit. For a peer, that is a result and no failure. */
export class NotSettled extends Error {}

export const sum = (numbers) => numbers.reduce((total, number) => total + number, 0);
export const range = (first, last) => Array.from({ length: last - first + 1 }, (_, index) => first + index);

/**
 * Three processes of one system, with the groups 1 to `size`, and a nats-server of their own if they need one. The orders:
 *
 * - `start { first, last }` starts those groups.
 * - `status`: `{ leading, led, deposed }`, which are the groups that it leads, the number of those whose leader it knows, and
 *   the number of leaderships that it has lost.
 * - `load { groups, outstanding, ms }`: the commits a second, with proposals to the groups in rotation.
 * - `latencies { group, cold, outstanding, ms }`: `{ medianMs, coldMs }`, the median under load in `group`, and the latency
 *   of each proposal that went to one of `cold` meanwhile, 10 ms apart.
 * - `commit { groups }`: the wall-clock time at which each has committed a command.
 * - `transfer { groups, to }` tries to hand them to the process at that place.
 * - `memory`: `{ heap, rss }` in bytes, after a garbage collection.
 * - Ours also take `reads { groups, count }`, which returns the nanoseconds of one, `startProfile` and `saveProfile { file }`.
 *   A host answers `health` with its `status()`. `write { groups, count }` commits that many commands in each, one by one.
 */
export class GroupCluster {
  size = 0;
  #system;
  #trio;
  #server;
  #monitorPort;

  /**
   * @param system `{ name, command, config, limitMs }`, and for ours `natsPath`. With `profiles`, a folder, {@link profiled}
   *   writes there. With `pauses`, the processes are stopped during {@link paused}.
   */
  static async during(system, measure) {
    const cluster = new GroupCluster(system);
    try {
      if (system.natsPath !== undefined) {
        cluster.#monitorPort = await freePort();
        const args = ['--http_port', String(cluster.#monitorPort)];
        cluster.#server = await NatsServer.start({ program: system.natsPath, args });
      }
      return await Trio.during(system.command, { ...system.config, natsUrl: cluster.#server?.url }, (trio) => {
        cluster.#trio = trio;
        return measure(cluster);
      });
    } finally {
      await cluster.#server?.kill();
    }
  }

  constructor(system) {
    this.#system = system;
  }

  get name() {
    return this.#system.name;
  }

  /** The processes that have not been killed. */
  get members() {
    return this.#trio.processes.filter(({ isKilled }) => !isKilled);
  }

  askAll(order) {
    return Promise.all(this.members.map(({ ask }) => ask(order)));
  }

  /** Adds groups up to `size`. Returns the milliseconds until all have settled. */
  async grow(size) {
    const [first, begunMs] = [this.size + 1, performance.now()];
    this.size = Math.max(this.size, size);
    await this.limited(`start ${size} groups`, this.askAll({ kind: 'start', first, last: size }));
    await this.settle();
    return performance.now() - begunMs;
  }

  /** Kills all processes and starts them again. Returns the milliseconds from their start until all groups have settled. */
  async restart() {
    await this.#trio.startAgain();
    const begunMs = performance.now();
    // A host finds its groups on the disk. The others have to be told.
    if (this.#system.config.system !== 'host') {
      await this.limited(`restart ${this.size} groups`, this.askAll({ kind: 'start', first: 1, last: this.size }));
    }
    await this.settle();
    return performance.now() - begunMs;
  }

  /** Waits until every group has a leader that all processes know. Returns the status of each process. */
  settle() {
    const isSettled = (all) => this.#allLed(all) && all.every(({ led }) => led === this.size);
    return this.#until(`find leaders for ${this.size} groups`, isSettled);
  }

  /** Waits until every group has a leader among the live processes. */
  untilAllLed() {
    return this.#until(`elect leaders for ${this.size} groups`, (all) => this.#allLed(all));
  }

  /** Transfers each leadership to the process at `placeOf(group)`, unless that is undefined. */
  async arrange(placeOf) {
    await this.#until('transfer its leaderships', async (all) => {
      const orders = this.members.flatMap(({ ask }, place) =>
        [0, 1, 2].flatMap((to) => {
          const groups = all[place].leading.filter((group) => to !== place && placeOf(group) === to);
          const order = { kind: 'transfer', groups: groups.slice(0, TRANSFERS_AT_ONCE), to };
          return groups.length === 0 ? [] : [ask(order)];
        }),
      );
      await Promise.all(orders);
      return orders.length === 0 && this.#allLed(all);
    });
  }

  /** Keeps `outstanding` proposals in flight over the groups 1 to `count`, each at its leader. Returns the commits a second. */
  async load({ count, outstanding, ms }) {
    const shares = (await this.settle()).map(({ leading }) => leading.filter((group) => group <= count));
    const upTo = (place) => Math.round((outstanding * sum(shares.slice(0, place).map(({ length }) => length))) / count);
    const loads = this.members.map(({ ask }, place) =>
      ask({ kind: 'load', groups: shares[place], outstanding: upTo(place + 1) - upTo(place), ms }),
    );
    return sum(await this.limited(`commit in ${count} groups`, Promise.all(loads)));
  }

  /** Returns the process that leads `group`, and all groups that it leads. */
  async leaderOf(group) {
    const all = await this.settle();
    const place = all.findIndex(({ leading }) => leading.includes(group));
    return { leader: this.members[place], leading: all[place].leading };
  }

  kill(member) {
    member.isKilled = true;
    member.child.signal('SIGKILL');
  }

  /** The CPU time of the live processes and the nats-server so far, and what the server has received. */
  async usage() {
    const pids = [...this.members.map(({ child }) => child.pid), ...(this.#server ? [this.#server.pid] : [])];
    const response = this.#server && (await fetch(`http://127.0.0.1:${this.#monitorPort}/varz`));
    const { in_msgs: messages, in_bytes: bytes } = (await response?.json()) ?? {};
    return { cpuMs: sum(pids.map(cpuMsOf)), messages, bytes, atMs: performance.now() };
  }

  /** Keeps a system whose idle groups need much CPU from slowing another one's turn. */
  async paused(measure) {
    const signal = (name) => {
      if (this.#system.pauses) for (const { child } of this.members) child.signal(name);
    };
    signal('SIGSTOP');
    try {
      return await measure();
    } finally {
      signal('SIGCONT');
    }
  }

  /** Records a CPU profile of each process during `measure`, if the run asks for profiles. */
  async profiled(label, measure) {
    const { profiles } = this.#system;
    if (profiles === undefined) return await measure();
    mkdirSync(profiles, { recursive: true });
    await this.askAll({ kind: 'startProfile' });
    const result = await measure();
    const fileOf = (member) => join(profiles, `${label}-${this.#trio.processes.indexOf(member)}.cpuprofile`);
    await Promise.all(this.members.map((member) => member.ask({ kind: 'saveProfile', file: fileOf(member) })));
    return result;
  }

  /** @throws NotSettled if `promise` takes longer than the system's time limit. */
  async limited(what, promise) {
    const { name, limitMs, config } = this.#system;
    let timer;
    const late = new Promise((_, reject) => {
      timer = setTimeout(() => reject(new NotSettled(`${name} did not ${what} within ${limitMs / 1_000} s`)), limitMs);
    });
    try {
      return await Promise.race([promise, late]);
    } catch (error) {
      if (error instanceof NotSettled && config.system === 'host') {
        const health = await Promise.race([this.askAll({ kind: 'health' }), sleep(HEALTH_LIMIT_MS, 'no answer')]);
        error.message += `. The status of the hosts: ${JSON.stringify(health)}`;
      }
      throw error;
    } finally {
      clearTimeout(timer);
    }
  }

  #allLed(all) {
    return new Set(all.flatMap(({ leading }) => leading)).size === this.size;
  }

  async #until(what, isDone) {
    let isWaiting = true;
    const poll = async () => {
      for (; isWaiting; await sleep(POLL_MS)) {
        const all = await this.askAll({ kind: 'status' });
        if (await isDone(all)) return all;
      }
    };
    return await this.limited(what, poll()).finally(() => {
      isWaiting = false;
    });
  }
}

/** Reads the scheduler's nanoseconds, since the 10 ms ticks of /proc/PID/stat are too coarse for an idle process. */
function cpuMsOf(pid) {
  if (process.platform !== 'linux') return Number.NaN;
  const nsOf = (task) => Number.parseInt(readFileSync(`/proc/${pid}/task/${task}/schedstat`, 'utf8'), 10);
  return sum(readdirSync(`/proc/${pid}/task`).map(nsOf)) / 1e6;
}

import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { range, sum } from '../groups/cluster.mjs';
import { Cluster, eventually } from '../membership/clusters.mjs';
import { KvStore } from '../membership/load.mjs';

const PROGRAM = fileURLToPath(new URL('host.mjs', import.meta.url));
const ZONES = ['east', 'north', 'west'];
const POLL_MS = 250;
/** Balancing is paced under load, and the growth from 3 hosts to 6 moves half of all copies. */
const LIMIT_MS = 1_800_000;
const REQUESTS_AT_ONCE = 16;

export const gapOf = (numbers) => Math.max(...numbers) - Math.min(...numbers);

/** Processes of host.mjs, which are assigned to three zones in turn. */
export class PlacedCluster extends Cluster {
  store = new KvStore();
  #config;

  /** @param config `{ name, library, natsUrl, groups, options }`, where `options` are passed to each host. */
  constructor(config) {
    super();
    this.#config = config;
  }

  /** Starts the first hosts, and creates all groups. */
  async found(size) {
    await this.growTo(size);
    await this.forEach(range(1, this.#config.groups), (port, group) => this.store.put(port, `first${group}`, 'x'));
    await this.untilBalanced();
  }

  /** Writes the same keys to every group. Each figure is the highest of any host. */
  async measureCapacity({ groups, keys, valueBytes, restMs }) {
    const before = await this.askAll('writtenBytes');
    await this.forEach(range(1, groups * keys), (port, at) =>
      this.store.put(port, `state${at}`, 'x'.repeat(valueBytes)),
    );
    // Idle groups drop their caches.
    await sleep(restMs);
    return {
      copies: Math.max(...(await this.askAll('status')).map(({ local }) => local)),
      writtenMb: Math.max(...(await this.askAll('writtenBytes')).map((bytes, at) => bytes - before[at])) / 1e6,
      heapMb: Math.max(...(await this.askAll('heapBytes'))) / 1e6,
    };
  }

  /** Starts hosts together until there are `size`. The first ones found the cluster. */
  async growTo(size) {
    const added = [];
    for (let at = this.members.size; at < size; at++) {
      added.push({ ...(await this.newMember(`h${at}`)), zone: ZONES[at % ZONES.length] });
    }
    const voters = this.members.size === 0 ? added.map(({ id }) => id) : undefined;
    await Promise.all(added.map((member) => this.start(member, voters)));
  }

  async start(member, voters) {
    const { id, zone, directory, port } = member;
    const { name, options, ...config } = this.#config;
    const own = { ...options, id, zone, directory, cluster: { name, voters }, join: voters === undefined };
    const args = ['--expose-gc', PROGRAM, JSON.stringify({ ...config, port, options: own })];
    this.members.set(id, member);
    this.spawn(member, process.execPath, args, { stderr: 'inherit' });
    await eventually(() => this.ask(port, 'status'));
  }

  async ask(port, order, parameters = {}) {
    return JSON.parse(await this.store.send('POST', port, `/${order}`, JSON.stringify(parameters), LIMIT_MS));
  }

  askAll(order) {
    return Promise.all(this.portsWithout().map((port) => this.ask(port, order)));
  }

  /** Makes a request for each item, through all hosts in turn. */
  async forEach(items, request) {
    const [ports, entries] = [this.portsWithout(), items.entries()];
    const work = async () => {
      for (const [at, item] of entries) await request(ports[at % ports.length], item);
    };
    await Promise.all(Array.from({ length: REQUESTS_AT_ONCE }, work));
  }

  /** Waits until the running hosts have three healthy copies of every group, and meet a further condition. Returns their status. */
  async untilReplicated(condition = () => true) {
    for (const endMs = performance.now() + LIMIT_MS; ; await sleep(POLL_MS)) {
      const all = await this.askAll('status');
      const isHealthy = all.every(({ moving, unhealthy }) => !moving && unhealthy.length === 0);
      if (isHealthy && sum(all.map(({ local }) => local)) === 3 * this.#config.groups && condition(all)) return all;
      if (performance.now() > endMs) throw new Error(`the hosts have not settled: ${JSON.stringify(all)}`);
    }
  }

  /** Also waits until the hosts of each zone have equally many copies, and all hosts equally many leaderships. */
  untilBalanced() {
    const copiesIn = (all, zone) => all.filter((_, at) => at % ZONES.length === zone).map(({ local }) => local);
    return this.untilReplicated(
      (all) =>
        gapOf(all.map(({ leading }) => leading)) <= 1 && ZONES.every((_, zone) => gapOf(copiesIn(all, zone)) <= 1),
    );
  }
}

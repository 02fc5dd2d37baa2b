// The systems of the benchmark `kv`: three servers each, with their defaults.
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { NatsServer } from '../../scripts/harness/nats-server.mjs';
import { builtEtcd } from '../go/build.mjs';
import { Cluster, EtcdStore, eventually, urlOf } from '../membership/clusters.mjs';
import { KvStore } from '../membership/load.mjs';

const IDS = ['a', 'b', 'c'];
/** The unit of the times in /proc/PID/stat. */
const TICK_MS = 10;

export class Servers extends Cluster {
  /** What the client speaks. */
  protocol = 'http';
  operations = ['writes', 'reads'];
  store = new KvStore();

  async start() {
    await this.launch();
    await this.untilWritable();
  }

  async launch() {
    for (const id of IDS) this.members.set(id, await this.newMember(id));
    for (const member of this.members.values()) this.spawn(member, ...this.commandOf(member));
  }

  /** Resolves when every server accepts writes. */
  async untilWritable() {
    for (const port of this.portsWithout()) await eventually(() => this.store.put(port, 'up', 'up').then(() => true));
  }

  get pids() {
    return [...this.members.values()].map(({ child }) => child.pid);
  }

  /** The highest term of any member. Like `leadingMember`, it needs the `statuses()` of a system that has elections. */
  async term() {
    return Math.max(...(await eventually(() => this.statuses())).map(({ term }) => term));
  }

  leadingMember() {
    return eventually(async () => this.members.get((await this.statuses()).find(({ isLeader }) => isLeader)?.id));
  }

  /** NaN outside Linux. */
  residentBytes({ child }) {
    if (process.platform !== 'linux') return Number.NaN;
    return 1_024 * Number(/VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${child.pid}/status`, 'utf8'))[1]);
  }

  /** The processor time of all its processes so far; NaN outside Linux. */
  cpuTime() {
    if (process.platform !== 'linux') return { userMs: Number.NaN, kernelMs: Number.NaN };
    const total = { userMs: 0, kernelMs: 0 };
    for (const pid of this.pids) {
      const [user, kernel] = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1].split(' ').slice(11, 13);
      total.userMs += Number(user) * TICK_MS;
      total.kernelMs += Number(kernel) * TICK_MS;
    }
    return total;
  }
}

export class KvOverHttp extends Servers {
  #main;

  /** @param main the path of the `graft` command. */
  constructor(main) {
    super();
    this.#main = main;
  }

  commandOf({ id, port, directory }) {
    const node = ['--cluster', 'bench', '--voters', IDS.join(), '--id', id, '--dir', directory];
    const more = ['--serve', String(port), '--initial-cluster-state', 'new'];
    return [process.execPath, [this.#main, 'kv', ...node, ...more, ...this.transportFlags]];
  }

  get transportFlags() {
    return ['--peers', this.peers];
  }

  async statuses() {
    const args = [this.#main, 'status', '--cluster', 'bench', '--json', ...this.transportFlags];
    // The exit code of a degraded cluster is not 0.
    const { stdout } = await promisify(execFile)(process.execPath, args).catch((error) => error);
    const { nodes } = JSON.parse(stdout);
    if (nodes.length < IDS.length) throw new Error('a node has not answered');
    return nodes.map(({ id, term, state }) => ({ id, term, isLeader: state === 'LEADER' }));
  }
}

export class KvOverNats extends KvOverHttp {
  #nats;

  async launch() {
    this.#nats = await NatsServer.start();
    await super.launch();
  }

  get transportFlags() {
    return ['--server', this.#nats.url];
  }

  get pids() {
    return [...super.pids, this.#nats.pid];
  }

  async close() {
    await super.close();
    await this.#nats?.kill();
  }
}

export class Etcd extends Servers {
  protocol = 'etcd';
  store = new EtcdStore();

  commandOf({ id, port, peerPort, directory }) {
    const args = [
      ...['--name', id, '--data-dir', directory, '--initial-cluster', this.peers],
      ...['--listen-peer-urls', urlOf(peerPort), '--initial-advertise-peer-urls', urlOf(peerPort)],
      ...['--listen-client-urls', urlOf(port), '--advertise-client-urls', urlOf(port)],
    ];
    return [builtEtcd().binaries.etcd, args];
  }

  statuses() {
    const statusOf = async ({ id, port }) => {
      const { header, leader, raftTerm } = await this.store.call(port, 'maintenance/status');
      return { id, term: Number(raftTerm), isLeader: leader === header.member_id };
    };
    return Promise.all([...this.members.values()].map(statusOf));
  }
}

export class FloorServers extends Servers {
  operations = ['writes'];
  #config;

  constructor({ tiny }) {
    super();
    this.#config = { ids: IDS, fileBytes: (tiny ? 1 : 64) * 1_048_576 };
  }

  commandOf({ id, port, directory }) {
    const peerPorts = [...this.members.values()].map(({ peerPort }) => peerPort);
    const config = { ...this.#config, place: IDS.indexOf(id), directory, port, peerPorts };
    return [process.execPath, [fileURLToPath(new URL('floor-server.mjs', import.meta.url)), JSON.stringify(config)]];
  }
}

export class BareServers extends Servers {
  commandOf({ port }) {
    return [process.execPath, [fileURLToPath(new URL('bare-server.mjs', import.meta.url)), String(port)]];
  }
}

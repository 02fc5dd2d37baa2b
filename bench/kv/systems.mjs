// The systems of the benchmark `kv`: three servers each, with their defaults.
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { NatsServer } from '../../scripts/demo/nats-server.mjs';
import { ensureNatsServer } from '../../scripts/ensure-nats-server.mjs';
import { builtEtcd } from '../go/build.mjs';
import { Cluster, EtcdStore, eventually, urlOf } from '../membership/clusters.mjs';
import { KvStore } from '../membership/load.mjs';

const IDS = ['a', 'b', 'c'];
/** The unit of the times in /proc/PID/stat. */
const TICK_MS = 10;

class Servers extends Cluster {
  /** What the client speaks. */
  protocol = 'http';
  store = new KvStore();

  /** Resolves when every server accepts writes. */
  async start() {
    for (const id of IDS) this.members.set(id, await this.newMember(id));
    for (const member of this.members.values()) this.spawn(member, ...this.commandOf(member));
    for (const port of this.portsWithout()) await eventually(() => this.store.put(port, 'up', 'up').then(() => true));
  }

  get pids() {
    return [...this.members.values()].map(({ child }) => child.pid);
  }

  /** The processor time of all its processes so far; NaN outside Linux. */
  cpuMs() {
    if (process.platform !== 'linux') return Number.NaN;
    return this.pids.reduce((sum, pid) => {
      const [user, system] = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1].split(' ').slice(11, 13);
      return sum + (Number(user) + Number(system)) * TICK_MS;
    }, 0);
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
    return [process.execPath, [this.#main, 'kv', ...node, '--serve', String(port), ...this.transportFlags]];
  }

  get transportFlags() {
    return ['--peers', this.peers];
  }
}

export class KvOverNats extends KvOverHttp {
  #nats;

  async start() {
    this.#nats = new NatsServer((await ensureNatsServer()).path);
    await this.#nats.start();
    await super.start();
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
}

export class BareServers extends Servers {
  commandOf({ port }) {
    return [process.execPath, [fileURLToPath(new URL('bare-server.mjs', import.meta.url)), String(port)]];
  }
}

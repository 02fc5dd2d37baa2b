// The cases `node` and `kill` of the benchmark `kv`: what one Node.js process gets from this library, and from etcd through etcd3.
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { Subprocess } from '../../scripts/harness/subprocess.mjs';
import { ensureNpmPackage } from '../../scripts/install/install-npm-package.mjs';
import { builtEtcd } from '../go/build.mjs';
import { eventually, reasonAgainstEtcd, urlOf } from '../membership/clusters.mjs';
import { inTurns, median } from '../statistics.mjs';
import { inOtherBuild, measureRates, rateRows } from './rates.mjs';
import { Etcd, KvOverHttp, Servers } from './systems.mjs';

const ETCD3_VERSION = '1.1.2';
const SERVICE = fileURLToPath(new URL('node-service.mjs', import.meta.url));
const TAKES_ORDERS = { messages: 'json-lines', stderr: 'inherit' };
/** The least ratio of `KvClient`'s rate to that of etcd3, by the number of outstanding calls. */
const CLIENT_AIMS = { 16: 2, 256: 4 };
const DIRECT = 'KvClient, direct';

const KILLS = { full: { runs: 3, ms: 8_000, killAtMs: 2_000 }, tiny: { runs: 1, ms: 300, killAtMs: 100 } };

const kvClient = (folder, options) =>
  new ClientService(new KvOverHttp(join(folder, 'cli/main.js')), { kind: 'KvClient', folder, ...options });

async function findEtcd3(tiny) {
  const whyNoEtcd = reasonAgainstEtcd(tiny);
  const etcd3 = whyNoEtcd ? undefined : await ensureNpmPackage('etcd3', ETCD3_VERSION);
  const etcdTitle = etcd3 && `${builtEtcd().title} with etcd3 ${ETCD3_VERSION}`;
  const etcdClient = etcd3 && (() => new ClientService(new Etcd(), { kind: 'etcd3', folder: etcd3 }));
  return { etcdClient, etcdTitle, notes: whyNoEtcd ? [`etcd3 is left out: ${whyNoEtcd}`] : [] };
}

/** What 256 writers see when the leader, which `KvClient` uses, is killed. Each run has a new cluster. */
export async function measureKill({ library, beside, tiny, progress }) {
  const { etcdClient, etcdTitle, notes } = await findEtcd3(tiny);
  const { runs, ...times } = KILLS[tiny ? 'tiny' : 'full'];
  const systems = {
    KvClient: () => kvClient(library.folder),
    [DIRECT]: () => kvClient(library.folder, { direct: true }),
    ...(beside && { [inOtherBuild('KvClient')]: () => kvClient(beside) }),
    ...(etcdClient && { etcd: etcdClient }),
  };
  const names = Object.keys(systems);
  progress('killing leaders');
  const results = await inTurns(names, runs, (name) => systems[name]().writeThroughKill(times));
  const row = (name, figure, key, unit, aim) => {
    const medianOf = (system) => median(results[names.indexOf(system)].map((result) => result[key]));
    const reference = etcdClient && { name: etcdTitle, value: medianOf('etcd') };
    return {
      figure: `the leader is killed, ${name}: ${figure}`,
      value: medianOf(name),
      unit,
      samples: runs,
      aim,
      beside: reference,
    };
  };
  const rows = names
    .filter((name) => name !== 'etcd')
    .flatMap((name) => [
      row(name, 'failed calls', 'failed', '', ['KvClient', DIRECT].includes(name) ? { atMost: 0 } : undefined),
      row(name, 'longest call', 'longestMs', 'ms'),
    ]);
  const failures = names.map(
    (name, at) => `failed calls of each run, ${name}: ${results[at].map(({ failed }) => failed).join(', ')}`,
  );
  return { rows, notes: [...notes, ...failures] };
}

export async function measureFromNode({ library, beside, tiny, progress }) {
  const { etcdClient, etcdTitle, notes } = await findEtcd3(tiny);
  const systems = {
    ReplicatedMap: new MapServices(library.folder),
    KvClient: kvClient(library.folder),
    [DIRECT]: kvClient(library.folder, { direct: true }),
    [`${DIRECT}, leader first`]: kvClient(library.folder, { direct: true, usesLeader: true }),
    ...(beside && {
      [inOtherBuild('ReplicatedMap')]: new MapServices(beside),
      [inOtherBuild('KvClient')]: kvClient(beside),
    }),
    ...(etcdClient && { etcd: etcdClient() }),
  };
  const rows = [];
  try {
    for (const system of Object.values(systems)) await system.start();
    const load = (name, order) => systems[name].load(order);
    for (const operation of ['writes', 'reads']) {
      const { levels, notes: added } = await measureRates(Object.keys(systems), load, { operation, tiny, progress });
      notes.push(...added);
      for (const level of levels) {
        const isLoneWrite = operation === 'writes' && level.outstanding === 1;
        const aimOf = (name) => {
          if (name === 'KvClient') return CLIENT_AIMS[level.outstanding];
          return isLoneWrite && name.startsWith(DIRECT) ? 1 : undefined;
        };
        rows.push(...rateRows(level, { etcdTitle, aimOf }));
      }
    }
    return { rows, notes };
  } finally {
    for (const system of Object.values(systems)) await system.close();
  }
}

/** Three servers, and a process with their client. */
class ClientService {
  #servers;
  #config;
  #child;

  constructor(servers, config) {
    this.#servers = servers;
    this.#config = config;
  }

  async start({ usesLeader = this.#config.usesLeader } = {}) {
    await this.#servers.start();
    // KvClient uses the first endpoint. Its rate must not depend on who has won the election.
    const leader = await this.#servers.leadingMember();
    const endpoints = [...this.#servers.portsWithout(leader.id), leader.port].map(urlOf);
    if (usesLeader) endpoints.reverse();
    this.#child = new Subprocess(
      process.execPath,
      [SERVICE, JSON.stringify({ ...this.#config, endpoints })],
      TAKES_ORDERS,
    );
    return leader;
  }

  async writeThroughKill({ ms, killAtMs }) {
    const order = { operation: 'writes', outstanding: 256, keys: 1_000, valueBytes: 256 };
    try {
      const leader = await this.start({ usesLeader: true });
      await this.load({ ...order, ms: killAtMs });
      const kill = sleep(killAtMs).then(() => process.kill(leader.child.pid, 'SIGKILL'));
      return (await Promise.all([this.load({ ...order, ms }), kill]))[0];
    } finally {
      await this.close();
    }
  }

  load(order) {
    return this.#child.ask({ kind: 'load', ...order });
  }

  async close() {
    await this.#child?.stop();
    await this.#servers.close();
  }
}

/** Three processes with a `ReplicatedMap`, of which a follower makes the calls. */
class MapServices extends Servers {
  #folder;

  constructor(folder) {
    super();
    this.#folder = folder;
  }

  commandOf({ id, directory }) {
    const peers = Object.fromEntries([...this.members.values()].map((peer) => [peer.id, urlOf(peer.peerPort)]));
    const config = { kind: 'ReplicatedMap', folder: this.#folder, id, directory, peers };
    return [process.execPath, [SERVICE, JSON.stringify(config)]];
  }

  spawn(member, program, args) {
    super.spawn(member, program, args, TAKES_ORDERS);
  }

  async untilWritable() {
    for (const { child } of this.members.values()) await eventually(() => child.ask({ kind: 'isWritable' }));
  }

  async load(order) {
    const [first, second] = this.members.values();
    const follower = (await first.child.ask({ kind: 'leads' })) ? second : first;
    return await follower.child.ask({ kind: 'load', ...order });
  }
}

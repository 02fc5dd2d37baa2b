// The cases `node`, `kill` and `freeze` of the benchmark `kv`: what one Node.js process gets from this library, and from etcd through etcd3.
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { Subprocess } from '../../scripts/harness/subprocess.mjs';
import { ensureNpmPackage } from '../../scripts/install/install-npm-package.mjs';
import { builtEtcd } from '../go/build.mjs';
import { eventually, reasonAgainstEtcd, urlOf } from '../membership/clusters.mjs';
import { inTurns, median } from '../statistics.mjs';
import { EtcdOverTls, KvOverHttps } from './https-systems.mjs';
import { BRIEF, inOtherBuild, measureRates, rateRows } from './rates.mjs';
import { Etcd, KvOverHttp, Servers } from './systems.mjs';

const ETCD3_VERSION = '1.1.2';
const SERVICE = fileURLToPath(new URL('node-service.mjs', import.meta.url));
const TAKES_ORDERS = { messages: 'json-lines', stderr: 'inherit' };
/** The least ratio of `KvClient`'s rate to that of etcd3, by the number of outstanding calls. */
const CLIENT_AIMS = { writes: { 1: 1.2, 16: 4, 256: 5 }, reads: { 1: 2.5, 16: 7, 256: 14 } };

/** Each differs from the case `node` in one respect. `client` configures the process that makes the calls. */
export const NODE_VARIANTS = {
  'node-https': { label: 'HTTPS', isSecure: true, client: { origin: 'https://localhost' } },
  'node-names': { label: 'host names', client: { origin: 'http://localhost' } },
  'node-small': { label: 'values of 10 bytes', valueBytes: 10 },
  'node-large': { label: 'values of 64 KiB', valueBytes: 64 * 1_024 },
  'node-fetch': { label: 'direct: false', client: { direct: false } },
};

/** etcd3 has no timeout by default, so its calls to a frozen node would never end. */
export const LEADER_FAULTS = {
  kill: { title: 'the leader is killed', signal: 'SIGKILL', hasEtcd: true },
  freeze: { title: 'the leader is frozen', signal: 'SIGSTOP', hasEtcd: false },
};
/** A run ends only when every call has, however long after `ms` that is. */
const FAULT_RUNS = { full: { runs: 3, ms: 2_000, faultAtMs: 750 }, tiny: { runs: 1, ms: 300, faultAtMs: 100 } };

function kvClient(folder, { isSecure, client } = {}) {
  const servers = new (isSecure ? KvOverHttps : KvOverHttp)(join(folder, 'cli/main.js'));
  return new ClientService(servers, { kind: 'KvClient', folder, ...client });
}

async function findEtcd3(tiny, { isSecure, client } = {}) {
  const whyNoEtcd = reasonAgainstEtcd(tiny);
  const etcd3 = whyNoEtcd ? undefined : await ensureNpmPackage('etcd3', ETCD3_VERSION);
  const etcdTitle = etcd3 && `${builtEtcd().title} with etcd3 ${ETCD3_VERSION}`;
  const etcdClient =
    etcd3 &&
    (() => new ClientService(isSecure ? new EtcdOverTls() : new Etcd(), { kind: 'etcd3', folder: etcd3, ...client }));
  return { etcdClient, etcdTitle, notes: whyNoEtcd ? [`etcd3 is left out: ${whyNoEtcd}`] : [] };
}

/** What 256 writers see when the leader, which `KvClient` uses, fails. Each run has a new cluster. */
export async function measureLeaderFault({ library, beside, tiny, progress }, { title, signal, hasEtcd }) {
  const { etcdClient, etcdTitle, notes = [] } = hasEtcd ? await findEtcd3(tiny) : {};
  const { runs, ...times } = FAULT_RUNS[tiny ? 'tiny' : 'full'];
  const systems = {
    KvClient: () => kvClient(library.folder),
    ...(beside && { [inOtherBuild('KvClient')]: () => kvClient(beside) }),
    ...(etcdClient && { etcd: etcdClient }),
  };
  const names = Object.keys(systems);
  progress(title);
  const results = await inTurns(names, runs, (name) => systems[name]().writeThroughFault(signal, times));
  const row = (name, figure, key, unit, aim) => {
    const medianOf = (system) => median(results[names.indexOf(system)].map((result) => result[key]));
    const reference = etcdClient && { name: etcdTitle, value: medianOf('etcd') };
    return {
      figure: `${title}, ${name}: ${figure}`,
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
      row(name, 'failed calls', 'failed', '', name === 'KvClient' ? { atMost: 0 } : undefined),
      row(name, 'longest call', 'longestMs', 'ms'),
    ]);
  const failures = names.map(
    (name, at) => `${title}: failed calls of each run, ${name}: ${results[at].map(({ failed }) => failed).join(', ')}`,
  );
  return { rows, notes: [...notes, ...failures] };
}

export async function measureFromNode({ library, beside, tiny, progress }, variant) {
  const { etcdClient, etcdTitle, notes } = await findEtcd3(tiny, variant);
  const systems = {
    ...(!variant && { ReplicatedMap: new MapServices(library.folder) }),
    KvClient: kvClient(library.folder, variant),
    ...(beside && !variant && { [inOtherBuild('ReplicatedMap')]: new MapServices(beside) }),
    ...(beside && { [inOtherBuild('KvClient')]: kvClient(beside, variant) }),
    ...(etcdClient && { etcd: etcdClient() }),
  };
  const method = { tiny, progress, ...(variant && { sizes: BRIEF, valueBytes: variant.valueBytes }) };
  const labelled = (text) => (variant ? `${variant.label}: ${text}` : text);
  const rows = [];
  try {
    for (const system of Object.values(systems)) await system.start();
    const load = (name, order) => systems[name].load(order);
    for (const operation of ['writes', 'reads']) {
      const { levels, notes: added } = await measureRates(Object.keys(systems), load, { operation, ...method });
      notes.push(...added.map(labelled));
      for (const level of levels) {
        const aimOf = (name) =>
          name === 'KvClient' && !variant ? CLIENT_AIMS[operation][level.outstanding] : undefined;
        rows.push(...rateRows({ ...level, title: labelled(level.title) }, { etcdTitle, aimOf }));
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

  async start({ usesLeader = false } = {}) {
    await this.#servers.start();
    // KvClient begins with the first endpoint. Its rate must not depend on who has won the election.
    const leader = await this.#servers.leadingMember();
    const { origin = 'http://127.0.0.1' } = this.#config;
    const followers = [...this.#servers.members.values()].filter((member) => member !== leader);
    const endpoints = [...followers, leader].map(({ port, tlsPort = port }) => `${origin}:${tlsPort}`);
    if (usesLeader) endpoints.reverse();
    this.#child = new Subprocess(
      process.execPath,
      [SERVICE, JSON.stringify({ ...this.#config, endpoints, caFile: this.#servers.certificate?.cert })],
      TAKES_ORDERS,
    );
    await eventually(() => this.#child.ask({ kind: 'isWritable' }));
    return leader;
  }

  async writeThroughFault(signal, { ms, faultAtMs }) {
    const order = { operation: 'writes', outstanding: 256, keys: 1_000, valueBytes: 256 };
    try {
      const { child } = await this.start({ usesLeader: true });
      await this.load({ ...order, ms: faultAtMs });
      const fault = sleep(faultAtMs).then(() => child.signal(signal));
      const [result] = await Promise.all([this.load({ ...order, ms }), fault]).finally(() => child.signal('SIGKILL'));
      return result;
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

// Clusters of `graft kv` and of etcd on this machine, operated as their manuals say, behind the same methods.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePort } from '../../scripts/free-port.mjs';
import { HttpClient, KvStore } from './load.mjs';

const POLL_MS = 20;
const TIMEOUT_MS = 60_000;

/** Calls `attempt` until it resolves with something truthy. */
export async function eventually(attempt) {
  const endMs = performance.now() + TIMEOUT_MS;
  for (;;) {
    let cause;
    const result = await attempt().catch((error) => {
      cause = error;
    });
    if (result) return result;
    if (performance.now() > endMs) throw new Error(`timed out: ${attempt}`, { cause });
    await sleep(POLL_MS);
  }
}

export const urlOf = (port) => `http://127.0.0.1:${port}`;

export class Cluster {
  /** The running voters, by id. */
  members = new Map();
  /** The commands that an operator has had to give. Repeating one that was refused does not count. */
  commands = 0;
  #folder = mkdtempSync(join(tmpdir(), 'graft-bench-'));
  #children = [];

  async newMember(id) {
    return { id, port: await freePort(), peerPort: await freePort(), directory: join(this.#folder, id) };
  }

  spawn(member, program, args, stdio = 'ignore') {
    member.child = spawn(program, args, { stdio });
    member.startedMs = performance.now();
    this.#children.push(member.child);
  }

  /** The client ports of the members that stay. */
  portsWithout(...ids) {
    return [...this.members.values()].filter(({ id }) => !ids.includes(id)).map(({ port }) => port);
  }

  async kill(id) {
    await end(this.members.get(id).child);
  }

  async close() {
    await Promise.all(this.#children.map(end));
    this.store.close();
    rmSync(this.#folder, { recursive: true, force: true });
  }
}

async function end(child) {
  if (child.exitCode === null && child.signalCode === null && child.kill('SIGKILL')) await once(child, 'exit');
}

export class GraftCluster extends Cluster {
  store = new KvStore();
  #library;

  /** @param library `{ main, ClusterClient, HttpInquirer }` of the build under test. */
  constructor(library) {
    super();
    this.#library = library;
  }

  /** Founds the cluster, or joins it. Resolves with the time from the start of the process until it votes. */
  async start(id) {
    const member = await this.newMember(id);
    const others = [...this.members.values()].map(({ peerPort }) => urlOf(peerPort));
    this.spawn(member, process.execPath, [
      ...[this.#library.main, 'kv', '--cluster', 'bench', '--id', id, '--dir', member.directory, '--allow-admin'],
      ...['--serve', String(member.port), '--address', urlOf(member.peerPort)],
      ...(others.length === 0 ? ['--voters', id] : ['--join', others.join()]),
    ]);
    await eventually(async () => (await this.statusOf(member)).replica.counts);
    this.members.set(id, member);
    return performance.now() - member.startedMs;
  }

  leader() {
    return eventually(async () => (await this.statusOf([...this.members.values()][0])).leader);
  }

  async remove(...ids) {
    const { ClusterClient, HttpInquirer } = this.#library;
    const peers = Object.fromEntries([...this.members.values()].map(({ id, peerPort }) => [id, urlOf(peerPort)]));
    const client = new ClusterClient({ cluster: 'bench', inquirer: new HttpInquirer({ peers }) });
    this.commands += 1;
    await client.members.remove(ids).finally(() => client.close());
    for (const id of ids) this.members.delete(id);
  }

  /** A member behind a proxy has a `listenPort`, and is asked there. */
  async statusOf({ peerPort, listenPort = peerPort }) {
    return JSON.parse(await this.store.send('GET', listenPort, '/cluster/status'));
  }
}

const base64 = (text) => Buffer.from(text).toString('base64');

/** etcd's JSON gateway. Calling it for `member add` and `promote` spares etcd the start of etcdctl. */
export class EtcdStore extends HttpClient {
  async call(port, path, body = {}) {
    const text = await this.send('POST', port, `/v3/${path}`, JSON.stringify(body));
    if (text === undefined) throw new Error(`${path}: 404`);
    return JSON.parse(text);
  }

  put(port, key, value) {
    return this.call(port, 'kv/put', { key: base64(key), value: base64(value) });
  }

  async get(port, key) {
    const { kvs } = await this.call(port, 'kv/range', { key: base64(key) });
    return kvs && Buffer.from(kvs[0].value, 'base64').toString();
  }
}

export class EtcdCluster extends Cluster {
  store = new EtcdStore();

  async start(id) {
    const member = await this.newMember(id);
    const [peerUrl, clientUrl] = [urlOf(member.peerPort), urlOf(member.port)];
    const isFirst = this.members.size === 0;
    const added = !isFirst && (await this.#command('add', { peerURLs: [peerUrl], isLearner: true }));
    const all = [...this.members.values(), member].map((each) => `${each.id}=${urlOf(each.peerPort)}`);
    this.spawn(member, 'etcd', [
      ...['--name', id, '--data-dir', member.directory, '--initial-cluster', all.join()],
      ...['--listen-peer-urls', peerUrl, '--initial-advertise-peer-urls', peerUrl],
      ...['--listen-client-urls', clientUrl, '--advertise-client-urls', clientUrl],
      ...['--initial-cluster-state', isFirst ? 'new' : 'existing'],
    ]);
    if (added) await this.#command('promote', { ID: added.member.ID });
    const tookMs = performance.now() - member.startedMs;
    member.etcdId = (
      await eventually(() => this.store.call(member.port, 'kv/range', { key: base64('r0') }))
    ).header.member_id;
    this.members.set(id, member);
    return tookMs;
  }

  leader() {
    return eventually(async () => {
      const { leader } = await this.store.call(this.portsWithout()[0], 'maintenance/status');
      return [...this.members.values()].find(({ etcdId }) => etcdId === leader)?.id;
    });
  }

  async remove(...ids) {
    for (const id of ids) {
      await this.#command('remove', { ID: this.members.get(id).etcdId }, ids);
      this.members.delete(id);
    }
  }

  /** etcd refuses a change until its members have been connected for 5 s, and a promotion until the learner is ready. */
  #command(verb, body, leaving = []) {
    this.commands += 1;
    return eventually(() => this.store.call(this.portsWithout(...leaving)[0], `cluster/member/${verb}`, body));
  }
}

// Clusters of `graft kv` and of etcd on this machine, operated as their manuals say, behind the same methods.
import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { freePort } from '../../scripts/harness/ports.mjs';
import { NO_OUTPUT, Subprocess } from '../../scripts/harness/subprocess.mjs';
import { builtEtcd } from '../go/build.mjs';
import { HttpClient, KvStore } from './load.mjs';

const POLL_MS = 20;
const TIMEOUT_MS = 60_000;
const VALUE_BYTES = 100_000;
const FOUNDERS = ['a', 'b', 'c'];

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

/** Why etcd is left out of a run; undefined if it takes part. */
export function reasonAgainstEtcd(tiny) {
  return tiny ? 'too little is measured to compare' : builtEtcd().why;
}

/** Returns a function that makes a row from one figure of our run, beside that of etcd's if there was one. */
export function rowsBeside(ours, etcd) {
  return (figure, key, unit, atMost) => ({
    ...{ figure, value: ours[key], unit },
    ...(atMost !== undefined && { aim: { atMost } }),
    ...(etcd !== undefined && { beside: { name: builtEtcd().title, value: etcd[key] } }),
  });
}

/** Runs a command to its end, and resolves with what it has printed. */
async function run(program, args) {
  return (await promisify(execFile)(program, args, { env: { PATH: process.env.PATH } })).stdout;
}

export class Cluster {
  /** The running voters, by id. */
  members = new Map();
  /** The commands that an operator has had to give. Repeating one that was refused does not count. */
  commands = 0;
  #folder = mkdtempSync(join(tmpdir(), 'graft-bench-'));
  #children = [];
  backupFile = join(this.#folder, 'backup');

  async newMember(id) {
    return { id, port: await freePort(), peerPort: await freePort(), directory: join(this.#folder, id) };
  }

  spawn(member, program, args, options = {}) {
    member.child = new Subprocess(program, args, { ...NO_OUTPUT, ...options });
    member.startedMs = performance.now();
    this.#children.push(member.child);
  }

  /** The client ports of the members that stay. */
  portsWithout(...ids) {
    return [...this.members.values()].filter(({ id }) => !ids.includes(id)).map(({ port }) => port);
  }

  /** The members with their peer addresses, as both `--peers` and `--initial-cluster` take them. */
  get peers() {
    return [...this.members.values()].map(({ id, peerPort }) => `${id}=${urlOf(peerPort)}`).join();
  }

  /** Founds a cluster of three voters, which start together. */
  async found() {
    for (const id of FOUNDERS) this.members.set(id, await this.newMember(id));
    await this.startAll();
  }

  /** Starts all members, and resolves when each of them votes and has committed a write. */
  async startAll() {
    for (const member of this.members.values()) this.spawnFounder(member);
    await this.untilAllCommit();
  }

  async untilAllCommit() {
    for (const member of this.members.values()) {
      await eventually(async () => (await this.isVoter(member)) && (await this.put(member, 'probe')));
    }
  }

  /** Writes `count` values of 100 kB that cannot be compressed. */
  async fill(count) {
    const [port] = this.portsWithout();
    await eventually(() => this.store.put(port, 'probe', 'x'));
    let next = 0;
    const value = () => randomBytes((VALUE_BYTES * 3) / 4).toString('base64');
    const writer = async () => {
      while (next < count) await this.store.put(port, `state-${next++}`, value());
    };
    await Promise.all(Array.from({ length: 4 }, writer));
  }

  /** Kills all members, and gives them empty directories. */
  async loseAll() {
    for (const member of this.members.values()) {
      await this.kill(member.id);
      member.directory += '-new';
    }
  }

  async kill(id) {
    await this.members.get(id).child.stop();
  }

  async close() {
    await Promise.all(this.#children.map((child) => child.stop()));
    this.store.close();
    rmSync(this.#folder, { recursive: true, force: true });
  }
}

export class GraftCluster extends Cluster {
  store = new KvStore();
  #library;

  /** @param library `{ main, ClusterClient, HttpInquirer }` of the build under test. Only `remove` needs the last two. */
  constructor(library) {
    super();
    this.#library = library;
  }

  /** Founds the cluster, or joins it. Resolves with the time from the start of the process until it votes. */
  async start(id) {
    const member = await this.newMember(id);
    const others = [...this.members.values()].map(({ peerPort }) => urlOf(peerPort));
    const founding = others.length === 0 ? ['--voters', id] : ['--join', others.join()];
    this.#spawn(member, ['--address', urlOf(member.peerPort), ...founding]);
    await eventually(() => this.isVoter(member));
    this.members.set(id, member);
    return performance.now() - member.startedMs;
  }

  spawnFounder(member) {
    this.#spawn(member, ['--voters', FOUNDERS.join(), '--peers', this.peers]);
  }

  async isVoter(member) {
    return (await this.statusOf(member)).replica.counts;
  }

  /** Resolves with the version of the write, and the term after it. */
  async put(member, key) {
    const { version } = JSON.parse(await this.store.put(member.port, key, 'x'));
    return { version, term: (await this.statusOf(member)).term };
  }

  leader() {
    return eventually(async () => (await this.statusOf([...this.members.values()][0])).leader);
  }

  save() {
    return this.#graft('snapshot', 'save', this.backupFile, '--peers', this.peers);
  }

  /** Restores on one member. The others join it when they start. */
  restore() {
    const [{ id, directory }] = this.members.values();
    return this.#graft('snapshot', 'restore', this.backupFile, '--id', id, '--dir', directory);
  }

  async remove(...ids) {
    const { ClusterClient, HttpInquirer } = this.#library;
    const peers = Object.fromEntries([...this.members.values()].map(({ id, peerPort }) => [id, urlOf(peerPort)]));
    const client = new ClusterClient({ cluster: 'bench', inquirer: new HttpInquirer({ peers }) });
    this.commands += 1;
    await client.members.remove(ids).finally(() => client.close());
    for (const id of ids) this.members.delete(id);
  }

  #spawn(member, flags) {
    const { main } = this.#library;
    this.spawn(member, process.execPath, [
      ...[main, 'kv', '--cluster', 'bench', '--id', member.id, '--dir', member.directory],
      ...['--serve', String(member.port), ...flags, '--allow-admin', '--initial-cluster-state', 'new'],
    ]);
  }

  #graft(...args) {
    const { main } = this.#library;
    return run(process.execPath, [main, ...args, '--cluster', 'bench']);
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

function memberFlags({ id, directory, peerPort }, peers) {
  const cluster = ['--initial-cluster', peers, '--initial-advertise-peer-urls', urlOf(peerPort)];
  return ['--name', id, '--data-dir', directory, ...cluster];
}

export class EtcdCluster extends Cluster {
  store = new EtcdStore();
  #binaries = builtEtcd().binaries;

  async start(id) {
    const member = await this.newMember(id);
    const isFirst = this.members.size === 0;
    const added = !isFirst && (await this.#command('add', { peerURLs: [urlOf(member.peerPort)], isLearner: true }));
    const peers = [this.peers, `${id}=${urlOf(member.peerPort)}`].filter(Boolean).join();
    this.#spawn(member, peers, isFirst ? 'new' : 'existing');
    if (added) await this.#command('promote', { ID: added.member.ID });
    const tookMs = performance.now() - member.startedMs;
    member.etcdId = (
      await eventually(() => this.store.call(member.port, 'kv/range', { key: base64('r0') }))
    ).header.member_id;
    this.members.set(id, member);
    return tookMs;
  }

  spawnFounder(member) {
    this.#spawn(member, this.peers, 'new');
  }

  /** All founders vote from the start. */
  isVoter() {
    return true;
  }

  async put({ port }, key) {
    const { header } = await this.store.put(port, key, 'x');
    return { version: Number(header.revision), term: Number(header.raft_term) };
  }

  save() {
    const endpoint = urlOf(this.portsWithout()[0]);
    return run(this.#binaries.etcdctl, ['--endpoints', endpoint, 'snapshot', 'save', this.backupFile]);
  }

  /** etcd restores on every member. */
  restore() {
    const restoreOn = (member) =>
      run(this.#binaries.etcdutl, ['snapshot', 'restore', this.backupFile, ...memberFlags(member, this.peers)]);
    return Promise.all([...this.members.values()].map(restoreOn));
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

  #spawn(member, peers, state) {
    const clientUrl = urlOf(member.port);
    this.spawn(member, this.#binaries.etcd, [
      ...[
        ...memberFlags(member, peers),
        '--initial-cluster-state',
        state,
        '--listen-peer-urls',
        urlOf(member.peerPort),
      ],
      ...['--listen-client-urls', clientUrl, '--advertise-client-urls', clientUrl],
    ]);
  }

  /** etcd refuses a change until its members have been connected for 5 s, and a promotion until the learner is ready. */
  #command(verb, body, leaving = []) {
    this.commands += 1;
    return eventually(() => this.store.call(this.portsWithout(...leaving)[0], `cluster/member/${verb}`, body));
  }
}

import { execFile, spawn, spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { freePort } from '../scripts/free-port.mjs';
import { eventually } from './membership/clusters.mjs';
import { median } from './statistics.mjs';

const IDS = ['a', 'b', 'c'];
const WRITERS = 16;
const VALUE_BYTES = 100_000;
const TIMEOUT_MS = 60_000;

/** Both systems are driven as an operator would: by their commands, with default settings, and over HTTP. */
export const backup = {
  name: 'backup',
  about:
    'graft kv beside etcd, with 100 MB and 16 writers: a backup under load, and a restore until three voters commit',
  async run({ library, tiny, progress }) {
    const hasEtcd = ['etcd', 'etcdctl'].every((program) => spawnSync(program, ['--help']).error === undefined);
    const runs = [];
    for (const System of hasEtcd && !tiny ? [GraftKv, Etcd] : [GraftKv]) {
      progress(System.name);
      const ports = await Promise.all(Array.from({ length: 9 }, () => freePort()));
      const system = new System(ports, library);
      runs.push(await measure(system, tiny).finally(() => system.remove()));
    }
    const [ours, etcd] = runs;
    const row = (figure, key, unit, atMost) => ({
      ...{ figure, value: ours[key], unit },
      ...(etcd !== undefined && { beside: { name: 'etcd', value: etcd[key] } }),
      ...(atMost !== undefined && { aim: { atMost } }),
    });
    const rows = [
      row('a backup under load', 'backupMs', 'ms', etcd?.backupMs),
      row('size of the backup', 'megabytes', 'MB'),
      row('longest pause between commits during backups', 'pauseMs', 'ms'),
      row('elections during backups', 'elections', '', 0),
      row('failed writes during backups', 'failures', '', 0),
      row('a restore until three voters commit', 'restoreMs', 'ms', etcd?.restoreMs),
      row('of term and version, how many fell', 'fallen', '', 0),
    ];
    const why = tiny
      ? 'too little is measured to compare'
      : 'install etcd and etcdctl (apt-get install etcd-server etcd-client)';
    return { rows, notes: etcd === undefined ? [`etcd is left out: ${why}`] : [] };
  },
};

async function measure(system, tiny) {
  system.start();
  await system.untilAllCommit();
  const keys = Array.from({ length: tiny ? 2 : 1_000 }, (_, at) => `large/${at}`);
  const fill = async () => {
    for (let key = keys.pop(); key !== undefined; key = keys.pop()) {
      const value = randomBytes((VALUE_BYTES * 3) / 4).toString('base64');
      await eventually(() => system.put(0, key, value));
    }
  };
  await Promise.all(Array.from({ length: WRITERS }, fill));
  await system.untilAllCommit();

  const termBefore = await system.term();
  const load = new Load(system);
  const times = [];
  for (let round = 0; round < (tiny ? 1 : 3); round++) {
    await sleep(tiny ? 0 : 1_000);
    times.push(await timed(() => system.save()));
  }
  const { pauseMs, failures } = await load.stop();
  const version = await system.put(0, 'after the backup', 'lost');
  const term = await system.term();
  await system.kill();

  const restoreMs = await timed(async () => {
    await system.restore();
    system.start();
    await system.untilAllCommit();
  });
  const fallen =
    Number((await system.put(0, 'after the restore', 'new')) <= version) + Number((await system.term()) < term);
  const megabytes = statSync(system.file).size / 1e6;
  return { backupMs: median(times), megabytes, pauseMs, failures, elections: term - termBefore, restoreMs, fallen };
}

async function timed(action) {
  const begunMs = performance.now();
  await action();
  return performance.now() - begunMs;
}

/** Writers that each wait for their last write, spread over the members. */
class Load {
  #isStopped = false;
  #failures = 0;
  #pauseMs = 0;
  #lastCommitMs = performance.now();
  #writers;

  constructor(system) {
    this.#writers = Promise.all(Array.from({ length: WRITERS }, (_, writer) => this.#write(system, writer)));
  }

  async stop() {
    this.#isStopped = true;
    await this.#writers;
    return { pauseMs: this.#pauseMs, failures: this.#failures };
  }

  async #write(system, writer) {
    while (!this.#isStopped) {
      try {
        await system.put(writer % IDS.length, `writer/${writer}`, 'x'.repeat(256));
        this.#pauseMs = Math.max(this.#pauseMs, performance.now() - this.#lastCommitMs);
        this.#lastCommitMs = performance.now();
      } catch {
        this.#failures += 1;
        await sleep(10);
      }
    }
  }
}

/** Three members on this machine. After `kill()`, they have new, empty directories. */
class ThreeMembers {
  #scratch = mkdtempSync(join(tmpdir(), 'graft-bench-'));
  #generation = 0;
  #children = [];
  file = join(this.#scratch, 'backup');

  constructor(ports) {
    const urls = ports.map((port) => `http://127.0.0.1:${port}`);
    this.peerUrls = urls.slice(0, 3);
    this.clientUrls = urls.slice(3, 6);
    this.healthUrls = urls.slice(6);
    this.peers = IDS.map((id, at) => `${id}=${this.peerUrls[at]}`).join();
  }

  directory(id) {
    return join(this.#scratch, `${id}-${this.#generation}`);
  }

  spawn(program, args) {
    const child = spawn(program, args, { stdio: 'ignore', env: { PATH: process.env.PATH } });
    this.#children.push({ child, exit: once(child, 'exit') });
  }

  async command(program, args) {
    return (await promisify(execFile)(program, args, { env: { PATH: process.env.PATH } })).stdout;
  }

  async request(url, method, body) {
    const response = await fetch(url, { method, body, signal: AbortSignal.timeout(TIMEOUT_MS) });
    const text = await response.text();
    if (!response.ok) throw new Error(`${url}: ${response.status} ${text}`);
    return text;
  }

  async untilAllCommit() {
    for (const at of IDS.keys()) {
      await eventually(async () => {
        await this.assertVoter(at);
        return await this.put(at, 'probe', 'x');
      });
    }
  }

  async kill() {
    const children = this.#children.splice(0);
    for (const { child } of children) child.kill('SIGKILL');
    await Promise.all(children.map(({ exit }) => exit));
    this.#generation += 1;
  }

  async remove() {
    await this.kill();
    rmSync(this.#scratch, { recursive: true, force: true });
  }
}

class GraftKv extends ThreeMembers {
  #main;

  constructor(ports, library) {
    super(ports);
    this.#main = join(library.folder, 'cli/main.js');
  }

  start() {
    for (const [at, id] of IDS.entries()) {
      const [serve, health] = [this.clientUrls[at], this.healthUrls[at]].map((url) => new URL(url).host);
      this.spawn(process.execPath, [
        ...[this.#main, 'kv', '--cluster', 'bench', '--voters', IDS.join(), '--peers', this.peers, '--allow-admin'],
        ...['--id', id, '--dir', this.directory(id), '--serve', serve, '--http', health],
      ]);
    }
  }

  assertVoter(at) {
    return this.request(`${this.healthUrls[at]}/ready`, 'GET');
  }

  async put(at, key, value) {
    return JSON.parse(await this.request(`${this.clientUrls[at]}/kv/${encodeURIComponent(key)}`, 'PUT', value)).version;
  }

  async term() {
    const status = await this.#graft('status', '--json', '--peers', this.peers).catch(({ stdout }) => stdout);
    return JSON.parse(status).term;
  }

  save() {
    return this.#graft('snapshot', 'save', this.file, '--peers', this.peers);
  }

  restore() {
    return this.#graft('snapshot', 'restore', this.file, '--id', 'a', '--dir', this.directory('a'));
  }

  #graft(...args) {
    return this.command(process.execPath, [this.#main, ...args, '--cluster', 'bench']);
  }
}

class Etcd extends ThreeMembers {
  start() {
    for (const [at, id] of IDS.entries()) {
      const clientUrl = this.clientUrls[at];
      const listening = ['--listen-peer-urls', this.peerUrls[at], '--listen-client-urls', clientUrl];
      this.spawn('etcd', [...this.#memberFlags(id, at), ...listening, '--advertise-client-urls', clientUrl]);
    }
  }

  /** All members vote from the start. */
  assertVoter() {
    return undefined;
  }

  async put(at, key, value) {
    return Number((await this.#put(at, key, value)).revision);
  }

  async term() {
    return Number((await this.#put(0, 'term', '')).raft_term);
  }

  save() {
    return this.command('etcdctl', ['--endpoints', this.clientUrls[0], 'snapshot', 'save', this.file]);
  }

  /** etcd restores on every member. */
  restore() {
    const restoreOn = (id, at) =>
      this.command('etcdctl', ['snapshot', 'restore', this.file, ...this.#memberFlags(id, at)]);
    return Promise.all(IDS.map(restoreOn));
  }

  async #put(at, key, value) {
    const body = JSON.stringify({ key: btoa(key), value: btoa(value) });
    return JSON.parse(await this.request(`${this.clientUrls[at]}/v3/kv/put`, 'POST', body)).header;
  }

  #memberFlags(id, at) {
    const cluster = ['--initial-cluster', this.peers, '--initial-advertise-peer-urls', this.peerUrls[at]];
    return ['--name', id, '--data-dir', this.directory(id), ...cluster];
  }
}

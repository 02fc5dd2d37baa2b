// A user's project with the package installed, the processes that run in it, and what an operator does to them.
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { NatsServer } from '../../scripts/harness/nats-server.mjs';
import { freePort } from '../../scripts/harness/ports.mjs';
import { Subprocess } from '../../scripts/harness/subprocess.mjs';
import { eventually, urlOf } from '../membership/clusters.mjs';
import { Tally } from './tally.mjs';

export const GRAFT = 'node_modules/graft-election/dist/cli/main.js';
const PACKAGES = ['nats', 'undici', '@grpc/grpc-js', 'prom-client', 'protobufjs', 'eventemitter3'];
/** The lines on standard error that are no warnings: those of the commands' logs, and the ordinary events of `graft run`. */
const INFORMATION =
  /"level":"(debug|info)"|"what":"(joined|leader|due|started|terminated|ended|closing|closed)"|runs next at/;
const TIMEOUT_MS = 60_000;
const DISK_SAMPLE_INTERVAL_MS = 1_000;
const SCRAPE_INTERVAL_MS = 500;

export class Deployment {
  tally = new Tally();
  /** Whether the job `report` should run once a second. */
  hasSchedule = false;
  /** @type {Service[]} */
  services = [];
  directory = fs.mkdtempSync(join(tmpdir(), 'graft-routine-'));
  #loops = [];
  #running;
  #startMs;
  #isFinished = false;
  #nats;
  #store;

  /** @param build the folder of a built package. */
  static async create(build, transport) {
    const deployment = new Deployment();
    deployment.transport = transport;
    await deployment.#install(build).catch(async (error) => {
      await deployment.close();
      throw error;
    });
    return deployment;
  }

  async #install(build) {
    // A copy, since the library looks for better-sqlite3 from its real path.
    for (const name of ['dist', 'package.json'])
      fs.cpSync(join(build, name), join(this.directory, 'node_modules/graft-election', name), { recursive: true });
    for (const name of PACKAGES) this.link(name, join(build, 'node_modules', name));
    fs.cpSync(new URL('app', import.meta.url), this.directory, { recursive: true });
    fs.cpSync(new URL('../../examples/kubernetes', import.meta.url), this.directory, { recursive: true });
    this.#nats = await NatsServer.start({ args: ['--jetstream', '--store_dir', join(this.directory, 'nats')] });
    this.#store = await serveScheduleStore();
    this.env = {
      PATH: process.env.PATH,
      HOME: this.directory,
      GRAFT_INITIAL_CLUSTER_STATE: 'new',
      NATS_URL: this.#nats.url,
      STORE_URL: urlOf(this.#store.address().port),
    };
  }

  link(name, folder) {
    const path = join(this.directory, 'node_modules', name);
    fs.mkdirSync(dirname(path), { recursive: true });
    fs.symlinkSync(folder, path);
  }

  /** Changes the copy of an example, as its user would. Fails if the example no longer has a passage. */
  edit(example, replacements) {
    const path = join(this.directory, example);
    let source = fs.readFileSync(path, 'utf8');
    for (const [passage, replacement] of replacements) {
      if (!passage.test(source)) throw new Error(`examples/kubernetes/${example} does not match ${passage}`);
      source = source.replace(passage, replacement);
    }
    fs.writeFileSync(path, source);
  }

  /**
   * Starts a service for each id. The first one is never restarted, so its growth is measured.
   * @param describe returns the `args` and `env` of a service, and the paths at which it serves `metrics` and is `ready`.
   */
  async start(name, ids, describe) {
    const services = [];
    for (const id of ids) {
      const place = { id, port: await freePort(), dataDir: join(this.directory, `${name}-${id}`) };
      fs.mkdirSync(place.dataDir);
      services.push(new Service(this, { name, ...place, isPermanent: id === ids[0], ...(await describe(place)) }));
    }
    this.services.push(...services);
    await Promise.all(services.map((service) => service.start()));
    return services;
  }

  /** Resolves with the exit code of a command, and its output. */
  graft(...args) {
    // An operator's commands would run on another machine.
    const words = ['-n', '19', process.execPath, GRAFT, ...args];
    return promisify(execFile)('nice', words, { cwd: this.directory, env: this.env, timeout: TIMEOUT_MS }).then(
      ({ stdout, stderr }) => ({ code: 0, stdout, stderr }),
      (error) => error,
    );
  }

  /** Runs a command that should succeed. */
  async command(...args) {
    const { code, stdout, stderr } = await this.graft(...args);
    if (code !== 0) this.tally.failure(`graft ${args[0]}`, `exit code ${code}`, stdout + stderr);
    else if (/warning/i.test(stderr)) this.tally.warning(`graft ${args[0]}`, stderr);
  }

  /** A rollout waits for this before it restarts the next process. */
  async untilHealthy(flags) {
    await eventually(async () => {
      const { code, stdout, stderr } = await this.graft('status', ...flags);
      if (code !== 0) throw new Error(stdout + stderr);
      return true;
    });
  }

  /** Repeats `action` for as long as the run is measured. */
  repeat(name, intervalMs, action) {
    const loop = async () => {
      while (!this.#isFinished) {
        await action().catch((error) => this.tally.failure(name, error.code ?? error.cause?.code, error.message));
        await sleep(intervalMs);
      }
    };
    this.#loops.push(loop);
  }

  startMeasuring() {
    this.#startMs = Date.now();
    for (const service of this.services) {
      service.isMeasured = true;
      if (service.isPermanent) this.repeat('a sample', DISK_SAMPLE_INTERVAL_MS, async () => service.sampleDisk());
      if (service.metrics) this.repeat('a scrape', SCRAPE_INTERVAL_MS, () => service.request(service.metrics));
    }
    this.#running = Promise.all(this.#loops.map((loop) => loop()));
  }

  /** A sample forces a garbage collection, which beside a starting process would block the event loop for too long. */
  async sampleProcesses() {
    for (const service of this.services) if (service.isPermanent) await service.sampleProcess();
  }

  async finish() {
    this.#isFinished = true;
    await this.#running;
    // The last runs may not have ended yet.
    const [first, last] = [Math.ceil(this.#startMs / 1_000), Math.floor(Date.now() / 1_000) - 3];
    if (this.hasSchedule) this.tally.expectJobs('report', { first, last });
    return this.tally.summary();
  }

  async close() {
    this.#isFinished = true;
    for (const service of this.services) await service.kill();
    await this.#nats?.stop();
    this.#store?.close().closeAllConnections();
    fs.rmSync(this.directory, { recursive: true, force: true, maxRetries: 3 });
  }
}

/** One process under a supervisor, behind a load balancer that sends it requests only while it is ready. */
class Service {
  /** False while the cluster is founded, when its members rightly warn that they miss each other. */
  isMeasured = false;
  #deployment;
  #child;
  #isReady = false;
  #requests = new Set();

  constructor(deployment, description) {
    Object.assign(this, description);
    this.#deployment = deployment;
  }

  async start() {
    const { directory, env, tally } = this.#deployment;
    const printed = [];
    const child = Subprocess.fork(['--expose-gc', '--import', './probe.mjs', ...this.args], {
      cwd: directory,
      env: { ...env, ...this.env },
      stdout: (line) => this.#onOutput(line),
      stderr: (line) => {
        if (!this.#isReady) printed.push(line);
        if (this.isMeasured && !INFORMATION.test(line)) tally.warning(this.name, line);
      },
      timeoutMs: TIMEOUT_MS,
    });
    this.#child = child;
    const isReady = async () => child.hasEnded || !this.ready || (await fetchText(this.port, this.ready)).ok;
    await eventually(isReady);
    if (child.hasEnded) throw new Error(`${this.name} ended with ${child.status}:\n${printed.join('\n')}`);
    this.#isReady = true;
  }

  async restart() {
    const { tally } = this.#deployment;
    this.#isReady = false;
    await Promise.allSettled(this.#requests);
    const status = await this.#child.waitFor('its end', this.#child.end('SIGTERM'));
    if (status !== 0) tally.failure(this.name, 'SIGTERM', `it ended with ${status}`);
    await this.start();
    tally.restarts += 1;
  }

  /** Resolves with the body, or with undefined if the service is out of rotation. */
  async request(path, options) {
    if (!this.#isReady) return undefined;
    const request = fetchText(this.port, path, options);
    this.#requests.add(request);
    const { ok, status, text } = await request.finally(() => this.#requests.delete(request));
    if (!ok) throw Object.assign(new Error(`${path}: ${text}`), { code: `status ${status}` });
    this.#deployment.tally.calls += 1;
    return text;
  }

  async sampleProcess() {
    this.#deployment.tally.sample(this.name, await this.#child.waitFor('a sample', this.#child.ask('sample')));
  }

  sampleDisk() {
    const paths = fs.readdirSync(this.dataDir, { recursive: true }).map((name) => join(this.dataDir, name));
    const bytes = paths.reduce((sum, path) => sum + (fs.lstatSync(path, { throwIfNoEntry: false })?.size ?? 0), 0);
    this.#deployment.tally.sample(this.name, { diskKib: bytes / 1_024, files: paths.length });
  }

  async kill() {
    await this.#child?.stop();
  }

  /** app/report.mjs prints these lines. */
  #onOutput(line) {
    const { tally } = this.#deployment;
    const [, kind, first, rest] = /^routine (\w+) (\S+) ?(.*)/.exec(line) ?? [];
    if (kind === 'job') tally.job(first, first === 'report' ? Date.parse(rest) / 1_000 : Number(rest));
    if (!this.isMeasured) return;
    if (kind === 'calls') tally.calls += Number(first);
    if (kind === 'failed') tally.failure(this.name, first, rest);
  }
}

async function fetchText(port, path, options) {
  const response = await fetch(urlOf(port) + path, options);
  return { ok: response.ok, status: response.status, text: await response.text() };
}

/** Stands in for the user's database, for app/schedule-store.mjs. */
async function serveScheduleStore() {
  const records = new Map();
  const server = createServer(async (request, response) => {
    const { name, expected, record } = await json(request);
    const isReplaced = record !== undefined && records.get(name) === expected;
    if (isReplaced) records.set(name, record);
    response.end(JSON.stringify({ isReplaced, record: records.get(name) }));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return server;
}

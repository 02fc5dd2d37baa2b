import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { NatsServer } from '../../scripts/harness/nats-server.mjs';
import { Members } from '../cluster/members.mjs';

const program = (name) => fileURLToPath(new URL(`${name}.mjs`, import.meta.url));
export const nowMs = () => Number(process.hrtime.bigint()) / 1e6;
const VOTERS = ['v1', 'v2', 'v3'];
const PATIENCE_MS = 150_000;

/** A NATS server, voters if the backend needs them, and the instances of a service. Each is a process. */
export class ServiceCluster {
  /** The instances that have joined and not been stopped, oldest first. */
  instances = [];
  #config;
  #scratch = mkdtempSync(join(tmpdir(), 'graft-bench-'));
  #server;
  #processes = new Members();
  /** A process reports for as long as it has messages in flight, even after it was killed. */
  #killed = new Set();
  #spawned = 0;
  /** For each shard: its last instance, and since when it has had no work. */
  #shards;
  #tally;

  /** @param config `{ library, backend, promiseMs, shards, drainMs }` */
  constructor(config) {
    this.#config = config;
    this.#shards = Array.from({ length: config.shards }, () => ({ instance: undefined, idleSinceMs: 0 }));
    void this.#processes.until((message, from) => void this.#record(message, from));
  }

  async open() {
    this.#server = await NatsServer.start({ args: ['--jetstream', '--store_dir', this.#scratch] });
    if (this.#config.backend !== 'voters') return;
    await Promise.all(
      VOTERS.map((id) => this.#spawn('voter', { id, voters: VOTERS, directory: join(this.#scratch, id) })),
    );
    // Voters meet, and then wait for one promise.
    await sleep(3 * this.#config.promiseMs);
  }

  async close() {
    await this.#processes.killAll();
    await this.#server?.kill();
    rmSync(this.#scratch, { recursive: true, force: true });
  }

  /** Starts processes that have not joined yet, and returns their ids. */
  async prepare(count) {
    const ids = Array.from({ length: count }, () => `i${++this.#spawned}`);
    await Promise.all(ids.map((id) => this.#spawn('service-member', { id })));
    return ids;
  }

  join(...ids) {
    this.instances.push(...ids);
    for (const id of ids) this.#processes.tell(id, 'join');
  }

  async stop(...ids) {
    this.instances = this.instances.filter((id) => !ids.includes(id));
    const closed = ids.map((id) => this.#processes.until((message) => message.closed === id));
    for (const id of ids) this.#processes.tell(id, 'close');
    await Promise.all(closed);
  }

  kill(id) {
    this.instances = this.instances.filter((other) => other !== id);
    this.#killed.add(id);
    this.#processes.kill(id);
    for (const shard of this.#shards) if (shard.instance === id) shard.idleSinceMs ??= nowMs();
  }

  async restartNats(downMs) {
    await this.#server.kill();
    await sleep(downMs);
    await this.#server.restart();
  }

  loadOf(id) {
    return this.#shards.filter(({ instance, idleSinceMs }) => instance === id && idleSinceMs === undefined).length;
  }

  /**
   * Runs `act`, and waits until all shards are worked on and evenly spread.
   * @returns the time that this took, how often a shard went to another instance, and the sum and the maximum of the
   *   times from a shard's abort to its next start; also how many leases expired.
   */
  async measure(act) {
    this.#tally = { beganMs: nowMs(), moves: 0, idleMs: 0, longestMs: 0, lapses: 0 };
    await act();
    for (;;) {
      const loads = this.instances.map((id) => this.loadOf(id));
      const isLed = loads.reduce((sum, load) => sum + load, 0) === this.#shards.length;
      const ms = nowMs() - this.#tally.beganMs;
      if (isLed && Math.max(...loads) <= Math.min(...loads) + 1) return { ...this.#tally, ms };
      if (ms > PATIENCE_MS) throw new Error(`after ${PATIENCE_MS} ms the instances work on ${loads} shards`);
      await sleep(10);
    }
  }

  #record({ started, stopped, lapsed, atMs }, from) {
    if (lapsed) this.#tally.lapses += 1;
    const shard = this.#shards[started ?? stopped];
    if (shard === undefined || this.#killed.has(from)) return;
    if (stopped !== undefined) {
      if (shard.instance === from) shard.idleSinceMs ??= atMs;
      return;
    }
    const tally = this.#tally;
    const idleMs = atMs - Math.max(shard.idleSinceMs ?? atMs, tally.beganMs);
    tally.idleMs += idleMs;
    tally.longestMs = Math.max(tally.longestMs, idleMs);
    if (shard.instance !== from) tally.moves += 1;
    Object.assign(shard, { instance: from, idleSinceMs: undefined });
  }

  async #spawn(name, config) {
    const ready = this.#processes.until((message) => message.ready === config.id);
    this.#processes.spawn(program(name), { ...this.#config, natsUrl: this.#server.url, ...config }, ['--no-warnings']);
    await ready;
  }
}

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { Members } from '../cluster/members.mjs';

const program = (name) => fileURLToPath(new URL(`${name}.mjs`, import.meta.url));
const nowMs = () => Number(process.hrtime.bigint()) / 1e6;
const VOTERS = ['v1', 'v2', 'v3'];
const MEMBERS = ['a', 'b', 'c'];
const PATIENCE_MS = 120_000;

/** Three voters with directories on disk, and three members that share many shards. Each is a process. */
export class ShardCluster {
  #processes = new Members();
  #config;
  #scratch = mkdtempSync(join(tmpdir(), 'graft-bench-'));
  #asked = 0;

  static async start({ library, natsUrl, shards }) {
    const cluster = new ShardCluster({ library, natsUrl, shards });
    await Promise.all(VOTERS.map((id) => cluster.#start('voter', id)));
    await Promise.all(MEMBERS.map((id) => cluster.#start('shard-member', id)));
    return cluster;
  }

  constructor(config) {
    this.#config = config;
  }

  async #start(name, id) {
    const ready = this.#processes.until((message) => message.ready === id);
    const directory = join(this.#scratch, id);
    this.#processes.spawn(program(name), { ...this.#config, id, voters: VOTERS, directory });
    await ready;
  }

  /** Waits until the members share the shards evenly. */
  async untilEven() {
    const { shards } = this.#config;
    const least = Math.floor(shards / MEMBERS.length);
    await this.#until(MEMBERS, (led) => Math.min(...led) >= least && sum(led) === shards);
  }

  /** Returns what each process uses: `{ members, voters }`, each with `cpuSecondsPerMinute` and `rssMb`. */
  async measure(measureMs) {
    const [members, voters] = await Promise.all([MEMBERS, VOTERS].map((ids) => this.#measure(ids, measureMs)));
    return { members, voters };
  }

  #measure(ids, measureMs) {
    return Promise.all(ids.map((id) => this.#ask(id, { measureMs }, ({ measured }) => measured)));
  }

  /**
   * Kills a member that leads its share, and starts it again.
   * @returns `times`: for each shard that was won, the milliseconds until then. `cpuMs`: the processor time that the other
   *   five processes took in the first second.
   */
  async crash() {
    const [victim, ...others] = MEMBERS.toSorted((one, other) => this.led[other] - this.led[one]);
    const begunMs = nowMs();
    this.#processes.kill(victim);
    const usage = await this.#measure([...others, ...VOTERS], 1_000);
    await this.#untilAllLed(others);
    const won = await Promise.all(others.map((id) => this.#ask(id, { wonSinceMs: begunMs }, (message) => message.won)));
    await this.#start('shard-member', victim);
    return {
      times: won.flatMap((message) => message.won.map((atMs) => atMs - begunMs)),
      cpuMs: (sum(usage.map(({ cpuSecondsPerMinute }) => cpuSecondsPerMinute)) * 1_000) / 60,
    };
  }

  async #untilAllLed(ids) {
    await this.#until(ids, (led) => sum(led) === this.#config.shards);
  }

  async #until(ids, isDone) {
    const endMs = nowMs() + PATIENCE_MS;
    for (;;) {
      const counts = await Promise.all(ids.map((id) => this.#count(id)));
      this.led = Object.fromEntries(ids.map((id, index) => [id, counts[index]]));
      if (isDone(counts)) return;
      if (nowMs() > endMs) throw new Error(`after ${PATIENCE_MS} ms the members lead ${counts} shards`);
      await sleep(50);
    }
  }

  async #count(id) {
    this.#asked += 1;
    const count = this.#asked;
    return (await this.#ask(id, { count }, (message) => message.count === count)).led;
  }

  async #ask(id, order, isAnswer) {
    const answer = this.#processes.until((message, from) => from === id && isAnswer(message));
    this.#processes.tell(id, order);
    return await answer;
  }

  async stop() {
    await this.#processes.killAll();
    rmSync(this.#scratch, { recursive: true, force: true });
  }
}

const sum = (numbers) => numbers.reduce((total, number) => total + number, 0);

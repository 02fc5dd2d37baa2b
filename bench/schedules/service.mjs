import { EventEmitter, once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import pg from 'pg';
import { Subprocess } from '../../scripts/harness/subprocess.mjs';

const PROGRAM = fileURLToPath(new URL('instance.mjs', import.meta.url));
const PROCESSES = 3;
const TIMEOUT_MS = 120_000;
const POLL_MS = 100;
/** Fewer than one member runs at once, so that the repetitions find a free slot. */
const HANGING_RUNS = 9;

const nowMs = () => Number(process.hrtime.bigint()) / 1e6;
const sum = (values) => values.reduce((total, value) => total + value, 0);

const idsOf = (count, first = 0) => Array.from({ length: count }, (_, at) => `t${first + at}`);

/** Daily schedules that are due at this time. */
function schedulesOf(ids, dueMs) {
  const date = new Date(dueMs);
  const pattern = `${date.getUTCSeconds()} ${date.getUTCMinutes()} ${date.getUTCHours()} * * *`;
  return ids.map((id) => ({ id, pattern, timezone: 'UTC' }));
}

/** Three processes with a schedule for each tenant, in a pool or in pg-boss, on a database of their own. */
export class TenantService {
  lostLeases = 0;
  problems = [];
  #instances = [];
  #starts = [];
  #schedules;
  #client;

  /** @param {{ system: 'pool' | 'pg-boss', count: number, url: string, library: string, pgBoss: string }} settings */
  constructor(settings) {
    this.settings = settings;
    this.#schedules = schedulesOf(idsOf(settings.count), Date.now() + 12 * 3_600_000);
  }

  /** Resolves with the milliseconds from the first call of the library until every schedule is ready to run. */
  async start({ isRestart = false } = {}) {
    await this.stop();
    this.#client = new pg.Client(this.settings.url);
    await this.#client.connect();
    this.#instances = await Promise.all(Array.from({ length: PROCESSES }, (_, at) => this.#fork(`m${at}`)));
    const [since, begunMs] = [new Date(), nowMs()];
    await this.#orderAll('start', isRestart ? [] : this.#schedules, { isRestart });
    await this.#written(this.settings.count, since);
    return nowMs() - begunMs;
  }

  /** The totals so far, of all three processes. */
  async usage() {
    const usages = await Promise.all(this.#instances.map((instance) => this.#order(instance, { kind: 'usage' })));
    const { rows } = await this.#client.query(
      'SELECT xact_commit + xact_rollback AS count FROM pg_stat_database WHERE datname = current_database()',
    );
    return {
      atMs: nowMs(),
      cpuMs: sum(usages.map(({ cpuMs }) => cpuMs)),
      memoryMb: sum(usages.map(({ memoryMb }) => memoryMb)),
      transactions: Number(rows[0].count),
    };
  }

  /** Makes all schedules due at once. Resolves with the milliseconds from then until the first and the last job. */
  async runAll(noticeMs) {
    const { count } = this.settings;
    const dueMs = await this.#makeDue(idsOf(count), noticeMs);
    await this.#until('all runs', () => this.#starts.length >= count);
    const ids = new Set(this.#starts.map(({ id }) => id));
    if (ids.size !== this.#starts.length) throw new Error(`${this.#starts.length - ids.size} runs were repeated`);
    const delays = this.#starts.map(({ wallMs }) => wallMs - dueMs);
    return { firstMs: Math.min(...delays), lastMs: Math.max(...delays) };
  }

  /** Kills the process with the most running jobs. Resolves with the milliseconds until all of those have started again. */
  async crash(noticeMs) {
    await this.#orderAll('hang', []);
    // These are new tenants, since pg-boss runs a schedule at most once a minute.
    await this.#makeDue(idsOf(HANGING_RUNS, this.settings.count), noticeMs);
    await this.#until('the hanging runs', () => this.#starts.length >= HANGING_RUNS);
    const [runs] = [...Map.groupBy(this.#starts, ({ instance }) => instance).values()].sort(
      (a, b) => b.length - a.length,
    );
    const [{ instance }] = runs;
    this.#starts = [];
    const begunMs = nowMs();
    await instance.process.stop();
    await this.#until('the repetitions', () => runs.every(({ id }) => this.#starts.some((start) => start.id === id)));
    return Math.max(...this.#starts.map(({ atMs }) => atMs)) - begunMs;
  }

  async close() {
    await this.#orderAll('close', []);
    await this.stop();
  }

  async stop() {
    await Promise.all(this.#instances.splice(0).map(({ process }) => process.stop()));
    await this.#client?.end();
    this.#client = undefined;
  }

  /** Gives these tenants a pattern that is due in `noticeMs`, and resolves with that time. */
  async #makeDue(ids, noticeMs) {
    const [since, dueMs] = [new Date(), Math.ceil((Date.now() + noticeMs) / 1_000) * 1_000];
    const changed = schedulesOf(ids, dueMs);
    this.#schedules = [...new Map([...this.#schedules, ...changed].map((each) => [each.id, each])).values()];
    this.#starts = [];
    await this.#orderAll('change', changed);
    await this.#written(ids.length, since);
    if (Date.now() > dueMs)
      throw new Error(`the new patterns were not stored in ${noticeMs} ms: use a quieter machine`);
    return dueMs;
  }

  /** A pool writes in the background: a schedule is ready once its owner has written its record. */
  async #written(count, since) {
    if (this.settings.system !== 'pool') return;
    const query = "SELECT count(*) FROM graft_keys WHERE key LIKE '%.digest.t%' AND written >= $1";
    const deadlineMs = nowMs() + TIMEOUT_MS;
    while (Number((await this.#client.query(query, [since])).rows[0].count) < count) {
      if (nowMs() > deadlineMs)
        throw new Error(`the records were not written in ${TIMEOUT_MS} ms: ${this.problems[0]}`);
      await sleep(POLL_MS);
    }
  }

  async #fork(member) {
    const instance = { responses: new EventEmitter() };
    const onMessage = ({ done, result, starts = [], problem, deposed }) => {
      if (done) instance.responses.emit('done', result);
      if (problem !== undefined) this.problems.push(problem);
      if (deposed === 'leaseExpired') this.lostLeases += 1;
      for (const start of starts) this.#starts.push({ ...start, instance });
    };
    const args = [PROGRAM, JSON.stringify({ ...this.settings, member })];
    instance.process = Subprocess.fork(args, { onMessage, timeoutMs: TIMEOUT_MS });
    await instance.process.waitFor('its start', once(instance.responses, 'done'));
    return instance;
  }

  /** A member of a pool gets the whole list, and an instance of pg-boss a third of the changes. */
  async #orderAll(kind, changed, options) {
    const listOf = (index) =>
      this.settings.system === 'pool'
        ? { schedules: this.#schedules }
        : { changed: changed.filter((_, at) => at % PROCESSES === index) };
    await Promise.all(
      this.#instances.map((instance, at) => this.#order(instance, { kind, ...listOf(at), ...options })),
    );
  }

  async #order({ process, responses }, order) {
    process.send(order);
    const [result] = await process.waitFor(order.kind, once(responses, 'done'));
    return result;
  }

  #until(what, condition) {
    return this.#instances.find(({ process }) => !process.hasEnded).process.until(what, condition);
  }
}

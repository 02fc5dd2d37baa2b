// One instance of a service that has a schedule for each tenant: node instance.mjs <JSON>.
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

const { system, library, pgBoss, url, member } = JSON.parse(process.argv[2]);
/** The size of pg-boss's connection pool. */
const CALLS_AT_ONCE = 10;
const nowMs = () => Number(process.hrtime.bigint()) / 1e6;

/** The starts of jobs, which are sent together. */
const starts = [];
let hangs = false;

/** Does nothing. If `hangs` is set, a first attempt never ends. */
async function job(id, attempt) {
  const start = { id, attempt, atMs: nowMs(), wallMs: Date.now() };
  if (starts.push(start) === 1) setTimeout(() => process.send({ starts: starts.splice(0) }), 20);
  if (hangs && attempt === 1) await new Promise(() => undefined);
}

async function loadPool() {
  const { Pool } = await import(pathToFileURL(join(library, 'pool/index.js')).href);
  await import('pg');
  let pool;
  return {
    async start({ schedules }) {
      pool = await Pool.join({ name: 'digests', member, postgres: url });
      pool.on('asyncError', ({ message }) => process.send({ problem: message }));
      pool.on('deposed', ({ reason }) => process.send({ deposed: reason }));
      void pool.schedule({ name: 'digest', schedules }, ({ id, attempt }) => job(id, attempt));
    },
    change: ({ schedules }) => pool.setSchedules('digest', schedules),
    close: () => pool.close(),
  };
}

function loadPgBoss() {
  const { PgBoss } = createRequire(import.meta.url)(pgBoss);
  let boss;
  // Its schedules live in the database, so each instance stores only its part of those that have changed.
  const change = async ({ changed }) => {
    const queue = changed.values();
    const store = async () => {
      for (const { id, pattern, timezone } of queue)
        await boss.schedule('digest', pattern, { id }, { key: id, tz: timezone });
    };
    await Promise.all(Array.from({ length: CALLS_AT_ONCE }, store));
  };
  return {
    async start({ changed, isRestart }) {
      // It idles with its defaults, and runs jobs with short intervals. Evaluating 10,000 schedules each second overloads it.
      const intervals = { cronMonitorIntervalSeconds: 5, superviseIntervalSeconds: 1, monitorIntervalSeconds: 1 };
      boss = new PgBoss({ connectionString: url, ...(isRestart && intervals) });
      boss.on('error', ({ message }) => process.send({ problem: message }));
      await boss.start();
      await boss.createQueue('digest', { heartbeatSeconds: 10 });
      const fetching = { batchSize: 100, burstWhenBatchFull: true, ...(isRestart && { pollingIntervalSeconds: 0.5 }) };
      await boss.work('digest', fetching, async (jobs) => {
        await Promise.all(jobs.map(({ data, retryCount }) => job(data.id, retryCount + 1)));
      });
      await change({ changed });
    },
    change,
    close: () => boss.stop(),
  };
}

const ORDERS = {
  ...(system === 'pool' ? await loadPool() : loadPgBoss()),
  hang() {
    hangs = true;
  },
  usage() {
    const { user, system: kernel } = process.cpuUsage();
    return { cpuMs: (user + kernel) / 1_000, memoryMb: process.memoryUsage.rss() / 2 ** 20 };
  },
};

process.on('message', async (order) => process.send({ done: true, result: await ORDERS[order.kind](order) }));
process.on('disconnect', () => process.exit());
process.send({ done: true });

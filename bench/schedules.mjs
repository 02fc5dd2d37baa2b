import { setTimeout as sleep } from 'node:timers/promises';
import { PostgresServer } from '../scripts/harness/postgres-server.mjs';
import { ensurePostgres } from '../scripts/install/ensure-postgres.mjs';
import { ensureNpmPackage } from '../scripts/install/install-npm-package.mjs';
import { TenantService } from './schedules/service.mjs';
import { recordVersions } from './versions.mjs';

const PG_BOSS = '12.45.0';
const SYSTEMS = ['pool', 'pg-boss'];
/** pg-boss evaluates its schedules every 30 s, so `idleMs` is a multiple of that. */
const FULL = { counts: [10, 100, 1_000, 10_000], warmUpMs: 20_000, idleMs: 60_000 };
const TINY = { counts: [10], warmUpMs: 0, idleMs: 1_500 };
const IDLE_FACTOR = 1.5;

/** Measures a group of schedules on PostgreSQL beside pg-boss. */
export const schedules = {
  name: 'schedules',
  about: 'a schedule for each of up to 10,000 tenants, beside pg-boss: start, idle cost, all due at once, a crash',
  async run({ library, tiny, progress }) {
    const plan = { ...(tiny ? TINY : FULL), progress };
    const pgBoss = await ensureNpmPackage('pg-boss', PG_BOSS);
    await using server = await PostgresServer.start(await ensurePostgres(), { settings: { max_connections: 300 } });
    const [version] = (await server.sql('SHOW server_version')).split(' ');
    recordVersions({ PostgreSQL: version, 'pg-boss': PG_BOSS });
    const results = [];
    try {
      for (const count of plan.counts) {
        for (const system of SYSTEMS) {
          const database = `tenants_${results.length}`;
          await server.sql(`CREATE DATABASE ${database}`);
          const url = new URL(database, server.url).href;
          const service = new TenantService({ system, count, url, library: library.folder, pgBoss });
          results.push({ system, count, service });
        }
      }
      await measureIdling(results, plan);
      for (const result of results) await measureRuns(result, plan);
    } finally {
      await Promise.all(results.map(({ service }) => service.stop()));
    }
    const notes = [
      'pg-boss idles with its default intervals. From the restart on, it checks schedules every 5 s, and jobs twice a second.',
      ...results.flatMap(({ system, count, service: { problems } }) =>
        problems.length === 0 ? [] : `${system} with ${count} has reported ${problems.length} errors: ${problems[0]}`,
      ),
    ];
    return { rows: rowsOf(results), notes };
  },
};

/** Starts one service at a time. They idle together, so that all meet the same conditions. */
async function measureIdling(results, { warmUpMs, idleMs, progress }) {
  for (const result of results) {
    progress(`first start, ${result.system}, ${result.count}`);
    result.startMs = await result.service.start();
  }
  progress('idle');
  await sleep(warmUpMs);
  const idle = async (result) => {
    const before = await result.service.usage();
    await sleep(idleMs);
    const after = await result.service.usage();
    const seconds = (after.atMs - before.atMs) / 1_000;
    result.cpuMs = (60 * (after.cpuMs - before.cpuMs)) / seconds;
    result.transactions = (after.transactions - before.transactions) / seconds;
    result.memoryMb = after.memoryMb;
  };
  await Promise.all(results.map(idle));
  for (const { service } of results) await service.close();
}

async function measureRuns(result, { progress }) {
  const { system, count, service } = result;
  progress(`runs, ${system}, ${count}`);
  result.restartMs = await service.start({ isRestart: true });
  // Time enough to store the new patterns, and for the shards to spread.
  const { firstMs, lastMs } = await service.runAll(4_000 + 3 * count);
  Object.assign(result, { dueMs: lastMs, burstMs: lastMs - firstMs });
  result.crashMs = await service.crash(3_000);
  result.lostLeases = service.lostLeases;
  await service.stop();
}

function rowsOf(results) {
  const [baseline] = results;
  const rows = (what, field, unit, atMost) =>
    results
      .filter(({ system }) => system === 'pool')
      .map((result) => {
        const peer = results.find(({ system, count }) => system === 'pg-boss' && count === result.count);
        return {
          ...{ figure: `${what}, ${result.count.toLocaleString('en-US')} schedules`, value: result[field], unit },
          ...(field !== 'lostLeases' && { beside: { name: 'pg-boss', value: peer[field] } }),
          ...(atMost !== undefined && { aim: { atMost } }),
        };
      });
  return [
    ...rows('first start until all are ready', 'startMs', 'ms', 10_000),
    ...rows('restart until all are ready', 'restartMs', 'ms', 10_000),
    ...rows('idle CPU of three processes', 'cpuMs', 'ms a minute', IDLE_FACTOR * baseline.cpuMs),
    ...rows('idle transactions', 'transactions', 'a second', IDLE_FACTOR * baseline.transactions),
    ...rows('idle memory of three processes', 'memoryMb', 'MB'),
    ...rows('all due until the last has run', 'dueMs', 'ms', 10_000),
    ...rows('from the first of those runs to the last', 'burstMs', 'ms'),
    ...rows('kill -9 until its runs are repeated', 'crashMs', 'ms', 5_000),
    ...rows('leases that expired in all of this', 'lostLeases', '', 0),
  ];
}

// A new member takes over the tables in test/fixtures/stored-postgres-1, stored-948196f7 and stored-53d26475.
import prom from 'prom-client';
import { describe, expect, test, vi } from 'vitest';
import { PoolMetrics } from '../../src/metrics/index.ts';
import { Pool } from '../../src/pool/index.ts';
import { GROUP_SHARDS } from '../../src/schedule/group-list.ts';
import { closedAfterTest } from '../pool/buckets/postgres/members.ts';
import { startPostgres } from '../support/pool-backends.ts';
import { EVENTUALLY, readFixture, SAMPLES_53D26475, SAMPLES_948196F7, setWallClock } from './stored-data-fixtures.ts';
import { electionsWithGreaterToken, expectFirstRuns } from './stored-data-members.ts';

const STORED = { term: 1_799_130_950_117, lastSuccessMs: 1_799_130_953_104 };
const HOUR_MS = 3_600_000;

/** Starts a server, runs the dump on it, and returns its URL. */
async function restore(tool: string, dump: string): Promise<string> {
  const server = closedAfterTest(await startPostgres(tool, { files: { 'dump.sql': dump } }));
  await server.run('psql', server.url, '-X', '-v', 'ON_ERROR_STOP=1', '-f', 'dump.sql');
  return server.url;
}

async function joinRestored(tool: string, file = 'stored-postgres-1/dump.sql'): Promise<Pool> {
  const postgres = await restore(tool, readFixture(file));
  return closedAfterTest(await Pool.join({ name: 'orders', member: 'b', postgres, promiseMs: 3_000 }));
}

describe.each(['postgres', 'postgres-18'])('on %s', { timeout: 300_000 }, (tool) => {
  describe('at an earlier date', () => {
    setWallClock(STORED.term - HOUR_MS);

    test('the stored terms raise the tokens', async () => {
      const pool = await joinRestored(tool);
      const tokens = new Map<string, number>();
      pool.on('elected', ({ election, term }) => tokens.has(election) || tokens.set(election, term - STORED.term));
      void pool.lead('nightly', () => undefined);
      void pool.lead({ name: 'tenant', shards: ['acme.com', 'b'] }, () => undefined);
      await vi.waitUntil(() => tokens.size === 3, 30_000);
      expect(Object.fromEntries(tokens)).toEqual({ nightly: 1, 'tenant.acme.com': 1, 'tenant.b': 1 });
    });
  });

  describe('at a later date', () => {
    setWallClock(STORED.term + HOUR_MS);

    test('the schedule keeps its record, which the status and the metrics show', async () => {
      const [pool, job, registry] = [await joinRestored(tool), vi.fn(), new prom.Registry()];
      new PoolMetrics({ prom, registry }).watchMember(pool);
      void pool.schedule('report', '0 0 1 1 *', job);
      const record = { lastSuccessMs: STORED.lastSuccessMs, last: { isManual: true } };
      await vi.waitFor(() => expect(pool.status().schedules).toMatchObject([record]), 30_000);
      expect(await registry.metrics()).toMatch(/^graft_pool_schedule_last_success\w*\{.*"report".* 1799130953/m);
      expect(job).not.toHaveBeenCalled();
    });
  });

  describe('the elections and shards of 948196f7', () => {
    const sample = SAMPLES_948196F7.postgres;
    setWallClock(sample.writtenAtMs - HOUR_MS);

    const electIn = async (dump: string) =>
      await electionsWithGreaterToken(sample, { postgres: await restore(tool, dump), promiseMs: 3_000 });

    test('all get a greater token', async () => {
      expect(await electIn(readFixture(sample.file))).toEqual(Object.keys(sample.tokens));
    });

    test('control: without the rows, no token is greater', async () => {
      expect(await electIn(`${readFixture(sample.file)}\nTRUNCATE public.graft_keys;`)).toEqual([]);
    });
  });

  describe('the schedules of 948196f7', () => {
    const sample = SAMPLES_948196F7['postgres-schedules'];
    setWallClock(sample.clockMs);

    test('repeat an interrupted run, and make up the missed ones after a finished or failed run', async () => {
      await expectFirstRuns(await joinRestored(tool, sample.file), sample);
    });
  });

  describe('the schedules of 53d26475', () => {
    const sample = SAMPLES_53D26475.operated;
    const { pattern, singles, group, ids } = sample;
    setWallClock(sample.clockMs);

    test('keep their histories, pauses, removal and requested runs, also in a group', async () => {
      const pool = await joinRestored(tool, sample.file);
      for (const [name, runs] of Object.entries(sample.runs))
        expect(await pool.schedules.runs(name), name).toEqual(runs);

      const [started, elected] = [[] as string[], new Set<string>()];
      pool.on('elected', ({ election }) => elected.add(election));
      const options = { timezone: 'UTC' };
      const note = (name: string, scheduledAt: Date) => void started.push(`${name} ${scheduledAt.getTime()}`);
      for (const name of singles) void pool.schedule(name, pattern, (run) => note(name, run.scheduledAt), options);
      const schedules = ids.map((id: string) => ({ id, pattern }));
      void pool.schedule({ name: group, schedules }, (run) => note(`${group}.${run.id}`, run.scheduledAt), options);

      const names = [...singles, ...ids.map((id: string) => `${group}.${id}`)];
      // A paused schedule must have had the chance to run too, so every election needs its leader.
      await vi.waitFor(async () => {
        expect(elected.size).toBe(singles.length + GROUP_SHARDS);
        const resting = (await pool.schedules.list()).filter((each) => each.pausedMs || each.nextMs > Date.now());
        expect(resting.map(({ name }) => name)).toEqual(expect.arrayContaining(names));
        expect(started.length).toBeGreaterThanOrEqual(sample.firstRuns.length);
      }, EVENTUALLY);
      await pool.close();
      expect(started.toSorted()).toEqual(sample.firstRuns.toSorted());
    });
  });
});

// The tables in test/fixtures/stored-postgres-1 are taken over by a new member.
import prom from 'prom-client';
import { expect, test, vi } from 'vitest';
import { PoolMetrics } from '../../src/metrics/index.js';
import { Pool } from '../../src/pool/index.js';
import { startPostgres } from '../support/pool-backends.js';
import { readFixture, setWallClockBack } from './stored-data-fixtures.js';

const STORED = { term: 1_799_130_950_117, lastSuccessMs: 1_799_130_953_104 };
const ELECTIONS = ['nightly', 'report', 'tenant.acme.com', 'tenant.b'];

// With a date before the fixture's, only the stored terms can raise the tokens.
setWallClockBack();

test.each(['postgres', 'postgres-18'])(
  'on %s, tokens rise and the schedule keeps its record',
  { timeout: 300_000 },
  async (tool) => {
    await using server = await startPostgres(tool, {
      files: { 'dump.sql': readFixture('stored-postgres-1/dump.sql') },
    });
    await server.run('psql', server.url, '-X', '-v', 'ON_ERROR_STOP=1', '-f', 'dump.sql');
    await using pool = await Pool.join({ name: 'orders', member: 'b', postgres: server.url, promiseMs: 1_000 });
    const registry = new prom.Registry();
    new PoolMetrics({ prom, registry }).watchMember(pool);
    const job = vi.fn();
    void pool.lead('nightly', () => undefined);
    void pool.lead({ name: 'tenant', shards: ['acme.com', 'b'] }, () => undefined);
    void pool.schedule('report', '0 0 1 1 *', job);
    await vi.waitFor(() => {
      expect(ELECTIONS.map((election) => pool.fencingToken(election))).toEqual(ELECTIONS.map(() => STORED.term + 1));
      expect(pool.status().schedules).toMatchObject([
        { lastSuccessMs: STORED.lastSuccessMs, last: { isManual: true } },
      ]);
    }, 30_000);
    expect(await registry.metrics()).toMatch(/^graft_pool_schedule_last_success\w*\{.*schedule="report".* 1799130953/m);
    expect(job).not.toHaveBeenCalled();
  },
);

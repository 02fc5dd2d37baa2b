// Members delete old messages, expired sessions and former ids.
import { setImmediate as nextTurn } from 'node:timers/promises';
import pg from 'pg';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import type { PostgresServer } from '../../../../scripts/harness/postgres-server.mjs';
import { Tables } from '../../../../src/pool/buckets/postgres/tables.ts';
import { startPostgres } from '../../../support/pool-backends.ts';
import { Contest, LIMIT } from './members.ts';
import { openBucket } from './open-bucket.ts';

let server: PostgresServer;
beforeAll(async () => {
  server = await startPostgres();
}, 300_000);
afterAll(() => server[Symbol.asyncDispose]());

const messagesOf = (schema: string, pool: string, age: string, count = 1) =>
  `INSERT INTO ${schema}.graft_messages (pool, position, payload, sent) SELECT '${pool}', i, '', now() - interval '${age}' FROM generate_series(1, ${count}) i`;

test('a backlog of old messages, expired keys and former ids of all pools is deleted, and nothing else', async () => {
  const first = await openBucket(server.url, 'kept', { schema: 'swept' });
  await Promise.all([
    first.write('kept.bucket', 0, 'id'),
    first.write('kept.sessions.1', 0, '', 3_600),
    first.write('kept.elections.a', 0, ''),
  ]);
  await server.sql(
    messagesOf('swept', 'gone', '1 h', 9_000),
    "INSERT INTO swept.graft_keys SELECT 'gone.sessions.' || i, 1, '', now(), now() FROM generate_series(1, 5000) i",
    // These names sort before and after the keys of `gone`.
    "INSERT INTO swept.graft_keys SELECT pool || '.sessions.1', 1, '', now(), now() FROM unnest('{-,gone-2,gone2,z}'::text[]) pool",
    "INSERT INTO swept.graft_keys VALUES ('gone.bucket@1/base/5/1', 1, '', '2001-01-01'), ('gone.schedules.bucket', 1, '', '2001-01-01')",
  );
  await openBucket(server.url, 'other', { schema: 'swept' });
  await vi.waitFor(async () => {
    const left = await server.sql(
      "SELECT split_part(key, '@', 1) FROM swept.graft_keys ORDER BY key LIMIT 9",
      'SELECT count(*) FROM swept.graft_messages',
    );
    expect(left.split('\n')).toEqual([
      'gone.schedules.bucket',
      'kept.bucket',
      'kept.elections.a',
      'kept.sessions.1',
      '0',
    ]);
  }, LIMIT);
});

test('a member that always has requests queued deletes a backlog at once', async () => {
  const bucket = await openBucket(server.url, 'busy', { schema: 'busy' });
  await server.sql(messagesOf('busy', 'busy', '1 h', 40_000));
  let isBusy = true;
  onTestFinished(() => {
    isBusy = false;
  });
  void (async () => {
    for (; isBusy; await nextTurn()) void bucket.read('busy.key');
  })();
  const left = () => server.sql('SELECT count(*) FROM busy.graft_messages');
  await vi.waitFor(async () => expect(await left()).toBe('0'), { timeout: 90_000, interval: 500 });
}, 120_000);

test('a sweep reads no elections, and next to nothing if another member has just swept', async () => {
  await (await new Contest({ postgres: server.url, postgresSchema: 'large' }).join()).pool.close();
  const tables = new Tables(pg, { schema: 'large', scope: 'small' });
  await server.sql(
    "INSERT INTO large.graft_keys SELECT 'tenants.elections.' || i, 1, '' FROM generate_series(1, 100000) i",
    messagesOf('large', 'tenants', '0 s', 5_000),
    'ANALYZE large.graft_keys, large.graft_messages',
  );
  const rowsRead = async (...statements: string[]) => {
    const read = "SELECT sum(seq_tup_read + idx_tup_fetch) FROM pg_stat_xact_user_tables WHERE schemaname = 'large'";
    const [before, after] = (await server.sql(['BEGIN', read, ...statements, read, 'ROLLBACK'].join(';'))).split('\n');
    return after - before;
  };
  expect(await rowsRead(tables.sweepKeys())).toBeLessThan(100);
  expect(await rowsRead(messagesOf('large', 'small', '15 s'), tables.sweepMessages())).toBeLessThan(100);
  for (const age of ['25 s', '-1 year']) {
    expect(await rowsRead(messagesOf('large', 'small', age), tables.sweepMessages())).toBeGreaterThan(5_000);
  }
});

test.each([
  ['hangs', 'PERFORM pg_sleep(60)'],
  ['fails', "RAISE 'no'"],
])('a sweep that %s costs no leadership', async (name, fault) => {
  const contest = new Contest({ postgres: server.url, postgresSchema: name, promiseMs: 6_000 });
  const { pool, codes } = await contest.join();
  await contest.leader();
  const sweeps = vi.spyOn(Tables.prototype, 'sweepMessages');
  onTestFinished(() => sweeps.mockRestore());
  await server.sql(
    `CREATE FUNCTION ${name}() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN ${fault}; END $$`,
    `CREATE TRIGGER fault BEFORE DELETE ON ${name}.graft_messages EXECUTE FUNCTION ${name}()`,
  );
  await vi.waitUntil(() => sweeps.mock.calls.length > 0, LIMIT);
  void pool.lead('later', () => undefined);
  await vi.waitUntil(() => pool.isLeader('later'), LIMIT);
  expect([contest.tokens.length, pool.isLeader('nightly'), codes]).toEqual([1, true, []]);
});

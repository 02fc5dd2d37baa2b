// Slow logins and name servers, failovers, timeouts and vanished members.
import dns from 'node:dns';
import { once } from 'node:events';
import { createServer, Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { PASSWORD, type PostgresServer } from '../../../../scripts/harness/postgres-server.mjs';
import { PostgresConnection } from '../../../../src/pool/buckets/postgres/postgres-connection.ts';
import { Tables } from '../../../../src/pool/buckets/postgres/tables.ts';
import { Pool } from '../../../../src/pool/index.ts';
import { startPostgres } from '../../../support/pool-backends.ts';
import { Contest, closedAfterTest, LIMIT, refusalOf } from './members.ts';
import { openBucket } from './open-bucket.ts';

let server: PostgresServer;
beforeAll(async () => {
  server = await startPostgres();
}, 300_000);
afterAll(() => server[Symbol.asyncDispose]());

const login = () => ({ host: '127.0.0.1', port: server.port, user: 'graft', database: 'postgres' });
const joinWith = (postgres) => Pool.join({ name: 'orders', postgres, initTimeoutMs: 50_000 });

test.concurrent.each([
  ['a longer timeout after the first one', {}, (calls) => calls > 1],
  ['its connectionTimeoutMillis', { connectionTimeoutMillis: 40_000 }, (calls) => calls === 1],
])('a login that takes four seconds succeeds with %s', async (_, options, isExpected) => {
  const password = vi.fn(() => sleep(4_000, PASSWORD));
  await (await joinWith({ ...login(), password, ...options })).close();
  expect(password.mock.calls.length).toSatisfy(isExpected);
});

test('the timeout of a connection doubles from 3 s up to 30 s', async () => {
  await using silent = createServer((socket) => socket.on('error', () => undefined).resume()).listen(0, '127.0.0.1');
  await once(silent, 'listening');
  const connection = new PostgresConnection({
    ...{ pg, config: { ...login(), port: silent.address().port }, timeoutMs: 3_000 },
    tables: new Tables(pg, { schema: 'public', scope: 'orders' }),
    signal: new AbortController().signal,
  });
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  for (const seconds of [3, 6, 12, 24, 30, 30]) {
    const failure = connection.transact(['SELECT']).catch(({ message }) => message);
    await once(silent, 'connection');
    vi.advanceTimersByTime(seconds * 1_000);
    expect(await failure).toContain(`took over ${seconds}000 ms`);
  }
});

test('attempts share a lookup that hangs, and use its result', async () => {
  const { lookup } = dns;
  const waiting = [];
  const spy = vi.spyOn(dns, 'lookup').mockImplementation((host, ...rest) => {
    if (host !== 'db.test') return lookup(host, ...rest);
    return waiting.push(() => lookup('127.0.0.1', ...rest));
  });
  const attempts = vi.spyOn(pg.Client.prototype, 'connect');
  onTestFinished(() => void [spy, attempts].map((each) => each.mockRestore()));
  const joining = joinWith({ ...login(), host: 'db.test', password: PASSWORD, connectionTimeoutMillis: 1_500 });
  await vi.waitUntil(() => attempts.mock.calls.length >= 3, LIMIT);
  expect(waiting).toHaveLength(1);
  spy.mockImplementation((_, ...rest) => lookup('127.0.0.1', ...rest));
  waiting[0]();
  await (await joining).close();
});

test('words in an error do not end the wait', async () => {
  const missing = { ...login(), host: '/nowhere/authentication-db' };
  expect(await refusalOf(missing, { initTimeoutMs: 500 })).toMatch(/authentication-db.* Gave up after 500 ms/);
  const password = vi.fn(async () => PASSWORD).mockRejectedValueOnce(new Error('no such password yet'));
  await (await joinWith({ ...login(), password })).close();
  expect(password).toHaveBeenCalledTimes(2);
});

test('join waits for a standby to be promoted', { timeout: 120_000 }, async () => {
  const standby = closedAfterTest(await server.startStandby());
  const password = vi.fn(() => PASSWORD);
  const joining = joinWith({ ...login(), port: standby.port, password });
  await vi.waitUntil(() => password.mock.calls.length > 1, LIMIT);
  await standby.sql('SELECT pg_promote()');
  await expect((await joining).close()).resolves.toBeUndefined();
});

test.each([
  ['statement', {}],
  ['lock', { lock_timeout: 50 }],
])('after a %s timeout a member keeps its connection, and leads again', async (name, options) => {
  const password = vi.fn(() => PASSWORD);
  const contest = new Contest({ name, postgres: { ...login(), password, ...options }, promiseMs: 1_500 });
  const { pool } = await contest.join();
  await contest.leader();
  const operator = new pg.Client(server.url);
  await operator.connect();
  onTestFinished(() => operator.end());
  await operator.query('BEGIN; LOCK graft_keys');
  await vi.waitUntil(() => !pool.isLeader('nightly') && contest.messages.join().includes(`${name} timeout`), LIMIT);
  await operator.query('COMMIT');
  await contest.leader();
  expect(password).toHaveBeenCalledTimes(1);
});

/** A member writes a key, and vanishes while the server sends it a large result. Returns 't' if its writes are still open. */
async function vanishDuring(scope: string, large: 'read' | 'poll'): Promise<string> {
  const socket = new Socket();
  const bucket = await openBucket(server.url, scope, { stream: () => socket });
  await server.sql(
    `INSERT INTO graft_keys VALUES ('${scope}.large', 1, repeat('x', 2e7::int)::bytea)`,
    // Only the transaction that writes the session can be the first to see this message.
    `CREATE FUNCTION ${scope}() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
      INSERT INTO graft_messages (pool, position, ear, payload) SELECT '${scope}', -1, 'ear', value FROM graft_keys WHERE key = '${scope}.large' AND ${large === 'poll'};
      RETURN NULL; END $$`,
    `CREATE TRIGGER ${scope} AFTER INSERT ON graft_keys FOR EACH ROW WHEN (NEW.key = '${scope}.session') EXECUTE FUNCTION ${scope}()`,
  );
  const { write } = socket;
  socket.write = (bytes, ...rest) =>
    write.call(bytes.includes(`${scope}.session`) ? socket.pause() : socket, bytes, ...rest);
  void bucket.write(`${scope}.session`, 0, 'x');
  if (large === 'read') void bucket.read(`${scope}.large`);
  const blocked = `SELECT backend_xid IS NOT NULL FROM pg_stat_activity WHERE wait_event = 'ClientWrite' AND client_port = ${socket.localPort}`;
  return await vi.waitUntil(() => server.sql(blocked), LIMIT);
}

test.each(['read', 'poll'])('a member that vanishes during a large %s has committed its writes', async (large) => {
  expect(await vanishDuring(`vanished_${large}`, large)).toBe('f');
  expect(
    await server.sql(`SELECT revision > 0 FROM graft_keys WHERE key = 'vanished_${large}.session' FOR UPDATE NOWAIT`),
  ).toBe('t');
});

test('mutant: if writes and reads share a transaction, a vanished member keeps it open', async () => {
  const { transact } = PostgresConnection.prototype;
  const spy = vi.spyOn(PostgresConnection.prototype, 'transact').mockImplementation(function (...transactions) {
    return transact.call(this, transactions.flat());
  });
  onTestFinished(() => spy.mockRestore());
  expect(await vanishDuring('mutant', 'read')).toBe('t');
});

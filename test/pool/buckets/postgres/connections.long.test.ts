// Slow logins and name servers, failovers, timeouts and vanished members.
import dns from 'node:dns';
import { EventEmitter, once } from 'node:events';
import { Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { PASSWORD, type PostgresServer } from '../../../../scripts/harness/postgres-server.mjs';
import { PostgresConnection } from '../../../../src/pool/buckets/postgres/postgres-connection.ts';
import { Tables } from '../../../../src/pool/buckets/postgres/tables.ts';
import { Pool } from '../../../../src/pool/index.ts';
import { Cancellation } from '../../../../src/runtime/timeouts.ts';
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

/** A connection on fake timers, whose logins hang until the test gives them a password. */
function withHangingLogins(options = {}) {
  const [logins, sockets, stopped] = [new EventEmitter(), [] as Socket[], new Cancellation()];
  const password = () => new Promise((resolve) => logins.emit('login', resolve));
  const stream = () => sockets[sockets.push(new Socket()) - 1];
  const connection = new PostgresConnection({
    ...{ pg, config: { ...login(), password, stream, ...options }, timeoutMs: 3_000, signal: stopped },
    ...{ tables: new Tables(pg, { schema: 'public', scope: 'orders' }), createsTables: true },
  });
  const close = () => {
    stopped.abort();
    connection.close();
  };
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => {
    close();
    vi.useRealTimers();
  });
  const transact = () =>
    connection.transact(['SELECT']).then(
      () => 'committed',
      ({ code, message }) => `${code}: ${message}`,
    );
  const attempt = async () => {
    const result = transact();
    const [logIn] = await once(logins, 'login');
    const socket = sockets.at(-1);
    return { result, logIn, closed: new Promise((resolve) => socket.once('close', resolve)) };
  };
  const timeOut = async (limitMs = 3_000) => {
    const begun = await attempt();
    vi.advanceTimersByTime(limitMs);
    expect(await begun.result).toMatch(new RegExp(`^DRIVER_DISCONNECTED: .* took over ${limitMs} ms$`));
    return begun;
  };
  const open = () => [...sockets.keys()].filter((at) => !sockets[at].destroyed);
  return { transact, attempt, timeOut, open, sockets, close };
}

test('a member joins although each login takes longer than an attempt has', async () => {
  const password = vi.fn(() => sleep(1_000, PASSWORD));
  await (await joinWith({ ...login(), password, connectionTimeoutMillis: 200 })).close();
  expect(password.mock.calls.length).toBeGreaterThan(1);
});

describe.each([
  [3_000, {}],
  [5_000, { connectionTimeoutMillis: 5_000 }],
])('if attempts have %i ms,', (limitMs, options) => {
  test('each has that long however many have hung, and the one that succeeds closes them', async () => {
    const { attempt, timeOut, open } = withHangingLogins(options);
    for (let count = 0; count < 15; count++) await timeOut(limitMs);
    const { logIn, result } = await attempt();
    logIn(PASSWORD);
    expect([await result, open(), vi.getTimerCount()]).toEqual(['committed', [15], 0]);
  });

  test('a slow login wins over a later attempt, also after one that hangs', async () => {
    const { attempt, timeOut, open } = withHangingLogins(options);
    await timeOut(limitMs);
    const slow = await timeOut(limitMs);
    const { result } = await attempt();
    slow.logIn(PASSWORD);
    expect([await result, open(), vi.getTimerCount()]).toEqual(['committed', [1], 0]);
  });

  test('one that has timed out is closed 30 s later', async () => {
    const { timeOut, open } = withHangingLogins(options);
    await timeOut(limitMs);
    vi.advanceTimersByTime(29_999);
    expect(open()).toEqual([0]);
    vi.advanceTimersByTime(1);
    expect(open()).toEqual([]);
  });
});

test('a slow login that ends between two attempts serves the next transaction', async () => {
  const { transact, timeOut, open } = withHangingLogins();
  const [slow, later] = [await timeOut(), await timeOut()];
  slow.logIn(PASSWORD);
  await later.closed;
  expect([await transact(), open()]).toEqual(['committed', [0]]);
});

test('of two logins that end together, one stays open', async () => {
  const { attempt, timeOut, open } = withHangingLogins();
  const [slow, later] = [await timeOut(), await attempt()];
  for (const { logIn } of [slow, later]) logIn(PASSWORD);
  expect([await later.result, open().length]).toEqual(['committed', 1]);
});

test('at most ten attempts stay open after their timeout, and those are the oldest', async () => {
  const { timeOut, open } = withHangingLogins({ connectionTimeoutMillis: 100 });
  for (let count = 0; count < 12; count++) await timeOut(100);
  expect(open()).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8, 9]);
});

test('a hanging attempt that is reset does not end a later one', async () => {
  const { attempt, timeOut, open, sockets } = withHangingLogins();
  const [hanging, later] = [await timeOut(), await attempt()];
  sockets[0].destroy(new Error('reset'));
  await hanging.closed;
  later.logIn(PASSWORD);
  expect([await later.result, open(), vi.getTimerCount()]).toEqual(['committed', [1], 0]);
});

test('a slow login that is refused is reported once, in place of the next timeout', async () => {
  const { attempt, timeOut } = withHangingLogins();
  const slow = await timeOut();
  slow.logIn('wrong');
  await slow.closed;
  const { result } = await attempt();
  vi.advanceTimersByTime(3_000);
  expect(await result).toMatch(/^DRIVER_FAILED: .* authentication failed/);
  await timeOut();
});

test('close() leaves no socket and no timer of any attempt, and nothing connects afterwards', async () => {
  const { transact, attempt, timeOut, open, close } = withHangingLogins();
  await timeOut();
  await timeOut();
  const { result } = await attempt();
  close();
  expect([await result, await transact()]).toEqual(Array(2).fill(expect.stringMatching(/^DRIVER_DISCONNECTED/)));
  expect([open(), vi.getTimerCount()]).toEqual([[], 0]);
});

test('a class of clients that connects only after close() is closed too', async () => {
  const token = Promise.withResolvers<void>();
  class WithToken extends pg.Client {
    override connect = () => token.promise.then(() => super.connect());
  }
  const { transact, open, sockets, close } = withHangingLogins({ Client: WithToken, password: PASSWORD });
  void transact();
  const [socket] = sockets;
  close();
  await once(socket, 'close');
  token.resolve();
  await once(socket, 'connect');
  await new Promise((resolve) => socket.once('close', resolve));
  expect(open()).toEqual([]);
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

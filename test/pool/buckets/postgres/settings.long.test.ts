// Settings with which pg connects work for a pool too, and those that would merge two environments are refused.
import { AsyncLocalStorage } from 'node:async_hooks';
import { chmod, mkdtempDisposable } from 'node:fs/promises';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import pg from 'pg';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { PASSWORD, type PostgresServer } from '../../../../scripts/harness/postgres-server.mjs';
import { Pool } from '../../../../src/pool/index.ts';
import { graftHere } from '../../../cli/graft-here.ts';
import { startPostgres } from '../../../support/pool-backends.ts';
import { Contest, LIMIT, PROMISE_MS, refusalOf, urlOfNewRole } from './members.ts';

let server: PostgresServer;
let sockets: { path: string } & AsyncDisposable;
beforeAll(async () => {
  sockets = await mkdtempDisposable(join(tmpdir(), 'graft-sockets-'));
  await chmod(sockets.path, 0o777);
  server = await startPostgres('postgres', { settings: { unix_socket_directories: sockets.path } });
  await server.sql('CREATE SCHEMA staging', `CREATE ROLE "app@corp" SUPERUSER LOGIN PASSWORD '${PASSWORD}'`);
}, 300_000);
afterAll(async () => {
  await server[Symbol.asyncDispose]();
  await sockets[Symbol.asyncDispose]();
});

const joinWith = (postgres) => Pool.join({ name: 'orders', postgres, initTimeoutMs: 30_000 });
const withPath = (schema: string) => `${server.url}?options=-c search_path=${schema}`;
const login = () => ({ host: '127.0.0.1', port: server.port, user: 'graft', database: 'postgres' });
const ADVICE =
  /^INVALID_OPTION: the search path selects the schema "staging".* postgresSchema: 'public'.* Stop all .* For a new/;

test.each([
  ['a final line break', () => `${server.url}\n`],
  ['a final CR LF', () => `${server.url}?application_name=app\r\n`],
  ['an @ in the user', () => `postgres://127.0.0.1:${server.port}/postgres?user=app@corp&password=${PASSWORD}`],
  ['an @ in a parameter', () => `${server.url}?application_name=app@1.2`],
  ['another scheme', () => server.url.replace('postgres:', 'pg:')],
  ['socket:', () => `socket:${sockets.path}?db=postgres&port=${server.port}&user=graft&password=${PASSWORD}`],
  ['a socket as its host', () => `postgres://graft:${PASSWORD}@/postgres?host=${sockets.path}&port=${server.port}`],
])('a URL with %s works as in pg, also in a pg.Pool', async (_, url) => {
  const lent = new pg.Pool({ connectionString: url() });
  onTestFinished(() => lent.end());
  await lent.query('SELECT');
  for (const postgres of [url(), lent]) await expect((await joinWith(postgres)).close()).resolves.toBeUndefined();
});

test("a URL object works, and so does a pg.Pool with an ORM's options or its own class of clients", async () => {
  class WithToken extends pg.Client {
    constructor(config) {
      super({ ...config, password: PASSWORD });
    }
  }
  const pools = [
    { password: PASSWORD, type: 'postgres' },
    { Client: WithToken },
    { password: PASSWORD, Client: null },
  ].map((options) => new pg.Pool({ ...login(), ...options }));
  for (const postgres of [new URL(server.url), ...pools]) {
    await expect((await joinWith(postgres)).close()).resolves.toBeUndefined();
  }
});

test('a search path with another schema is refused, wherever it is set, and no table is created', async () => {
  const role = await urlOfNewRole(server, 'stager');
  await server.sql('ALTER ROLE stager SET search_path = staging', 'GRANT ALL ON SCHEMA staging TO stager');
  const onConnect = (client) => client.query('SET search_path = staging');
  const pools = [
    new pg.Pool({ connectionString: server.url, onConnect }),
    new pg.Pool({ connectionString: server.url }).on('connect', onConnect),
  ];
  onTestFinished(() => Promise.all(pools.map((each) => each.end())));
  for (const postgres of [withPath('staging,public'), role, ...pools]) {
    expect(await refusalOf(postgres)).toMatch(ADVICE);
  }
  for (const [command, ...rest] of [['status'], ['run', '--election', 'e', '--', 'true']]) {
    const words = [command, '--pool', 'orders', '--postgres', role, ...rest];
    expect(await graftHere(words, { env: { PATH: process.env['PATH'] } })).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('--postgres-schema public'),
    });
  }
  vi.stubEnv('PGOPTIONS', '-c search_path=staging');
  onTestFinished(() => void vi.unstubAllEnvs());
  expect(await refusalOf(server.url)).toMatch(ADVICE);
  expect(await server.sql("SELECT to_regclass('staging.graft_keys')")).toBe('');
});

test("members with postgresSchema 'public', or whose search path selects no schema, stay in one pool", async () => {
  const contest = new Contest({ name: 'kept' });
  await contest.join({ postgres: withPath('staging'), postgresSchema: 'public' });
  await contest.join({ postgres: withPath('missing') });
  await contest.leader();
  const leaders = await Promise.all(contest.members.map(({ pool }) => pool.leaderOf('nightly')));
  expect(leaders[0]?.term).toBe(leaders[1]?.term);
  expect(await server.sql("SELECT to_regclass('staging.graft_keys')")).toBe('');
  contest.expectSafety();
});

test('a search path that changes after the join does not stop the member at its next connection', async () => {
  const postgres = await urlOfNewRole(server, 'moved');
  await server.sql('ALTER ROLE moved SUPERUSER');
  const contest = new Contest({ name: 'moved', postgres });
  const { pool } = await contest.join();
  await server.sql(
    'ALTER ROLE moved SET search_path = staging',
    "SELECT pg_terminate_backend(pid, 10000) FROM pg_stat_activity WHERE usename = 'moved'",
  );
  void pool.lead('later', () => undefined);
  await vi.waitFor(() => expect(pool.isLeader('later')).toBe(true), LIMIT);
});

test('a function in stream is called once for each connection, and its socket is closed', async () => {
  const stream = vi.fn(() => Object.assign(connect(server.port, '127.0.0.1'), { connect: () => undefined }));
  await (await joinWith({ connectionString: server.url, stream })).close();
  expect(stream.mock.results.map(({ value }) => value.destroyed)).toEqual([true]);
});

test('queries do not run in the async context of Pool.join or lead, but the work does', async () => {
  const [span, spans, { query }] = [new AsyncLocalStorage(), new Set(), pg.Client.prototype];
  const spy = vi.spyOn(pg.Client.prototype, 'query').mockImplementation(function (...given) {
    spans.add(span.getStore());
    return query.apply(this, given);
  });
  onTestFinished(() => spy.mockRestore());
  await using pool = await span.run('start', () =>
    Pool.join({ name: 'traced', postgres: server.url, promiseMs: PROMISE_MS }),
  );
  const work = vi.fn(() => span.getStore());
  void span.run('lead', () => pool.lead('nightly', work));
  await vi.waitFor(() => expect(work).toHaveReturnedWith('lead'), LIMIT);
  expect([...spans]).toEqual([undefined]);
});

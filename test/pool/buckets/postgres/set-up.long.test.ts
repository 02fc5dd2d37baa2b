// What a pool on PostgreSQL needs, and its errors if that is missing.
import { pathToFileURL } from 'node:url';
import pg from 'pg';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { freePort } from '../../../../scripts/harness/ports.mjs';
import { PASSWORD, type PostgresServer, startPgBouncer } from '../../../../scripts/harness/postgres-server.mjs';
import { Subprocess } from '../../../../scripts/harness/subprocess.mjs';
import { ensurePgBouncer } from '../../../../scripts/install/ensure-postgres.mjs';
import { Pool } from '../../../../src/pool/index.ts';
import { graftHere } from '../../../cli/graft-here.ts';
import { DIST } from '../../../support/built.ts';
import { startPostgres } from '../../../support/pool-backends.ts';
import { Authority } from '../../../transport/http/certificates.ts';
import { Contest, closedAfterTest, LIMIT, PROMISE_MS, proxyOf, refusalOf, urlOfNewRole } from './members.ts';

let server: PostgresServer;
let ca: Buffer;
beforeAll(async () => {
  await using authority = await Authority.create();
  const { cert, key } = await authority.issue(['localhost']);
  ca = await authority.certificate;
  const settings = {
    ssl: 'on',
    ssl_cert_file: '../cert',
    ssl_key_file: '../key',
    password_encryption: 'scram-sha-256',
  };
  server = await startPostgres('postgres', { settings, files: { cert, key } });
}, 300_000);
afterAll(() => server[Symbol.asyncDispose]());

test.each([
  ['its schema is missing', 'missing', 'SELECT'],
  ['it may not use the schema', 'closed', 'CREATE SCHEMA closed'],
  ['it may not create tables', 'open', 'CREATE SCHEMA open; GRANT USAGE ON SCHEMA open TO PUBLIC'],
])('a role gets the statements for an administrator if %s, and they are enough', async (_, postgresSchema, setUp) => {
  await server.sql(setUp);
  for (const role of [`App-${postgresSchema}`, `second-${postgresSchema}`]) {
    const postgres = await urlOfNewRole(server, role);
    const [, statements] = /^BUCKET_UNFIT: .* run: (.*)$/.exec(await refusalOf(postgres, { postgresSchema }));
    await server.sql(statements);
    const contest = new Contest({ name: role, postgres, postgresSchema });
    await contest.join();
    expect((await contest.leader()).codes).toEqual([]);
    await vi.waitFor(async () => {
      const flags = ['--pool', role, '--postgres', postgres, '--postgres-schema', postgresSchema];
      expect(await graftHere(['status', ...flags])).toMatchObject({ code: 0, stderr: '' });
    }, LIMIT);
  }
});

test('a wrong password or database, or an unreadable URL, is refused at once', async () => {
  const { url } = server;
  expect(await refusalOf(url.replace(PASSWORD, `${PASSWORD}x`))).toMatch(/^DRIVER_FAILED: .* authentication failed/);
  expect(await refusalOf(`${url}x`)).toMatch(/^DRIVER_FAILED: .*database.*postgresx/);
  expect(await refusalOf(`${url}?sslrootcert=/nowhere.pem`)).toMatch(/^INVALID_OPTION: .*nowhere\.pem/);
  expect(await refusalOf(`postgres://graft:${PASSWORD}`)).toMatch(/^INVALID_OPTION: .*Invalid URL/);
});

test('a failure without a specific code is retried until initTimeoutMs, whose error quotes it', async () => {
  const bouncer = closedAfterTest(await startPgBouncer(await ensurePgBouncer(), server));
  const reader = await urlOfNewRole(server, 'reader');
  await server.sql('ALTER ROLE reader SET default_transaction_read_only = on');
  const failures = [
    [bouncer.url.replace(PASSWORD, `${PASSWORD}x`), 'authentication failed'],
    [`${bouncer.url}x`, 'database.*postgresx'],
    [`${bouncer.url}?sslmode=verify-full`, 'does not support SSL'],
    [`${server.url}?sslmode=verify-full`, 'certificate'],
    [reader, 'is read-only: connect to the primary'],
  ];
  expect(await Promise.all(failures.map(([url]) => refusalOf(url, { initTimeoutMs: 4_000 })))).toEqual(
    failures.map(([, cause]) => expect.stringMatching(`^DRIVER_FAILED: .*${cause}.* Gave up after 4000 ms`)),
  );
});

test('an old version and a newer format are refused', { timeout: 300_000 }, async () => {
  const old = closedAfterTest(await startPostgres('postgres-12'));
  expect(await refusalOf(old.url)).toMatch(/^BUCKET_UNFIT: .* has version 12: upgrade it to 13 or newer$/);
  await server.sql(
    "CREATE SCHEMA newer CREATE TABLE graft_keys (); COMMENT ON TABLE newer.graft_keys IS 'graft-election format 2'",
  );
  expect(await refusalOf(server.url, { postgresSchema: 'newer' })).toMatch(/format 2: upgrade graft-election$/);
});

test('join waits for a server until initTimeoutMs or its signal', async () => {
  const refusing = server.url.replace(`:${server.port}/`, `:${await freePort()}/`);
  expect(await refusalOf(refusing, { initTimeoutMs: 1_000 })).toMatch(/^DRIVER_FAILED: .*ECONNREFUSED.* 1000 ms/);
  const { url, link, silence } = await proxyOf(server);
  const cures = silence();
  expect(await refusalOf(url, { initTimeoutMs: 200 })).toMatch(/^DRIVER_FAILED: .* does not respond/);
  expect(await refusalOf(url, { signal: AbortSignal.timeout(200) })).toMatch(/aborted due to timeout/);
  for (const cure of cures) cure();
  const mend = link.cut();
  const joining = Pool.join({ name: 'orders', postgres: url, initTimeoutMs: 30_000 });
  setTimeout(mend, 300);
  await expect(joining.then((pool) => pool.close())).resolves.toBeUndefined();
});

test('a command creates no tables', async () => {
  const status = (...words: string[]) => graftHere(['status', '--pool', 'orders', '--postgres', server.url, ...words]);
  expect(await status('--postgres-schema', 'typo')).toMatchObject({
    code: 6,
    stderr: expect.stringContaining('has no graft_keys'),
  });
  expect(await server.sql("SELECT to_regnamespace('typo')")).toBe('');
});

test('an exhausted pg.Pool lends its TLS settings and password function, which is asked for each connection', async () => {
  const password = vi.fn(async () => PASSWORD);
  const lent = new pg.Pool({
    host: 'localhost',
    port: server.port,
    user: 'graft',
    database: 'postgres',
    password,
    ssl: { ca },
    max: 1,
    application_name: 'lent',
    query_timeout: 1,
  });
  const held = await lent.connect();
  onTestFinished(() => lent.end());
  onTestFinished(() => held.release());
  held.on('error', () => undefined);
  const contest = new Contest({ name: 'lent', postgres: lent });
  await contest.join();
  await contest.leader();
  const own = `FROM pg_stat_ssl JOIN pg_stat_activity USING (pid) WHERE application_name = 'lent' AND pid <> ${held.processID}`;
  expect(await server.sql(`SELECT ssl, pg_terminate_backend(pid) ${own}`)).toBe('t|t');
  await vi.waitFor(() => expect(password).toHaveBeenCalledTimes(3), LIMIT);
  expect([lent.totalCount, lent.waitingCount, contest.tokens.length, contest.messages]).toEqual([1, 0, 1, []]);
});

test('writes that keep failing are reported, although the polls between them succeed', async () => {
  const contest = new Contest({ postgres: server.url, postgresSchema: 'full' });
  await contest.join();
  await contest.leader();
  await server.sql('ALTER TABLE "full".graft_keys ADD CONSTRAINT no_space CHECK (false) NOT VALID');
  await vi.waitFor(() => expect(contest.messages.filter((text) => text.includes('no_space'))).toHaveLength(1), LIMIT);
});

const MEMBER = `
  import { once } from 'node:events';
  import { createRequire } from 'node:module';
  const [library, postgres] = process.argv.slice(1);
  const { Pool } = await import(library + '/pool/index.js');
  const pool = await Pool.join({ name: 'exits', postgres, promiseMs: ${PROMISE_MS}, logger: console });
  void pool.lead('nightly', () => undefined);
  await once(process.stdin.resume(), 'end');
  await pool.close();
  console.log('loaded', Object.keys(createRequire(library).cache).filter((path) => /node_modules.@?nats/.test(path)));
`;

test.each(['responds', 'is silent'])(
  'after close() the process exits if the server %s, and has loaded no NATS client',
  async (state) => {
    const { url, silence } = await proxyOf(server);
    const args = ['--input-type=module', '-e', MEMBER, pathToFileURL(DIST).href, url];
    await using member = new Subprocess(process.execPath, args, { stdin: 'pipe' });
    await member.prints(/leads nightly/);
    if (state === 'is silent') silence();
    member.closeInput();
    expect(await member.ended).toBe(0);
    expect(member.output).toContain('loaded []');
    expect(member.output).not.toContain(PASSWORD);
  },
);

// The options and flags of a pool on PostgreSQL that are refused without a server.
import { readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { inspect } from 'node:util';
import pg from 'pg';
import { expect, onTestFinished, test, vi } from 'vitest';
import { parsePostgresSource } from '../../../../src/pool/buckets/postgres/postgres-options.ts';
import { Pool } from '../../../../src/pool/index.ts';
import { graftHere } from '../../../cli/graft-here.ts';

const URL = 'postgres://app:hunter2@127.0.0.1:1/orders';
const LOGIN = { host: '127.0.0.1', port: 1, user: 'app', password: 'hunter2' };

test.each([
  [{ postgres: undefined }, /^MISSING_DRIVER: postgres is undefined/],
  [{ postgres: undefined, promiseMs: 1_000 }, /^MISSING_DRIVER: postgres is undefined/],
  [{ postgres: '' }, /^INVALID_OPTION: postgres is empty/],
  [{ postgres: null }, /must be a postgres:\/\/ URL/],
  [{ postgres: `"${URL}"` }, /without quotation marks/],
  [{ postgres: { connectionString: ` ${URL}` } }, /begins with postgres:\/\//],
  [{ postgres: '//app:hunter2@db/orders' }, /begins with postgres:\/\//],
  [{ postgres: 'host=db password=hunter2' }, /begins with postgres:\/\//],
  [{ postgres: 'postgres://app:12/hunter2@db/orders' }, /percent-encode/],
  [{ postgres: 'postgres://app:12?hunter2=x@db/orders?user=app' }, /percent-encode/],
  [{ postgres: 'postgres://app:12/a?b=hunter2@db/orders' }, /percent-encode/],
  [{ postgres: 'postgres://app:a@hunter2/b@db/orders\n' }, /percent-encode/],
  [{ postgres: 'socket://app:a/hunter2@/run/postgresql' }, /percent-encode/],
  [{ postgres: { url: URL } }, /^INVALID_OPTION: pg has no option postgres\.url\. If this pool already runs.* Use /],
  [{ postgres: { client: 'pg', connection: URL } }, /no option postgres\.client or postgres\.connection\./],
  [{ postgres: { ...LOGIN, sslmode: 'require' } }, /no option postgres\.sslmode\./],
  [{ postgres: { ...LOGIN, tls: {} } }, /no option postgres\.tls\./],
  [{ postgres: { ...LOGIN, schema: 'staging' } }, /postgres\.schema\..* 'public'.* Stop all .* as postgresSchema/],
  [{ postgres: { ...LOGIN, ssl: 'require' } }, /^INVALID_OPTION: .* ssl must be a boolean/],
  [
    { postgres: { connectionString: 'postgres://app:#hunter2@db/orders' } },
    /postgres\.connectionString .* percent-encode/,
  ],
  [{ postgres: new pg.Client(URL) }, /the options of a pg\.Client, or a pg\.Pool/],
  [{ postgres: new (class Orm {})() }, /the options of a pg\.Client, or a pg\.Pool/],
  [{ postgres: URL, postgresSchema: 'x'.repeat(64) }, /postgresSchema .* 1 to 63 bytes/],
  [{ postgres: URL, postgresSchema: '' }, /postgresSchema .* 1 to 63 bytes/],
  [{ postgres: `${URL}?schema=staging` }, /schema "staging".* give postgresSchema/],
  [{ postgres: new pg.Pool({ connectionString: `${URL}?a=b&schema=staging` }) }, /give postgresSchema/],
  [{ postgres: `${URL}?schema=public`, initTimeoutMs: 50 }, /^DRIVER_FAILED/],
  [{ postgres: `${URL}?schema=staging`, postgresSchema: 'public', initTimeoutMs: 50 }, /^DRIVER_FAILED/],
  [{ postgres: URL, bucket: 'b' }, /bucket has no meaning with postgres/],
  [{ postgres: URL, jetstreamDomain: 'hub' }, /jetstreamDomain has no meaning with postgres/],
  [{ postgres: URL, jetstream: {} }, /jetstream and postgres are both given/],
  [{ postgres: URL, rpc: {} }, /rpc and postgres are both given/],
  [{ postgres: URL, initTimeoutMs: 0 }, /initTimeoutMs is 0/],
  [{ jetstream: {}, postgresSchema: 'graft' }, /postgresSchema has no meaning without postgres/],
])('options %# are refused, and the error does not show the password', async (options, message) => {
  const error = await Pool.join({ name: 'orders', ...options }).catch((thrown) => thrown);
  expect(`${error.code}: ${error.message}`).toMatch(message);
  expect(inspect(error, { depth: null })).not.toContain('hunter2');
});

test('every option that the installed pg reads is accepted', async () => {
  const { resolve } = createRequire(import.meta.url);
  const files = ['pg/lib/client.js', 'pg/lib/connection-parameters.js', 'pg-pool'];
  const code = await Promise.all(files.map((file) => readFile(resolve(file), 'utf8')));
  const reads = /(?<=\bval\(')\w+|(?<=\b(?:c|this\.options)\.)\w+|(?<=\bconfig\.)(?:connection|keepAlive)\w+/g;
  const names = new Set(code.join().match(reads)).difference(new Set(['connection']));
  expect(names.size).toBeGreaterThan(30);
  const config = Object.fromEntries(names.values().map((name) => [name, URL]));
  expect(parsePostgresSource(config)).toBe(config);
});

test('NODE_PG_FORCE_NATIVE is refused', async () => {
  vi.stubEnv('NODE_PG_FORCE_NATIVE', '1');
  onTestFinished(() => void vi.unstubAllEnvs());
  await expect(Pool.join({ name: 'orders', postgres: URL })).rejects.toMatchObject({
    code: 'INVALID_OPTION',
    message: expect.stringContaining('NODE_PG_FORCE_NATIVE is set'),
  });
});

test.each([
  [['--postgres', URL, '--jetstream'], {}, /--jetstream has no meaning with --postgres/],
  [
    ['--server', 'nats://127.0.0.1:1'],
    { GRAFT_POSTGRES_URL: URL },
    /--server has no meaning with \$GRAFT_POSTGRES_URL/,
  ],
  [['--postgres', URL, '--tlsca', 'ca.pem'], {}, /TLS of PostgreSQL are set in its URL/],
  [[], { GRAFT_POSTGRES_URL: '' }, /\$GRAFT_POSTGRES_URL is empty/],
  [[], { GRAFT_POSTGRES_URL: 'app:hunter2@db' }, /\$GRAFT_POSTGRES_URL is not a valid URL/],
  [['--postgres', `${URL}?schema=staging`], {}, /give --postgres-schema/],
  [[URL], {}, /is not an option/],
  [['--postgres-schema', 'graft'], {}, /give --postgres too/],
])(
  'flags %# are a usage error of each command, which does not show the password',
  async (flags, variables, message) => {
    const env = { ...variables, PATH: process.env['PATH'] };
    for (const [command, ...rest] of [
      ['status'],
      ['drain', '--member', 'a'],
      ['run', '--election', 'e', '--', 'true'],
    ]) {
      const { code, stderr } = await graftHere([command, '--pool', 'orders', ...flags, ...rest], { env });
      expect([code, stderr]).toEqual([2, expect.stringMatching(message)]);
      expect(stderr).not.toContain('hunter2');
    }
  },
);

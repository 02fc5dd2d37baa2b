// A marked secret goes through every credential option, also where it does not belong, and appears in no output.
import { inspect } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { NatsServer } from '../../../scripts/harness/nats-server.mjs';
import { freePort } from '../../../scripts/harness/ports.mjs';
import { HttpInquirer } from '../../../src/transport/http/index.ts';
import { OwnConnection } from '../../../src/transport/nats/own-connection/own-connection.ts';
import { Credentials } from '../../../src/transport/peers/credentials.ts';
import { temporaryFiles } from '../../support/temporary-files.ts';
import { recordWarnings } from '../../support/warnings.ts';
import { graftHere } from '../graft-here.ts';

const MARK = 'MARKEDSECRET';
const SEED = `SU${MARK}${'A'.repeat(44)}`;
const FORMS = {
  token: `a-${MARK}-0123456789`,
  'quoted token': `"a-${MARK}-0123456789"`,
  base64: `/x${MARK}/0123456789abcdefghijklmnopqr=`,
  seed: SEED,
  PEM: `-----BEGIN PRIVATE KEY-----\n${MARK}\n-----END PRIVATE KEY-----\n`,
  'data URI': `data:;base64,${MARK}`,
  JSON: `{"token": "${MARK}", "url": "nats://n1"`,
};

let server: NatsServer;
let peers: string;
beforeAll(async () => {
  server = await NatsServer.start({ config: 'authorization { timeout: 30, token: "another" }' });
  // This server speaks no HTTP, so every query fails.
  peers = `a=${server.url.replace('nats:', 'https:')}`;
});
afterAll(() => server[Symbol.asyncDispose]());

/** Returns a function that runs a command which must fail, and checks its output and all warnings. */
function checker() {
  const warnings = recordWarnings();
  return async (args: readonly string[], env = {}) => {
    const { code, stdout, stderr } = await graftHere(args, { env: { NATS_URL: server.url, ...env } });
    expect(code, stderr).toBeGreaterThan(1);
    expect(stdout + stderr + String(await warnings()), args.join(' ')).not.toContain(MARK);
  };
}
const STATUS = ['status', '-c', 'x', '--timeout', '50ms'];

test.each(Object.entries(FORMS))(
  'a secret (%s) in a flag, variable, file or context is not shown',
  async (_, secret) => {
    const [check, write] = [checker(), await temporaryFiles()];
    const file = await write('file', secret);
    for (const flag of ['user', 'token']) await check([...STATUS, `--${flag}=${secret}`]);
    await check([...STATUS, '--user=u', `--password=${secret}`]);
    for (const value of [secret, file]) {
      for (const name of ['NATS_CREDS', 'NATS_NKEY', 'NATS_CA']) await check(STATUS, { [name]: value });
      await check([...STATUS, `--tlscert=${file}`, `--tlskey=${value}`]);
      await check([...STATUS, '--peers', peers, `--secret-file=${value}`]);
      await check([...STATUS, '--peers', peers, `--tlscert=${value}`, `--tlskey=${value}`, `--tlsca=${value}`]);
    }
    await check([...STATUS, '--context', file]);
    for (const field of ['password', 'token', 'creds', 'nkey', 'ca', 'user_jwt']) {
      await check([
        ...STATUS,
        '--context',
        await write('context.json', JSON.stringify({ user: 'u', [field]: secret })),
      ]);
    }
    if (secret.startsWith('data:')) return;
    const node = [
      '-c',
      'x',
      '--voters',
      'a',
      '--id',
      'a',
      '--dir',
      file,
      '--peers',
      `a=http://127.0.0.1:${await freePort()}`,
    ];
    await check(['kv', ...node, '--serve', '0', `--token-file=${secret}`]);
  },
);

test('a password in an address is not shown', async () => {
  const check = checker();
  const host = new URL(server.url).host;
  for (const url of [`nats://u:${MARK}@${host}`, `nats://${MARK}%@${host}`, `"nats://u:${MARK}@${host}"`])
    await check(STATUS, { NATS_URL: url });
  for (const peer of [
    `https://u:${MARK}@${host}`,
    `https://u:${MARK}=@${host}`,
    `a=https://u:${MARK}@${host}`,
    `a=https://u:${MARK}@${host}x`,
  ]) {
    await check([...STATUS, '--peers', peer]);
    await check([
      'run',
      '-c',
      'x',
      '--voters',
      'a',
      '--id',
      'a',
      '--log',
      '/nonexistent/a',
      '--peers',
      peer,
      '--',
      'true',
    ]);
  }
});

test.each(Object.entries(FORMS))(
  "a secret (%s) in the library's options is in no error or its causes",
  async (_, secret) => {
    const { signal } = new AbortController();
    const nats = (options: object) => () => OwnConnection.open({ source: { servers: server.url, ...options }, signal });
    const attempts = [
      ...['credentialsFile', 'nkeyFile', 'token'].map((name) => nats({ [name]: secret })),
      ...['key', 'keyFile', 'cert', 'certFile', 'ca', 'caFile'].map((name) => nats({ tls: { [name]: secret } })),
      () => new Credentials({ secretFile: secret }).read(),
      () => new Credentials({ tls: { cert: secret, keyFile: secret, ca: secret } }).read(),
      async () => new HttpInquirer({ peers: { a: 'https://127.0.0.1:1' }, secret: `${secret} ` }),
    ];
    for (const attempt of attempts) {
      const error = await attempt().then(
        () => 'no error',
        (cause) => cause,
      );
      expect(error).toHaveProperty('code');
      expect(inspect(error, { depth: 9 })).not.toContain(MARK);
    }
  },
);

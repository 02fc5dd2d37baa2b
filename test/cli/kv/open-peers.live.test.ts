import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { NatsServer } from '../../../scripts/harness/nats-server.mjs';
import { freePort } from '../../../scripts/harness/ports.mjs';
import { temporaryFiles } from '../../support/temporary-files.ts';
import { Authority } from '../../transport/http/certificates.ts';
import { graftHere } from '../graft-here.ts';

/** Starts a node, and stops it once it serves. `FILE` in the flags stands for a file with a secret. */
async function start(flags: string) {
  const file = await (await temporaryFiles())('secret', 'Zq8sVb2LmXw4Tn6RkYp0');
  const args = `kv -c c --voters a --id a --serve 0 ${flags}`.split(' ').map((arg) => (arg === 'FILE' ? file : arg));
  const exit = new AbortController();
  const onStderr = (text: string) => text.includes('serves http') && exit.abort();
  const directory = join(dirname(file), 'a');
  const { code, stderr } = await graftHere([...args, '--dir', directory], { signal: exit.signal, onStderr });
  return { code, stderr, hasDirectory: existsSync(directory) };
}

async function warns(flags: string): Promise<boolean> {
  const { code, stderr } = await start(flags);
  expect(code, stderr).toBe(0);
  return stderr.includes('can join as a peer');
}

test.each(['http', 'grpc'])('over %s, tokens for clients without a secret for peers get a warning', async (scheme) => {
  const address = async () => `--address ${scheme}://127.0.0.1:${await freePort()}`;
  expect(await warns(`${await address()} --token-file FILE`)).toBe(true);
  expect(await warns(`${await address()} --token-file FILE --secret-file FILE`)).toBe(false);
  expect(await warns(await address())).toBe(false);
});

test('an unusable secret file is refused before the directory is created', async () => {
  const file = await (await temporaryFiles())('secret', '-'.repeat(20));
  const directory = join(dirname(file), 'a');
  const args = `kv -c c --voters a --id a --serve 0 --address http://127.0.0.1:${await freePort()}`.split(' ');
  const { code, stderr } = await graftHere([...args, '--secret-file', file, '--dir', directory]);
  expect([code, stderr]).toEqual([6, expect.stringContaining('begin it with #')]);
  expect(existsSync(directory)).toBe(false);
});

const USERS = 'authorization { users: [{ user: u, password: p }] }';

test.each([
  ['', '', true],
  ['', 'u:p@', true],
  [`${USERS}, no_auth_user: u`, '', true],
  [USERS, 'u:p@', false],
])('over NATS with the configuration "%s" and the login "%s", a warning is %s', async (config, login, expected) => {
  await using server = await NatsServer.start({ config });
  expect(await warns(`--token-file FILE --server ${server.url.replace(/^(nats:\/\/)?/, `nats://${login}`)}`)).toBe(
    expected,
  );
});

/** A short form of 127.0.0.1, which counts as another machine. */
const REMOTE = '127.1';
const GUARDED = '--token-file FILE --allow-admin';

test.each([
  ['', ''],
  ['', 'u:p@'],
  [`${USERS}, no_auth_user: u`, ''],
])('backups over a remote NATS with the configuration "%s" and the login "%s" are refused', async (config, login) => {
  await using server = await NatsServer.start({ config });
  expect(await start(`${GUARDED} --server nats://${login}${REMOTE}:${server.port}`)).toEqual({
    code: 2,
    stderr: expect.stringContaining('could take a backup of every key'),
    hasDirectory: false,
  });
});

test.each([
  [GUARDED, USERS, `u:p@${REMOTE}`],
  [GUARDED, '', '127.0.0.1'],
  ['--token-file FILE', '', REMOTE],
  ['--allow-admin', '', REMOTE],
])('a node starts with %s, the configuration "%s" and NATS at %s', async (flags, config, host) => {
  await using server = await NatsServer.start({ config });
  expect(await start(`${flags} --server nats://${host}:${server.port}`)).toMatchObject({ code: 0, hasDirectory: true });
});

describe('one CA for clients and peers', () => {
  let pem: Record<string, Buffer>;
  beforeAll(async () => {
    await using ours = await Authority.create();
    await using other = await Authority.create();
    const [identity, foreign] = [await ours.issue(['localhost', 'a']), await other.certificate];
    pem = { ...identity, foreign, both: Buffer.concat([foreign, identity.ca]) };
  });

  /** Returns a function that replaces `$ca` and the like with the path of that file. */
  async function withPaths() {
    const [write, paths] = [await temporaryFiles(), {}];
    for (const [name, content] of Object.entries(pem)) paths[name] = await write(`${name}.pem`, content);
    return (text: string) => text.replace(/\$(\w+)/g, (_, name) => paths[name]);
  }

  const TLS = '--tlscert $cert --tlskey $key --tlsca $ca --serve-cert $cert --serve-key $key';
  const outcomeOf = (isRefused: boolean) =>
    isRefused
      ? { code: 2, stderr: expect.stringMatching(/--client-ca.*Use another CA/s), hasDirectory: false }
      : { code: 0, hasDirectory: true };

  test.each([
    ['https', '--client-ca $ca --token-file FILE --allow-admin', true],
    ['grpcs', '--client-ca $ca --token-file FILE --allow-admin', true],
    ['https', '--client-ca $ca --token-file FILE', true],
    ['https', '--client-ca $ca --allow-admin', true],
    ['https', '--client-ca $ca --allow-step-down', true],
    ['https', '--client-ca $both --allow-admin', true],
    ['https', '--client-ca $ca', false],
    ['https', '--client-ca $ca --token-file FILE --allow-admin --secret-file FILE', false],
    ['https', '--client-ca $foreign --token-file FILE --allow-admin', false],
  ])('over %s with %s, the start is refused: %s', async (scheme, flags, isRefused) => {
    const line = `--peers a=${scheme}://127.0.0.1:${await freePort()} ${TLS} ${flags}`;
    expect(await start((await withPaths())(line))).toMatchObject(outcomeOf(isRefused));
  });

  test.each([
    ['verify: true }', '--client-ca $ca --token-file FILE', true],
    ['verify: true }', '--client-ca $ca --allow-admin', true],
    ['verify: true }', '--client-ca $foreign --token-file FILE --allow-admin', false],
    [`verify: true }, ${USERS}`, '--client-ca $ca --allow-admin --user u --password p', false],
    ['verify_and_map: true }, authorization { users: [{ user: a }] }', '--client-ca $ca --allow-admin', false],
  ])('over NATS with "%s" and %s, the start is refused: %s', async (rest, flags, isRefused) => {
    const fill = await withPaths();
    const config = fill(`tls { cert_file: "$cert", key_file: "$key", ca_file: "$ca", ${rest}`);
    await using server = await NatsServer.start({ config });
    const line = `--server tls://localhost:${server.port} ${TLS} ${flags}`;
    expect(await start(fill(line))).toMatchObject(outcomeOf(isRefused));
  });
});

import { nkeys } from 'nats';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { NatsServer } from '../../../scripts/harness/nats-server.mjs';
import { SAVED_FORMS, temporaryFiles } from '../../support/temporary-files.js';
import { Authority } from '../http/certificates.js';
import { CLIENT_PACKAGES, openWith } from './own-connections.js';

const user = nkeys.createUser();
const seedOf = (pair: typeof user) => new TextDecoder().decode(pair.getSeed());
const block = (name: string, text: string) => `-----BEGIN ${name}-----\n${text}\n------END ${name}------\n\n`;
/** The server knows its user by the key, and ignores the JWT. */
const JWT = block('NATS USER JWT', 'eyJ0eXAiOiJKV1QifQ.e30.c2ln');
const CREDS = JWT + block('USER NKEY SEED', seedOf(user));

let server: NatsServer;
beforeAll(async () => {
  server = await NatsServer.start({
    config: `authorization { timeout: 30, users = [{ nkey: ${user.getPublicKey()} }] }`,
  });
});
afterAll(() => server[Symbol.asyncDispose]());

async function signsIn(options: object, client = CLIENT_PACKAGES[0]): Promise<boolean> {
  const connection = await openWith(client, { servers: server.url, timeout: 30_000, ...options });
  await connection.flush();
  await connection.close();
  return true;
}

test.each(Object.entries(SAVED_FORMS))('a credentials file with %s signs in', async (_, save) => {
  const write = await temporaryFiles();
  expect(await signsIn({ credentialsFile: await write('user.creds', save(CREDS)) })).toBe(true);
});

test.each(CLIENT_PACKAGES)('a seed in UTF-16 below a retired one signs in with %s', async (client) => {
  const text = `\uFEFF# ${seedOf(nkeys.createUser())}\r\n${seedOf(user)}\r\n`;
  const nkeyFile = await (await temporaryFiles())('user.nk', Buffer.from(text, 'utf16le'));
  expect(await signsIn({ nkeyFile }, client)).toBe(true);
});

test.each([
  ['credentialsFile', JWT],
  ['credentialsFile', JWT + block('USER NKEY SEED', seedOf(user).slice(0, 40))],
  ['nkeyFile', user.getPublicKey()],
  ['nkeyFile', ''],
])('an unusable %s is named (%#)', async (option, content) => {
  const file = await (await temporaryFiles())('file', content);
  await expect(signsIn({ [option]: file })).rejects.toThrow(`${option} "${file}" holds no credentials`);
});

test('an unusable certificate, key or CA is named, and the server is not blamed', async () => {
  await using authority = await Authority.create();
  const { cert, key, ca } = await authority.issue(['a']);
  const write = await temporaryFiles();
  const tls = { certFile: await write('cert', cert), keyFile: await write('key', key), caFile: await write('ca', ca) };
  const junk = await write('junk', 'not PEM');
  for (const option of Object.keys(tls)) {
    await expect(signsIn({ tls: { ...tls, [option]: junk } })).rejects.toThrow(`tls.${option} "${junk}" has no usable`);
  }
  await expect(signsIn({ tls: { ca: 'not PEM' } })).rejects.toThrow('tls.ca has no usable certificate');
  await expect(signsIn({ tls })).rejects.toThrow('the server has no TLS');
});

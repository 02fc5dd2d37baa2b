import { nkeys } from 'nats';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { NatsServer } from '../../../scripts/harness/nats-server.mjs';
import { OwnConnection } from '../../../src/transport/nats/own-connection/own-connection.ts';
import { SAVED_FORMS, temporaryFiles, UTF16_FORMS } from '../../support/temporary-files.ts';
import { Authority } from '../http/certificates.ts';
import { CLIENT_PACKAGES, openWith } from './own-connections.ts';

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

test.each(CLIENT_PACKAGES)('a seed below a retired one signs in with %s', async (client) => {
  const text = `\uFEFF# ${seedOf(nkeys.createUser())}\r\n${seedOf(user)}\r\n`;
  const nkeyFile = await (await temporaryFiles())('user.nk', text);
  expect(await signsIn({ nkeyFile }, client)).toBe(true);
});

test.each([
  ['credentialsFile', CREDS, (file: string) => ({ credentialsFile: file })],
  ['nkeyFile', seedOf(user), (file: string) => ({ nkeyFile: file })],
  ['tls.caFile', '-----BEGIN CERTIFICATE-----', (file: string) => ({ tls: { caFile: file } })],
])('a %s in UTF-16 ends the start without a retry', async (option, content, optionsFor) => {
  const file = await (await temporaryFiles())('file', UTF16_FORMS['UTF-16'](content));
  const failed = () => expect.unreachable('the dial is retried');
  const source = { servers: server.url, ...optionsFor(file) };
  await expect(OwnConnection.open({ source, signal: new AbortController().signal, failed })).rejects.toMatchObject({
    code: 'INVALID_OPTION',
    message: `${option} "${file}" is not UTF-8, and may be UTF-16: save it as UTF-8`,
  });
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

// What happens to open streams and connections when their token or client CA is removed.
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { request as httpRequest } from 'node:http';
import { Agent, request } from 'node:https';
import { connect } from 'node:net';
import { createInterface } from 'node:readline';
import { Duplex } from 'node:stream';
import { text } from 'node:stream/consumers';
import { connect as connectTls } from 'node:tls';
import { beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { parseFlags } from '../../../src/cli/flags/flags.ts';
import { readServedCertificate, SERVED_TLS_FLAGS } from '../../../src/cli/kv/tls-flags.ts';
import { KvClient } from '../../../src/client/index.ts';
import { ClientTrust } from '../../../src/kv/server/client-trust.ts';
import { KvAccess } from '../../../src/kv/server/kv-access.ts';
import { temporaryFiles } from '../../support/temporary-files.ts';
import { Authority, type Identity } from '../../transport/http/certificates.ts';
import { serve, until } from './served-map.ts';

const [KEPT, REVOKED] = ['Zq8sVb2LmXw4Tn6RkYp0', 'HdJc5Ue7Ga1Fo3Ki9NyB'];
const bearer = (token: string) => ({ authorization: `Bearer ${token}` });
let kept: Identity;
let removed: Identity;
let chained: Identity;

beforeAll(async () => {
  await using one = await Authority.create();
  await using other = await Authority.create('removed');
  await using intermediate = await one.intermediate();
  [kept, removed, chained] = await Promise.all([one, other, intermediate].map((ca) => ca.issue(['localhost'])));
  chained = { ...chained, cert: Buffer.concat([chained.cert, chained.ca]) };
});

/** Returns the keys and errors of a change stream, as a list that grows. */
function eventsOf(input: NodeJS.ReadableStream): string[] {
  const events: string[] = [];
  createInterface({ input })
    .on('error', () => undefined)
    .on('line', (line) => {
      const { kind, key, error, changes } = JSON.parse(line);
      if (kind !== 'current') events.push(key ?? error ?? changes[0].key);
    });
  return events;
}

async function serveWithTokens(limits = {}) {
  const file = await (await temporaryFiles())('tokens', `${KEPT}\n${REVOKED}`);
  const served = await serve(limits, file);
  const watch = async (token: string, path = '/changes') =>
    eventsOf(await served.open(`GET ${path}`, undefined, bearer(token)));
  const revoke = async () => {
    await writeFile(file, `read-only ${KEPT}`);
    await until(async () => (await served.ask('GET /kv/k', undefined, bearer(REVOKED))) === '401 WRONG_TOKEN');
  };
  return { ...served, watch, revoke };
}

test('the streams of a revoked token get no later change, and that of a demoted token goes on', async () => {
  const { watch, revoke, apply } = await serveWithTokens();
  const streams = await Promise.all([watch(REVOKED), watch(REVOKED, '/changes?since=0'), watch(KEPT)]);
  await revoke();
  apply({ key: 'later', value: 'v' });
  await until(() => streams.every(({ length }) => length > 0));
  expect(streams).toEqual([['WRONG_TOKEN'], ['WRONG_TOKEN'], ['later']]);
});

test('mutant: if only the headers are checked, a revoked token keeps reading', async () => {
  const mutant = vi.spyOn(KvAccess.prototype, 'checkNotRevoked').mockReturnValue();
  onTestFinished(() => mutant.mockRestore());
  const { watch, revoke, apply } = await serveWithTokens();
  const events = await watch(REVOKED);
  await revoke();
  apply({ key: 'later', value: 'v' });
  await until(() => events.includes('later'));
});

test('a revocation also ends an idle stream, an unread listing and an upload', async () => {
  const { watch, revoke, apply, open, port, machine } = await serveWithTokens({ confirmEveryMs: 50 });
  const value = 'x'.repeat(131_072);
  for (let at = 0; at < 256; at++) apply({ key: `large/${at}`, value });
  const idle = await watch(REVOKED, '/changes?prefix=idle');
  const listing = await open('GET /kv', undefined, bearer(REVOKED));
  const headers = { ...bearer(REVOKED), expect: '100-continue' };
  const upload = httpRequest({ host: '127.0.0.1', port, method: 'PUT', path: '/kv/k', headers, agent: false });
  await once(upload, 'continue');
  await revoke();
  const [response] = await once(upload.end('v'), 'response');
  expect([response.resume().statusCode, machine.get('k')]).toEqual([401, undefined]);
  await expect(text(listing)).rejects.toThrow('aborted');
  await until(() => idle.includes('WRONG_TOKEN'));
});

async function serveWithCas() {
  const write = await temporaryFiles();
  const caFile = await write('cas', Buffer.concat([kept.ca, removed.ca]));
  const flags = [`--serve-cert=${await write('cert', kept.cert)}`, `--serve-key=${await write('key', kept.key)}`];
  const certificate = await readServedCertificate(
    parseFlags(SERVED_TLS_FLAGS, [...flags, `--client-ca=${caFile}`], {}),
  );
  const served = await serve({}, undefined, certificate);
  const target = { host: '127.0.0.1', port: served.port, servername: 'localhost', ca: kept.ca };
  const get = async (path: string, identity: Identity, agent = new Agent()) =>
    (await once(request({ ...identity, ...target, path, agent }).end(), 'response'))[0];
  const removeCa = async () => {
    await writeFile(caFile, kept.ca);
    await until(() => certificate.pem.ca === String(kept.ca));
  };
  return { ...served, write, target, get, removeCa };
}

test('the streams of a removed CA end, also in a resumed session, and those of other CAs go on', async () => {
  const { get, removeCa, apply } = await serveWithCas();
  const resumed = async (identity: Identity) => {
    const agent = new Agent();
    await text(await get('/kv', identity, agent));
    const response = await get('/changes', identity, agent);
    expect(response.socket.isSessionReused()).toBe(true);
    return response;
  };
  const ending = [await get('/changes', removed), await resumed(removed)].map(eventsOf);
  const staying = [await get('/changes', kept), await get('/changes', chained), await resumed(kept)].map(eventsOf);
  await removeCa();
  staying.push(eventsOf(await resumed(chained)));
  apply({ key: 'later', value: 'v' });
  await until(() => [...ending, ...staying].every(({ length }) => length > 0));
  expect(ending).toEqual(Array(2).fill(['NODE_CLOSED']));
  expect(staying).toEqual(Array(4).fill(['later']));
});

test('mutant: if only the handshake is checked, a client of a removed CA keeps reading', async () => {
  using _trusted = vi.spyOn(ClientTrust.prototype, 'isTrusted').mockReturnValue(true);
  const { get, removeCa, apply } = await serveWithCas();
  const events = eventsOf(await get('/changes', removed));
  await removeCa();
  apply({ key: 'later', value: 'v' });
  await until(() => events.length > 0);
  expect(events).toEqual(['later']);
});

test('a handshake that spans the removal of its CA admits no request', async () => {
  const { target, removeCa, machine } = await serveWithCas();
  const raw = connect(target);
  const slow = new Duplex({ read: () => undefined, write: (bytes, _encoding, done) => raw.write(bytes, done) });
  const socket = connectTls({ ...removed, ...target, socket: slow });
  await once(raw, 'readable');
  await removeCa();
  raw.on('data', (bytes) => slow.push(bytes)).on('end', () => slow.push(null));
  socket.write('PUT /kv/k HTTP/1.1\r\nhost: localhost\r\ncontent-length: 1\r\n\r\nv');
  expect(String(await once(socket, 'data'))).toMatch(/^HTTP\/1.1 (?:503|408) .*connection: close/is);
  socket.destroy();
  expect(machine.size).toBe(0);
});

test('a client that has moved to the new CA loses no change or call, though all its connections are older', async () => {
  const { write, port, removeCa, apply, target } = await serveWithCas();
  const tls = { ca: kept.ca, certFile: await write('own', removed.cert), keyFile: await write('own-key', removed.key) };
  const kv = new KvClient({ endpoints: [`https://localhost:${port}`], tls });
  onTestFinished(() => kv.close());
  const watcher = kv.watch({ after: 0 });
  const nextKey = async () => (await watcher.next()).value.changes[0].key;
  await kv.set('before', 'v');
  expect(await nextKey()).toBe('before');
  await Promise.all(Array.from({ length: 4 }, () => kv.list()));
  const idle = connectTls({ ...removed, ...target });
  await once(idle, 'secureConnect');
  idle.write('GET /kv/before HTTP/1.1\r\nhost: localhost\r\n\r\n');
  const received = text(idle);
  await Promise.all([writeFile(tls.certFile, kept.cert), writeFile(tls.keyFile, kept.key)]);
  // The client reloads its files at most once a second.
  const replacedAtMs = performance.now();
  await until(() => performance.now() - replacedAtMs > 1_000);
  await removeCa();
  apply({ key: 'during', value: 'v' });
  await kv.set('after', 'v');
  expect([await nextKey(), await nextKey()]).toEqual(['during', 'after']);
  expect(await received).toMatch(
    /^HTTP\/1.1 200 .*HTTP\/1.1 408 .*"NODE_CLOSED".*client CA has been removed: reconnect/s,
  );
});

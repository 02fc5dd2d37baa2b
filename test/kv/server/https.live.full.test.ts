// graft kv over HTTPS: --serve-cert, --serve-key and --client-ca.

import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { Agent, type RequestOptions, request } from 'node:https';
import { connect } from 'node:net';
import { dirname, join } from 'node:path';
import { text } from 'node:stream/consumers';
import { connect as connectTls } from 'node:tls';
import { beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { freePort } from '../../../scripts/harness/ports.mjs';
import { parseFlags } from '../../../src/cli/flags/flags.ts';
import { readServedCertificate, SERVED_TLS_FLAGS } from '../../../src/cli/kv/tls-flags.ts';
import { httpsServers } from '../../../src/kv/server/https-server.ts';
import { KvAccess } from '../../../src/kv/server/kv-access.ts';
import { kvLimits } from '../../../src/kv/server/kv-limits.ts';
import { KvServer } from '../../../src/kv/server/kv-server.ts';
import { ServedCertificate } from '../../../src/kv/server/served-certificate.ts';
import { HttpListener } from '../../../src/transport/http/listener.ts';
import { graftHere } from '../../cli/graft-here.ts';
import { loneStore } from '../../support/lone-store.ts';
import { temporaryFiles } from '../../support/temporary-files.ts';
import { recordWarnings } from '../../support/warnings.ts';
import { Authority, type Identity } from '../../transport/http/certificates.ts';
import { serve, until } from './served-map.ts';

const TOKEN = 'Zq8sVb2LmXw4Tn6RkYp0';
const ADDRESS = { host: '127.0.0.1', port: 0 };
const HTTPS = '--serve-cert=$cert --serve-key=$key';
const MUTUAL = `${HTTPS} --client-ca=$ca`;
let ours: Identity;
let foreign: Identity;

beforeAll(async () => {
  const issue = async () => {
    await using authority = await Authority.create();
    return await authority.issue(['localhost', 'a']);
  };
  [ours, foreign] = await Promise.all([issue(), issue()]);
});

/** Writes the credentials to files. `args` splits a command line, in which `$cert` stands for the path of that file. */
async function credentialFiles() {
  const write = await temporaryFiles();
  const paths: Record<string, string> = {};
  for (const [name, content] of Object.entries({
    ...ours,
    foreign: foreign.ca,
    tokens: `read-only ${TOKEN}`,
    secret: TOKEN,
  }))
    paths[name] = await write(`${name}.pem`, content);
  paths.dir = join(dirname(paths.ca), 'a');
  const args = (line: string) => line.split(' ').map((word) => word.replace(/\$(\w+)/, (_, name) => paths[name]));
  const certificateFor = async (line: string) => readServedCertificate(parseFlags(SERVED_TLS_FLAGS, args(line), {}));
  return { paths, args, certificateFor };
}

/** Resolves with the status, or with the code of the error. */
const statusAt = (url: string, options: RequestOptions = {}) =>
  new Promise((resolve) => {
    request(`${url}/kv/k`, { ca: ours.ca, servername: 'localhost', agent: false, ...options }, (response) =>
      response.resume().on('end', () => resolve(response.statusCode)),
    )
      .on('error', ({ code }) => resolve(code))
      .end();
  });

async function serveHttps(line: string, { hasTokens = false, host = ADDRESS.host } = {}) {
  const files = await credentialFiles();
  const [lone, warn, certificate] = [loneStore({}), vi.fn(), await files.certificateFor(line)];
  const access = await KvAccess.open({
    host,
    tokenFile: hasTokens ? files.paths.tokens : undefined,
    certificate,
    warn,
  });
  const server = await KvServer.start(ADDRESS, access, { ...kvLimits(), closingMs: 1 });
  server.serve(lone.store);
  onTestFinished(() => server.close().then(() => access[Symbol.dispose]()));
  const { port } = new URL(server.url);
  return {
    ...files,
    ...lone,
    warn,
    certificate,
    port,
    status: (options?: RequestOptions) => statusAt(server.url, options),
  };
}

test('--client-ca admits only its certificates, from any host but from no web page', async () => {
  const { status, machine, warn } = await serveHttps(MUTUAL, { host: 'kv.example' });
  for (const maxVersion of ['TLSv1.2', 'TLSv1.3']) {
    expect(await status({ method: 'PUT', maxVersion })).toMatch(/^E/);
    expect(await status({ method: 'PUT', maxVersion, ...foreign, ca: ours.ca })).toMatch(/^E/);
    expect(await status({ maxVersion, ...ours })).toBe(404);
  }
  expect(await status({ method: 'PUT', ...ours, headers: { origin: 'https://page.example' } })).toBe(403);
  expect(machine.size).toBe(0);
  expect(await status({ method: 'PUT', ...ours, headers: { host: 'kv.example', via: 'gateway' } })).toBe(200);
  expect(warn.mock.calls).toEqual([[expect.stringMatching(/certificate was rejected \([A-Z_]+\)/)]]);
});

test('a request is served although the previous response has not yet released the connection', async () => {
  const { port } = await serveHttps(HTTPS);
  const socket = connectTls({ ...ADDRESS, port: Number(port), ca: ours.ca, servername: 'localhost' });
  onTestFinished(() => void socket.destroy());
  // A client in this process reads too late for that race. Behind a quick refusal, a pipelined request arrives just as early.
  const get = (path: string, header = '') => `GET ${path} HTTP/1.1\r\nhost: localhost\r\n${header}\r\n`;
  socket.write(get('/none') + get('/kv/k', 'connection: close\r\n'));
  expect((await text(socket)).match(/(?<="error":")\w+/g)).toEqual(['NO_SUCH_ROUTE', 'NO_SUCH_KEY']);
});

test('mutant: if the handshake asks for no certificate, anybody writes', async () => {
  const mutant = vi.spyOn(ServedCertificate.prototype, 'verifiesClients', 'get').mockReturnValue(false);
  const { status } = await serveHttps(MUTUAL).finally(() => mutant.mockRestore());
  expect(await status({ method: 'PUT', headers: { host: 'kv.example' } })).toBe(200);
});

test('HTTPS alone authenticates nobody, and with a CA and tokens a client needs both', async () => {
  await expect(serveHttps(HTTPS, { host: 'kv.example' })).rejects.toThrow('give --token-file');
  expect(await (await serveHttps(HTTPS)).status({ headers: { via: 'gateway' } })).toBe(403);
  const { status } = await serveHttps(MUTUAL, { hasTokens: true });
  const headers = { authorization: `Bearer ${TOKEN}` };
  expect(await status({ headers })).toMatch(/^E/);
  expect(await status(ours)).toBe(401);
  expect(await status({ ...ours, headers })).toBe(404);
  expect(await status({ ...ours, headers, method: 'PUT' })).toBe(403);
});

test('certificate and CA are renewed without a restart: connections of the old CA end, and its sessions do not resume', async () => {
  const { status, paths, certificate } = await serveHttps(MUTUAL);
  const [open, resuming] = [new Agent({ keepAlive: true }), new Agent()];
  const old = { ...ours, ca: [ours.ca, foreign.ca] };
  for (const agent of [open, resuming, resuming]) expect(await status({ ...old, agent })).toBe(404);
  await writeFile(paths.cert, foreign.cert);
  await expect(certificate.read()).rejects.toThrow(/--serve-key .* is not the key of --serve-cert/);
  expect(await status(ours)).toBe(404);
  await writeFile(paths.key, foreign.key);
  await writeFile(paths.ca, foreign.ca);
  await vi.waitUntil(async () => (await status(foreign)) === 404, { timeout: 30_000, interval: 100 });
  expect(await status({ ...old, agent: open })).not.toBe(404);
  expect(await status({ ...old, agent: resuming })).toMatch(/^E/);
  expect(await status({ ca: foreign.ca })).toMatch(/^E/);
  open.destroy();
});

test('plain HTTP gets advice and writes nothing, and a client goes on to its next endpoint', async () => {
  const [{ port, machine }, plain] = [await serveHttps(HTTPS), await serve()];
  const url = `http://127.0.0.1:${port}`;
  expect((await fetch(`${url}/kv/k`, { method: 'PUT', body: 'x'.repeat(100_000) })).status).toBe(403);
  const put = (endpoints: string) => graftHere(['kv', 'put', 'k', 'v', '--endpoints', endpoints]);
  expect(await put(url)).toMatchObject({ code: 6, stderr: expect.stringContaining('use https://') });
  expect((await put(`${url},${plain.server.url}`)).code).toBe(0);
  expect([machine.size, plain.machine.size]).toEqual([0, 1]);
});

test.each([
  ['its timeout', 20],
  ['the shutdown', 600_000],
])('a handshake that never begins, stalls or trickles is ended by %s', async (cause, timeoutMs) => {
  const certificate = await (await credentialFiles()).certificateFor(HTTPS);
  const servers = httpsServers(certificate, expect.fail, timeoutMs);
  const listener = new HttpListener({ maxConnections: 4 }, (_, response) => void response.end(), servers);
  await listener.listen(ADDRESS, 'serve');
  onTestFinished(() => listener.close());
  const { port } = new URL(listener.origin);
  const sockets = [0, 1, 2].map(() =>
    connect({ ...ADDRESS, port })
      .on('error', () => undefined)
      .resume(),
  );
  await Promise.all(sockets.map((socket) => once(socket, 'connect')));
  // The header of a record of 16 KiB.
  for (const socket of sockets.slice(1)) socket.write(Uint8Array.of(22, 3, 1, 64, 0));
  if (cause === 'the shutdown') {
    expect(await statusAt(listener.origin)).toBe(200);
    await listener.close();
  }
  await until(() => {
    sockets[2].write('x');
    return sockets.every(({ closed }) => closed);
  });
});

test('simultaneous handshakes are spread over several turns of the event loop', async () => {
  const certificate = await (await credentialFiles()).certificateFor(HTTPS);
  const signed = new Set();
  let [accepted, inTwoTurns] = [0, 0];
  const server = httpsServers(certificate, expect.fail, 600_000)({}, expect.fail).listen(ADDRESS);
  server.on('connection', () => accepted++).on('keylog', (_line, socket) => signed.add(socket));
  server.once('keylog', () =>
    setImmediate(() => {
      inTwoTurns = signed.size;
    }),
  );
  await once(server, 'listening');
  const sockets = Array.from({ length: 16 }, () => connect({ ...ADDRESS, port: server.address().port }));
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  await until(() => accepted === sockets.length);
  await Promise.all(
    sockets.map((socket) => once(connectTls({ socket, ca: ours.ca, servername: 'a' }), 'secureConnect')),
  );
  expect([1 <= inTwoTurns && inTwoTurns <= 8, signed.size]).toEqual([true, 16]);
});

test.each([
  ['--serve-cert=$cert', '--serve-key'],
  ['--client-ca=$ca', '--serve-cert'],
  ['--serve-cert= --serve-key=', '--serve-cert'],
  [`${HTTPS} --client-ca=`, '--client-ca'],
])('%s is an error, and does not serve with less protection', async (line, flag) => {
  await expect((await credentialFiles()).certificateFor(line)).rejects.toThrow(
    new RegExp(`^${flag} (FILE is missing|is empty)`),
  );
});

test('the commands take a CA and a certificate, from flags or the environment', async () => {
  const { port, args, paths } = await serveHttps(MUTUAL);
  const kv = (line: string, env = {}) => graftHere(args(`kv ${line} --endpoints=localhost:${port}`), { env });
  expect(await kv('put k v --tlsca=$ca --tlscert=$cert --tlskey=$key')).toMatchObject({ code: 0 });
  const env = { GRAFT_KV_CA: paths.ca, GRAFT_KV_CERT: paths.cert, GRAFT_KV_KEY: paths.key };
  expect((await kv('get k', env)).stdout).toBe('v');
  for (const [flags, code, text] of [
    ['--tlsca=$ca', 6, 'client certificate'],
    ['--tlsca=$foreign', 6, 'not trusted'],
    ['--tlscert=$cert', 2, 'belong together'],
    ['--tlsca=', 2, '--tlsca is empty'],
  ])
    expect(await kv(`put k w ${flags}`), flags).toMatchObject({ code, stderr: expect.stringContaining(text) });
});

const TLS_PEERS = '--peers=a=https://PEER --tlscert=$cert --tlskey=$key --tlsca=$ca';

test.each([
  [TLS_PEERS, 'http', undefined],
  [`${TLS_PEERS} ${MUTUAL}`, 'https', 'have the same CA'],
  [`${TLS_PEERS} ${MUTUAL} --secret-file=$secret`, 'https', undefined],
  [`${TLS_PEERS} ${HTTPS} --client-ca=$foreign`, 'https', undefined],
  [`--peers=a=http://PEER ${MUTUAL}`, 'https', 'can join as a peer'],
])('a node with %s serves %s, and its probes need no certificate; warning: %s', async (flags, scheme, warning) => {
  const [{ args }, peer, health, exit] = [
    await credentialFiles(),
    await freePort(),
    await freePort(),
    new AbortController(),
  ];
  const line = `kv -c c --voters=a --id=a --dir=$dir --serve=0 --http=${health} ${flags.replace('PEER', `127.0.0.1:${peer}`)}`;
  let log = '';
  const onStderr = (text: string) => {
    log = text;
  };
  const ended = graftHere(args(line), { signal: exit.signal, onStderr });
  onTestFinished(async () => {
    exit.abort();
    await ended;
  });
  expect(await Promise.race([ended, until(() => log.includes('serves http'))])).toBe(true);
  expect(log).toMatch(new RegExp(`serves ${scheme}://127.0.0.1:\\d+\n`));
  expect(/have the same CA|can join as a peer/.exec(log)?.[0]).toBe(warning);
  expect((await fetch(`http://127.0.0.1:${health}/alive`)).status).toBe(200);
});

test('an expired --serve-cert is a warning', async () => {
  const [warnings, { certificateFor }] = [recordWarnings(), await credentialFiles()];
  const now = vi.spyOn(Date, 'now').mockReturnValue(Date.now() + 3 * 86_400_000);
  await certificateFor(HTTPS).finally(() => now.mockRestore());
  expect(await warnings()).toMatchObject([{ message: expect.stringMatching(/^--serve-cert .* expired at/) }]);
});

// A running node rejects a CA file that would let its clients act as peers. open-peers.live.test.ts has the start.
import { writeFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { connect } from 'node:tls';
import { beforeAll, expect, test, vi } from 'vitest';
import { NatsServer } from '../../../scripts/harness/nats-server.mjs';
import { freePort } from '../../../scripts/harness/ports.mjs';
import { SeparateCas } from '../../../src/cli/kv/separate-cas.ts';
import { until } from '../../kv/server/served-map.ts';
import { temporaryFiles } from '../../support/temporary-files.ts';
import { Authority, type Identity } from '../../transport/http/certificates.ts';
import { graftHere } from '../graft-here.ts';

type Name = 'peer' | 'client' | 'other';
const identities = {} as Record<Name, Identity>;
const casOf = (...names: Name[]) => Buffer.concat(names.map((name) => identities[name].ca));
const REJECTION = /Use another CA for clients.*The previous credentials stay in use/;

vi.setConfig({ testTimeout: 120_000 });

beforeAll(async () => {
  for (const name of ['peer', 'client', 'other'] as const) {
    await using authority = await Authority.create(name);
    identities[name] = await authority.issue(['localhost', 'a']);
  }
});

/** Whether the handshake at a port accepts this certificate. */
function accepts(port: number, name: Name): Promise<boolean> {
  const socket = connect({ ...identities[name], ca: identities.peer.ca, host: '127.0.0.1', port, servername: 'a' });
  return new Promise<boolean>((resolve) => {
    socket.once('data', () => resolve(true)).once('close', () => resolve(false));
    socket.on('error', () => undefined).write('GET / HTTP/1.1\r\nhost: a\r\n\r\n');
  }).finally(() => socket.destroy());
}

async function startNode(transport: (files: Record<string, string>, port: number) => string | Promise<string>) {
  const write = await temporaryFiles();
  const { cert, key } = identities.peer;
  const contents = { cert, key, peers: casOf('peer'), clients: casOf('client'), tokens: 'Zq8sVb2LmXw4Tn6RkYp0' };
  const files: Record<string, string> = {};
  for (const [name, content] of Object.entries(contents)) files[name] = await write(name, content);
  const ports = { peers: await freePort(), clients: await freePort() };
  const line = `kv -c c --voters a --id a --dir ${join(dirname(files.key), 'a')} --timings relaxed --serve ${ports.clients}
    --serve-cert ${files.cert} --serve-key ${files.key} --client-ca ${files.clients} --token-file ${files.tokens}
    --tlscert ${files.cert} --tlskey ${files.key} --tlsca ${files.peers} ${await transport(files, ports.peers)}`;
  let stderr = '';
  const exit = new AbortController();
  const ended = graftHere(line.split(/\s+/), { signal: exit.signal, onStderr: (text) => (stderr = text) });
  await until(() => stderr.includes('serves https'));
  return {
    files,
    accepts: (side: keyof typeof ports, name: Name) => accepts(ports[side], name),
    untilRejected: () => until(() => REJECTION.test(stderr)),
    async [Symbol.asyncDispose]() {
      exit.abort();
      expect((await ended).code).toBe(0);
    },
  };
}

const overHttps = (_files, port: number) => `--peers a=https://127.0.0.1:${port}`;

test.each([
  ['peers', 'peer', 'clients', 'client'],
  ['clients', 'client', 'peers', 'peer'],
] as const)(
  'the file of the %s takes a CA only once the other file has given it up',
  async (side, own, other, moved) => {
    await using node = await startNode(overHttps);
    await writeFile(node.files[side], casOf(own, moved));
    await node.untilRejected();
    expect([await node.accepts(side, own), await node.accepts(side, moved)]).toEqual([true, false]);
    await writeFile(node.files[other], casOf('other'));
    await until(() => node.accepts(side, moved));
    expect(await node.accepts(other, moved)).toBe(false);
  },
);

test('if both files get the same CA at once, neither is accepted', async () => {
  await using node = await startNode(overHttps);
  // The node runs in this process, so it reads neither file between these two writes.
  writeFileSync(node.files.peers, casOf('peer', 'other'));
  writeFileSync(node.files.clients, casOf('client', 'other'));
  await node.untilRejected();
  expect([await node.accepts('peers', 'other'), await node.accepts('clients', 'other')]).toEqual([false, false]);
  await writeFile(node.files.peers, casOf('peer'));
  await until(() => node.accepts('clients', 'other'));
  expect(await node.accepts('peers', 'other')).toBe(false);
});

test('a rejected --client-ca does not keep the certificate of the peer port from being renewed', async () => {
  const write = await temporaryFiles();
  const files = { 'client-ca': await write('clients', casOf('client')) };
  const flags = { text: (name) => ({ 'token-file': 'tokens', ...files })[name], typed: (name) => files[name] };
  const cas = new SeparateCas({ flags }, `${casOf('client')}`);
  await cas.usePeerCa(`${casOf('peer')}`);
  await writeFile(files['client-ca'], casOf('client', 'peer'));
  await expect(cas.usePeerCa(`${casOf('peer')}`)).resolves.toBeUndefined();
});

test('mutant: without the check, the peer port admits a client after a reload', async () => {
  using _check = vi.spyOn(SeparateCas.prototype, 'usePeerCa').mockResolvedValue();
  await using node = await startNode(overHttps);
  expect(await node.accepts('peers', 'client')).toBe(false);
  await writeFile(node.files.peers, casOf('peer', 'client'));
  await until(() => node.accepts('peers', 'client'));
});

test('over NATS without users, the clients cannot get the CA that the server trusts', async () => {
  await using servers = new AsyncDisposableStack();
  await using node = await startNode(async ({ cert, key, peers }) => {
    const config = `tls { cert_file: "${cert}", key_file: "${key}", ca_file: "${peers}", verify: true }`;
    return `--server tls://localhost:${servers.use(await NatsServer.start({ config })).port}`;
  });
  await writeFile(node.files.clients, casOf('client', 'peer'));
  await node.untilRejected();
  expect([await node.accepts('clients', 'client'), await node.accepts('clients', 'peer')]).toEqual([true, false]);
});

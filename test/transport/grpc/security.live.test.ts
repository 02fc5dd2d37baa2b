// Who may call a node, and as whom. A stream is authenticated when it opens, and again when the secret changes.
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { encodeFrame } from '../../../src/election/wire/codec.ts';
import { writePacket } from '../../../src/transport/grpc/peer.pb.ts';
import { EMPTY_PACKET, encodeWith } from '../../../src/transport/grpc/protocol.ts';
import { scratchDirectory } from '../../support/temporary-files.ts';
import { Authority, type Identity } from '../http/certificates.ts';
import { heartbeat } from '../nats/recorder.ts';
import { reaches, until } from '../peers/peer-cluster.ts';
import { grpcCluster, listening } from './grpc-cluster.ts';
import { RawClient, userServer } from './grpc-js.ts';

const [OLD, NEW] = ['the-old-secret-of-all-nodes', 'the-new-secret-of-all-nodes'];
const bearer = (secret: string) => ({ authorization: `Bearer ${secret}` });
const SECURE = { isSecure: true };
const heartbeatOfA = encodeWith(writePacket, { ...EMPTY_PACKET, frames: [encodeFrame(heartbeat(1))] });
const firstPacket = ({ stream }: ReturnType<RawClient['stream']>) =>
  new Promise((resolve) => stream.on('data', resolve));

let ours: Authority;
let theirs: Authority;
beforeAll(async () => {
  [ours, theirs] = await Promise.all([Authority.create(), Authority.create()]);
});
afterAll(() => Promise.all([ours, theirs].map((one) => one[Symbol.asyncDispose]())));

test('every method needs the secret; control: with it the status is served', async () => {
  await using cluster = await grpcCluster(['a', 'b']);
  const { port, driver, node } = await cluster.join('b', { secret: OLD });
  using client = new RawClient(port);
  for (const metadata of [{}, bearer(NEW)]) {
    expect(await client.stream('Listen', listening('a', '', metadata)).ended).toBe('UNAUTHENTICATED');
    for (const method of ['Send', 'Status', 'StepDown', 'Admin']) {
      const { status, details } = await client.call(method, {
        metadata: { ...metadata, 'graft-from': 'a' },
        request: heartbeatOfA,
      });
      expect([status, JSON.parse(details ?? '').error]).toEqual(['UNAUTHENTICATED', 'wrongSecret']);
    }
  }
  expect([driver.counts.rejected, node.received]).toEqual([{ wrongSecret: 10 }, []]);
  expect((await client.call('Status', { metadata: bearer(OLD) })).status).toBe('OK');
});

test('without credentials, a call through a proxy or from a web page is refused', async () => {
  await using cluster = await grpcCluster(['a']);
  const { port, driver } = await cluster.join('a');
  using client = new RawClient(port);
  for (const metadata of [{ 'x-forwarded-for': '192.0.2.1' }, { origin: 'https://example.com' }, {}]) {
    await client.call('Status', { metadata });
  }
  expect(driver.counts.rejected).toEqual({ notLoopback: 1, webPage: 1 });
});

test('a malformed call is rejected, and the next one is served', async () => {
  await using cluster = await grpcCluster(['a', 'b']);
  const { port, node } = await cluster.join('b');
  using client = new RawClient(port);
  const metadata = { 'graft-from': 'a' };
  const tooMany = encodeWith(writePacket, { ...EMPTY_PACKET, payloads: Array(1_025).fill(Buffer.of()) });
  expect(await client.stream('Listen', { metadata, request: Buffer.of(255) }).ended).toBe('INVALID_ARGUMENT');
  expect(await client.stream('Listen', listening('a', 'unknown')).ended).toBe('INVALID_ARGUMENT');
  expect(await client.stream('Listen').ended).toBe('PERMISSION_DENIED');
  expect(await client.stream('Listen', listening('stranger')).ended).toBe('PERMISSION_DENIED');
  expect((await client.call('Send', { metadata, request: tooMany })).status).toBe('INVALID_ARGUMENT');
  expect((await client.call('Send', { metadata, request: Buffer.alloc(200_000) })).status).toBe('RESOURCE_EXHAUSTED');
  expect((await client.call('Send', { metadata, request: heartbeatOfA })).status).toBe('OK');
  expect(node.received).toEqual([heartbeat(1)]);
});

test('a certificate neither listens nor sends as another node; control: it does as its own', async () => {
  await using cluster = await grpcCluster(['a', 'b', 'c'], SECURE);
  const b = await cluster.join('b', { tls: await ours.issue(['b']) });
  const tls = await ours.issue(['c', 'A']);
  using client = new RawClient(b.port, tls);
  expect(await client.stream('Listen', listening('a')).ended).toBe('PERMISSION_DENIED');
  for (const from of ['a', 'c']) {
    const { details } = await client.call('Send', { metadata: { 'graft-from': from }, request: heartbeatOfA });
    expect(details).toContain('not the name in the certificate');
  }
  await firstPacket(client.stream('Listen', listening('c')));

  // The same holds for what comes on the stream that b has opened.
  const c = await cluster.join('c', { tls });
  const forgeries = () => b.node.errors.filter(({ code }) => code === 'MALFORMED_MESSAGE').length;
  await until(() => {
    c.driver.broadcast(heartbeat(1));
    return forgeries() > 1;
  });
  expect(b.node.received).toEqual([]);
  await reaches(c, b);
});

test('a certificate of another authority gets no connection, and is counted', async () => {
  await using cluster = await grpcCluster(['b'], SECURE);
  const tls = await ours.issue(['b']);
  const { port, driver } = await cluster.join('b', { tls });
  using stranger = new RawClient(port, { ...(await theirs.issue(['a'])), ca: tls.ca });
  expect((await stranger.call('Status')).status).toBe('UNAVAILABLE');
  await until(() => driver.counts.rejected.badHandshake);
});

test("with tls, a user's server that asks for no certificate serves nobody", async () => {
  await using cluster = await grpcCluster(['b'], SECURE);
  using user = await userServer(await cluster.vacate('b'));
  (await cluster.join('b', { tls: await ours.issue(['b']), listen: 'mounted' })).driver.mount(user.server);
  using client = new RawClient(user.port);
  expect(await client.call('Status')).toMatchObject({
    status: 'UNAUTHENTICATED',
    details: expect.stringContaining('noCertificate'),
  });
});

test('a secret is rotated while nodes talk, and retiring it ends the streams that it has opened', async () => {
  const secretFile = join(scratchDirectory(), 'secret');
  await writeFile(secretFile, `${OLD}\n${NEW}\n`);
  await using cluster = await grpcCluster(['a', 'b', 'c', 'd']);
  const [a, b] = [await cluster.join('a', { secretFile }), await cluster.join('b', { secretFile })];
  const c = await cluster.join('c', { secret: OLD });
  using client = new RawClient(a.port);
  const withOld = client.stream('Listen', listening('d', '', bearer(OLD)));
  await firstPacket(withOld);
  await reaches(c, a);

  await writeFile(secretFile, `${NEW}\n`);
  expect(await withOld.ended).toBe('UNAVAILABLE');
  const isRejected = (peer: string) => (error: Error) => error.message.match(`^peer ${peer} .*UNAUTHENTICATED`);
  await until(() => a.node.errors.some(isRejected('c')) && c.node.errors.some(isRejected('a')));
  await reaches(a, b);
  await reaches(b, a);
});

test('certificates that are replaced in their files count from the next connection on, in both directions', async () => {
  const folder = scratchDirectory();
  const tls = { certFile: join(folder, 'cert'), keyFile: join(folder, 'key'), caFile: join(folder, 'ca') };
  const put = (identity: Identity) =>
    Promise.all(Object.entries(identity).map(([part, pem]) => writeFile(join(folder, part), pem)));
  await put(await ours.issue(['a']));
  await using cluster = await grpcCluster(['a', 'b'], SECURE);
  const a = await cluster.join('a', { tls });
  const b = await cluster.join('b', { tls: await theirs.issue(['b']) });
  await put(await theirs.issue(['a']));
  await reaches(a, b);
  await reaches(b, a);
});

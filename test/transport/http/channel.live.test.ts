// The messages between replicas: who may send them, their bounds, and that they hold up no heartbeat.
import { once } from 'node:events';
import { createServer, type RequestListener, request } from 'node:http';
import { describe, expect, test, vi } from 'vitest';
import { parseClusterName, parseNodeId } from '../../../src/base/names.ts';
import { openPeerChannel } from '../../../src/replica/peers/replica-channel.ts';
import { encodeReplicaMessage } from '../../../src/replica/wire/codec.ts';
import { channelFrame, channelPayloads } from '../../../src/transport/http/protocol.ts';
import { ChannelQueue } from '../../../src/transport/peers/queues.ts';
import { Authority } from './certificates.ts';
import { HttpCluster, type Member } from './http-cluster.ts';

const MIB = 1_048_576;
const [A, B, C] = [parseNodeId('a'), parseNodeId('b'), parseNodeId('c')];
const secret = 'a-secret-of-enough-length';
/** No time limit ends before the test does. */
const patient = { bodyTimeoutMs: 60_000, connectTimeoutMs: 60_000, requestTimeoutMs: 60_000 };
const until = (condition: () => unknown) => vi.waitUntil(condition, { timeout: 30_000, interval: 5 });

function withChannel(member: Member) {
  const lengths: number[] = [];
  return { ...member, lengths, channel: member.driver.openPeerChannel((_, { length }) => lengths.push(length)) };
}

async function standIn(port: number, listener: RequestListener): Promise<Disposable> {
  const server = createServer(listener).listen(port, '127.0.0.1');
  await once(server, 'listening');
  return { [Symbol.dispose]: () => server.close().closeAllConnections() };
}

/** Posts a body, or only announces one of that length. Resolves with the status. */
function post(url: string, headers: Record<string, string>, body: Buffer | number): Promise<number | undefined> {
  const length = typeof body === 'number' ? body : body.length;
  const sent = request(url, { method: 'POST', agent: false, headers: { ...headers, 'content-length': length } });
  if (typeof body === 'number') sent.flushHeaders();
  else sent.end(body);
  return new Promise((resolve) => {
    sent.on('response', (answer) => resolve(answer.resume().statusCode)).on('error', () => resolve(undefined));
  });
}

test('messages of up to 1 MiB arrive in order; one byte more is neither sent nor taken', async () => {
  await using cluster = await HttpCluster.of(['a', 'b']);
  const a = withChannel(await cluster.join('a', patient));
  const b = withChannel(await cluster.join('b', patient));
  for (const length of [1, 2, MIB, MIB + 1, 3]) a.channel.send(B, new Uint8Array(length));
  await until(() => b.lengths.includes(3));
  expect(b.lengths).toEqual([1, 2, MIB, 3]);
  expect(a.driver.counts.replicas).toEqual({ b: { failed: 0, dropped: 1, queuedBytes: 0 } });
  expect(await post(`${b.url}/replica`, { 'graft-from': 'a' }, 4 + MIB + 1)).toBe(413);
  expect(() => withChannel(a)).toThrow(expect.objectContaining({ code: 'DRIVER_IN_USE' }));
});

test('a request needs the secret, the name of a peer and whole messages; one with all three is accepted', async () => {
  await using cluster = await HttpCluster.of(['a', 'b']);
  const b = withChannel(await cluster.join('b', { ...patient, secret }));
  const [url, frame, authorization] = [`${b.url}/replica`, channelFrame(Uint8Array.of(1)), `Bearer ${secret}`];
  const right = { authorization, 'graft-from': 'a' };
  expect(await post(url, { 'graft-from': 'a' }, frame)).toBe(401);
  expect(await post(url, { authorization }, frame)).toBe(403);
  expect(await post(url, { ...right, 'graft-from': 'x' }, frame)).toBe(403);
  expect(await post(url, { ...right, 'graft-cluster': 'another' }, frame)).toBe(421);
  for (const body of [frame.subarray(0, 3), frame.subarray(0, 4), Buffer.alloc(4 * 1_025)]) {
    expect(await post(url, right, body)).toBe(400);
  }
  expect(await post(url, right, frame)).toBe(202);
  await b.channel.close();
  expect(await post(url, right, frame)).toBe(404);
  expect(b.lengths).toEqual([1]);
});

test('a certificate speaks for no other replica, in the header or in the message; control: it does for its own', async () => {
  await using authority = await Authority.create();
  await using cluster = await HttpCluster.of(['a', 'b', 'c'], 'https');
  const tls = await authority.issue(['a']);
  const { driver } = await cluster.join('b', { ...patient, tls: await authority.issue(['b']) });
  const a = withChannel(await cluster.join('a', { ...patient, tls }));
  const impostor = withChannel(await cluster.join('c', { ...patient, tls }));
  const [receive, report] = [vi.fn(), vi.fn()];
  await openPeerChannel({
    peers: [],
    driver,
    cluster: parseClusterName('x'),
    id: B,
    receive,
    report,
    ended: report,
    signal: undefined,
  });
  const answer = { kind: 'readRoundAnswer', term: 1, storageId: 1, round: 1 } as const;
  impostor.channel.send(B, encodeReplicaMessage({ ...answer, voter: C }));
  await until(() => impostor.driver.counts.replicas?.['b']?.failed);
  for (const voter of [C, A]) a.channel.send(B, encodeReplicaMessage({ ...answer, voter }));
  await until(() => receive.mock.calls.length);
  expect(receive.mock.calls).toEqual([[{ ...answer, voter: A }]]);
  expect(report.mock.calls).toMatchObject([[{ code: 'MALFORMED_MESSAGE' }]]);
});

test('the election passes entries that a peer does not take; control: a message of the log waits behind them', async () => {
  await using cluster = await HttpCluster.of(['a', 'b']);
  const posted: string[] = [];
  using _b = await standIn(await cluster.vacate('b'), ({ url = '', method }, response) => {
    if (method === 'POST') posted.push(url);
    if (!url.endsWith('/replica')) response.writeHead(202).end();
  });
  const a = withChannel(await cluster.join('a', patient));
  for (let part = 0; part < 12; part++) a.channel.send(B, Buffer.alloc(MIB, part));
  await until(() => posted.length);
  a.channel.send(B, Uint8Array.of(1));
  a.driver.send(B, { kind: 'timeoutNow', term: 1, leader: A });
  await until(() => posted.length > 1);
  expect(posted).toEqual(['/cluster/replica', '/cluster/timeoutnow']);
  expect(a.driver.counts.replicas).toEqual({ b: { failed: 0, dropped: 5, queuedBytes: 6 * (MIB + 4) + 5 } });
});

test('bodies of entries that are still coming leave a heartbeat its place; control: one more of them has none', async () => {
  await using cluster = await HttpCluster.of(['a', 'b']);
  const b = withChannel(await cluster.join('b', patient));
  const headers = { 'graft-from': 'a', 'content-type': 'application/json' };
  expect(await Promise.race(Array.from({ length: 9 }, () => post(`${b.url}/replica`, headers, MIB)))).toBe(429);
  expect(await post(`${b.url}/appendentries`, headers, Buffer.from('{"term":1,"leader_id":"a"}'))).toBe(202);
});

test('a short request without an answer is aborted as soon as one of the election; control: a long one gets more time', async () => {
  await using cluster = await HttpCluster.of(['a', 'b', 'c']);
  const posted: unknown[] = [];
  const neverAnswer: RequestListener = ({ method, headers }) => method === 'POST' && posted.push(headers['graft-to']);
  using _b = await standIn(await cluster.vacate('b'), neverAnswer);
  using _c = await standIn(await cluster.vacate('c'), neverAnswer);
  const a = withChannel(await cluster.join('a', { ...patient, requestTimeoutMs: 10 }));
  a.channel.send(C, new Uint8Array(20_000));
  await until(() => posted.includes('c'));
  await until(() => {
    a.channel.send(B, Uint8Array.of(1));
    return posted.filter((to) => to === 'b').length > 1;
  });
  expect(a.driver.counts.replicas?.['c']?.failed).toBe(0);
});

test('a gateway that refuses entries is reported once', async () => {
  await using cluster = await HttpCluster.of(['a', 'b']);
  using _b = await standIn(await cluster.vacate('b'), ({ method }, response) => {
    response.writeHead(method === 'POST' ? 413 : 200).end();
  });
  const a = withChannel(await cluster.join('a', patient));
  for (const failed of [1, 2]) {
    a.channel.send(B, Uint8Array.of(1));
    await until(() => a.driver.counts.replicas?.['b']?.failed === failed);
  }
  expect(a.node.errors).toMatchObject([{ code: 'DRIVER_FAILED', message: expect.stringContaining('status 413') }]);
});

describe('the queue for a peer', () => {
  test('holds a bounded number of short messages, and puts no more into a request than the peer takes', () => {
    const queue = new ChannelQueue(channelFrame);
    for (let count = 0; count < 16_385; count++) queue.push(Uint8Array.of(1));
    expect(queue.dropped).toBe(1);
    expect(channelPayloads(queue.take() ?? Buffer.of())?.length).toBe(1_024);
  });

  test('holds a long message once; control: it takes it again when that has left', () => {
    const [queue, part] = [new ChannelQueue(channelFrame), new Uint8Array(20_000)];
    queue.push(part);
    queue.push(part);
    expect(queue.take()?.length).toBe(20_004);
    queue.push(part);
    expect(queue.bytes).toBe(20_004);
  });
});

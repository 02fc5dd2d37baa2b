// Back-pressure, and peers that stop, restart or leave.
import { once } from 'node:events';
import { expect, onTestFinished, test, vi } from 'vitest';
import { decodeFrame } from '../../../src/election/wire/codec.ts';
import { GrpcRpcDriver } from '../../../src/transport/grpc/index.ts';
import { PacketWriter } from '../../../src/transport/grpc/packet-writer.ts';
import { readPacket } from '../../../src/transport/grpc/peer.pb.ts';
import { GUEST_IDLE_MS } from '../../../src/transport/peers/peer-table.ts';
import { readPayload } from '../../../src/wire/protobuf.ts';
import { a as A, b as B, heartbeat, recorder } from '../nats/recorder.ts';
import { TcpProxy } from '../nats/tcp-proxy.ts';
import { reaches, until } from '../peers/peer-cluster.ts';
import { grpcCluster, listening } from './grpc-cluster.ts';
import { RawClient } from './grpc-js.ts';

const MIB = 1_048_576;
const packetOf = (bytes: Buffer) => readPayload('packet', bytes, readPacket);
const addressOf = (proxy: TcpProxy) => proxy.url.replace('nats', 'grpc');

/** Starts a driver as a replica does. No attempt times out before the test does. */
async function replica(id: string, port: number, address: string, members: Readonly<Record<string, string>> = {}) {
  const driver = new GrpcRpcDriver({ address, listen: { port }, connectTimeoutMs: 60_000 });
  onTestFinished(() => driver.close());
  driver.setPeers(
    [A, B]
      .filter((each) => each in members)
      .map((each) => ({ id: each, address: members[each], announced: undefined })),
  );
  const lengths: number[] = [];
  const channel = driver.openPeerChannel((_, { length }) => lengths.push(length));
  const node = recorder({ id });
  await driver.init(node);
  return { driver, node, channel, lengths };
}

test('messages of up to 1 MiB arrive in order; one byte more is not sent', async () => {
  await using cluster = await grpcCluster(['a', 'b']);
  const { a: atA = '', b: atB = '' } = cluster.peers;
  const a = await replica('a', await cluster.vacate('a'), atA, { b: atB });
  const b = await replica('b', await cluster.vacate('b'), atB, { a: atA });
  await until(() => {
    b.channel.send(A, Uint8Array.of(1));
    a.channel.send(B, new Uint8Array(9));
    return a.lengths.length > 0 && b.lengths.length > 0;
  });
  for (const length of [0, 2, MIB, MIB + 1, 3]) a.channel.send(B, new Uint8Array(length));
  await until(() => b.lengths.includes(3));
  expect(b.lengths.filter((length) => length !== 9)).toEqual([0, 2, MIB, 3]);
});

test('a reader that takes no snapshot fills only the bounded queue, and holds up no heartbeat; control: entries wait', async () => {
  await using cluster = await grpcCluster(['a', 'b']);
  const a = await cluster.join('a');
  const channel = a.driver.openPeerChannel(() => undefined);
  using forElection = new RawClient(a.port);
  using forEntries = new RawClient(a.port);
  const kinds: string[] = [];
  const election = forElection.stream('Listen', listening('b')).stream;
  election.on('data', (bytes: Buffer) => kinds.push(...packetOf(bytes).frames.map((frame) => decodeFrame(frame).kind)));
  const entries = forEntries.stream('Listen', listening('b', 'replica')).stream;
  // grpc-js buffers without limit until a stream is first read. After that, it stops at the high-water mark.
  await once(entries, 'readable');

  const counts = () => a.driver.counts.replicas?.['b'];
  let sent = 0;
  await until(() => {
    channel.send(B, Buffer.alloc(MIB, sent++));
    return counts()?.dropped;
  });
  expect(sent).toBeLessThan(entries.readableHighWaterMark + 16);
  channel.send(B, Uint8Array.of(1));
  await until(() => {
    a.driver.broadcast(heartbeat(1));
    return kinds.includes('heartbeat');
  });
  expect(counts()?.queuedBytes).toBeLessThanOrEqual(8 * MIB);

  const lengths: number[] = [];
  entries.on('data', (bytes: Buffer) => lengths.push(...packetOf(bytes).payloads.map(({ length }) => length)));
  await until(() => lengths.includes(1));
  expect(lengths).toEqual([...Array(sent - 1).fill(MIB), 1]);
});

test('a stream that falls silent is replaced, and its peer is not taken for gone', async () => {
  await using cluster = await grpcCluster(['a', 'b']);
  const b = await cluster.join('b');
  await using proxy = await TcpProxy.start(b.port);
  const peerGone = vi.fn();
  const a = await cluster.join('a', { peers: { ...cluster.peers, b: addressOf(proxy) } }, { peerGone });
  await reaches(b, a);
  proxy.hold();
  await until(() => !a.driver.counts.peers['b']?.isAnswering);
  proxy.release();
  await until(() => a.driver.counts.peers['b']?.isAnswering);
  await reaches(b, a);
  expect(peerGone).not.toHaveBeenCalled();
});

test('a peer that restarts at its address is reached in both directions', async () => {
  await using cluster = await grpcCluster(['a', 'b']);
  const a = await cluster.join('a');
  for (let life = 0; life < 3; life++) {
    const b = await cluster.join('b');
    await reaches(a, b);
    await reaches(b, a);
    await b.driver.close();
  }
});

test('a replica that restarts elsewhere is reached without a timeout, although its old address is silent', async () => {
  await using cluster = await grpcCluster(['a', 'old', 'new']);
  const { a: atA = '', new: atNew = '' } = cluster.peers;
  await using proxy = await TcpProxy.start(cluster.portOf('old'));
  const before = await replica('b', await cluster.vacate('old'), addressOf(proxy), { a: atA });
  const a = await replica('a', await cluster.vacate('a'), atA, { b: addressOf(proxy) });
  await until(() => {
    before.channel.send(A, new Uint8Array(1));
    a.channel.send(B, new Uint8Array(1));
    return a.lengths.length > 0 && before.lengths.length > 0;
  });
  await reaches(before, a);
  await reaches(a, before);
  proxy.hold();

  const after = await replica('b', await cluster.vacate('new'), atNew, { a: atA });
  await until(() => {
    after.channel.send(A, new Uint8Array(2));
    a.channel.send(B, new Uint8Array(3));
    return a.lengths.includes(2) && after.lengths.includes(3);
  });
  await reaches(a, after);
});

test('two nodes that are not members for each other stop listening when they have been idle', async () => {
  await using cluster = await grpcCluster(['a', 'b']);
  const { a: atA = '', b: atB = '' } = cluster.peers;
  const a = await replica('a', await cluster.vacate('a'), atA);
  const b = await replica('b', await cluster.vacate('b'), atB, { a: atA });
  await reaches(b, a);
  b.driver.setPeers([]);
  const now = performance.now.bind(performance);
  let aheadMs = 0;
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => now() + aheadMs);
  onTestFinished(() => clock.mockRestore());
  await until(() => {
    aheadMs += GUEST_IDLE_MS;
    return [a, b].every(({ driver }) => Object.keys(driver.counts.peers).length === 0);
  });
});

test('a writer keeps four streams of a peer, signals life on idle ones, and ends one that is not read', () => {
  const writer = new PacketWriter({ take: () => undefined, clear: () => undefined });
  const attach = (instance: string, { isRead = true } = {}) => {
    const write = vi.fn((_: Buffer, written: () => void) => isRead && written());
    const stream = {
      caller: { headers: {}, remoteAddress: '', certificate: () => undefined },
      instance,
      write,
      end: vi.fn(),
    };
    writer.attach(stream, Buffer.of(1));
    return stream;
  };
  const streams = [...['1', '2', '3', '4', '5'].map((name) => attach(name)), attach('5', { isRead: false })];
  const ended = () => streams.map(({ end }) => end.mock.calls.length);
  expect(ended()).toEqual([1, 0, 0, 0, 1, 0]);
  for (let tick = 0; tick < 31; tick++) writer.tick();
  expect(ended()).toEqual([1, 0, 0, 0, 1, 1]);
  expect(streams.map(({ write }) => write.mock.calls.length)).toEqual([1, 32, 32, 32, 1, 1]);
});

// What the HTTP and gRPC drivers promise for named channels, beyond the conformance suite.
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { createServer as createHttpServer } from 'node:http';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { describe, expect, onTestFinished, test } from 'vitest';
import { parseNodeId } from '../../../src/base/names.ts';
import type { PeerChannelDriver } from '../../../src/transport/peer-channel-driver.ts';
import { MAX_NAMED_CHANNELS } from '../../../src/transport/peers/open-channels.ts';
import { temporaryFiles } from '../../support/temporary-files.ts';
import { OVER_GRPC, OVER_HTTP, PeerCluster, TRANSPORTS, until } from './peer-cluster.ts';

const [A, B] = [parseNodeId('a'), parseNodeId('b')];
const ignore = (): void => undefined;

function open({ driver }: { readonly driver: PeerChannelDriver }, name?: string) {
  const lengths: number[] = [];
  return { lengths, channel: driver.openPeerChannel((_, payload) => lengths.push(payload.length), name) };
}

/** Sends `length` bytes to b until they have arrived. */
function carry(from: ReturnType<typeof open>, to: ReturnType<typeof open>, length: number) {
  return until(() => {
    from.channel.send(B, new Uint8Array(length));
    return to.lengths.includes(length);
  });
}

/** A proxy that stops forwarding on each connection that has carried 100 kB in one direction. */
async function choke(port: number) {
  const sockets = new Set<Socket>();
  const state = { port: 0, stalled: 0 };
  const server = createServer((near) => {
    const far = connect(port, '127.0.0.1');
    for (const [from, to] of [
      [near, far],
      [far, near],
    ] as const) {
      sockets.add(from.on('error', ignore).on('close', () => to.destroy()));
      from.on('data', (bytes) => {
        if (from.bytesRead < 100_000) return void to.write(bytes);
        from.pause();
        state.stalled += 1;
      });
    }
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  state.port = (server.address() as AddressInfo).port;
  const close = (): void => {
    server.close();
    for (const socket of sockets) socket.destroy();
  };
  return Object.assign(state, { [Symbol.dispose]: close });
}

describe.each(TRANSPORTS)('over $name', (transport) => {
  const { scheme, patient } = transport;
  const idle = () => new transport.Driver({ address: `${scheme}://127.0.0.1:1` });

  test.each(['', 'Beats', 'a/b', '../replica', 'a?b', '1st', 'x'.repeat(33)])('the name %j is refused', (name) => {
    expect(() => idle().openPeerChannel(ignore, name)).toThrow(expect.objectContaining({ code: 'INVALID_OPTION' }));
  });

  test('the number of open names is limited, and the unnamed channel does not count', async () => {
    const driver = idle();
    const [first] = Array.from({ length: MAX_NAMED_CHANNELS }, (_, index) => open({ driver }, `name-${index}`));
    expect(() => open({ driver }, 'more')).toThrow(/has 8 named channels, which is the limit/);
    open({ driver });
    await first?.channel.close();
    open({ driver }, 'more');
    expect(Object.keys(driver.counts.channels ?? {})).toHaveLength(MAX_NAMED_CHANNELS);
  });

  test('a channel whose connection has stalled and whose queue is full does not hold up another', async () => {
    await using cluster = await PeerCluster.of(transport, ['a', 'b']);
    using toA = await choke(cluster.portOf('a'));
    using toB = await choke(cluster.portOf('b'));
    const at = (port: number) => `${scheme}://127.0.0.1:${port}`;
    const a = await cluster.join('a', { ...patient, peers: { ...cluster.peers, b: at(toB.port) } });
    const b = await cluster.join('b', { ...patient, peers: { ...cluster.peers, a: at(toA.port) } });
    const [groups, stalled] = [open(a, 'groups'), open(b, 'groups')];
    const [beats, received] = [open(a, 'beats'), open(b, 'beats')];
    await carry(groups, stalled, 1);
    for (let index = 0; index < 10; index++) groups.channel.send(B, new Uint8Array(1_000_000).fill(index));
    expect(a.driver.counts.channels?.['groups']?.['b']?.dropped).toBeGreaterThan(0);
    await until(() => toA.stalled + toB.stalled > 0);
    await carry(beats, received, 2);
    expect(stalled.lengths).not.toContain(1_000_000);
  });

  test('a peer without the channel is not reported, and is reached once it has opened it', async () => {
    await using cluster = await PeerCluster.of(transport, ['a', 'b']);
    const b = await cluster.join('b', patient);
    const a = await cluster.join('a', patient);
    const [beats, replica] = [open(a, 'beats'), open(b)];
    await until(() => {
      beats.channel.send(B, Uint8Array.of(1));
      return b.driver.counts.rejected.noChannel !== undefined;
    });
    await carry(beats, open(b, 'beats'), 2);
    expect([replica.lengths, a.node.errors]).toEqual([[], []]);
  });

  test('what was sent before the channel closes still arrives', async () => {
    await using cluster = await PeerCluster.of(transport, ['a', 'b']);
    const a = await cluster.join('a', patient);
    const to = open(await cluster.join('b', patient), 'beats');
    // Repeated, since closing flushes for a second at most, and the machine may stand still for that long.
    for (let round = 1; round <= 5 && !to.lengths.includes(100); round++) {
      const from = open(a, 'beats');
      await carry(from, to, round);
      from.channel.send(B, new Uint8Array(100));
      await from.channel.close();
    }
    expect(to.lengths).toContain(100);
  });

  test('a channel goes on working with a replaced secret', async () => {
    const [OLD, NEW] = ['the-old-secret-of-all-nodes', 'the-new-secret-of-all-nodes'];
    const secretFile = await (await temporaryFiles())('secret', OLD);
    await using cluster = await PeerCluster.of(transport, ['a', 'b']);
    const a = open(await cluster.join('a', { ...patient, secretFile }), 'beats');
    const before = await cluster.join('b', { ...patient, secret: OLD });
    await carry(a, open(before, 'beats'), 1);
    await writeFile(secretFile, NEW);
    await until(() => before.driver.counts.rejected.wrongSecret !== undefined);
    await before.driver.close();
    await carry(a, open(await cluster.join('b', { ...patient, secret: NEW }), 'beats'), 2);
  });
});

test('over HTTP, a release without the route is reported once, and its replica gets nothing', async () => {
  await using cluster = await PeerCluster.of(OVER_HTTP, ['a', 'b']);
  const posted: unknown[] = [];
  const old = createHttpServer((request, response) => {
    if (request.method === 'POST') posted.push(request.url);
    request.resume().on('end', () => response.writeHead(request.method === 'POST' ? 404 : 200).end());
  }).listen(await cluster.vacate('b'), '127.0.0.1');
  onTestFinished(() => old.close().closeAllConnections());
  await once(old, 'listening');
  const a = await cluster.join('a', OVER_HTTP.patient);
  const { channel } = open(a, 'beats');
  await until(() => {
    channel.send(B, Uint8Array.of(1));
    return (a.driver.counts.channels?.['beats']?.['b']?.failed ?? 0) >= 2 && posted.length >= 2;
  });
  expect(new Set(posted)).toEqual(new Set(['/cluster/channel/beats']));
  expect(a.node.errors.map(({ message }) => message)).toEqual([expect.stringMatching(/channel beats: status 404/)]);
});

test('over gRPC, a node whose call was rejected listens again when the peer opens the channel', async () => {
  await using cluster = await PeerCluster.of(OVER_GRPC, ['a', 'b']);
  const [a, b] = [await cluster.join('a', OVER_GRPC.patient), await cluster.join('b', OVER_GRPC.patient)];
  const early = open(a, 'beats');
  await until(() => b.driver.counts.rejected.noChannel !== undefined);
  const late = open(b, 'beats');
  await until(() => {
    late.channel.send(A, Uint8Array.of(1));
    return early.lengths.length > 0;
  });
});

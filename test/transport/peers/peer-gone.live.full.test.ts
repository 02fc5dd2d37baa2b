// A peer whose address refuses connections is gone, and its node hears so at once. Other failures do not count.
import { once } from 'node:events';
import { createServer as createTcpServer, type Socket } from 'node:net';
import { describe, expect, test, vi } from 'vitest';
import { isRefusedConnection } from '../../../src/transport/peers/peer-health.ts';
import { PeerCluster, type SharedOptions, TRANSPORTS, type Transport } from './peer-cluster.ts';

const LONG = { timeout: 20_000, interval: 2 };

/** Joins `a`, and collects the peers that it hears are gone. */
async function joinListening(
  cluster: PeerCluster<InstanceType<Transport['Driver']>, SharedOptions>,
  { hasty }: Transport,
) {
  const gone: string[] = [];
  const a = await cluster.join('a', hasty, { peerGone: (id) => gone.push(id) });
  return { a, gone };
}

describe.each(TRANSPORTS)('over $name', (transport) => {
  test('a node is notified that a peer has closed, even if it has nothing to send to it', async () => {
    await using cluster = await PeerCluster.of(transport, ['a', 'b', 'c']);
    const b = await cluster.join('b');
    await cluster.join('c');
    const { a, gone } = await joinListening(cluster, transport);
    await vi.waitUntil(() => ['b', 'c'].every((id) => a.driver.counts.peers[id]?.isAnswering), LONG);
    expect(gone).toEqual([]);
    await b.driver.close();
    await vi.waitUntil(() => gone.length > 0, LONG);
    expect(new Set(gone)).toEqual(new Set(['b']));
  });

  test('a node is notified of nothing after its own driver has closed', async () => {
    await using cluster = await PeerCluster.of(transport, ['a', 'b']);
    await cluster.vacate('b');
    const { a, gone } = await joinListening(cluster, transport);
    await vi.waitUntil(() => gone.length > 0, LONG);
    await a.driver.close();
    const told = gone.length;
    await new Promise((resolve) => setImmediate(resolve));
    expect(gone).toHaveLength(told);
  });

  test.each<[string, (socket: Socket) => void]>([
    ['silent', () => undefined],
    ['flapping: it hangs up', (socket) => socket.destroy()],
    ['resetting', (socket) => socket.resetAndDestroy()],
  ])('a peer that is %s is not gone, since a process listens there', async (_, accept) => {
    await using cluster = await PeerCluster.of(transport, ['a', 'b']);
    const sockets: Socket[] = [];
    const server = createTcpServer((socket) => {
      sockets.push(socket.on('error', () => undefined));
      accept(socket);
    }).listen(await cluster.vacate('b'), '127.0.0.1');
    await once(server, 'listening');
    const { a, gone } = await joinListening(cluster, transport);
    // By now it has dialled twice, and has seen both results.
    await vi.waitUntil(() => sockets.length >= 2, LONG);
    expect(gone).toEqual([]);
    await a.driver.close();
    for (const socket of sockets) socket.destroy();
    server.close();
  });
});

test('a peer is gone only if all of its addresses refuse', () => {
  const failed = (code: string) => Object.assign(new Error(code), { code });
  expect(isRefusedConnection(failed('ECONNREFUSED'))).toBe(true);
  expect(isRefusedConnection(new AggregateError([failed('ECONNREFUSED'), failed('ECONNREFUSED')]))).toBe(true);
  expect(isRefusedConnection(new AggregateError([failed('ECONNREFUSED'), failed('ETIMEDOUT')]))).toBe(false);
  expect(isRefusedConnection(new AggregateError([]))).toBe(false);
  for (const code of [
    'ECONNRESET',
    'EHOSTUNREACH',
    'ETIMEDOUT',
    'ENOTFOUND',
    'UND_ERR_CONNECT_TIMEOUT',
    'UND_ERR_SOCKET',
  ])
    expect(isRefusedConnection(failed(code))).toBe(false);
  for (const cause of [undefined, null, 'ECONNREFUSED', { code: 'ECONNREFUSED' }]) {
    expect(isRefusedConnection(cause)).toBe(false);
  }
});

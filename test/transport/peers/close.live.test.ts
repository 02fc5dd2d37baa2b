// `close` of the HTTP and gRPC drivers, beyond the conformance suite.
import { once } from 'node:events';
import { createServer } from 'node:net';
import { describe, expect, test, vi } from 'vitest';
import { a, b, heartbeat } from '../nats/recorder.ts';
import { PeerCluster, TRANSPORTS } from './peer-cluster.ts';

describe.each(TRANSPORTS)('over $name', (transport) => {
  test('messages of the last moment are sent: a broadcast followed by close at once, to a peer without a connection yet', async () => {
    await using cluster = await PeerCluster.of(transport, ['a', 'b']);
    const [from, to] = [await cluster.join('a', transport.patient), await cluster.join('b')];
    from.driver.broadcast(heartbeat(1));
    await from.driver.close();
    await vi.waitUntil(() => to.node.received.length === 1, 10_000);
  });

  test('a silent peer with waiting messages delays close only for a moment, and the address is free after it', async () => {
    await using cluster = await PeerCluster.of(transport, ['a', 'b']);
    const silent = createServer(() => undefined).listen(await cluster.vacate('b'), '127.0.0.1');
    await once(silent, 'listening');
    const { driver, port } = await cluster.join('a', transport.hasty);
    for (let round = 1; round <= 40; round += 1) driver.send(b, { kind: 'timeoutNow', term: 7, leader: a });
    await driver.close();
    const next = createServer().listen(port, '127.0.0.1');
    await once(next, 'listening');
    expect(next.listening).toBe(true);
    next.close();
    silent.close();
  });
});

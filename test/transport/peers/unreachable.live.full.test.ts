// An unreachable peer costs a bounded share of what the driver shares with its process.
import { describe, expect, test } from 'vitest';
import { b, heartbeat } from '../nats/recorder.ts';
import { SilentServer } from '../nats/silent-server.ts';
import { FakeDns } from './fake-dns.ts';
import { PeerCluster, reaches, TRANSPORTS, until } from './peer-cluster.ts';

describe.each(TRANSPORTS)('over $name', (transport) => {
  const common = { secret: 'only-for-these-tests', ...transport.hasty, connectTimeoutMs: 500 };

  test('all connections to a dead name share one lookup, and a live peer is found at its new address', async () => {
    using dns = new FakeDns({ 'c.test': '127.0.0.1' });
    await using cluster = await PeerCluster.of(transport, ['a', 'b', 'c']);
    const named = (id: string) => `${transport.scheme}://${id}.test:${cluster.portOf(id)}`;
    const first = await cluster.join('c', common);
    const from = await cluster.join('a', { ...common, peers: { ...cluster.peers, b: named('b'), c: named('c') } });
    for (const name of [undefined, 'one', 'two']) {
      const channel = from.driver.openPeerChannel(() => undefined, name);
      channel.send(b, Uint8Array.of(1));
      channel.sendToAddress?.(named('b'), Uint8Array.of(1));
    }
    await reaches(from, first);
    expect(dns.hanging).toEqual(['b.test']);

    await first.driver.close();
    // Only Linux has more than one IPv4 loopback address by default.
    const host = process.platform === 'linux' ? '127.0.0.2' : '127.0.0.1';
    dns.records.set('c.test', host);
    await reaches(from, await cluster.join('c', { ...common, listen: { host, port: first.port } }));
    expect(dns.requested.filter((name) => name === 'b.test')).toEqual(['b.test']);
  });

  test('close drops the lookups that are queued', async () => {
    using dns = new FakeDns();
    await using cluster = await PeerCluster.of(transport, ['a']);
    const dead = Object.fromEntries(['b', 'c', 'd'].map((id) => [id, `${transport.scheme}://${id}.test:7400`]));
    const { driver } = await cluster.join('a', { ...common, peers: { ...cluster.peers, ...dead } });
    await until(() => dns.hanging.length === 2);
    await driver.close();
    dns.release();
    await new Promise(setImmediate);
    expect(dns.requested).toEqual(['b.test', 'c.test']);
  });

  test('a peer that accepts and stays silent accumulates no sockets, and is reported once', async () => {
    await using silent = await SilentServer.start();
    await using cluster = await PeerCluster.of(transport, ['a']);
    const peers = { ...cluster.peers, b: `${transport.scheme}://${silent.address}` };
    const { driver, node } = await cluster.join('a', { ...common, peers });
    await until(() => {
      driver.broadcast(heartbeat(1));
      return silent.dials > 5 && node.errors.length > 0;
    });
    await until(() => silent.clients <= 2);
    await driver.close();
    await until(() => silent.clients === 0);
    expect(node.errors.map(({ code }) => code)).toEqual(['DRIVER_DISCONNECTED']);
  });
});

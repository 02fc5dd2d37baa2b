// Messages to an address at which the node's id is not known, and who may send them.
import { describe, expect, test, vi } from 'vitest';
import type { RpcDriver } from '../../../src/election/rpc-driver.ts';
import { Authority } from '../http/certificates.ts';
import { recorder } from '../nats/recorder.ts';
import { PeerCluster, type SharedOptions, TRANSPORTS } from './peer-cluster.ts';

const until = (condition: () => unknown) => vi.waitUntil(condition, { timeout: 30_000, interval: 5 });
const HELLO = Uint8Array.of(1);

describe.each(TRANSPORTS)('over $name', (transport) => {
  const { scheme, statuses } = transport;

  async function replica(cluster: PeerCluster<RpcDriver, SharedOptions>, id: string, options: SharedOptions) {
    await cluster.vacate(id);
    const address = cluster.peers[id] ?? '';
    const driver = new transport.Driver({ address, connectTimeoutMs: 60_000, ...transport.patient, ...options });
    const senders: string[] = [];
    const channel = driver.openPeerChannel((from) => senders.push(from));
    const node = recorder({ id });
    driver.setPeers([]);
    await driver.init(node);
    return { address, driver, channel, senders, node, [Symbol.asyncDispose]: () => driver.close() };
  }

  test('a node reaches a join address and is answered; with a wrong secret it is told why not', async () => {
    await using cluster = await PeerCluster.of(transport, ['a', 'b', 'c']);
    await using a = await replica(cluster, 'a', { secret: 'the-secret-of-the-cluster' });
    await using b = await replica(cluster, 'b', { secret: 'the-secret-of-the-cluster' });
    await using c = await replica(cluster, 'c', { secret: 'the-secret-of-another-one' });
    for (const { channel } of [a, b, c]) channel.sendToAddress?.(a.address, HELLO);
    await until(() => a.senders.length > 0 && c.node.errors.length > 0);
    // Repeated, since over gRPC a message waits only a second or two for its receiver to listen.
    await until(() => {
      a.channel.send(b.node.id, HELLO);
      return b.senders.includes('a');
    });
    expect(a.senders).toEqual(['b']);
    expect(c.node.errors[0]?.message).toMatch(new RegExp(`^the address .* status ${statuses.wrongSecret}`));
  });

  test('a node without peers can answer one that has it in peers, and its own peers take precedence', async () => {
    await using cluster = await PeerCluster.of(transport, ['a', 'b', 'c', 'gateway']);
    const { gateway, ...peers } = cluster.peers;
    await using a = await replica(cluster, 'a', { address: undefined, peers });
    await using b = await replica(cluster, 'b', {});
    await using c = await replica(cluster, 'c', { peers: { a: gateway } });
    await until(() => {
      for (const { node } of [b, c]) a.channel.send(node.id, HELLO);
      b.channel.send(a.node.id, HELLO);
      return a.senders.includes('b') && c.senders.includes('a');
    });
    expect([b, c].map(({ driver }) => driver.configuredAddressOf(a.node.id))).toEqual([a.address, gateway]);
  });

  test('a node whose messages are accepted, and that nobody reaches, reports its own address', async () => {
    await using cluster = await PeerCluster.of(transport, ['a', 'b', 'elsewhere']);
    await using a = await replica(cluster, 'a', {});
    await using b = await replica(cluster, 'b', { listen: { port: await cluster.vacate('elsewhere') } });
    await until(() => {
      b.channel.sendToAddress?.(a.address, HELLO);
      return b.node.errors.length > 0;
    });
    expect(b.node.errors[0]?.message).toContain(`no member has reached it at ${b.address}`);
  });

  test("with tls, a certificate that matches tls.members joins, and a person's does not", async () => {
    await using authority = await Authority.create();
    await using cluster = await PeerCluster.of(transport, ['kv-0', 'kv-1', 'alice'], { isSecure: true });
    const start = async (id: string) =>
      replica(cluster, id, { tls: { ...(await authority.issue([id])), members: 'kv-*' } });
    await using first = await start('kv-0');
    await using second = await start('kv-1');
    await using alice = await start('alice');
    second.channel.sendToAddress?.(alice.address, HELLO);
    for (const { channel } of [second, alice]) channel.sendToAddress?.(first.address, HELLO);
    await until(() => first.senders.length > 0 && alice.node.errors.length > 0);
    expect([first.senders, alice.senders]).toEqual([['kv-1'], []]);
    expect(alice.node.errors[0]?.message).toMatch(new RegExp(`status ${statuses.forgedId}.*tls\\.members`));
  });

  test.each<[SharedOptions, RegExp]>([
    [{}, /^peers is undefined/],
    [{ address: 'a:7400' }, new RegExp(`^address is .*give an? ${scheme}: or ${scheme}s: address`)],
    [{ address: `${scheme}://a:7400` }, /without secret or tls/],
    [{ address: `${scheme}://0.0.0.0:7400`, secret: 'the-secret-of-the-cluster' }, /at which the other nodes reach it/],
    [{ address: `${scheme}s://a:7400`, tls: { cert: '', key: '', ca: '' } }, /give tls\.members/],
    [
      { address: `${scheme}s://a:7400`, tls: { cert: '', key: '', ca: '', members: 'kv.*' } },
      /^tls\.members is "kv\.\*"/,
    ],
  ])('%j is rejected', (options, message) => {
    expect(() => new transport.Driver(options)).toThrow(message);
  });

  test('a mounted driver needs credentials, even at a loopback address', () => {
    expect(() => new transport.Driver({ address: `${scheme}://127.0.0.1:1`, listen: 'mounted' })).toThrow(
      expect.objectContaining({ code: 'INVALID_OPTION', message: expect.stringContaining('a mounted driver needs') }),
    );
  });

  test('a node that is not a replica needs peers', async () => {
    const secret = 'the-secret-of-the-cluster';
    const driver = new transport.Driver({ address: `${scheme}://127.0.0.1:1`, secret, listen: 'mounted' });
    await expect(driver.init(recorder())).rejects.toThrow(/^peers is missing/);
  });
});

// Credentials and reports between two drivers, over HTTP and gRPC.
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { parseNodeId } from '../../../src/base/names.ts';
import { Authority } from '../http/certificates.ts';
import { grant, heartbeat } from '../nats/recorder.ts';
import { PeerCluster, reaches, TRANSPORTS } from './peer-cluster.ts';

const SECRET = 'correct-horse-battery-staple';

let ours: Authority;
beforeAll(async () => {
  ours = await Authority.create();
});
afterAll(() => ours[Symbol.asyncDispose]());

describe.each(TRANSPORTS)('over $name', (transport) => {
  test('a node with a wrong secret learns of it from its own driver, once', async () => {
    await using cluster = await PeerCluster.of(transport, ['a', 'b']);
    const to = await cluster.join('b', { secret: SECRET });
    const { driver, node } = await cluster.join('a', { secret: SECRET.toUpperCase() });
    for (let round = 1; round <= 3; round += 1) driver.broadcast(heartbeat(round));
    await vi.waitUntil(() => (to.driver.counts.rejected.wrongSecret ?? 0) >= 3, 20_000);
    expect(to.node.received).toEqual([]);
    expect(node.errors.map(({ code, message }) => [code, /status \w+/.exec(message)?.[0]])).toEqual([
      ['DRIVER_FAILED', `status ${transport.statuses.wrongSecret}`],
    ]);
  });

  test('nodes with certificates for their ids reach each other; in an old certificate without DNS names, the common name counts', async () => {
    await using cluster = await PeerCluster.of(transport, ['a', 'b'], { isSecure: true });
    const [old, b] = [await ours.issue([], { commonName: 'a' }), await ours.issue(['b'])];
    const [from, to] = [await cluster.join('a', { tls: old }), await cluster.join('b', { tls: b })];
    await reaches(from, to);
    await reaches(to, from);
  });

  test('the names in certificates may differ from the ids, if options.names has them', async () => {
    await using cluster = await PeerCluster.of(transport, ['a', 'b'], { isSecure: true });
    const names = { a: 'a.example', b: 'b.example' };
    const [identityA, identityB] = [await ours.issue(['a.example']), await ours.issue(['x', 'b.example'])];
    const from = await cluster.join('a', { tls: { ...identityA, names } });
    const to = await cluster.join('b', { tls: { ...identityB, names } });
    await reaches(from, to);
  });

  test('a peer that is away for three seconds is reported once, and again after it was back', async () => {
    await using cluster = await PeerCluster.of(transport, ['a', 'b']);
    const { driver, node } = await cluster.join('a');
    await vi.waitUntil(() => node.errors.length === 1, 20_000);
    expect(node.errors[0]).toMatchObject({
      code: 'DRIVER_DISCONNECTED',
      message: expect.stringMatching(/^peer b at /),
    });
    const back = await cluster.join('b');
    await vi.waitUntil(() => driver.counts.peers['b']?.isAnswering, 10_000);
    await back.driver.close();
    await vi.waitUntil(() => node.errors.length === 2, 20_000);
    expect(node.errors[1]?.code).toBe('DRIVER_DISCONNECTED');
  });

  test('a message to an id without an address is reported once', async () => {
    await using cluster = await PeerCluster.of(transport, ['a']);
    const { driver, node } = await cluster.join('a');
    for (let count = 0; count < 3; count += 1) driver.send(parseNodeId('z'), grant);
    expect(node.errors.map(({ code, message }) => [code, message])).toEqual([
      ['DRIVER_FAILED', expect.stringContaining('no address of "z" in peers')],
    ]);
  });
});

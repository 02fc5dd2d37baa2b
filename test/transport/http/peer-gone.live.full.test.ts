// The probes by which the HTTP driver finds that a peer is gone. test/transport/peers has what holds for gRPC too.
import { once } from 'node:events';
import { createServer } from 'node:http';
import { expect, test, vi } from 'vitest';
import { HttpCluster } from './http-cluster.ts';

const LONG = { timeout: 20_000, interval: 2 };

test('a peer that keeps answering and closing the connection is asked at most once per request timeout', async () => {
  await using cluster = await HttpCluster.of(['a', 'b']);
  const askedAtMs: number[] = [];
  const server = createServer((_, response) => {
    askedAtMs.push(performance.now());
    response.end('{}', () => response.destroy());
  }).listen(await cluster.vacate('b'), '127.0.0.1');
  await once(server, 'listening');
  const gone: string[] = [];
  const a = await cluster.join('a', { requestTimeoutMs: 300 }, { peerGone: (id) => gone.push(id) });
  await vi.waitUntil(() => askedAtMs.length >= 6, LONG);
  // The first request makes the connection. After that there is one every 300 ms or, if the last was long ago, every
  // second.
  const [, second = 0] = askedAtMs;
  expect((askedAtMs[5] ?? 0) - second).toBeGreaterThan(3 * 300 * 0.9);
  expect(gone).toEqual([]);
  await a.driver.close();
  server.close();
});

// A replicated map on three real processes, over a real nats-server, with real disks.
import { afterAll, beforeAll, expect, test } from 'vitest';
import { NatsServer } from '../../../../scripts/harness/nats-server.mjs';
import { checkRegisters } from '../../../../src/testing/index.ts';
import { MapCluster } from './map-cluster.ts';

let server: NatsServer;
beforeAll(async () => {
  server = await NatsServer.start();
});
afterAll(async () => {
  await server[Symbol.asyncDispose]();
});

test('each of three replicas is killed and loses its directory in turn, and the map stays linearizable', {
  timeout: 300_000,
}, async () => {
  await using cluster = await MapCluster.start(server.url);
  await Promise.all(cluster.running.map((member) => member.votes()));
  for (const id of ['a', 'b', 'c']) {
    await cluster.kill(id);
    await cluster.loseDisk(id);
    await cluster.start(id).votes();
    // The cluster does without another one, so the new directory counts.
    const [other] = cluster.running;
    await cluster.kill(other.id);
    await cluster.start(other.id).succeeds(1);
  }
  const last = cluster.running;
  await cluster.close();
  for (const { lines } of last) expect(lines).toContainEqual(expect.objectContaining({ kind: 'closed' }));
  expect(checkRegisters(cluster.history)).toBeUndefined();
});

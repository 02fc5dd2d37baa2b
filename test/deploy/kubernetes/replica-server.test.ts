// The HTTP server of the pods of store.yaml, in front of a simulated replica.
import { once } from 'node:events';
import { expect, test } from 'vitest';
import { createReplicaServer } from '../../../examples/kubernetes/replica-server.mjs';
import { SimulatedReplicas } from '../../verification/replica-worlds/simulated-replicas.ts';

test('/alive succeeds without a leader, and fails once the replica has closed', async () => {
  const world = await SimulatedReplicas.start();
  await world.clock.advance(500);
  const [{ replica }, ...others] = world.replicas;
  await using server = createReplicaServer({ election: replica.election, routes: {} }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const statusOf = async (path: string) => (await fetch(`http://127.0.0.1:${server.address().port}${path}`)).status;
  const probes = () => Promise.all(['/alive', '/ready'].map(statusOf));

  expect(await statusOf('/unknown')).toBe(404);
  expect(await probes()).toEqual([200, 200]);
  for (const { clock } of others) clock.pause();
  await world.until(() => replica.status().leader === undefined);
  expect(await probes()).toEqual([200, 503]);
  await world.settled(replica.close());
  expect(await probes()).toEqual([503, 503]);
});

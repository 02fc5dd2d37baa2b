import { expect, test } from 'vitest';
import { SimulatedReplicas } from './simulated-replicas.ts';

test('a replica that closes or is closed says that it does not lead, and throws nothing', async () => {
  const world = await SimulatedReplicas.start();
  const { replica } = world.leader ?? {};
  if (replica === undefined) throw new Error('nobody leads');
  const closing = replica.close();
  expect(() => replica.election.isLeader()).not.toThrow();
  await world.settled(closing);
  expect(replica.election.isLeader()).toBe(false);
  expect(replica.election.status().state).toBe('CLOSED');
});

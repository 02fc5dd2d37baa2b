import { expect, test } from 'vitest';
import { SimulatedReplicas } from './simulated-replicas.ts';

test('a command that waits for slow disks is in the log once, however often it is proposed', async () => {
  const world = await SimulatedReplicas.start();
  const { leader } = world;
  const followers = world.replicas.filter((machine) => machine !== leader);
  if (leader === undefined || followers[0] === undefined) throw new Error('nobody leads');
  await world.settled(leader.replica.propose('before'));
  const before = leader.tally.lastIndex;
  for (const follower of followers) follower.isDiskHanging = true;
  const proposed = [leader, followers[0]].map(({ replica }) => replica.propose('while the disks hang'));
  // Both are proposed again every 500 ms.
  await world.clock.advance(5_000);
  for (const follower of followers) follower.isDiskHanging = false;
  await world.settled(Promise.all(proposed));
  await world.settled(leader.replica.propose('after'));
  expect(leader.replica.election.isLeader()).toBe(true);
  expect(leader.tally.lastIndex - before).toBe(3);
});

import { expect, test, vi } from 'vitest';
import { SimulatedReplicas } from './simulated-replicas.ts';

test('a replica starts from the snapshot that was asked for, and applies only the entries after it', async () => {
  const world = await SimulatedReplicas.start();
  const follower = world.replicas.find((machine) => machine !== world.leader);
  if (follower === undefined) throw new Error('nobody follows');
  await world.settled(follower.replica.propose('before'));
  await world.settled(follower.replica.takeSnapshot());
  await world.settled(follower.replica.propose('after'));
  const { replica, tally } = await world.restart(follower, () => world.network.isolate(follower.id));
  expect(tally.commands).toBe(1);
  const apply = vi.spyOn(tally, 'apply');
  world.network.heal();
  expect(await world.settled(replica.read(({ commands }) => commands))).toBe(2);
  expect(apply.mock.calls.map(([command]) => command)).toEqual(['after']);
});

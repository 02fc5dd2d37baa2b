// Rule 10, heir, and rule 25, transfer: a replica that could not do a leader's work hands over, and its entries are not lost.
import { expect, test } from 'vitest';
import { SimulatedReplicas } from './simulated-replicas.ts';

test('a leader whose disk hangs hands over, and follows when it writes again', async () => {
  const world = await SimulatedReplicas.start();
  const former = world.leader;
  const others = world.replicas.filter((machine) => machine !== former);
  if (former === undefined || others[0] === undefined) throw new Error('nobody leads');
  former.isDiskHanging = true;
  const proposed = others[0].replica.propose('while the disk hangs');
  await world.until(() => world.leader !== undefined && world.leader !== former);
  await world.settled(proposed);
  former.isDiskHanging = false;
  await world.until(() => former.tally.commands === 1);
});

test('a replica whose work has failed leads for a moment if it alone has the newest entries', async () => {
  const world = await SimulatedReplicas.start();
  const former = world.leader;
  const [heir, absent] = world.replicas.filter((machine) => machine !== former);
  if (former === undefined || heir === undefined || absent === undefined) throw new Error('nobody leads');
  await world.settled(former.replica.propose('known to all'));
  absent.clock.kill();
  world.network.isolate(former.id);
  const proposed = former.replica.propose('known to the former leader alone');
  const work = former.replica.lead(async () => {
    throw new Error('the work has failed');
  });
  await expect(world.settled(work)).rejects.toMatchObject({ code: 'WORK_FAILED' });
  world.network.heal();
  await world.until(() => heir.replica.election.isLeader());
  await world.settled(proposed);
  await world.settled(heir.replica.read(() => undefined));
  expect([former.tally.commands, heir.tally.commands]).toEqual([2, 2]);
  // It had its turn only because of its entries.
  await world.clock.advance(5_000);
  expect(heir.replica.election.isLeader()).toBe(true);
});

test('two replicas whose work has failed do not take turns: one leads until the third has caught up', async () => {
  const world = await SimulatedReplicas.start();
  const former = world.leader;
  const [second, fit] = world.replicas.filter((machine) => machine !== former);
  if (former === undefined || second === undefined || fit === undefined) throw new Error('nobody leads');
  await world.settled(fit.replica.propose('known to all'));
  world.network.isolate(fit.id);
  await world.settled(former.replica.propose('missed by the one that could work'));
  const works = [former, second].map(({ replica }) => replica.lead(() => Promise.reject(new Error('failed'))));
  await world.settled(Promise.allSettled(works));
  world.network.isolate(second.id);
  await world.until(() => world.leader === undefined);
  const { term } = second.replica.election;
  world.network.heal();
  await world.until(() => fit.replica.election.isLeader());
  // One term is for the replica that has the entries, and the next one for its heir.
  expect(fit.replica.election.term).toBe(term + 2);
});

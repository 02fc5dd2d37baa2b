// What the shell does around a RaftGroup for the election: it watches writes of term and vote, and waits for held transfers.
import { once } from 'node:events';
import { expect, test } from 'vitest';
import { SimulatedReplicas } from '../verification/replica-worlds/simulated-replicas.ts';

async function start() {
  const world = await SimulatedReplicas.start();
  await world.clock.advance(500);
  const { leader } = world;
  const [follower, other] = world.replicas.filter((machine) => machine !== leader);
  if (leader === undefined || follower === undefined || other === undefined) throw new Error('nobody leads');
  return { world, leader, follower, other };
}

test('a write of term and vote that stalls is reported', async () => {
  const { world, leader, follower, other } = await start();
  follower.isDiskHanging = true;
  await world.settled(leader.replica.election.transfer({ to: other.id }));
  await world.clock.advance(4_000);
  expect(follower.errors).toEqual([]);
  await world.clock.advance(2_000);
  expect(follower.errors).toEqual(['LOG_WRITE_HANGS']);
});

test('a follower whose disk hangs under entries reports each stall once', async () => {
  const { world, leader, follower, other } = await start();
  for (const stalls of [1, 2]) {
    follower.isDiskHanging = true;
    for (let second = 1; second <= 12; second++) {
      await world.settled(leader.replica.propose('x'));
      await world.clock.advance(1_000);
      if (second === 4) expect(follower.errors).toHaveLength(stalls - 1);
    }
    expect(follower.errors).toEqual(Array(stalls).fill('LOG_WRITE_HANGS'));
    follower.isDiskHanging = false;
    await world.clock.advance(6_000);
  }
  expect([follower.errors.length, leader.errors, other.errors]).toEqual([2, [], []]);
});

test('a process that was frozen during a write does not blame its disk', async () => {
  const { world, leader, follower } = await start();
  follower.isDiskHanging = true;
  await world.settled(leader.replica.propose('x'));
  await world.clock.advance(10);
  follower.clock.pause();
  await world.clock.advance(10_000);
  follower.clock.resume();
  await world.clock.advance(100);
  follower.isDiskHanging = false;
  await world.clock.advance(6_000);
  expect(follower.errors).not.toContain('LOG_WRITE_HANGS');
});

test('a write that has failed is not reported as hanging', async () => {
  const { world, leader, follower } = await start();
  follower.isDiskFull = true;
  await world.settled(leader.replica.propose('x'));
  await world.clock.advance(7_000);
  expect(new Set(follower.errors)).toEqual(new Set(['LOG_WRITE_FAILED']));
});

test('the work runs again after concurrent transfers have expired', async () => {
  const { world, leader, follower } = await start();
  let runs = 0;
  void leader.replica.lead(async ({ signal }) => {
    runs += 1;
    await once(signal, 'abort');
  });
  follower.isDiskHanging = true;
  await world.settled(leader.replica.propose('not written by the follower'));
  const transfers = [1, 2].map(() => leader.replica.election.transfer({ to: follower.id }).catch(({ code }) => code));
  expect(await world.settled(Promise.all(transfers))).toEqual(['NO_HEIR', 'NO_HEIR']);
  await world.clock.advance(10);
  expect([runs, leader.replica.election.isLeader()]).toEqual([2, true]);
});

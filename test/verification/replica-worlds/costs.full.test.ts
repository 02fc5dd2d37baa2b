// The messages that proposals and reads cost. `npm run bench -- replicas` measures the time.
import { expect, onTestFinished, test, vi } from 'vitest';
import { CommitNotices } from '../../../src/replica/peers/commit-notices.ts';
import { decodeReplicaMessage } from '../../../src/replica/wire/codec.ts';
import { publishedIn } from '../../../src/testing/network/memory-channel.ts';
import { SimulatedReplicas } from './simulated-replicas.ts';

/** Starts replicas, and notes the number of entries in each request that one follower is sent from then on. */
async function start() {
  const world = await SimulatedReplicas.start();
  const { leader } = world;
  const follower = world.replicas.find((machine) => machine !== leader);
  if (leader === undefined || follower === undefined) throw new Error('nobody leads');
  await world.settled(leader.replica.propose('first'));
  await world.clock.advance(200);
  const requests: number[] = [];
  const subjects = [`.${follower.id}.replica`, `.${leader.id}.to.followers`];
  world.network.tap(({ kind, bytes, to }) => {
    if (kind !== 'sent' || to !== follower.id || !subjects.some((one) => Buffer.from(bytes).includes(one))) return;
    const message = decodeReplicaMessage(publishedIn(bytes).payload);
    if (message.kind === 'appendRequest') requests.push(message.entries.length);
  });
  return { world, replica: leader.replica, follower, requests };
}

test('a hundred proposals that come together share one entry, and keep their order', async () => {
  const { world, replica, follower, requests } = await start();
  const counts = Array.from({ length: 100 }, (_, index) => 2 + index);
  expect(await world.settled(Promise.all(counts.map(() => replica.propose('x'))))).toEqual(counts);
  await world.until(() => follower.tally.commands === 101);
  expect(requests).toEqual([1, 0]);
});

test('of proposals that follow each other, only the last one needs a request to say that it is committed', async () => {
  const { world, replica, follower, requests } = await start();
  void replica.propose('x').then(() => replica.propose('y'));
  await world.until(() => follower.tally.commands === 3);
  expect(requests).toEqual([1, 1, 0]);
});

test('a read on the leader is answered while time stands still', async () => {
  const { replica, requests } = await start();
  expect(await replica.read(({ commands }) => commands)).toBe(1);
  expect(requests).toEqual([]);
});

test('a follower learns at once that its own proposal is committed, and that of another replica later', async () => {
  const { world, replica, follower } = await start();
  const flush = vi.spyOn(CommitNotices.prototype, 'flush').mockImplementation(() => undefined);
  onTestFinished(() => flush.mockRestore());
  // Each call would otherwise wait for a resend, which takes 100 ms or more.
  const beganMs = follower.clock.nowMs();
  expect(await world.settled(follower.replica.propose('own'))).toBe(2);
  await world.settled(replica.propose("the leader's"));
  await world.clock.advance(10);
  expect(follower.tally.commands).toBe(2);
  expect(await world.settled(follower.replica.read(({ commands }) => commands))).toBe(3);
  expect(follower.clock.nowMs() - beganMs).toBeLessThan(100);
});

// The advice of docs/guide/elections.md for leader work that keeps failing on every replica, in simulated time.
import { expect, test } from 'vitest';
import type { Work } from '../../src/index.js';
import { Cluster } from '../replica/members/cluster.js';

async function afterAMinuteOf(work: Work) {
  const cluster = new Cluster();
  const members = await cluster.found('abc');
  for (const { map } of members) void map.replica.lead(work, { retry: true });
  await cluster.run(60_000);
  const leader = members.find(({ map }) => map.status().isLeader);
  return { cluster, map: leader?.map };
}

test('work that throws leaves the replicas without a leader', async () => {
  const { map } = await afterAMinuteOf(() => Promise.reject(new Error('a bad row')));
  expect(map).toBeUndefined();
});

test('work that reports its failure leaves the map writable', async () => {
  const { cluster, map } = await afterAMinuteOf(async ({ signal, setFailing }) => {
    setFailing(true);
    await new Promise((resolve) => signal.addEventListener('abort', resolve));
  });
  await cluster.settled(map.set('k', 'v'));
  expect([await cluster.settled(map.get('k')), map.status().work]).toEqual(['v', 'failing']);
});

// Rule 43, recovery: the date of the machine that recovers a map does not expire its keys.
import { afterEach, expect, test, vi } from 'vitest';
import { MachineVersions } from '../../src/replica/core/raft/machine-versions.ts';
import { forceNewCluster } from '../../src/replica/index.ts';
import { Cluster } from '../replica/members/cluster.ts';
import { clockWithWrongDate } from '../support/settable-clock.ts';

afterEach(() => void vi.restoreAllMocks());

/** Returns the lock after a recovery under a date that is two hours ahead, and after its ttl. */
async function lockAfterRecovery() {
  const cluster = new Cluster();
  const [a] = await cluster.found('a');
  await cluster.settled(a.map.set('lock', 'held', { ttlMs: 20_000 }));
  await cluster.settled(a.map.close());
  const { clock } = clockWithWrongDate(cluster.clock, 7_200_000);
  await cluster.settled(forceNewCluster({ storage: a.storage, name: 'map', id: 'a', clock }));
  const { map } = await cluster.restart(a);
  await cluster.write('later');
  const before = await cluster.settled(map.get('lock'));
  await cluster.run(20_000);
  return [before, map.peek('lock')];
}

test('a key lives for its ttl', async () => {
  expect(await lockAfterRecovery()).toEqual(['held', undefined]);
});

test('a map that release 413ddf5 can open takes the date of the recovery, as that release does', async () => {
  vi.spyOn(MachineVersions.prototype, 'commonVersion').mockReturnValue(2);
  expect(await lockAfterRecovery()).toEqual([undefined, undefined]);
});

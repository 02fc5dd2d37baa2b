// Rule 50, change history: a version of one map means nothing to another map of the same name.
import { afterEach, expect, test, vi } from 'vitest';
import { MachineVersions } from '../../src/replica/core/raft/machine-versions.ts';
import { seededRng } from '../../src/testing/index.ts';
import { Cluster } from '../replica/members/cluster.ts';

afterEach(() => void vi.restoreAllMocks());

async function filled(seed: number, keys: number) {
  const cluster = new Cluster();
  const [a] = await cluster.found('a', () => ({ rng: seededRng(seed) }));
  for (let key = 0; key < keys; key++) await cluster.write(`${key}`);
  const { version } = await cluster.settled(a.map.list());
  return { cluster, a, version, resume: (after) => cluster.outcome(a.map.watch({ after }).next()) };
}

/** The leader behaves as if a member ran release 413ddf5. */
const withOlderMember = () => vi.spyOn(MachineVersions.prototype, 'commonVersion').mockReturnValue(2);

test.each([
  [1, 2],
  [2, 1],
])('a watcher has to list again, whether the other map is ahead or behind (seeds %i, %i)', async (one, other) => {
  const [short, long] = [await filled(one, 3), await filled(other, 9)];
  expect(await long.resume(short.version)).toBe('VERSION_TOO_OLD');
  expect(await short.resume(long.version)).toBe('VERSION_TOO_OLD');
});

test('mutant: if both maps count from 1, the watcher resumes on the other one', async () => {
  withOlderMember();
  const [short, long] = [await filled(1, 3), await filled(2, 9)];
  expect(await long.resume(short.version)).toBe('done');
});

test('a new map refuses the versions of a map of an older release, also after a restart', async () => {
  const spy = withOlderMember();
  const old = await filled(1, 3);
  spy.mockRestore();
  const { cluster, a, version } = await filled(2, 9);
  const { map } = await cluster.restart(a);
  expect(await cluster.outcome(map.watch({ after: old.version }).next())).toBe('VERSION_TOO_OLD');
  expect((await cluster.settled(map.list())).version).toBe(version);
});

test('a watcher can begin before the first change, and the versions fit into 31 bits', async () => {
  const { cluster, a } = await filled(1, 0);
  const { version } = await cluster.settled(a.map.getEntry('first'));
  expect(version).toBeLessThan(2 ** 30);
  for (const after of [0, 1, version - 1]) {
    expect((await cluster.settled(a.map.watch({ after }).next())).value?.version).toBe(version);
  }
});

test.each(['a', 'abc'])(
  'the upgraded cluster %s gets the newest machine version, and keeps counting its commands',
  async (ids) => {
    const spy = withOlderMember();
    const cluster = new Cluster();
    const founders = await cluster.found(ids);
    for (const founder of founders) founder.kill();
    spy.mockRestore();
    for (const founder of founders) await cluster.restart(founder);
    await cluster.run(5_000);
    await cluster.write('later');
    expect(cluster.leader.status.machineVersion).toBe(4);
    expect((await cluster.settled(cluster.leader.map.list())).version).toBeLessThan(20);
  },
);

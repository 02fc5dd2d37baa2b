// Rule 35: a change of members needs evidence that a quorum of the new voters can write. Unless a test says otherwise, the
// cluster is idle when a disk breaks, so nobody has noticed it.
import { afterEach, describe, expect, test, vi } from 'vitest';
import { WriteProbe } from '../../../src/replica/core/raft/write-probe.ts';
import { Cluster, codeOf } from './cluster.ts';
import { DiskCluster } from './disk-cluster.ts';

afterEach(() => void vi.restoreAllMocks());

const unsafeWithout = (id: string) => ({
  code: 'UNSAFE_CHANGE',
  message: expect.stringMatching(`no quorum without ${id}, .* could not write`),
});

describe.each(['fails', 'hangs'] as const)('while a disk %s', (fault) => {
  async function foundWithBroken(ids: string, broken: string) {
    const cluster = new DiskCluster();
    const [a, b, c] = await cluster.found(ids);
    cluster.faults.set(broken, fault);
    return { cluster, a, b, c };
  }

  test('no healthy voter of three is removed, is demoted or leaves, until the disk is repaired', async () => {
    const { cluster, a, b } = await foundWithBroken('abc', 'c');
    for (const change of [() => a.members.remove('b'), () => b.members.demote('b'), () => a.map.replica.leave()]) {
      const { lastIndex } = a.status;
      await expect(cluster.settled(change())).rejects.toMatchObject(unsafeWithout('c'));
      expect(a.status.lastIndex).toBe(lastIndex + 1);
      await cluster.write('later', a);
    }
    await cluster.run(500);
    expect([a.roles, a.isLeader]).toEqual(['a b c', true]);
    cluster.faults.clear();
    expect(await cluster.outcome(a.members.remove('b'))).toBe('done');
  });

  test('mutant: if answering heartbeats is enough, the cluster commits nothing after the removal', async () => {
    const { cluster, a } = await foundWithBroken('abc', 'c');
    vi.spyOn(WriteProbe.prototype, 'findObstacle').mockReturnValue(undefined);
    await cluster.outcome(a.members.remove('b'));
    expect(await cluster.outcome(a.map.set('later', true))).toBe('OUTCOME_UNKNOWN');
  });

  test('the leader does not count its own broken disk', async () => {
    const { cluster, b } = await foundWithBroken('abc', 'a');
    await expect(cluster.settled(b.members.remove('c'))).rejects.toMatchObject(unsafeWithout('a'));
    await cluster.write('later', b);
    expect(b.roles).toBe('a b c');
  });

  test.each([
    { voters: 'abc', broken: 'c', removed: 'c', remaining: 'a b' },
    { voters: 'abc', broken: 'a', removed: 'a', remaining: 'b c' },
    { voters: 'ab', broken: 'b', removed: 'b', remaining: 'a' },
    { voters: 'abc', broken: 'c', removed: 'bc', remaining: 'a' },
    { voters: 'abcd', broken: 'b', removed: 'a', remaining: 'b c d' },
  ])('$removed can be removed from $voters if $broken is broken', async ({ voters, broken, removed, remaining }) => {
    const { cluster, a, c } = await foundWithBroken(voters, broken);
    await cluster.settled((removed === 'a' ? c : a).members.remove(...removed));
    await cluster.write('later');
    expect(cluster.leader.roles).toBe(remaining);
  });

  test('a node that asks to join two voters does not block the removal of the broken one', async () => {
    const { cluster, a } = await foundWithBroken('ab', 'b');
    await cluster.start('c', { join: true });
    await cluster.run(2_000);
    await cluster.settled(a.members.remove('b'));
    await cluster.until(() => a.roles === 'a c');
    expect(await cluster.outcome(a.map.set('later', true))).toBe('done');
  });

  test.each(['a', 'abc'])('a member that broke after it caught up with %s is not promoted', async (voters) => {
    const cluster = new DiskCluster();
    const [a] = await cluster.found(voters);
    const heal = cluster.drop(({ from, message }) => from.id === 'd' && message.kind === 'heartbeatResponse');
    const d = await cluster.start('d', { join: true });
    await cluster.run(2_000);
    expect(d.status.lastIndex).toBe(a.status.lastIndex);
    cluster.faults.set('d', fault);
    heal();
    await cluster.run(2_000);
    await cluster.write('later', a);
    expect(a.roles).toContain('d:staging');
    cluster.faults.clear();
    await cluster.until(() => d.role === 'voter');
  });

  test.each([1, 2])('an empty directory does not displace an original that is needed, in format %i', async (format) => {
    const cluster = new DiskCluster();
    const [a, , c] = await cluster.found('abc', () => ({ isOld: format === 1 }));
    cluster.faults.set('b', fault);
    c.kill();
    const empty = await cluster.start('c', { voters: [...'abc'], isOld: format === 1 });
    await cluster.run(3_000);
    empty.kill();
    await cluster.restart(c);
    expect(await cluster.outcome(a.map.set('later', true))).toBe('done');
  });

  test('a transfer to the broken voter fails, and no write does', async () => {
    const { cluster, a, c } = await foundWithBroken('abc', 'c');
    const transfer = codeOf(a.map.replica.election.transfer({ to: 'c' }));
    await cluster.run(10);
    await cluster.write('later', a);
    expect(await cluster.settled(transfer)).toBe('NO_HEIR');
    expect([a.isLeader, c.isLeader]).toEqual([true, false]);
  });
});

describe('a disk breaks while a removal waits for a voter that is cut off', () => {
  async function writeAfterwards(): Promise<string> {
    const cluster = new DiskCluster();
    const [a, , , d, e] = await cluster.found('abcde');
    e.kill();
    const heal = cluster.cutOff(d);
    const removal = codeOf(a.members.remove('b'));
    await cluster.run(2_000);
    cluster.faults.set('c', 'fails');
    heal();
    await cluster.settled(removal);
    return await cluster.outcome(a.map.set('later', true));
  }

  test('its earlier acknowledgement no longer counts', async () => {
    expect(await writeAfterwards()).toBe('done');
  });

  test('mutant: if it does, the cluster commits nothing', async () => {
    vi.spyOn(WriteProbe.prototype, 'isFresh').mockReturnValue(true);
    expect(await writeAfterwards()).toBe('OUTCOME_UNKNOWN');
  });
});

test('a voter whose acknowledgements take longer than an election timeout still counts', async () => {
  const cluster = new Cluster();
  const [a, , c] = await cluster.found('abc', () => ({ timeoutMs: 10_000 }));
  cluster.delay(({ from, message }) => from === c && message.kind === 'acknowledgement', 1_500);
  expect(await cluster.outcome(a.members.remove('b'))).toBe('done');
});

// Replicas whose timings differ, or change at a restart (rules 7, 8 and 35).
import { afterEach, describe, expect, test, vi } from 'vitest';
import { MemberChanges } from '../../../src/replica/core/raft/member-changes.ts';
import { SegmentedLog } from '../../../src/replica/storage/segmented-log.ts';
import { Cluster } from './cluster.ts';

const SHORT = { timings: 'default' } as const;
const LONG = { timings: 'relaxed' } as const;

afterEach(() => void vi.restoreAllMocks());

describe.each([
  { code: 'the real code', isMutant: false, leaders: 1 },
  { code: 'a mutant', isMutant: true, leaders: 2 },
])('$code has $leaders leaders at most', ({ isMutant, leaders }) => {
  test('when default joiners are promoted while the lease of a relaxed single voter runs down', async () => {
    if (isMutant) {
      const comparesRounds = (id, { heartbeats }) => heartbeats.roundOf(id) >= heartbeats.quorumRound;
      vi.spyOn(MemberChanges.prototype, 'hasAnswered').mockImplementation(comparesRounds);
    }
    const cluster = new Cluster();
    const [a] = await cluster.found('a', () => LONG);
    const others = [await cluster.join('b', { role: 'learner' }), await cluster.join('c', { role: 'learner' })];
    await cluster.run(1_000);
    for (const { id } of others) await cluster.settled(a.members.promote(id));
    await cluster.until(() => others.every(({ roles }) => roles === 'a b c'));
    cluster.cutOff(a);
    await cluster.until(() => others.some(({ isLeader }) => isLeader));
    expect(cluster.mostLeaders).toBe(leaders);
  });

  test.each([
    ['in a record', false],
    ['in a segment header, after compaction', true],
  ])(
    'when the voters of a cut-off leader restart with shorter timings, and find their grant %s',
    async (_where, compacts) => {
      const cluster = new Cluster();
      const [a, ...followers] = await cluster.found('abc', () => ({ ...LONG, snapshotAfterBytes: 16_000 }));
      const first = await segmentsOf(followers);
      expect(first).not.toEqual([]);
      while (compacts && (await segmentsOf(followers)).some((name) => first.includes(name))) {
        await cluster.settled(a.map.set('filler', 'x'.repeat(8_000)));
      }
      if (isMutant) {
        const { get } = Object.getOwnPropertyDescriptor(SegmentedLog.prototype, 'hardState');
        vi.spyOn(SegmentedLog.prototype, 'hardState', 'get').mockImplementation(function () {
          return { ...get.call(this), grantMs: undefined };
        });
      }
      cluster.cutOff(a);
      const others = [await cluster.restart(followers[0], SHORT), await cluster.restart(followers[1], SHORT)];
      await cluster.until(() => others.some(({ isLeader }) => isLeader));
      expect(cluster.mostLeaders).toBe(leaders);
    },
  );
});

test('a relaxed single voter admits and promotes a default joiner, and keeps its term', async () => {
  const cluster = new Cluster();
  const [a] = await cluster.found('a', () => LONG);
  const { term } = a.status;
  const b = await cluster.join('b', SHORT);
  await cluster.write('second', b);
  expect([a.roles, a.isLeader, a.status.term, a.codes, b.codes]).toEqual(['a b', true, term, [], []]);
  expect(a.status.leaseLeftMs).toBeLessThan(500);
});

test('a default learner does not shorten the lease of a relaxed leader', async () => {
  const cluster = new Cluster();
  const [a] = await cluster.found('ab', () => LONG);
  const learner = await cluster.join('c', { ...SHORT, role: 'learner' });
  await cluster.run(4_000);
  expect(a.status.leaseLeftMs).toBeGreaterThan(2_400);
  expect(learner.status.leader).toBe('a');
});

async function segmentsOf(members): Promise<string[]> {
  const lists = members.map(async ({ id, storage }) => {
    const names = await storage.disk.mount(async (_step, land) => land()).readdir('/');
    return names.filter((name) => name.endsWith('.log')).map((name) => `${id}/${name}`);
  });
  return (await Promise.all(lists)).flat();
}

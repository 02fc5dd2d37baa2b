// Rule 37, joining: with a long heartbeat interval, a change of members does not wait for the regular heartbeats.
import { expect, test } from 'vitest';
import { MemberChanges } from '../../../src/replica/core/raft/member-changes.ts';
import { mutate } from '../persistent/ledger.ts';
import { Cluster } from './cluster.ts';

const timings = { heartbeatIntervalMs: 1_000, electionTimeoutMinMs: 4_000, electionTimeoutMaxMs: 5_000 };

/** Founds a cluster, and returns just after a heartbeat has been answered. */
async function found(ids: string) {
  const cluster = new Cluster();
  const members = await cluster.found(ids, () => ({ timings }));
  const beats = cluster.record(({ to, message }) => to.id === 'b' && message.kind === 'heartbeat');
  await cluster.until(() => beats.length === 1);
  await cluster.run(10);
  return { cluster, members, beats };
}

test('a demotion, a promotion and the join of a learner take one heartbeat each, all within one interval', async () => {
  const { cluster, members, beats } = await found('abc');
  const [a] = members;
  const startMs = cluster.clock.nowMs();
  await cluster.settled(a.members.demote('c'));
  await cluster.settled(a.members.promote('c'));
  const d = await cluster.start('d', { join: true, role: 'learner', timings });
  await cluster.until(() => d.map.peek('first') === true);
  expect(cluster.clock.nowMs() - startMs).toBeLessThan(timings.heartbeatIntervalMs);
  await cluster.run(500);
  expect([a.roles, beats.length]).toEqual(['a b c d:learner', 4]);
});

test.each([
  ['changes do not make a member count as silent before electionTimeoutMaxMs', false],
  ['mutant: they do if heartbeats are early although that member has not answered', true],
])('%s', async (_claim, isMutant) => {
  if (isMutant) mutate(MemberChanges, 'haveAllAnswered', () => true);
  const { cluster, members, beats } = await found('abcd');
  const [a, , , d] = members;
  const startMs = cluster.clock.nowMs();
  d.kill();
  while (beats.length - 1 <= timings.electionTimeoutMaxMs / timings.heartbeatIntervalMs) {
    await cluster.settled(a.roles.includes('learner') ? a.members.promote('c') : a.members.demote('c'));
  }
  expect(cluster.clock.nowMs() - startMs < timings.electionTimeoutMaxMs).toBe(isMutant);
});

// No change of members makes a quorum depend on a slow or failed disk (docs/internals/groups.md, rules G17 and G33).
import { afterEach, expect, test, vi } from 'vitest';
import { LeaderRules } from '../../../src/host/core/leader-rules.ts';
import { timePassed } from '../../../src/runtime/timeouts.ts';
import { ZonedHosts } from './clusters.ts';

afterEach(() => void vi.restoreAllMocks());

function slowDown(hosts: ZonedHosts, id: string, syncMs: number): void {
  hosts.beforeWrite.set(id, (step) => step.startsWith('sync') && timePassed(hosts.clock, syncMs));
}

/** Writes to the group at intervals, and returns the longest latency. */
async function writeFor(hosts: ZonedHosts, durationMs: number, intervalMs = 500): Promise<number> {
  const { clock } = hosts;
  let longestMs = 0;
  for (const endMs = clock.nowMs() + durationMs; clock.nowMs() < endMs; await clock.advance(intervalMs)) {
    const startMs = clock.nowMs();
    await hosts.settle(Promise.allSettled([hosts.any.peek('g0').set('k', 1)]));
    longestMs = Math.max(longestMs, clock.nowMs() - startMs);
  }
  return longestMs;
}

async function groupLedByA(): Promise<ZonedHosts> {
  const hosts = await ZonedHosts.start('a b c', { balance: false, repairAfterMs: 3_000 });
  await hosts.fill(1);
  await hosts.handTo('a');
  await hosts.handTo('a', 'g0');
  return hosts;
}

test.each([
  ['the disk recovers', 'abd', (hosts) => hosts.beforeWrite.delete('d') && writeFor(hosts, 4_000)],
  ['the group is idle', 'abd', (hosts) => hosts.clock.advance(25_000)],
  ['another host takes over', 'abe', (hosts) => Promise.all([hosts.start('e'), writeFor(hosts, 65_000)])],
  ['no other host has taken over in time', 'abd', (hosts) => writeFor(hosts, 120_000, 3_000)],
  ['the lost host is removed', 'abd', (hosts) => Promise.all([hosts.any.members.remove('c'), writeFor(hosts, 11_000)])],
])('a repair onto a slow disk delays no write while it waits, and ends when %s', async (_, members, proceed) => {
  const hosts = await groupLedByA();
  await hosts.join('d');
  slowDown(hosts, 'd', 200);
  hosts.kill('c');
  expect(await writeFor(hosts, 10_000)).toBeLessThan(100);
  expect(hosts.membersOf('g0')).toContain('d:staging');
  await proceed(hosts);
  expect(hosts.membersOf('g0').join('')).toBe(members);
});

test.each([
  ['a voter stays while the others need a failed disk for their quorum', false],
  ['mutant: without that condition, the leader keeps trying to remove it, and fills the log with probes', true],
])('%s', async (_, isMutant) => {
  if (isMutant) vi.spyOn(LeaderRules.prototype, 'leavesWorkingQuorum').mockReturnValue(true);
  const hosts = await groupLedByA();
  slowDown(hosts, 'c', 60_000);
  await writeFor(hosts, 7_000);
  await hosts.settle(hosts.any.move('g0', { voters: ['a', 'c'] }));
  const lastIndex = (): number => hosts.electionOf('a', 'g0').status().replica.lastIndex;
  const before = lastIndex();
  await hosts.clock.advance(8_000);
  expect(lastIndex() > before).toBe(isMutant);
  expect(hosts.membersOf('g0')).toEqual(['a', 'b', 'c']);
});

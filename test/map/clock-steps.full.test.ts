// Rule 49, expiry: setting the clock of a running leader does not shorten the life of a key.
import { afterEach, expect, test, vi } from 'vitest';
import { ExpiryClock } from '../../src/map/expiry.ts';
import { MachineVersions } from '../../src/replica/core/raft/machine-versions.ts';
import { decodeCommandBatch } from '../../src/replica/wire/codec.ts';
import { Cluster } from '../replica/members/cluster.ts';
import { clockWithWrongDate } from '../support/settable-clock.ts';

const HOUR_MS = 3_600_000;
const LIVES_FOR_TTL = ['held', undefined];

afterEach(() => void vi.restoreAllMocks());

/**
 * The leader's date has the first error at its start, and each further one for 4 s. Returns a lock of 20 s as another
 * leader sees it after 18 s, and as the restarted first one does after 32 s. It may be late by the time that
 * passes between the last write under a date that is ahead and the correction, which no entry records.
 */
async function lockAcross([atStartMs, ...errorsMs]: number[]) {
  const cluster = new Cluster();
  const { clock, setError } = clockWithWrongDate(cluster.clock, atStartMs);
  const [a, b] = await cluster.found('abc', (id) => (id === 'a' ? { clock, snapshotAfterBytes: 1 } : {}));
  await cluster.settled(a.map.set('lock', 'held', { ttlMs: 20_000 }));
  const setMs = cluster.clock.nowMs();
  for (const errorMs of errorsMs) {
    setError(errorMs);
    await cluster.write('meanwhile');
    await cluster.run(4_000);
  }
  await cluster.elect(b);
  await cluster.settled(a.map.close());
  const again = await cluster.restart(a);
  await cluster.run(setMs + 18_000 - cluster.clock.nowMs());
  const before = await cluster.settled(b.map.get('lock'));
  await cluster.run(14_000);
  expect(again.status.verifiedIndex).toBe(b.status.appliedIndex);
  return [before, again.map.peek('lock')];
}

test.each([
  ['behind at the start', [-2 * HOUR_MS, 0]],
  ['ahead at the start', [2 * HOUR_MS, 0]],
  ['ahead for a moment', [0, 2 * HOUR_MS, 0]],
  ['behind for a moment', [0, -2 * HOUR_MS, 0]],
  ['ahead twice', [0, HOUR_MS, 0, 2 * HOUR_MS, 0]],
])('a key lives for its ttl under a leader whose date is %s', async (_when, errorsMs) => {
  expect(await lockAcross(errorsMs)).toEqual(LIVES_FOR_TTL);
});

test('mutant: if the step counts as time that has passed, a held lock expires', async () => {
  vi.spyOn(ExpiryClock.prototype, 'skip').mockReturnValue();
  expect(await lockAcross([-2 * HOUR_MS, 0])).toEqual([undefined, undefined]);
});

test('a map that release 413ddf5 can open ignores the size of a step, as that release does', async () => {
  vi.spyOn(MachineVersions.prototype, 'commonVersion').mockReturnValue(2);
  expect(await lockAcross([-2 * HOUR_MS, 0])).toEqual([undefined, undefined]);
});

test('such a map keeps its keys if the date is ahead for a moment', async () => {
  vi.spyOn(MachineVersions.prototype, 'commonVersion').mockReturnValue(2);
  expect(await lockAcross([0, 2 * HOUR_MS, 0])).toEqual(LIVES_FOR_TTL);
});

test.each([
  ['at once, if the log shows that the date was behind', 'b', 0],
  ['after a minute otherwise', 'a', 60_000],
])('such a map believes a correction %s', async (_when, wrong, afterMs) => {
  vi.spyOn(MachineVersions.prototype, 'commonVersion').mockReturnValue(2);
  const cluster = new Cluster();
  const { clock, correct } = clockWithWrongDate(cluster.clock, -2 * HOUR_MS);
  const members = await cluster.found('abc', (id) => (id === wrong ? { clock } : {}));
  await cluster.elect(members.find(({ id }) => id === wrong));
  await cluster.run(5_000);
  correct();
  await cluster.write('noticed');
  await cluster.run(afterMs);
  const beforeMs = Math.floor(cluster.clock.wallMs());
  await cluster.settled(cluster.leader.map.set('lock', 'held', { ttlMs: 1_000 }));
  expect((await cluster.settled(cluster.leader.map.getEntry('lock'))).expiresAtMs).toBeGreaterThanOrEqual(
    beforeMs + 1_000,
  );
});

test('a stored entry with a step stays readable', () => {
  const stored = Buffer.from('08011002180320042a017848e807', 'hex');
  expect(decodeCommandBatch(stored)).toMatchObject({ origin: 1, timeMs: 4, clockStepMs: 1_000 });
});

// The backoff and the waits of `Compactor`. test/replica/core/replication/compaction-plan.test.ts has its decisions.
import { afterEach, expect, test, vi } from 'vitest';
import { Compactor } from '../../src/replica/snapshots/compactor.ts';
import { SnapshotTaker } from '../../src/replica/snapshots/snapshots.ts';
import { SimulatedClock } from '../../src/testing/index.ts';

afterEach(() => void vi.restoreAllMocks());

/** A leader whose snapshots fail, and whose follower is behind. */
function start() {
  const [clock, report, follower] = [new SimulatedClock(), vi.fn(), { matchIndex: 1 }];
  const take = vi.spyOn(SnapshotTaker.prototype, 'take').mockRejectedValue(new Error('no space'));
  const trim = vi.spyOn(SnapshotTaker.prototype, 'trim').mockResolvedValue();
  const group = { replicator: { configuration: { peers: ['b'] }, progressOf: () => follower, termOf: () => 1 } };
  const log = { diskBytes: 0, snapshot: { index: 5, bytes: 1 } };
  const compactor = new Compactor({ clock, group, log, persistence: {}, queue: { applied: 5 }, reporter: { report } });
  const attempts = async (reason: string): Promise<boolean> => {
    take.mockClear();
    await compactor.request(reason);
    return take.mock.calls.length > 0;
  };
  return { clock, report, follower, trim, compactor, attempts };
}

test('after a failure, the disk gets one attempt, and then only the user does for ten seconds', async () => {
  const { clock, report, attempts } = start();
  const attempted = [];
  for (const reason of ['logGrown', 'memory', 'stateShrunk', 'stateShrunk']) attempted.push(await attempts(reason));
  expect(attempted).toEqual([true, false, true, false]);
  await clock.advance(9_999);
  await expect(attempts('user')).rejects.toThrow('no space');
  expect([await attempts('logGrown'), report.mock.calls.length]).toEqual([false, 2]);
  await clock.advance(1);
  expect(await attempts('logGrown')).toBe(true);
});

test.each([
  ['stateShrunk', true],
  ['logGrown', false],
])('a disk with room ends the backoff of %s: %s', async (reason, isEnded) => {
  const { compactor, attempts } = start();
  await attempts(reason);
  compactor.diskRecovered();
  expect(await attempts('logGrown')).toBe(isEnded);
});

test.each([
  ['the follower catches up', 2],
  ['the wait times out', 2],
  ['the replica closes', 0],
])('overlapping compactions wait until %s, and a repeated request joins', async (event, trims) => {
  const { clock, compactor, follower, trim } = start();
  const finished = Promise.all(['logTooLong', 'logTooLong', 'diskTight'].map((reason) => compactor.request(reason)));
  await clock.advance(1_000);
  compactor.afterStep();
  await clock.advance(999);
  expect(trim).not.toHaveBeenCalled();
  if (event === 'the wait times out') await clock.advance(1);
  else if (event === 'the replica closes') compactor.close();
  else {
    follower.matchIndex = 5;
    compactor.afterStep();
  }
  await finished;
  expect(trim).toHaveBeenCalledTimes(trims);
});

// test/verification/replica-model/compaction.full.test.ts checks the limit itself, but not that it gets the replica's state.
test.each([
  ['nothing else', {}, 5],
  ['unapplied entries', { applied: 2 }, 2],
  ['an unfinished installation', { commitIndex: 3 }, 4],
  ['a truncation that is not durable', { isTruncating: true }, 4],
  ['a database that is ahead of the commit index', { commitIndex: 3, persistence: { isDatabase: true } }, 3],
])('a trim is limited by the snapshot and by %s', async (_, state, upTo) => {
  const { applied = 6, commitIndex = 6, isTruncating = false, persistence = {} } = state;
  const log = { snapshot: { index: 5 }, isTruncating, isSnapshotIntact: async () => true, dropPrefix: vi.fn() };
  const deps = { group: { replicator: { commitIndex } }, log, persistence, queue: { applied } };
  await new SnapshotTaker(deps).trim('nothing');
  expect(log.dropPrefix.mock.calls.map(([index]) => index)).toEqual([upTo]);
});

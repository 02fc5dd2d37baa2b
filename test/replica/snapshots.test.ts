// Rule 28, snapshots, and rule 16, one owner.
import { expect, test } from 'vitest';
import { parseClusterName } from '../../src/base/names.js';
import { ReplicaLog } from '../../src/replica/replica-log.js';
import { Snapshots, SnapshotTaker } from '../../src/replica/snapshots.js';
import { SimulatedLogStorage } from '../../src/testing/disk/simulated-log-storage.js';
import { SimulatedClock, seededRng } from '../../src/testing/index.js';
import { A, B, replicatorOf } from '../core/replication/one-replicator.js';

const nothing = (): undefined => undefined;

async function openLog() {
  const [clock, rng] = [new SimulatedClock(), seededRng(1)];
  const storage = new SimulatedLogStorage({ owner: { cluster: parseClusterName('owners'), id: B }, rng });
  const unheard = { written: nothing, failed: nothing, damaged: nothing, opened: nothing };
  const log = new ReplicaLog({ storage, id: B, voters: [A, B], rng, timers: clock, ...unheard });
  await log.start();
  return { clock, log };
}

test('a snapshot from a new leader is not written before the term of that leader is', async () => {
  const { clock, log } = await openLog();
  const snapshots = new Snapshots({
    ...{ id: B, clock, log, afterBytes: 1_000, resendAfterMs: 100 },
    ...{ capture: async () => undefined, post: nothing, send: nothing, report: nothing },
    election: () => ({ term: 2, votedFor: undefined, leads: false }),
    commitIndex: () => 0,
    restore: async () => undefined,
    longestPart: () => 1_000,
  });
  const receive = async (): Promise<void> => {
    const whole = { last: { term: 2, index: 7 }, length: 1, offset: 0, data: new Uint8Array(1) };
    snapshots.receive({ kind: 'snapshotPart', term: 2, leader: A, ...whole });
    await clock.advance(1);
  };
  await receive();
  expect(log.snapshot).toBeUndefined();
  await log.save({ term: 2, votedFor: undefined, nodeId: B, isNew: false });
  await receive();
  expect(log.snapshot?.index).toBe(7);
});

test('twin: with a snapshot of term 2 in a log of term 1, a late request of term 1 takes the position back', () => {
  const follower = replicatorOf(B, { base: { term: 2, index: 7 }, positions: [] });
  const entries = [7, 8].map((index) => ({ term: 1, index, payload: new Uint8Array() }));
  const request = { term: 1, leader: A, previous: { term: 1, index: 6 }, entries, commitIndex: 0 };
  const election = { term: 1, votedFor: A, leads: false };
  follower.handle({ nowMs: 0, election, kind: 'message', message: { kind: 'appendRequest', ...request } });
  expect(follower.position).toEqual({ term: 1, index: 8 });
});

test.each([
  ['a state in 100 chunks holds up heartbeats for 5 ms at a time', 100, 5],
  ['twin: the same state in one chunk holds them up for all of its 100 ms', 1, 100],
])('%s', async (_claim, count, longestMs) => {
  const { clock, log } = await openLog();
  const turnsMs: number[] = [];
  let spentMs = 0;
  function* chunks(): Iterable<Uint8Array> {
    for (let at = 0; at < count; at++) {
      spentMs += 100 / count;
      yield new Uint8Array(1);
    }
  }
  const afterPendingInput = (callback: () => void) => {
    turnsMs.push(spentMs);
    return clock.afterPendingInput(callback);
  };
  const taker = new SnapshotTaker({
    ...{ log, afterBytes: 1_000, compact: nothing, failed: nothing },
    clock: { nowMs: () => spentMs, afterPendingInput },
    capture: async () => ({ term: 1, index: 7, chunks: chunks() }),
  });
  await Promise.all([taker.take(), clock.advance(1)]);
  expect(turnsMs).toEqual(Array.from({ length: 100 / longestMs }, (_, at) => (at + 1) * longestMs));
  expect(log.snapshot?.index).toBe(7);
});

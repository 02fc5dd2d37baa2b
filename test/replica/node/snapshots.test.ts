// Rule 16, one owner: nothing of a leader reaches the disk before its term does.
import { expect, test } from 'vitest';
import { parseClusterName } from '../../../src/protocol/names.js';
import { ReplicaLog } from '../../../src/replica/node/replica-log.js';
import { Snapshots } from '../../../src/replica/node/snapshots/snapshots.js';
import { SimulatedClock, seededRng } from '../../../src/testing/index.js';
import { SimulatedLogStorage } from '../../../src/testing/log-storage-suite/simulated-log-storage.js';
import { A, B } from '../core/one-replicator.js';

test('a snapshot from a new leader is not written before the term of that leader is', async () => {
  const [clock, rng, nothing] = [new SimulatedClock(), seededRng(1), () => undefined];
  const storage = new SimulatedLogStorage({ owner: { cluster: parseClusterName('owners'), id: B }, rng });
  const unheard = { written: nothing, failed: nothing, damaged: nothing, opened: nothing };
  const log = new ReplicaLog({ storage, id: B, voters: [A, B], rng, timers: clock, ...unheard });
  await log.start();
  const snapshots = new Snapshots({
    ...{ id: B, clock, log, afterBytes: 1_000, resendAfterMs: 100 },
    ...{ capture: nothing, post: nothing, send: nothing, report: nothing },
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

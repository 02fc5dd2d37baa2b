// Rule 28, snapshots. Whole transfers are in test/replica/slow-link.test.ts.
import { expect, test } from 'vitest';
import { SnapshotTransfer } from '../../../src/core/replication/snapshot-transfer.js';

const LENGTH = 2_000_000_000;

test.each([
  ['has never responded', undefined, 1_000],
  ['is silent in the middle', 1_000, 60_000],
  ['is installing 2 GB', LENGTH - 1, 460_000],
])('the leader gives up on a follower that %s', (_what, offset, afterMs) => {
  const transfer = new SnapshotTransfer(LENGTH, 100, 0);
  if (offset !== undefined) transfer.onProgress(offset, 0);
  expect([afterMs - 1, afterMs].map((nowMs) => transfer.onTimeout(nowMs).kind)).toEqual(['send', 'giveUp']);
});

test('a request for an earlier part is ignored as a late one, unless it answers a probe', () => {
  const transfer = new SnapshotTransfer(LENGTH, 100, 0);
  transfer.onProgress(500_000, 0);
  expect(transfer.onProgress(1_000, 1)).toBeUndefined();
  expect(transfer.onTimeout(100)).toEqual({ kind: 'send', offset: 500_000, bytes: 0 });
  expect(transfer.onProgress(1_000, 101)).toEqual({ kind: 'send', offset: 1_000, bytes: 16_384 });
});

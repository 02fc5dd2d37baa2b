// Rule 28, snapshots. Whole transfers are in test/replica/snapshot-window.full.test.ts and slow-link.full.test.ts.
import { expect, test } from 'vitest';
import { SnapshotTransfer } from '../../../../src/replica/core/replication/snapshot-transfer.ts';

const LENGTH = 2_000_000_000;
const LINK = { minTimeoutMs: 100, carriesHeartbeats: false };
const LIMITS = { partBytes: 1_000, windowBytes: 4_000 };

/** Returns the offsets of all parts that may be sent. */
function fill(transfer: SnapshotTransfer, limits = LIMITS): number[] {
  const part = transfer.next(limits, 0);
  return part === undefined ? [] : [part.offset, ...fill(transfer, limits)];
}

/** A transfer with four parts in flight from `offset` on, which have the serials 2 to 5. */
function started(offset = 0) {
  const transfer = new SnapshotTransfer(LENGTH, LINK, 0);
  const respond = (needed: number, serial: number | undefined, limits = LIMITS) => {
    transfer.onProgress({ offset: needed, serial }, 0);
    return fill(transfer, limits);
  };
  const probe = () => transfer.probe(0).serial;
  expect(respond(offset, probe())).toHaveLength(4);
  return { respond, probe };
}

test.each([
  ['has never responded', undefined, 1_000],
  ['is silent in the middle', 1_000, 60_000],
  ['is installing 2 GB', LENGTH - 1, 460_000],
])('the leader gives up on a follower that %s', (_what, offset, afterMs) => {
  const transfer = new SnapshotTransfer(LENGTH, LINK, 0);
  if (offset !== undefined) transfer.onProgress({ offset }, 0);
  fill(transfer);
  expect([afterMs - 1, afterMs].map((nowMs) => transfer.probe(nowMs)?.bytes)).toEqual([0, undefined]);
});

test('the window slides with what is written, and late or repeated responses change nothing', () => {
  const { respond } = started();
  expect([respond(2_000, 3), respond(2_000, 3), respond(1_000, 2)]).toEqual([[4_000, 5_000], [], []]);
});

test('a request for an earlier part is ignored as a late one, unless it answers a probe', () => {
  const { respond, probe } = started(500_000);
  expect(respond(0, 2)).toEqual([]);
  expect(respond(0, probe())).toEqual([0, 1_000, 2_000, 3_000]);
});

test('only the unanswered parts are sent again, and only once for several probes', () => {
  const { respond, probe } = started();
  expect([respond(0, 3), respond(0, 5)]).toEqual([[], []]);
  expect([probe(), probe()].map((serial) => respond(0, serial))).toEqual([[0, 2_000], []]);
});

test('parts that are only slow are not sent again', () => {
  const { respond, probe } = started();
  const early = probe();
  expect(respond(4_000, 5)).toHaveLength(4);
  probe();
  expect(respond(4_000, early)).toEqual([]);
});

test('a follower that has lost its buffer gets those parts again', () => {
  const { respond, probe } = started();
  for (const serial of [3, 4, 5]) respond(0, serial);
  expect(respond(1_000, probe())).toEqual([1_000, 2_000, 3_000, 4_000]);
});

test('lost parts are split to fit a window that has shrunk', () => {
  const { respond, probe } = started();
  expect(respond(0, probe(), { ...LIMITS, windowBytes: 1_000 })).toEqual([0, 250, 500, 750]);
});

test('a follower that is rolled back to a release without serials gets one part at a time', () => {
  const { respond, probe } = started(500_000);
  probe();
  expect([0, 0, 1_000].map((offset) => respond(offset, undefined))).toEqual([[0], [], [1_000]]);
});

test('at most 256 parts are unacknowledged', () => {
  expect(started().respond(4_000, 5, { ...LIMITS, partBytes: 1 })).toHaveLength(256);
});

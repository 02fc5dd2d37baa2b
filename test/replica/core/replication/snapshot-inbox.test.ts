// Rule 28, snapshots, and rule 29, bounds.
import { expect, test } from 'vitest';
import { SnapshotInbox } from '../../../../src/replica/core/replication/snapshot-inbox.ts';

const MIB = new Uint8Array(1_048_576);
const partAt = (offset: number, data: Uint8Array) => ({ term: 1, last: { index: 9 }, length: 1e10, offset, data });

function offsetsIn(inbox: SnapshotInbox): number[] {
  const part = inbox.shift();
  return part === undefined ? [] : [part.offset, ...offsetsIn(inbox)];
}

test.each([
  ['16 MiB', MIB, 16],
  ['512 parts', Uint8Array.of(1), 512],
  ['one of consecutive probes', Uint8Array.of(), 1],
])('a follower whose disk hangs keeps %s, and no duplicate', (_what, data, count) => {
  const inbox = new SnapshotInbox();
  for (let at = 0; at < 1_200; at++) inbox.push(partAt(Math.floor(at / 2), data));
  const offsets = offsetsIn(inbox);
  expect([offsets.length, new Set(offsets).size]).toEqual([count, count]);
});

test('a full buffer takes only the part for which it waits', () => {
  const inbox = new SnapshotInbox();
  for (const at of Array.from({ length: 20 }, (_, index) => (index + 1) % 20)) {
    inbox.push(partAt(at * MIB.length, MIB));
    inbox.buffer(inbox.shift(), 0);
  }
  let taken = 0;
  while (inbox.takeAt(taken * MIB.length) !== undefined) taken += 1;
  expect(taken).toBe(17);
});

test('overlapping parts yield each byte once', () => {
  const inbox = new SnapshotInbox();
  inbox.buffer(partAt(1, Uint8Array.of(1, 2, 3)), 0);
  expect(inbox.takeAt(0)).toBeUndefined();
  inbox.buffer(partAt(0, Uint8Array.of(0, 1)), 0);
  expect([0, 2, 4].map((offset) => inbox.takeAt(offset)?.data.join())).toEqual(['0,1', '2,3', undefined]);
});

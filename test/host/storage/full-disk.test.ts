// Removing a group is how an operator frees a host's disk, so it has to work when little space is left.
import { expect, test } from 'vitest';
import { SegmentedSharedLog } from '../../../src/host/storage/shared-log.ts';
import { entry, LogUser } from '../../../src/testing/log-storage-suite/bench.ts';
import { SmallDisk } from '../../storage/small-disk.ts';
import { copyOf, owner, Ports, quiet } from './hosts.ts';

const SEGMENT_BYTES = 65_536;
const WRITES = 20;

// In the first case, either the live records of the oldest segment fit, or a new segment, but not both.
test.each([0.4, 0.75, 2.5])('removing a large group frees space when %f segments are left', async (freeSegments) => {
  const [disk, ports] = [new SmallDisk(), new Ports()];
  const process = { release: async () => undefined, nowMs: () => 0, afterTurn: queueMicrotask };
  const shared = await SegmentedSharedLog.open(
    { ...process, fs: disk.fs, directory: '/', owner, segmentBytes: SEGMENT_BYTES, cleaning: {} },
    ports,
  );
  await shared.create([copyOf(1), copyOf(2)]);
  const [kept, removed] = [await LogUser.open(shared.storageOf(1)), await LogUser.open(shared.storageOf(2))];
  for (let index = 1; index <= WRITES; index++) {
    await kept.write(entry(index, 1, 'k'.repeat(2_000)));
    await removed.write(entry(index, 1, 'r'.repeat(10_000)));
  }
  await removed.log.close();
  const fullBytes = disk.usedBytes;
  disk.capacity = fullBytes + freeSegments * SEGMENT_BYTES;

  await shared.remove(2);
  await quiet();
  ports.runTimers();
  await quiet();

  expect(disk.usedBytes).toBeLessThanOrEqual(fullBytes / 2);
  expect([disk.refusedWrites, ports.reports]).toEqual([0, []]);
  expect(await kept.entries()).toHaveLength(WRITES);
});

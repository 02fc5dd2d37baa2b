// Rule 51, disk space: entries are not given up for a snapshot that has become corrupt.
import { afterEach, expect, test, vi } from 'vitest';
import { ReplicaLog } from '../../../src/replica/log/replica-log.ts';
import { SegmentedLog } from '../../../src/replica/storage/segmented-log.ts';
import { SmallDisk } from '../../storage/small-disk.ts';
import { Cluster } from '../members/cluster.ts';

afterEach(() => void vi.restoreAllMocks());

const segmentBytes = 32_768;

/** The only snapshot becomes corrupt while the log has all entries, and then another program fills the disk. */
async function restartAfterTrimming(freeSegments: number): Promise<unknown> {
  const [cluster, disk] = [new Cluster(), new SmallDisk()];
  const options = { fs: disk.fs, directory: '/', owner: { cluster: 'map', id: 'a' }, segmentBytes };
  const open = (ports) => SegmentedLog.open({ ...options, release: async () => undefined, nowMs: () => 0 }, ports);
  const [a] = await cluster.found('a', () => ({ storage: { format: 2, open, kill: () => undefined } }));
  for (let at = 0; at < 30; at++) await cluster.write(`${at}`);
  await cluster.settled(a.map.replica.takeSnapshot());
  const name = (await disk.fs.readdir('/')).find((each) => each.endsWith('.snapshot'));
  await (await disk.fs.open(`/${name}`, 'r+')).overwrite(Buffer.from('rot'), 100);
  disk.capacity = disk.usedBytes + freeSegments * segmentBytes;
  await cluster.run(3_000);
  disk.capacity *= 10;
  return [await cluster.settled((await cluster.restart(a)).map.get('29')), a.codes];
}

test.each([
  [0, 'LOG_WRITE_FAILED'],
  [1, 'LOG_CORRUPT'],
])('a replica with %i free segments keeps one intact copy of its state', async (freeSegments, code) => {
  expect(await restartAfterTrimming(freeSegments)).toEqual([true, [code]]);
});

test('mutant: it has none if the snapshot is not read back', async () => {
  vi.spyOn(ReplicaLog.prototype, 'isSnapshotIntact').mockResolvedValue(true);
  await expect(restartAfterTrimming(1)).rejects.toMatchObject({ code: 'LOG_CORRUPT' });
});

// A start continues the last segment (docs/internals/storage.md, segments).
import { afterEach, expect, test, vi } from 'vitest';
import { SegmentFiles } from '../../../src/replica/storage/segment-files.ts';
import { BatchFile } from '../../../src/storage/wal/batch-file.ts';
import { openSimulatedLog, SimulatedLogStorage } from '../../../src/testing/disk/simulated-log-storage.ts';
import { entry, LogUser } from '../../../src/testing/log-storage-suite/bench.ts';
import { seededRng } from '../../../src/testing/random.ts';
import { SmallDisk } from '../../storage/small-disk.ts';
import { BLOCK, owner } from './killed-log.ts';

afterEach(() => void vi.restoreAllMocks());

const segmentBytes = 64 * BLOCK;
const open = ({ fs }: SmallDisk) =>
  LogUser.open({ open: (ports) => openSimulatedLog({ fs, owner, segmentBytes }, ports) });

async function failWrite(user: LogUser, disk: SmallDisk): Promise<void> {
  disk.beforeWrite = () => Promise.reject(new Error('EIO'));
  await expect(user.write(entry(user.log.nextIndex, 1))).rejects.toThrow('EIO');
  await user.log.close();
  disk.beforeWrite = undefined;
}

test.each([
  ['a crash', async () => undefined],
  ['a close', (user: LogUser) => user.log.close()],
  ['a failed write', failWrite],
])('twenty starts that each write an entry and end with %s share one segment', async (_how, end) => {
  const disk = new SmallDisk();
  for (let index = 1; index <= 20; index++) {
    const user = await open(disk);
    await user.write(entry(index, 1));
    await end(user, disk);
  }
  expect(await (await open(disk)).entries()).toHaveLength(20);
  expect(await disk.fs.readdir('/')).toEqual(['0000000000000000.log']);
});

test('a log that was closed opens and takes writes on a disk without a free byte', async () => {
  const disk = new SmallDisk();
  for (let index = 1; index <= 3; index++) {
    const user = await open(disk);
    disk.capacity = disk.usedBytes;
    await user.write(entry(index, 1));
    await user.log.close();
  }
  expect(await (await open(disk)).entries()).toHaveLength(3);
});

test('a killed log starts again and again on a disk without room for a segment', async () => {
  const disk = new SmallDisk();
  const limit = 1.5 * segmentBytes;
  for (let index = 1; index <= 12; index++) {
    const user = await open(disk);
    await user.write(entry(index, 1));
    // Like a kill, this closes the files without a final empty write.
    await failWrite(user, disk);
    disk.capacity = limit;
  }
  expect(await (await open(disk)).entries()).toHaveLength(12);
});

/** Starts a killed log on a full disk, where the power fails and destroys any block that is being overwritten. */
async function entriesAfterPowerCut(): Promise<number> {
  const disk = new SmallDisk();
  await (await open(disk)).write(entry(1, 1));
  disk.capacity = disk.usedBytes;
  const openFile = disk.fs.open;
  const spy = vi.spyOn(disk.fs, 'open').mockImplementation(async (path, flags) => {
    const file = await openFile(path, flags);
    const overwrite = (bytes: Uint8Array, at: number) =>
      file.overwrite(new Uint8Array(bytes.length), at).then(() => Promise.reject(new Error('power cut')));
    return { ...file, overwrite };
  });
  await expect(open(disk)).rejects.toThrow();
  spy.mockRestore();
  disk.capacity *= 2;
  return (await (await open(disk)).entries()).length;
}

test('a start never overwrites an acknowledged write in place, not even on a full disk', async () => {
  expect(await entriesAfterPowerCut()).toBe(1);
});

test('mutant: if it does, a power cut loses that write', async () => {
  const { resume } = BatchFile;
  vi.spyOn(SegmentFiles.prototype, 'lacksRoomFor').mockResolvedValue(false);
  vi.spyOn(BatchFile, 'resume').mockImplementation((options) => resume({ ...options, isLastExpendable: true }));
  expect(await entriesAfterPowerCut()).toBe(0);
});

test.each([0, 1, 2, 3, 4, 5, 6])('a power cut before step %i of a start loses nothing', async (stopAt) => {
  const lacksRoom = vi.spyOn(SegmentFiles.prototype, 'lacksRoomFor');
  for (let seed = 1; seed <= 16; seed++) {
    lacksRoom.mockResolvedValue(false);
    let [stepsLeft, onCut] = [Infinity, () => undefined];
    const passage = async (_step: unknown, land: () => void) =>
      stepsLeft-- === 0 ? onCut(storage.cutPower()) : land();
    const storage = new SimulatedLogStorage({ owner, rng: seededRng(seed), passage });
    const user = await LogUser.open(storage);
    for (const index of [1, 2]) await user.write(entry(index, 1));
    storage.kill();
    lacksRoom.mockResolvedValue(seed > 8);
    await new Promise((resolve) => {
      [stepsLeft, onCut] = [stopAt, resolve];
      void LogUser.open(storage);
    });
    expect(await (await LogUser.open(storage)).entries()).toHaveLength(2);
  }
});

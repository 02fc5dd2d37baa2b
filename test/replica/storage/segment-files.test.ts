/** The files of old segments become new ones (docs/internals/storage.md#segments). Crashes are in crashes.test.ts. */
import { crc32 } from 'node:zlib';
import { expect, test } from 'vitest';
import { segmentPath } from '../../../src/replica/storage/log-directory.ts';
import { SegmentFiles } from '../../../src/replica/storage/segment-files.ts';
import { SegmentedLog } from '../../../src/replica/storage/segmented-log.ts';
import { ReusedMemory } from '../../../src/storage/files/reused-memory.ts';
import { BatchFile, encodeFirstBatch, readBatches } from '../../../src/storage/wal/batch-file.ts';
import { SimulatedDisk, type WriteStep } from '../../../src/testing/disk/simulated-disk.ts';
import { entry, LogUser, shown } from '../../../src/testing/log-storage-suite/bench.ts';
import { seededRng } from '../../../src/testing/random.ts';
import { BLOCK, owner } from './killed-log.ts';

const SEGMENT_BLOCKS = 3;
const pathOf = (number: number) => segmentPath('/', number);

/** A directory on a simulated disk. */
class Directory {
  readonly disk = new SimulatedDisk(seededRng(1));
  /** The number of files that were made, and filled with zeros. */
  newFiles = 0;
  failsAt: WriteStep | undefined;
  readonly fs = this.disk.mount(async (step, land) => {
    if (step === this.failsAt) throw new Error(`${step} has failed`);
    if (step === 'write') this.newFiles += 1;
    land();
  });
  readonly log = { fs: this.fs, directory: '/', owner, segmentBytes: SEGMENT_BLOCKS * BLOCK };

  async files(): Promise<SegmentFiles> {
    return new SegmentFiles(this.log, await this.fs.open('/', 'r'));
  }

  async user(fs = this.fs): Promise<LogUser> {
    const start = { ...this.log, fs, release: async () => undefined, nowMs: () => 0 };
    return await LogUser.open({ open: (ports) => SegmentedLog.open(start, ports) });
  }

  async spares(): Promise<readonly string[]> {
    return (await this.fs.readdir('/')).filter((name) => name.endsWith('.spare'));
  }

  /** Returns the payloads that a start would find in a segment. */
  read(number: number): readonly string[] {
    const { batches, corruption } = readBatches(this.disk.read(pathOf(number)));
    expect(corruption).toBeUndefined();
    return batches.map(({ payload }) => Buffer.from(payload).toString('latin1'));
  }
}

/** Makes a directory with one spare. Its batches are `first` and `old`. */
async function withSpare(first: Uint8Array = Buffer.from('first')) {
  const directory = new Directory();
  const files = await directory.files();
  await (await files.create(pathOf(0), first)).append(Buffer.from('old'));
  await files.retire(pathOf(0));
  return { directory, files, spare: `/${(await directory.spares())[0]}` };
}

test('a spare becomes the next segment, and its old batches count as nothing', async () => {
  const { directory, files } = await withSpare();
  const file = await files.create(pathOf(1), Buffer.from('second'));
  expect(directory.read(1)).toEqual(['second']);
  await file.append(Buffer.from('new'));
  expect([directory.read(1), directory.newFiles, await directory.spares()]).toEqual([['second', 'new'], 1, []]);
});

/** Returns a payload whose first batch has the same seed as that of any other text of its length. */
function withFixedSeed(text: string): Buffer {
  const payload = Buffer.concat([Buffer.from(text), Buffer.alloc(4)]);
  const header = encodeFirstBatch(payload, SEGMENT_BLOCKS).bytes.subarray(0, 16);
  // Bytes that end with their own checksum always have the same checksum.
  payload.writeUInt32LE(crc32(text, crc32(header)), text.length);
  return payload;
}

test.each([
  ['its last use', []],
  ['an earlier use', ['between']],
])('a spare is not used for a segment that has the seed of %s', async (_which, between) => {
  const { directory, files } = await withSpare(withFixedSeed('one'));
  for (const text of between) {
    await files.create(pathOf(1), Buffer.from(text));
    await files.retire(pathOf(1));
  }
  await files.create(pathOf(2), withFixedSeed('two'));
  expect([directory.read(2).length, await directory.spares()]).toEqual([1, []]);
});

test('mutant: if it were used, its old batches would come back', async () => {
  const { directory, spare } = await withSpare(withFixedSeed('one'));
  const { fs } = directory;
  const file = { fs, path: pathOf(2), directory: await fs.open('/', 'r'), memory: new ReusedMemory() };
  await BatchFile.reuse({ ...file, spareFile: spare, first: encodeFirstBatch(withFixedSeed('two'), SEGMENT_BLOCKS) });
  expect(directory.read(2).at(-1)).toBe('old');
});

test.each<[string, (directory: Directory, spare: string) => unknown]>([
  ['removed', ({ fs }, spare) => fs.rm(spare, { force: true })],
  ['emptied', ({ disk }, spare) => disk.install(spare, new Uint8Array())],
])('a spare that somebody has %s is passed over', async (_what, spoil) => {
  const { directory, files, spare } = await withSpare();
  await spoil(directory, spare);
  await files.create(pathOf(1), Buffer.from('second'));
  expect([directory.read(1), await directory.spares()]).toEqual([['second'], []]);
});

test('a segment for a long write takes no spare, and does not become one', async () => {
  const { directory, files, spare } = await withSpare();
  await files.create(pathOf(1), Buffer.alloc(SEGMENT_BLOCKS * BLOCK));
  await files.retire(pathOf(1));
  expect(await directory.fs.readdir('/')).toEqual([spare.slice(1)]);
});

test('at most 16 spares are kept', async () => {
  const directory = new Directory();
  const files = await directory.files();
  for (let number = 0; number < 20; number++) await files.create(pathOf(number), Buffer.of(number));
  for (let number = 0; number < 20; number++) await files.retire(pathOf(number));
  expect(await directory.fs.readdir('/')).toHaveLength(16);
});

test('a file is used for 64 segments', async () => {
  const directory = new Directory();
  const files = await directory.files();
  for (let number = 0; number < 129; number++) {
    await files.create(pathOf(number), Buffer.of(number));
    await files.retire(pathOf(number));
  }
  expect(directory.newFiles).toBe(3);
});

test('a second try after a failed sync leaves no file behind', async () => {
  const directory = new Directory();
  const files = await directory.files();
  await files.create(pathOf(0), Buffer.from('first'));
  directory.failsAt = 'syncDirectory';
  await expect(files.retire(pathOf(0))).rejects.toThrow('syncDirectory has failed');
  directory.failsAt = undefined;
  await files.retire(pathOf(0));
  expect(await directory.fs.readdir('/')).toEqual([]);
});

async function write(user: LogUser, count: number): Promise<void> {
  for (let more = 0; more < count; more++) await user.write(entry(user.log.nextIndex, 1));
}

test.each<[string, (directory: Directory, user: LogUser) => Promise<unknown>]>([
  ['closes', (_directory, user) => user.log.close()],
  ['starts after a crash', (directory) => directory.user()],
])('a log that %s removes its spares', async (_when, end) => {
  const directory = new Directory();
  const user = await directory.user();
  await write(user, 4);
  await user.log.dropPrefix(2);
  expect(await directory.spares()).toHaveLength(1);
  await end(directory, user);
  expect(await directory.spares()).toEqual([]);
});

test('a read that finds a later segment in the file of its own reports no damage', async () => {
  const directory = new Directory();
  let isArmed = false;
  const user: LogUser = await directory.user({
    ...directory.fs,
    // The file is open already, when it gets another name and other bytes.
    async readAt(path, { position, length }) {
      if (!isArmed) return await directory.fs.readAt(path, { position, length });
      isArmed = false;
      const file = await directory.fs.open(path, 'r');
      await user.log.dropPrefix(5);
      await write(user, 4);
      return (await file.readFile()).subarray(position, position + length);
    },
  });
  await write(user, 7);
  isArmed = true;
  expect(shown(await user.log.read({ from: 1, maxBytes: 1 }))).toEqual([]);
});

test('a read finds no entry, and no error, in a segment whose removal has not ended', async () => {
  const directory = new Directory();
  const user = await directory.user();
  await write(user, 4);
  directory.failsAt = 'syncDirectory';
  await expect(user.log.dropPrefix(2)).rejects.toMatchObject({ code: 'LOG_WRITE_FAILED' });
  expect(await user.log.read({ from: 1, maxBytes: 1 })).toEqual([]);
});

test('damage in a segment that has stayed is reported, also to an entry that might have gone', async () => {
  const directory = new Directory();
  const user = await directory.user();
  await write(user, 4);
  await user.log.dropPrefix(1);
  directory.disk.install(pathOf(0), new Uint8Array(SEGMENT_BLOCKS * BLOCK));
  await expect(user.log.read({ from: 1, maxBytes: 1 })).rejects.toMatchObject({ code: 'LOG_CORRUPT' });
});

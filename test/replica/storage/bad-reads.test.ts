// The file is intact, but one read returns a flipped bit. Callers act on a snapshot's position and on the start of its
// state before they have read to its end, so both have to be checked.
import { expect, onTestFinished, test, vi } from 'vitest';
import { SnapshotFiles } from '../../../src/replica/storage/snapshot-files.ts';
import { SnapshotFile } from '../../../src/replica/storage/snapshot-format.ts';
import { writeSnapshot } from '../../../src/replica/storage/snapshot-streams.ts';
import { SimulatedDisk } from '../../../src/testing/disk/simulated-disk.ts';
import { seededRng } from '../../../src/testing/random.ts';

const PATH = '/0000000000000007.snapshot';
const LAST = { term: 3, index: 7 };
const BEYOND_FIRST_BLOCK = 5_000;

async function directoryWith(state: Uint8Array) {
  const disk = new SimulatedDisk(seededRng(1));
  const plain = disk.mount(async (_step, land) => land());
  const fault = { reads: 0, read: 0, position: 0 };
  const fs = {
    ...plain,
    async open(...args) {
      const handle = await plain.open(...args);
      const readAt = async (range) => {
        const bytes = Buffer.from(await handle.readAt(range));
        if (++fault.reads === fault.read) bytes[fault.position - range.position] ^= 2;
        return bytes;
      };
      return { ...handle, readAt };
    },
  };
  const log = { fs, directory: '/', owner: { cluster: 'shop', id: 'a' }, storageId: 5 };
  const open = async () => SnapshotFiles.open(log, await fs.open('/', 'r'));
  const files = await open();
  await writeSnapshot(files, LAST, [state]);
  return { disk, fault, open, files };
}

async function firstPieceOf(files: SnapshotFiles): Promise<Uint8Array> {
  return (await (await files.open()).read()[Symbol.asyncIterator]().next()).value;
}

async function startOf(files: SnapshotFiles) {
  const reader = await files.open();
  const { value } = await reader.read()[Symbol.asyncIterator]().next();
  const { term, index, bytes } = reader;
  return { newest: files.newest, term, index, bytes, start: Buffer.from(value.subarray(0, 100)).toString('hex') };
}

test.each([
  ['the head', 100, Array.from({ length: 52 }, (_, position) => position), 0],
  ['a state of several pieces', 1_100_000, [70], 1],
])('a bad read of %s gives an error or the right result', async (_part, bytes, positions, furtherPieces) => {
  const { fault, open, files } = await directoryWith(new Uint8Array(bytes));
  const intact = await startOf(files);
  const reads = 2 * (2 + furtherPieces);
  let errors = 0;
  for (const position of positions) {
    for (let read = 1; read <= reads; read++) {
      Object.assign(fault, { reads: 0, read, position });
      const result = await open()
        .then(startOf)
        .catch(({ code }) => code);
      if (result === 'LOG_CORRUPT') errors += 1;
      else expect(result, `byte ${position} in read ${read}`).toEqual(intact);
    }
  }
  expect(errors).toBeGreaterThanOrEqual(positions.length);
});

test('mutant: if a verified file is trusted when it is opened again, callers get a wrong term and state', async () => {
  const { disk, fault, files } = await directoryWith(new Uint8Array(1_100_000));
  const intact = await startOf(files);
  const verify = vi.spyOn(SnapshotFile.prototype, 'verify').mockImplementation(async (earlier) => earlier);
  onTestFinished(() => verify.mockRestore());
  const termAt = Buffer.from(disk.read(PATH)).indexOf('shop') + 5;
  Object.assign(fault, { reads: 0, read: 1, position: termAt });
  expect((await files.open()).term).toBe(intact.term ^ 2);
  Object.assign(fault, { reads: 0, read: 2, position: BEYOND_FIRST_BLOCK });
  expect(await firstPieceOf(files)).toContain(2);
});

test('a piece with a flipped bit is held back, although it is not the last', async () => {
  const { fault, files } = await directoryWith(new Uint8Array(1_100_000));
  Object.assign(fault, { reads: 0, read: 2, position: BEYOND_FIRST_BLOCK });
  await expect(firstPieceOf(files).then(() => 'yielded')).rejects.toMatchObject({ code: 'LOG_CORRUPT' });
});

test('opening a snapshot that has been verified reads only its head', async () => {
  const { fault, open, files } = await directoryWith(new Uint8Array(10_000));
  for (const each of [files, await open()]) {
    fault.reads = 0;
    await each.open();
    expect(fault.reads).toBe(1);
  }
});

// A commit renames its file before it counts as the newest, and may fail in between.
test('an intact file that has replaced the verified one is read', async () => {
  const { disk, files } = await directoryWith(new Uint8Array(10_000));
  const other = await directoryWith(new Uint8Array(10_000).fill(1, 9_000));
  disk.install(PATH, other.disk.read(PATH));
  expect((await firstPieceOf(files)).at(-1)).toBe(1);
});

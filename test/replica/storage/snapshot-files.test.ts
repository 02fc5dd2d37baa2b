// Rule 42, backups: the file format, and retention.
import { describe, expect, test } from 'vitest';
import { parseClusterName, parseNodeId } from '../../../src/base/names.ts';
import { SnapshotFiles } from '../../../src/replica/storage/snapshot-files.ts';
import { frameState, SnapshotFile } from '../../../src/replica/storage/snapshot-format.ts';
import { readWholeSnapshot, writeSnapshot } from '../../../src/replica/storage/snapshot-streams.ts';
import { writeSnapshotFile } from '../../../src/replica/wire/replica.pb.ts';
import { encodeBatchFile } from '../../../src/storage/wal/batch-file.ts';
import { SimulatedDisk } from '../../../src/testing/disk/simulated-disk.ts';
import { seededRng } from '../../../src/testing/random.ts';
import { WireWriter } from '../../../src/wire/protobuf.ts';
import { decodeSnapshotFile } from '../../support/snapshot-files.ts';

const owner = { cluster: parseClusterName('owners'), id: parseNodeId('a') };
const pathOf = (index: number): string => `/${String(index).padStart(16, '0')}.snapshot`;
const stateOf = (index: number): Uint8Array => new Uint8Array(5_000).fill(index, 4);

async function directoryWith(indexes: readonly number[], keepSnapshots?: number) {
  const disk = new SimulatedDisk(seededRng(1));
  const fs = disk.mount(async (_step, land) => land());
  const open = async (keep?: number) =>
    await SnapshotFiles.open(
      { fs, directory: '/', owner, keepSnapshots: keep, segmentBytes: 8_192 },
      await fs.open('/', 'r'),
    );
  const files = await open(keepSnapshots);
  for (const index of indexes) await writeSnapshot(files, { term: 1, index }, [stateOf(index)]);
  const kept = async () => (await fs.readdir('/')).map((name) => Number.parseInt(name, 10)).sort();
  return { disk, files, open, kept };
}

describe('retention', () => {
  test('by default only the newest snapshot stays', async () => {
    expect(await (await directoryWith([1, 2, 3])).kept()).toEqual([3]);
  });

  test('keepSnapshots keeps the newest files, across restarts, until a start asks for fewer', async () => {
    const { open, kept } = await directoryWith([1, 2, 3, 4, 5], 3);
    expect((await open(3)).newest?.index).toBe(5);
    expect(await kept()).toEqual([3, 4, 5]);
    await open(2);
    expect(await kept()).toEqual([4, 5]);
  });

  test('a start never falls back to an older snapshot, and removes none when the newest is corrupt', async () => {
    const { disk, open, kept } = await directoryWith([1, 2], 2);
    disk.install(pathOf(2), disk.read(pathOf(2)).subarray(0, 4_096));
    await expect(open(1)).rejects.toMatchObject({ code: 'LOG_CORRUPT', message: expect.stringContaining('truncated') });
    expect(await kept()).toEqual([1, 2]);
  });
});

describe('the format', () => {
  const fileOf = (version: number): Uint8Array => {
    const fields = { version, cluster: 'owners', lastTerm: 1, lastIndex: 7, state: stateOf(7) };
    return encodeBatchFile(writeSnapshotFile(new WireWriter(), fields).payload(), 0).bytes;
  };

  const sourceOf = (size: number, bytes: Uint8Array) => ({
    size,
    readAt: async ({ position, length }) => bytes.subarray(position, position + length),
    errorFor: (defect) => defect,
  });
  const defectOf = (bytes: Uint8Array) =>
    SnapshotFile.open(sourceOf(bytes.length, bytes))
      .then((file) => file.verify())
      .catch((defect) => defect);

  // Among the lengths are those at which the file ends on a block boundary, and at which it takes a second write.
  test.each([0, 1, 127, 128, 4_049, 4_050, 4_051, 8_145, 8_146, 8_147, 16_383, 16_384, 50_000])(
    'a state of %i bytes that is written in pieces can be decoded whole, as release 03c27d7 does',
    async (length) => {
      const { disk, files } = await directoryWith([]);
      const state = Buffer.alloc(length, 'some state ');
      await writeSnapshot(files, { term: 3, index: 7 }, [state.subarray(0, 100), state.subarray(100)]);
      const { snapshot } = decodeSnapshotFile(disk.read(pathOf(7)));
      expect([snapshot.term, snapshot.index, state.equals(snapshot.state)]).toEqual([3, 7, true]);
    },
  );

  test('a file that was encoded whole, as release 03c27d7 does, is read in pieces', async () => {
    const { disk, open } = await directoryWith([]);
    disk.install(pathOf(7), fileOf(1));
    expect(Buffer.compare((await readWholeSnapshot(await open())).state, stateOf(7))).toBe(0);
  });

  test.each([2 ** 31, 2 ** 32 - 40, 2 ** 32 - 20, 2 ** 32, 5 * 2 ** 30, 2 ** 40])(
    'a file with a state of %i bytes opens, and is read a mebibyte at a time',
    async (bytes) => {
      const { head, tail } = frameState({ cluster: 'owners', version: 1, term: 1, index: 7 }, { bytes, checksum: 0 });
      const start = Buffer.concat([head], 2 ** 21);
      const file = await SnapshotFile.open(sourceOf(head.length + bytes + tail.length, start));
      expect(file.place).toEqual({ term: 1, index: 7, bytes });
      const { value } = await file.read()[Symbol.asyncIterator]().next();
      expect(value.length).toBeLessThanOrEqual(2 ** 20);
    },
  );

  test('H72: a file that is cut at any byte is detected, even in its padding', async () => {
    const file = fileOf(1);
    const defects = await Promise.all(Array.from(file, (_byte, length) => defectOf(file.subarray(0, length))));
    expect(new Set(defects.map(({ kind }) => kind))).toEqual(new Set(['corrupt']));
    expect(defects[6_000].reason).toBe('it is truncated, and has 6000 of 8192 bytes');
  });

  test('a flipped bit, appended bytes and a newer version are told apart', async () => {
    const flipped = Buffer.from(fileOf(1)).fill(0, 100, 101);
    const files = [flipped, Buffer.concat([fileOf(1), Buffer.alloc(1)]), fileOf(99)];
    expect(await Promise.all(files.map(defectOf))).toEqual([
      { kind: 'corrupt', reason: 'its checksum does not match' },
      { kind: 'corrupt', reason: 'it has 8193 bytes instead of 8192' },
      { kind: 'unknown', reason: expect.stringContaining('99') },
    ]);
  });

  test('a flipped bit anywhere in the head is corruption', async () => {
    const flippedAt = (at: number) => fileOf(1).map((byte, position) => (position === at ? byte ^ 0x10 : byte));
    const defects = await Promise.all(Array.from({ length: 50 }, (_, at) => defectOf(flippedAt(at))));
    expect(new Set(defects.map(({ kind }) => kind))).toEqual(new Set(['corrupt']));
  });
});

describe('streams', () => {
  test('a file that is damaged after the start never gives its last byte, so no follower completes it', async () => {
    const { disk, files } = await directoryWith([]);
    await writeSnapshot(files, { term: 1, index: 7 }, [new Uint8Array(1_500_000)]);
    disk.read(pathOf(7))[5_000] = 1;
    let given = 0;
    const read = async () => {
      for await (const piece of (await files.open()).read()) given += piece.length;
    };
    await expect(read()).rejects.toMatchObject({ code: 'LOG_CORRUPT' });
    expect(given).toBeLessThan(1_500_000);
  });

  test('a file that the disk has not stored as written replaces nothing', async () => {
    const { disk, files, kept } = await directoryWith([1]);
    const writer = await files.create({ term: 1, index: 2 });
    await writer.write(new Uint8Array(20_000));
    disk.read('/snapshot.tmp')[5_000] = 1;
    await expect(writer.commit()).rejects.toMatchObject({ code: 'LOG_WRITE_FAILED' });
    expect([files.newest?.index, await kept()]).toEqual([1, [1]]);
  });

  /** Writes a second snapshot in several writes, and calls `interrupt` in place of one step. False if there is no such step. */
  async function interruptedAt(number: number, seed: number, interrupt: (end: () => void) => Promise<never>) {
    const disk = new SimulatedDisk(seededRng(seed));
    let left = Number.POSITIVE_INFINITY;
    let end = (): void => undefined;
    const fs = disk.mount(async (_step, land) => (left-- === 0 ? interrupt(end) : land()));
    const open = async () =>
      SnapshotFiles.open({ fs, directory: '/', owner, segmentBytes: 4_096 }, await fs.open('/', 'r'));
    const files = await open();
    const write = (index: number) => writeSnapshot(files, { term: 1, index }, [stateOf(index), stateOf(index)]);
    await write(1);
    left = number;
    const isCommitted = await new Promise((resolve) => {
      end = () => resolve(false);
      write(3).then(() => resolve(true), end);
    });
    const wasReached = left < 0;
    left = Number.POSITIVE_INFINITY;
    return { disk, fs, files, open, write, isCommitted, wasReached };
  }

  test('a power cut at any step leaves the old snapshot or the new one, and the next start removes the rest', async () => {
    const found = new Set<number>();
    for (let [step, hasMore] = [0, true]; hasMore; step++) {
      for (let seed = 1; seed <= 4; seed++) {
        const { disk, fs, open, isCommitted, wasReached } = await interruptedAt(step, seed, (end) => new Promise(end));
        disk.powerCut();
        const { index, state } = await readWholeSnapshot(await open());
        expect(Buffer.concat([stateOf(index), stateOf(index)]).equals(state)).toBe(true);
        expect(await fs.readdir('/')).toEqual([pathOf(isCommitted ? 3 : index).slice(1)]);
        found.add(index);
        hasMore = wasReached;
      }
    }
    expect(found).toEqual(new Set([1, 3]));
  });

  test('after a failure at any step, the newest snapshot can be read, and another one written', async () => {
    for (let [step, hasMore] = [0, true]; hasMore; step++) {
      const failure = () => Promise.reject(new Error('no space left'));
      const { fs, files, write, isCommitted, wasReached } = await interruptedAt(step, 1, failure);
      expect((await readWholeSnapshot(files)).index).toBe(isCommitted ? 3 : 1);
      await write(2);
      expect((await readWholeSnapshot(files)).index).toBe(isCommitted ? 3 : 2);
      expect((await fs.readdir('/')).filter((name) => name.endsWith('.tmp'))).toEqual([]);
      hasMore = wasReached;
    }
  });
});

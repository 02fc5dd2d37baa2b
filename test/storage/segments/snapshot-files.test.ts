// Rule 42, backups: the file format, and retention.
import { describe, expect, test } from 'vitest';
import { parseClusterName, parseNodeId } from '../../../src/base/names.js';
import { SnapshotFiles } from '../../../src/storage/segments/snapshot-files.js';
import { decodeSnapshotFile } from '../../../src/storage/segments/snapshot-format.js';
import { encodeBatchFile } from '../../../src/storage/wal/batch-file.js';
import { SimulatedDisk } from '../../../src/testing/disk/simulated-disk.js';
import { seededRng } from '../../../src/testing/random.js';
import { WireWriter } from '../../../src/wire/protobuf.js';
import { writeSnapshotFile } from '../../../src/wire/replica/replica.pb.js';

const owner = { cluster: parseClusterName('owners'), id: parseNodeId('a') };
const pathOf = (index: number): string => `/${String(index).padStart(16, '0')}.snapshot`;
const stateOf = (index: number): Uint8Array => new Uint8Array(5_000).fill(index, 4);

async function directoryWith(indexes: readonly number[], keepSnapshots?: number) {
  const disk = new SimulatedDisk(seededRng(1));
  const fs = disk.mount(async (_step, land) => land());
  const open = async (keep?: number) =>
    await SnapshotFiles.open({ fs, directory: '/', owner, keepSnapshots: keep }, await fs.open('/', 'r'));
  const files = await open(keepSnapshots);
  for (const index of indexes) await files.save({ term: 1, index, state: stateOf(index) });
  const kept = async () => (await fs.readdir('/')).map((name) => Number.parseInt(name, 10)).sort();
  return { disk, open, kept };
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

  test('a file that is framed in pieces equals one that is encoded whole', async () => {
    expect(Buffer.compare((await directoryWith([7])).disk.read(pathOf(7)), fileOf(1))).toBe(0);
  });

  test('H72: a file that is cut at any byte is detected, even in its padding', () => {
    const file = fileOf(1);
    const kinds = Array.from(file, (_byte, length) => decodeSnapshotFile(file.subarray(0, length)).kind);
    expect(new Set(kinds)).toEqual(new Set(['corrupt']));
    expect(decodeSnapshotFile(file.subarray(0, 6_000))).toMatchObject({
      reason: 'it is truncated, and has 6000 of 8192 bytes',
    });
  });

  test('a flipped bit, appended bytes and a newer version are told apart', () => {
    const flipped = Buffer.from(fileOf(1)).fill(0, 100, 101);
    expect([flipped, Buffer.concat([fileOf(1), Buffer.alloc(1)]), fileOf(99)].map(decodeSnapshotFile)).toEqual([
      { kind: 'corrupt', reason: 'its checksum does not match' },
      { kind: 'corrupt', reason: 'it has 8193 bytes instead of 8192' },
      { kind: 'unknown', reason: expect.stringContaining('99') },
    ]);
  });
});

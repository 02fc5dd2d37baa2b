/** Rule 30 (damage) of docs/internals/replication.md, and real disks that fail. */
import { readdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { parseNodeId } from '../../../src/base/names.ts';
import { DirectoryLogStorage } from '../../../src/replica/storage/directory-log-storage.ts';
import { entry, hardState, LogUser, shown } from '../../../src/testing/log-storage-suite/bench.ts';
import { devFull, fullDisk, procInstead, readOnlyDisk } from '../../storage/faulty-disk.ts';
import { BLOCK, flip, killedLog, owner } from './killed-log.ts';

test('the last write of the last segment is skipped if a crash has cut it short', async () => {
  const { storage, segments } = await killedLog();
  expect(segments).toHaveLength(3);
  // The last segment has writes 8 and 9.
  await flip(segments.at(-1) ?? '', BLOCK + 30);
  const user = await LogUser.open(storage);
  expect(user.log.nextIndex).toBe(9);
  expect(user.log.hardState.term).toBe(8);
  await user.write(hardState(10), entry(9, 10));
  await user.log.close();
  const next = await LogUser.open(storage);
  expect(shown(await next.entries(8))).toEqual(['8/8: 8 of term 8', '9/10: 9 of term 10']);
  await next.log.close();
});

describe('a start is refused, names the file, the place and the way back, and changes nothing,', () => {
  test.each<[what: string, damage: (segments: readonly string[]) => Promise<void>, message: RegExp]>([
    [
      'where a write in the middle is damaged',
      (all) => flip(all[0] ?? '', 2 * BLOCK + 30),
      /0+\.log is damaged at byte 8192: expected batch 2 at byte 8192, found batch 3/,
    ],
    [
      'where the last write of an older segment is damaged',
      (all) => flip(all[0] ?? '', 3 * BLOCK + 30),
      /0+\.log is damaged at byte 12288: expected write 3, found none/,
    ],
    [
      'where a segment in the middle is missing',
      (all) => rm(all[1] ?? ''),
      /0+\.log is damaged at byte 16384: expected write 4, found none/,
    ],
    [
      'where the header of the last segment is damaged',
      (all) => flip(all[2] ?? '', 30),
      /8\.log is damaged at byte 0: expected a file that begins with a write/,
    ],
    [
      'where a segment has another name',
      (all) => rename(all[0] ?? '', (all[0] ?? '').replace('0.log', '1.log')),
      /1\.log is damaged at byte 0: expected write 1, as the name says, found write 0/,
    ],
  ])('%s', async (_what, damage, message) => {
    const { directory, storage, segments } = await killedLog();
    await damage(segments);
    const before = await readdir(directory);
    await expect(LogUser.open(storage)).rejects.toMatchObject({
      code: 'LOG_CORRUPT',
      message: expect.stringMatching(message),
    });
    await expect(LogUser.open(storage)).rejects.toThrow(/start with an empty one, which catches up/);
    expect(await readdir(directory)).toEqual(before);
  });

  test('where the log belongs to another node', async () => {
    const { directory } = await killedLog();
    const other = new DirectoryLogStorage({ directory, owner: { ...owner, id: parseNodeId('b') } });
    await expect(LogUser.open(other)).rejects.toMatchObject({
      code: 'LOG_OWNED_BY_OTHER_ID',
      message: expect.stringMatching(/belongs to node a of cluster owners, and not to b of owners/),
    });
  });

  test('where a segment of another log stands among those of this one', async () => {
    const [one, other] = [await killedLog(), await killedLog()];
    await writeFile(one.segments[1] ?? '', await readFile(other.segments[1] ?? ''));
    await expect(LogUser.open(one.storage)).rejects.toThrow(
      /4\.log is damaged at byte 0: expected storage id \d+, found \d+/,
    );
  });
});

test('a damaged snapshot whose entries are compacted refuses the start, and stays as it is', async () => {
  const { directory, storage } = await killedLog();
  const user = await LogUser.open(storage);
  await user.log.saveSnapshot({ term: 3, index: 3, state: Buffer.from('state') });
  await user.log.dropPrefix(3);
  await user.log.close();
  const path = join(directory, '0000000000000003.snapshot');
  await flip(path, 30);
  const damaged = await readFile(path);
  await expect(LogUser.open(storage)).rejects.toMatchObject({
    code: 'LOG_CORRUPT',
    message: expect.stringMatching(/3\.snapshot is damaged.*start with an empty one/),
  });
  expect(await readFile(path)).toEqual(damaged);
});

test('two nodes cannot have one directory', async () => {
  const { storage } = await killedLog();
  const user = await LogUser.open(storage);
  await expect(LogUser.open(storage)).rejects.toMatchObject({ code: 'LOG_LOCKED' });
  await user.log.close();
});

test.each([
  ['a full file system', fullDisk],
  ['a full device', devFull],
  ['a file system without room for a new name', procInstead],
])(
  '%s is reported when a new segment is due; the log is opened anew, and has everything that was durable',
  async (_name, make) => {
    const disk = await make();
    const directory = join(disk.directory, 'log');
    const storage = new DirectoryLogStorage({ directory, owner, fs: disk.fs, segmentBytes: 4 * BLOCK });
    const user = await LogUser.open(storage);
    await user.write(hardState(1), entry(1, 1));
    await disk.fail();
    const big = entry(2, 1, 'x'.repeat(5 * BLOCK));
    await expect(user.write(big)).rejects.toMatchObject({
      code: 'LOG_WRITE_FAILED',
      message: expect.stringContaining(`the log in ${directory} could not be written: ${disk.errno}`),
    });
    await disk.heal();
    await user.log.close();
    const next = await LogUser.open(storage);
    expect(shown(await next.entries())).toEqual(['1/1: 1 of term 1']);
    await next.write(big);
    await next.log.close();
  },
);

test('a read-only file system refuses the start; when it can be written again, everything is there', async () => {
  const disk = await readOnlyDisk();
  const directory = join(disk.directory, 'log');
  // The disk is small, and each start begins a segment.
  const storage = new DirectoryLogStorage({ directory, owner, fs: disk.fs, segmentBytes: 4 * BLOCK });
  const user = await LogUser.open(storage);
  await user.write(hardState(1), entry(1, 1));
  await user.log.close();
  await disk.fail();
  await expect(LogUser.open(storage)).rejects.toMatchObject({ code: 'LOG_READ_FAILED' });
  await disk.heal();
  const next = await LogUser.open(storage);
  expect(shown(await next.entries())).toEqual(['1/1: 1 of term 1']);
  await next.log.close();
});

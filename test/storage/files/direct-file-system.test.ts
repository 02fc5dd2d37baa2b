/** Writes that go past the page cache (docs/internals/storage.md#segments). */
import { constants, write as writeToDescriptor } from 'node:fs';
import nodeFs from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { describe, expect, onTestFinished, test } from 'vitest';
import { type DirectCalls, directFileSystem } from '../../../src/storage/files/direct-file-system.ts';
import { scratchDirectory } from '../../support/temporary-files.ts';

const BLOCK = 4096;
const [EXT4, XFS, BTRFS, NFS] = [0xef53, 0x58465342, 0x9123683e, 0x6969];
const { O_DIRECT, O_DSYNC } = constants;

const block = (value: number) => Buffer.alloc(BLOCK, value);
const failure = (code: string) => Object.assign(new Error(code), { code });

interface Machine {
  /** The file system that it pretends to have. Default: the real one, with real direct writes. */
  readonly type?: number;
  readonly refusesToOpen?: boolean;
  /** Takes the place of each direct write. */
  readonly write?: (real: Write) => ReturnType<Write>;
}

type Write = () => Promise<{ readonly bytesWritten: number }>;

/** Opens a new file, and notes the lengths of the direct writes that succeed. */
async function newFile({ type, refusesToOpen, write }: Machine) {
  const direct: number[] = [];
  const handles: nodeFs.FileHandle[] = [];
  const durable = new Set<number>();
  const calls: DirectCalls = {
    statfs: type === undefined ? nodeFs.statfs : async () => ({ type }),
    async open(path, flags, mode) {
      const isDirect = typeof flags === 'number' && (flags & O_DIRECT) !== 0;
      if (isDirect && refusesToOpen) throw failure('EINVAL');
      const handle = await nodeFs.open(path, isDirect && type !== undefined ? flags & ~O_DIRECT : flags, mode);
      handles.push(handle);
      if (isDirect && (flags & O_DSYNC) !== 0) durable.add(handle.fd);
      return handle;
    },
    write(fd, bytes, from, length, position, done) {
      const real = async () => {
        expect(durable).toContain(fd);
        const result = await promisify(writeToDescriptor)(fd, bytes, from, length, position);
        direct.push(length);
        return result;
      };
      (write?.(real) ?? real()).then(
        ({ bytesWritten }) => done(null, bytesWritten),
        (error) => done(error, 0),
      );
    },
  };
  const fs = directFileSystem('linux', calls);
  const path = join(scratchDirectory(), 'segment');
  const file = await fs.open(path, 'w');
  onTestFinished(async () => {
    await file.close();
    expect(handles.filter(({ fd }) => fd >= 0)).toEqual([]);
  });
  return { fs, path, file, direct };
}

describe.runIf(process.platform === 'linux')('direct writes', () => {
  test.each<[string, Machine, number[]]>([
    ['are used on ext4', { type: EXT4 }, [2 * BLOCK, BLOCK]],
    ['are used on XFS', { type: XFS }, [2 * BLOCK, BLOCK]],
    ['are not used on btrfs', { type: BTRFS }, []],
    ['are not used on NFS', { type: NFS }, []],
    ['are left out where the file cannot be opened for them', { type: EXT4, refusesToOpen: true }, []],
    ['are left out where the disk refuses them', { type: EXT4, write: () => Promise.reject(failure('EINVAL')) }, []],
    ['are repeated in the ordinary way when cut short', { type: EXT4, write: async () => ({ bytesWritten: 512 }) }, []],
  ])('%s, and the file has its bytes', async (_, machine, expected) => {
    const { path, file, direct } = await newFile(machine);
    await file.writeFile(Buffer.alloc(2 * BLOCK, 1));
    await file.overwrite(block(2), BLOCK);
    expect(direct).toEqual(expected);
    expect(await nodeFs.readFile(path)).toEqual(Buffer.concat([block(1), block(2)]));
  });

  test('are used for a file that is opened again', async () => {
    const { fs, path, file, direct } = await newFile({ type: EXT4 });
    await file.writeFile(Buffer.alloc(2 * BLOCK));
    const again = await fs.open(path, 'r+');
    await again.overwrite(block(2), BLOCK);
    await again.close();
    expect(direct).toEqual([2 * BLOCK, BLOCK]);
  });

  test('are left out for parts of blocks, and for more than 4 MiB', async () => {
    const { path, file, direct } = await newFile({ type: EXT4 });
    const bytes = Buffer.alloc(1025 * BLOCK, 1);
    await file.writeFile(bytes);
    await file.overwrite(Buffer.of(2), 0);
    await file.overwrite(block(2), 1);
    expect(direct).toEqual([]);
    expect((await nodeFs.readFile(path)).equals(bytes.fill(2, 0, BLOCK + 1))).toBe(true);
  });

  test('hide no error of the disk', async () => {
    const { file } = await newFile({ type: EXT4, write: () => Promise.reject(failure('EIO')) });
    await expect(file.overwrite(block(1), 0)).rejects.toMatchObject({ code: 'EIO' });
  });

  test('keep their descriptor open until they have ended, since another file could get it', async () => {
    // The write waits for a thread, for far longer than it takes to close a file.
    const { path, file } = await newFile({ type: EXT4, write: (real) => sleep(100).then(real) });
    await Promise.all([file.overwrite(block(1), 0), file.close(), file.close()]);
    expect(await nodeFs.readFile(path)).toEqual(block(1));
  });

  test('share no memory while they are under way', async () => {
    const { path, file } = await newFile({ type: EXT4 });
    const blocks = Array.from({ length: 16 }, (_, at) => block(at));
    await file.writeFile(Buffer.alloc(16 * BLOCK));
    await Promise.all(blocks.map((bytes, at) => file.overwrite(bytes, at * BLOCK)));
    expect((await nodeFs.readFile(path)).equals(Buffer.concat(blocks))).toBe(true);
  });

  test('are taken by this kernel, and found by a read even if another one has filled the cache meanwhile', async () => {
    const { fs, path, file, direct } = await newFile({});
    await file.writeFile(Buffer.alloc(100 * BLOCK));
    for (let at = 1; at < 100; at++) {
      await Promise.all([file.overwrite(block(at), at * BLOCK), nodeFs.readFile(path)]);
      expect(block(at).equals(await fs.readAt(path, { position: at * BLOCK, length: BLOCK }))).toBe(true);
    }
    expect(direct).toHaveLength([EXT4, XFS].includes((await nodeFs.statfs(path)).type) ? 100 : 0);
  });
});

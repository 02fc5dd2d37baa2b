import { constants, type StatsFs, statSync } from 'node:fs';
import nodeFs, { mkdir } from 'node:fs/promises';
import { dirname } from 'node:path';
import { isError } from '../../base/errors.ts';
import type { ByteRange, LogFileHandle, SegmentFileSystem } from './file-system.ts';
import { errnoOf } from './file-system.ts';
import { createOwned, giveAwayDirectory } from './ownership.ts';

/**
 * Local file systems, by their statfs(2) magic number. Only one kernel can have such a file system mounted at a time; a
 * second mount would destroy it.
 */
export const LOCAL_FILE_SYSTEMS: ReadonlyMap<number, string> = new Map([
  [0xef53, 'ext'],
  [0x58465342, 'xfs'],
  [0x9123683e, 'btrfs'],
  [0xf2f52010, 'f2fs'],
  [0x2fc12fc1, 'zfs'],
  [0x01021994, 'tmpfs'],
]);

/** The part of Node's `FileHandle` that is used. */
export interface NodeFile extends Omit<LogFileHandle, 'overwrite' | 'readAt'> {
  readonly fd: number;
  read(into: Uint8Array, from: number, length: number, position: number): Promise<{ readonly bytesRead: number }>;
  /** May write fewer bytes than requested. */
  write(bytes: Uint8Array, from: number, length: number, position: number): Promise<{ readonly bytesWritten: number }>;
  datasync(): Promise<void>;
}

/** `open` of `node:fs/promises`. */
export type OpenNodeFile = (path: string, flags: string | number, mode?: number) => Promise<NodeFile>;

/** The part of `node:fs/promises` that is used. Tests substitute it. */
export interface NodeCalls {
  readonly open: OpenNodeFile;
  readonly statfs: (path: string) => Promise<{ readonly type: number }>;
}

/**
 * The real file system, on `platform`.
 *
 * On Linux, files are opened with O_DSYNC, so a write is durable when it returns, "as though each write(2) was followed
 * by a call to fdatasync(2)" (open(2)). That is one trip through Node's thread pool instead of two, and saves 20 µs per
 * vote. It is only safe on local file systems: a FUSE daemon or a 9p server may ignore the flag, whereas it receives
 * every fdatasync.
 *
 * There, and on other systems, each write is followed by a sync. On macOS that is F_FULLFSYNC, which is stronger than
 * O_DSYNC. Windows has no O_DSYNC.
 */
export function nodeFileSystem(
  platform: NodeJS.Platform,
  { open, statfs }: NodeCalls = { open: nodeFs.open, statfs: nodeFs.statfs },
): SegmentFileSystem {
  const writesSynchronously = async (path: string): Promise<boolean> => {
    if (platform !== 'linux') return false;
    const type = await statfs(path).then(
      (found) => found.type,
      () => undefined,
    );
    return type !== undefined && LOCAL_FILE_SYSTEMS.has(type);
  };
  /** The directories in which a file was opened with O_DSYNC. */
  const local = new Set<string>();
  return {
    async open(path, flags, mode) {
      // A file that does not exist yet will be on the file system of its directory.
      const isSynchronous = flags !== 'r' && (await writesSynchronously(flags === 'w' ? dirname(path) : path));
      if (isSynchronous) local.add(dirname(path));
      const usual = isSynchronous ? SYNCHRONOUS[flags] : flags;
      const exclusive = isSynchronous ? SYNCHRONOUS.w | constants.O_EXCL : 'wx';
      const file = await (flags === 'w'
        ? createOwned(path, ({ isExclusive }) => open(path, isExclusive ? exclusive : usual, mode))
        : open(path, usual, mode));
      return {
        chmod: (to) => file.chmod(to),
        readFile: () => file.readFile(),
        readAt: (range) => readRange(file, range),
        writeFile: (bytes) => file.writeFile(bytes),
        async overwrite(bytes, position) {
          const { length } = bytes;
          const { bytesWritten } = await file.write(bytes, 0, length, position);
          if (bytesWritten !== length) throw new Error(`${bytesWritten} of ${length} bytes could be written`);
          // This syncs the file's length too, if it has changed, but no timestamps.
          if (!isSynchronous) await file.datasync();
        },
        sync: () => file.sync(),
        stat: (options) => file.stat(options),
        close: () => file.close(),
      };
    },
    async readAt(path, range) {
      const file = await nodeFs.open(path, 'r');
      try {
        return await readRange(file, range);
      } finally {
        await file.close();
      }
    },
    readdir: (path) => nodeFs.readdir(path),
    freeBytes: async (path) => freeBytesOf(await nodeFs.statfs(path)),
    rename: nodeFs.rename,
    rm: nodeFs.rm,
    // Writes check that their file still has its name. On a local file system, the kernel answers from memory, faster
    // than a thread can be woken. A network server or a FUSE daemon could block, so those use the thread pool.
    stat: async (path, options) =>
      local.has(dirname(path)) ? statSync(path, options) : await nodeFs.stat(path, options),
  };
}

export async function readRange(file: Pick<NodeFile, 'read'>, range: ByteRange): Promise<Uint8Array> {
  const { position, length, scratch } = range;
  const bytes = scratch ?? Buffer.alloc(length);
  let filled = 0;
  while (filled < length) {
    const { bytesRead } = await file.read(bytes, filled, length - filled, position + filled);
    if (bytesRead === 0) break;
    filled += bytesRead;
  }
  return bytes.subarray(0, filled);
}

const { O_RDWR, O_WRONLY, O_CREAT, O_TRUNC, O_DSYNC } = constants;
/** Node's flags of the same name, plus O_DSYNC. */
const SYNCHRONOUS = { 'r+': O_RDWR | O_DSYNC, w: O_WRONLY | O_CREAT | O_TRUNC | O_DSYNC };

/** Creates a directory if it is missing. The parent must exist, so that a mistyped path is an error. */
export async function makeDirectory(directory: string): Promise<void> {
  try {
    await mkdir(directory);
    await giveAwayDirectory(directory);
  } catch (error) {
    if (errnoOf(error) === 'EEXIST') return;
    if (errnoOf(error) === 'ENOENT' && isError(error)) error.message += `; create or mount ${dirname(directory)} first`;
    throw error;
  }
}

/** Makes the names in a directory durable. */
export async function syncDirectory(path: string): Promise<void> {
  // Windows cannot sync a directory.
  if (process.platform === 'win32') return;
  const directory = await nodeFs.open(path, 'r');
  await directory.sync().finally(() => directory.close());
}

/**
 * Blocks are counted in units of `frsize`. `bsize` is the preferred size of a transfer, which is usually the same, but far
 * larger on virtiofs. Node.js reports `frsize` only since 26.1.
 */
function freeBytesOf({ blocks, bfree, bavail, bsize, frsize }: StatsFs): number {
  // A file system without a size, such as ramfs or some FUSE daemons, reports zeros.
  if (blocks === 0) return Number.POSITIVE_INFINITY;
  // Root can run on the reserved blocks, but not in every container. So they count only once nothing else is left.
  return (frsize || bsize) * (bavail === 0 && process.geteuid?.() === 0 ? bfree : bavail);
}

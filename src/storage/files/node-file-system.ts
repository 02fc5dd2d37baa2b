import { constants, statSync } from 'node:fs';
import nodeFs, { mkdir } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { LogFileHandle, SegmentFileSystem } from './file-system.js';
import { errnoOf } from './file-system.js';

/**
 * The magic numbers (statfs(2)) and names of file systems on the disks, or in the memory, of one machine. The kernel
 * that has one mounted keeps it. A second kernel must not mount it meanwhile, as that would destroy it.
 */
export const KEPT_BY_THE_KERNEL: ReadonlyMap<number, string> = new Map([
  [0xef53, 'ext'],
  [0x58465342, 'xfs'],
  [0x9123683e, 'btrfs'],
  [0xf2f52010, 'f2fs'],
  [0x2fc12fc1, 'zfs'],
  [0x01021994, 'tmpfs'],
]);

/** The part of Node's `FileHandle` that is used. */
export interface NodeFile extends Omit<LogFileHandle, 'overwrite'> {
  readonly fd: number;
  /** Can write less than it is given, and then says so. */
  write(bytes: Uint8Array, from: number, length: number, position: number): Promise<{ readonly bytesWritten: number }>;
  datasync(): Promise<void>;
}

/** `open` of `node:fs/promises`. */
export type OpenNodeFile = (path: string, flags: string | number, mode?: number) => Promise<NodeFile>;

/** The part of `node:fs/promises` that is used. Tests hand in another. */
export interface NodeCalls {
  readonly open: OpenNodeFile;
  readonly statfs: (path: string) => Promise<{ readonly type: number }>;
}

/**
 * The file system of this machine, which runs `platform`.
 *
 * On Linux files are opened with O_DSYNC, so a write is durable when it returns, "as though each write(2) was followed
 * by a call to fdatasync(2)" (open(2)). That is one trip through Node's thread pool instead of two, and saves 20 µs of
 * a vote. It holds where the kernel itself keeps the file. A FUSE daemon or a 9p server is handed the flag and may
 * ignore it, while it is asked for every fdatasync.
 *
 * There, and on other systems, a sync follows the write. On macOS the sync is F_FULLFSYNC, which is more than O_DSYNC.
 * Windows has no O_DSYNC.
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
    return type !== undefined && KEPT_BY_THE_KERNEL.has(type);
  };
  /** The directories in which a file was opened with O_DSYNC. */
  const local = new Set<string>();
  return {
    async open(path, flags, mode) {
      // A file that does not exist yet will be on the file system of its directory.
      const isSynchronous = flags !== 'r' && (await writesSynchronously(flags === 'w' ? dirname(path) : path));
      if (isSynchronous) local.add(dirname(path));
      const file = await open(path, isSynchronous ? SYNCHRONOUS[flags] : flags, mode);
      return {
        chmod: (to) => file.chmod(to),
        readFile: () => file.readFile(),
        writeFile: (bytes) => file.writeFile(bytes),
        async overwrite(bytes, position) {
          const { length } = bytes;
          const { bytesWritten } = await file.write(bytes, 0, length, position);
          if (bytesWritten !== length) throw new Error(`${bytesWritten} of ${length} bytes could be written`);
          // Length and place of the file stay as they were, so only its bytes have to reach the disk.
          if (!isSynchronous) await file.datasync();
        },
        sync: () => file.sync(),
        stat: (options) => file.stat(options),
        close: () => file.close(),
      };
    },
    async readAt(path, { position, length }) {
      const file = await nodeFs.open(path, 'r');
      try {
        const { buffer, bytesRead } = await file.read(Buffer.alloc(length), 0, length, position);
        return buffer.subarray(0, bytesRead);
      } finally {
        await file.close();
      }
    },
    readdir: (path) => nodeFs.readdir(path),
    rename: nodeFs.rename,
    rm: nodeFs.rm,
    // A write asks whether its file still has its name. Where the kernel keeps the file, it knows that without the
    // disk, and answers in less time than it takes to wake a thread. A server or a FUSE daemon could hang.
    stat: async (path, options) =>
      local.has(dirname(path)) ? statSync(path, options) : await nodeFs.stat(path, options),
  };
}

const { O_RDWR, O_WRONLY, O_CREAT, O_TRUNC, O_DSYNC } = constants;
/** Node's flags of the same name, and O_DSYNC. */
const SYNCHRONOUS = { 'r+': O_RDWR | O_DSYNC, w: O_WRONLY | O_CREAT | O_TRUNC | O_DSYNC };

/** Makes a directory if it is missing. Its parent must exist: a mistyped path is an error, and no new place. */
export async function makeDirectory(directory: string): Promise<void> {
  try {
    await mkdir(directory);
  } catch (error) {
    if (errnoOf(error) !== 'EEXIST') throw error;
  }
}

/// <reference lib="es2024.arraybuffer" />
import { constants } from 'node:fs';
import nodeFs from 'node:fs/promises';
import { KEPT_BY_THE_KERNEL } from '../lock/volume.js';
import { errnoOf } from './errno.js';
import type { LogFileHandle, SegmentFileSystem } from './log-file-system.js';
import { type NodeCalls, type NodeFile, nodeFileSystem } from './node-file-system.js';

/** The place and the length of a direct write are multiples of this. */
const BLOCK_BYTES = 4096;
/** The longest direct write. It bounds the memory that is kept for them. */
const MOST_BYTES = 4 * 1_048_576;
/** The file systems that drop a cached page after a direct write to it, so that an ordinary read finds the new bytes. */
const COHERENT: ReadonlySet<string | undefined> = new Set(['ext', 'xfs']);

/**
 * The file system of this machine, for files that are written much and seldom read. On Linux with ext4 or XFS, whole
 * blocks go past the page cache (O_DIRECT; docs/replica-design.md, section 4). They are as durable as with
 * {@link nodeFileSystem}, which does everything else.
 */
export function directFileSystem(platform: NodeJS.Platform, calls: NodeCalls = nodeFs): SegmentFileSystem {
  const fs = nodeFileSystem(platform, calls);
  if (platform !== 'linux') return fs;
  const memory = new AlignedMemory();
  return {
    ...fs,
    async open(path, flags, mode) {
      const file = await fs.open(path, flags, mode);
      // An error is ignored, since the file can be written without a second handle.
      const direct = flags === 'r' ? undefined : await openDirect(path, calls).catch(() => undefined);
      return direct === undefined ? file : withDirectWrites(file, direct, memory);
    },
  };
}

async function openDirect(path: string, { open, statfs }: NodeCalls): Promise<NodeFile | undefined> {
  if (!COHERENT.has(KEPT_BY_THE_KERNEL.get((await statfs(path)).type))) return undefined;
  // Without O_DSYNC, the bytes could stay in the cache of the disk itself.
  return await open(path, constants.O_WRONLY | constants.O_DIRECT | constants.O_DSYNC);
}

/** Joins two handles of one file. */
function withDirectWrites(file: LogFileHandle, direct: NodeFile, memory: AlignedMemory): LogFileHandle {
  let isRefused = false;
  /** @returns false if the bytes have to be written in the ordinary way. */
  const write = async (bytes: Uint8Array, position: number): Promise<boolean> => {
    const { length } = bytes;
    if (isRefused || length > MOST_BYTES || length % BLOCK_BYTES !== 0 || position % BLOCK_BYTES !== 0) return false;
    const aligned = memory.take();
    try {
      aligned.set(bytes);
      return (await direct.write(aligned, 0, length, position)).bytesWritten === length;
    } catch (error) {
      // EINVAL means that this disk needs another alignment. Any other error is a failed write (rule 18).
      if (errnoOf(error) !== 'EINVAL') throw error;
      isRefused = true;
      return false;
    } finally {
      memory.giveBack(aligned);
    }
  };
  return {
    ...file,
    async writeFile(bytes) {
      if (!(await write(bytes, 0))) await file.writeFile(bytes);
    },
    async overwrite(bytes, position) {
      if (!(await write(bytes, position))) await file.overwrite(bytes, position);
    },
    close: () => direct.close().finally(() => file.close()),
  };
}

/** Lends memory that begins at the boundary of a page, as a direct write needs it. */
class AlignedMemory {
  #spare: Uint8Array | undefined;

  take(): Uint8Array {
    const spare = this.#spare;
    this.#spare = undefined;
    // V8 gives a resizable buffer pages of its own. Other buffers begin anywhere.
    return spare ?? new Uint8Array(new ArrayBuffer(MOST_BYTES, { maxByteLength: MOST_BYTES }));
  }

  giveBack(memory: Uint8Array): void {
    this.#spare = memory;
  }
}

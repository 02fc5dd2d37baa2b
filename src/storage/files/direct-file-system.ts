/// <reference lib="es2024.arraybuffer" />
import { constants, write } from 'node:fs';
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

/** The functions of Node that are used. Tests hand in others. */
export interface DirectCalls extends NodeCalls {
  /** `write` of `node:fs`. It takes less time than that of a handle, with its three promises. */
  readonly write: (
    ...call: [fd: number, bytes: Uint8Array, from: number, length: number, position: number, done: WriteCallback]
  ) => void;
}

type WriteCallback = (error: Error | null, written: number) => void;

/**
 * The file system of this machine, for files that are written much and seldom read. On Linux with ext4 or XFS, whole
 * blocks go past the page cache (O_DIRECT; docs/internals/replication.md, section 4). They are as durable as with
 * {@link nodeFileSystem}, which does everything else.
 */
export function directFileSystem(
  platform: NodeJS.Platform,
  calls: DirectCalls = { ...nodeFs, write },
): SegmentFileSystem {
  const fs = nodeFileSystem(platform, calls);
  if (platform !== 'linux') return fs;
  const memory = new AlignedMemory();
  return {
    ...fs,
    async open(path, flags, mode) {
      const file = await fs.open(path, flags, mode);
      // An error is ignored, since the file can be written without a second handle.
      const direct = flags === 'r' ? undefined : await openDirect(path, calls).catch(() => undefined);
      return direct === undefined ? file : withDirectWrites(file, { direct, memory, write: calls.write });
    },
  };
}

async function openDirect(path: string, { open, statfs }: NodeCalls): Promise<NodeFile | undefined> {
  if (!COHERENT.has(KEPT_BY_THE_KERNEL.get((await statfs(path)).type))) return undefined;
  // Without O_DSYNC, the bytes could stay in the cache of the disk itself.
  return await open(path, constants.O_WRONLY | constants.O_DIRECT | constants.O_DSYNC);
}

/** A second handle of a file, and what writes through it need. */
interface DirectWriter extends Pick<DirectCalls, 'write'> {
  readonly direct: NodeFile;
  readonly memory: AlignedMemory;
}

/** Joins two handles of one file. */
function withDirectWrites(file: LogFileHandle, { direct, memory, write }: DirectWriter): LogFileHandle {
  let isRefused = false;
  let underWay = 0;
  /** The calls of `close` that wait for these writes. */
  const closing: (() => void)[] = [];
  /** @returns false if the bytes have to be written in the ordinary way. */
  const tryWrite = (bytes: Uint8Array, position: number): Promise<boolean> | false => {
    const { length } = bytes;
    if (isRefused || length > MOST_BYTES || length % BLOCK_BYTES !== 0 || position % BLOCK_BYTES !== 0) return false;
    const aligned = memory.take();
    aligned.set(bytes);
    return new Promise((resolve, reject) => {
      write(direct.fd, aligned, 0, length, position, (error, written) => {
        underWay -= 1;
        if (underWay === 0) while (closing.length > 0) closing.pop()?.();
        memory.giveBack(aligned);
        // EINVAL means that this disk needs another alignment. Any other error is a failed write (rule 18).
        if (error !== null && errnoOf(error) !== 'EINVAL') return reject(error);
        isRefused ||= error !== null;
        resolve(error === null && written === length);
      });
      // A call that throws has begun nothing, so it is not counted.
      underWay += 1;
    });
  };
  return {
    ...file,
    async writeFile(bytes) {
      if (!(await tryWrite(bytes, 0))) await file.writeFile(bytes);
    },
    async overwrite(bytes, position) {
      if (!(await tryWrite(bytes, position))) await file.overwrite(bytes, position);
    },
    async close() {
      // Another file could get the same descriptor, and with it a write that still waits for a thread.
      if (underWay > 0) await new Promise<void>((resolve) => closing.push(resolve));
      await direct.close().finally(() => file.close());
    },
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

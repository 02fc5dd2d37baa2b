import { constants, write } from 'node:fs';
import nodeFs from 'node:fs/promises';
import { errnoOf, type LogFileHandle, type SegmentFileSystem } from './file-system.ts';
import { LOCAL_FILE_SYSTEMS, type NodeCalls, type NodeFile, nodeFileSystem } from './node-file-system.ts';
import { allocatePages } from './reused-memory.ts';

/** The offset and the length of a direct write are multiples of this. */
const BLOCK_BYTES = 4096;
/** The longest direct write. It bounds the memory that is kept for them. */
const MAX_WRITE_BYTES = 4 * 1_048_576;
/** The memory for writes up to this length is all that a quiet log keeps. */
const SMALL_WRITE_BYTES = 64 * 1024;
/** The file systems that drop a cached page after a direct write to it, so that an ordinary read finds the new bytes. */
const COHERENT: ReadonlySet<string | undefined> = new Set(['ext', 'xfs']);

/** Injectable for tests. */
export interface DirectCalls extends NodeCalls {
  /** `write` of `node:fs`. It is faster than a file handle's, which creates three promises. */
  readonly write: (
    ...call: [fd: number, bytes: Uint8Array, from: number, length: number, position: number, done: WriteCallback]
  ) => void;
}

type WriteCallback = (error: Error | null, written: number) => void;

/**
 * The file system for segments, which are written often and rarely read. On Linux with ext4 or XFS, whole blocks bypass
 * the page cache (O_DIRECT), which lowers the latency of a commit (docs/internals/storage.md). They are as durable as with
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
  if (!COHERENT.has(LOCAL_FILE_SYSTEMS.get((await statfs(path)).type))) return undefined;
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
  let isUnsupported = false;
  let inFlight = 0;
  /** The calls of `close` that wait for these writes. */
  const closing: (() => void)[] = [];
  /** @returns false if the bytes have to be written in the ordinary way. */
  const tryWrite = (bytes: Uint8Array, position: number): Promise<boolean> | false => {
    const { length } = bytes;
    if (isUnsupported || length > MAX_WRITE_BYTES || length % BLOCK_BYTES !== 0 || position % BLOCK_BYTES !== 0)
      return false;
    const aligned = memory.take(length);
    aligned.set(bytes);
    return new Promise((resolve, reject) => {
      write(direct.fd, aligned, 0, length, position, (error, written) => {
        inFlight -= 1;
        if (inFlight === 0) while (closing.length > 0) closing.pop()?.();
        memory.giveBack(aligned);
        // EINVAL means that this disk needs another alignment. Any other error is a failed write (rule 18).
        if (error !== null && errnoOf(error) !== 'EINVAL') return reject(error);
        isUnsupported ||= error !== null;
        resolve(error === null && written === length);
      });
      // A call that throws has started nothing, so it is not counted.
      inFlight += 1;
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
      if (inFlight > 0) await new Promise<void>((resolve) => closing.push(resolve));
      await direct.close().finally(() => file.close());
    },
  };
}

/** Lends the page-aligned memory that a direct write needs. It has at most as many buffers as writes were in flight. */
class AlignedMemory {
  readonly #small: Uint8Array[] = [];
  /** Held weakly, for the same reason as in `ReusedMemory`. */
  readonly #large: WeakRef<Uint8Array>[] = [];

  take(length: number): Uint8Array {
    if (length <= SMALL_WRITE_BYTES) return this.#small.pop() ?? allocatePages(SMALL_WRITE_BYTES);
    return this.#large.pop()?.deref() ?? allocatePages(MAX_WRITE_BYTES);
  }

  giveBack(memory: Uint8Array): void {
    if (memory.length === SMALL_WRITE_BYTES) this.#small.push(memory);
    else this.#large.push(new WeakRef(memory));
  }
}

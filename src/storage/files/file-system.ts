import { causeText, GraftError, type GraftErrorCode, isError } from '../../base/errors.ts';

/**
 * The file operations that a log needs. Tests substitute them to record, pause or fail calls, or to simulate a disk.
 * All but `overwrite` behave as in `node:fs/promises`.
 */
export interface LogFileSystem {
  open(path: string, flags: 'r' | 'r+' | 'w', mode?: number): Promise<BasicFileHandle>;
  rename(from: string, to: string): Promise<void>;
  rm(path: string, options: { readonly force: boolean }): Promise<void>;
  stat(path: string, options: { readonly bigint: true }): Promise<FileIdentity>;
}

/** The operations of a log that consists of several files. */
export interface SegmentFileSystem extends LogFileSystem {
  open(path: string, flags: 'r' | 'r+' | 'w', mode?: number): Promise<LogFileHandle>;
  /** Reads a range of a file; returns fewer bytes if the file ends first. */
  readAt(path: string, range: ByteRange): Promise<Uint8Array>;
  readdir(path: string): Promise<readonly string[]>;
  /**
   * The bytes that this process can still write to the file system of `path`; `Infinity` if that is unknown.
   * @internal
   */
  freeBytes?(path: string): Promise<number>;
}

/** An open file. The caller may reuse a write's buffer once the write has settled. */
export interface BasicFileHandle {
  chmod(mode: number): Promise<void>;
  readFile(): Promise<Uint8Array>;
  /** `FileLog` never calls it, so a user's file system may leave it out. */
  readAt?(range: ByteRange): Promise<Uint8Array>;
  /** Writes from the beginning. The file is empty. */
  writeFile(bytes: Uint8Array): Promise<void>;
  /**
   * Writes at a position up to the end of the file, and resolves once the bytes are durable. After a rejection, any part
   * of them may be on disk, even if all of them can be read back.
   */
  overwrite(bytes: Uint8Array, position: number): Promise<void>;
  sync(): Promise<void>;
  stat(options: { readonly bigint: true }): Promise<FileIdentity>;
  close(): Promise<void>;
}

/** An open file of a {@link SegmentFileSystem}. */
export interface LogFileHandle extends BasicFileHandle {
  /** Reads a range, also after the file has been removed; returns fewer bytes if the file ends first. */
  readAt(range: ByteRange): Promise<Uint8Array>;
}

export interface ByteRange {
  readonly position: number;
  readonly length: number;
  /** A buffer of at least `length` bytes, which the read may fill instead of allocating one. */
  readonly scratch?: Uint8Array | undefined;
}

/** Identifies the file behind a path or a handle, and gives its length. */
export interface FileIdentity {
  readonly dev: bigint;
  readonly ino: bigint;
  readonly size: bigint;
  /** When the file was created. Without it, a copy of a vote file is taken for the original. */
  readonly birthtimeNs?: bigint;
}

/** Reads a whole file; undefined if it does not exist. Rejects with any other system error. */
export async function readIfThere(fs: LogFileSystem, path: string): Promise<Uint8Array | undefined> {
  const handle = await unlessMissing(fs.open(path, 'r'));
  if (handle === undefined) return undefined;
  try {
    return await handle.readFile();
  } finally {
    await handle.close();
  }
}

/** The code of a system error, such as `ENOENT`; undefined for any other error. */
export function errnoOf(error: unknown): string | undefined {
  return isError(error) && 'code' in error && typeof error.code === 'string' ? error.code : undefined;
}

/** Turns `ENOENT` into undefined. */
export async function unlessMissing<T>(call: Promise<T>): Promise<T | undefined> {
  try {
    return await call;
  } catch (error) {
    if (errnoOf(error) === 'ENOENT') return undefined;
    throw error;
  }
}

/** Wraps a system error in a GraftError with `code`, keeping its message and errno. A GraftError passes through. */
export function logFailure(code: GraftErrorCode, what: string, error: unknown): GraftError {
  if (error instanceof GraftError) return error;
  const isMountPoint = errnoOf(error) === 'EBUSY' && Object(error).syscall === 'rename';
  const advice = isMountPoint ? '. A file that is mounted alone cannot be replaced: mount its folder instead' : '';
  return new GraftError(code, `${what}: ${causeText(error)}${advice}`, { cause: error });
}

import { causeText, GraftError, type GraftErrorCode, isError } from '../../base/errors.js';

/**
 * The file operations that a log needs. They are a port, so that tests can record them, stop or fail each of them, or
 * put a simulated disk in their place. All but `overwrite` are as in `node:fs/promises`.
 */
export interface LogFileSystem {
  open(path: string, flags: 'r' | 'r+' | 'w', mode?: number): Promise<LogFileHandle>;
  rename(from: string, to: string): Promise<void>;
  rm(path: string, options: { readonly force: boolean }): Promise<void>;
  stat(path: string, options: { readonly bigint: true }): Promise<FileIdentity>;
}

/** The operations of a log that consists of several files. */
export interface SegmentFileSystem extends LogFileSystem {
  /** Reads a part of a file: fewer bytes if the file ends before. */
  readAt(path: string, range: ByteRange): Promise<Uint8Array>;
  readdir(path: string): Promise<readonly string[]>;
}

/** An open file. When a write has ended, the caller may use its bytes for the next one. */
export interface LogFileHandle {
  chmod(mode: number): Promise<void>;
  readFile(): Promise<Uint8Array>;
  /** Writes from the beginning. The file is empty. */
  writeFile(bytes: Uint8Array): Promise<void>;
  /**
   * Writes over existing bytes, and resolves once the new ones survive a power cut. When it rejects, any part of them
   * may be on the disk, even if all of them can be read.
   */
  overwrite(bytes: Uint8Array, position: number): Promise<void>;
  sync(): Promise<void>;
  stat(options: { readonly bigint: true }): Promise<FileIdentity>;
  close(): Promise<void>;
}

/** A part of a file. */
export interface ByteRange {
  readonly position: number;
  readonly length: number;
}

/** The file for which a name or a handle stands, and its length. */
export interface FileIdentity {
  readonly dev: bigint;
  readonly ino: bigint;
  readonly size: bigint;
}

/** Reads a whole file. Resolves with undefined if there is none, and rejects with the system's error otherwise. */
export async function readIfThere(fs: LogFileSystem, path: string): Promise<Uint8Array | undefined> {
  const handle = await unlessMissing(fs.open(path, 'r'));
  if (handle === undefined) return undefined;
  try {
    return await handle.readFile();
  } finally {
    await handle.close();
  }
}

/** The system's name of an error, such as `ENOENT`; undefined for any other error. */
export function errnoOf(error: unknown): string | undefined {
  return isError(error) && 'code' in error && typeof error.code === 'string' ? error.code : undefined;
}

/** Waits for a call on a file. Resolves with undefined if there is no such file. */
export async function unlessMissing<T>(call: Promise<T>): Promise<T | undefined> {
  try {
    return await call;
  } catch (error) {
    if (errnoOf(error) === 'ENOENT') return undefined;
    throw error;
  }
}

/**
 * Makes the error that a log or a journal throws after `error`. An error of this library stays as it is. One of the
 * system gets `code`, and keeps its own words and number.
 */
export function logFailure(code: GraftErrorCode, what: string, error: unknown): GraftError {
  if (error instanceof GraftError) return error;
  const reason = causeText(error);
  return new GraftError(code, `${what}: ${reason}`, { cause: error });
}

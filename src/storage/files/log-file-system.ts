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

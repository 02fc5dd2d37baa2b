import type { FileIdentity, LogFileHandle, LogFileSystem } from './file-system.js';
import { unlessMissing } from './file-system.js';

/** The mode that Go graft gives its log: a service's group can share the file. */
export const LOG_FILE_MODE = 0o660;

export interface Replacement {
  readonly file: string;
  /** The temporary file. It is in the same directory, so that the rename is atomic. If it exists, it is overwritten. */
  readonly temporaryFile: string;
  /** The open directory of both files. The caller keeps it open, which spares every save an open and a close. */
  readonly directory: LogFileHandle;
  readonly bytes: Uint8Array;
}

/**
 * Replaces the content of a file, and resolves once it survives a power cut (rule 1). A crash leaves the old bytes or
 * the new ones. Rejects with the system's error, and tries to remove the temporary file.
 * @returns the new file, open for writing.
 */
export async function replaceFile(fs: LogFileSystem, replacement: Replacement): Promise<LogFileHandle> {
  const { file, temporaryFile, directory, bytes } = replacement;
  let handle: LogFileHandle | undefined;
  try {
    handle = await fs.open(temporaryFile, 'w', LOG_FILE_MODE);
    // The mode that is given to open is cut by the umask.
    await handle.chmod(LOG_FILE_MODE);
    await handle.writeFile(bytes);
    // Sync before the rename: a file system may swap the two, and the new name would then point at an empty file.
    await handle.sync();
    await fs.rename(temporaryFile, file);
    // Until the directory is on disk, a power cut can bring the old file back, and a vote that was seen would be
    // forgotten.
    await directory.sync();
    return handle;
  } catch (error) {
    // The first error is the one that counts. A leftover file is harmless.
    await handle?.close().catch(() => undefined);
    await fs.rm(temporaryFile, { force: true }).catch(() => undefined);
    throw error;
  }
}

/** Bytes, and their place in a file. */
export interface Overwrite {
  readonly position: number;
  readonly bytes: Uint8Array;
  /** False to leave out the check of the file's name. Default: true. */
  readonly checksName?: boolean;
}

/**
 * An open file whose bytes are written over in place. A write checks that the file's name still stands for this
 * file. Otherwise votes would go into a file that somebody has moved away, and a restart would not find them.
 */
export class OverwrittenFile {
  readonly #fs: LogFileSystem;
  readonly #path: string;
  readonly #handle: LogFileHandle;
  readonly #identity: FileIdentity;

  private constructor(fs: LogFileSystem, path: string, handle: LogFileHandle, identity: FileIdentity) {
    this.#fs = fs;
    this.#path = path;
    this.#handle = handle;
    this.#identity = identity;
  }

  /** @param handle a handle of the file that `path` names, open for writing. {@link close} closes it. */
  static async of(fs: LogFileSystem, path: string, handle: LogFileHandle): Promise<OverwrittenFile> {
    return new OverwrittenFile(fs, path, handle, await handle.stat({ bigint: true }));
  }

  /**
   * Resolves once `bytes` survive a power cut. Rejects with the system's error, and then the file is closed.
   *
   * @returns false if the check finds that somebody has removed the file, cut it, or put another in its place.
   */
  async write({ position, bytes, checksName = true }: Overwrite): Promise<boolean> {
    try {
      if (!checksName) {
        await this.#handle.overwrite(bytes, position);
        return true;
      }
      // Both run side by side, and the write begins first, since it takes longer. If somebody removes the file in
      // between, that is no worse than right after the write. Both have to end before an error is thrown, so that
      // nothing is written after the write was reported as failed.
      const [written, found] = await Promise.allSettled([
        this.#handle.overwrite(bytes, position),
        unlessMissing(this.#fs.stat(this.#path, { bigint: true })),
      ]);
      if (written.status === 'rejected') throw written.reason;
      if (found.status === 'rejected') throw found.reason;
      return found.value !== undefined && isSame(found.value, this.#identity);
    } catch (error) {
      await this.#handle.close().catch(() => undefined);
      throw error;
    }
  }

  async close(): Promise<void> {
    await this.#handle.close();
  }
}

function isSame(one: FileIdentity, other: FileIdentity): boolean {
  return one.ino === other.ino && one.dev === other.dev && one.size === other.size;
}

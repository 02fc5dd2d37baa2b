import type { BasicFileHandle, FileIdentity, LogFileSystem } from './file-system.ts';
import { unlessMissing } from './file-system.ts';

/** The mode that Go graft gives its vote file, so that a service's group can share it. */
const LOG_FILE_MODE = 0o660;

export interface Replacement {
  readonly file: string;
  /** Must be in the same directory, so that the rename is atomic. Replaced if it exists. */
  readonly temporaryFile: string;
  /** The directory of both files. The caller keeps it open, which saves an open and a close per write. */
  readonly directory: BasicFileHandle;
  /** The content, or a function that derives it from the new, empty file. */
  readonly bytes: Uint8Array | ((created: BasicFileHandle) => Promise<Uint8Array>);
}

/**
 * Atomically replaces a file's content, and resolves once that is durable (rule 1). A crash leaves the old bytes or the
 * new ones. Rejects with the system error, after trying to remove the temporary file.
 * @returns the new file, open for writing.
 */
export async function replaceFile(fs: LogFileSystem, replacement: Replacement): Promise<BasicFileHandle> {
  const { temporaryFile, bytes } = replacement;
  let handle: BasicFileHandle | undefined;
  try {
    handle = await createFile(fs, temporaryFile);
    await handle.writeFile(typeof bytes === 'function' ? await bytes(handle) : bytes);
    await publishFile(fs, handle, replacement);
    return handle;
  } catch (error) {
    await discardFile(fs, handle, temporaryFile);
    throw error;
  }
}

/**
 * Creates an empty file. An existing one is unlinked, never truncated: a power cut during a rename can leave a file under
 * both its temporary and its final name, and truncating the leftover would then destroy the published file.
 */
export async function createFile(fs: LogFileSystem, path: string): Promise<BasicFileHandle> {
  const mayExist = await unlessMissing(fs.stat(path, { bigint: true })).then(Boolean, () => true);
  if (mayExist) await fs.rm(path, { force: true });
  const handle = await fs.open(path, 'w', LOG_FILE_MODE);
  try {
    // The mode passed to open is reduced by the umask.
    await handle.chmod(LOG_FILE_MODE);
    return handle;
  } catch (error) {
    await handle.close().catch(() => undefined);
    throw error;
  }
}

/** Gives a temporary file its final name, and resolves once content and name are durable. */
export async function publishFile(
  fs: LogFileSystem,
  handle: BasicFileHandle,
  { file, temporaryFile, directory }: Omit<Replacement, 'bytes'>,
): Promise<void> {
  // Sync first: a file system may reorder the write and the rename, leaving the new name on an empty file.
  await handle.sync();
  await fs.rename(temporaryFile, file);
  // Until the directory is synced, a power cut can bring back the old file and lose a vote that others have seen.
  await directory.sync();
}

/** Closes and removes a temporary file. Never rejects, so that the first error is reported. A leftover file is harmless. */
export async function discardFile(fs: LogFileSystem, handle: BasicFileHandle | undefined, path: string): Promise<void> {
  await handle?.close().catch(() => undefined);
  await fs.rm(path, { force: true }).catch(() => undefined);
}

/** Bytes to write, and their offset in a file. */
export interface Overwrite {
  readonly position: number;
  readonly bytes: Uint8Array;
  /** False to skip the check of the file's name. Default: true. */
  readonly checksName?: boolean;
}

/**
 * An open file that is overwritten in place. A write checks that the path still refers to this file. Otherwise votes
 * could go into a file that has been moved away, and a restart would not find them.
 */
export class OverwrittenFile {
  readonly #fs: LogFileSystem;
  readonly #path: string;
  readonly #handle: BasicFileHandle;
  readonly #identity: FileIdentity;

  private constructor(fs: LogFileSystem, path: string, handle: BasicFileHandle, identity: FileIdentity) {
    this.#fs = fs;
    this.#path = path;
    this.#handle = handle;
    this.#identity = identity;
  }

  /** @param handle a handle of the file that `path` names, open for writing. {@link close} closes it. */
  static async of(fs: LogFileSystem, path: string, handle: BasicFileHandle): Promise<OverwrittenFile> {
    return new OverwrittenFile(fs, path, handle, await handle.stat({ bigint: true }));
  }

  /**
   * Resolves once `bytes` are durable. On a system error, closes the file and rejects.
   *
   * @returns false if the file has been removed, truncated or replaced.
   */
  async write({ position, bytes, checksName = true }: Overwrite): Promise<boolean> {
    try {
      if (!checksName) {
        await this.#handle.overwrite(bytes, position);
        return true;
      }
      // Run both concurrently, starting with the slower write. If the file is removed in between, that is no worse than
      // a removal right after the write. Wait for both before throwing, so that nothing is written after a failure has
      // been reported.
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

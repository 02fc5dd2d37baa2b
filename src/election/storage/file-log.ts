import { lstat, readlink, realpath } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import { GraftError } from '../../base/errors.ts';
import { describe } from '../../base/names.ts';
import { openFailure } from '../../storage/files/denied-access.ts';
import { type Overwrite, OverwrittenFile, replaceFile } from '../../storage/files/durable-writes.ts';
import type { BasicFileHandle, LogFileSystem } from '../../storage/files/file-system.ts';
import { errnoOf, logFailure } from '../../storage/files/file-system.ts';
import { nodeFileSystem } from '../../storage/files/node-file-system.ts';
import { FileLock } from '../../storage/lock/lock.ts';
import { blockByBlock, decodeImage, encodeImage, encodeOverwrite, type LogImage, NO_IMAGE } from './format.ts';
import type { DurableState, TermLog } from './term-log.ts';

interface OpenLog {
  /** The path, with its symbolic links resolved once. */
  readonly file: string;
  readonly termFile: TermFile;
  readonly lock: FileLock;
}

/**
 * Keeps term and vote in a file that Go graft can also read and write (docs/internals/election.md, section 5). It needs
 * a POSIX file system: atomic rename, fsync, symbolic links and sockets. The directory must exist.
 *
 * While the file is open, `<file>.lock` and a socket `.graft-lock-…` exist next to it (docs/internals/storage.md), as does
 * `<file>.tmp` during the first save.
 */
export class FileLog implements TermLog {
  readonly #path: string;
  readonly #fs: LogFileSystem;
  #open: OpenLog | undefined;
  #saving: Promise<void> = Promise.resolve();
  #closing: Promise<void> = Promise.resolve();

  /**
   * @param path the path of the file. A relative path is resolved against the current working directory.
   * @param options `fs` lets tests simulate crashes and faults. The default is the machine's file system.
   * @throws GraftError `MISSING_LOG` unless `path` is a non-empty string.
   */
  constructor(path: string, options?: { readonly fs?: LogFileSystem }) {
    if (typeof path !== 'string' || path === '') {
      throw new GraftError('MISSING_LOG', `the path of the log is ${describe(path)}: give the path of a file`);
    }
    this.#path = resolve(path);
    this.#fs = options?.fs ?? nodeFileSystem(process.platform);
  }

  /** See {@link TermLog.open}. Removes the remains of an unfinished save. */
  async open(): Promise<DurableState> {
    if (this.#open !== undefined) {
      throw new GraftError(
        'LOG_LOCKED',
        `log ${this.#path} is already open in this process, pid ${process.pid}: await close() of its node first`,
      );
    }
    try {
      return await this.#take();
    } catch (error) {
      throw await openFailure(`log ${this.#path} could not be opened`, dirname(this.#path), error);
    }
  }

  /**
   * Writes term and vote, and resolves once they are durable. Nothing may rely on them before that (rule 1).
   *
   * @throws GraftError `LOG_WRITE_FAILED`; the file then holds the old state or the new one.
   */
  async save(state: DurableState): Promise<void> {
    const open = this.#open;
    if (open === undefined) {
      throw new GraftError('LOG_WRITE_FAILED', `log ${this.#path} is not open: open it before save`);
    }
    const saving = open.termFile.save(state);
    this.#saving = saving.catch(() => undefined);
    try {
      await saving;
    } catch (error) {
      throw logFailure('LOG_WRITE_FAILED', `log ${open.file} could not be written`, error);
    }
  }

  /**
   * See {@link TermLog.close}. Waits for a save in flight, which must not land in a file that another process owns by
   * then.
   */
  close(): Promise<void> {
    const open = this.#open;
    this.#open = undefined;
    if (open !== undefined) this.#closing = this.#release(open);
    return this.#closing;
  }

  async #take(): Promise<DurableState> {
    const file = await resolveLinks(this.#path);
    const lock = await FileLock.acquire(file);
    try {
      const { termFile, state } = await TermFile.open(this.#fs, file);
      this.#open = { file, lock, termFile };
      return state;
    } catch (error) {
      await lock.release();
      throw error;
    }
  }

  async #release({ termFile, lock }: OpenLog): Promise<void> {
    await this.#saving;
    try {
      await termFile.close();
    } finally {
      await lock.release();
    }
  }
}

/** Resolves a path as realpath does, except that the file at the end of all links need not exist yet. */
async function resolveLinks(path: string): Promise<string> {
  const seen = new Set<string>();
  let file = join(await realpath(dirname(path)), basename(path));
  while (await isLink(file)) {
    // Let the system report the link cycle.
    if (seen.has(file)) return realpath(file);
    seen.add(file);
    const target = resolve(dirname(file), await readlink(file));
    file = join(await realpath(dirname(target)), basename(target));
  }
  return file;
}

async function isLink(path: string): Promise<boolean> {
  try {
    return (await lstat(path)).isSymbolicLink();
  } catch (error) {
    if (errnoOf(error) === 'ENOENT') return false;
    throw error;
  }
}

/**
 * Tells a file from its copies. Inode numbers are reused, so the birth time is needed too. The device is left out,
 * because its number can change with each mount. Without `statx`, Node.js reports the time of the last change as the
 * birth time, so every start takes the file for a copy, which is safe.
 */
async function fileIdOf(handle: BasicFileHandle): Promise<string | undefined> {
  const { ino, birthtimeNs } = await handle.stat({ bigint: true });
  return birthtimeNs === undefined ? undefined : `${ino}-${birthtimeNs}`;
}

/** A file that the next save can overwrite in place. */
interface Place {
  readonly file: OverwrittenFile;
  /** The number of the last save in it. */
  readonly save: number;
}

/** Splits an overwrite into separate writes. */
type InParts = (whole: Overwrite) => readonly Overwrite[];

interface OpenedFile {
  readonly handle: BasicFileHandle;
  readonly isWritable: boolean;
}

/**
 * The vote file itself, without the lock (rule 1). The first save creates a new file and renames it over the old one.
 * Later saves overwrite in place a part that a crash may safely corrupt (see `format.ts`). That changes no name or
 * length, so it takes a fifth of the time or less, and an election waits for two saves in sequence.
 *
 * After any failure, the next save creates a new file again.
 */
export class TermFile {
  readonly #fs: LogFileSystem;
  readonly #file: string;
  readonly #directory: BasicFileHandle;
  #place: Place | undefined;
  /** The identity of the file that was last read or created. */
  #fileId: string | undefined;

  private constructor(fs: LogFileSystem, file: string, directory: BasicFileHandle) {
    this.#fs = fs;
    this.#file = file;
    this.#directory = directory;
  }

  /**
   * Reads `file`, a path with symbolic links already resolved, and makes its content durable. Removes the remains of an
   * unfinished save. Rejects with the system error, or with `LOG_CORRUPT` or `LOG_TERM_TOO_LARGE`.
   */
  static async open(fs: LogFileSystem, file: string): Promise<{ termFile: TermFile; state: DurableState }> {
    const termFile = new TermFile(fs, file, await fs.open(dirname(file), 'r'));
    try {
      return { termFile, state: await termFile.#read() };
    } catch (error) {
      await termFile.close();
      throw error;
    }
  }

  /** Resolves once `state` is durable. Rejects with the system error. Calls never overlap. */
  async save(state: DurableState): Promise<void> {
    const place = this.#place;
    await this.#write(state, place && { ...place, save: place.save + 1 }, (whole) => [whole]);
  }

  /** Call it once, with no save in flight. */
  async close(): Promise<void> {
    try {
      await this.#place?.file.close();
    } finally {
      await this.#directory.close();
    }
  }

  /** Overwrites the file as save number `place.save`, or writes a new file if that is not possible. */
  async #write(state: DurableState, place: Place | undefined, inParts: InParts): Promise<void> {
    const overwrite = place && encodeOverwrite(state, place.save, this.#fileId);
    // Forget the place until the write succeeds. After a failure the file's content is unknown, and the next save must
    // not overwrite the only intact copy.
    this.#place = undefined;
    if (place !== undefined) {
      if (overwrite !== undefined && (await this.#overwrite(place, inParts(overwrite)))) {
        this.#place = place;
        return;
      }
      await place.file.close();
    }
    await this.#replace(state);
  }

  get #temporaryFile(): string {
    return `${this.#file}.tmp`;
  }

  async #read(): Promise<DurableState> {
    // The previous owner may have been killed between its rename and its sync. A power cut could then still roll back
    // content that we have acted on.
    await this.#directory.sync();
    const opened = await this.#openToRead();
    const image = opened === undefined ? NO_IMAGE : await this.#readImage(opened);
    await this.#fs.rm(this.#temporaryFile, { force: true });
    // The same applies to an overwrite. A sync is not enough: on Linux, after a failed sync the next one may succeed
    // with nothing on disk. So write the content again, which also repairs a torn write. Use the same save number,
    // because that save may not be on disk at all and the copy of the previous save must survive. Write one block at a
    // time, because the save may exist only in those two blocks, and a disk can corrupt the block it is writing.
    if (image.isOurs) await this.#write(image.state, this.#place, blockByBlock);
    return image.state;
  }

  async #readImage({ handle, isWritable }: OpenedFile): Promise<LogImage> {
    try {
      await handle.sync();
      const image = decodeImage(await handle.readFile(), this.#file);
      this.#fileId = await fileIdOf(handle);
      if (isWritable && image.save !== undefined) await this.#keep(handle, image.save);
      // The original may have gone on to later terms, so a copy is as unreliable as a lost file (rule 7). It keeps its
      // term, vote and grant, which makes it harmless to mistake a moved file for a copy.
      const isCopy = image.fileId !== undefined && image.fileId !== this.#fileId;
      return isCopy ? { ...image, state: { ...image.state, isNew: true } } : image;
    } finally {
      if (this.#place === undefined) await handle.close();
    }
  }

  /** A read-only file is replaced by the first save. */
  async #openToRead(): Promise<OpenedFile | undefined> {
    try {
      return { handle: await this.#fs.open(this.#file, 'r+'), isWritable: true };
    } catch (error) {
      const errno = errnoOf(error);
      if (errno === 'ENOENT') return undefined;
      if (errno !== 'EACCES' && errno !== 'EPERM' && errno !== 'EROFS') throw error;
      return { handle: await this.#fs.open(this.#file, 'r'), isWritable: false };
    }
  }

  /** Returns false if the file has been removed, truncated or replaced. */
  async #overwrite({ file }: Place, parts: readonly Overwrite[]): Promise<boolean> {
    for (const part of parts) if (!(await file.write(part))) return false;
    return true;
  }

  async #replace(state: DurableState): Promise<void> {
    let save: number | undefined;
    const handle = await replaceFile(this.#fs, {
      file: this.#file,
      temporaryFile: this.#temporaryFile,
      directory: this.#directory,
      bytes: async (created) => {
        this.#fileId = await fileIdOf(created);
        const image = encodeImage(state, this.#fileId);
        save = image.save;
        return image.bytes;
      },
    });
    try {
      if (save !== undefined) await this.#keep(handle, save);
    } finally {
      if (this.#place === undefined) await handle.close();
    }
  }

  /** Keeps `handle` open, so that the next save can overwrite in place. */
  async #keep(handle: BasicFileHandle, save: number): Promise<void> {
    this.#place = { file: await OverwrittenFile.of(this.#fs, this.#file, handle), save };
  }
}

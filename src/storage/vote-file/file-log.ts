import { lstat, readlink, realpath } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import { GraftError } from '../../base/errors.js';
import { describe } from '../../base/names.js';
import { type Overwrite, OverwrittenFile, replaceFile } from '../files/durable-writes.js';
import type { LogFileHandle, LogFileSystem } from '../files/file-system.js';
import { errnoOf, logFailure } from '../files/file-system.js';
import { nodeFileSystem } from '../files/node-file-system.js';
import { FileLock } from '../lock/lock.js';
import { blockByBlock, decodeImage, encodeImage, encodeOverwrite, type LogImage, NO_IMAGE } from './format.js';
import type { DurableState, TermLog } from './term-log.js';

interface OpenLog {
  /** The path, with its symbolic links resolved once. */
  readonly file: string;
  readonly termFile: TermFile;
  readonly lock: FileLock;
}

/**
 * Keeps term and vote in a file that Go graft reads and writes too (docs/internals/election.md, section 5). It needs a POSIX file
 * system: atomic rename, fsync, symbolic links and sockets. Its directory must exist.
 *
 * While the file is open, `<file>.lock` and a socket `.graft-lock-…` stand beside it (see {@link FileLock}), and
 * `<file>.tmp` during a first save.
 */
export class FileLog implements TermLog {
  readonly #path: string;
  readonly #fs: LogFileSystem;
  #open: OpenLog | undefined;
  #saving: Promise<void> = Promise.resolve();
  #closing: Promise<void> = Promise.resolve();

  /**
   * @param path the path of the file. A relative one starts at the present working directory.
   * @param options `fs` lets tests simulate crashes and faults. The default is the machine's file system.
   * @throws GraftError `MISSING_LOG` when `path` is no path.
   */
  constructor(path: string, options?: { readonly fs?: LogFileSystem }) {
    if (typeof path !== 'string' || path === '') {
      throw new GraftError('MISSING_LOG', `the path of the log is ${describe(path)}: give the path of a file`);
    }
    this.#path = resolve(path);
    this.#fs = options?.fs ?? nodeFileSystem(process.platform);
  }

  /** {@inheritDoc TermLog.open} Removes the remains of an unfinished save. */
  async open(): Promise<DurableState> {
    if (this.#open !== undefined) {
      throw new GraftError('LOG_LOCKED', `log ${this.#path} is already open in this process, pid ${process.pid}`);
    }
    try {
      return await this.#take();
    } catch (error) {
      throw logFailure('LOG_READ_FAILED', `log ${this.#path} could not be opened`, error);
    }
  }

  /**
   * Writes term and vote. Resolves once they survive a crash, and nothing may rely on them before that (rule 1).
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
   * {@inheritDoc TermLog.close} Waits for a save under way: it must not land in a file that another process owns by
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
    // The system reports a circle of links with this error.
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

/** A file that the next save can be written over. */
interface Place {
  readonly file: OverwrittenFile;
  /** The number of the last save in it. */
  readonly save: number;
}

/** The part of the bytes that is written at once. */
type InParts = (whole: Overwrite) => readonly Overwrite[];

interface OpenedFile {
  readonly handle: LogFileHandle;
  readonly isWritable: boolean;
}

/**
 * The file in which a log keeps its state (rule 1). The first save makes a new file and puts it in the old one's place.
 * Later saves are written over it, over a part that a crash may spoil (see `image.ts`). No name and no length changes
 * then, so a save takes a fifth of the time or less. An election waits for two saves, one after the other.
 *
 * After any failure the next save makes a new file again.
 */
export class TermFile {
  readonly #fs: LogFileSystem;
  readonly #file: string;
  readonly #directory: LogFileHandle;
  #place: Place | undefined;

  private constructor(fs: LogFileSystem, file: string, directory: LogFileHandle) {
    this.#fs = fs;
    this.#file = file;
    this.#directory = directory;
  }

  /**
   * Reads `file`, whose symbolic links are resolved, and makes sure that its content is durable. Removes the remains of
   * an unfinished save. Rejects with the system's error, or with a GraftError `LOG_CORRUPT` or `LOG_TERM_TOO_LARGE`.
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

  /** Resolves once `state` survives a crash. Rejects with the system's error. Calls never overlap. */
  async save(state: DurableState): Promise<void> {
    const place = this.#place;
    await this.#write(state, place && { ...place, save: place.save + 1 }, (whole) => [whole]);
  }

  /** Closes the file. Call it once, when no save is under way. */
  async close(): Promise<void> {
    try {
      await this.#place?.file.close();
    } finally {
      await this.#directory.close();
    }
  }

  /** Writes `state` over the file as save number `place.save`, or into a new file where that is not possible. */
  async #write(state: DurableState, place: Place | undefined, inParts: InParts): Promise<void> {
    const overwrite = place && encodeOverwrite(state, place.save);
    // Forget the place until the write has worked. After a failure nobody knows what the file holds, and the only whole
    // copy must not be overwritten next.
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
    // The last owner may have been killed between its rename and its sync. The content would then be shown to others,
    // and a power cut could still take it back.
    await this.#directory.sync();
    const opened = await this.#openToRead();
    const image = opened === undefined ? NO_IMAGE : await this.#readImage(opened);
    await this.#fs.rm(this.#temporaryFile, { force: true });
    // The same can have happened to a write over the file. A sync alone would not do: after one that has failed, the
    // next may succeed with nothing on the disk (Linux). So the content is written again, which also repairs a torn
    // write. It is written as the same save, since that save may not be on the disk at all, and the copy of the save
    // before it must stay. One block is written after the other: the save may be in those two blocks alone, and a disk
    // can spoil the block that it is writing.
    if (image.isOurs) await this.#write(image.state, this.#place, blockByBlock);
    return image.state;
  }

  async #readImage({ handle, isWritable }: OpenedFile): Promise<LogImage> {
    try {
      await handle.sync();
      const image = decodeImage(await handle.readFile(), this.#file);
      if (isWritable && image.save !== undefined) await this.#keep(handle, image.save);
      return image;
    } finally {
      if (this.#place === undefined) await handle.close();
    }
  }

  /** A file that can only be read is replaced by the first save. */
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

  /**
   * @returns true when the bytes are in the log. False if somebody has removed the file, cut it, or put another in
   *   its place.
   */
  async #overwrite({ file }: Place, parts: readonly Overwrite[]): Promise<boolean> {
    for (const part of parts) if (!(await file.write(part))) return false;
    return true;
  }

  async #replace(state: DurableState): Promise<void> {
    const { bytes, save } = encodeImage(state);
    const handle = await replaceFile(this.#fs, {
      file: this.#file,
      temporaryFile: this.#temporaryFile,
      directory: this.#directory,
      bytes,
    });
    try {
      if (save !== undefined) await this.#keep(handle, save);
    } finally {
      if (this.#place === undefined) await handle.close();
    }
  }

  /** Notes that the next save can be written over the file of `handle`. */
  async #keep(handle: LogFileHandle, save: number): Promise<void> {
    this.#place = { file: await OverwrittenFile.of(this.#fs, this.#file, handle), save };
  }
}

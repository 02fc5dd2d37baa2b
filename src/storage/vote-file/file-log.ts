import { lstat, readlink, realpath } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import { GraftError } from '../../base/errors.js';
import { describe } from '../../base/names.js';
import { errnoOf } from '../files/errno.js';
import type { LogFileSystem } from '../files/log-file-system.js';
import { nodeFileSystem } from '../files/node-file-system.js';
import { FileLock } from '../lock/lock.js';
import { logFailure } from '../log-failure.js';
import { TermFile } from './term-file.js';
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

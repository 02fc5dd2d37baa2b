import { realpath } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { GraftError } from '../../base/errors.js';
import type { WriteNumber } from '../../core/pool/ids.js';
import type { JournalRecord, VoterDurableState } from '../../core/pool/voter/journal.js';
import type { LogFileSystem } from '../files/log-file-system.js';
import { makeDirectory } from '../files/make-directory.js';
import { nodeFileSystem } from '../files/node-file-system.js';
import { FileLock } from '../lock/lock.js';
import { logFailure } from '../log-failure.js';
import { OpenJournal } from './open-journal.js';
import type { JournalPorts, VoterJournal } from './voter-journal.js';

/** The name of the file in a voter's directory. */
const FILE_NAME = 'journal';

interface OwnedJournal {
  readonly journal: OpenJournal;
  readonly lock: FileLock;
}

/**
 * A journal in a directory: the file `journal`, and its lock beside it while it is open (see `FileLock`). It needs a
 * POSIX file system, as a node's log does.
 */
export class DirectoryJournal implements VoterJournal {
  readonly #directory: string;
  readonly #fs: LogFileSystem;
  #open: OwnedJournal | undefined;
  #closing: Promise<void> = Promise.resolve();

  /**
   * @param directory is made if it is missing, but its parent directory must exist.
   * @param options `fs` lets tests simulate crashes and faults. The default is the machine's file system.
   */
  constructor(directory: string, options: { readonly fs?: LogFileSystem | undefined } = {}) {
    this.#directory = resolve(directory);
    this.#fs = options.fs ?? nodeFileSystem(process.platform);
  }

  /** {@inheritDoc VoterJournal.open} */
  async open(ports: JournalPorts): Promise<VoterDurableState> {
    if (this.#open !== undefined) {
      throw new GraftError('LOG_LOCKED', `the journal in ${this.#directory} is already open: give every voter its own`);
    }
    try {
      this.#open = await this.#take(ports);
      return this.#open.journal.durable;
    } catch (error) {
      throw logFailure('LOG_READ_FAILED', `the journal in ${this.#directory} could not be opened`, error);
    }
  }

  get written(): WriteNumber {
    return this.#open?.journal.written ?? 0;
  }

  /** {@inheritDoc VoterJournal.write} */
  write(write: WriteNumber, records: readonly JournalRecord[]): void {
    this.#open?.journal.write(write, records);
  }

  /** {@inheritDoc VoterJournal.retry} */
  retry(): void {
    this.#open?.journal.retry();
  }

  /** {@inheritDoc VoterJournal.close} */
  close(): Promise<void> {
    const open = this.#open;
    this.#open = undefined;
    if (open !== undefined) this.#closing = release(open);
    return this.#closing;
  }

  async #take(ports: JournalPorts): Promise<OwnedJournal> {
    await makeDirectory(this.#directory);
    const path = join(await realpath(this.#directory), FILE_NAME);
    const lock = await FileLock.acquire(path, { what: 'journal', user: 'voter' });
    try {
      return { journal: await OpenJournal.open({ fs: this.#fs, path }, ports), lock };
    } catch (error) {
      await lock.release();
      throw error;
    }
  }
}

async function release({ journal, lock }: OwnedJournal): Promise<void> {
  try {
    await journal.close();
  } finally {
    await lock.release();
  }
}

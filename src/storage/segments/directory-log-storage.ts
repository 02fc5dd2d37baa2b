import { realpath } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { GraftError } from '../../base/errors.js';
import { describe } from '../../base/names.js';
import type { SegmentFileSystem } from '../files/log-file-system.js';
import { makeDirectory } from '../files/make-directory.js';
import { nodeFileSystem } from '../files/node-file-system.js';
import { FileLock } from '../lock/lock.js';
import { logFailure } from '../log-failure.js';
import type { LogOwner, LogPorts, LogStorage, StoredLog } from './log-storage.js';
import { SegmentedLog } from './segmented-log.js';

/** The name of the file for which the lock of a directory stands. */
export const LOCKED_NAME = 'log';
const DEFAULT_SEGMENT_BYTES = 4 * 1_048_576;

/** Options of {@link DirectoryLogStorage}. */
export interface DirectoryLogStorageOptions {
  /** The path of the directory. It is made if it is missing, but its parent must exist. */
  readonly directory: string;
  readonly owner: LogOwner;
  /** The length of a segment, in bytes. Default: 4 MiB. */
  readonly segmentBytes?: number | undefined;
  /** Lets tests simulate faults. Default: the machine's file system. */
  readonly fs?: SegmentFileSystem | undefined;
}

/**
 * Keeps a replicated log in a directory, as segments (docs/internals/replication.md, section 4). It needs a POSIX file system.
 * While the log is open, a lock stands beside the segments (see {@link FileLock}).
 */
export class DirectoryLogStorage implements LogStorage {
  readonly #options: DirectoryLogStorageOptions;
  readonly #directory: string;

  /** @throws GraftError `MISSING_LOG` when `directory` is no path. */
  constructor(options: DirectoryLogStorageOptions) {
    const { directory } = options;
    if (typeof directory !== 'string' || directory === '') {
      throw new GraftError('MISSING_LOG', `the directory of the log is ${describe(directory)}: give the path of one`);
    }
    this.#options = options;
    this.#directory = resolve(directory);
  }

  /** {@inheritDoc LogStorage.open} */
  async open(ports: LogPorts): Promise<StoredLog> {
    try {
      return await this.#take(ports);
    } catch (error) {
      throw logFailure('LOG_READ_FAILED', `the log in ${this.#directory} could not be opened`, error);
    }
  }

  async #take(ports: LogPorts): Promise<StoredLog> {
    await makeDirectory(this.#directory);
    const directory = await realpath(this.#directory);
    const lock = await FileLock.acquire(join(directory, LOCKED_NAME));
    const { owner, segmentBytes = DEFAULT_SEGMENT_BYTES, fs = nodeFileSystem(process.platform) } = this.#options;
    try {
      const release = () => lock.release();
      const nowMs = () => performance.now();
      return await SegmentedLog.open({ fs, directory, owner, segmentBytes, release, nowMs }, ports);
    } catch (error) {
      await lock.release();
      throw error;
    }
  }
}

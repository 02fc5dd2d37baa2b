import { realpath } from 'node:fs/promises';
import { join } from 'node:path';
import { GraftError } from '../../base/errors.ts';
import {
  DEFAULT_SEGMENT_BYTES,
  type DirectoryLogStorageOptions,
  LOCKED_NAME,
  openLocked,
  parseDirectory,
} from '../../replica/storage/directory-log-storage.ts';
import type { LogOwner } from '../../replica/storage/log-storage.ts';
import { readSegments } from '../../replica/storage/read-segments.ts';
import { directFileSystem } from '../../storage/files/direct-file-system.ts';
import { logFailure } from '../../storage/files/file-system.ts';
import { FoundingMarkFile } from '../../storage/files/founding-mark.ts';
import { nodeFileSystem } from '../../storage/files/node-file-system.ts';
import { FileLock } from '../../storage/lock/lock.ts';
import type { CleaningLimits } from './cleaner.ts';
import type { HostStorage, HostStoragePorts, SharedLog } from './host-storage.ts';
import { SegmentedSharedLog } from './shared-log.ts';

/** Options of {@link DirectoryHostStorage}. */
export interface DirectoryHostStorageOptions extends Omit<DirectoryLogStorageOptions, 'keepSnapshots'> {
  /** For tests. */
  readonly cleaning?: Partial<CleaningLimits> | undefined;
}

/** Keeps the shared log of a host in a directory, which is locked while it is open. It needs a POSIX file system. */
export class DirectoryHostStorage implements HostStorage {
  readonly foundingMark: FoundingMarkFile;
  readonly #options: DirectoryHostStorageOptions;
  readonly #directory: string;

  /** @throws GraftError `MISSING_LOG` unless `directory` is a non-empty string. */
  constructor(options: DirectoryHostStorageOptions) {
    this.#options = options;
    this.#directory = parseDirectory(options.directory);
    this.foundingMark = new FoundingMarkFile(this.#directory);
  }

  /** {@inheritDoc HostStorage.open} */
  open(ports: HostStoragePorts): Promise<SharedLog> {
    const {
      owner,
      cleaning,
      segmentBytes = DEFAULT_SEGMENT_BYTES,
      fs = directFileSystem(process.platform),
    } = this.#options;
    return openLocked(this.#directory, (locked) =>
      SegmentedSharedLog.open({ ...locked, fs, owner, segmentBytes, cleaning, afterTurn: setImmediate }, ports),
    );
  }
}

/**
 * Reads which host a directory belongs to. It holds the lock meanwhile, and creates no log.
 * @throws GraftError `LOG_LOCKED` while the host runs; `LOG_READ_FAILED` if the directory is not a host's; `LOG_CORRUPT`.
 */
export async function readHostOwner(directory: string): Promise<LogOwner> {
  try {
    const path = await realpath(parseDirectory(directory));
    const lock = await FileLock.acquire(join(path, LOCKED_NAME));
    const fs = nodeFileSystem(process.platform);
    const stored = await readSegments({ fs, directory: path }).finally(() => lock.release());
    if (stored?.isShared) return stored.owner;
    const found = stored === undefined ? 'has no log' : 'has the log of a single replica';
    throw new GraftError('LOG_READ_FAILED', `directory ${directory} ${found}: give the directory of a ReplicaHost`);
  } catch (error) {
    throw logFailure('LOG_READ_FAILED', `the log in ${directory} could not be opened`, error);
  }
}

import { readdir, realpath } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { GraftError } from '../../base/errors.ts';
import { describe } from '../../base/names.ts';
import { diagnose, diagnosisOf } from '../../base/remedies.ts';
import type { ReplicaSeat } from '../../election/core/seats.ts';
import { openFailure } from '../../storage/files/denied-access.ts';
import { directFileSystem } from '../../storage/files/direct-file-system.ts';
import type { SegmentFileSystem } from '../../storage/files/file-system.ts';
import { unlessMissing } from '../../storage/files/file-system.ts';
import { FoundingMarkFile } from '../../storage/files/founding-mark.ts';
import { makeDirectory } from '../../storage/files/node-file-system.ts';
import { FileLock } from '../../storage/lock/lock.ts';
import { BATCH_BLOCK_BYTES, blocksOf, readBatch } from '../../storage/wal/batch-file.ts';
import { isUnfinishedRestore } from '../core/raft/recovery.ts';
import type { HardState, LogIndex, LogRecord } from '../core/replication/log.ts';
import { type EntryRange, entriesIn } from './entry-places.ts';
import type { Segment } from './log-directory.ts';
import type { LogOwner, LogPorts, LogStorage, SnapshotPlace, StoredLog } from './log-storage.ts';
import { otherKindError, outlineOf, readSegments } from './read-segments.ts';
import { decodeWrite } from './records.ts';
import { SegmentedLog, type SegmentedLogOptions } from './segmented-log.ts';
import { readSnapshotPlaces } from './snapshot-files.ts';

/** The nominal file that a directory's lock is named after. */
export const LOCKED_NAME = 'log';
export const DEFAULT_SEGMENT_BYTES = 4 * 1_048_576;

/** Options of {@link DirectoryLogStorage}. */
export interface DirectoryLogStorageOptions {
  /** The path of the directory. It is created if it is missing, but its parent must exist. */
  readonly directory: string;
  readonly owner: LogOwner;
  /** The length of a segment, in bytes. Default: 4 MiB. */
  readonly segmentBytes?: number | undefined;
  /** How many snapshot files to keep. Default 1. */
  readonly keepSnapshots?: number | undefined;
  /** Lets tests simulate faults. Default: the machine's file system. */
  readonly fs?: SegmentFileSystem | undefined;
}

/**
 * Keeps a replicated log in a directory, as segments (docs/internals/storage.md#segments). It needs a POSIX file
 * system. The directory is locked while the log is open (see {@link FileLock}).
 */
export class DirectoryLogStorage implements LogStorage {
  readonly format = 2;
  readonly foundingMark: FoundingMarkFile;
  readonly #options: DirectoryLogStorageOptions;
  readonly #directory: string;

  /** @throws GraftError `MISSING_LOG` unless `directory` is a non-empty string. */
  constructor(options: DirectoryLogStorageOptions) {
    this.#options = options;
    this.#directory = parseDirectory(options.directory);
    this.foundingMark = new FoundingMarkFile(this.#directory);
  }

  /** {@inheritDoc LogStorage.open} */
  async open(ports: LogPorts): Promise<StoredLog> {
    const {
      owner,
      keepSnapshots,
      segmentBytes = DEFAULT_SEGMENT_BYTES,
      fs = directFileSystem(process.platform),
    } = this.#options;
    if (ports.checkReopened !== undefined) {
      // A new directory or a lock in it would be in the way of the volume or the directory that comes back.
      const names = await unlessMissing(readdir(this.#directory));
      if (names === undefined || names.length === 0) ports.checkReopened(undefined);
    }
    return await openLocked(this.#directory, (locked) =>
      SegmentedLog.open({ ...locked, fs, owner, segmentBytes, keepSnapshots, hasMarker: true }, ports),
    );
  }
}

/** @throws GraftError `MISSING_LOG` unless `directory` is a non-empty string. */
export function parseDirectory(directory: string): string {
  if (typeof directory === 'string' && directory !== '') return resolve(directory);
  throw new GraftError('MISSING_LOG', `the directory of the log is ${describe(directory)}: give the path of one`);
}

/** Creates and locks a directory, and opens a log in it. The lock is released if that fails. */
export async function openLocked<Log>(
  path: string,
  open: (locked: Pick<SegmentedLogOptions, 'directory' | 'release' | 'nowMs'>) => Promise<Log>,
): Promise<Log> {
  try {
    await makeDirectory(path);
    const directory = await realpath(path);
    const lock = await FileLock.acquire(join(directory, LOCKED_NAME));
    try {
      return await open({ directory, release: () => lock.release(), nowMs: () => performance.now() });
    } catch (error) {
      await lock.release();
      throw error;
    }
  } catch (error) {
    throw await openFailure(`the log in ${path} could not be opened`, path, error);
  }
}

/** The content of a log's directory, without the commands. */
export interface LogInspection {
  readonly owner: LogOwner;
  readonly storageId: number;
  readonly hardState: HardState;
  /** False until the replica has founded or joined a cluster. */
  readonly hasCluster: boolean;
  /**
   * Whether this log's storage id is a voter in the configuration (docs/internals/replication.md, rule 22, lost disk).
   */
  readonly isSeated: boolean;
  /** The oldest entry of the segments, and the newest with its term; undefined if they have none. */
  readonly entries: { readonly first: LogIndex; readonly last: LogIndex; readonly lastTerm: number } | undefined;
  /** The oldest first. Usually there is one. */
  readonly snapshots: readonly SnapshotPlace[];
  readonly segments: readonly Segment[];
  /** What is wrong with each corrupt file that a start does not need. */
  readonly skipped: readonly string[];
  /** The entry at which the replica has disagreed with its cluster, if that verdict is stored. */
  readonly disagreedAtIndex: LogIndex | undefined;
  /** Whether the replica was recovered beside a working cluster, and must not lead. */
  readonly isHeld: boolean;
}

/** A placeholder for the position of the last write, whose records are already in memory. */
const IN_MEMORY = { at: 0, seed: 0, segment: '', length: 0 };

/**
 * Reads and checks a log as the next start of its node will, and changes nothing.
 * @throws GraftError `LOG_CORRUPT`; `LOG_READ_FAILED` if the directory has no log; `LOG_OWNED_BY_OTHER_ID` if it is a
 *   host's; or the system's error.
 */
export async function inspectLog(fs: SegmentFileSystem, directory: string): Promise<LogInspection> {
  const texts: string[] = [];
  const skipped = (error: GraftError): void => void texts.push(diagnosisOf(error).text);
  const stored = await readSegments({ fs, directory, skipped });
  if (stored === undefined) {
    const text = `directory ${directory} has no log of a replica: there is no file like 0000000000000000.log`;
    throw new GraftError('LOG_READ_FAILED', text);
  }
  const { owner, storageId, segments, places, lastWrite } = stored;
  if (stored.isShared) throw otherKindError(directory, owner, true);
  const entries = outlineOf(stored);
  const snapshots = await readSnapshotPlaces({ fs, directory, owner, storageId, skipped, entries, progress: entries });
  places.apply(lastWrite.records, IN_MEMORY);
  const { hardState, voters, firstIndex, nextIndex } = places;
  const snapshot = snapshots.at(-1);
  if (
    firstIndex > (snapshot?.index ?? 0) + 1 &&
    !isUnfinishedRestore({ hardState, voters, firstIndex, nextIndex, snapshot })
  ) {
    const text = `the log in ${directory} begins with entry ${firstIndex}, and a snapshot or a segment before that is missing`;
    throw diagnose('LOG_CORRUPT', { text, remedy: 'replaceData' });
  }
  const disagreedAtIndex = voters?.roster?.quarantine?.index;
  const isOwn = (seat: ReplicaSeat): boolean => seat.voter === owner.id && seat.storageId === storageId;
  const isSeated = voters?.isInForce === true && voters.seats.some(isOwn);
  const marks = { disagreedAtIndex, isHeld: voters?.roster?.isHeld === true };
  const hasCluster = voters?.isInForce === true || nextIndex > 1;
  const content = { owner, storageId, hardState, hasCluster, isSeated, snapshots, segments, skipped: texts, ...marks };
  const [newest] = places.from(nextIndex - 1, 0);
  if (newest === undefined) return { ...content, entries: undefined };
  const records = newest.place === IN_MEMORY ? lastWrite.records : await readRecords(fs, newest);
  const lastTerm = entriesIn(records, newest).at(-1)?.term ?? 0;
  return { ...content, entries: { first: firstIndex, last: nextIndex - 1, lastTerm } };
}

async function readRecords(fs: SegmentFileSystem, { place }: EntryRange): Promise<readonly LogRecord[]> {
  const { segment, at: position, seed, length } = place;
  const bytes = await fs.readAt(segment, { position, length: blocksOf(length) * BATCH_BLOCK_BYTES });
  const batch = readBatch(bytes, { at: 0, seed });
  return batch === undefined ? [] : decodeWrite(batch.payload).records;
}

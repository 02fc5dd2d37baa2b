import { realpath } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { causeText, GraftError } from '../../base/errors.ts';
import { openFailure } from '../../storage/files/denied-access.ts';
import type { BasicFileHandle, LogFileSystem } from '../../storage/files/file-system.ts';
import { logFailure, readIfThere } from '../../storage/files/file-system.ts';
import { makeDirectory, nodeFileSystem } from '../../storage/files/node-file-system.ts';
import { FileLock } from '../../storage/lock/lock.ts';
import { BatchFile, type Corruption, readBatches } from '../../storage/wal/batch-file.ts';
import { GroupCommit } from '../../storage/wal/group-commit.ts';
import type { WriteNumber } from '../core/ids.ts';
import { type JournalHeader, type JournalRecord, VoterDurableState } from '../core/voter/journal.ts';
import { decodeRecords, encodeRecords } from './records.ts';
import type { JournalPorts, VoterJournal } from './voter-journal.ts';

const JOURNAL_NAME = 'journal';

/** The path of a journal file, reserved for this process. */
export interface JournalLocation {
  readonly path: string;
  readonly lock?: FileLock;
}

interface OpenJournal extends JournalLocation {
  readonly file: JournalFile;
  readonly commits: GroupCommit<JournalRecord>;
}

export interface DirectoryJournalOptions {
  /** For simulating crashes and faults. Default: the machine's file system. */
  readonly fs?: LogFileSystem | undefined;
  /** The minimum free space in a new file, in bytes. Default: 1 MiB. */
  readonly roomBytes?: number | undefined;
}

/**
 * A journal on disk: the file `journal` in a directory, with a `FileLock` beside it while it is open. Writes are batched
 * by group commit. It needs a POSIX file system, as a node's vote file does.
 */
export class DirectoryJournal implements VoterJournal {
  readonly #directory: string;
  readonly #fs: LogFileSystem;
  readonly #roomBytes: number | undefined;
  #open: OpenJournal | undefined;
  /** Outlives `#open`, since a write in flight completes during the close. */
  #commits: GroupCommit<JournalRecord> | undefined;
  #closing: Promise<void> = Promise.resolve();

  /** @param directory is created if it is missing, but its parent must exist. */
  constructor(directory: string, { fs, roomBytes }: DirectoryJournalOptions = {}) {
    this.#directory = resolve(directory);
    this.#fs = fs ?? nodeFileSystem(process.platform);
    this.#roomBytes = roomBytes;
  }

  async open({ create, written, failed }: JournalPorts): Promise<VoterDurableState> {
    if (this.#open !== undefined) {
      throw new GraftError(
        'LOG_LOCKED',
        `the journal in ${this.#directory} is already open: await close() of its voter first, or give every voter its own`,
      );
    }
    const location = await this.acquire().catch(async (error: unknown) => {
      throw await openFailure(`the journal in ${this.#directory} could not be opened`, this.#directory, error);
    });
    const { path, lock } = location;
    try {
      const file = await JournalFile.open({ fs: this.#fs, path, create, roomBytes: this.#roomBytes });
      const commits = new GroupCommit<JournalRecord>({
        append: (records) => file.append(records),
        rewrite: () => file.rewrite(),
        written,
        failed: (error) => failed(logFailure('LOG_WRITE_FAILED', `journal ${path} could not be written`, error)),
      });
      this.#commits = commits;
      this.#open = { ...location, file, commits };
      return file.durable;
    } catch (error) {
      // The reason why the journal could not be opened matters more than a lock that is left behind.
      await lock?.release().catch(() => undefined);
      throw await openFailure(`journal ${path} could not be opened`, this.#directory, error);
    }
  }

  get written(): WriteNumber {
    return this.#commits?.written ?? 0;
  }

  write(write: WriteNumber, records: readonly JournalRecord[]): void {
    this.#open?.commits.write(write, records);
  }

  retry(): void {
    this.#open?.commits.retry();
  }

  close(): Promise<void> {
    const open = this.#open;
    this.#open = undefined;
    if (open !== undefined) this.#closing = release(open);
    return this.#closing;
  }

  /** Creates the directory and locks the file. The simulator overrides this, since its disks have no locks. */
  protected async acquire(): Promise<JournalLocation> {
    await makeDirectory(this.#directory);
    const path = join(await realpath(this.#directory), JOURNAL_NAME);
    return { path, lock: await FileLock.acquire(path, { what: 'journal', user: 'voter' }) };
  }
}

async function release({ file, commits, lock }: OpenJournal): Promise<void> {
  try {
    // A write in flight could otherwise land in a file that another process owns by then.
    await commits.settled();
    await file.close();
  } finally {
    await lock?.release();
  }
}

/** The free space in a new file: 256 writes of a few votes each. */
const DEFAULT_ROOM_BYTES = 1_048_576;

export interface JournalFileOptions {
  readonly fs: LogFileSystem;
  /** Its directory must exist. */
  readonly path: string;
  /** Creates the identity of a new journal, if there is no file yet. */
  readonly create: () => JournalHeader;
  readonly roomBytes?: number | undefined;
}

/**
 * The journal's file. Writes are appended into preallocated space (see `BatchFile`). When that is used up, or after any
 * error, the next write compacts the voter's whole state into a new file. The new file replaces the old one by a rename
 * once it is durable, so a crash leaves one of the two.
 */
export class JournalFile {
  /** The voter mutates this object, and every new file starts with its contents. */
  readonly durable: VoterDurableState;
  readonly #start: JournalFileOptions;
  readonly #directory: BasicFileHandle;
  #file: BatchFile | undefined;

  private constructor(start: JournalFileOptions, directory: BasicFileHandle, durable: VoterDurableState) {
    this.#start = start;
    this.#directory = directory;
    this.durable = durable;
  }

  /**
   * Reads the file, or creates a new journal. Rejects with the system's error, or a GraftError `LOG_CORRUPT`.
   *
   * The contents are rewritten to a new file before anything relies on them. The last owner may have died before its
   * fsync, or after one that failed; on Linux, another fsync would then succeed although nothing is on the disk.
   */
  static async open(start: JournalFileOptions): Promise<JournalFile> {
    const directory = await start.fs.open(dirname(start.path), 'r');
    try {
      const file = new JournalFile(start, directory, (await read(start)) ?? new VoterDurableState(start.create()));
      await file.#replace();
      return file;
    } catch (error) {
      await directory.close();
      throw error;
    }
  }

  /**
   * Resolves once `records`, which {@link durable} already contains, would survive a crash. If it rejects, they may or
   * may not be on disk. Calls of this and {@link rewrite} must not overlap.
   */
  async append(records: readonly JournalRecord[]): Promise<void> {
    const file = this.#file;
    // Keep the file only if the write succeeds. After a failure its contents are unknown.
    this.#file = undefined;
    if (file === undefined) return await this.#replace();
    const payload = encodeRecords({ header: undefined, records });
    if (file.hasRoomFor(payload.length) && (await file.append(payload))) {
      this.#file = file;
      return;
    }
    await file.close();
    await this.#replace();
  }

  /** Writes all of {@link durable} to a new file. */
  async rewrite(): Promise<void> {
    const file = this.#file;
    this.#file = undefined;
    await file?.close();
    await this.#replace();
  }

  /**
   * Call it once, and not during a write. It appends an empty batch, so that corruption of the last real batch cannot
   * be mistaken for a torn write.
   */
  async close(): Promise<void> {
    // Everything that matters is already in the file, so an error is ignored.
    if (this.#file !== undefined) await this.append([]).catch(() => undefined);
    try {
      await this.#file?.close();
    } finally {
      await this.#directory.close();
    }
  }

  async #replace(): Promise<void> {
    const { fs, path, roomBytes } = this.#start;
    const payload = encodeEverything(this.durable);
    this.#file = await BatchFile.create({
      fs,
      path,
      temporaryFile: `${path}.tmp`,
      directory: this.#directory,
      payload,
      // At least as much free space as content, so that a larger journal is compacted less often.
      roomBytes: Math.max(payload.length, roomBytes ?? DEFAULT_ROOM_BYTES),
    });
  }
}

/** Encodes everything in `durable`, as the first batch of a file. */
export function encodeEverything(durable: VoterDurableState): Uint8Array {
  return encodeRecords({ header: durable.journal, records: [...durable.records()] });
}

/** @throws GraftError `LOG_CORRUPT`. */
export function decodeJournal(bytes: Uint8Array, path: string): VoterDurableState {
  const { batches, corruption } = readBatches(bytes);
  if (corruption !== undefined) throw damaged(path, corruption);
  let durable: VoterDurableState | undefined;
  for (const { payload } of batches) {
    const { header, records } = decode(payload, path);
    durable ??= new VoterDurableState(header ?? noHeader(path));
    for (const record of records) durable.apply(record);
  }
  return durable ?? noHeader(path);
}

/** Reads the journal in a directory, without its lock. Undefined if there is none. @throws as {@link JournalFile.open}. */
export function readJournal(directory: string): Promise<VoterDurableState | undefined> {
  return read({ fs: nodeFileSystem(process.platform), path: join(directory, JOURNAL_NAME) });
}

async function read({ fs, path }: Pick<JournalFileOptions, 'fs' | 'path'>): Promise<VoterDurableState | undefined> {
  const bytes = await readIfThere(fs, path);
  return bytes && decodeJournal(bytes, path);
}

/** The checksum was correct, so if decoding fails, another version wrote the batch. */
function decode(payload: Uint8Array, path: string): ReturnType<typeof decodeRecords> {
  try {
    return decodeRecords(payload);
  } catch (cause) {
    const reason = causeText(cause);
    const text = `journal ${path} cannot be read by this version: ${reason}. Start the version that wrote it`;
    throw new GraftError('LOG_CORRUPT', text, { cause });
  }
}

function damaged(path: string, { expected, found }: Corruption): GraftError {
  return new GraftError(
    'LOG_CORRUPT',
    `journal ${path} is damaged: expected ${expected}, found ${found}. The file is left as it is, and this voter does ` +
      'not start, since it could vote twice',
  );
}

function noHeader(path: string): never {
  throw new GraftError('LOG_CORRUPT', `journal ${path} has no header: it was not written by a voter`);
}

import { realpath } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { causeText, GraftError } from '../../base/errors.js';
import type { WriteNumber } from '../../core/pool/ids.js';
import { type JournalHeader, type JournalRecord, VoterDurableState } from '../../core/pool/voter/journal.js';
import type { LogFileHandle, LogFileSystem } from '../files/log-file-system.js';
import { makeDirectory } from '../files/make-directory.js';
import { nodeFileSystem } from '../files/node-file-system.js';
import { readIfThere } from '../files/read-if-there.js';
import { FileLock } from '../lock/lock.js';
import { logFailure } from '../log-failure.js';
import { BatchFile } from '../wal/batch-file.js';
import { type Damage, readBatches } from '../wal/batches.js';
import { GroupCommit } from '../wal/group-commit.js';
import { decodeRecords, encodeRecords } from './records.js';
import type { JournalPorts, VoterJournal } from './voter-journal.js';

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
  #closing: Promise<void> = Promise.resolve();

  /** @param directory is created if it is missing, but its parent must exist. */
  constructor(directory: string, { fs, roomBytes }: DirectoryJournalOptions = {}) {
    this.#directory = resolve(directory);
    this.#fs = fs ?? nodeFileSystem(process.platform);
    this.#roomBytes = roomBytes;
  }

  async open({ create, written, failed }: JournalPorts): Promise<VoterDurableState> {
    if (this.#open !== undefined) {
      throw new GraftError('LOG_LOCKED', `the journal in ${this.#directory} is already open: give every voter its own`);
    }
    const location = await this.acquire().catch((error: unknown) => {
      throw logFailure('LOG_READ_FAILED', `the journal in ${this.#directory} could not be opened`, error);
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
      this.#open = { ...location, file, commits };
      return file.durable;
    } catch (error) {
      // The reason why the journal could not be opened matters more than a lock that is left behind.
      await lock?.release().catch(() => undefined);
      throw logFailure('LOG_READ_FAILED', `journal ${path} could not be opened`, error);
    }
  }

  get written(): WriteNumber {
    return this.#open?.commits.written ?? 0;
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
    const path = join(await realpath(this.#directory), 'journal');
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

/** The room for further writes in a new file: 256 writes of a few votes each. */
const DEFAULT_ROOM_BYTES = 1_048_576;

/** The arguments of {@link JournalFile.open}. */
export interface JournalFileOptions {
  readonly fs: LogFileSystem;
  /** The path of the file. Its directory must exist. */
  readonly path: string;
  /** Makes the identity of a new journal, if there is no file yet. */
  readonly create: () => JournalHeader;
  /** The least room for further writes in a new file, in bytes. Default: 1 MiB. */
  readonly roomBytes?: number | undefined;
}

/**
 * The file of a voter's journal. Each write goes after the one before, into room that the file already has (see
 * `BatchFile`). When the room is used up, or after any error, the next write makes a new file. That file begins with
 * everything that the voter remembers. It gets the old file's name when it is durable, so after a crash there is one of
 * the two.
 */
export class JournalFile {
  /** Everything that is remembered. The voter changes this object, and every new file begins with it. */
  readonly durable: VoterDurableState;
  readonly #start: JournalFileOptions;
  readonly #directory: LogFileHandle;
  #file: BatchFile | undefined;

  private constructor(start: JournalFileOptions, directory: LogFileHandle, durable: VoterDurableState) {
    this.#start = start;
    this.#directory = directory;
    this.durable = durable;
  }

  /**
   * Reads the file, or makes a new journal. Rejects with the system's error, or a GraftError `LOG_CORRUPT`.
   *
   * The content is written to a new file before anybody relies on it. The last owner may have died before its sync, or
   * after one that failed. On Linux, another sync would then succeed although nothing is on the disk.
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
   * Resolves when `records` would survive a crash; {@link durable} contains them already. Rejects with the system's
   * error, and then it is unknown whether they are on the disk. Calls of this and of {@link rewrite} must not overlap.
   */
  async append(records: readonly JournalRecord[]): Promise<void> {
    const file = this.#file;
    // The file is kept only if the write succeeds. After a failure nobody knows its content.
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

  /** Does the same as {@link append} for everything in {@link durable}, in a new file. */
  async rewrite(): Promise<void> {
    const file = this.#file;
    this.#file = undefined;
    await file?.close();
    await this.#replace();
  }

  /**
   * Closes the file. Call it once, and not during a write. It adds an empty batch, so that the one before is no longer
   * the last. Otherwise damage to that one could be taken for a write that a crash has cut short.
   */
  async close(): Promise<void> {
    // An error is ignored: everything that matters is in the file already.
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
      // The file has at least as much free room as content. So the more it contains, the more rarely it has to be
      // written again.
      roomBytes: Math.max(payload.length, roomBytes ?? DEFAULT_ROOM_BYTES),
    });
  }
}

/** Encodes everything in `durable`, as the first batch of a file. */
export function encodeEverything(durable: VoterDurableState): Uint8Array {
  return encodeRecords({ header: durable.journal, records: [...durable.records()] });
}

/**
 * Reads the bytes of the journal file at `path`.
 * @throws GraftError `LOG_CORRUPT`.
 */
export function decodeJournal(bytes: Uint8Array, path: string): VoterDurableState {
  const { batches, damage } = readBatches(bytes);
  if (damage !== undefined) throw damaged(path, damage);
  let durable: VoterDurableState | undefined;
  for (const { payload } of batches) {
    const { header, records } = decode(payload, path);
    durable ??= new VoterDurableState(header ?? noHeader(path));
    for (const record of records) durable.apply(record);
  }
  return durable ?? noHeader(path);
}

/** Reads the file; `undefined` if there is none. */
async function read({ fs, path }: JournalFileOptions): Promise<VoterDurableState | undefined> {
  const bytes = await readIfThere(fs, path);
  return bytes && decodeJournal(bytes, path);
}

/** Decodes the records in a batch. The checksum was correct, so if this fails, another version has written them. */
function decode(payload: Uint8Array, path: string): ReturnType<typeof decodeRecords> {
  try {
    return decodeRecords(payload);
  } catch (cause) {
    const reason = causeText(cause);
    const text = `journal ${path} cannot be read by this version: ${reason}. Start the version that wrote it`;
    throw new GraftError('LOG_CORRUPT', text, { cause });
  }
}

function damaged(path: string, { expected, found }: Damage): GraftError {
  return new GraftError(
    'LOG_CORRUPT',
    `journal ${path} is damaged: expected ${expected}, found ${found}. The file is left as it is, and this voter does ` +
      'not start, since it could vote twice',
  );
}

function noHeader(path: string): never {
  throw new GraftError('LOG_CORRUPT', `journal ${path} does not say whose it is: it was not written by a voter`);
}

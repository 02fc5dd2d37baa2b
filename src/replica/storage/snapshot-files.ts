import { join } from 'node:path';
import { GraftError } from '../../base/errors.ts';
import { diagnose } from '../../base/remedies.ts';
import { createFile, discardFile, publishFile } from '../../storage/files/durable-writes.ts';
import {
  type BasicFileHandle,
  type LogFileHandle,
  logFailure,
  unlessMissing,
} from '../../storage/files/file-system.ts';
import { BATCH_BLOCK_BYTES } from '../../storage/wal/batch-file.ts';
import type { SeatList } from '../core/membership/seats.ts';
import { isFromLaterRecovery, type LogProgress } from '../core/raft/recovery.ts';
import type { LogPosition } from '../core/replication/log.ts';
import { decodeStateHeader, formatOf } from '../wire/codec.ts';
import { ByteQueue, ChunkSplitter, copyViews, firstChunkOf } from '../wire/state-chunks.ts';
import { type LogDirectory, SNAPSHOT_NAME as NAME, numberInName } from './log-directory.ts';
import type { SnapshotPlace, SnapshotReader, SnapshotStreams, SnapshotWriter } from './log-storage.ts';
import { isCorruption } from './read-segments.ts';
import {
  frameState,
  type SnapshotDefect,
  SnapshotFile,
  StateDigest,
  type StateFrame,
  type VerifiedChecksums,
} from './snapshot-format.ts';

const TEMPORARY_NAME = /^snapshot(\.\d+)?\.tmp$/;
/** Each write is durable. One sync of a whole large file would hold up the writes of entries to the same disk. */
const WRITE_BYTES = 1_048_576;
const FOREIGN_ADVICE =
  'Move it out of the directory. To use its state, without any later writes in this log, restore it as a backup ' +
  '(docs/operations/backups.md#restoring-a-backup)';

type Listing = readonly string[];

interface VerifiedSnapshot {
  readonly place: SnapshotPlace;
  readonly checksums: VerifiedChecksums;
}

export interface SnapshotDirectory extends LogDirectory {
  /** How many snapshots to keep. The older ones are only for `restoreSnapshot` (rule 42, backups). Default 1. */
  readonly keepSnapshots?: number | undefined;
  /** No write of a snapshot is longer than a segment, so that the small snapshots of simulations take several too. */
  readonly segmentBytes?: number | undefined;
  /** Begins the name of each file, so that the groups of a host can share a directory. Default: none. */
  readonly prefix?: string | undefined;
  /** The entries that the log had when it was opened. Without this, a corrupt newest snapshot is never skipped. */
  readonly entries?: { readonly firstIndex: number; readonly nextIndex: number } | undefined;
  /** The log when it was opened. It tells apart the snapshots of a recovered copy of the directory, which have its storage id. */
  readonly progress?: LogProgress | undefined;
  /** Is written into each file, and a file with another one is refused. Cluster names do not tell staging from production. */
  readonly storageId?: number | undefined;
  /** Rejects if the directory no longer holds the log. */
  readonly checkDirectory?: (() => Promise<void>) | undefined;
}

/**
 * The snapshots next to a log's segments (docs/internals/replication.md, rule 28, snapshots). Each file is named after
 * its last index, and gets that name only once it is complete, verified and durable.
 */
export class SnapshotFiles implements SnapshotStreams {
  readonly #log: SnapshotDirectory;
  /** The open directory of the log. */
  readonly #directory: LogFileHandle;
  /** The temporary files of the unfinished snapshots. */
  readonly #unfinished = new Set<string>();
  #newest: VerifiedSnapshot | undefined;

  private constructor(log: SnapshotDirectory, directory: LogFileHandle, newest: VerifiedSnapshot | undefined) {
    this.#log = log;
    this.#directory = directory;
    this.#newest = newest;
  }

  /**
   * Finds and verifies the newest usable snapshot, and removes surplus and unfinished ones, which a crash may have left.
   * @param listing the names in the directory, if the caller has read them already.
   * @throws GraftError `LOG_CORRUPT`, or the system's error.
   */
  static async open(log: SnapshotDirectory, directory: LogFileHandle, listing?: Listing): Promise<SnapshotFiles> {
    const newest = await findUsable(log, await namesIn(log, NAME, listing));
    const files = new SnapshotFiles(log, directory, newest);
    await files.#removeSurplus(listing);
    for (const name of await namesIn(log, TEMPORARY_NAME, listing))
      await discardFile(log.fs, undefined, join(log.directory, name));
    return files;
  }

  get newest(): SnapshotPlace | undefined {
    return this.#newest?.place;
  }

  /** {@inheritDoc SnapshotStreams.open} */
  async open(): Promise<SnapshotReader | undefined> {
    const newest = this.#newest;
    if (newest === undefined) return undefined;
    const { place, checksums } = newest;
    const unreadable = (error: unknown): GraftError =>
      logFailure('LOG_READ_FAILED', `the snapshot in ${this.#log.directory} could not be read`, error);
    try {
      const { file, handle } = await openFile(this.#log, this.#path(place), place.index, checksums);
      return {
        ...file.place,
        async *read() {
          try {
            yield* file.read();
          } catch (error) {
            throw unreadable(error);
          }
        },
        close: () => handle.close(),
      };
    } catch (error) {
      // A newer snapshot has replaced the file while it was being opened.
      if (this.#newest !== newest) return await this.open();
      throw unreadable(error);
    }
  }

  /** {@inheritDoc SnapshotStreams.create} */
  async create(last: LogPosition): Promise<SnapshotWriter> {
    const { directory, prefix = '' } = this.#log;
    let path = join(directory, `${prefix}snapshot.tmp`);
    for (let number = 1; this.#unfinished.has(path); number++)
      path = join(directory, `${prefix}snapshot.${number}.tmp`);
    this.#unfinished.add(path);
    const file = new UnfinishedFile(this.#log, path, last);
    const abort = async (): Promise<void> => {
      await file.discard();
      this.#unfinished.delete(path);
    };
    const unwritable = (error: unknown): never => {
      throw logFailure('LOG_WRITE_FAILED', `a snapshot in ${directory} could not be written`, error);
    };
    return {
      write: (bytes) => file.append(bytes).catch(unwritable),
      commit: () => this.#commit(file, last).finally(abort).catch(unwritable),
      abort,
    };
  }

  async #commit(file: UnfinishedFile, last: LogPosition): Promise<void> {
    // A slow snapshot must not replace a newer one that has arrived from the leader in the meantime.
    if (this.newest !== undefined && this.newest.index > last.index) return;
    // A shorter one of the same entry is the checkpoint of a persistent machine, which frees the space of a whole state.
    if (this.newest?.index === last.index && this.newest.bytes <= file.bytes && (await this.#isIntact(last))) return;
    await this.#log.checkDirectory?.();
    this.#newest = await file.publish(this.#path(last), this.#directory);
    // If this fails, the next snapshot or start removes them.
    await this.#removeSurplus().catch(() => undefined);
  }

  #isIntact(last: LogPosition): Promise<boolean> {
    return verify(this.#log, this.#path(last), last.index).then(
      () => true,
      () => false,
    );
  }

  async #removeSurplus(listing?: Listing): Promise<void> {
    const { fs, directory, keepSnapshots = 1 } = this.#log;
    // A commit that failed after its rename may have left a file with a later name than the newest snapshot.
    const newest = this.newest && this.#path(this.newest);
    for (const name of (await namesIn(this.#log, NAME, listing)).slice(0, -keepSnapshots)) {
      const path = join(directory, name);
      if (path !== newest) await fs.rm(path, { force: true });
    }
  }

  #path({ index }: LogPosition): string {
    return join(this.#log.directory, `${this.#log.prefix ?? ''}${String(index).padStart(16, '0')}.snapshot`);
  }
}

/** A snapshot in a temporary file. The head depends on the whole state, so the first block is written again at the end. */
class UnfinishedFile {
  readonly #log: SnapshotDirectory;
  readonly #path: string;
  readonly #last: LogPosition;
  readonly #digest = new StateDigest();
  readonly #pending = new ByteQueue();
  /** Set until the state's header, which determines the version, is complete. */
  #splitter: ChunkSplitter | undefined = new ChunkSplitter();
  #version: 1 | 2 = 1;
  #handle: BasicFileHandle | undefined;
  /** Whether there may be a file with the temporary name. */
  #exists = false;
  #firstBlock: Uint8Array | undefined;
  /** All full writes share it, since a new buffer for each costs page faults and garbage collections. */
  #buffer: Uint8Array | undefined;
  #written = 0;

  constructor(log: SnapshotDirectory, path: string, last: LogPosition) {
    this.#log = log;
    this.#path = path;
    this.#last = last;
    this.#pending.push(this.#frame().head);
  }

  get bytes(): number {
    return this.#digest.bytes;
  }

  async append(bytes: Uint8Array): Promise<void> {
    const limit = Math.min(WRITE_BYTES, this.#log.segmentBytes ?? WRITE_BYTES);
    const writeBytes = Math.ceil(limit / BATCH_BLOCK_BYTES) * BATCH_BLOCK_BYTES;
    // In slices, since the checksum of one very long piece would block the event loop.
    for (let at = 0; at < bytes.length; at += writeBytes) {
      this.#add(bytes.subarray(at, at + writeBytes));
      if (this.#pending.length < writeBytes) continue;
      this.#buffer ??= new Uint8Array(writeBytes);
      await this.#write(copyViews(this.#pending.takeViews(writeBytes), this.#buffer));
    }
  }

  /** Completes the file, and gives it the name `file` once it has been read back and is durable. */
  async publish(file: string, directory: LogFileHandle): Promise<VerifiedSnapshot> {
    const { head, tail } = this.#frame();
    this.#pending.push(tail);
    const rest = this.#pending.take(this.#pending.length);
    const first = this.#firstBlock;
    (first ?? rest).set(head);
    const handle = await this.#open();
    if (rest.length > 0) await this.#write(rest);
    if (first !== undefined) await handle.overwrite(first, 0);
    // The entries and the older snapshot are removed next, so this has to be readable.
    const verified = await verify(this.#log, this.#path, this.#last.index).catch((cause: unknown) => {
      throw cause instanceof GraftError ? new Error(`${this.#path} differs from what was written`, { cause }) : cause;
    });
    await publishFile(this.#log.fs, handle, { file, temporaryFile: this.#path, directory });
    this.#exists = false;
    return verified;
  }

  /** Closes the file, and removes it unless it has been published. Never rejects. */
  async discard(): Promise<void> {
    const [handle, exists] = [this.#handle, this.#exists];
    [this.#handle, this.#exists] = [undefined, false];
    if (exists) await discardFile(this.#log.fs, handle, this.#path);
    else await handle?.close().catch(() => undefined);
  }

  #add(bytes: Uint8Array): void {
    this.#digest.add(bytes);
    this.#pending.push(bytes);
    this.#splitter?.push(bytes);
    const header = this.#splitter?.next();
    if (header === undefined) return;
    this.#splitter = undefined;
    this.#version = formatOf(votersOf(header));
  }

  #frame(): StateFrame {
    const { owner, storageId } = this.#log;
    return frameState({ ...this.#last, cluster: owner.cluster, storageId, version: this.#version }, this.#digest);
  }

  async #open(): Promise<BasicFileHandle> {
    this.#exists = true;
    this.#handle ??= await createFile(this.#log.fs, this.#path);
    return this.#handle;
  }

  async #write(blocks: Uint8Array): Promise<void> {
    const handle = await this.#open();
    await (this.#written === 0 ? handle.writeFile(blocks) : handle.overwrite(blocks, this.#written));
    this.#firstBlock ??= blocks.slice(0, BATCH_BLOCK_BYTES);
    this.#written += blocks.length;
  }
}

/**
 * Reads and checks all snapshots, the oldest first, and changes nothing. Leaves out corrupt ones that a start does not need.
 * @throws GraftError `LOG_CORRUPT`, or the system's error.
 */
export async function readSnapshotPlaces(log: SnapshotDirectory, listing?: Listing): Promise<readonly SnapshotPlace[]> {
  const places: SnapshotPlace[] = [];
  const names = await namesIn(log, NAME, listing);
  const newest = (await findUsable(log, names))?.place;
  if (newest === undefined) return [];
  for (const name of names.filter((each) => indexIn(log, each) < newest.index)) {
    try {
      places.push((await verify(log, join(log.directory, name), indexIn(log, name))).place);
    } catch (error) {
      if (!(error instanceof GraftError) || log.skipped === undefined) throw error;
      log.skipped(error);
    }
  }
  return [...places, newest];
}

/** Returns the newest intact snapshot. It skips a corrupt one only if the log has all entries since the one before. */
async function findUsable(log: SnapshotDirectory, names: readonly string[]): Promise<VerifiedSnapshot | undefined> {
  const { firstIndex = Infinity, nextIndex = 0 } = log.entries ?? {};
  for (const [at, name] of [...names.entries()].reverse()) {
    try {
      const path = join(log.directory, name);
      const verified = await verify(log, path, indexIn(log, name));
      const { progress } = log;
      if (progress && verified.place.term > progress.hardState.term)
        await checkOrigin({ ...log, progress }, path, verified);
      return verified;
    } catch (error) {
      const isRedundant = firstIndex <= indexIn(log, names[at - 1]) + 1 && nextIndex > indexIn(log, name);
      if (!isRedundant || !isCorruption(error)) throw error;
      log.skipped?.(error);
    }
  }
  return undefined;
}

/** A snapshot that is ahead of its log replaces it, so it must not come from another cluster. */
async function checkOrigin(
  log: SnapshotDirectory & { readonly progress: LogProgress },
  path: string,
  { place, checksums }: VerifiedSnapshot,
): Promise<void> {
  const { file, handle } = await openFile(log, path, place.index, checksums);
  const header = await firstChunkOf(file.read(), new ChunkSplitter()).finally(() => handle.close());
  if (header === undefined || !isFromLaterRecovery(log.progress, votersOf(header))) return;
  const reason = `it belongs to the cluster of a later recovery, which this log never joined. ${FOREIGN_ADVICE}`;
  throw unusable(path, { kind: 'unknown', reason });
}

function indexIn({ prefix = '' }: SnapshotDirectory, name: string | undefined): number {
  return name === undefined ? 0 : numberInName(name.slice(prefix.length));
}

async function namesIn(log: SnapshotDirectory, pattern: RegExp, listing?: Listing): Promise<string[]> {
  const { fs, directory, prefix = '' } = log;
  const names = listing ?? (await fs.readdir(directory));
  return names.filter((name) => name.startsWith(prefix) && pattern.test(name.slice(prefix.length))).sort();
}

/** A storage takes any bytes as a state, so the first chunk may be no header. */
function votersOf(header: Uint8Array): SeatList | undefined {
  try {
    return decodeStateHeader(header).voters;
  } catch {
    return undefined;
  }
}

async function verify(log: SnapshotDirectory, path: string, index: number): Promise<VerifiedSnapshot> {
  const { file, handle, checksums } = await openFile(log, path, index);
  await handle.close();
  return { place: file.place, checksums };
}

/** Returns why a file is not one of this log. A stored file may have no storage id. */
function foreignReason({ owner, storageId }: SnapshotDirectory, file: SnapshotFile): string | undefined {
  if (file.cluster !== owner.cluster) return `it belongs to cluster ${file.cluster}, not ${owner.cluster}`;
  if (storageId === undefined || file.storageId === undefined || file.storageId === storageId) return undefined;
  return `it belongs to another log, with storage id ${file.storageId} instead of ${storageId}. ${FOREIGN_ADVICE}`;
}

/** Opens and verifies a file. With the checksums of an earlier verification, that usually takes only its head. */
async function openFile(
  log: SnapshotDirectory,
  path: string,
  index: number,
  earlier?: VerifiedChecksums,
): Promise<{ file: SnapshotFile; handle: LogFileHandle; checksums: VerifiedChecksums }> {
  const errorFor = (defect: SnapshotDefect): GraftError => unusable(path, defect);
  const handle = await unlessMissing(log.fs.open(path, 'r'));
  if (handle === undefined) throw errorFor({ kind: 'corrupt', reason: 'it has been removed' });
  try {
    const size = Number((await handle.stat({ bigint: true })).size);
    const file = await SnapshotFile.open({ size, readAt: (range) => handle.readAt(range), errorFor });
    // This comes first, since a flipped bit in the head could look like a foreign file.
    const checksums = await file.verify(earlier);
    const reason = foreignReason(log, file);
    if (reason !== undefined) throw errorFor({ kind: 'unknown', reason });
    if (file.place.index === index) return { file, handle, checksums };
    throw errorFor({ kind: 'corrupt', reason: `it ends at entry ${file.place.index}, not ${index}` });
  } catch (error) {
    await handle.close().catch(() => undefined);
    throw error;
  }
}

function unusable(path: string, { kind, reason }: SnapshotDefect): GraftError {
  if (kind === 'unknown') return new GraftError('LOG_CORRUPT', `snapshot ${path} cannot be used: ${reason}`);
  const text = `snapshot ${path} is damaged: ${reason}. Nothing was changed`;
  return diagnose('LOG_CORRUPT', { text, remedy: 'replaceData' });
}

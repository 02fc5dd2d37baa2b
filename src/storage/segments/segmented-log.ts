import { GraftError } from '../../base/errors.js';
import type { SeatList } from '../../core/membership/seats.js';
import type { HardState, LogEntry, LogIndex, LogRecord, LogSnapshot } from '../../core/replication/log.js';
import type { LogFileHandle } from '../files/file-system.js';
import { logFailure } from '../files/file-system.js';
import type { BatchFile } from '../wal/batch-file.js';
import { BATCH_BLOCK_BYTES, blocksOf, ReusedMemory, readBatch } from '../wal/batch-file.js';
import { GroupCommit } from '../wal/group-commit.js';
import { EntryPlaces, type EntryRange, entriesIn, indexAfter } from './entry-places.js';
import type { LogOwner, LogPorts, SnapshotPlace, StoredLog } from './log-storage.js';
import { decodeWrite, encodeWrite } from './records.js';
import {
  damaged,
  readSegments,
  type Segment,
  type SegmentDirectory,
  SegmentFiles,
  type StoredSegments,
  segmentPath,
} from './segments.js';
import { SnapshotFiles } from './snapshot-files.js';

/** The arguments of {@link SegmentedLog.open}. */
export interface SegmentedLogStart extends SegmentDirectory {
  /** Gives the directory back to others. Called once, when an open log has been closed. */
  readonly release: () => Promise<void>;
  /** Reads a monotonic clock, in milliseconds. */
  readonly nowMs: () => number;
}

/**
 * The milliseconds after a check of the segment's name in which entries are written without another. The check is a
 * `stat`. After one, Linux gives the next write a timestamp of its own, which makes that write much slower.
 */
const NAME_CHECK_MS = 20;

/** A directory that was read. */
interface OpenedDirectory {
  readonly directory: LogFileHandle;
  readonly stored: StoredSegments;
  readonly snapshots: SnapshotFiles;
}

/**
 * A log in a directory, as segments that are written one after the other (docs/internals/replication.md, section 4). The caller
 * makes sure that nobody else has it open.
 */
export class SegmentedLog implements StoredLog {
  readonly storageId: number;
  readonly #start: SegmentedLogStart;
  readonly #directory: LogFileHandle;
  readonly #places: EntryPlaces;
  readonly #segments: Segment[];
  readonly #snapshots: SnapshotFiles;
  readonly #files: SegmentFiles;
  readonly #commits: GroupCommit<LogRecord>;
  readonly #payloadMemory = new ReusedMemory();
  #file: BatchFile | undefined;
  /** The number of the next write on the disk. Several calls of `write` can become one of them. */
  #nextWrite: number;
  /** The index that follows after everything that `write` was given. */
  #nextGiven: LogIndex;
  /** The path of the newest segment that {@link dropPrefix} has begun to remove. */
  #leaving: string | undefined;
  /** True if the last write on the disk is an empty one. */
  #isSealed = false;
  #nameCheckedAtMs = Number.NEGATIVE_INFINITY;

  private constructor(start: SegmentedLogStart, { directory, stored, snapshots }: OpenedDirectory, ports: LogPorts) {
    const { storageId, places, segments, lastWrite } = stored;
    this.storageId = storageId;
    this.#start = start;
    this.#directory = directory;
    this.#places = places;
    this.#segments = [...segments];
    this.#snapshots = snapshots;
    this.#files = new SegmentFiles(start, directory);
    this.#nextWrite = lastWrite.number;
    this.#nextGiven = indexAfter(lastWrite.records, places.nextIndex) ?? places.nextIndex;
    this.#commits = new GroupCommit<LogRecord>({
      append: (records) => this.#append(records),
      rewrite: undefined,
      written: ports.written,
      failed: (error) => {
        ports.failed(logFailure('LOG_WRITE_FAILED', `the log in ${start.directory} could not be written`, error));
      },
    });
  }

  /**
   * Reads the log, or makes a new one.
   * @throws GraftError `LOG_CORRUPT`, `LOG_OWNED_BY_OTHER_ID`, or the system's error.
   */
  static async open(start: SegmentedLogStart, ports: LogPorts): Promise<SegmentedLog> {
    const directory = await start.fs.open(start.directory, 'r');
    try {
      // The last owner may have died before it had synced the name of a segment that is read here.
      await directory.sync();
      const stored = (await readSegments(start)) ?? newLog(start.owner, ports.createStorageId());
      const snapshots = await SnapshotFiles.open(start, directory);
      const log = new SegmentedLog(start, { directory, stored, snapshots }, ports);
      await log.#files.removeSpares();
      // The last write may be in the system's cache alone. So a new segment begins with it. It is not written over the
      // old place: a power cut in the middle of that could destroy a write that others rely on.
      await log.#beginSegment(stored.lastWrite.records);
      return log;
    } catch (error) {
      await directory.close();
      throw error;
    }
  }

  get hardState(): HardState {
    return this.#places.hardState;
  }

  get voters(): SeatList | undefined {
    return this.#places.voters;
  }

  get firstIndex(): LogIndex {
    return this.#places.firstIndex;
  }

  get nextIndex(): LogIndex {
    return this.#places.nextIndex;
  }

  get diskBytes(): number {
    return this.#segments.reduce((sum, { bytes }) => sum + bytes, 0);
  }

  get snapshot(): SnapshotPlace | undefined {
    return this.#snapshots.newest;
  }

  /** {@inheritDoc StoredLog.saveSnapshot} */
  async saveSnapshot(snapshot: LogSnapshot): Promise<void> {
    try {
      await this.#snapshots.save(snapshot);
    } catch (error) {
      throw logFailure('LOG_WRITE_FAILED', `a snapshot in ${this.#start.directory} could not be written`, error);
    }
  }

  /** {@inheritDoc StoredLog.readSnapshot} */
  async readSnapshot(): Promise<LogSnapshot | undefined> {
    try {
      return await this.#snapshots.read();
    } catch (error) {
      throw logFailure('LOG_READ_FAILED', `the snapshot in ${this.#start.directory} could not be read`, error);
    }
  }

  /** {@inheritDoc StoredLog.write} */
  write(write: number, records: readonly LogRecord[]): void {
    const next = indexAfter(records, this.#nextGiven);
    if (next === undefined) {
      const text = `write ${write} does not continue the log in ${this.#start.directory} at entry ${this.#nextGiven}`;
      throw new GraftError('INTERNAL', text);
    }
    this.#nextGiven = next;
    this.#commits.write(write, records);
  }

  /** {@inheritDoc StoredLog.read} */
  async read({ from, maxBytes }: { readonly from: LogIndex; readonly maxBytes: number }): Promise<readonly LogEntry[]> {
    const entries: LogEntry[] = [];
    let bytes = 0;
    for (const ranges of together(this.#places.from(from, maxBytes))) {
      const found = await this.#readRanges(ranges);
      if (found === undefined) return entries;
      for (const entry of found) {
        bytes += entry.payload.length;
        if (entries.length > 0 && bytes > maxBytes) return entries;
        entries.push(entry);
      }
    }
    return entries;
  }

  /** {@inheritDoc StoredLog.dropPrefix} */
  async dropPrefix(upTo: LogIndex): Promise<void> {
    try {
      for (let [oldest, next] = this.#segments; oldest && next; [oldest, next] = this.#segments) {
        if (this.#places.hasEntryAfter(upTo, oldest.path)) return;
        this.#leaving = oldest.path;
        await this.#files.retire(oldest.path);
        this.#places.forget(oldest.path);
        this.#segments.shift();
      }
    } catch (error) {
      throw logFailure('LOG_WRITE_FAILED', `old entries in ${this.#start.directory} could not be removed`, error);
    }
  }

  /**
   * Closes the log. It adds an empty write, so that the one before is no longer the last. Otherwise damage to that one
   * could be taken for a write that a crash has cut short.
   */
  async close(): Promise<void> {
    await this.#commits.settled();
    // Errors are ignored: everything that matters is on the disk already.
    if (this.#file !== undefined && !this.#isSealed) await this.#append([]).catch(() => undefined);
    await this.#files.removeSpares().catch(() => undefined);
    try {
      await this.#file?.close();
      await this.#directory.close();
    } finally {
      await this.#start.release();
    }
  }

  async #append(records: readonly LogRecord[]): Promise<void> {
    const file = this.#file;
    // The file is kept only if the write succeeds. After a failure nobody knows its content.
    this.#file = undefined;
    const payload = encodeWrite({ storageId: this.storageId, header: undefined, records }, this.#payloadMemory);
    if (file?.hasRoomFor(payload.length) !== true) {
      await file?.close();
      return await this.#beginSegment(records);
    }
    const segment = this.#segments.at(-1)?.path ?? '';
    const { at, seed } = file.next;
    const place = { at, seed, segment, length: payload.length };
    if (!(await file.append(payload, { checksName: this.#decideNameCheck(records) }))) {
      await file.close();
      throw new Error(`somebody has removed, cut or replaced ${segment}`);
    }
    this.#file = file;
    this.#places.apply(records, place);
    this.#nextWrite += 1;
    this.#isSealed = records.length === 0;
  }

  /**
   * Decides whether this write checks that the segment still has its name, and notes the time if so. Entries without a
   * check are lost if somebody has just removed or replaced the file (docs/internals/replication.md, section 4).
   */
  #decideNameCheck(records: readonly LogRecord[]): boolean {
    const nowMs = this.#start.nowMs();
    const isDue = nowMs - this.#nameCheckedAtMs >= NAME_CHECK_MS || records.some(({ kind }) => kind !== 'entry');
    if (isDue) this.#nameCheckedAtMs = nowMs;
    return isDue;
  }

  /** Writes `records` as the first write of a new segment. */
  async #beginSegment(records: readonly LogRecord[]): Promise<void> {
    const { directory, owner } = this.#start;
    const firstWrite = this.#nextWrite;
    const { nextIndex, hardState, voters } = this.#places;
    const header = { owner, firstWrite, nextIndex, hardState, voters };
    const payload = encodeWrite({ storageId: this.storageId, header, records }, this.#payloadMemory);
    const path = segmentPath(directory, firstWrite);
    const file = await this.#files.create(path, payload);
    // A start replaces the last segment by an equal one, if that had a single write.
    if (this.#segments.at(-1)?.firstWrite === firstWrite) this.#segments.pop();
    this.#segments.push({ path, firstWrite, bytes: file.length });
    this.#file = file;
    this.#places.apply(records, { at: 0, seed: 0, segment: path, length: payload.length });
    this.#nextWrite += 1;
    this.#isSealed = records.length === 0;
  }

  /** Reads ranges of one segment at once. Resolves with undefined if entries were dropped in the meantime. */
  async #readRanges(ranges: readonly EntryRange[]): Promise<readonly LogEntry[] | undefined> {
    const [first, last] = [ranges[0], ranges.at(-1)];
    if (first === undefined || last === undefined) return [];
    const { segment, at: position } = first.place;
    try {
      const bytes = await this.#start.fs.readAt(segment, { position, length: endOf(last) - position });
      const [oldest = [], ...later] = ranges.map((range) => {
        const { at, seed } = range.place;
        const batch = readBatch(bytes, { at: at - position, seed });
        if (batch === undefined) throw damaged(segment, { at, expected: 'the write that was there', found: 'another' });
        return entriesIn(decodeWrite(batch.payload).records, range);
      });
      // `flatMap` would copy the entries one by one.
      return oldest.concat(...later);
    } catch (error) {
      // The file of a segment that has left the log may be gone, or be a later segment by now.
      if (segment === this.#leaving || !this.#segments.some(({ path }) => path === segment)) return undefined;
      throw logFailure('LOG_READ_FAILED', `log segment ${segment} could not be read`, error);
    }
  }
}

/** The most bytes of a segment that are read at once, unless a single write has more. */
const READ_BYTES = 4 * 1_048_576;

/** Puts ranges together that can be read at once. Small writes have a block each, so reading them one by one is slow. */
function together(ranges: readonly EntryRange[]): readonly (readonly EntryRange[])[] {
  const groups: EntryRange[][] = [];
  for (const range of ranges) {
    const group = groups.at(-1);
    const first = group?.[0]?.place;
    if (first?.segment === range.place.segment && endOf(range) - first.at <= READ_BYTES) group?.push(range);
    else groups.push([range]);
  }
  return groups;
}

/** Returns the byte after the last block of a range. */
function endOf({ place }: EntryRange): number {
  return place.at + blocksOf(place.length) * BATCH_BLOCK_BYTES;
}

/** Returns the state of a log that does not exist yet. Its first write is an empty one. */
function newLog(owner: LogOwner, storageId: number): StoredSegments {
  const hardState = { term: 0, votedFor: undefined };
  return {
    owner,
    storageId,
    segments: [],
    places: new EntryPlaces({ hardState, voters: undefined, nextIndex: 1 }),
    lastWrite: { number: 0, records: [] },
  };
}

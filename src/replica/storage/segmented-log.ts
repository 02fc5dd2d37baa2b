import { join } from 'node:path';
import { GraftError } from '../../base/errors.ts';
import type { LogFileHandle } from '../../storage/files/file-system.ts';
import { logFailure, unlessMissing } from '../../storage/files/file-system.ts';
import { ReusedMemory } from '../../storage/files/reused-memory.ts';
import { BATCH_BLOCK_BYTES, BatchFile, blocksOf, readBatch } from '../../storage/wal/batch-file.ts';
import { GroupCommit } from '../../storage/wal/group-commit.ts';
import type { SeatList } from '../core/membership/seats.ts';
import type { DiskReading } from '../core/replication/disk-budget.ts';
import type { HardState, LogEntry, LogIndex, LogRecord, LogSnapshot } from '../core/replication/log.ts';
import { DurableMarker } from './durable-marker.ts';
import { EntryPlaces, type EntryRange, entriesIn, indexAfter, type WritePlace } from './entry-places.ts';
import { type Segment, segmentPath } from './log-directory.ts';
import type { LogPorts, LogVolume, SnapshotPlace, SnapshotStreams, StoredLog } from './log-storage.ts';
import { isCorruption, outlineOf, readSegments } from './read-segments.ts';
import { decodeWrite, encodeWrite } from './records.ts';
import { type SegmentDirectory, SegmentFiles, SHORT_SHARE } from './segment-files.ts';
import { announce, corruptSegment, type StoredSegments } from './segment-replay.ts';
import { type SnapshotDirectory, SnapshotFiles } from './snapshot-files.ts';
import { readWholeSnapshot, writeSnapshot } from './snapshot-streams.ts';
import { WrittenCheck } from './written-check.ts';

/** The arguments of {@link SegmentedLog.open}. */
export interface SegmentedLogOptions extends SegmentDirectory, Pick<SnapshotDirectory, 'keepSnapshots'> {
  /** Releases the directory's lock. Called once, after the log has been closed. */
  readonly release: () => Promise<void>;
  /** Reads a monotonic clock, in milliseconds. */
  readonly nowMs: () => number;
  /** True to keep a {@link DurableMarker} that is named after a write. The shared log of a host has its own. */
  readonly hasMarker?: boolean | undefined;
}

/**
 * How long entries are written without checking the segment's name again. The check is a `stat`, after which Linux
 * gives the next write a fine-grained timestamp, which makes that write much slower.
 */
const NAME_CHECK_MS = 20;

/** The payload is valid until the next write is encoded. */
interface EncodedWrite {
  readonly payload: Uint8Array;
  readonly place: WritePlace;
}

interface OpenedDirectory {
  readonly directory: LogFileHandle;
  readonly stored: StoredSegments;
  readonly snapshots: SnapshotFiles;
  readonly written: WrittenCheck;
}

/**
 * A log stored as a sequence of segment files (docs/internals/storage.md#segments). The caller ensures that
 * nobody else has the directory open.
 */
export class SegmentedLog implements StoredLog {
  readonly storageId: number;
  /** @internal */
  readonly volume: LogVolume | undefined;
  readonly #options: SegmentedLogOptions;
  readonly #directory: LogFileHandle;
  readonly #places: EntryPlaces;
  readonly #segments: Segment[];
  readonly #snapshots: SnapshotFiles;
  readonly #files: SegmentFiles;
  readonly #written: WrittenCheck;
  #marker: DurableMarker | undefined;
  readonly #commits: GroupCommit<LogRecord>;
  readonly #payloadMemory = new ReusedMemory();
  #file: BatchFile | undefined;
  #diskBytes: number;
  /** The offset after the last write in the last segment. */
  #endAt = 0;
  /** Set while a segment is being created, possibly from a spare. */
  #creating: Promise<BatchFile> | undefined;
  /** The number of the next disk write. Several calls of `write` may share one. */
  #nextWrite: number;
  /** The next index after everything passed to `write`, durable or not. */
  #nextGiven: LogIndex;
  /** The path of the newest segment that {@link dropPrefix} has begun to remove. */
  #leaving: string | undefined;
  /** True if the last write on the disk is an empty one. */
  #isSealed = false;
  #isClosing = false;
  #isSegmentEnded = false;
  /** Set while the last segment must take no more writes. Called once the next one has begun. */
  #onAbandoned: (() => void) | undefined;
  #nameCheckedAtMs = Number.NEGATIVE_INFINITY;

  private constructor(
    options: SegmentedLogOptions,
    { directory, stored, snapshots, written }: OpenedDirectory,
    ports: LogPorts,
  ) {
    const { storageId, places, segments, lastWrite } = stored;
    this.storageId = storageId;
    this.#options = options;
    this.#directory = directory;
    this.#places = places;
    if (options.shared !== undefined) places.keepOnlySegments();
    this.#segments = [...segments];
    this.#diskBytes = segments.reduce((sum, { bytes }) => sum + bytes, 0);
    this.volume = options.fs.freeBytes && { keepsSpares: true, writtenBytes: 0, measure: () => this.#measure() };
    this.#snapshots = snapshots;
    this.#files = new SegmentFiles(options, directory);
    this.#written = written;
    this.#nextWrite = lastWrite.number;
    this.#nextGiven = indexAfter(lastWrite.records, places.nextIndex) ?? places.nextIndex;
    this.#commits = new GroupCommit<LogRecord>({
      append: (records) => this.#append(records),
      rewrite: undefined,
      written: ports.written,
      failed: (error) => {
        ports.failed(logFailure('LOG_WRITE_FAILED', `the log in ${options.directory} could not be written`, error));
      },
    });
  }

  /**
   * Reads the log, or creates it.
   * @throws GraftError `LOG_CORRUPT`, `LOG_OWNED_BY_OTHER_ID`, or the system error.
   */
  static async open(options: SegmentedLogOptions, ports: LogPorts): Promise<SegmentedLog> {
    const directory = await options.fs.open(options.directory, 'r');
    try {
      // The previous owner may have died before it synced the name of a segment that is read here.
      await directory.sync();
      const { skipped } = ports;
      const found = await readSegments({ ...options, skipped });
      ports.checkReopened?.(found && outlineOf(found));
      const stored = found ?? newLog(options, ports.createStorageId());
      const written = new WrittenCheck(options.fs, options.nowMs());
      const checkDirectory = (): Promise<void> =>
        written.verify().catch(async (error: unknown) => {
          // A follower that waits for a snapshot writes nothing else. The forced write repeats the check, and fails the log.
          await log.#abandonSegment();
          throw error;
        });
      const outline = outlineOf(stored);
      const context = { entries: outline, progress: outline, skipped, checkDirectory };
      const own = { ...options, storageId: stored.storageId };
      const snapshots = await SnapshotFiles.open({ ...own, ...context }, directory);
      const log = new SegmentedLog(options, { directory, stored, snapshots, written }, ports);
      if (options.hasMarker) log.#marker = new DurableMarker(own, await options.fs.readdir(options.directory));
      const { records, read } = stored.lastWrite;
      // Spares hold nothing of the log, and their space counts for the next decision.
      await log.#files.removeSpares();
      const isResumed = read !== undefined && (await log.#canResume(records, read.place));
      // This comes before any write, so that a refused log is left unchanged.
      if (read !== undefined) log.#announce(isResumed ? read : log.#encodeFirstWrite(records));
      options.shared?.replayed(log.#nextGiven);
      await (isResumed ? log.#resumeSegment(records, read.place) : log.#beginSegment(records));
      log.#marker?.advance(log.#markableWrite);
      await log.#marker?.settled();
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
    return this.#diskBytes;
  }

  get files(): Pick<SegmentFiles, 'spares' | 'hasSurplus' | 'lacksRoomFor'> {
    return this.#files;
  }

  get isCreating(): boolean {
    return this.#creating !== undefined;
  }

  /** Makes the next write begin a new segment. */
  endSegment(): void {
    this.#isSegmentEnded = true;
  }

  get snapshot(): SnapshotPlace | undefined {
    return this.#snapshots.newest;
  }

  get snapshotStreams(): SnapshotStreams {
    return this.#snapshots;
  }

  /** {@inheritDoc StoredLog.saveSnapshot} */
  async saveSnapshot({ state, ...last }: LogSnapshot): Promise<void> {
    await writeSnapshot(this.#snapshots, last, [state]);
  }

  /** {@inheritDoc StoredLog.readSnapshot} */
  readSnapshot(): Promise<LogSnapshot | undefined> {
    return readWholeSnapshot(this.#snapshots);
  }

  /** {@inheritDoc StoredLog.write} */
  write(write: number, records: readonly LogRecord[]): void {
    const next = indexAfter(records, this.#nextGiven);
    if (next === undefined) {
      const text = `write ${write} does not continue the log in ${this.#options.directory} at entry ${this.#nextGiven}`;
      throw new GraftError('INTERNAL', text);
    }
    this.#nextGiven = next;
    this.#commits.write(write, records);
  }

  /** {@inheritDoc StoredLog.read} */
  async read({ from, maxBytes }: { readonly from: LogIndex; readonly maxBytes: number }): Promise<readonly LogEntry[]> {
    const entries: LogEntry[] = [];
    let bytes = 0;
    for (const ranges of groupRanges(this.#places.from(from, maxBytes))) {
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
        if (this.#places.hasEntryAfter(upTo, oldest.path)) break;
        await this.#written.verify();
        this.#leaving = oldest.path;
        await this.#files.retire(oldest.path);
        this.#places.forget(oldest.path);
        this.#segments.shift();
        this.#diskBytes -= oldest.bytes;
      }
      if (this.volume?.keepsSpares !== false && !this.#files.hasSurplus) return;
      while (this.#creating !== undefined) await this.#creating.catch(() => undefined);
      await this.#files.removeSpares();
    } catch (error) {
      throw logFailure('LOG_WRITE_FAILED', `old entries in ${this.#options.directory} could not be removed`, error);
    }
  }

  /**
   * Appends an empty write before closing. Otherwise corruption of the last real write could be mistaken for a write
   * torn by a crash.
   */
  async close(): Promise<void> {
    this.#isClosing = true;
    await this.#commits.settled();
    // Errors are ignored: everything that matters is on the disk already.
    if (this.#file !== undefined && !this.#isSealed) await this.#append([]).catch(() => undefined);
    if (this.#file !== undefined) this.#marker?.advance(this.#markableWrite);
    await this.#marker?.settled();
    await this.#files.removeSpares().catch(() => undefined);
    try {
      await this.#file?.close();
      await this.#directory.close();
    } finally {
      await this.#options.release();
    }
  }

  async #measure(): Promise<DiskReading> {
    const { segmentBytes, keepSnapshots = 1 } = this.#options;
    const unused = await measureUnused(this.#options).catch(() => ({ freeBytes: Infinity, spareBytes: 0 }));
    const { index = 0, bytes: snapshotBytes = 0 } = this.snapshot ?? {};
    const covered = this.#places.from(Math.max(index, this.firstIndex), 0)[0];
    const recent = this.#segments.filter(({ path }) => covered !== undefined && path >= covered.place.segment);
    const lastBytes = this.#segments.at(-1)?.bytes ?? 0;
    // The write that has the snapshot's last entry may have later ones too.
    const from = covered?.last === index ? endOf(covered) : (covered?.place.at ?? 0);
    const to = recent.reduce((sum, { bytes }) => sum + bytes, 0) - lastBytes + this.#endAt;
    const recentBytes = Math.max(0, to - from);
    const log = { logBytes: this.#diskBytes, lastBytes, recentBytes, hasRecentSegment: recent.length > 1 };
    return { ...unused, ...log, snapshotBytes, segmentBytes, keepsOlderSnapshots: keepSnapshots > 1 };
  }

  /** The newest write that no crash can undo. A start may overwrite an empty last write in place. */
  get #markableWrite(): number {
    return Math.max(this.#segments.at(-1)?.firstWrite ?? 0, this.#nextWrite - (this.#isSealed ? 2 : 1));
  }

  async #append(records: readonly LogRecord[]): Promise<void> {
    const file = this.#file;
    // Keep the file only if the write succeeds. After a failure its content is unknown.
    this.#file = undefined;
    const payload = encodeWrite({ storageId: this.storageId, header: undefined, records }, this.#payloadMemory);
    if (file?.hasRoomFor(payload.length) !== true || this.#onAbandoned !== undefined || this.#isSegmentEnded) {
      this.#isSegmentEnded = false;
      await file?.close();
      await this.#written.verify();
      this.#announce(await this.#beginSegment(records));
      this.#onAbandoned?.();
      this.#onAbandoned = undefined;
      return this.#marker?.advance(this.#markableWrite);
    }
    const verified = this.#written.verifyIfDue(this.#options.nowMs());
    if (verified !== undefined) await verified.catch((error) => file.close().then(() => Promise.reject(error)));
    const segment = this.#segments.at(-1)?.path ?? '';
    const { at, seed } = file.next;
    const place = { at, seed, segment, length: payload.length };
    if (!(await file.append(payload, { checksName: this.#decideNameCheck(records) }))) {
      await file.close();
      throw new Error(`${segment} was removed, truncated or replaced`);
    }
    this.#onDurable(file, records, place);
    this.#announce({ payload, place });
  }

  #announce({ payload, place }: EncodedWrite): void {
    const { shared } = this.#options;
    this.#written.record(place, payload);
    if (shared !== undefined) announce(shared, { records: decodeWrite(payload).records, payload, place });
  }

  /**
   * Decides whether this write checks that the segment still has its name, and records the time if so. Unchecked
   * entries are lost if the file has just been removed or replaced (docs/internals/storage.md#segments).
   */
  #decideNameCheck(records: readonly LogRecord[]): boolean {
    const nowMs = this.#options.nowMs();
    const isDue = nowMs - this.#nameCheckedAtMs >= NAME_CHECK_MS || records.some(({ kind }) => kind !== 'entry');
    if (isDue) this.#nameCheckedAtMs = nowMs;
    return isDue;
  }

  #encodeFirstWrite(records: readonly LogRecord[]): EncodedWrite {
    const { directory, owner, shared } = this.#options;
    const firstWrite = this.#nextWrite;
    const { nextIndex, hardState, voters } = this.#places;
    const header = { owner, firstWrite, nextIndex, hardState, voters, isShared: shared !== undefined };
    const payload = encodeWrite({ storageId: this.storageId, header, records }, this.#payloadMemory);
    return { payload, place: { at: 0, seed: 0, segment: segmentPath(directory, firstWrite), length: payload.length } };
  }

  /** Writes `records` as the first write of a new segment. */
  async #beginSegment(records: readonly LogRecord[]): Promise<EncodedWrite> {
    const firstWrite = this.#nextWrite;
    const { payload, place } = this.#encodeFirstWrite(records);
    const path = place.segment;
    this.#creating = this.#files.create(path, payload);
    let file: BatchFile;
    try {
      file = await this.#creating;
    } finally {
      this.#creating = undefined;
    }
    this.#diskBytes += file.length;
    this.#segments.push({ path, firstWrite, bytes: file.length });
    this.#onDurable(file, records, place);
    this.#written.record(place, payload);
    return { payload, place };
  }

  /** Without room for a copy, the last write is repeated in a short segment, which the next start can copy. */
  async #canResume(records: readonly LogRecord[], place: WritePlace): Promise<boolean> {
    if (isExpendable(records, place)) return true;
    return !(await this.#files.lacksRoomFor(this.#segments.at(-1)?.bytes ?? 0));
  }

  /** Makes the last write durable and continues its segment. A new segment for each start would let a crash loop fill the disk. */
  async #resumeSegment(records: readonly LogRecord[], place: WritePlace): Promise<void> {
    const { fs, directory } = this.#options;
    const file = await BatchFile.resume({
      fs,
      path: place.segment,
      temporaryFile: join(directory, 'segment.tmp'),
      directory: this.#directory,
      lastAt: place.at,
      isLastExpendable: isExpendable(records, place),
    });
    this.#onDurable(file, records, place);
  }

  #onDurable(file: BatchFile, records: readonly LogRecord[], place: WritePlace): void {
    this.#file = file;
    this.#endAt = endOf({ place });
    if (this.volume !== undefined) this.volume.writtenBytes += this.#endAt - place.at;
    this.#places.apply(records, place);
    this.#nextWrite += 1;
    this.#isSealed = records.length === 0;
  }

  /** Begins a new segment, since compaction never removes the last one, and a corrupt one would block the next start. */
  async #abandonSegment(): Promise<void> {
    // A failed write would close the replica, which has the only intact state on this machine in memory.
    if (await this.#files.lacksRoomFor(2 * SHORT_SHARE * this.#options.segmentBytes)) return;
    if (this.#onAbandoned !== undefined || this.#isClosing) return;
    const abandoned = new Promise<void>((resolve) => (this.#onAbandoned = resolve));
    this.#commits.force();
    await Promise.race([abandoned, this.#commits.settled()]);
  }

  /** Reads ranges of one segment at once. Resolves with undefined if entries were dropped in the meantime. */
  async #readRanges(ranges: readonly EntryRange[]): Promise<readonly LogEntry[] | undefined> {
    const [first, last] = [ranges[0], ranges.at(-1)];
    if (first === undefined || last === undefined) return [];
    const { segment, at: position } = first.place;
    try {
      const bytes = await this.#options.fs.readAt(segment, { position, length: endOf(last) - position });
      const [oldest = [], ...later] = ranges.map((range) => {
        const { at, seed } = range.place;
        const batch = readBatch(bytes, { at: at - position, seed });
        if (batch === undefined)
          throw corruptSegment(segment, { at, expected: 'the write that was there', found: 'another' });
        return entriesIn(decodeWrite(batch.payload).records, range);
      });
      // `flatMap` would copy the entries one by one.
      return oldest.concat(...later);
    } catch (error) {
      // The file of a compacted segment may be gone, or have been recycled as a later segment.
      if (segment === this.#leaving || !this.#segments.some(({ path }) => path === segment)) return undefined;
      if (isCorruption(error) && segment === this.#segments.at(-1)?.path) await this.#abandonSegment();
      throw logFailure('LOG_READ_FAILED', `log segment ${segment} could not be read`, error);
    }
  }
}

/** The first write of a segment was durable before the file got its name, and is never overwritten. */
function isExpendable(records: readonly LogRecord[], place: WritePlace): boolean {
  return records.length === 0 || place.at === 0;
}

/** Measures the space that no segment and no complete snapshot takes. Rejects with the system error. */
async function measureUnused({
  fs,
  directory,
  segmentBytes,
}: SegmentDirectory): Promise<Pick<DiskReading, 'freeBytes' | 'spareBytes'>> {
  let freeBytes = (await fs.freeBytes?.(directory)) ?? Infinity;
  const names = await fs.readdir(directory);
  for (const name of names.filter((each) => /^(segment|snapshot)\b.*\.tmp$/.test(each))) {
    freeBytes += Number((await unlessMissing(fs.stat(join(directory, name), { bigint: true })))?.size ?? 0);
  }
  return { freeBytes, spareBytes: segmentBytes * names.filter((name) => name.endsWith('.spare')).length };
}

/** The maximum size of one read, unless a single write is larger. */
const READ_BYTES = 4 * 1_048_576;

/** Groups ranges that one read can cover. Each small write has its own block, so reading them one by one is slow. */
function groupRanges(ranges: readonly EntryRange[]): readonly (readonly EntryRange[])[] {
  const groups: EntryRange[][] = [];
  for (const range of ranges) {
    const group = groups.at(-1);
    const first = group?.[0]?.place;
    if (first?.segment === range.place.segment && endOf(range) - first.at <= READ_BYTES) group?.push(range);
    else groups.push([range]);
  }
  return groups;
}

/** Returns the offset after the last block of a range. */
function endOf({ place }: Pick<EntryRange, 'place'>): number {
  return place.at + blocksOf(place.length) * BATCH_BLOCK_BYTES;
}

/** Returns the state of a log that does not exist yet. Its first write is an empty one. */
function newLog({ owner, shared }: SegmentDirectory, storageId: number): StoredSegments {
  const hardState = { term: 0, votedFor: undefined };
  return {
    owner,
    storageId,
    isShared: shared !== undefined,
    segments: [],
    places: new EntryPlaces({ hardState, voters: undefined, nextIndex: 1 }),
    lastWrite: { number: 0, records: [] },
  };
}

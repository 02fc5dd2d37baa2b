import { join } from 'node:path';
import { causeText, GraftError } from '../../base/errors.js';
import { diagnose, diagnosisOf } from '../../base/remedies.js';
import type { LogOutline } from '../../core/replication/durable-log.js';
import type { LogEntry, LogIndex, LogRecord } from '../../core/replication/log.js';
import type { SegmentFileSystem } from '../files/file-system.js';
import { readIfThere } from '../files/file-system.js';
import { MARKER_NAME, markedIndex } from '../shared/durable-marker.js';
import { BATCH_BLOCK_BYTES, blocksOf, type Corruption, HEADER_BYTES, readBatches } from '../wal/batch-file.js';
import { EntryPlaces, indexAfter, type WritePlace } from './entry-places.js';
import type { LogOwner } from './log-storage.js';
import { decodeWrite, type LogWrite, type SegmentHeader } from './records.js';

const NAME = /^\d{16}\.log$/;
export const SNAPSHOT_NAME = /^\d{16}\.snapshot$/;

/** A file of the log. */
export interface Segment {
  readonly path: string;
  /** The number of its first write, which is its name. */
  readonly firstWrite: number;
  readonly bytes: number;
}

/** The path of the segment that begins with write number `firstWrite`. */
export function segmentPath(directory: string, firstWrite: number): string {
  return join(directory, `${String(firstWrite).padStart(16, '0')}.log`);
}

/** The content of a log's directory. */
export interface StoredSegments {
  readonly owner: LogOwner;
  readonly storageId: number;
  /** True for the shared log of a host. */
  readonly isShared: boolean;
  readonly segments: readonly Segment[];
  /** The log before its last write. */
  readonly places: EntryPlaces;
  /** The last write, which may be readable without being durable (docs/internals/replication.md, rule 18). */
  readonly lastWrite: {
    readonly number: number;
    readonly records: readonly LogRecord[];
    /** The write as it was found; undefined in a new log. */
    readonly read?: PlacedWrite;
  };
}

/** Follows the entries of a host's shared log, which keeps its own index of them. */
export interface EntryObserver {
  /**
   * Called once for each entry, in order: while the log is read, and then before each write is reported as durable. The
   * payload is valid only during the call. `position` is its offset in the segment.
   */
  placed(entry: LogEntry, segment: string, position: number): void;
  /** Called when the log has been read, before anything is written. Throws to refuse the log. */
  replayed(nextIndex: LogIndex): void;
}

/** Tells the observer about the entries of a write. They must have been decoded from `payload`, and be views of it. */
export function announce(
  observer: EntryObserver,
  { records, payload, place }: Pick<PlacedWrite, 'records' | 'payload' | 'place'>,
): void {
  const start = place.at + HEADER_BYTES - payload.byteOffset;
  for (const record of records) {
    if (record.kind === 'entry') observer.placed(record, place.segment, start + record.payload.byteOffset);
  }
}

export interface LogDirectory {
  readonly fs: SegmentFileSystem;
  readonly directory: string;
  readonly owner: LogOwner;
  /** Present if this is the shared log of a host. Neither kind of log can be opened as the other. */
  readonly shared?: EntryObserver | undefined;
  /** Called for each corrupt file that the log does not need. */
  readonly skipped?: ((error: GraftError) => void) | undefined;
}

/** A {@link LogDirectory} whose owner need not be known. */
export type AnyLogDirectory = Omit<LogDirectory, 'owner'> & Partial<LogDirectory>;

/**
 * Reads all segments. Returns undefined if there are none. A corrupt segment is skipped, with all before it, if the newest
 * snapshot covers their entries. They stay in `segments`, so the next compaction removes them.
 * @throws GraftError `LOG_CORRUPT`, `LOG_OWNED_BY_OTHER_ID`, or the system's error.
 */
export async function readSegments(options: AnyLogDirectory): Promise<StoredSegments | undefined> {
  const { fs, directory, owner, shared } = options;
  const listing = [...(await fs.readdir(directory))].sort();
  const names = listing.filter((name) => NAME.test(name));
  const snapshotIndex = numberInName(listing.findLast((name) => SNAPSHOT_NAME.test(name)) ?? '0');
  const segments: Segment[] = [];
  const corrupt: GraftError[] = [];
  let log: SegmentReplay | undefined;
  let storageId: number | undefined;
  for (const [at, name] of names.entries()) {
    const path = join(directory, name);
    const next = names[at + 1];
    const bytes = (await readIfThere(fs, path)) ?? new Uint8Array();
    const segment = { path, firstWrite: numberInName(name), bytes: bytes.length };
    segments.push(segment);
    try {
      const writes = readWrites(bytes, { ...segment, end: next === undefined ? undefined : numberInName(next) });
      storageId ??= writes[0].storageId;
      log ??= new SegmentReplay(writes[0], path, shared, storageId);
      if (owner !== undefined) checkKind(writes[0], options);
      if (owner !== undefined) checkOwner(writes[0], owner, path);
      log.read(writes, segment);
    } catch (error) {
      if (!isCorruption(error) || snapshotIndex === 0 || next === undefined) throw error;
      corrupt.push(error);
      log = undefined;
    }
  }
  const stored = log?.end(segments);
  // The snapshot's last entry has to remain. Only its term shows whether the later entries continue that snapshot.
  if (stored && corrupt.length > 0 && outlineOf(stored).firstIndex > snapshotIndex) throw corrupt.at(-1);
  if (shared === undefined && stored?.isShared !== true) checkEnd(stored, directory, listing);
  for (const error of corrupt) options.skipped?.(error);
  return stored;
}

/** False for an intact file that another release or another node has written. */
export function isCorruption(error: unknown): error is GraftError {
  return error instanceof GraftError && error.code === 'LOG_CORRUPT' && diagnosisOf(error).remedy === 'replaceData';
}

/** A log that has lost its end is valid by itself. Only the files beside it show that there was more. */
function checkEnd(stored: StoredSegments | undefined, directory: string, listing: readonly string[]): void {
  if (stored === undefined) {
    const witness = listing.find((name) => SNAPSHOT_NAME.test(name) || MARKER_NAME.test(name));
    if (witness === undefined) return;
    const text = `directory ${directory} has ${witness}, but all log segments are missing. Nothing was changed`;
    throw diagnose('LOG_CORRUPT', { text, remedy: 'replaceData' });
  }
  const [last, marked] = [stored.lastWrite.number, markedIndex(listing, stored.storageId)];
  if (last >= marked) return;
  const text =
    `the log in ${directory} ends with write ${last}, but write ${marked} was durable: its last segment is missing, ` +
    'or is an older copy. Nothing was changed';
  const note =
    'if no better copy exists, accept the loss: move the file *.durable out of the directory, and force a new cluster';
  throw diagnose('LOG_CORRUPT', { text, remedy: 'replaceData', note });
}

/** Describes the log with its last write. Call it before that write is applied to `places`. */
export function outlineOf({
  storageId,
  places,
  lastWrite,
}: StoredSegments): LogOutline & { readonly firstIndex: LogIndex } {
  const { records } = lastWrite;
  return {
    storageId,
    hardState: records.findLast((record) => record.kind === 'hardState') ?? places.hardState,
    voters: records.findLast((record) => record.kind === 'voters') ?? places.voters,
    firstIndex: records.findLast((record) => record.kind === 'restart')?.next ?? places.firstIndex,
    nextIndex: indexAfter(records, places.nextIndex) ?? places.nextIndex,
  };
}

export function numberInName(name: string): number {
  return Number(name.slice(0, 16));
}

interface SegmentExtent {
  readonly path: string;
  readonly firstWrite: number;
  /** The number of the write with which the next segment begins; undefined for the last segment. */
  readonly end: number | undefined;
}

interface PlacedWrite extends LogWrite {
  readonly place: WritePlace;
  readonly payload: Uint8Array;
}

/**
 * Reads a segment's writes up to the first write of the next segment. Anything after that was torn by a crash, or is
 * repeated in the next segment.
 */
function readWrites(
  file: Uint8Array,
  { path, firstWrite, end }: SegmentExtent,
): readonly [PlacedWrite, ...PlacedWrite[]] {
  const { batches, corruption } = readBatches(file);
  const count = end === undefined ? batches.length : end - firstWrite;
  const [first, ...others] = batches.slice(0, count).map(({ at, seed, payload }) => {
    const place = { at, seed, segment: path, length: payload.length };
    return { ...decode(payload, { path, at }), place, payload };
  });
  if (first === undefined || batches.length < count) {
    const last = batches.at(-1);
    const at = last === undefined ? 0 : last.at + blocksOf(last.payload.length) * BATCH_BLOCK_BYTES;
    throw corruptSegment(path, corruption ?? { at, expected: `write ${firstWrite + batches.length}`, found: 'none' });
  }
  if (end === undefined && corruption !== undefined) throw corruptSegment(path, corruption);
  return [first, ...others];
}

function decode(payload: Uint8Array, { path, at }: { readonly path: string; readonly at: number }): LogWrite {
  try {
    return decodeWrite(payload);
  } catch (cause) {
    // The checksum was correct, so another version has written it.
    const text = `log segment ${path} cannot be read by this version, from byte ${at} on: ${causeText(cause)}`;
    throw new GraftError('LOG_CORRUPT', `${text}. Start the version that wrote it`, { cause });
  }
}

function checkKind({ header }: LogWrite, { directory, shared }: AnyLogDirectory): void {
  if (header === undefined || (header.isShared === true) === (shared !== undefined)) return;
  throw otherKindError(directory, header.owner, header.isShared === true);
}

/** Creates the error for a host's directory that is taken for a replica's, or the reverse. */
export function otherKindError(directory: string, { id, cluster }: LogOwner, isShared: boolean): GraftError {
  const owner = `${id} of cluster ${cluster}`;
  const text = isShared
    ? `holds the groups of the ReplicaHost ${owner}, not the log of a single replica: open it with ReplicaHost`
    : `holds the log of the single replica ${owner}, not the groups of a ReplicaHost: open it with Replica`;
  return new GraftError('LOG_OWNED_BY_OTHER_ID', `directory ${directory} ${text}, or give another directory`);
}

function checkOwner({ header }: LogWrite, owner: LogOwner, path: string): void {
  if (header === undefined || (header.owner.cluster === owner.cluster && header.owner.id === owner.id)) return;
  const { cluster, id } = header.owner;
  throw new GraftError(
    'LOG_OWNED_BY_OTHER_ID',
    `log segment ${path} belongs to node ${id} of cluster ${cluster}, and not to ${owner.id} of ${owner.cluster}: ` +
      'give every node a directory of its own',
  );
}

/** Replays a log's writes, segment by segment. */
class SegmentReplay {
  readonly #owner: LogOwner;
  readonly #storageId: number;
  readonly #isShared: boolean;
  readonly #observer: EntryObserver | undefined;
  readonly #places: EntryPlaces;
  #nextWrite: number;
  /** The last write that was read. It is not in `places` yet. */
  #last: PlacedWrite;

  constructor(first: PlacedWrite, path: string, observer: EntryObserver | undefined, storageId: number) {
    const header = headerOf(first, path);
    this.#isShared = header.isShared === true;
    this.#observer = this.#isShared ? observer : undefined;
    this.#owner = header.owner;
    this.#storageId = storageId;
    this.#places = new EntryPlaces(header);
    this.#nextWrite = header.firstWrite;
    this.#last = { ...first, records: [] };
  }

  read(writes: readonly [PlacedWrite, ...PlacedWrite[]], segment: Segment): void {
    const { path, firstWrite } = segment;
    const header = headerOf(writes[0], path);
    if (header.firstWrite !== firstWrite) {
      const found = `write ${header.firstWrite}`;
      throw corruptSegment(path, { at: 0, expected: `write ${firstWrite}, as the name says`, found });
    }
    for (const write of writes) {
      this.#applyLast();
      this.#last = write;
      this.#check(write);
      this.#nextWrite += 1;
    }
  }

  end(segments: readonly Segment[]): StoredSegments {
    return {
      owner: this.#owner,
      storageId: this.#storageId,
      isShared: this.#isShared,
      segments,
      places: this.#places,
      lastWrite: { number: this.#nextWrite - 1, records: this.#last.records, read: this.#last },
    };
  }

  #applyLast(): void {
    this.#places.apply(this.#last.records, this.#last.place);
    if (this.#observer !== undefined) announce(this.#observer, this.#last);
  }

  #check({ storageId, header, records, place }: PlacedWrite): void {
    const { nextIndex, hardState } = this.#places;
    const fail = (expected: string, found: string) => corruptSegment(place.segment, { at: place.at, expected, found });
    if (storageId !== this.#storageId) throw fail(`storage id ${this.#storageId}`, `${storageId}`);
    if (header !== undefined && header.nextIndex !== nextIndex) throw fail(`entry ${nextIndex}`, `${header.nextIndex}`);
    if (header !== undefined && header.hardState.term !== hardState.term) {
      throw fail(`term ${hardState.term}`, `${header.hardState.term}`);
    }
    if (indexAfter(records, nextIndex) === undefined) throw fail(`entry ${nextIndex} next`, 'another one');
  }
}

function headerOf({ header, place }: PlacedWrite, path: string): SegmentHeader {
  if (header !== undefined) return header;
  throw corruptSegment(path, { at: place.at, expected: 'the header of a segment', found: 'none' });
}

/** Creates the error for a corrupt segment, with instructions for recovery. */
export function corruptSegment(path: string, { at, expected, found }: Corruption): GraftError {
  const text = `log segment ${path} is damaged at byte ${at}: expected ${expected}, found ${found}. Nothing was changed`;
  return diagnose('LOG_CORRUPT', { text, remedy: 'replaceData' });
}

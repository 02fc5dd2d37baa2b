import { causeText, GraftError } from '../../base/errors.ts';
import { diagnose } from '../../base/remedies.ts';
import {
  BATCH_BLOCK_BYTES,
  blocksOf,
  type Corruption,
  HEADER_BYTES,
  readBatches,
} from '../../storage/wal/batch-file.ts';
import type { LogRecord } from '../core/replication/log.ts';
import { EntryPlaces, indexAfter, type WritePlace } from './entry-places.ts';
import type { EntryObserver, Segment } from './log-directory.ts';
import type { LogOwner } from './log-storage.ts';
import { decodeWrite, type LogWrite, type SegmentHeader } from './records.ts';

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
export function readWrites(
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

/** Replays a log's writes, segment by segment. */
export class SegmentReplay {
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

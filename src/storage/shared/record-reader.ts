import { crc32 } from 'node:zlib';
import type { LogEntry } from '../../core/replication/log.js';
import { type LogFileHandle, logFailure, type SegmentFileSystem } from '../files/file-system.js';
import { entriesIn } from '../segments/entry-places.js';
import { corruptSegment } from '../segments/segments.js';
import type { PlacedEntries } from './copy.js';
import { decodeChange } from './records.js';
import type { AddressedSegment, SharedIndex } from './shared-index.js';

/** Reading this many bytes of other groups is cheaper than another trip through the thread pool. */
const MAX_GAP_BYTES = 32 * 1024;
/** The maximum size of one read, unless a single record is larger. */
const MAX_SPAN_BYTES = 1_048_576;
/** Bounds the buffers and descriptors of all groups together, and the reads that a write can queue behind. */
const MAX_READS = 16;

/** Records of one segment that one read covers. */
interface Span {
  readonly segment: AddressedSegment;
  readonly places: PlacedEntries[];
  readonly start: number;
  end: number;
}

interface OpenSegment {
  readonly handle: Promise<LogFileHandle>;
  users: number;
}

/** Reads entries at their exact offsets, so that no group decodes the records of the others in the same batch. */
export class RecordReader {
  readonly #fs: SegmentFileSystem;
  readonly #index: SharedIndex;
  /** The segments that a read is using or waiting for. */
  readonly #open = new Map<AddressedSegment, OpenSegment>();
  readonly #calls = new Set<Promise<unknown>>();
  readonly #waiting: (() => void)[] = [];
  #reads = 0;

  constructor(fs: SegmentFileSystem, index: SharedIndex) {
    this.#fs = fs;
    this.#index = index;
  }

  /** @throws GraftError `LOG_CORRUPT`, `LOG_READ_FAILED`. */
  async read(places: readonly PlacedEntries[]): Promise<readonly LogEntry[]> {
    const call = this.#readSpans(this.#spansOf(places));
    this.#calls.add(call);
    try {
      return await call;
    } finally {
      this.#calls.delete(call);
    }
  }

  /** Resolves when the calls of {@link read} so far have ended. */
  async settled(): Promise<void> {
    await Promise.allSettled([...this.#calls]);
  }

  #spansOf(places: readonly PlacedEntries[]): readonly Span[] {
    const spans: Span[] = [];
    for (const place of places) {
      const [span, start, end] = [spans.at(-1), place.address, place.address + place.length];
      const isNear = span !== undefined && start >= span.end && start - span.end <= MAX_GAP_BYTES;
      if (isNear && end <= span.segment.end && end - span.start <= MAX_SPAN_BYTES) {
        span.places.push(place);
        span.end = end;
      } else spans.push({ segment: this.#index.segmentAt(start), places: [place], start, end });
    }
    return spans;
  }

  async #readSpans(spans: readonly Span[]): Promise<readonly LogEntry[]> {
    const entries: LogEntry[] = [];
    for (let at = 0; at < spans.length; at += MAX_READS) {
      const some = spans.slice(at, at + MAX_READS);
      for (const result of await Promise.allSettled(some.map((span) => this.#readSpan(span)))) {
        if (result.status === 'rejected') throw result.reason;
        for (const entry of result.value) entries.push(entry);
      }
    }
    return entries;
  }

  async #readSpan(span: Span): Promise<readonly LogEntry[]> {
    const { segment, start, end } = span;
    if (this.#reads < MAX_READS) this.#reads += 1;
    else await new Promise<void>((resolve) => this.#waiting.push(resolve));
    const file = this.#open.get(segment) ?? { handle: this.#fs.open(segment.path, 'r'), users: 0 };
    this.#open.set(segment, file);
    file.users += 1;
    try {
      return entriesOf(
        span,
        await (await file.handle).readAt({ position: start - segment.start, length: end - start }),
      );
    } catch (error) {
      throw logFailure('LOG_READ_FAILED', `log segment ${segment.path} could not be read`, error);
    } finally {
      file.users -= 1;
      if (file.users === 0) {
        this.#open.delete(segment);
        await file.handle.then((handle) => handle.close()).catch(() => undefined);
      }
      const next = this.#waiting.shift();
      if (next === undefined) this.#reads -= 1;
      else next();
    }
  }
}

function entriesOf({ segment, places, start }: Span, bytes: Uint8Array): readonly LogEntry[] {
  const hasGaps = places.reduce((sum, { length }) => sum + length, 0) < bytes.length / 2;
  return places.flatMap((place) => {
    const record = bytes.subarray(place.address - start, place.address - start + place.length);
    if (crc32(record) !== place.checksum) {
      const at = place.address - segment.start;
      throw corruptSegment(segment.path, { at, expected: 'the record that was there', found: 'another' });
    }
    // An entry that is a view of the whole span would keep the bytes of other groups in memory.
    return entriesIn(decodeChange(hasGaps ? new Uint8Array(record) : record).records, place);
  });
}

import { crc32 } from 'node:zlib';
import type { LogEntry } from '../../replica/core/replication/log.ts';
import { entriesIn } from '../../replica/storage/entry-places.ts';
import { corruptSegment } from '../../replica/storage/segment-replay.ts';
import { logFailure, type SegmentFileSystem } from '../../storage/files/file-system.ts';
import type { PlacedEntries } from './copy.ts';
import { decodeChange } from './records.ts';
import type { AddressedSegment, SharedIndex } from './shared-index.ts';

/** Reading this many unwanted bytes is cheaper than another trip through the thread pool. */
const MAX_GAP_BYTES = 32 * 1024;
/** The maximum size of one read, unless a single record is larger. */
const MAX_SPAN_BYTES = 1_048_576;
/** Bounds the buffers and descriptors of all groups together, and leaves a thread of Node's pool to the writes. */
const MAX_WORKERS = 3;

/** A call of `read`. */
interface Call {
  /** The entries of each place, as far as they have been read. */
  readonly found: (readonly LogEntry[])[];
  missing: number;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

/** A record that a call is waiting for. */
interface Request {
  readonly place: PlacedEntries;
  readonly call: Call;
  readonly slot: number;
}

/** Records of one segment that one read covers. */
interface Span {
  readonly requests: Request[];
  readonly start: number;
  end: number;
}

/**
 * Reads entries at their exact offsets, so that no group decodes the records of the others. The requests of all groups are
 * merged by segment: after a restart, thousands of them ask for small records that lie side by side.
 */
export class RecordReader {
  readonly #fs: SegmentFileSystem;
  readonly #index: SharedIndex;
  /** In the order in which the segments were first asked for. */
  readonly #waiting = new Map<AddressedSegment, Request[]>();
  readonly #calls = new Set<Promise<void>>();
  #workers = 0;

  constructor(fs: SegmentFileSystem, index: SharedIndex) {
    this.#fs = fs;
    this.#index = index;
  }

  /** @throws GraftError `LOG_CORRUPT`, `LOG_READ_FAILED`. */
  async read(places: readonly PlacedEntries[]): Promise<readonly LogEntry[]> {
    if (places.length === 0) return [];
    const found: (readonly LogEntry[])[] = places.map(() => []);
    const done = new Promise<void>((resolve, reject) => {
      const call = { found, missing: places.length, resolve, reject };
      for (const [slot, place] of places.entries()) this.#enqueue({ place, call, slot });
    });
    this.#calls.add(done);
    while (this.#workers < MAX_WORKERS && this.#waiting.size > 0) void this.#work();
    await done.finally(() => this.#calls.delete(done));
    return found.flat();
  }

  /**
   * Reads a segment that is no longer written to, for {@link entriesAt}.
   * @throws GraftError `LOG_READ_FAILED`.
   */
  async load({ path, start, end }: AddressedSegment): Promise<Uint8Array> {
    return await this.#fs.readAt(path, { position: 0, length: end - start }).catch((error: unknown) => {
      throw unreadable(path, error);
    });
  }

  /** Resolves when the calls of {@link read} so far have ended. */
  async settled(): Promise<void> {
    await Promise.allSettled([...this.#calls]);
  }

  #enqueue(request: Request): void {
    const segment = this.#index.segmentAt(request.place.address);
    const requests = this.#waiting.get(segment);
    if (requests === undefined) this.#waiting.set(segment, [request]);
    else requests.push(request);
  }

  async #work(): Promise<void> {
    this.#workers += 1;
    for (const [segment, requests] of this.#waiting) {
      this.#waiting.delete(segment);
      await this.#serve(segment, requests).catch((error: unknown) => {
        for (const { call } of requests) call.reject(unreadable(segment.path, error));
      });
    }
    this.#workers -= 1;
  }

  async #serve(segment: AddressedSegment, requests: Request[]): Promise<void> {
    const file = await this.#fs.open(segment.path, 'r');
    try {
      for (const { start, end, requests: some } of spansOf(requests)) {
        const bytes = await file.readAt({ position: start - segment.start, length: end - start });
        for (const request of some) answer(request, { segment, start, bytes });
      }
    } finally {
      await file.close().catch(() => undefined);
    }
  }
}

function unreadable(path: string, error: unknown): Error {
  return logFailure('LOG_READ_FAILED', `log segment ${path} could not be read`, error);
}

function spansOf(requests: Request[]): readonly Span[] {
  const spans: Span[] = [];
  for (const request of requests.sort((one, other) => one.place.address - other.place.address)) {
    const { address: start, length } = request.place;
    const span = spans.at(-1);
    if (span !== undefined && start - span.end <= MAX_GAP_BYTES && start + length - span.start <= MAX_SPAN_BYTES) {
      span.requests.push(request);
      span.end = start + length;
    } else spans.push({ requests: [request], start, end: start + length });
  }
  return spans;
}

/** A damaged record fails only the call that wants it. */
function answer({ place, call, slot }: Request, loaded: LoadedBytes): void {
  try {
    call.found[slot] = entriesAt(place, loaded);
    call.missing -= 1;
    if (call.missing === 0) call.resolve();
  } catch (error) {
    call.reject(error);
  }
}

/** Bytes of a segment that begin at the address `start`. */
export interface LoadedBytes {
  readonly segment: AddressedSegment;
  readonly start: number;
  readonly bytes: Uint8Array;
}

/**
 * Verifies and decodes the entries of one record.
 * @throws GraftError `LOG_CORRUPT`.
 */
export function entriesAt(place: PlacedEntries, { segment, start, bytes }: LoadedBytes): readonly LogEntry[] {
  const record = bytes.subarray(place.address - start, place.address - start + place.length);
  if (crc32(record) !== place.checksum) {
    const at = place.address - segment.start;
    throw corruptSegment(segment.path, { at, expected: 'the record that was there', found: 'another' });
  }
  // An entry that is a view of the whole span would keep the bytes of other groups in memory.
  return entriesIn(decodeChange(record.length < bytes.length / 2 ? Buffer.from(record) : record).records, place);
}

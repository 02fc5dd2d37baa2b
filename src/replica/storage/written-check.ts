import { type SegmentFileSystem, unlessMissing } from '../../storage/files/file-system.ts';
import { HEADER_BYTES } from '../../storage/wal/batch-file.ts';
import type { WritePlace } from './entry-places.ts';

/** Covers the storage id and the start of the first record. */
const SAMPLE_BYTES = 48;
const INTERVAL_MS = 1_000;

interface Sample {
  readonly place: WritePlace;
  readonly bytes: Uint8Array;
}

/**
 * Reads recent writes back by their path, to find out whether the directory still holds this log. The name check of an
 * append misses a segment that `cp` has overwritten in place. It also does not cover the creation and removal of files,
 * which would succeed in an emptied directory, or in that of another node.
 */
export class WrittenCheck {
  readonly #fs: SegmentFileSystem;
  /** The first write to the last segment since the previous periodic check. Later ones may have gone into an older copy. */
  #first: Sample | undefined;
  #last: Sample | undefined;
  #dueAtMs: number;

  constructor(fs: SegmentFileSystem, nowMs: number) {
    this.#fs = fs;
    this.#dueAtMs = nowMs + INTERVAL_MS;
  }

  record(place: WritePlace, payload: Uint8Array): void {
    this.#last = { place, bytes: new Uint8Array(payload.subarray(0, SAMPLE_BYTES)) };
    if (this.#first?.place.segment !== place.segment) this.#first = this.#last;
  }

  /** Calls {@link verify} once a second. Returns undefined otherwise, so that a write need not wait. */
  verifyIfDue(nowMs: number): Promise<void> | undefined {
    if (nowMs < this.#dueAtMs) return undefined;
    this.#dueAtMs = nowMs + INTERVAL_MS;
    return this.verify().then(() => {
      this.#first = undefined;
    });
  }

  /** Rejects if a write is missing, or with the system error. */
  async verify(): Promise<void> {
    for (const sample of new Set([this.#first, this.#last])) {
      if (sample === undefined) continue;
      const { place, bytes } = sample;
      const range = { position: place.at + HEADER_BYTES, length: bytes.length };
      const found = await unlessMissing(this.#fs.readAt(place.segment, range));
      // Here `Buffer.compare` can abort Node.js 26, with "Lazy deopt after a fast API call with return value is unsupported".
      if (found === undefined || bytes.some((byte, at) => byte !== found[at])) {
        throw new Error(`${place.segment} was removed, truncated or replaced`);
      }
    }
  }
}

import { GraftError } from '../../base/errors.ts';
import type { JsonObject } from '../../base/json.ts';
import { describe } from '../../base/names.ts';
import { TimeLimit } from '../../runtime/timeouts.ts';

/** A stream that is not read for this long has lost its client. */
export const STREAM_IDLE_MS = 30_000;
/** How many consecutive parts a client may request at once. The replica keeps as many, in case a response is lost. */
export const STREAM_WINDOW_PARTS = 8;

interface ReplyStreamOptions {
  /** Is aborted when the stream ends. */
  readonly abort: AbortController;
  readonly expired: () => void;
  /** Encodes the line of JSON that precedes a part. */
  readonly encodeHeader: (fields: JsonObject) => Uint8Array;
}

/** The replica's end of a long reply. It cuts a source into parts, which client/stream-download.ts requests. */
export class ReplyStream {
  readonly #source: AsyncIterator<Uint8Array>;
  readonly #options: ReplyStreamOptions;
  /** The responses with the most recent parts, by number. */
  readonly #parts = new Map<number, Promise<Uint8Array>>();
  #idle: TimeLimit;
  #rest: Uint8Array = new Uint8Array(0);
  #nextNumber = 0;
  #lastOffset: number | undefined;
  /** The length of all parts that are complete. */
  #bytes = 0;

  constructor(source: AsyncIterable<Uint8Array>, options: ReplyStreamOptions) {
    this.#source = source[Symbol.asyncIterator]();
    this.#options = options;
    this.#idle = new TimeLimit(STREAM_IDLE_MS, options.expired);
  }

  /** Resolves with a response. Requests can overtake each other, so this also cuts the parts before the requested one. */
  read({ part, offset }: JsonObject, maxBytes: number): Promise<Uint8Array> {
    this.#idle.end();
    this.#idle = new TimeLimit(STREAM_IDLE_MS, this.#options.expired);
    const number = part ?? this.#numberAt(offset);
    if (typeof number === 'number' && Number.isInteger(number) && number < this.#nextNumber + STREAM_WINDOW_PARTS) {
      while (this.#nextNumber <= number) this.#addPart(maxBytes);
      const found = this.#parts.get(number);
      if (found !== undefined) return found;
    }
    const range = `${this.#nextNumber - this.#parts.size} to ${this.#nextNumber + STREAM_WINDOW_PARTS - 1}`;
    throw new GraftError('INVALID_OPTION', `part is ${describe(part)}: give an integer from ${range}`);
  }

  end(): void {
    this.#idle.end();
    this.#options.abort.abort(new GraftError('NO_ANSWER', 'the stream was closed'));
    // Nobody is left to tell if the source fails while it closes.
    this.#source.return?.().catch(() => undefined);
  }

  /** A client that reads one part at a time, as for every backup over NATS, identifies it by its offset. */
  #numberAt(offset: unknown): number {
    if (offset !== undefined && offset === this.#lastOffset) return this.#nextNumber - 1;
    if (offset !== this.#bytes) {
      throw new GraftError('INVALID_OPTION', `offset is ${describe(offset)}: read a stream in order, from 0`);
    }
    this.#lastOffset = this.#bytes;
    return this.#nextNumber;
  }

  #addPart(maxBytes: number): void {
    const number = this.#nextNumber++;
    // A failure propagates to all later parts. A generator that has thrown would otherwise look complete.
    const part = Promise.resolve(this.#parts.get(number - 1)).then(() => this.#cut(maxBytes));
    this.#parts.set(number, part);
    this.#parts.delete(number - STREAM_WINDOW_PARTS);
  }

  async #cut(maxBytes: number): Promise<Uint8Array> {
    const { abort, encodeHeader } = this.#options;
    const header = encodeHeader({ isDone: false });
    const response = Buffer.allocUnsafe(header.length + maxBytes);
    response.set(header);
    let length = 0;
    while (length < maxBytes) {
      if (this.#rest.length === 0) {
        const { done, value } = await this.#source.next();
        // A source that was closed also reports that it is done.
        abort.signal.throwIfAborted();
        if (done) break;
        this.#rest = value;
      }
      const taken = this.#rest.subarray(0, maxBytes - length);
      response.set(taken, header.length + length);
      length += taken.length;
      this.#rest = this.#rest.subarray(taken.length);
    }
    this.#bytes += length;
    return length === 0 ? encodeHeader({ isDone: true }) : response.subarray(0, header.length + length);
  }
}

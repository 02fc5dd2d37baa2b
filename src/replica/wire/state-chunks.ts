// The state in a snapshot is a sequence of chunks, each after its length. The first is a `StateHeader`, and the others come
// from the state machine. On disk and on the network, that sequence is cut into pieces at any byte.
import { GraftError } from '../../base/errors.ts';
import type { SeatList } from '../core/membership/seats.ts';
import { decodeStateHeader, type StateHeader } from './codec.ts';

const LENGTH_BYTES = 4;
/** Small arrays are allocated faster with zeros. */
const MIN_UNZEROED_BYTES = 4_096;

/** Returns the bytes that precede a chunk. */
export function lengthPrefixOf(chunk: Uint8Array): Uint8Array {
  const bytes = Buffer.allocUnsafe(LENGTH_BYTES);
  bytes.writeUInt32BE(chunk.length);
  return bytes;
}

/** Bytes that are added and taken in pieces of different lengths. What is added must not change afterwards. */
export class ByteQueue {
  readonly #pieces: Uint8Array[] = [];
  #length = 0;

  get length(): number {
    return this.#length;
  }

  push(piece: Uint8Array): void {
    if (piece.length > 0) this.#pieces.push(piece);
    this.#length += piece.length;
  }

  /** Removes the first `maxBytes`, or all if there are fewer, and returns them in a buffer of their own. */
  take(maxBytes: number): Uint8Array {
    return joinViews(this.takeViews(maxBytes));
  }

  /** Like {@link take}, without copying. */
  takeViews(maxBytes: number): Uint8Array[] {
    let room = Math.min(maxBytes, this.#length);
    this.#length -= room;
    let whole = 0;
    for (const piece of this.#pieces) {
      if (piece.length > room) break;
      room -= piece.length;
      whole += 1;
    }
    const views = this.#pieces.splice(0, whole);
    const split = this.#pieces[0];
    if (split !== undefined && room > 0) {
      views.push(split.subarray(0, room));
      this.#pieces[0] = split.subarray(room);
    }
    return views;
  }
}

/** Copies views into a buffer of their own. */
export function joinViews(views: readonly Uint8Array[]): Uint8Array {
  const length = views.reduce((sum, view) => sum + view.length, 0);
  const bytes =
    length < MIN_UNZEROED_BYTES ? new Uint8Array(length) : new Uint8Array(Buffer.allocUnsafeSlow(length).buffer);
  return copyViews(views, bytes);
}

/** Copies views to the start of `bytes`, and returns that. */
export function copyViews(views: readonly Uint8Array[], bytes: Uint8Array): Uint8Array {
  let filled = 0;
  for (const view of views) {
    bytes.set(view, filled);
    filled += view.length;
  }
  return bytes;
}

/** Finds the chunks in the pieces of a state. */
export class ChunkSplitter {
  readonly #queue = new ByteQueue();
  /** The length of the next chunk, once its prefix has been read. */
  #length: number | undefined;
  #total = 0;

  push(piece: Uint8Array): void {
    this.#queue.push(piece);
    this.#total += piece.length;
  }

  /** Returns the next chunk in a buffer of its own; undefined until all of it has been pushed. */
  next(): Uint8Array | undefined {
    const queue = this.#queue;
    if (this.#length === undefined && queue.length < LENGTH_BYTES) return undefined;
    this.#length ??= queue.take(LENGTH_BYTES).reduce((value, byte) => value * 256 + byte, 0);
    if (queue.length < this.#length) return undefined;
    const chunk = queue.take(this.#length);
    this.#length = undefined;
    return chunk;
  }

  /** @throws GraftError `MALFORMED_MESSAGE` if the last chunk is incomplete. */
  end(): void {
    if (this.#length === undefined && this.#queue.length === 0) return;
    throw new GraftError('MALFORMED_MESSAGE', `malformed state: it is cut at byte ${this.#total}`);
  }
}

/**
 * Returns the latest configuration in the entries that a snapshot covers, if there is one. Reads only the first chunk.
 * @throws GraftError `MALFORMED_MESSAGE`.
 */
export async function votersIn(pieces: AsyncIterable<Uint8Array>): Promise<SeatList | undefined> {
  return (await headerIn(pieces))?.voters;
}

/** Reads the first chunk of a state; undefined if the state is empty. @throws GraftError `MALFORMED_MESSAGE`. */
export async function headerIn(pieces: AsyncIterable<Uint8Array>): Promise<StateHeader | undefined> {
  const splitter = new ChunkSplitter();
  const header = await firstChunkOf(pieces, splitter);
  if (header !== undefined) return decodeStateHeader(header);
  splitter.end();
  return undefined;
}

/** Reads no more than it needs. Undefined if the pieces end before the chunk does. */
export async function firstChunkOf(
  pieces: AsyncIterable<Uint8Array>,
  splitter: ChunkSplitter,
): Promise<Uint8Array | undefined> {
  for await (const piece of pieces) {
    splitter.push(piece);
    const chunk = splitter.next();
    if (chunk !== undefined) return chunk;
  }
  return undefined;
}

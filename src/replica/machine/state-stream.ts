import { GraftError } from '../../base/errors.ts';
import type { Clock } from '../../runtime/clock.ts';
import { nextTurn } from '../../runtime/timeouts.ts';
import { StateDigest } from '../storage/snapshot-format.ts';
import { ByteQueue, ChunkSplitter, joinViews, lengthPrefixOf } from '../wire/state-chunks.ts';

// Converts between the chunks of a state machine and the pieces that disk and network carry. Encoding and restoring a large
// state takes seconds, so the event loop gets turns in between (docs/internals/replication.md, rule 28, snapshots).

type TurnClock = Pick<Clock, 'nowMs' | 'afterPendingInput'>;

/** How long chunks are processed before the event loop gets a turn. */
const TURN_MS = 5;
/** Bounds the list of pieces that one step copies. A state machine may yield millions of tiny chunks. */
const MAX_GATHERED_CHUNKS = 4_096;
/** More views than this are cheaper to join than to handle one by one. */
const MAX_VIEWS = 16;

class Turns {
  readonly #clock: TurnClock;
  #endsAtMs: number;

  constructor(clock: TurnClock) {
    this.#clock = clock;
    this.#endsAtMs = clock.nowMs() + TURN_MS;
  }

  get isOver(): boolean {
    return this.#clock.nowMs() >= this.#endsAtMs;
  }

  async next(): Promise<void> {
    await nextTurn(this.#clock);
    this.#endsAtMs = this.#clock.nowMs() + TURN_MS;
  }
}

/** Frames chunks, which are encoded lazily, and yields them in pieces of up to `pieceBytes`. */
export function encodeState(
  clock: TurnClock,
  chunks: Iterable<Uint8Array>,
  pieceBytes: number,
): AsyncGenerator<Uint8Array> {
  return frameChunks(clock, chunks, pieceBytes, 0);
}

/** Like {@link encodeState}, but yields views of large chunks instead of copies, so some pieces are only a few bytes. */
export function encodeStateViews(
  clock: TurnClock,
  chunks: Iterable<Uint8Array>,
  pieceBytes: number,
): AsyncGenerator<Uint8Array> {
  return frameChunks(clock, chunks, pieceBytes, MAX_VIEWS);
}

async function* frameChunks(
  clock: TurnClock,
  chunks: Iterable<Uint8Array>,
  pieceBytes: number,
  maxViews: number,
): AsyncGenerator<Uint8Array> {
  const turns = new Turns(clock);
  const queue = new ByteQueue();
  let gathered = 0;
  for (const chunk of chunks) {
    queue.push(lengthPrefixOf(chunk));
    queue.push(chunk);
    gathered += 1;
    while (queue.length >= pieceBytes || gathered >= MAX_GATHERED_CHUNKS) {
      gathered = 0;
      const views = queue.takeViews(pieceBytes);
      for (const piece of views.length > maxViews ? [joinViews(views)] : views) yield piece;
      if (turns.isOver) await turns.next();
    }
    if (turns.isOver) await turns.next();
  }
  if (queue.length > 0) yield queue.take(pieceBytes);
}

/** Like {@link encodeState}, for chunks that are read asynchronously. */
export async function* encodeAsyncState(
  clock: TurnClock,
  chunks: AsyncIterable<Uint8Array>,
  pieceBytes: number,
): AsyncGenerator<Uint8Array> {
  const turns = new Turns(clock);
  const queue = new ByteQueue();
  for await (const chunk of chunks) {
    queue.push(lengthPrefixOf(chunk));
    queue.push(chunk);
    do {
      if (queue.length >= pieceBytes) yield queue.take(pieceBytes);
      // A synchronous database driver resolves every promise at once, which would starve the heartbeats.
      if (turns.isOver) await turns.next();
    } while (queue.length >= pieceBytes);
  }
  if (queue.length > 0) yield queue.take(pieceBytes);
}

/** Passes on the second encoding of a state. @throws GraftError `STATE_MACHINE_FAILED` if it differs from the first. */
export async function* checkRepeated(
  pieces: AsyncIterable<Uint8Array>,
  first: StateDigest,
  consequence: string,
): AsyncGenerator<Uint8Array> {
  const second = new StateDigest();
  for await (const piece of pieces) {
    second.add(piece);
    if (second.bytes > first.bytes) break;
    // The last piece would complete a file that looks whole.
    if (second.bytes === first.bytes && second.checksum !== first.checksum) break;
    yield piece;
  }
  if (second.bytes === first.bytes && second.checksum === first.checksum) return;
  const text = 'the result of snapshot() gave other bytes in a second iteration';
  throw new GraftError('STATE_MACHINE_FAILED', `${text}, so ${consequence}`);
}

/**
 * Reverses {@link encodeState}. The time that the consumer spends on a chunk counts toward the turn.
 * @throws GraftError `MALFORMED_MESSAGE` if the last chunk is incomplete.
 */
export async function* decodeState(clock: TurnClock, pieces: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const turns = new Turns(clock);
  const splitter = new ChunkSplitter();
  for await (const piece of pieces) {
    splitter.push(piece);
    for (let chunk = splitter.next(); chunk !== undefined; chunk = splitter.next()) {
      yield chunk;
      if (turns.isOver) await turns.next();
    }
  }
  splitter.end();
}

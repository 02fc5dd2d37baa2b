import { GraftError } from '../../../base/errors.ts';
import type { LogPosition } from '../../core/replication/log.ts';
import type { SnapshotPlace, SnapshotReader } from '../../storage/log-storage.ts';
import { StateDigest } from '../../storage/snapshot-format.ts';
import type { Capture } from '../machine-snapshots.ts';
import { checkRepeated } from '../state-stream.ts';
import { type DatabaseView, UNREPEATABLE_ADVICE } from './database-view.ts';

/** The state of a persistent machine after an entry: the header in `chunks`, and the rest in `view`. */
export interface CapturedDatabase extends LogPosition {
  readonly chunks: Capture;
  readonly view: DatabaseView;
}

export interface LiveSource {
  sentBytes: number;
  capture(): Promise<CapturedDatabase>;
}

/**
 * A snapshot that is sent to a follower straight from the database. A leader keeps probing a follower that is down, and must
 * not scan its database each time, so the position and the length are estimates until {@link measure} has resolved.
 */
export class LiveSnapshot implements SnapshotReader {
  term: number;
  index: number;
  bytes: number;
  readonly #source: LiveSource;
  readonly #digest = new StateDigest();
  #captured: CapturedDatabase | undefined;
  #isClosed = false;

  constructor(source: LiveSource, newest: SnapshotPlace) {
    this.#source = source;
    this.term = newest.term;
    this.index = newest.index;
    this.bytes = Math.max(newest.bytes, source.sentBytes);
  }

  /** Captures the state, and reads it once, since every part names the total length. */
  async measure(): Promise<void> {
    const source = this.#source;
    this.#captured = await source.capture();
    const { term, index, chunks, view } = this.#captured;
    if (this.#isClosed) return await view.close();
    for await (const piece of view.encode(chunks)) {
      this.#digest.add(piece);
      source.sentBytes = Math.max(source.sentBytes, this.#digest.bytes);
    }
    [this.term, this.index, this.bytes] = [term, index, this.#digest.bytes];
    source.sentBytes = this.bytes;
  }

  read(): AsyncIterable<Uint8Array> {
    if (this.#captured === undefined) throw new GraftError('INTERNAL', 'a snapshot is read before it is captured');
    const { chunks, view } = this.#captured;
    return checkRepeated(view.encode(chunks), this.#digest, `it was not sent: ${UNREPEATABLE_ADVICE}`);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#captured?.view.close();
  }
}

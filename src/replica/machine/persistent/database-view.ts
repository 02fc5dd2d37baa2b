import { types } from 'node:util';
import { causeText, GraftError } from '../../../base/errors.ts';
import type { Clock, Timer } from '../../../runtime/clock.ts';
import { onAbort } from '../../../runtime/timeouts.ts';
import { describeRefused } from '../../state-machine.ts';
import { encodeAsyncState } from '../state-stream.ts';
import type { PersistentSnapshot } from './persistent-state-machine.ts';

const PIECE_BYTES = 256 * 1_024;
/** An open read transaction keeps a database from reusing space, so a backup that nobody reads is ended. */
const IDLE_MS = 60_000;

export const UNREPEATABLE_ADVICE = 'read() must not see later transactions, and must keep its order';

/** An open snapshot of a persistent state machine. It serializes the calls of the user's object, so it can be closed at any time. */
export class DatabaseView {
  readonly #clock: Clock;
  readonly #snapshot: PersistentSnapshot;
  readonly #onClosed: (error: GraftError | undefined) => void;
  readonly #aborts = new AbortController();
  #iteration: AsyncGenerator<Uint8Array> | undefined;
  /** Resolves when all earlier iterations have ended. */
  #ended: Promise<unknown> = Promise.resolve();
  #closed: { readonly reason: unknown; readonly done: Promise<void> } | undefined;
  #idleTimer: Timer | undefined;
  #wasRead = false;
  /** Whether the reader is waiting for the database. */
  #isReading = false;

  /** @throws GraftError `STATE_MACHINE_FAILED`. */
  constructor(clock: Clock, capture: () => PersistentSnapshot, onClosed: (error: GraftError | undefined) => void) {
    this.#clock = clock;
    this.#onClosed = onClosed;
    try {
      const snapshot = capture();
      if (typeof snapshot?.read !== 'function' || typeof snapshot.close !== 'function') {
        throw new TypeError(`it returned ${describeRefused(snapshot)}: return { read, close }, without await`);
      }
      this.#snapshot = snapshot;
    } catch (cause) {
      throw snapshotFailure('snapshot()', cause);
    }
  }

  /**
   * Yields the pieces of a whole state, and ends any earlier iteration.
   * @throws GraftError `STATE_MACHINE_FAILED`; the reason given to {@link close}.
   */
  async *encode(header: Iterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    this.#isReading = true;
    try {
      for await (const piece of encodeAsyncState(this.#clock, this.#chunksAfter(header), PIECE_BYTES)) {
        [this.#isReading, this.#wasRead] = [false, true];
        yield piece;
        this.#isReading = true;
      }
    } finally {
      this.#isReading = false;
    }
  }

  closeOnAbort(signal: AbortSignal): void {
    const close = (): void => void this.close(signal.reason);
    if (signal.aborted) close();
    if (this.#closed !== undefined) return;
    const stopListening = onAbort(signal, close);
    onAbort(this.#aborts.signal, stopListening);
  }

  closeWhenIdle(): void {
    if (this.#closed !== undefined) return;
    this.#wasRead = false;
    this.#idleTimer = this.#clock.setTimer(IDLE_MS, () => {
      if (this.#wasRead || this.#isReading) this.closeWhenIdle();
      else void this.close(snapshotEnded(`it was not read for ${IDLE_MS} ms`));
    });
  }

  /** Idempotent, and never rejects. */
  close(reason: unknown = snapshotEnded('it has been read already')): Promise<void> {
    this.#idleTimer?.cancel();
    this.#closed ??= {
      reason,
      done: this.#replaceIteration(undefined)
        .then(() => this.#snapshot.close())
        .then(
          () => this.#onClosed(undefined),
          (cause) => this.#onClosed(snapshotFailure('snapshot().close()', cause)),
        ),
    };
    this.#aborts.abort(reason);
    return this.#closed.done;
  }

  async *#chunksAfter(header: Iterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    if (this.#closed !== undefined) throw this.#closed.reason;
    const iteration = this.#read();
    await this.#replaceIteration(iteration);
    yield* header;
    yield* iteration;
    this.assertComplete(iteration);
  }

  /** An iteration that was ended from outside looks complete, and would give a truncated state a valid checksum. */
  protected assertComplete(iteration: AsyncGenerator<Uint8Array>): void {
    if (this.#iteration !== iteration) throw this.#closed?.reason ?? snapshotEnded('it is being read a second time');
  }

  /** An async generator queues `return()` behind a pending `next()`, so the user's code is never interrupted. */
  #replaceIteration(next: AsyncGenerator<Uint8Array> | undefined): Promise<unknown> {
    this.#ended = Promise.allSettled([this.#ended, this.#iteration?.return(undefined)]).then(() => undefined);
    this.#iteration = next;
    return this.#ended;
  }

  async *#read(): AsyncGenerator<Uint8Array> {
    try {
      for await (const chunk of this.#snapshot.read(this.#aborts.signal)) {
        if (!types.isUint8Array(chunk))
          throw new TypeError(`it gave ${describeRefused(chunk)} as a chunk: give a Uint8Array`);
        // The machine may fill the same buffer again.
        yield new Uint8Array(chunk);
      }
    } catch (cause) {
      throw this.#closed?.reason ?? snapshotFailure('snapshot().read()', cause);
    }
  }
}

export function snapshotEnded(why: string): GraftError {
  return new GraftError('BUSY', `the snapshot of the database has been closed, because ${why}: take another one`);
}

function snapshotFailure(call: string, cause: unknown): GraftError {
  const text = `${call} of the state machine failed: ${causeText(cause)}`;
  return new GraftError('STATE_MACHINE_FAILED', `${text}. Backups and new members need it`, { cause });
}

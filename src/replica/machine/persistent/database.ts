import { causeText, GraftError } from '../../../base/errors.ts';
import type { Clock } from '../../../runtime/clock.ts';
import type { Bookmark } from '../../core/replication/resume-rules.ts';
import { describeRefused, type Entry, isThenable } from '../../state-machine.ts';
import { decodeBookmark, encodeBookmark } from '../../wire/persistent-formats.ts';
import { DatabaseView, snapshotEnded } from './database-view.ts';
import type { PersistentStateMachine } from './persistent-state-machine.ts';

export interface DatabaseDeps {
  readonly clock: Clock;
  readonly report: (error: GraftError) => void;
  /** Closes the replica. */
  readonly onFailure: (error: unknown) => void;
}

const RESTART_ADVICE = 'Fix the cause and restart: the replica continues after the last stored command';
const APPLY_ADVICE = `If every replica throws this for the command, accept it in isRejection(). ${RESTART_ADVICE}`;

/** Calls a persistent state machine in the order that its interface promises. After a failure it only closes it. */
export class Database {
  readonly #machine: PersistentStateMachine<unknown, unknown>;
  readonly #deps: DatabaseDeps;
  readonly #views = new Set<DatabaseView>();
  /** The last of the queued calls of `open`, `sync` and `restore`. Never rejects. */
  #lastCall: Promise<unknown> = Promise.resolve();
  #isOpen = false;
  /** Set after a failure, and once the database is closing. */
  #unusable: { readonly reason: unknown } | undefined;

  constructor(machine: PersistentStateMachine<unknown, unknown>, deps: DatabaseDeps) {
    this.#machine = machine;
    this.#deps = deps;
  }

  get openViews(): number {
    return this.#views.size;
  }

  assertUsable(): void {
    if (this.#unusable !== undefined) throw this.#unusable.reason;
  }

  /** @throws GraftError `STATE_MACHINE_FAILED`. */
  open(logId: string): Promise<Bookmark | undefined> {
    return this.#enqueue('open', async () => {
      const stored: unknown = await this.#machine.open(logId);
      this.#isOpen = true;
      const bookmark = typeof stored === 'string' ? decodeBookmark(stored) : undefined;
      if (stored === undefined || bookmark !== undefined) return bookmark;
      const text = `it returned ${describeRefused(stored)}, which is not an intact bookmark of this release`;
      throw new TypeError(`${text}. Return the stored string unchanged, or undefined for an empty database`);
    });
  }

  /** @throws the error of `applyBatch`, even if the machine has swallowed it; GraftError `STATE_MACHINE_FAILED`. */
  transaction(applyBatch: () => Bookmark): void {
    this.assertUsable();
    let calls = 0;
    const once = (): string => {
      this.assertUsable();
      // A retry after a rollback would continue with the next commands, and lose those of the first attempt.
      if (++calls > 1) throw this.#fail('transaction', new TypeError('it has called applyBatch twice'));
      try {
        const bookmark = encodeBookmark(applyBatch());
        this.assertUsable();
        return bookmark;
      } catch (reason) {
        this.#unusable ??= { reason };
        throw reason;
      }
    };
    try {
      const returned: unknown = this.#machine.transaction(once);
      if (isThenable(returned)) throw new TypeError(`it returned ${describeRefused(returned)}, and must not be async`);
      if (calls === 0) throw new TypeError('it has not called applyBatch');
    } catch (cause) {
      throw this.#fail('transaction', cause);
    }
    this.assertUsable();
  }

  /** Call it with an error of `apply`. @throws GraftError `STATE_MACHINE_FAILED` unless every replica has that outcome. */
  assertRejection(error: unknown): void {
    try {
      if (this.#machine.isRejection?.(error) === true) return;
    } catch (cause) {
      throw this.#fail('isRejection', cause);
    }
    // With this code the machine has stopped on purpose, and accepting the error would lose the command.
    const isDeliberate = error instanceof GraftError && error.code === 'STATE_MACHINE_FAILED';
    throw this.#fail('apply', error, isDeliberate ? RESTART_ADVICE : APPLY_ADVICE);
  }

  /** A database may have rolled back by itself after a failed read, so the transaction must not continue. */
  stateChecksum(): number {
    this.assertUsable();
    try {
      return this.#machine.stateChecksum?.() ?? 0;
    } catch (cause) {
      throw this.#fail('stateChecksum', cause);
    }
  }

  /** A failure is final, since a repeated fsync can succeed although the data is lost. */
  async sync(): Promise<void> {
    try {
      await this.#enqueue('sync', () => this.#machine.sync());
    } catch (error) {
      if (!(error instanceof GraftError && error.code === 'NODE_CLOSED')) this.#deps.onFailure(error);
      throw error;
    }
  }

  /** The caller closes the view. @throws GraftError `STATE_MACHINE_FAILED`. */
  snapshot(): DatabaseView {
    this.assertUsable();
    const onClosed = (error: GraftError | undefined): void => {
      this.#views.delete(view);
      if (error !== undefined) this.#deps.report(error);
    };
    const view = new DatabaseView(this.#deps.clock, () => this.#machine.snapshot(), onClosed);
    this.#views.add(view);
    return view;
  }

  /** @throws GraftError `STATE_MACHINE_FAILED`; the error of `chunks`. */
  restore(chunks: AsyncIterable<Uint8Array>, bookmark: Bookmark, entry: Entry): Promise<void> {
    return this.#enqueue('restore', async () => {
      await this.#closeViews(snapshotEnded('the state is being replaced by that of the leader'));
      const returned: unknown = this.#machine.restore(this.#whileUsable(chunks), encodeBookmark(bookmark), entry);
      if (!isThenable(returned)) throw new TypeError(`it returned ${describeRefused(returned)}, and must be async`);
      await returned;
      this.assertUsable();
    });
  }

  /** Interrupts a restore at its next chunk. Never rejects. */
  async close(): Promise<void> {
    const reason = new GraftError('NODE_CLOSED', 'the replica has closed its database');
    this.#unusable = { reason };
    await Promise.all([this.#lastCall, this.#closeViews(reason)]);
    if (!this.#isOpen) return;
    this.#isOpen = false;
    try {
      await this.#machine.close();
    } catch (cause) {
      this.#deps.report(machineFailure('close', cause, 'The replica has closed anyway'));
    }
  }

  async *#whileUsable(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    try {
      for await (const chunk of chunks) {
        this.assertUsable();
        yield chunk;
      }
    } catch (reason) {
      this.#unusable ??= { reason };
      throw reason;
    }
  }

  #closeViews(reason: GraftError): Promise<unknown> {
    return Promise.all([...this.#views].map((view) => view.close(reason)));
  }

  #enqueue<Result>(method: string, call: () => Result | Promise<Result>): Promise<Result> {
    const done = this.#lastCall
      .then(() => {
        this.assertUsable();
        return call();
      })
      .catch((cause: unknown) => Promise.reject(this.#fail(method, cause)));
    this.#lastCall = done.catch(() => undefined);
    return done;
  }

  /** Returns the first failure, which explains the later ones. */
  #fail(method: string, cause: unknown, advice = RESTART_ADVICE): unknown {
    this.#unusable ??= { reason: machineFailure(method, cause, advice) };
    return this.#unusable.reason;
  }
}

function machineFailure(method: string, cause: unknown, advice: string): GraftError {
  const text = `${method}() of the state machine failed: ${causeText(cause)}. ${advice}`;
  return new GraftError('STATE_MACHINE_FAILED', text, { cause });
}

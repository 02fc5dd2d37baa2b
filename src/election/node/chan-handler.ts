import { GraftError } from '../../base/errors.ts';
import { describe } from '../../base/names.ts';
import type { StateChange } from '../../base/node-events.ts';
import { checkValue, integerIn } from '../../base/options.ts';
import { AsyncQueue } from '../../runtime/async-queue.ts';
import { checkWaiting, onAbort, type Waiting } from '../../runtime/timeouts.ts';
import { warn } from '../../runtime/warnings.ts';
import type { Handler } from './handler.ts';
import { checkHooks, REPORT_HOOKS, VOTE_HOOKS } from './handler.ts';
import { isObjectLiteral, misspells, NODE_STARTED } from './hook-names.ts';

/** A change of state as a reader of {@link ChanHandler.stateChanges} receives it. */
export interface ObservedChange extends StateChange {
  /**
   * The number of earlier changes that were merged into this one because the reader was slow. Usually 0. If it is not,
   * `from` is the state before the first of them.
   */
  readonly missed: number;
}

/** Options of a {@link ChanHandler}. */
export interface ChanHandlerOptions extends Pick<Handler, 'currentState' | 'grantVote'> {
  /** How many state changes, and how many errors, are buffered for each reader. 1 to 65536. Default 64. */
  readonly capacity?: number;
}

/**
 * A handler with async iterators of state changes and of errors, for any number of readers.
 *
 * A slow reader never blocks the node, and its buffer is bounded: when it is full, the two oldest changes are merged.
 * The newest is always kept, so no reader is left with a stale state. A new reader starts with the latest change. All
 * iterators end when the node has closed; a reader that leaves its loop early ends its own.
 *
 * After its node has closed, the handler can be given to another one. Create the new iterators once that has started.
 */
export class ChanHandler implements Handler {
  readonly #capacity: number;
  readonly #changeReaders = new Set<AsyncQueue<ObservedChange>>();
  readonly #errorReaders = new Set<AsyncQueue<GraftError>>();
  #latest: ObservedChange | undefined;
  /** Whether the newest reader of changes came after `CLOSED`. It may have been meant for the next node. */
  #isLastReaderLate = false;

  /** @throws GraftError `INVALID_OPTION` */
  constructor(options?: ChanHandlerOptions);
  constructor(options: ChanHandlerOptions = {}, channel?: unknown) {
    if (typeof options !== 'object' || options === null) {
      throw new GraftError(
        'INVALID_OPTION',
        `the options are ${describe(options)}: give { capacity, ... }, or nothing`,
      );
    }
    checkHooks(options, 'options', VOTE_HOOKS);
    // A subclass may have its own use for further options and arguments.
    if (new.target === ChanHandler) refuseUnusedInput(options, channel);
    const { capacity = 64 } = options;
    this.#capacity = checkValue('capacity', capacity, integerIn(1, 65_536));
    for (const hook of VOTE_HOOKS) {
      if (!options[hook] || !this[hook]) continue;
      const text = `the option ${hook} would hide the method ${hook}() of this ChanHandler: remove one of them`;
      throw new GraftError('INVALID_OPTION', text);
    }
    // The hooks are bound because `options` may be an application object, whose methods use `this`.
    if (options.currentState) this.currentState = options.currentState.bind(options);
    if (options.grantVote) this.grantVote = options.grantVote.bind(options);
  }

  // These two must not be fields, which would be set to `undefined` on each instance and hide a subclass's methods.
  /** See {@link Handler.currentState}. Pass it as an option, or define it in a subclass. */
  currentState?(): Uint8Array | undefined;
  /** See {@link Handler.grantVote}. Pass it as an option, or define it in a subclass. */
  grantVote?(position: Uint8Array): boolean;

  /** @internal */
  [NODE_STARTED](): void {
    if (this.#latest?.to === 'CLOSED') this.#latest = undefined;
  }

  /** Called by the node. */
  stateChange(change: StateChange): void {
    this.#latest = { ...change, missed: 0 };
    for (const reader of this.#changeReaders) reader.push(this.#latest);
    if (change.to === 'LEADER' && this.#isLastReaderLate) {
      this.#isLastReaderLate = false;
      warn({
        message:
          'a node leads, but the reader of its ChanHandler has ended with the previous node: call stateChanges() ' +
          'after start() has resolved, or give each node a new handler',
      });
    }
    if (change.to !== 'CLOSED') return;
    for (const reader of this.#changeReaders) reader.end();
    for (const reader of this.#errorReaders) reader.end();
  }

  /**
   * Called by the node.
   * @returns whether there is a reader of errors. If not, the error becomes a process warning.
   */
  asyncError(error: GraftError): boolean {
    for (const reader of this.#errorReaders) reader.push(error);
    return this.#errorReaders.size > 0;
  }

  /**
   * Reads state changes from now on, beginning with the latest one if there was one. Ends after the change to `CLOSED`.
   * The iterator throws the reason of `signal` when that aborts.
   */
  stateChanges(waiting: Waiting = {}): AsyncIterableIterator<ObservedChange> {
    const reader = this.#addReader(this.#changeReaders, checkWaiting('stateChanges', waiting), (older, newer) => ({
      ...newer,
      from: older.from,
      missed: older.missed + newer.missed + 1,
    }));
    if (this.#latest !== undefined) reader.push(this.#latest);
    this.#isLastReaderLate = this.#latest?.to === 'CLOSED';
    if (this.#isLastReaderLate) reader.end();
    return reader;
  }

  /**
   * Reads errors from now on. If the reader is slow, the oldest errors are dropped. Ends when the node has closed.
   * While nobody reads, errors become warnings of the process. The iterator throws the reason of `signal` when that aborts.
   */
  errors(waiting: Waiting = {}): AsyncIterableIterator<GraftError> {
    const reader = this.#addReader(this.#errorReaders, checkWaiting('errors', waiting), (_older, newer) => newer);
    if (this.#latest?.to === 'CLOSED') reader.end();
    return reader;
  }

  #addReader<T>(
    readers: Set<AsyncQueue<T>>,
    signal: AbortSignal | undefined,
    merge: (older: T, newer: T) => T,
  ): AsyncQueue<T> {
    const onEnd = (): void => {
      readers.delete(reader);
      stopListening();
    };
    const reader = new AsyncQueue<T>({ capacity: this.#capacity, overflow: { merge }, onEnd });
    const stopListening = onAbort(signal, () => reader.fail(signal?.reason));
    readers.add(reader);
    if (signal?.aborted) reader.fail(signal.reason);
    return reader;
  }
}

function refuseUnusedInput(options: Handler, channel: unknown): void {
  if (channel !== undefined || Array.isArray(options)) throw notUsed('takes no channels');
  for (const hook of REPORT_HOOKS) if (options[hook]) throw notUsed(`does not call options.${hook}`);
  if (!isObjectLiteral(options)) return;
  // A hook can reach other members of the options through `this`.
  const hasHook = VOTE_HOOKS.some((hook) => options[hook]);
  for (const [name, value] of Object.entries(options)) {
    if (!value || name === 'capacity') continue;
    if (REPORT_HOOKS.some((hook) => misspells(name, hook))) throw notUsed(`does not call options.${name}`);
    if (hasHook && !misspells(name, 'capacity')) continue;
    throw new GraftError(
      'INVALID_OPTION',
      `${name} is not an option: the options are capacity, ${VOTE_HOOKS.join(', ')}`,
    );
  }
}

function notUsed(problem: string): GraftError {
  const advice = 'read its stateChanges() and errors(), or give the node { stateChange, asyncError } as its handler';
  return new GraftError('INVALID_OPTION', `ChanHandler ${problem}: ${advice}`);
}

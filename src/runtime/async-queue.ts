import { GraftError } from '../base/errors.js';

/** Options of a {@link NewestQueue}. */
interface NewestQueueOptions<T> {
  /** The most entries that wait. */
  readonly capacity: number;
  /** Makes one entry out of the two oldest. Called when there are too many. */
  readonly merge: (older: T, newer: T) => T;
  /** Called when the reader leaves its loop. */
  readonly onReturn: () => void;
}

/**
 * A bounded queue, read by one async iterator. When it is full, its two oldest entries are merged. The newest is always
 * kept.
 */
export class NewestQueue<T> implements AsyncIterableIterator<T> {
  readonly #options: NewestQueueOptions<T>;
  readonly #entries: T[] = [];
  readonly #readers: ((result: IteratorResult<T>) => void)[] = [];
  #ended = false;

  constructor(options: NewestQueueOptions<T>) {
    this.#options = options;
  }

  push(entry: T): void {
    if (this.#ended) return;
    const reader = this.#readers.shift();
    if (reader !== undefined) {
      reader({ done: false, value: entry });
      return;
    }
    this.#entries.push(entry);
    if (this.#entries.length <= this.#options.capacity) return;
    const [oldest, next] = this.#entries;
    if (oldest === undefined || next === undefined) return;
    this.#entries.splice(0, 2, this.#options.merge(oldest, next));
  }

  /** Ends the queue. Entries that wait can still be read. */
  end(): void {
    this.#ended = true;
    for (const reader of this.#readers.splice(0)) reader({ done: true, value: undefined });
  }

  next(): Promise<IteratorResult<T>> {
    const entry = this.#entries.shift();
    if (entry !== undefined) return Promise.resolve({ done: false, value: entry });
    if (this.#ended) return Promise.resolve({ done: true, value: undefined });
    return new Promise((resolve) => {
      this.#readers.push(resolve);
    });
  }

  return(): Promise<IteratorResult<T>> {
    this.#entries.length = 0;
    this.end();
    this.#options.onReturn();
    return Promise.resolve({ done: true, value: undefined });
  }

  [Symbol.asyncIterator](): this {
    return this;
  }
}

/** The most changes that wait for one reader. */
const MOST_WAITING = 10_000;

/** Changes on their way to one reader, who takes them as quickly as it can. */
export class ChangeFeed<Change> implements AsyncIterableIterator<Change, undefined> {
  readonly #ended: () => void;
  /** The changes that wait for a call of `next()`. */
  #changes: Change[] = [];
  /** The calls of `next()` that wait for a change, the oldest first. */
  readonly #calls: ((answer: IteratorResult<Change, undefined>) => void)[] = [];
  #end: { readonly error: GraftError | undefined } | undefined;

  /** @param ended called when the reader has stopped, or has fallen behind. */
  constructor(ended: () => void) {
    this.#ended = ended;
  }

  /** Gives the reader a change. One that has fallen too far behind gets an error in its place. */
  push(change: Change): void {
    if (this.#end !== undefined) return;
    const call = this.#calls.shift();
    if (call !== undefined) {
      call({ done: false, value: change });
      return;
    }
    if (this.#changes.length < MOST_WAITING) {
      this.#changes.push(change);
      return;
    }
    this.#changes = [];
    const text = `more than ${MOST_WAITING} changes waited to be read: read the whole state, and then the changes again`;
    this.end(new GraftError('CHANGES_MISSED', text));
  }

  /** Ends the changes after those that wait, with an error or without. */
  end(error: GraftError | undefined): void {
    this.#end ??= { error };
    this.#ended();
    // While calls wait, no changes do.
    for (const call of this.#calls.splice(0)) call({ done: true, value: undefined });
  }

  async next(): Promise<IteratorResult<Change, undefined>> {
    const change = this.#changes.shift();
    if (change !== undefined) return { done: false, value: change };
    if (this.#end?.error !== undefined) throw this.#end.error;
    if (this.#end !== undefined) return { done: true, value: undefined };
    return await new Promise((resolve) => this.#calls.push(resolve));
  }

  async return(): Promise<IteratorResult<Change, undefined>> {
    this.#changes = [];
    this.end(undefined);
    return { done: true, value: undefined };
  }

  [Symbol.asyncIterator](): this {
    return this;
  }
}

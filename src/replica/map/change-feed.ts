import { GraftError } from '../../base/errors.js';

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

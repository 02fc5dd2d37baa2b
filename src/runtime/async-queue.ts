export interface AsyncQueueOptions<T> {
  /** The maximum number of buffered values. */
  readonly capacity: number;
  /**
   * What happens when the consumer falls further behind. `merge` combines the two oldest values, so the newest is always
   * kept. `fail` drops all values and ends the iteration with its error.
   */
  readonly overflow: { readonly merge: (older: T, newer: T) => T } | { readonly fail: () => Error };
  /** Called when the queue has ended, also because the consumer left its loop. */
  readonly onEnd: () => void;
}

/** A bounded queue with one consumer, who reads it as an async iterator. The producer never waits. */
export class AsyncQueue<T> implements AsyncIterableIterator<T, undefined> {
  readonly #options: AsyncQueueOptions<T>;
  readonly #values: T[] = [];
  /** Pending calls of `next()`, oldest first. Empty while values are buffered. */
  readonly #pending: ((result: Promise<IteratorResult<T, undefined>> | IteratorResult<T, undefined>) => void)[] = [];
  #end: { readonly error: Error | undefined } | undefined;

  constructor(options: AsyncQueueOptions<T>) {
    this.#options = options;
  }

  push(value: T): void {
    if (this.#end !== undefined) return;
    const resolve = this.#pending.shift();
    if (resolve !== undefined) resolve({ done: false, value });
    else if (this.#values.push(value) > this.#options.capacity) this.#overflow();
  }

  /** Ends the iteration after the buffered values. */
  end(): void {
    this.#end ??= { error: undefined };
    this.#options.onEnd();
    for (const resolve of this.#pending.splice(0)) resolve(this.next());
  }

  /** Drops the buffered values, and ends the iteration with `error`. */
  fail(error: Error): void {
    this.#values.length = 0;
    this.#end ??= { error };
    this.end();
  }

  next(): Promise<IteratorResult<T, undefined>> {
    const value = this.#values.shift();
    if (value !== undefined) return Promise.resolve({ done: false, value });
    if (this.#end?.error !== undefined) return Promise.reject(this.#end.error);
    if (this.#end !== undefined) return Promise.resolve({ done: true, value: undefined });
    return new Promise((resolve) => this.#pending.push(resolve));
  }

  return(): Promise<IteratorResult<T, undefined>> {
    this.#values.length = 0;
    this.end();
    return Promise.resolve({ done: true, value: undefined });
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  #overflow(): void {
    const { overflow } = this.#options;
    if ('merge' in overflow) {
      this.#values.unshift(this.#values.splice(0, 2).reduce((older, newer) => overflow.merge(older, newer)));
      return;
    }
    this.fail(overflow.fail());
  }
}

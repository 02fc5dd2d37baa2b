import { untilAborted } from '../../../runtime/until-aborted.js';

export interface AttemptOptions {
  /** Milliseconds until the attempt is broken off. */
  readonly limitMs: number;
  /** Makes the error with which it is broken off then. */
  readonly expired: () => Error;
  /** Breaks it off too, with the signal's own reason. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * An operation with a time limit. The clients' promises may stay pending for as long as a server is silent, so each of
 * them is awaited through {@link settle}. Call {@link end} at the end: the timer would keep the process alive.
 */
export class Attempt {
  readonly #controller = new AbortController();
  readonly #timer: NodeJS.Timeout;
  readonly #outer: AbortSignal | undefined;
  readonly #outerAborted = () => this.breakOff(this.#outer?.reason);

  constructor({ limitMs, expired, signal }: AttemptOptions) {
    this.#timer = setTimeout(() => this.breakOff(expired()), limitMs);
    this.#outer = signal;
    signal?.addEventListener('abort', this.#outerAborted, { once: true });
    if (signal?.aborted) this.#outerAborted();
  }

  /** Aborts when the attempt is broken off, with the same reason. */
  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /** Ends the attempt early: everything that {@link settle} waits for rejects with `reason`, now and later. */
  breakOff(reason: unknown): void {
    this.#controller.abort(reason);
  }

  /** Throws the reason with which the attempt was broken off, if it was. */
  check(): void {
    this.#controller.signal.throwIfAborted();
  }

  /** Settles as `promise` does, or rejects as soon as the attempt is broken off. A later result is dropped. */
  settle<T>(promise: Promise<T>): Promise<T> {
    return untilAborted(promise, this.#controller.signal);
  }

  end(): void {
    clearTimeout(this.#timer);
    this.#outer?.removeEventListener('abort', this.#outerAborted);
  }
}

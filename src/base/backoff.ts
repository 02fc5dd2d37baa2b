export interface BackOffOptions {
  readonly firstMs: number;
  readonly maxMs: number;
  /** A run of this length counts as a success, and resets the backoff. */
  readonly resetAfterMs: number;
}

/** Exponential backoff: the delay doubles with each consecutive failure. */
export class BackOff {
  readonly options: BackOffOptions;
  #nextMs: number;

  constructor(options: BackOffOptions) {
    this.options = options;
    this.#nextMs = options.firstMs;
  }

  /** Returns the delay before the next attempt, given how long the failed run lasted. */
  next(ranMs: number): number {
    const { firstMs, maxMs, resetAfterMs } = this.options;
    if (ranMs >= resetAfterMs) this.#nextMs = firstMs;
    const waitMs = this.#nextMs;
    this.#nextMs = Math.min(maxMs, this.#nextMs * 2);
    return waitMs;
  }
}

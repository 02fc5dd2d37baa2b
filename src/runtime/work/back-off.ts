/** Pauses between tries, in milliseconds. */
export interface BackOffOptions {
  /** The first pause. Each further one is twice as long. */
  readonly firstMs: number;
  readonly longestMs: number;
  /** A run of this length was a success, and the pauses begin anew after it. */
  readonly wellMs: number;
}

/** Computes pauses that grow with each failure in a row. */
export class BackOff {
  readonly #options: BackOffOptions;
  #nextMs: number;

  constructor(options: BackOffOptions) {
    this.#options = options;
    this.#nextMs = options.firstMs;
  }

  /**
   * @param ranMs the length of the run that has failed.
   * @returns the pause before the next try, in milliseconds.
   */
  next(ranMs: number): number {
    const { firstMs, longestMs, wellMs } = this.#options;
    if (ranMs >= wellMs) this.#nextMs = firstMs;
    const waitMs = this.#nextMs;
    this.#nextMs = Math.min(longestMs, this.#nextMs * 2);
    return waitMs;
  }
}

import { GraftError } from '../../../base/errors.js';

/** Hears of an error. Must not throw. */
type Report = (error: GraftError) => void;

/**
 * Tells callers that wait for a first connection why there is none yet. Each reason is told once, however often a dial
 * fails.
 */
export class AbsentServer {
  readonly #waiting = new Set<Report>();
  #why: string | undefined;

  /**
   * Calls `report` with the present reason, and whenever the reason changes.
   * @returns a function that ends this.
   */
  tell(report: Report): () => void {
    this.#waiting.add(report);
    if (this.#why !== undefined) report(disconnected(this.#why));
    return () => this.#waiting.delete(report);
  }

  /** Takes the reason for which a round of dials found no server. Others are tried after it. */
  readonly failed = ({ message }: GraftError): void => {
    if (message === this.#why) return;
    this.#why = message;
    for (const report of this.#waiting) report(disconnected(message));
  };

  /** Forgets the reason, since a server has accepted. A delay from now on has another cause. */
  found(): void {
    this.#why = undefined;
  }

  /** Makes the error for callers that have waited for `limitMs` milliseconds. */
  expired(limitMs: number): GraftError {
    return new GraftError('DRIVER_FAILED', this.#why ?? `the NATS server did not answer within ${limitMs} ms`);
  }
}

function disconnected(why: string): GraftError {
  return new GraftError('DRIVER_DISCONNECTED', `${why}; it is tried again`);
}

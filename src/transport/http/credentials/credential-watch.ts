import { causeText, GraftError } from '../../../base/errors.js';
import { TimeLimit } from '../../../runtime/timeouts.js';
import type { Credentials } from './credentials.js';

/** Milliseconds between two readings of the files. */
const LOOK_INTERVAL_MS = 1_000;
/**
 * The number of failures in a row that is reported. A certificate and its key are replaced one after the other, so for
 * a moment they do not fit together.
 */
const FAILURES_UNTIL_REPORT = 5;

export interface CredentialWatchStart {
  readonly credentials: Credentials;
  /** Hears that the credentials have changed. */
  readonly renewed: () => void;
  /** Hears that the credentials have been unusable for some seconds. Called once, until they are usable again. */
  readonly report: (error: GraftError) => void;
}

/**
 * Takes over credentials that are replaced while a node runs. It reads the files every second instead of watching them:
 * a mounted Kubernetes secret is replaced by changing links, which is no event of the file.
 */
export class CredentialWatch {
  readonly #start: CredentialWatchStart;
  #next: TimeLimit | undefined;
  #failures = 0;
  #isOver = false;

  constructor(start: CredentialWatchStart) {
    this.#start = start;
    if (start.credentials.areInFiles) this.#wait();
  }

  end(): void {
    this.#isOver = true;
    this.#next?.end();
  }

  #wait(): void {
    if (!this.#isOver) this.#next = new TimeLimit(LOOK_INTERVAL_MS, () => void this.#look());
  }

  async #look(): Promise<void> {
    const { credentials, renewed, report } = this.#start;
    try {
      const isNew = await credentials.read();
      this.#failures = 0;
      if (isNew && !this.#isOver) renewed();
    } catch (cause) {
      this.#failures += 1;
      if (this.#failures === FAILURES_UNTIL_REPORT && !this.#isOver) report(asReport(cause));
    }
    this.#wait();
  }
}

function asReport(cause: unknown): GraftError {
  const why = causeText(cause);
  return new GraftError('DRIVER_FAILED', `${why}. What was read before stays in use`, { cause });
}

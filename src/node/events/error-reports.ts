import { GraftError, type GraftErrorCode } from '../../base/errors.js';
import type { Clock } from '../../runtime/clock.js';

/** Errors that other processes, or a short trouble of this machine, can cause thousands of times a second. */
const FLOODABLE: ReadonlySet<GraftErrorCode> = new Set([
  'MALFORMED_MESSAGE',
  'UNLISTED_VOTER',
  'PLAIN_GRAFT_PEER',
  'TERM_EXHAUSTED',
  'SECOND_LEADER',
  'DUPLICATE_ID',
  'TOO_MANY_VOTERS',
  'LOG_WRITE_FAILED',
  'EVENT_LOOP_BLOCKED',
]);
/** The least time between two reports of one source. */
const INTERVAL_MS = 1000;

interface Flood {
  /** The number of errors since the last report. */
  unreported: number;
  nextMs: number;
}

/**
 * Counts errors and passes them on. Errors that can come in floods are passed on once a second at most; the report then
 * says how many were left out.
 */
export class ErrorReports {
  readonly #clock: Clock;
  readonly #deliver: (error: GraftError) => void;
  readonly #counts = new Map<GraftErrorCode, number>();
  readonly #floods = new Map<string, Flood>();

  constructor(clock: Clock, deliver: (error: GraftError) => void) {
    this.#clock = clock;
    this.#deliver = deliver;
  }

  /** The number of errors of each code. */
  counts(): Partial<Record<GraftErrorCode, number>> {
    return Object.fromEntries(this.#counts);
  }

  /**
   * @param source limits the reports of this source to one a second, whatever the code is. Without it, one broken hook
   *   could hide the errors of another. Must be one of a few names, since each one is remembered.
   */
  report(error: GraftError, source?: string): void {
    this.#counts.set(error.code, (this.#counts.get(error.code) ?? 0) + 1);
    if (source === undefined && !FLOODABLE.has(error.code)) this.#deliver(error);
    else this.#deliverSparingly(error, source ?? error.code);
  }

  #deliverSparingly(error: GraftError, source: string): void {
    const nowMs = this.#clock.nowMs();
    const flood = this.#floods.get(source) ?? { unreported: 0, nextMs: Number.NEGATIVE_INFINITY };
    this.#floods.set(source, flood);
    if (nowMs < flood.nextMs) {
      flood.unreported += 1;
      return;
    }
    const left = flood.unreported;
    flood.unreported = 0;
    flood.nextMs = nowMs + INTERVAL_MS;
    if (left === 0) this.#deliver(error);
    else
      this.#deliver(
        new GraftError(error.code, `${error.message} (and ${left} more since the last report)`, { cause: error }),
      );
  }
}

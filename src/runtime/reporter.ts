import { GraftError, type GraftErrorCode } from '../base/errors.js';
import { errorLevel } from '../node/events/event-logger.js';
import { UserHooks } from '../node/events/user-hooks.js';
import type { Clock } from './clock.js';
import type { LogLevel, WriteLine } from './logger.js';
import { warn } from './warnings.js';

/** The options of a {@link Reporter}. */
export interface ReporterOptions {
  readonly clock: Clock;
  /** The beginning of every line in the log: `graft pool orders/m1`. */
  readonly name: string;
  /** The fields that are added to every line, for programs that filter. */
  readonly fields: object;
  readonly writeLine: WriteLine | undefined;
  /**
   * Tells the listeners of `asyncError`.
   * @returns false if there are none.
   */
  readonly emit: (error: GraftError) => boolean;
}

/** Reports errors to the user, and writes the log. */
export class Reporter {
  readonly #options: ReporterOptions;
  readonly #reports: ErrorReports;
  readonly #hooks: UserHooks;

  constructor(options: ReporterOptions) {
    this.#options = options;
    this.#reports = new ErrorReports(options.clock, (error) => this.#deliver(error));
    this.#hooks = new UserHooks({}, { report: (error, source) => this.#reports.report(error, source), warn });
  }

  /** The number of times that each error has occurred. */
  get errorCounts(): Partial<Record<GraftErrorCode, number>> {
    return this.#reports.counts();
  }

  readonly report = (error: GraftError, source?: string): void => this.#reports.report(error, source);

  /** Calls a function of the user. If it throws, that is reported as `HANDLER_FAILED`. */
  readonly guard = (what: string, call: () => unknown): void => this.#hooks.guard(what, call);

  log(level: LogLevel, text: string, fields: object = {}): void {
    const { writeLine, name, fields: always } = this.#options;
    if (writeLine !== undefined)
      this.guard('logger', () => writeLine(level, `${name}: ${text}`, { ...always, ...fields }));
  }

  #deliver(error: GraftError): void {
    const isHeard = this.#options.emit(error);
    const { code, message } = error;
    // pino, and tools that read its log, expect an error in the field `err`.
    this.log(errorLevel(code), `${code}: ${message}`, { code, err: error });
    // An error that nobody listens for becomes a warning of the process, so that none is lost.
    if (!isHeard && this.#options.writeLine === undefined) warn(error);
  }
}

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

import type { GraftError, GraftErrorCode } from '../base/errors.js';
import { ErrorReports } from '../node/events/error-reports.js';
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

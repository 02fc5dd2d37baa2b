import { causeText, GraftError, type GraftErrorCode } from '../base/errors.js';

/**
 * Makes the error that a log or a journal throws after `error`. An error of this library stays as it is. One of the
 * system gets `code`, and keeps its own words and number.
 */
export function logFailure(code: GraftErrorCode, what: string, error: unknown): GraftError {
  if (error instanceof GraftError) return error;
  const reason = causeText(error);
  return new GraftError(code, `${what}: ${reason}`, { cause: error });
}

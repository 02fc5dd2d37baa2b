import { GraftError } from '../base/errors.js';
import { describe } from '../base/names.js';
import { warn } from '../runtime/warnings.js';
import type { DurableState } from '../storage/vote-file/term-log.js';

/**
 * Checks what `open()` of a log has returned, since that may be the user's code. Without a term that can be compared, a
 * voter could vote twice in one (rule 1, term and vote).
 * @throws GraftError `LOG_READ_FAILED`.
 */
export function checkRecovered(state: DurableState): DurableState {
  if (typeof state !== 'object' || state === null) {
    const advice = 'return { term: 0, votedFor: undefined, nodeId: undefined, isNew: true } for a new log';
    throw new GraftError('LOG_READ_FAILED', `open() of the log returned ${describe(state)}: ${advice}`);
  }
  const given: unknown = state.term;
  if (Number.isSafeInteger(given) && state.term >= 0) return state;
  const error = new GraftError(
    'LOG_READ_FAILED',
    `open() of the log returned the term ${describe(given)} (${typeof given}): return a whole number from 0`,
  );
  // Database clients return 64-bit columns as strings or bigints, and nothing is lost by converting those.
  const isDigits = (typeof given === 'string' || typeof given === 'bigint') && /^\d+$/.test(`${given}`);
  if (!isDigits || !Number.isSafeInteger(Number(given))) throw error;
  warn(error);
  return { term: Number(given), votedFor: state.votedFor, nodeId: state.nodeId, isNew: state.isNew };
}

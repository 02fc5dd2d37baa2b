/**
 * Every error of this library, one `code` each. Codes are stable: match them, not the prose and not `instanceof`.
 * docs/reference/errors.md says for each what to do about it; a test holds the two lists together.
 */
export type GraftErrorCode =
  // Mistakes of the caller. Thrown by the call.
  | 'INVALID_CLUSTER'
  | 'INVALID_ID'
  | 'INVALID_OPTION'
  | 'CONTRADICTING_TIMINGS'
  | 'MISSING_DRIVER'
  | 'MISSING_LOG'
  | 'NODE_CLOSED'
  | 'POOL_CLOSED'
  | 'NOT_LEADER'
  | 'NEVER_LEADS'
  | 'NO_HEIR'
  | 'NO_SUCCESSOR'
  // Answers to questions from outside, or their absence.
  | 'STEP_DOWN_OFF'
  | 'NO_LEADER'
  | 'NO_ANSWER'
  // The log file.
  | 'LOG_CORRUPT'
  | 'LOG_LOCKED'
  | 'LOG_OWNED_BY_OTHER_ID'
  | 'LOG_TERM_TOO_LARGE'
  | 'LOG_READ_FAILED'
  | 'LOG_WRITE_FAILED'
  | 'LOG_WRITE_HANGS'
  // The replicated log.
  | 'BUSY'
  | 'OUTCOME_UNKNOWN'
  | 'COMMAND_TOO_LARGE'
  | 'COMMAND_UNREADABLE'
  | 'ENTRIES_LOST'
  | 'CHANGES_MISSED'
  // The transport.
  | 'DRIVER_IN_USE'
  | 'DRIVER_FAILED'
  | 'DRIVER_DISCONNECTED'
  | 'DRIVER_CLOSED'
  | 'MALFORMED_MESSAGE'
  // The cluster: wrongly configured peers, and states that must never occur.
  | 'DUPLICATE_ID'
  | 'TOO_MANY_VOTERS'
  | 'UNLISTED_VOTER'
  | 'SECOND_LEADER'
  | 'PLAIN_GRAFT_PEER'
  | 'TERM_EXHAUSTED'
  | 'POOL_FULL'
  | 'VOTERS_DIFFER'
  | 'VOTER_DISK_LOST'
  | 'VOTER_REPLACED'
  | 'VOTERS_SILENT'
  | 'FOREIGN_VOTER'
  | 'BUCKET_UNFIT'
  | 'BUCKET_ONE_REPLICA'
  | 'BUCKET_SILENT'
  | 'BUCKET_DIFFERS'
  | 'BUCKET_RECREATED'
  | 'TIMINGS_TOO_TIGHT'
  | 'TIMINGS_SLACK'
  // This process.
  | 'EVENT_LOOP_BLOCKED'
  // A node in a thread of its own.
  | 'CANNOT_CROSS_THREADS'
  | 'MAIN_THREAD_SILENT'
  | 'THREAD_FAILED'
  // The user's own hooks.
  | 'HANDLER_FAILED'
  | 'WORK_FAILED'
  | 'STATE_MACHINE_FAILED'
  | 'INVALID_VALUE'
  // Ours: a broken assertion. Please report it.
  | 'INTERNAL'
  // Deprecated, and never raised. Use LOG_WRITE_HANGS and INVALID_OPTION.
  | 'INPUT_OVERFLOW'
  | 'MISSING_HANDLER';

/** The one error class. `code` is stable, the message carries the offending values, `cause` is kept. */
export class GraftError extends Error {
  override readonly name = 'GraftError';
  readonly code: GraftErrorCode;

  constructor(code: GraftErrorCode, message: string, options?: { readonly cause?: unknown }) {
    super(message, options);
    this.code = code;
  }

  /**
   * Makes `instanceof` true for errors of a second copy of this library. A program has two copies when one part of it
   * imports ES modules and another requires CommonJS.
   */
  static override [Symbol.hasInstance](value: unknown): value is GraftError {
    return isError(value) && value.name === 'GraftError' && 'code' in value;
  }
}

/**
 * Tells whether foreign code has thrown an error. `instanceof Error` does not do: Jest runs tests, and this library
 * with them, in a context with an `Error` class of its own, and the errors that Node throws there are not of that
 * class.
 */
export function isError(thrown: unknown): thrown is Error {
  return typeof thrown === 'object' && thrown !== null && 'name' in thrown && 'message' in thrown;
}

/** Words a thrown value for a message. Anything can be thrown, even a value that cannot be made a text. */
export function causeText(thrown: unknown): string {
  try {
    return String(isError(thrown) ? thrown.message : thrown);
  } catch {
    return 'something that cannot be shown';
  }
}

import { GraftError } from '../../base/errors.js';

/** A log that was read and checked, as `graft log` shows it. */
export interface ShownLog {
  /** The value for `--json`. */
  readonly content: object;
  /** The table for people: a name and a text each. */
  readonly rows: readonly (readonly [name: string, text: string])[];
  /** Says what was checked and found right. */
  readonly checked: string;
}

/** Makes a function that reports a failure to read `path`. */
export function unreadable(path: string): (cause: Error) => never {
  return (cause) => {
    if (cause instanceof GraftError) throw cause;
    throw new GraftError('LOG_READ_FAILED', `log ${path} cannot be read: ${cause.message}`, { cause });
  };
}

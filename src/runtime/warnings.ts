import type { GraftError } from '../base/errors.js';
import type { OnIgnored } from '../base/options.js';
import { printable } from '../base/printable.js';

/** Emits `error` as a warning of the process, with the type `GraftWarning`. */
export function warn(error: Pick<GraftError, 'message'> & Partial<GraftError>): void {
  process.emitWarning(printable(error.message), { type: 'GraftWarning', code: error.code });
}

/**
 * Warns about input that has no effect. Input that an earlier release accepted gets this instead of an error, so that
 * programs written for that release keep working. It does not go to `asyncError`, where a program may treat it as fatal.
 */
export function warnIgnored({ message, code }: GraftError): void {
  process.emitWarning(`${printable(message)} (ignored)`, { type: 'GraftWarning', code });
}

/** The number of different warnings that one {@link warnIgnoredOnce} emits. */
const MAX_WARNINGS = 16;

/** Returns a {@link warnIgnored} that emits each message once, for methods that a program may call in a loop. */
export function warnIgnoredOnce(): OnIgnored {
  let seen: Set<string> | undefined;
  return (error) => {
    seen ??= new Set();
    if (seen.size >= MAX_WARNINGS || seen.has(error.message)) return;
    seen.add(error.message);
    warnIgnored(error);
  };
}

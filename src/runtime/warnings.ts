import type { GraftError } from '../base/errors.js';
import { printable } from '../base/printable.js';

/** Emits a process warning of the type `GraftWarning`, for a condition at run time. Wrong input throws instead. */
export function warn(error: Pick<GraftError, 'message'> & Partial<GraftError>): void {
  process.emitWarning(printable(error.message), { type: 'GraftWarning', code: error.code });
}

import type { GraftError } from '../base/errors.ts';
import { printable } from '../base/printable.ts';

/** Emits a process warning of the type `GraftWarning`, for a condition at run time. Wrong input throws instead. */
export function warn(error: Pick<GraftError, 'message'> & Partial<GraftError>): void {
  process.emitWarning(printable(error.message), { type: 'GraftWarning', code: error.code });
}

import { causeText, GraftError, type GraftErrorCode, isError } from '../../base/errors.js';

/** An error on its way from one thread to the other. Without packing it would lose its class and its `code`. */
export interface PackedError {
  readonly code: GraftErrorCode | undefined;
  readonly name: string;
  readonly message: string;
  readonly stack: string | undefined;
  readonly cause: PackedError | undefined;
}

/** The number of nested causes that are sent along. */
const DEPTH = 4;

/** Packs a thrown value, which may be of any type. */
export function packError(error: unknown, depth = DEPTH): PackedError {
  if (!isError(error)) {
    return { code: undefined, name: 'Error', message: causeText(error), stack: undefined, cause: undefined };
  }
  const cause = error.cause === undefined || depth === 0 ? undefined : packError(error.cause, depth - 1);
  const code = error instanceof GraftError ? error.code : undefined;
  return { code, name: error.name, message: error.message, stack: error.stack, cause };
}

/** Makes the error again: a `GraftError` if it was one, otherwise an `Error` with the same name, message and stack. */
export function unpackError({ code, name, message, stack, cause }: PackedError): Error {
  const options = cause === undefined ? undefined : { cause: unpackError(cause) };
  const error =
    code === undefined ? Object.assign(new Error(message, options), { name }) : graft(code, message, options);
  if (stack !== undefined) error.stack = stack;
  return error;
}

/** Makes the error again, wrapped in a `GraftError` if it was none. */
export function unpackGraftError(packed: PackedError): GraftError {
  const error = unpackError(packed);
  return error instanceof GraftError ? error : graft('INTERNAL', error.message, { cause: error });
}

function graft(code: GraftErrorCode, message: string, options: { readonly cause?: unknown } | undefined): GraftError {
  return new GraftError(code, message, options);
}

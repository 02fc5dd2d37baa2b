import { isError } from '../../../base/errors.js';

/**
 * Tells whether a request failed because nothing listens at the peer's address: the machine answers, and no process
 * does. Other failures do not show this. A connection that is reset, an unreachable host or silence may also come from
 * a paused process or a cut network.
 */
export function isRefusedConnection(cause: unknown): boolean {
  // The peer's name has several addresses, and each was tried. The peer is gone only if all of them refuse, since the
  // one that does not may be its own.
  if (isError(cause) && 'errors' in cause && Array.isArray(cause.errors)) {
    return cause.errors.length > 0 && cause.errors.every(isRefusedConnection);
  }
  return isError(cause) && 'code' in cause && cause.code === 'ECONNREFUSED';
}

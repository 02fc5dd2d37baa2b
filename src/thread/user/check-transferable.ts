import { types } from 'node:util';
import { GraftError } from '../../base/errors.js';
import { describe } from '../../base/names.js';

/** A part of an option that cannot be copied into another thread. */
interface NotTransferable {
  /** The path of the part, such as `rpc.nats.tls`. */
  readonly path: string;
  readonly what: string;
}

/** @throws GraftError `CANNOT_CROSS_THREADS` for the first part of `value` that cannot be copied into a worker. */
export function checkTransferable(path: string, value: unknown): void {
  const found = findNotTransferable(path, value, new Set());
  if (found !== undefined) throw notTransferable(found.path, found.what);
}

/** Makes the error for an option. `path` names the option, and `what` says what was given. */
export function notTransferable(path: string, what: string, advice = 'describe it with plain data'): GraftError {
  return new GraftError('CANNOT_CROSS_THREADS', `${path} is ${what}, which cannot go into a worker thread: ${advice}`);
}

function findNotTransferable(path: string, value: unknown, seen: Set<object>): NotTransferable | undefined {
  if (typeof value === 'function') return { path, what: `a function (${value.name || 'anonymous'})` };
  if (typeof value === 'symbol') return { path, what: 'a symbol' };
  if (typeof value !== 'object' || value === null || seen.has(value)) return undefined;
  seen.add(value);
  if (isCopied(value)) return undefined;
  const prototype: unknown = Object.getPrototypeOf(value);
  if (!Array.isArray(value) && prototype !== Object.prototype && prototype !== null) {
    return { path, what: `an instance of ${describe(value.constructor?.name)}` };
  }
  for (const [key, part] of Object.entries(value)) {
    const found = findNotTransferable(Array.isArray(value) ? `${path}[${key}]` : `${path}.${key}`, part, seen);
    if (found !== undefined) return found;
  }
  return undefined;
}

/** Tells whether structured cloning copies an object of this class as it is. */
function isCopied(value: object): boolean {
  return ArrayBuffer.isView(value) || types.isAnyArrayBuffer(value) || types.isDate(value) || types.isRegExp(value);
}

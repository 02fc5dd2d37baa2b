import { describe } from '../base/names.js';

// Checks of what the user's functions return. They use tags, since `instanceof` fails for values of another realm, as in Jest.

export function isThenable(value: unknown): value is PromiseLike<unknown> {
  return typeof value === 'object' && value !== null && 'then' in value && typeof value.then === 'function';
}

/** Returns the name of a built-in type, such as `Uint8Array`, `Generator` or `AsyncFunction`. */
export function tagOf(value: unknown): string {
  return Object.prototype.toString.call(value).slice('[object '.length, -1);
}

/** Returns `value` if it is a `Uint8Array`, a copy if it is another list of bytes, and otherwise undefined. */
export function toBytes(value: unknown): Uint8Array | undefined {
  if (isUint8Array(value)) return value;
  if (ArrayBuffer.isView(value) && Reflect.get(value, 'BYTES_PER_ELEMENT') === 1) {
    return new Uint8Array(value.buffer, value.byteOffset, value.byteLength).slice();
  }
  const isByte = (each: unknown): boolean => typeof each === 'number' && (each & 0xff) === each;
  return Array.isArray(value) && value.every(isByte) ? Uint8Array.from(value) : undefined;
}

export function isUint8Array(value: unknown): value is Uint8Array {
  return value instanceof Uint8Array || tagOf(value) === 'Uint8Array';
}

/**
 * Names the type of a value that is refused. The content is left out, since it is the user's data. If the value is a
 * promise, nobody will await it, so its rejection is kept from ending the process.
 */
export function describeRefused(value: unknown): string {
  if (isThenable(value)) {
    value.then(undefined, () => undefined);
    return 'a promise';
  }
  if (tagOf(value) === 'AsyncGenerator') return 'an async generator';
  return typeof value === 'object' || value === undefined ? describe(value) : `a ${typeof value}`;
}

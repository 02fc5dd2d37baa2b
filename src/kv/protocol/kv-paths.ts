// How keys are written in URLs.
import { invalidOption } from '../../base/options.ts';
import { checkKey } from '../../map/calls/map-calls.ts';
import { MAX_KEY_BYTES } from './kv-protocol.ts';

/** `fetch` removes these from a path, even if they are percent-encoded. They travel in a query or a body instead. */
export function isDotSegment(key: string): boolean {
  return key === '.' || key === '..';
}

/** Whether a gateway that merges slashes and resolves dots leaves the key as it is. */
export function survivesNormalization(key: string): boolean {
  return !/\/\/|\/\.\.?(?:\/|$)/.test(`/${key}`);
}

/**
 * Slashes stay slashes where that is safe, since Apache responds to `%2F` with 404.
 * @throws GraftError `INVALID_OPTION` for an invalid key.
 */
export function keyPath(key: string): string {
  if (checkKey(key) === '' || Buffer.byteLength(key) > MAX_KEY_BYTES)
    throw invalidOption('the key', key, `give 1 to ${MAX_KEY_BYTES} bytes`);
  const encoded = percentEncode('the key', key);
  return `/kv/${survivesNormalization(key) ? encoded.replaceAll('%2F', '/') : encoded}`;
}

export function percentEncode(name: string, text: string): string {
  if (!text.isWellFormed()) throw invalidOption(name, text, 'give valid Unicode');
  return encodeURIComponent(text);
}

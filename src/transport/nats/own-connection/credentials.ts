import { readFile } from 'node:fs/promises';
import { GraftError } from '../../../base/errors.js';
import { describe } from '../../../base/names.js';
import type { NatsConnectOptions } from '../connection/connection-like.js';

/** The function of the client that reads each kind of file, and advice for a file that it cannot read. */
const FILES = {
  credentialsFile: { make: 'credsAuthenticator', advice: 'give what nsc wrote', part: (bytes: Uint8Array) => bytes },
  nkeyFile: { make: 'nkeyAuthenticator', advice: "give a user's seed, which begins with SU", part: seedIn },
} as const;

/**
 * Refuses two ways to sign in, of which the client would silently take one.
 * @throws GraftError `INVALID_OPTION`.
 */
export function checkAuthentication(options: NatsConnectOptions): void {
  const given = (['authenticator', 'credentialsFile', 'nkeyFile'] as const).filter(
    (name) => options[name] !== undefined,
  );
  if (given.length < 2) return;
  throw new GraftError('INVALID_OPTION', `${given.join(' and ')} are both given: give one of them`);
}

/**
 * Returns the authenticator that is given, or makes one from a credentials file. The file is read for every dial, so a
 * replaced file counts from the next one on.
 * @throws GraftError `DRIVER_FAILED` when the file cannot be read, or the client does not accept it: the error never
 *   shows its content. `INVALID_OPTION` as {@link checkAuthentication}.
 */
export async function loadAuthenticator(options: NatsConnectOptions, client: object): Promise<unknown> {
  checkAuthentication(options);
  for (const option of ['credentialsFile', 'nkeyFile'] as const) {
    const file = options[option];
    if (file !== undefined) return await authenticatorFrom(file, option, client);
  }
  return options.authenticator;
}

async function authenticatorFrom(file: string, option: keyof typeof FILES, client: object): Promise<unknown> {
  const { make: name, advice, part } = FILES[option];
  const make: unknown = Reflect.get(client, name);
  if (typeof make !== 'function') {
    throw new GraftError(
      'DRIVER_FAILED',
      `the installed NATS client has no ${name}(), which ${option} needs: update it`,
    );
  }
  const bytes = await read(option, file);
  try {
    return make(part(bytes));
  } catch {
    throw new GraftError('DRIVER_FAILED', `${option} ${describe(file)} holds no credentials: ${advice}`);
  }
}

/**
 * Returns the TLS options with the present content of the files that they name. A client before transport-node 3.5
 * reads these files itself, while its socket has no error listener: if the server closes the connection meanwhile, the
 * process crashes.
 * @throws GraftError `DRIVER_FAILED` when a file cannot be read.
 */
export async function loadTlsFiles(tls: unknown): Promise<unknown> {
  if (typeof tls !== 'object' || tls === null) return tls;
  const loaded = new Map(Object.entries(tls));
  for (const part of ['cert', 'key', 'ca']) {
    const file: unknown = loaded.get(`${part}File`);
    loaded.delete(`${part}File`);
    if (typeof file === 'string') loaded.set(part, await read(`tls.${part}File`, file));
  }
  return Object.fromEntries(loaded);
}

async function read(option: string, file: string): Promise<Uint8Array> {
  return await readFile(file).catch((cause: Error) => {
    throw new GraftError('DRIVER_FAILED', `${option} ${describe(file)} cannot be read: ${cause.message}`, { cause });
  });
}

/** Finds the seed in a seed file, which may have more lines: a comment, or the header and footer that nsc writes. */
function seedIn(bytes: Uint8Array): Uint8Array {
  const text = new TextDecoder().decode(bytes);
  const [seed = text.trim()] = /\bS[A-Z2-7]{57}\b/.exec(text) ?? [];
  return new TextEncoder().encode(seed);
}

import { readFile } from 'node:fs/promises';
import { createSecureContext, type SecureContext } from 'node:tls';
import { causeText, GraftError } from '../../../base/errors.js';
import { type CredentialOptions, isSecret, NO_SECRET, SECRET_ADVICE, TLS_PARTS, type TlsPart } from './options.js';

/** The credentials that are sent and accepted at this moment. */
export interface PresentedCredentials {
  /** The first secret is sent to others, and each of them is accepted. Empty if no secret is used. */
  readonly secrets: readonly string[];
  readonly tls: PresentedTls | undefined;
}

export interface PresentedTls {
  readonly pem: Readonly<Record<TlsPart, Buffer>>;
  /**
   * One context for all connections to others. To read a certificate takes longer than a handshake, and blocks the
   * node.
   */
  readonly context: SecureContext;
}

/** The secret and the certificates, from the options or from files. The files may be replaced at any time. */
export class Credentials {
  readonly #options: CredentialOptions;
  #current: PresentedCredentials | undefined;
  /** The text of everything in {@link Credentials.current}, to notice a change. */
  #source = '';

  constructor(options: CredentialOptions) {
    this.#options = options;
  }

  /** True if {@link Credentials.read} may find something new. */
  get areInFiles(): boolean {
    const { secretFile, tls } = this.#options;
    return secretFile !== undefined || TLS_PARTS.some((part) => tls?.[`${part}File`] !== undefined);
  }

  /** The credentials that were read last. */
  get current(): PresentedCredentials {
    if (this.#current === undefined) throw new GraftError('INTERNAL', 'the credentials were not read yet');
    return this.#current;
  }

  /**
   * Reads the files as {@link Credentials.read} does, for callers that do so now and then. If files have become
   * unusable, it keeps the credentials that were read before, which may still work.
   */
  async renew(): Promise<boolean> {
    if (this.#current === undefined) return await this.read();
    return this.areInFiles && (await this.read().catch(() => false));
  }

  /**
   * Reads the files again.
   * @returns whether they hold something new.
   * @throws GraftError `DRIVER_FAILED` when a file cannot be read or used. The credentials that were read before stay
   *   in use.
   */
  async read(): Promise<boolean> {
    const [secrets, ...parts] = await Promise.all([
      this.#readSecrets(),
      ...TLS_PARTS.map((part) => this.#readPem(part)),
    ]);
    const source = JSON.stringify([secrets, ...parts.map((pem) => pem?.toString('latin1'))]);
    if (this.#current !== undefined && source === this.#source) return false;
    const [cert, key, ca] = parts;
    const pem = cert !== undefined && key !== undefined && ca !== undefined ? { cert, key, ca } : undefined;
    this.#current = { secrets, tls: pem && { pem, context: contextOf(pem) } };
    this.#source = source;
    return true;
  }

  async #readSecrets(): Promise<readonly string[]> {
    const { secret, secretFile } = this.#options;
    if (secretFile === undefined) return secret === undefined ? [] : [secret];
    const text = (await readNamed('secretFile', secretFile)).toString('utf8');
    const lines = text.split('\n').flatMap((line) => (line.trim() === '' ? [] : [line.trim()]));
    if (lines.length > 0 && lines.every(isSecret)) return lines;
    throw failed(`a line of secretFile ${secretFile} is ${NO_SECRET}: ${SECRET_ADVICE}`);
  }

  async #readPem(part: TlsPart): Promise<Buffer | undefined> {
    const { tls } = this.#options;
    const [given, file] = [tls?.[part], tls?.[`${part}File`]];
    if (file !== undefined) return await readNamed(`tls.${part}File`, file);
    return given === undefined ? undefined : Buffer.from(given);
  }
}

/** Returns the header with the secret, if there is one. */
export function authorization({ current: { secrets } }: Credentials): { readonly authorization?: string } {
  return secrets[0] === undefined ? {} : { authorization: `Bearer ${secrets[0]}` };
}

async function readNamed(name: string, file: string): Promise<Buffer> {
  return await readFile(file).catch((cause: Error) => {
    throw failed(`${name} cannot be read: ${cause.message}`, cause);
  });
}

function contextOf(pem: Readonly<Record<TlsPart, Buffer>>): SecureContext {
  try {
    return createSecureContext({ ...pem, minVersion: 'TLSv1.3' });
  } catch (cause) {
    const why = causeText(cause);
    throw failed(`tls.cert, tls.key and tls.ca cannot be used: ${why}; give PEM`, cause);
  }
}

function failed(text: string, cause?: unknown): GraftError {
  return new GraftError('DRIVER_FAILED', text, { cause });
}

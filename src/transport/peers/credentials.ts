import { readFile } from 'node:fs/promises';
import { createSecureContext, type PeerCertificate, type SecureContext } from 'node:tls';
import { causeText, GraftError } from '../../base/errors.js';
import { describe, type NodeId } from '../../base/names.js';
import { checkOptions, type OptionGroup, type OptionNames } from '../../base/options.js';
import { TimeLimit } from '../../runtime/timeouts.js';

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

/**
 * Mutual TLS: each side shows a certificate that `ca` has signed and that has the node's name. Each of the three parts
 * is given in PEM, or as the path of a file with it. Files are read again while the node runs, so they can be replaced.
 */
export interface HttpTlsOptions {
  readonly cert?: string | Uint8Array | undefined;
  readonly certFile?: string | undefined;
  readonly key?: string | Uint8Array | undefined;
  readonly keyFile?: string | undefined;
  /** The authority that signs the cluster's certificates. No other is trusted, not even the system's own. */
  readonly ca?: string | Uint8Array | undefined;
  readonly caFile?: string | undefined;
  /**
   * The name in each node's certificate, by id: a DNS name among its alternative names, or its common name if it has
   * none. Default: the id itself.
   */
  readonly names?: Readonly<Record<string, string>> | undefined;
}

/** The credentials that a node sends to others, and expects from them. */
export interface CredentialOptions {
  /**
   * A text that all nodes know, and nobody else: 16 to 1024 visible ASCII characters. Sent as `Authorization: Bearer`.
   */
  readonly secret?: string | undefined;
  /**
   * The path of a file with the secret. If it has several lines, the first is sent and all are accepted, so that the
   * secret can be changed on one node after the other. The file is read again while the node runs.
   */
  readonly secretFile?: string | undefined;
  readonly tls?: HttpTlsOptions | undefined;
}

export const TLS_PARTS = ['cert', 'key', 'ca'] as const;
export type TlsPart = (typeof TLS_PARTS)[number];

const TLS_NAMES: OptionNames<HttpTlsOptions> = {
  ...{ cert: true, certFile: true, key: true, keyFile: true, ca: true, caFile: true },
  names: true,
};
export const TLS_GROUP: OptionGroup = { prefix: 'tls.', names: TLS_NAMES };

/**
 * Checks the options.
 * @throws GraftError `INVALID_OPTION`. It never shows the secret, which must not get into a log.
 */
export function checkCredentialOptions({ secret, secretFile, tls }: CredentialOptions): void {
  if (secret !== undefined && secretFile !== undefined)
    throw invalid('secret and secretFile are both given', 'give one');
  if (secret !== undefined && !isSecret(secret)) throw invalid(`secret is ${NO_SECRET}`, SECRET_ADVICE);
  if (secretFile !== undefined) checkPath('secretFile', secretFile);
  if (tls === undefined) return;
  if (typeof tls !== 'object' || tls === null) throw invalid(`tls is ${describe(tls)}`, TLS_ADVICE);
  const missing = TLS_PARTS.filter((part) => tls[part] === undefined && tls[`${part}File`] === undefined);
  if (missing.length > 0) throw invalid(`tls has no ${missing.join(', ')}`, TLS_ADVICE);
  for (const part of TLS_PARTS) {
    const file = tls[`${part}File`];
    if (file === undefined) continue;
    if (tls[part] !== undefined) throw invalid(`tls.${part} and tls.${part}File are both given`, 'give one');
    checkPath(`tls.${part}File`, file);
  }
  checkOptions(tls, TLS_GROUP);
}

/** Returns the name that the certificate of `id` must have. */
export function certificateNameOf(id: NodeId, { names }: HttpTlsOptions): string {
  return new Map(Object.entries(names ?? {})).get(id) ?? id;
}

export function isSecret(value: unknown): boolean {
  return typeof value === 'string' && /^[\x21-\x7e]{16,1024}$/.test(value);
}

export const NO_SECRET = 'not 16 to 1024 visible ASCII characters';
export const SECRET_ADVICE = 'try `openssl rand -base64 32`';
const TLS_ADVICE = 'mutual TLS needs cert, key and ca, each in PEM, or certFile, keyFile and caFile';

function checkPath(name: string, path: unknown): void {
  if (typeof path !== 'string' || path === '') throw invalid(`${name} is ${describe(path)}`, 'give the path of a file');
}

function invalid(what: string, advice: string): GraftError {
  return new GraftError('INVALID_OPTION', `${what}: ${advice}`);
}

/** Milliseconds between two readings of the files. */
const LOOK_INTERVAL_MS = 1_000;
/**
 * The number of failures in a row that is reported. A certificate and its key are replaced one after the other, so for
 * a moment they do not fit together.
 */
const FAILURES_UNTIL_REPORT = 5;

export interface CredentialWatchStart {
  readonly credentials: Credentials;
  /** Hears that the credentials have changed. */
  readonly renewed: () => void;
  /** Hears that the credentials have been unusable for some seconds. Called once, until they are usable again. */
  readonly report: (error: GraftError) => void;
}

/**
 * Takes over credentials that are replaced while a node runs. It reads the files every second instead of watching them:
 * a mounted Kubernetes secret is replaced by changing links, which is no event of the file.
 */
export class CredentialWatch {
  readonly #start: CredentialWatchStart;
  #next: TimeLimit | undefined;
  #failures = 0;
  #isOver = false;

  constructor(start: CredentialWatchStart) {
    this.#start = start;
    if (start.credentials.areInFiles) this.#wait();
  }

  end(): void {
    this.#isOver = true;
    this.#next?.end();
  }

  #wait(): void {
    if (!this.#isOver) this.#next = new TimeLimit(LOOK_INTERVAL_MS, () => void this.#look());
  }

  async #look(): Promise<void> {
    const { credentials, renewed, report } = this.#start;
    try {
      const isNew = await credentials.read();
      this.#failures = 0;
      if (isNew && !this.#isOver) renewed();
    } catch (cause) {
      this.#failures += 1;
      if (this.#failures === FAILURES_UNTIL_REPORT && !this.#isOver) report(asReport(cause));
    }
    this.#wait();
  }
}

function asReport(cause: unknown): GraftError {
  const why = causeText(cause);
  return new GraftError('DRIVER_FAILED', `${why}. What was read before stays in use`, { cause });
}

/**
 * Returns the names that `certificate` is for: the DNS names among its alternative names, or its common name if it has
 * none (RFC 6125). They are compared exactly, with upper and lower case and without wildcards, since `a` and `A` are
 * two ids.
 */
export function certificateNames(certificate: PeerCertificate): readonly string[] {
  // Node puts quotation marks around a name that contains a separator. They stay in the name, so it matches no id.
  const names = (certificate.subjectaltname ?? '')
    .split(', ')
    .filter((entry) => entry.startsWith('DNS:'))
    .map((entry) => entry.slice('DNS:'.length));
  if (names.length > 0) return names;
  return [certificate.subject?.CN ?? []].flat();
}

/** Settings for a TLS connection on which the other side's certificate must be for `name`. */
export function toPeerNamed(name: string) {
  return {
    rejectUnauthorized: true,
    // No sessions are resumed: a resumed one would not ask for the certificate again.
    maxCachedSessions: 0,
    // The certificate must have the node's name, not the host's. If a host's address is given away, another node may
    // answer there.
    checkServerIdentity: (_host: string, certificate: PeerCertificate) => {
      const names = certificateNames(certificate);
      if (names.includes(name)) return undefined;
      return new Error(`its certificate is for ${names.map(describe).join(', ')}, not for ${name}`);
    },
  };
}

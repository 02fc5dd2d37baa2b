import { readFile } from 'node:fs/promises';
import { createSecureContext, type PeerCertificate, type SecureContext } from 'node:tls';
import { causeText, GraftError } from '../../base/errors.js';
import { describe, type NodeId } from '../../base/names.js';
import {
  checkOptions,
  checkValue,
  type OptionGroup,
  type OptionRule,
  type OptionTable,
  ofType,
} from '../../base/options.js';
import { TimeLimit } from '../../runtime/timeouts.js';

/**
 * Mutual TLS: each side presents a certificate that `ca` has signed and that has the node's name. Each of the three
 * parts is given in PEM, or as the path of a PEM file. Files are reread while the node runs, so they can be replaced.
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
  /** A secret shared by all nodes: 16 to 1024 visible ASCII characters. Sent as `Authorization: Bearer`. */
  readonly secret?: string | undefined;
  /**
   * The path of a file with the secret. If it has several lines, the first is sent and all are accepted, so that the
   * secret can be rotated one node at a time. The file is reread while the node runs.
   */
  readonly secretFile?: string | undefined;
  readonly tls?: HttpTlsOptions | undefined;
}

const TLS_PARTS = ['cert', 'key', 'ca'] as const;
type TlsPart = (typeof TLS_PARTS)[number];

const PATH: OptionRule = {
  accepts: (path) => typeof path === 'string' && path !== '',
  advice: 'give the path of a file',
};
const TLS_ADVICE = 'mutual TLS needs cert, key and ca, each in PEM, or certFile, keyFile and caFile';
const BAD_SECRET = 'not 16 to 1024 visible ASCII characters: try `openssl rand -base64 32`';

export const TLS_GROUP: OptionGroup = {
  prefix: 'tls.',
  names: {
    ...{ cert: true, certFile: PATH, key: true, keyFile: PATH, ca: true, caFile: PATH },
    names: true,
  } satisfies OptionTable<HttpTlsOptions>,
};

/** @throws GraftError `INVALID_OPTION`. It never shows the secret, which must not reach a log. */
export function checkCredentialOptions({ secret, secretFile, tls }: CredentialOptions): void {
  const invalid = (text: string) => new GraftError('INVALID_OPTION', text);
  if (secret !== undefined && secretFile !== undefined) throw invalid('secret and secretFile are both given: give one');
  if (secret !== undefined && !isSecret(secret)) throw invalid(`secret is ${BAD_SECRET}`);
  if (secretFile !== undefined) checkValue('secretFile', secretFile, PATH);
  if (tls === undefined) return;
  checkValue('tls', tls, ofType('object', TLS_ADVICE));
  const missing = TLS_PARTS.filter((part) => tls[part] === undefined && tls[`${part}File`] === undefined);
  if (missing.length > 0) throw invalid(`tls has no ${missing.join(', ')}: ${TLS_ADVICE}`);
  const twice = TLS_PARTS.find((part) => tls[part] !== undefined && tls[`${part}File`] !== undefined);
  if (twice !== undefined) throw invalid(`tls.${twice} and tls.${twice}File are both given: give one`);
  checkOptions(tls, TLS_GROUP);
}

function isSecret(value: unknown): boolean {
  return typeof value === 'string' && /^[\x21-\x7e]{16,1024}$/.test(value);
}

/** The name that the certificate of `id` must have. */
export function certificateNameOf(id: NodeId, { names }: HttpTlsOptions): string {
  return new Map(Object.entries(names ?? {})).get(id) ?? id;
}

/**
 * The DNS names among the certificate's alternative names, or its common name if it has none (RFC 6125). They are
 * compared case-sensitively and without wildcards, since `a` and `A` are two ids.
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
    // Check the node's name rather than the host's: if an address is reassigned, another node may respond there.
    checkServerIdentity: (_host: string, certificate: PeerCertificate) => {
      const names = certificateNames(certificate);
      if (names.includes(name)) return undefined;
      return new Error(`its certificate is for ${names.map(describe).join(', ')}, not for ${name}`);
    },
  };
}

interface PresentedCredentials {
  /** The first secret is sent to others, and each of them is accepted. Empty if no secret is used. */
  readonly secrets: readonly string[];
  readonly tls: PresentedTls | undefined;
}

export interface PresentedTls {
  readonly pem: Readonly<Record<TlsPart, Buffer>>;
  /** Shared by all outgoing connections. Parsing a certificate takes longer than a handshake, and blocks the node. */
  readonly context: SecureContext;
}

/** The secret and the certificates, from the options or from files. The files may be replaced at any time. */
export class Credentials {
  readonly #options: CredentialOptions;
  #current: PresentedCredentials | undefined;
  /** The content of {@link Credentials.current}, to detect a change. */
  #fingerprint = '';

  constructor(options: CredentialOptions) {
    this.#options = options;
  }

  /** Whether {@link Credentials.read} may find something new. */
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
   * Like {@link Credentials.read}, but after the first read it ignores unusable files: the old credentials may still
   * work.
   */
  async renew(): Promise<boolean> {
    if (this.#current === undefined) return await this.read();
    return this.areInFiles && (await this.read().catch(() => false));
  }

  /**
   * @returns whether the credentials have changed.
   * @throws GraftError `DRIVER_FAILED` when a file cannot be read or used. The previous credentials stay in use.
   */
  async read(): Promise<boolean> {
    const [secrets, ...parts] = await Promise.all([
      this.#readSecrets(),
      ...TLS_PARTS.map((part) => this.#readPem(part)),
    ]);
    const fingerprint = JSON.stringify([secrets, ...parts.map((pem) => pem?.toString('latin1'))]);
    if (this.#current !== undefined && fingerprint === this.#fingerprint) return false;
    const [cert, key, ca] = parts;
    const pem = cert !== undefined && key !== undefined && ca !== undefined ? { cert, key, ca } : undefined;
    this.#current = { secrets, tls: pem && { pem, context: contextOf(pem) } };
    this.#fingerprint = fingerprint;
    return true;
  }

  async #readSecrets(): Promise<readonly string[]> {
    const { secret, secretFile } = this.#options;
    if (secretFile === undefined) return secret === undefined ? [] : [secret];
    const text = (await readNamed('secretFile', secretFile)).toString('utf8');
    const lines = text.split('\n').flatMap((line) => (line.trim() === '' ? [] : [line.trim()]));
    if (lines.length > 0 && lines.every(isSecret)) return lines;
    throw failed(`a line of secretFile ${secretFile} is ${BAD_SECRET}`);
  }

  async #readPem(part: TlsPart): Promise<Buffer | undefined> {
    const { tls } = this.#options;
    const [given, file] = [tls?.[part], tls?.[`${part}File`]];
    if (file !== undefined) return await readNamed(`tls.${part}File`, file);
    return given === undefined ? undefined : Buffer.from(given);
  }
}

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
    throw failed(`tls.cert, tls.key and tls.ca cannot be used: ${causeText(cause)}; give PEM`, cause);
  }
}

function failed(text: string, cause?: unknown): GraftError {
  return new GraftError('DRIVER_FAILED', text, { cause });
}

const POLL_INTERVAL_MS = 1_000;
/** A certificate and its key are replaced one after the other, so they may mismatch for a few polls. */
const FAILURES_UNTIL_REPORT = 5;

interface CredentialWatchOptions {
  readonly credentials: Credentials;
  readonly renewed: () => void;
  /** Called once when the files have been unusable for some seconds, and again only after they have recovered. */
  readonly report: (error: GraftError) => void;
}

/**
 * Picks up credentials that are replaced while a node runs. It polls the files instead of watching them: a mounted
 * Kubernetes secret is replaced by changing symbolic links, which causes no event on the file.
 */
export class CredentialWatch {
  readonly #options: CredentialWatchOptions;
  #next: TimeLimit | undefined;
  #failures = 0;
  #hasEnded = false;

  constructor(options: CredentialWatchOptions) {
    this.#options = options;
    if (options.credentials.areInFiles) this.#wait();
  }

  end(): void {
    this.#hasEnded = true;
    this.#next?.end();
  }

  #wait(): void {
    if (!this.#hasEnded) this.#next = new TimeLimit(POLL_INTERVAL_MS, () => void this.#poll());
  }

  async #poll(): Promise<void> {
    const { credentials, renewed, report } = this.#options;
    try {
      const isNew = await credentials.read();
      this.#failures = 0;
      if (isNew && !this.#hasEnded) renewed();
    } catch (cause) {
      this.#failures += 1;
      if (this.#failures === FAILURES_UNTIL_REPORT && !this.#hasEnded) {
        report(failed(`${causeText(cause)}. The previous credentials stay in use`, cause));
      }
    }
    this.#wait();
  }
}

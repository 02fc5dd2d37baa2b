import type { PeerCertificate, SecureContext } from 'node:tls';
import { causeText, GraftError } from '../../base/errors.js';
import { describe, isNodeId, type NodeId } from '../../base/names.js';
import {
  checkOptions,
  checkValue,
  type OptionGroup,
  type OptionRule,
  type OptionTable,
  ofType,
} from '../../base/options.js';
import { TimeLimit } from '../../runtime/timeouts.js';
import { warn } from '../../runtime/warnings.js';
import {
  checkTls,
  type NamedText,
  readCredentialFile,
  readPem,
  secretMistake,
  TLS_PARTS,
  type TlsPart,
} from '../credential-files.js';
import { OwnCertificate } from './tls-warnings.js';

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
  /**
   * The ids that may be members of a cluster of replicas, besides those in `peers`: a pattern such as `'kv-*'`, or several.
   * A certificate with any other name, such as a person's, cannot join.
   */
  readonly members?: string | readonly string[] | undefined;
}

/** The credentials that a node sends to others, and expects from them. */
export interface CredentialOptions {
  /** A secret shared by all nodes: 16 to 1024 visible ASCII characters. Sent as `Authorization: Bearer`. */
  readonly secret?: string | undefined;
  /**
   * The path of a file with the secret. If it has several lines, the first is sent and all are accepted, so that the
   * secret can be rotated one node at a time. `#` begins a comment. The file is reread while the node runs.
   */
  readonly secretFile?: string | undefined;
  readonly tls?: HttpTlsOptions | undefined;
}

const PATH: OptionRule = {
  accepts: (path) => typeof path === 'string' && path !== '',
  advice: 'give the path of a file',
};
const TLS_ADVICE = 'mutual TLS needs cert, key and ca, each in PEM, or certFile, keyFile and caFile';
const BAD_SECRET = 'not 16 to 1024 visible ASCII characters: try `openssl rand -base64 32`';

const MEMBER_PATTERN = /^(?=.{1,128}$)[\w-]*(?:\*[\w-]*)?$/;

export const TLS_GROUP: OptionGroup = {
  prefix: 'tls.',
  names: {
    ...{ cert: true, certFile: PATH, key: true, keyFile: PATH, ca: true, caFile: PATH },
    names: true,
    members: {
      accepts: (members) => [members].flat().every((one) => typeof one === 'string' && MEMBER_PATTERN.test(one)),
      advice: "give an id with at most one * for any characters, such as 'kv-*', or a list of them",
    },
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

/** Whether `id` matches `tls.members`. */
export function matchesMembers(id: string, { members = [] }: HttpTlsOptions): boolean {
  return [members].flat().some((pattern) => {
    const [start = '', end] = pattern.split('*');
    if (end === undefined) return id === start;
    return id.length >= start.length + end.length && id.startsWith(start) && id.endsWith(end);
  });
}

/** Whether `name` is the name in the certificate of a node: one of `ids`, or one that matches `tls.members`. */
export function isNodeName(name: string, ids: readonly NodeId[], tls: HttpTlsOptions): boolean {
  return [...ids, ...Object.keys(tls.names ?? {}), name].some(
    (id) => isNodeId(id) && certificateNameOf(id, tls) === name && (ids.includes(id) || matchesMembers(id, tls)),
  );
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
  return toPeerWhere((other) => other === name, name);
}

/** Likewise, for any name that `accepts`. `wanted` describes those in an error. */
export function toPeerWhere(accepts: (name: string) => boolean, wanted: string) {
  return {
    rejectUnauthorized: true,
    // No sessions are resumed: a resumed one would not ask for the certificate again.
    maxCachedSessions: 0,
    // Check the node's name rather than the host's: if an address is reassigned, another node may respond there.
    checkServerIdentity: (_host: string, certificate: PeerCertificate) => {
      const names = certificateNames(certificate);
      if (names.some(accepts)) return undefined;
      return new Error(`its certificate is for ${names.map(describe).join(', ')}, not for ${wanted}`);
    },
  };
}

interface PresentedCredentials {
  /** The first secret is sent to others, and each of them is accepted. Empty if no secret is used. */
  readonly secrets: readonly string[];
  /** Those of `secrets` that a token file marks as read-only. */
  readonly readOnly?: ReadonlySet<string>;
  readonly tls: PresentedTls | undefined;
}

export interface PresentedTls {
  readonly pem: Readonly<Record<TlsPart, Buffer>>;
  /** Shared by all outgoing connections. Parsing a certificate takes longer than a handshake, and blocks the node. */
  readonly context: SecureContext;
}

/** The name of the secret file in messages. */
type SecretFileName = 'secretFile' | '--token-file';

/** The secret and the certificates, from the options or from files. The files may be replaced at any time. */
export class Credentials {
  ownCertificate: OwnCertificate | undefined;
  readonly #options: CredentialOptions;
  readonly #fileName: SecretFileName;
  #current: PresentedCredentials | undefined;
  /** The content of {@link Credentials.current}, to detect a change. */
  #fingerprint = '';
  #acceptsLoneToken: boolean;

  /**
   * @param fileName `--token-file` for the tokens of clients, which are accepted but never sent.
   * @param tokens the initial {@link Credentials.acceptsLoneToken}.
   */
  constructor(
    options: CredentialOptions,
    fileName: SecretFileName = 'secretFile',
    tokens = { acceptsLoneToken: false },
  ) {
    this.#acceptsLoneToken = tokens.acceptsLoneToken;
    this.#options = options;
    this.#fileName = fileName;
  }

  /** Whether {@link Credentials.read} may find something new. */
  get areInFiles(): boolean {
    const { secretFile, tls } = this.#options;
    return secretFile !== undefined || TLS_PARTS.some((part) => tls?.[`${part}File`] !== undefined);
  }

  /**
   * Whether the only line of a token file is a token although it begins with `#`, as in release 0.2. False once the file
   * has had other content, since such a line may then be a token that was commented out.
   */
  get acceptsLoneToken(): boolean {
    return this.#acceptsLoneToken;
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
    const { secretFile, tls = {} } = this.#options;
    const [file, cert, key, ca] = await Promise.all([
      secretFile === undefined ? undefined : readCredentialFile(this.#fileName, secretFile),
      ...TLS_PARTS.map((part) => readPem(part, tls[`${part}File`], tls[part])),
    ]);
    const fingerprint = JSON.stringify([file, cert, key, ca]);
    if (this.#current !== undefined && fingerprint === this.#fingerprint) return false;
    const { warnings, ...secrets } = file === undefined ? givenSecret(this.#options) : this.#secretsIn(file);
    this.#current = { ...secrets, tls: cert && key && ca && presentedTls({ cert, key, ca }) };
    this.#fingerprint = fingerprint;
    this.ownCertificate = cert && new OwnCertificate(cert, 'clientAuth');
    for (const text of warnings) warn(new GraftError('INVALID_OPTION', text));
    return true;
  }

  #secretsIn(file: NamedText): Secrets {
    const { name, text } = file;
    const hasTokens = this.#fileName === '--token-file';
    // A node needs a secret, so its only line is no comment. Release 03c27d7 accepted a secret that begins with #.
    if (!hasTokens && text.startsWith('#') && isSecret(text.trim())) {
      const warning = `the only line of ${name} begins with #: it is used as the secret, but beside a second line it would be a comment`;
      return { secrets: [text.trim()], warnings: [warning] };
    }
    if (this.#acceptsLoneToken && isSecret(text.trim()) && LONE_TOKEN.test(text)) {
      const warning = `the only line of ${name} begins with #, and is accepted as a token, including the #. If it is a comment or a retired token, put a space after the #`;
      return { secrets: [text.trim()], warnings: [warning] };
    }
    const found = parseSecrets(file, { hasTokens });
    if (text.trim() !== '') this.#acceptsLoneToken = false;
    if (found.secrets.length > 0) return found;
    // An empty file may be in the middle of a rewrite.
    if (text.trim() === '') {
      if (!hasTokens || this.#current === undefined) throw failed(`${name} is empty: write one secret per line`);
      throw failed(`${name} is empty, so the old tokens stay valid: to revoke them all, write a line with only #`);
    }
    const problem = `${name} has only comments, which are lines that begin with #`;
    if (!hasTokens || this.#current === undefined) throw failed(`${problem}: add a line with a secret`);
    // Keeping the previous tokens would admit the one that was just retired.
    return { secrets: [], warnings: [`${problem}: no client is admitted`] };
  }
}

/** Excludes a ruler such as `#-----`, and `##abc`, which is how the token `#abc` is commented out. */
const LONE_TOKEN = /^#(?!#).*[a-z\d]/i;

/**
 * Begins the line of a token that cannot write. Earlier releases reject a line with a blank, so no existing file changes
 * its meaning, and no older node takes the token for one with full access. As a suffix, it could be missing from a
 * half-written file.
 */
const READ_ONLY = /^read-only[ \t]+/;

interface Secrets extends Omit<PresentedCredentials, 'tls'> {
  readonly warnings: readonly string[];
}

function givenSecret({ secret }: CredentialOptions): Secrets {
  const mistake = secretMistake(secret);
  return {
    secrets: secret === undefined ? [] : [secret],
    warnings: mistake === undefined ? [] : [`secret ${mistake}`],
  };
}

/** Reads one secret per line. A `#` at the start of a line, or after a blank, begins a comment. */
function parseSecrets({ name, text }: NamedText, { hasTokens }: { readonly hasTokens: boolean }): Secrets {
  const secrets: string[] = [];
  const readOnly = new Set<string>();
  const syntax = `A comment begins with #${hasTokens ? ', and a token that cannot write with `read-only `' : ''}`;
  // Keyed by the mistake, so that a long file causes few warnings.
  const warnings = new Map<string, string>();
  const lines = text.split('\n');
  for (const [index, line] of lines.entries()) {
    const entry = line.replace(/(?:^|\s)#.*/s, '').trim();
    const secret = hasTokens ? entry.replace(READ_ONLY, '') : entry;
    const where = `line ${index + 1} of ${name}`;
    if (secret !== '' && !isSecret(secret)) throw failed(`${where} is ${BAD_SECRET}. ${syntax}`);
    if (secret !== entry) readOnly.add(secret);
    if (secret !== '') secrets.push(secret);
    const canWrite = hasTokens && secret !== '' && secret === entry;
    const markMistake = canWrite ? readOnlyMistake(line, lines[index - 1]) : undefined;
    const mistake = markMistake ?? secretMistake(secret) ?? commentMistake(line);
    if (mistake !== undefined && !warnings.has(mistake)) warnings.set(mistake, `${where} ${mistake}`);
  }
  return { secrets, readOnly, warnings: [...warnings.values()] };
}

/** `ro` counts only between characters that a random token lacks. */
const READ_ONLY_ATTEMPT = /read[-_ ]?only|(?:^|[\s#:,;=([])ro(?:$|[\s:,;=)\]])/i;
const READ_ONLY_HEADING = /^[#\s]+read[-_ ]?only(?: tokens?)?\W*$/i;

/** Describes the line of a token that can write, if its author seems to have meant otherwise. */
function readOnlyMistake(line: string, previous = ''): string | undefined {
  if (!READ_ONLY_ATTEMPT.test(line) && !READ_ONLY_HEADING.test(previous)) return undefined;
  return 'looks read-only, but its token can write: to restrict it, write the line as `read-only TOKEN`, with a space';
}

/** Describes a line that can be taken for either a comment or a secret. */
function commentMistake(line: string): string | undefined {
  if (!isSecret(line)) return undefined;
  if (/^#+\w/.test(line)) return 'begins with #, so it is a comment and is not accepted as a secret';
  return /^(?:\/\/|;|-{3}|={3})/.test(line)
    ? 'is accepted as a secret: if it is a comment, begin it with #'
    : undefined;
}

function presentedTls(parts: Readonly<Record<TlsPart, NamedText>>): PresentedTls {
  const { cert, key, ca } = parts;
  const pem = { cert: Buffer.from(cert.text), key: Buffer.from(key.text), ca: Buffer.from(ca.text) };
  return { pem, context: checkTls(parts, { minVersion: 'TLSv1.3' }) };
}

export function authorization({ current: { secrets } }: Credentials): { readonly authorization?: string } {
  return secrets[0] === undefined ? {} : { authorization: `Bearer ${secrets[0]}` };
}

function failed(text: string, cause?: unknown): GraftError {
  return new GraftError('DRIVER_FAILED', text, { cause });
}

const POLL_INTERVAL_MS = 1_000;
/** A certificate and its key are replaced one after the other, so they may mismatch for a few polls. */
const FAILURES_UNTIL_REPORT = 5;

interface CredentialWatchOptions {
  readonly credentials: Pick<Credentials, 'areInFiles' | 'ownCertificate' | 'read'>;
  readonly renewed: () => void;
  /** Called once when the files have been unusable for some seconds, and again only after they have recovered. */
  readonly report: (error: GraftError) => void;
}

/**
 * Picks up credentials that are replaced while a node runs. It polls the files instead of watching them: a mounted
 * Kubernetes secret is replaced by changing symbolic links, which causes no event on the file. It also notices
 * when the certificate expires.
 */
export class CredentialWatch {
  readonly #options: CredentialWatchOptions;
  #next: TimeLimit | undefined;
  #failures = 0;
  #hasEnded = false;

  constructor(options: CredentialWatchOptions) {
    this.#options = options;
    if (options.credentials.areInFiles || options.credentials.ownCertificate) this.#wait();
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
      const isNew = credentials.areInFiles && (await credentials.read());
      this.#failures = 0;
      if (isNew && !this.#hasEnded) renewed();
    } catch (cause) {
      this.#failures += 1;
      if (this.#failures === FAILURES_UNTIL_REPORT && !this.#hasEnded) {
        report(failed(`${causeText(cause)}. The previous credentials stay in use`, cause));
      }
    }
    credentials.ownCertificate?.warnIfExpired();
    this.#wait();
  }
}

import { GraftError } from '../../../base/errors.js';
import { describe, type NodeId } from '../../../base/names.js';
import { checkOptions, type OptionGroup, type OptionNames } from '../../../base/options.js';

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

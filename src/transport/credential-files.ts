// The one reader of credential and configuration files: secrets, tokens, keys, certificates, NATS credentials and
// contexts. No message shows their content, not even when it was given in place of the path.
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { createSecureContext, type SecureContext, type SecureContextOptions } from 'node:tls';
import { causeText, GraftError } from '../base/errors.ts';
import { printable } from '../base/printable.ts';

/** Far more than a system's bundle of CA certificates. */
const MAX_FILE_BYTES = 4 * 1_048_576;

/** The content of a file or of an option. */
export interface NamedText {
  /** For messages: the option, and the path if there is one. */
  readonly name: string;
  /** Without a byte order mark and without blanks around lines. Every line ends with LF. */
  readonly text: string;
}

/**
 * Reads a text file in UTF-8, with any line ending.
 * @param option the name of the option, for messages.
 * @param path a path, `file://PATH`, or the content itself as `data:;base64,...`, as in contexts of the `nats` CLI.
 * @throws GraftError `DRIVER_FAILED`; `INVALID_OPTION` for UTF-16.
 */
export async function readCredentialFile(option: string, path: string): Promise<NamedText> {
  const name = nameOf(option, path);
  return { name, text: cleanText(decode(name, await readCredentialBytes(option, path))) };
}

/** Like {@link readCredentialFile}, for a password, whose blanks count. Only the final line break is removed. */
export async function readPasswordFile(option: string, path: string): Promise<string> {
  return decode(nameOf(option, path), await readCredentialBytes(option, path)).replace(/[\r\n]+$/, '');
}

function nameOf(option: string, path: string): string {
  const shown = shownPath(path);
  return shown === undefined ? option : `${option} ${shown}`;
}

async function readCredentialBytes(option: string, path: string): Promise<Uint8Array> {
  if (isDataUri(path)) return Buffer.from(path.slice(path.indexOf(',') + 1), 'base64');
  const chunks: Buffer[] = [];
  try {
    for await (const chunk of createReadStream(localPath(path), { end: MAX_FILE_BYTES })) chunks.push(chunk);
  } catch (cause) {
    // Node's error has the path in its message, and loggers print causes.
    throw unusable(unreadableText(option, path, cause), shownPath(path) === undefined ? undefined : cause);
  }
  const bytes = Buffer.concat(chunks);
  if (bytes.length <= MAX_FILE_BYTES) return bytes;
  throw unusable(
    `${option} ${shownPath(path) ?? 'names a file that'} has more than ${MAX_FILE_BYTES} bytes: check the path`,
  );
}

export function isDataUri(path: string): boolean {
  return /^data:[^,]*;base64,/i.test(path);
}

/** Removes `file://`. As in the `nats` CLI, the rest is not percent-decoded. */
export function localPath(path: string): string {
  // Callers in JavaScript may pass a URL object, which Node's file functions accept.
  return typeof path === 'string' ? path.replace(/^file:\/\//i, '') : path;
}

/** Explains why `path` could not be opened. */
export function unreadableText(option: string, path: string, cause: unknown): string {
  const reason = /^E[A-Z]+: [a-z ]+/.exec(causeText(cause))?.[0] ?? 'invalid path';
  const shown = shownPath(path);
  const where =
    shown === undefined
      ? '. Give the path of a file, not its content. The value may be a secret, and is not shown'
      : `, ${shown}`;
  return `${option} cannot be read: ${reason}${where}${QUOTED.test(path) ? '. Remove the quotation marks around it' : ''}`;
}

const QUOTED = /^(?:(["']).*\1|[“‘].*[”’])$/s;
/** Several lines, PEM, JSON, a data URI, a login in a URL, a JWT or an nkey seed. */
const CONTENT = /\n.|-----|^\s*[{]|^\W?data:|:\/\/.*@|\beyJ[\w-]+\.|\bS[A-Z2-7]{57}\b/is;
/** Random base64 may begin with a slash too. */
const RANDOM = /^(?=.*[A-Z])(?=.*[a-z])[A-Za-z\d+/]{22,}={0,2}$/;
/** An absolute or explicitly relative path, or one with a usual extension. */
const PATH_LIKE = /^(?:file:\/\/|[.~]{0,2}[/\\]|[a-z]:[/\\])|\.(?:pem|crt|cert?|key|creds|nk|nkey|seed|json|txt)$/i;
/** The shortest secret of the HTTP driver. */
const MIN_SECRET_LENGTH = 16;

/** Quotes `path` for a message, or returns `undefined` if it may be a secret that was given in place of a path. */
export function shownPath(path: string): string | undefined {
  const text = String(path);
  const bare = (QUOTED.test(text) ? text.slice(1, -1) : text).trim();
  const isPath = !CONTENT.test(bare) && !RANDOM.test(bare) && (bare.length < MIN_SECRET_LENGTH || PATH_LIKE.test(bare));
  return isPath ? printable(JSON.stringify(text)) : undefined;
}

/** Describes a likely mistake in a secret, token or password, without showing it. The secret is still used as it is. */
export function secretMistake(secret: unknown): string | undefined {
  if (typeof secret !== 'string') return undefined;
  if (QUOTED.test(secret.trim()))
    return 'has quotation marks around it, which count as part of it: remove them unless they are meant';
  return secret === secret.trim()
    ? undefined
    : 'begins or ends with a space or a line break, which counts as part of it';
}

function cleanText(text: string): string {
  const lines = text.split(/\r\n?|\n/);
  // `trim` also removes a byte order mark, which joined files have in the middle.
  return `${lines
    .map((line) => line.trim())
    .join('\n')
    .trimEnd()}\n`;
}

/**
 * UTF-16 would become a wrong secret. It begins with a byte order mark, which has 0xFF, or with ASCII, which has a zero.
 * Other invalid UTF-8 is not an error, because a comment may be in any encoding.
 */
function decode(name: string, bytes: Uint8Array): string {
  if (bytes.subarray(0, 2).some((byte) => byte === 0 || byte === 0xff))
    throw new GraftError('INVALID_OPTION', `${name} is not UTF-8, and may be UTF-16: save it as UTF-8`);
  return new TextDecoder().decode(bytes);
}

export const TLS_PARTS = ['cert', 'key', 'ca'] as const;
export type TlsPart = (typeof TLS_PARTS)[number];

/**
 * Reads a certificate or key from `file`, or else from `given`.
 * @returns `undefined` without a file, unless `given` is a string or bytes.
 */
export async function readPem(part: TlsPart, file: string | undefined, given: unknown): Promise<NamedText | undefined> {
  if (file !== undefined) return await readCredentialFile(`tls.${part}File`, file);
  const name = `tls.${part}`;
  if (typeof given === 'string') return { name, text: cleanText(given) };
  if (!ArrayBuffer.isView(given)) return undefined;
  return { name, text: cleanText(decode(name, new Uint8Array(given.buffer, given.byteOffset, given.byteLength))) };
}

/**
 * Checks keys and certificates, and builds their context. Node ignores an unusable CA, so every handshake would fail
 * with an error that blames the other side.
 * @param options further options of the context. They override `parts`.
 * @throws GraftError `DRIVER_FAILED`, with the name of the unusable part.
 */
export function checkTls(
  parts: Readonly<Partial<Record<TlsPart, NamedText>>>,
  options: SecureContextOptions,
): SecureContext {
  const { cert, key, ca } = parts;
  const certificate = cert && parseCertificate(cert);
  const privateKey = key && parseKey(key, options.passphrase);
  if (ca !== undefined) parseCertificate(ca);
  if (certificate && privateKey && !certificate.checkPrivateKey(privateKey)) {
    throw unusable(
      `${key.name} is not the key of ${cert.name}: give a matching pair, with the own certificate first in a chain`,
    );
  }
  try {
    return createSecureContext({ cert: cert?.text, key: key?.text, ca: ca?.text, ...options });
  } catch (cause) {
    const names = [cert, key].flatMap((part) => part?.name ?? []).join(' and ') || 'tls';
    throw unusable(`${names} cannot be used: ${causeText(cause)}`, cause);
  }
}

function parseCertificate(pem: NamedText): X509Certificate {
  try {
    return new X509Certificate(pem.text);
  } catch (cause) {
    throw unusable(`${pem.name} has no usable certificate: ${pemProblem(pem.text, 'CERTIFICATE')}`, cause);
  }
}

function parseKey({ name, text }: NamedText, passphrase: string | undefined) {
  try {
    return createPrivateKey({ key: text, passphrase });
  } catch (cause) {
    const isEncrypted = /BEGIN ENCRYPTED|4,ENCRYPTED/.test(text);
    const problem = isEncrypted ? 'it is encrypted. Decrypt it with `openssl pkey`' : pemProblem(text, 'PRIVATE KEY');
    throw unusable(`${name} has no usable private key: ${problem}`, cause);
  }
}

function pemProblem(text: string, label: 'CERTIFICATE' | 'PRIVATE KEY'): string {
  if (text.trim() === '') return 'it is empty';
  const labels = [...text.matchAll(/-----BEGIN ([A-Z\d ]{1,40})-----/g)].map(([, found = '']) => found);
  if (labels.some((found) => found.endsWith(label))) return 'its PEM is damaged, cut short or missing its line breaks';
  if (labels.length > 0) return `it has only ${[...new Set(labels)].join(', ')}`;
  return `give PEM, which begins with -----BEGIN ${label}-----. Convert DER and PKCS #12 with openssl`;
}

function unusable(text: string, cause?: unknown): GraftError {
  return new GraftError('DRIVER_FAILED', text, { cause });
}

/** As `checkTls`. Node.js would also accept a half-written list of CAs, and silently stop trusting the rest of them. */
export function checkTlsStrictly(parts: Readonly<Partial<Record<TlsPart, NamedText>>>): SecureContext {
  const context = checkTls(parts, {});
  const { ca } = parts;
  if (ca === undefined || ca.text.match(/^-----BEGIN /gm)?.length === ca.text.match(/^-----END .*-----$/gm)?.length)
    return context;
  throw new GraftError('DRIVER_FAILED', `${ca.name} has a certificate that is cut short: write the file again`);
}

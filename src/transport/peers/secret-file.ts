// The syntax of the peers' secret file and of a token file. No message shows a line, since any line may be a secret.
import { type NamedText, secretMistake } from '../credential-files.ts';

export const BAD_SECRET = 'not 16 to 1024 visible ASCII characters: try `openssl rand -base64 32`';

export function isSecret(value: unknown): boolean {
  return typeof value === 'string' && /^[\x21-\x7e]{16,1024}$/.test(value);
}

/** False for a row of dashes, which anybody can guess. */
export function hasLetterOrDigit(secret: string): boolean {
  return /[a-z\d]/i.test(secret);
}

/** What a file is read for. A node accepts tokens, and a client sends the first one. */
export type SecretRole = 'peerSecrets' | 'acceptedTokens' | 'sentTokens';

interface SecretFile {
  readonly secrets: readonly string[];
  /** Those of `secrets` that are marked as read-only. */
  readonly readOnly: ReadonlySet<string>;
  /** Describes the first line that is neither a secret nor a comment. */
  readonly malformed: string | undefined;
  /** Describes the lines that would give more access than they seem to. They are not among `secrets`. */
  readonly refusals: readonly string[];
  readonly warnings: readonly string[];
}

/** Begins the line of a token that cannot write. As a suffix, it could be missing from a half-written file. */
const READ_ONLY = /^read-only[ \t]+/;

/** Reads one secret per line. A `#` at the start of a line, or after a blank, begins a comment. */
export function parseSecretFile({ name, text }: NamedText, role: SecretRole): SecretFile {
  const hasTokens = role !== 'peerSecrets';
  const syntax = `A comment begins with #${hasTokens ? ', and a token that cannot write with `read-only `' : ''}`;
  const secrets: string[] = [];
  const readOnly = new Set<string>();
  // Keyed by the mistake, so that a long file causes few messages.
  const [refusals, warnings] = [new Map<string, string>(), new Map<string, string>()];
  let malformed: string | undefined;
  const lines = text.split('\n');
  for (const [index, line] of lines.entries()) {
    const entry = line.replace(/(?:^|\s)#.*/s, '').trim();
    if (entry === '') continue;
    const secret = hasTokens ? entry.replace(READ_ONLY, '') : entry;
    const where = `line ${index + 1} of ${name}`;
    if (!isSecret(secret)) {
      malformed ??= `${where} is ${BAD_SECRET}. ${syntax}`;
      continue;
    }
    const canWrite = role === 'acceptedTokens' && secret === entry;
    const refusal = commentMistake(secret) ?? (canWrite ? readOnlyMistake(line, lines[index - 1]) : undefined);
    if (refusal === undefined) secrets.push(secret);
    else if (!refusals.has(refusal)) refusals.set(refusal, `${where} ${refusal}`);
    if (secret !== entry) readOnly.add(secret);
    const mistake = secretMistake(secret);
    if (mistake !== undefined && !warnings.has(mistake)) warnings.set(mistake, `${where} ${mistake}`);
  }
  return { secrets, readOnly, malformed, refusals: [...refusals.values()], warnings: [...warnings.values()] };
}

/** `ro` counts only between characters that a random token lacks. */
const READ_ONLY_ATTEMPT = /read[-_ ]?only|(?:^|[\s#:,;=([])ro(?:$|[\s:,;=)\]])/i;
/** Not `# read-only TOKEN`, which is a revoked token. Without its `#` it is malformed, but a running node reads on. */
const READ_ONLY_HEADING = /^[#\s=[-]*read[-_ ]?only(?:\W*$| tokens?(?:[\s:]|$)| \()/i;

/** Describes the line of a token that could write, if it or its heading says otherwise. */
function readOnlyMistake(line: string, previous = ''): string | undefined {
  if (!READ_ONLY_ATTEMPT.test(line) && !READ_ONLY_HEADING.test(previous)) return undefined;
  return 'looks read-only, but its token could write: write the line as `read-only TOKEN`, with a space, or reword the comment';
}

/** A comment of another language, or a heading such as `---staff---`. Random base64url may begin with three dashes. */
const FOREIGN_COMMENT = /^(?:\/\/|;|===|---(?:-|.*---$))/;
/** One in 4096 of these begins with `//`. Two slashes before a token of the usual lengths give no multiple of four. */
const BASE64 = /^(?:[a-z\d+/]{4})*(?:[a-z\d+/]{2}==|[a-z\d+/]{3}=)?$/i;

function commentMistake(secret: string): string | undefined {
  if (hasLetterOrDigit(secret) && (!FOREIGN_COMMENT.test(secret) || BASE64.test(secret))) return undefined;
  return 'looks like a separator or a comment: begin it with #, or replace it with a secret from `openssl rand -hex 32`';
}

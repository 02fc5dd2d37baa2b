// Makes text from other processes, or from the user's errors, safe to show in a log or a terminal.

/** Characters that a terminal interprets, hides, or treats as a line break. */
const UNSEEN = /[\p{Cc}\p{Cf}\u2028\u2029]/gu;
const SHORT_ESCAPES: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' };

/**
 * Escapes control characters, so that `text` stays on one line and cannot drive a terminal. Everything that is written
 * to a log or a terminal passes through here. A second pass changes nothing, and a line of JSON keeps its meaning.
 */
export function printable(text: string): string {
  return text.replace(UNSEEN, (character) => SHORT_ESCAPES[character] ?? escapeUnits(character));
}

/** Returns the redacted stack trace of `error` with one frame per line. Line breaks in its message are escaped. */
export function printableStack(error: Error): string {
  const [heading, frames] = redactedStack(error);
  return printable(heading) + frames.split(FRAME_START).map(printable).join('\n');
}

/** The two parts of a stack trace are limited separately, so that a long message does not displace the frames. */
export function redactedStack({ stack, message }: Error): readonly [heading: string, frames: string] {
  const [text, heading] = [String(stack ?? message), String(message)];
  const at = text.indexOf(heading);
  const end = at < 0 ? 0 : at + heading.length;
  return [redacted(text.slice(0, end)), redacted(text.slice(end), MAX_FRAMES_LENGTH)];
}

const MAX_FRAMES_LENGTH = 8_000;
const FRAME_START = /\n(?= +at )/;

/** Escapes each UTF-16 code unit as JSON does. */
function escapeUnits(text: string): string {
  let escaped = '';
  for (let at = 0; at < text.length; at++) escaped += `\\u${text.charCodeAt(at).toString(16).padStart(4, '0')}`;
  return escaped;
}

const MAX_REMOTE_LENGTH = 1_024;

/** Returns `text` as {@link printable} does, in at most `maxLength` characters. An ellipsis marks a cut. */
export function sanitizeRemoteText(text: string, maxLength = MAX_REMOTE_LENGTH): string {
  const line = printable(text.slice(0, maxLength + 1));
  // Also replaces half of a surrogate pair, which the cut may leave and UTF-8 cannot encode.
  return (line.length > maxLength ? `${line.slice(0, maxLength - 1)}…` : line).replace(/\p{Cs}/gu, '?');
}

export const MAX_ERROR_LENGTH = 200;

/** Like {@link sanitizeRemoteText}, for an application's error. It is also {@link redacted}, and its white space collapsed. */
export function shortLine(text: string, maxLength = MAX_ERROR_LENGTH): string {
  return sanitizeRemoteText(redacted(text).replace(/\s+/g, ' '), maxLength);
}

/** The forms of a word that is no value. Mixed case, hyphens and digits in general would also admit passwords and ids. */
const PLAIN_WORDS: readonly RegExp[] = [
  /^([A-Z]?[a-z]{1,14}|[A-Z]{1,12}|\d{1,3})$/,
  /^[A-Z]?[a-z]{1,6}n['’]t$/,
  // S3, EC2, PostgreSQL, TypeError
  /^([A-Z]{1,2}\d|[A-Z][a-z]{1,9}(SQL|DB|MQ|AI|Error))$/,
  /^(SQLite|GitHub|GitLab|OAuth|JetStream|gRPC|I\/O|IPv[46])$/,
  /^(e-mail|read-only|rate-limit(ed)?|non-(empty|existent|retryable|zero)|time-out)$/i,
];

/**
 * Cuts an error off before its first value. Statuses, records and metrics have many readers and are stored for long, and
 * errors quote command lines, connection strings and customers' data. So only plain words and status codes pass.
 */
export function openingWords(error: string): string {
  const words = error.trim().split(/\s+/);
  const isPlain = (word: string): boolean => PLAIN_WORDS.some((form) => form.test(word.replace(/[,.:]$/, '')));
  const introducesValue = (word = ''): boolean => /:$|pass|pwd|secret|token|key|credential|bearer|basic/i.test(word);
  const end = words.findIndex((word, index) => !isPlain(word) || introducesValue(words[index - 1]));
  return (end === -1 ? words : [...words.slice(0, end), '...']).join(' ');
}

const MAX_MESSAGE_LENGTH = 2_000;
/** From the scheme of a URL to its last `@`, since passwords often have an unescaped `/`, `?` or `@`. */
const LOGIN = /:\/\/(?!\/)((?:(?!:\/\/)[^\s"])*)@((?:(?![a-z]{0,16}:\/\/)[^\s"])*)/g;
/** After such a host, the `@` of a web address is part of its path or query: `https://registry.example/@scope/name`. */
const WEB_HOST = /^(?:localhost|[\w-]+(?:\.[\w-]+)+|\[[\da-f:]+\])(?::\d+)?[/?]/i;
/** A parameter of a query, a fragment or a connection string, without the punctuation of the sentence around it. */
const PARAMETER = /([?&#;][\w.%$[\]-]+=)[^\s"&]*[^\s"&'*),.:>…]/g;

/**
 * Limits the length of an error's text, and hides the logins and parameter values of URLs, which HTTP and database
 * clients put into their errors. All values are hidden, because a key can have any name.
 */
export function redacted(text: string, maxLength = MAX_MESSAGE_LENGTH): string {
  // Cutting first bounds the cost of the regular expressions. A URL that is cut may have lost the `@` after its password.
  const kept = text.length > maxLength ? `${text.slice(0, maxLength - 1).replace(/:\/\/[^\s"]*$/, '://')}…` : text;
  return kept
    .replace(LOGIN, (url, login: string, rest: string, at: number) => {
      if (WEB_HOST.test(login) && (kept.endsWith('http', at) || kept.endsWith('https', at))) return url;
      // This is either a password that looks like a query, or a parameter with an `@`, so neither side can be shown.
      return /[?&#;][^?&#;]*=/.test(login) ? '://***' : `://***@${rest}`;
    })
    .replace(PARAMETER, '$1***');
}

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

/** Returns the stack trace of `error` with one frame per line. Line breaks in its message are escaped. */
export function printableStack({ stack, message }: Error): string {
  const [text, heading] = [String(stack ?? message), String(message)];
  const at = text.indexOf(heading);
  const end = at < 0 ? 0 : at + heading.length;
  return printable(text.slice(0, end)) + text.slice(end).split(FRAME_START).map(printable).join('\n');
}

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
/** Text beyond this is dropped before redaction, which bounds the cost of the regular expressions. */
const MAX_SCANNED = 2_000;

/**
 * Like {@link sanitizeRemoteText}, for the message of an application's error. It also collapses white space, and redacts
 * the credentials of URLs, which database clients often put into their errors.
 */
export function shortLine(text: string, maxLength = MAX_ERROR_LENGTH): string {
  const redacted = text.slice(0, MAX_SCANNED).replace(/:\/\/[^\s/"]*@/g, '://***@');
  return sanitizeRemoteText(redacted.replace(/\s+/g, ' '), maxLength);
}

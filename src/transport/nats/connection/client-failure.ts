import { isError } from '../../../base/errors.js';

/** The reason why a client has no connection, in the same form for both client packages. */
export interface ClientFailure {
  /**
   * `away`: no answer, or none in time. `login`: the server does not accept this user. `other`: a certificate, a limit
   * of the server, or a local file.
   */
  readonly kind: 'away' | 'login' | 'other';
  /** The reason in words, without a full stop. */
  readonly text: string;
}

const AWAY =
  /connection refused|connection closed|time-?out|disconnect|ECONN|EPIPE|ETIMEDOUT|EHOST|ENET|ENOTFOUND|EAI_|socket hang up/i;
const LOGIN = /authorization violation|authentication (?:expired|revoked|timeout)|bad.(?:creds|authentication)/i;

/** Clearer words for some of the clients' own. */
const WORDS: ReadonlyMap<string, string> = new Map([
  ['timeout', 'no answer in time'],
  // Seen where a gateway takes connections for a server that is away.
  ['error connecting - node provided an undefined error', 'connection closed'],
  // nats 2.x drops the server's own words here.
  ['nats protocol err', 'the server ended it; its log says why'],
  ['tls', 'the server has no TLS, which is asked for'],
  ["server does not support 'tls'", 'the server has no TLS, which is asked for'],
]);

/**
 * Reads an error of a client. `nats` 2.x gives codes such as `AUTHORIZATION_VIOLATION`, or the server's words in
 * quotation marks; 3.x gives errors.
 */
export function readClientFailure(error: unknown): ClientFailure {
  const said = isError(error) ? error.message || String(Reflect.get(error, 'code') ?? error.name) : String(error);
  const bare = said.replace(/^'(.*)'$/, '$1');
  const plain = /^[A-Z_]+$/.test(bare) ? bare.toLowerCase().replaceAll('_', ' ') : bare;
  const text = WORDS.get(plain.toLowerCase()) ?? plain;
  if (LOGIN.test(plain)) return { kind: 'login', text };
  const code = isError(error) ? String(Reflect.get(error, 'code')) : '';
  return { kind: [plain, text, code].some((each) => AWAY.test(each)) ? 'away' : 'other', text };
}

import { timingSafeEqual } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { isIP } from 'node:net';
import { UsageError } from '../exit.js';
import { TOKEN_HEADER } from './page-protocol.js';

/** The reason to refuse a request. */
export interface GuardRefusal {
  readonly status: number;
  readonly message: string;
  readonly headers?: Readonly<Record<string, string>>;
}

/**
 * Decides who may ask. A web site that is open in another tab could attack this server in two ways. It can make the
 * browser send requests here: the `origin` shows this. It can make its own host name resolve to this machine (DNS
 * rebinding): the `host` shows this. IP addresses and `localhost` belong to no web site. All other host names have to
 * be allowed.
 */
export class RequestGuard {
  readonly #names: ReadonlySet<string>;

  /** @param names the host names of this server, besides IP addresses and `localhost`. */
  constructor(names: readonly string[]) {
    this.#names = new Set(['localhost', ...names.map((name) => name.toLowerCase())]);
  }

  /** Returns the reason to send nothing in answer to `request`, if there is one. */
  refusalToRead({ headers, url }: IncomingMessage): GuardRefusal | undefined {
    const { host = '', origin } = headers;
    const name = hostName(host);
    if (name === undefined || !(this.#names.has(name) || isIP(name) !== 0)) {
      return {
        status: 421,
        message: `this is not ${JSON.stringify(host)}: start graft dashboard with --allow-host for it`,
      };
    }
    const site = headers['sec-fetch-site'] ?? 'none';
    const isOther = (origin !== undefined && !isOriginOf(origin, host)) || !['same-origin', 'none'].includes(`${site}`);
    // Following a link to the page is allowed, wherever the link is. It is not allowed for the events: nobody links to
    // them, and they have few places.
    const isLink = url === '/' && headers['sec-fetch-mode'] === 'navigate' && origin === undefined;
    return isOther && !isLink ? { status: 403, message: 'another site asks: only this page may' } : undefined;
  }

  /** Returns the reason to refuse a command, if there is one. */
  refusalToCommand(request: IncomingMessage, token: string): GuardRefusal | undefined {
    const { headers } = request;
    const refused = this.refusalToRead(request);
    if (refused !== undefined) return refused;
    if (headers.origin === undefined) return { status: 403, message: 'no origin is named: only this page may ask' };
    const given = headers[TOKEN_HEADER];
    if (typeof given === 'string' && isEqual(given, token)) return undefined;
    return { status: 403, message: 'this is no page of this start of graft dashboard: load it again' };
  }
}

/** Returns the host without its port, and an IPv6 address without its brackets. */
function hostName(host: string): string | undefined {
  const [, bracketed, plain] = /^(?:\[([\da-f:.]+)\]|([\w.-]+))(?::\d{1,5})?$/i.exec(host) ?? [];
  return (bracketed ?? plain)?.toLowerCase();
}

/** Compares the origin with the host. With a proxy in front, the page may have an https address. */
function isOriginOf(origin: string, host: string): boolean {
  return origin === `http://${host}` || origin === `https://${host}`;
}

/** Compares in constant time, so that the time does not show how much of the token is right. */
function isEqual(given: string, token: string): boolean {
  const [one, other] = [Buffer.from(given), Buffer.from(token)];
  return one.length === other.length && timingSafeEqual(one, other);
}

/**
 * Checks the names in `--allow-host`.
 * @throws UsageError for a text that is never a host name in a browser. Allowing it would have no effect.
 */
export function parseAllowedNames(names: readonly string[]): readonly string[] {
  const wrong = names.find((name) => !/^[\w.-]+$/.test(name));
  if (wrong === undefined) return names;
  throw new UsageError(
    `--allow-host has ${JSON.stringify(wrong)}: give names, without scheme and port, and commas between`,
  );
}

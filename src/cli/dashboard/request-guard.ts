import { timingSafeEqual } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { isIP } from 'node:net';
import { UsageError } from '../exit.ts';
import { TOKEN_HEADER } from './page-protocol.ts';

export interface GuardRefusal {
  readonly status: number;
  readonly message: string;
  readonly headers?: Readonly<Record<string, string>>;
}

/**
 * Protects the server from a web site that is open in another tab. Such a site can make the browser send requests here
 * (CSRF), which `origin` reveals. It can also make its own host name resolve to this machine (DNS rebinding), which
 * `host` reveals. IP addresses and `localhost` belong to no web site; any other host name must be allowed explicitly.
 */
export class RequestGuard {
  readonly #names: ReadonlySet<string>;

  /** @param names the host names of this server, besides IP addresses and `localhost`. */
  constructor(names: readonly string[]) {
    this.#names = new Set(['localhost', ...names.map((name) => name.toLowerCase())]);
  }

  /** Returns the reason to reject `request`, if there is one. */
  refusalToRead({ headers, url }: IncomingMessage): GuardRefusal | undefined {
    const { host = '', origin } = headers;
    const name = hostName(host);
    if (name === undefined || !(this.#names.has(name) || isIP(name) !== 0)) {
      return {
        status: 421,
        message: `the host ${JSON.stringify(host)} is not allowed: start graft dashboard with --allow-host for it`,
      };
    }
    const site = headers['sec-fetch-site'] ?? 'none';
    const isOther = (origin !== undefined && !isOriginOf(origin, host)) || !['same-origin', 'none'].includes(`${site}`);
    // A link from any site may open the page, but nothing else.
    const isLink = url === '/' && headers['sec-fetch-mode'] === 'navigate' && origin === undefined;
    return isOther && !isLink ? { status: 403, message: 'cross-site requests are not allowed' } : undefined;
  }

  /** Returns the reason to refuse a command, if there is one. */
  refusalToCommand(request: IncomingMessage, token: string): GuardRefusal | undefined {
    const { headers } = request;
    const refused = this.refusalToRead(request);
    if (refused !== undefined) return refused;
    if (headers.origin === undefined)
      return { status: 403, message: 'the Origin header is missing: only the page may send this request' };
    const sent = headers[TOKEN_HEADER];
    if (typeof sent === 'string' && isEqual(sent, token)) return undefined;
    return { status: 403, message: 'the token is not from this run of graft dashboard: reload the page' };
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
function isEqual(sent: string, token: string): boolean {
  const [one, other] = [Buffer.from(sent), Buffer.from(token)];
  return one.length === other.length && timingSafeEqual(one, other);
}

/**
 * Validates the names in `--allow-host`.
 * @throws UsageError for a name that a browser would never send, so that allowing it would have no effect.
 */
export function parseAllowedNames(names: readonly string[]): readonly string[] {
  const wrong = names.find((name) => !/^[\w.-]+$/.test(name));
  if (wrong === undefined) return names;
  throw new UsageError(
    `--allow-host has ${JSON.stringify(wrong)}: give comma-separated host names, without scheme or port`,
  );
}

import { isIPv6 } from 'node:net';
import { GraftError } from '../../../protocol/errors.js';
import { describe } from '../../../protocol/names.js';
import type { NatsConnectOptions } from '../connection/connection-like.js';

/** The address of one server, and the login for it. */
export interface ServerAddress {
  /** `host:port`. */
  readonly hostPort: string;
  readonly host: string;
  /** The login in the address itself: `nats://user:password@host`, or `nats://token@host`. It overrides the options. */
  readonly login: Login | undefined;
  /** The name in the server's certificate, if the host is an IP address that another server has announced. */
  readonly certificateName?: string | undefined;
}

export type Login = { readonly user: string; readonly pass: string } | { readonly token: string };

export interface ServerList {
  readonly addresses: readonly ServerAddress[];
  /** True if any address says `tls://`: then nothing may be sent to a server without TLS, not even to the others. */
  readonly needsTls: boolean;
}

const DEFAULT_PORT = 4222;
const SCHEMES: ReadonlySet<string> = new Set(['nats', 'tls']);
/** The parts of an address: scheme, user information up to the last `@`, host, port. */
const ADDRESS = /^(?:([a-z][a-z\d+.-]*):\/\/)?(?:(.*)@)?(\[[\da-f:.]+\]|[^\s:/?#@[\]]+)(?::(\d{1,5}))?\/?$/i;

/**
 * Reads the servers in `options`, as the Go client does.
 * @throws GraftError `INVALID_OPTION` for an address with a part that would be ignored. The error shows no password.
 */
export function parseServers({ servers, port, tls }: NatsConnectOptions): ServerList {
  const given = [servers ?? []].flat().flatMap((text) => (typeof text === 'string' ? text.split(',') : [text]));
  if (given.length > 0 && port !== undefined) {
    throw new GraftError('INVALID_OPTION', `port is ${describe(port)}, and servers are given: write host:port there`);
  }
  const texts = given.length === 0 ? [`127.0.0.1:${port ?? DEFAULT_PORT}`] : given;
  const parsed = texts.map(parseAddress);
  const needsTls = parsed.some(({ scheme }) => scheme === 'tls');
  if (needsTls && tls === null) {
    throw new GraftError(
      'INVALID_OPTION',
      'tls is null, which forbids TLS, and a server is tls://: change one of them',
    );
  }
  return { addresses: parsed.map(({ address }) => address), needsTls };
}

function parseAddress(text: unknown): { readonly scheme: string; readonly address: ServerAddress } {
  if (typeof text !== 'string') throw refuse(text, 'give nats://host:port');
  const [, scheme = 'nats', userInfo, host = '', port = String(DEFAULT_PORT)] =
    ADDRESS.exec(isIPv6(text) ? `[${text}]` : text.trim()) ?? [];
  if (host === '' || Number(port) > 65_535) throw refuse(text, 'give nats://host:port, and nothing after the port');
  if (!SCHEMES.has(scheme.toLowerCase())) throw refuse(text, `${scheme}:// is not supported: give nats:// or tls://`);
  const address = { hostPort: `${host}:${port}`, host: host.replace(/^\[|\]$/g, ''), login: readLogin(userInfo, text) };
  return { scheme: scheme.toLowerCase(), address };
}

function readLogin(userInfo: string | undefined, text: string): Login | undefined {
  if (userInfo === undefined || userInfo === '') return undefined;
  const colon = userInfo.indexOf(':');
  try {
    if (colon < 0) return { token: decodeURIComponent(userInfo) };
    return {
      user: decodeURIComponent(userInfo.slice(0, colon)),
      pass: decodeURIComponent(userInfo.slice(colon + 1)),
    };
  } catch {
    throw refuse(text, 'a % in a user, password or token is written %25');
  }
}

function refuse(text: unknown, advice: string): GraftError {
  return new GraftError('INVALID_OPTION', `the NATS server ${describeAddress(text)} cannot be used: ${advice}`);
}

/** Describes an address for a message, without its login. */
export function describeAddress(text: unknown): string {
  return describe(typeof text === 'string' ? text.replace(/^([a-z][a-z\d+.-]*:\/\/)?.*@/i, '$1…@') : text);
}

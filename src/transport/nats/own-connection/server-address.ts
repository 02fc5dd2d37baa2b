import { isIPv6 } from 'node:net';
import { GraftError } from '../../../base/errors.js';
import { describe } from '../../../base/names.js';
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
  const given = splitServers(servers);
  if (given.length > 0 && port !== undefined) {
    throw new GraftError('INVALID_OPTION', `port is ${describe(port)}, and servers are given: write host:port there`);
  }
  const parsed = (given.length === 0 ? splitServers(`127.0.0.1:${port ?? DEFAULT_PORT}`) : given).map(parseAddress);
  const needsTls = parsed.some(({ scheme }) => scheme === 'tls');
  if (needsTls && tls === null) {
    throw new GraftError(
      'INVALID_OPTION',
      'tls is null, which forbids TLS, and a server is tls://: change one of them',
    );
  }
  return { addresses: parsed.map(({ address }) => address), needsTls };
}

function parseAddress({ text, shown }: GivenAddress): { readonly scheme: string; readonly address: ServerAddress } {
  if (typeof text !== 'string') throw refuse(shown, 'give nats://host:port');
  const [, scheme = 'nats', userInfo, host = '', port = String(DEFAULT_PORT)] =
    ADDRESS.exec(isIPv6(text) ? `[${text}]` : text.trim()) ?? [];
  if (host === '' || Number(port) > 65_535) throw refuse(shown, 'give nats://host:port, and nothing after the port');
  if (!SCHEMES.has(scheme.toLowerCase())) throw refuse(shown, `${scheme}:// is not supported: give nats:// or tls://`);
  const address = {
    hostPort: `${host}:${port}`,
    host: host.replace(/^\[|\]$/g, ''),
    login: readLogin(userInfo, shown),
  };
  return { scheme: scheme.toLowerCase(), address };
}

function readLogin(userInfo: string | undefined, shown: string): Login | undefined {
  if (userInfo === undefined || userInfo === '') return undefined;
  const colon = userInfo.indexOf(':');
  try {
    if (colon < 0) return { token: decodeURIComponent(userInfo) };
    return {
      user: decodeURIComponent(userInfo.slice(0, colon)),
      pass: decodeURIComponent(userInfo.slice(colon + 1)),
    };
  } catch {
    throw refuse(shown, 'a % in a user, password or token is written %25');
  }
}

function refuse(shown: string, advice: string): GraftError {
  return new GraftError('INVALID_OPTION', `the NATS server ${shown} cannot be used: ${advice}`);
}

/** One entry of `servers`, and how a message may show it. */
export interface GivenAddress {
  readonly text: string;
  /** Has no login and no query. */
  readonly shown: string;
}

/** Splits `servers` at its commas. An entry that is no string is passed on as it is, for the parser to refuse. */
export function splitServers(servers: NatsConnectOptions['servers']): readonly GivenAddress[] {
  return [servers ?? []].flat().flatMap((entry) => {
    if (typeof entry !== 'string') return [{ text: entry, shown: describe(entry) }];
    return entry.split(',').map((text, index, all) => {
      // This may be the first part of a password that has a comma in it.
      const mayBeSecret = !text.includes('@') && all.slice(index).some((later) => later.includes('@'));
      const withoutLogin = text.trim().replace(/^([a-z][a-z\d+.-]*:\/\/)?.*@/is, '$1…@');
      return { text, shown: mayBeSecret ? `at position ${index + 1}` : describe(withoutLogin.replace(/[?#].*/s, '')) };
    });
  });
}

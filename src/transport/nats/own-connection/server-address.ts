import { isIP, isIPv6 } from 'node:net';
import { GraftError } from '../../../base/errors.js';
import { describe } from '../../../base/names.js';
import type { NatsConnectOptions } from '../connection-like.js';

export interface ServerAddress {
  readonly hostPort: string;
  readonly host: string;
  /** The login in the address itself: `nats://user:password@host`, or `nats://token@host`. It overrides the options. */
  readonly login: Login | undefined;
  /** The name in the server's certificate, if the host is an IP address that another server has announced. */
  readonly certificateName?: string | undefined;
}

type Login = { readonly user: string; readonly pass: string } | { readonly token: string };

interface ServerList {
  readonly addresses: readonly ServerAddress[];
  /** Whether any address is `tls://`. Then TLS is required of all servers. */
  readonly needsTls: boolean;
}

const DEFAULT_PORT = 4222;
const SCHEMES: ReadonlySet<string> = new Set(['nats', 'tls']);
/** The parts of an address: scheme, user information up to the last `@`, host, port. */
const ADDRESS = /^(?:([a-z][a-z\d+.-]*):\/\/)?(?:(.*)@)?(\[[\da-f:.]+\]|[^\s:/?#@[\]]+)(?::(\d{1,5}))?\/?$/i;

/**
 * Parses the servers in `options` as the Go client does.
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
  if (typeof text !== 'string') throw invalidServer(shown, 'give nats://host:port');
  const [, scheme = 'nats', userInfo, host = '', port = String(DEFAULT_PORT)] =
    ADDRESS.exec(isIPv6(text) ? `[${text}]` : text.trim()) ?? [];
  if (host === '' || Number(port) > 65_535)
    throw invalidServer(shown, 'give nats://host:port, and nothing after the port');
  if (!SCHEMES.has(scheme.toLowerCase()))
    throw invalidServer(shown, `${scheme}:// is not supported: give nats:// or tls://`);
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
    throw invalidServer(shown, 'a % in a user, password or token is written %25');
  }
}

function invalidServer(shown: string, advice: string): GraftError {
  return new GraftError('INVALID_OPTION', `the NATS server ${shown} cannot be used: ${advice}`);
}

export interface GivenAddress {
  readonly text: string;
  /** For messages: without login and query. */
  readonly shown: string;
}

/** Splits `servers` at its commas. An entry that is not a string is passed on for the parser to reject. */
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

/**
 * The servers to dial: first those in the options, then other members of the cluster that a server has announced. The
 * clients keep such a list too, but remove every server that was down when they first connected. A node that started
 * during a rolling restart would then know only one server until it exits.
 */
export class ServerPool {
  #announced: readonly ServerAddress[] = [];
  #lostLast: string | undefined;

  /** @throws GraftError `INVALID_OPTION`, as {@link parseServers}. */
  inOrder(options: NatsConnectOptions): ServerList {
    const { addresses, needsTls } = parseServers(options);
    const known = new Set(addresses.map(({ hostPort }) => hostPort));
    const announced = options.ignoreClusterUpdates === true ? [] : this.#announced;
    const others = announced.filter(({ hostPort }) => !known.has(hostPort));
    const arrange = options.noRandomize === true ? (list: readonly ServerAddress[]) => list : shuffled;
    const all = [...arrange(addresses), ...arrange(others)];
    // It goes last because it may accept connections and stay silent, which costs a whole dial timeout.
    const isLostLast = ({ hostPort }: ServerAddress): boolean => hostPort === this.#lostLast;
    return { addresses: [...all.filter((each) => !isLostLast(each)), ...all.filter(isLostLast)], needsTls };
  }

  /** Moves `address` behind the other servers. */
  lose({ hostPort }: ServerAddress): void {
    this.#lostLast = hostPort;
  }

  /** Records the cluster members that the server at `address` has announced on `connection`. */
  learn(connection: object, address: ServerAddress): void {
    const info = Object(Reflect.get(connection, 'info'));
    const urls: unknown = info.connect_urls;
    if (!Array.isArray(urls)) return;
    const usesTls = info.tls_required === true || info.tls_available === true;
    const name = address.certificateName ?? (isIP(address.host) === 0 ? address.host : undefined);
    this.#announced = urls.flatMap(addressesIn).map((each) => ({
      ...each,
      // As in the Go client, reuse the login and the certificate name of the server that announced it.
      login: address.login,
      certificateName: usesTls && isIP(each.host) !== 0 ? name : undefined,
    }));
  }
}

/** Skips announced addresses that cannot be dialed. */
function addressesIn(url: unknown): readonly ServerAddress[] {
  try {
    return typeof url === 'string' ? parseServers({ servers: url }).addresses : [];
  } catch {
    return [];
  }
}

/** The same server at one of the IP addresses of its name. */
export function atIpAddress({ host, hostPort, login }: ServerAddress, ip: string): ServerAddress {
  const port = hostPort.slice(hostPort.lastIndexOf(':') + 1);
  return { hostPort: `${isIPv6(ip) ? `[${ip}]` : ip}:${port}`, host: ip, login, certificateName: host };
}

function shuffled<T>(list: readonly T[]): readonly T[] {
  return list
    .map((each) => ({ each, at: Math.random() }))
    .sort((one, other) => one.at - other.at)
    .map(({ each }) => each);
}

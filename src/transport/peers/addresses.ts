import { GraftError } from '../../base/errors.ts';
import { isRecord } from '../../base/json.ts';
import { type NodeId, parseNodeId } from '../../base/names.ts';
import { invalidOption } from '../../base/options.ts';

const LOOPBACK = /^(?:localhost|127(?:\.\d{1,3}){3}|(?:::ffff:)?127(?:\.\d{1,3}){3}|\[?::1\]?)$/i;

/** Whether `host`, a name or an address, is reachable only from this machine. */
export function isLoopback(host: string): boolean {
  return LOOPBACK.test(host);
}

/** A transport on which nodes reach each other by address. */
export interface PeerProtocol {
  readonly name: string;
  readonly driver: string;
  /** The schemes of its addresses, without and with TLS. */
  readonly plain: string;
  readonly secure: string;
}

export const HTTP: PeerProtocol = { name: 'HTTP', driver: 'HttpRpcDriver', plain: 'http:', secure: 'https:' };
export const GRPC: PeerProtocol = { name: 'gRPC', driver: 'GrpcRpcDriver', plain: 'grpc:', secure: 'grpcs:' };

export function peersAdvice({ secure }: PeerProtocol): string {
  return `give { peers: { a: '${secure}//a:7400', b: '${secure}//b:7400', c: '${secure}//c:7400' }, ... }`;
}

/**
 * Parses the option `peers` of a node.
 * @throws GraftError `INVALID_OPTION` or `INVALID_ID`.
 */
export function parsePeerAddresses(
  peers: Readonly<Record<string, string>> | undefined,
  protocol: PeerProtocol,
): ReadonlyMap<NodeId, URL> {
  if (!isRecord(peers) || peers instanceof Map) throw invalidOption('peers', peers, peersAdvice(protocol));
  const parsed = new Map<NodeId, URL>();
  for (const [key, address] of Object.entries(peers)) {
    const id = parseNodeId(key, 'an id among peers');
    const url = parseUrl(`peers.${id}`, address, protocol);
    const [owner] = [...parsed].find(([, { href }]) => href === url.href) ?? [];
    if (owner !== undefined) {
      throw new GraftError(
        'INVALID_OPTION',
        `peers.${owner} and peers.${id} are both ${url.href}: one address is one node`,
      );
    }
    parsed.set(id, url);
  }
  if (parsed.size === 0) throw new GraftError('INVALID_OPTION', `peers is empty: ${peersAdvice(protocol)}`);
  return parsed;
}

/** @throws GraftError `INVALID_OPTION`. */
export function parseUrl(name: string, address: unknown, protocol: PeerProtocol): URL {
  const url = typeof address === 'string' && URL.canParse(address) ? new URL(address) : undefined;
  const { plain, secure } = protocol;
  const isBare = url !== undefined && `${url.username}${url.password}${url.search}${url.hash}` === '';
  if (isBare && (url.protocol === plain || url.protocol === secure)) {
    if (protocol === HTTP) return url;
    // `URL` checks and normalizes the host only for the schemes of the web, and addresses are compared as text.
    const web = `http://${url.hostname}`;
    if (URL.canParse(web) && Number(url.port) > 0 && url.pathname.length <= 1) {
      return new URL(`${url.protocol}//${new URL(web).hostname}:${url.port}`);
    }
  }
  const form =
    protocol === HTTP
      ? 'an http: or https: address without user, query and fragment'
      : 'a grpc: or grpcs: address with a port, and without user, path and query';
  const other = [HTTP, GRPC].find(
    (each) => each !== protocol && [each.plain, each.secure].includes(url?.protocol ?? ''),
  );
  const hint = other === undefined ? '' : `, or use ${other.driver} on all nodes`;
  // Show only part of a URL, since a password in it must not reach a log.
  const shown = url === undefined ? withoutLogin(address) : `${url.protocol}//${url.host}…`;
  throw invalidOption(name, shown, `give ${form}, such as '${secure}//a:7400'${hint}`);
}

export interface HostAndPort {
  readonly host: string;
  readonly port: number;
}

export function endpointOf({ protocol, hostname, port }: URL): HostAndPort {
  const standardPort = protocol === 'https:' ? 443 : 80;
  // An IPv6 address has brackets only in a URL.
  return { host: hostname.replace(/^\[(.*)\]$/, '$1'), port: port === '' ? standardPort : Number(port) };
}

/** Hides what may be a password or token in an address, even if it cannot be parsed. */
export function withoutLogin(address: unknown): unknown {
  if (typeof address !== 'string') return address;
  // This is either a password with ? or #, or a query with @, so neither side can be shown.
  if (/[?#].*@/s.test(address)) return '…';
  return address.replace(/^.*@/s, '…@').replace(/([?#]).*/s, '$1…');
}

/** The protocol and credentials of a driver, which decide the addresses that it may use. */
export interface AddressPolicy {
  readonly protocol: PeerProtocol;
  readonly hasSecret: boolean;
  readonly tls: object | undefined;
}

/** An address travels in a header and in the list of members. */
const MAX_ADDRESS_LENGTH = 512;

/**
 * Parses an address that is not in `peers`.
 * @throws GraftError `INVALID_OPTION`.
 */
export function parseAddress(name: string, address: unknown, policy: AddressPolicy): URL {
  const url = parseUrl(name, address, policy.protocol);
  if (url.href.length > MAX_ADDRESS_LENGTH) {
    throw invalidOption(name, url.href, `give at most ${MAX_ADDRESS_LENGTH} characters`);
  }
  if (url.hostname === '0.0.0.0' || url.hostname === '[::]') {
    throw invalidOption(name, url.href, 'give the name or address at which the other nodes reach it');
  }
  checkAgainstPolicy(name, url, policy);
  return url;
}

/** @throws GraftError `INVALID_OPTION`. */
export function checkAgainstPolicy(name: string, url: URL, policy: AddressPolicy): void {
  const { secure } = policy.protocol;
  if (policy.tls !== undefined && url.protocol !== secure) {
    throw new GraftError('INVALID_OPTION', `${name} is ${url.href} and tls is given: give ${secure} addresses`);
  }
  requireLoopback(url.hostname, `${name} is ${url.href}`, policy);
}

/** Without credentials, only loopback addresses are allowed: anyone who can reach a node can depose its leader. */
export function requireLoopback(host: string, what: string, { tls, hasSecret }: AddressPolicy): void {
  if (tls !== undefined || hasSecret || isLoopback(host)) return;
  throw new GraftError(
    'INVALID_OPTION',
    `${what}: without secret or tls only loopback addresses (127.0.0.1, ::1, localhost) are served, since whoever ` +
      'reaches a node could vote; give all nodes a secret, or tls',
  );
}

/** More than the members of a cluster, each with an IPv4 and an IPv6 address. */
const MAX_RESOLVED = 64;

/** Resolves with no addresses if the lookup fails. */
type Lookup = (host: string) => Promise<readonly { readonly address: string }[]>;

/**
 * Returns an address for each machine behind a name. A connection by name would always reach the same one, which may be
 * the caller itself. Never rejects: a name that does not resolve is returned as it is, and the request to it fails.
 */
export async function resolveTarget(
  url: URL,
  { protocol, tls }: AddressPolicy,
  resolve: Lookup,
): Promise<readonly URL[]> {
  // A gateway that terminates TLS has a certificate for its name, and not for its IP addresses.
  if (url.protocol === protocol.secure && tls === undefined) return [url];
  const found = await resolve(endpointOf(url).host);
  if (found.length <= 1) return [url];
  return found.slice(0, MAX_RESOLVED).map(({ address }) => {
    const one = new URL(url);
    one.hostname = address.includes(':') ? `[${address}]` : address;
    return one;
  });
}

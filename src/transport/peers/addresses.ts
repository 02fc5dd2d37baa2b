import { GraftError } from '../../base/errors.js';
import { type NodeId, parseNodeId } from '../../base/names.js';
import { invalidOption } from '../../base/options.js';
import { isRecord } from '../json.js';

const LOOPBACK = /^(?:localhost|127(?:\.\d{1,3}){3}|(?:::ffff:)?127(?:\.\d{1,3}){3}|\[?::1\]?)$/i;

/** Whether `host`, a name or an address, is reachable only from this machine. */
export function isLoopback(host: string): boolean {
  return LOOPBACK.test(host);
}

export const PEERS_ADVICE = "give { peers: { a: 'https://a:7400', b: 'https://b:7400', c: 'https://c:7400' }, ... }";

/**
 * Parses the option `peers` of a node.
 * @throws GraftError `INVALID_OPTION` or `INVALID_ID`.
 */
export function parsePeerAddresses(peers: Readonly<Record<string, string>>): ReadonlyMap<NodeId, URL> {
  if (!isRecord(peers) || peers instanceof Map) throw invalidOption('peers', peers, PEERS_ADVICE);
  const parsed = new Map<NodeId, URL>();
  for (const [key, address] of Object.entries(peers)) {
    const id = parseNodeId(key, 'an id among peers');
    const url = parseAddress(id, address);
    const [owner] = [...parsed].find(([, { href }]) => href === url.href) ?? [];
    if (owner !== undefined) {
      throw new GraftError(
        'INVALID_OPTION',
        `peers.${owner} and peers.${id} are both ${url.href}: one address is one node`,
      );
    }
    parsed.set(id, url);
  }
  if (parsed.size === 0) throw new GraftError('INVALID_OPTION', `peers is empty: ${PEERS_ADVICE}`);
  return parsed;
}

function parseAddress(id: NodeId, address: unknown): URL {
  const url = typeof address === 'string' && URL.canParse(address) ? new URL(address) : undefined;
  const isPlain = url !== undefined && `${url.username}${url.password}${url.search}${url.hash}` === '';
  if (isPlain && (url.protocol === 'http:' || url.protocol === 'https:')) return url;
  // Show only part of a URL, since a password in it must not reach a log.
  throw invalidOption(
    `peers.${id}`,
    url === undefined ? withoutLogin(address) : `${url.protocol}//${url.host}…`,
    "give an http: or https: address without user, query and fragment, such as 'https://a:7400'",
  );
}

/** Hides what may be a password in an address that cannot be parsed. */
export function withoutLogin(address: unknown): unknown {
  return typeof address === 'string' ? address.replace(/^.*@/s, '…@').replace(/\?.*/s, '?…') : address;
}

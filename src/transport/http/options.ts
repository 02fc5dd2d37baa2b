import { GraftError } from '../../base/errors.js';
import { MAX_TIMER_MS } from '../../base/instants.js';
import { describe, type NodeId, parseNodeId } from '../../base/names.js';
import { checkOptions, type OptionGroup, type OptionNames } from '../../base/options.js';
import { isLoopback } from '../peers/addresses.js';
import {
  type CredentialOptions,
  checkCredentialOptions,
  type HttpTlsOptions,
  TLS_GROUP,
} from '../peers/credentials.js';
import type { UndiciLike } from './import-undici.js';

/** The address at which the driver's own server listens. */
export interface HttpListenOptions {
  /** Default: the host of this node's own address. */
  readonly host?: string;
  /** 1 to 65535. Default: the port of this node's own address. */
  readonly port?: number;
}

export interface HttpDriverOptions extends CredentialOptions {
  /**
   * The address of every node, this one included, by id: `http:` or `https:`. It may have a path, if a gateway in front
   * of the node removes it. Each address must lead to a single process, so never put a load balancer there. At an
   * `https:` address, the driver's own server speaks TLS only if `tls` is given. Without `tls`, a gateway must end TLS,
   * and `listen` tells where it reaches this node.
   */
  readonly peers: Readonly<Record<string, string>>;
  /** The path below which the routes are, the same on every node. Default `/cluster`. */
  readonly prefix?: string;
  /**
   * The address of the driver's own server. With `'mounted'` it opens none, and you mount `handler` into a server of
   * yours.
   */
  readonly listen?: HttpListenOptions | 'mounted';
  /** True if `POST /stepdown` is served. Default false. */
  readonly allowStepDown?: boolean;
  /** The format that this node writes. It reads both. Default `'protobuf'`. */
  readonly body?: 'protobuf' | 'json';
  /**
   * Milliseconds for which a request may hold up the next one to the same peer. 1 or more, and below the heartbeat
   * interval, so that the next heartbeat can be sent on time, on a second connection. A request is given up after
   * twelve times as long. Default: four fifths of the heartbeat interval.
   */
  readonly requestTimeoutMs?: number;
  /**
   * The undici module, if it cannot be imported by its name, as in some bundles. Default: the one that is installed.
   */
  readonly undici?: UndiciLike;
  /** Milliseconds that a connection to a peer may take to open, roughly. 1 to 2^31 - 1, default 2000. */
  readonly connectTimeoutMs?: number;
  /** Milliseconds that the body of a request may take to arrive. 1 to 2^31 - 1, default 2000. */
  readonly bodyTimeoutMs?: number;
}

const OPTIONS: OptionNames<HttpDriverOptions> = {
  peers: true,
  prefix: true,
  listen: true,
  secret: true,
  secretFile: true,
  tls: true,
  allowStepDown: true,
  body: true,
  requestTimeoutMs: true,
  undici: true,
  connectTimeoutMs: true,
  bodyTimeoutMs: true,
};
const GROUP: OptionGroup = { prefix: '', names: OPTIONS };
const LISTEN_NAMES: OptionNames<HttpListenOptions> = { host: true, port: true };
const LISTEN_GROUP: OptionGroup = { prefix: 'listen.', names: LISTEN_NAMES };

/** The options, checked, with every default filled in. */
export interface HttpSettings {
  readonly peers: ReadonlyMap<NodeId, URL>;
  readonly prefix: string;
  readonly listen: HttpListenOptions | 'mounted';
  /** True if requests must show a secret. */
  readonly hasSecret: boolean;
  readonly tls: HttpTlsOptions | undefined;
  readonly allowStepDown: boolean;
  readonly body: 'protobuf' | 'json';
  readonly undici: UndiciLike | undefined;
  readonly requestTimeoutMs: number | undefined;
  readonly connectTimeoutMs: number;
  readonly bodyTimeoutMs: number;
}

/**
 * Checks the options and fills in the defaults.
 * @throws GraftError `INVALID_OPTION` or `INVALID_ID` with the value and what to do.
 */
export function parseHttpOptions(options: HttpDriverOptions): HttpSettings {
  if (typeof options !== 'object' || options === null) throw invalid(`the options are ${describe(options)}`, EXAMPLE);
  checkOptions(options, GROUP, [LISTEN_GROUP, TLS_GROUP]);
  const {
    tls,
    secret,
    secretFile,
    listen = {},
    prefix = '/cluster',
    allowStepDown = false,
    body = 'protobuf',
  } = options;
  if (!/^(?:\/[\w.~-]+)+$/.test(prefix))
    throw invalid(`prefix is ${describe(prefix)}`, "give a path such as '/cluster'");
  checkCredentialOptions({ secret, secretFile, tls });
  if (typeof allowStepDown !== 'boolean')
    throw invalid(`allowStepDown is ${describe(allowStepDown)}`, 'give true or false');
  if (body !== 'protobuf' && body !== 'json') throw invalid(`body is ${describe(body)}`, "give 'protobuf' or 'json'");
  const settings: HttpSettings = {
    peers: parsePeers(options.peers),
    prefix,
    listen: checkListen(listen),
    hasSecret: (secret ?? secretFile) !== undefined,
    tls,
    allowStepDown,
    body,
    undici: options.undici,
    requestTimeoutMs:
      options.requestTimeoutMs === undefined ? undefined : checkMs('requestTimeoutMs', options.requestTimeoutMs),
    connectTimeoutMs: checkMs('connectTimeoutMs', options.connectTimeoutMs ?? 2_000),
    bodyTimeoutMs: checkMs('bodyTimeoutMs', options.bodyTimeoutMs ?? 2_000),
  };
  checkSecurity(settings);
  return settings;
}

const EXAMPLE = "give { peers: { a: 'https://a:7400', b: 'https://b:7400', c: 'https://c:7400' }, ... }";

function invalid(what: string, advice: string): GraftError {
  return new GraftError('INVALID_OPTION', `${what}: ${advice}`);
}

function parsePeers(peers: HttpDriverOptions['peers']): ReadonlyMap<NodeId, URL> {
  if (typeof peers !== 'object' || peers === null || Array.isArray(peers) || peers instanceof Map) {
    throw invalid(`peers is ${describe(peers)}`, EXAMPLE);
  }
  const parsed = new Map<NodeId, URL>();
  const owners = new Map<string, string>();
  for (const [key, address] of Object.entries(peers)) {
    const id = parseNodeId(key, 'an id among peers');
    const url = parseAddress(id, address);
    const owner = owners.get(url.href);
    if (owner !== undefined)
      throw invalid(`peers.${owner} and peers.${id} are both ${url.href}`, 'one address is one node');
    owners.set(url.href, id);
    parsed.set(id, url);
  }
  if (parsed.size === 0) throw invalid('peers is empty', EXAMPLE);
  return parsed;
}

function parseAddress(id: NodeId, address: unknown): URL {
  const url = typeof address === 'string' && URL.canParse(address) ? new URL(address) : undefined;
  const isPlain = url !== undefined && `${url.username}${url.password}${url.search}${url.hash}` === '';
  if (isPlain && (url.protocol === 'http:' || url.protocol === 'https:')) return url;
  // The URL is not shown whole, since a user and password in it must not get into a log.
  throw invalid(
    `peers.${id} is ${url === undefined ? describe(address) : describe(`${url.protocol}//${url.host}…`)}`,
    "give an http: or https: address without user, query and fragment, such as 'https://a:7400'",
  );
}

function checkListen(listen: HttpListenOptions | 'mounted'): HttpListenOptions | 'mounted' {
  if (listen === 'mounted') return listen;
  if (typeof listen !== 'object' || listen === null) {
    throw invalid(`listen is ${describe(listen)}`, "give { host, port } or 'mounted'");
  }
  checkOptions(listen, LISTEN_GROUP);
  const { host, port } = listen;
  if (host !== undefined && (typeof host !== 'string' || host === '')) {
    throw invalid(`listen.host is ${describe(host)}`, 'give a name or an address of this machine');
  }
  if (port !== undefined && !(Number.isInteger(port) && port >= 1 && port <= 65_535)) {
    throw invalid(`listen.port is ${describe(port)}`, 'give an integer from 1 to 65535');
  }
  return listen;
}

/**
 * Refuses addresses that other machines can reach without credentials. Anybody who can send messages to a node can
 * depose its leader.
 */
function checkSecurity({ peers, hasSecret, tls, listen }: HttpSettings): void {
  for (const [id, url] of peers) {
    if (tls !== undefined && url.protocol !== 'https:') {
      throw invalid(`peers.${id} is ${url.href} and tls is given`, 'give https: addresses');
    }
    if (tls === undefined && !hasSecret && !isLoopback(url.hostname))
      throw withoutCredentials(`peers.${id} is ${url.href}`);
  }
  if (tls !== undefined || hasSecret || listen === 'mounted') return;
  if (listen.host !== undefined && !isLoopback(listen.host)) throw withoutCredentials(`listen.host is ${listen.host}`);
}

function withoutCredentials(what: string): GraftError {
  return invalid(
    what,
    'without secret or tls only loopback addresses (127.0.0.1, ::1, localhost) are served, since whoever reaches a node ' +
      'could vote; give all nodes a secret, or tls',
  );
}

function checkMs(name: 'requestTimeoutMs' | 'connectTimeoutMs' | 'bodyTimeoutMs', value: number): number {
  // Timers take no longer delay. A longer one would end at once.
  if (Number.isFinite(value) && value >= 1 && value <= MAX_TIMER_MS) return value;
  throw invalid(`${name} is ${describe(value)}`, 'give milliseconds from 1 to 2^31 - 1');
}

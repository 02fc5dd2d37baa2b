import { GraftError } from '../../base/errors.js';
import { describe, type NodeId } from '../../base/names.js';
import {
  checkOptions,
  integerIn,
  milliseconds,
  type OptionGroup,
  type OptionTable,
  oneOf,
  orNull,
} from '../../base/options.js';
import {
  checkAgainstPolicy,
  PEERS_ADVICE,
  parseAddress,
  parsePeerAddresses,
  requireLoopback,
} from '../peers/addresses.js';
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
   * and `listen` tells where it reaches this node. A replica that has `address` needs no `peers`.
   */
  readonly peers?: Readonly<Record<string, string>> | undefined;
  /**
   * The address at which the others reach this replica. It announces that with every request, and the leader records it
   * in the list of members, so it may differ from one start to the next. Default: its entry in `peers`.
   */
  readonly address?: string | undefined;
  /** The path below which the routes are, the same on every node. Default `/cluster`. */
  readonly prefix?: string;
  /** Where the driver's own server listens. With `'mounted'` it opens none, and you mount `handler` into yours. */
  readonly listen?: HttpListenOptions | 'mounted';
  /** Whether `POST /stepdown` is served. Default false. */
  readonly allowStepDown?: boolean;
  /** Whether a replica accepts changes of members and backups from outside: `POST /admin`. Default false. */
  readonly allowAdmin?: boolean;
  /** The format that this node writes. It reads both. Default `'protobuf'`. */
  readonly body?: 'protobuf' | 'json';
  /**
   * Milliseconds for which a request may delay the next one to the same peer. At least 1, and below the heartbeat
   * interval, so that the next heartbeat can go out on time on a second connection. A request is aborted after twelve
   * times as long. Default: four fifths of the heartbeat interval.
   */
  readonly requestTimeoutMs?: number;
  /** The undici module, for bundles in which it cannot be imported by name. Default: the installed one. */
  readonly undici?: UndiciLike;
  /** Milliseconds that a connection to a peer may take to open, roughly. 1 to 2^31 - 1, default 2000. */
  readonly connectTimeoutMs?: number;
  /** Milliseconds that the body of a request may take to arrive. 1 to 2^31 - 1, default 2000. */
  readonly bodyTimeoutMs?: number;
}

const GROUP: OptionGroup = {
  prefix: '',
  names: {
    peers: true,
    address: true,
    prefix: { accepts: (prefix) => /^(?:\/[\w.~-]+)+$/.test(String(prefix)), advice: "give a path such as '/cluster'" },
    listen: {
      accepts: (listen) => listen === 'mounted' || (typeof listen === 'object' && listen !== null),
      advice: "give { host, port } or 'mounted'",
    },
    ...{ secret: true, secretFile: true, tls: true },
    allowStepDown: oneOf(true, false),
    allowAdmin: oneOf(true, false),
    body: oneOf('protobuf', 'json'),
    requestTimeoutMs: milliseconds(1),
    undici: true,
    connectTimeoutMs: orNull(milliseconds(1)),
    bodyTimeoutMs: orNull(milliseconds(1)),
  } satisfies OptionTable<HttpDriverOptions>,
};

const LISTEN_GROUP: OptionGroup = {
  prefix: 'listen.',
  names: {
    host: {
      accepts: (host) => typeof host === 'string' && host !== '',
      advice: 'give a name or an address of this machine',
    },
    port: integerIn(1, 65_535, 'give an integer from 1 to 65535'),
  } satisfies OptionTable<HttpListenOptions>,
};

/** The validated options, with defaults. */
export interface HttpSettings {
  readonly peers: ReadonlyMap<NodeId, URL>;
  readonly address: URL | undefined;
  readonly prefix: string;
  readonly listen: HttpListenOptions | 'mounted';
  readonly hasSecret: boolean;
  readonly tls: HttpTlsOptions | undefined;
  readonly allowStepDown: boolean;
  readonly allowAdmin: boolean;
  readonly body: 'protobuf' | 'json';
  readonly undici: UndiciLike | undefined;
  readonly requestTimeoutMs: number | undefined;
  readonly connectTimeoutMs: number;
  readonly bodyTimeoutMs: number;
}

/** @throws GraftError `INVALID_OPTION` or `INVALID_ID`, with the value and advice. */
export function parseHttpOptions(options: HttpDriverOptions): HttpSettings {
  if (typeof options !== 'object' || options === null) {
    throw new GraftError('INVALID_OPTION', `the options are ${describe(options)}: ${PEERS_ADVICE}`);
  }
  checkOptions(options, GROUP, [LISTEN_GROUP, TLS_GROUP]);
  checkCredentialOptions(options);
  const { listen = {} } = options;
  if (listen !== 'mounted') checkOptions(listen, LISTEN_GROUP);
  const { peers, address, tls } = options;
  const policy = { hasSecret: (options.secret ?? options.secretFile) !== undefined, tls };
  const settings: HttpSettings = {
    ...policy,
    peers: peers === undefined && address !== undefined ? new Map() : parsePeerAddresses(peers),
    address: address === undefined ? undefined : parseAddress('address', address, policy),
    prefix: options.prefix ?? '/cluster',
    listen,
    allowStepDown: options.allowStepDown ?? false,
    allowAdmin: options.allowAdmin ?? false,
    body: options.body ?? 'protobuf',
    undici: options.undici,
    requestTimeoutMs: options.requestTimeoutMs,
    connectTimeoutMs: options.connectTimeoutMs ?? 2_000,
    bodyTimeoutMs: options.bodyTimeoutMs ?? 2_000,
  };
  checkSecurity(settings);
  return settings;
}

function checkSecurity(settings: HttpSettings): void {
  const { peers, tls, listen } = settings;
  for (const [id, url] of peers) checkAgainstPolicy(`peers.${id}`, url, settings);
  if (listen !== 'mounted' && listen.host !== undefined) {
    requireLoopback(listen.host, `listen.host is ${listen.host}`, settings);
  }
  if (tls !== undefined && peers.size === 0 && tls.members === undefined) {
    const text = "tls is given without peers, so no certificate is a member's: give tls.members, such as 'kv-*'";
    throw new GraftError('INVALID_OPTION', text);
  }
}

/** @param intervalMs the heartbeat interval; `undefined` if the driver serves no node. */
export function requestTimeoutFor({ requestTimeoutMs }: HttpSettings, intervalMs: number | undefined): number {
  if (requestTimeoutMs === undefined) return 0.8 * (intervalMs ?? 100);
  if (intervalMs === undefined || requestTimeoutMs < intervalMs) return requestTimeoutMs;
  throw new GraftError(
    'CONTRADICTING_TIMINGS',
    `requestTimeoutMs (${requestTimeoutMs}) is not below heartbeatIntervalMs (${intervalMs}), so a request would ` +
      'delay the next heartbeat: give less, or leave it out',
  );
}

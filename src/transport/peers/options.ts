// The options that the HTTP and gRPC drivers have in common.
import { GraftError } from '../../base/errors.ts';
import { describe, type NodeId } from '../../base/names.ts';
import {
  checkOptions,
  integerIn,
  milliseconds,
  type OptionGroup,
  type OptionTable,
  oneOf,
  orNull,
} from '../../base/options.ts';
import {
  type AddressPolicy,
  checkAgainstPolicy,
  type PeerProtocol,
  parseAddress,
  parsePeerAddresses,
  peersAdvice,
  requireLoopback,
} from './addresses.ts';
import { type CredentialOptions, checkCredentialOptions, type HttpTlsOptions, TLS_GROUP } from './credentials.ts';

/** The address at which the driver's own server listens. */
export interface HttpListenOptions {
  /** Default: the host of this node's own address. */
  readonly host?: string;
  /** 1 to 65535. Default: the port of this node's own address. */
  readonly port?: number;
}

/** Each driver documents these in its own terms. */
interface PeerOptions extends CredentialOptions {
  readonly peers?: Readonly<Record<string, string>> | undefined;
  readonly address?: string | undefined;
  readonly listen?: HttpListenOptions | 'mounted';
  readonly allowStepDown?: boolean;
  readonly allowAdmin?: boolean;
  readonly connectTimeoutMs?: number;
}

export const PEER_OPTIONS = {
  peers: true,
  address: true,
  listen: {
    accepts: (listen: unknown) => listen === 'mounted' || (typeof listen === 'object' && listen !== null),
    advice: "give { host, port } or 'mounted'",
  },
  ...{ secret: true, secretFile: true, tls: true },
  allowStepDown: oneOf(true, false),
  allowAdmin: oneOf(true, false),
  connectTimeoutMs: orNull(milliseconds(1)),
} as const satisfies OptionTable<PeerOptions>;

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
export interface PeerSettings extends AddressPolicy {
  readonly peers: ReadonlyMap<NodeId, URL>;
  readonly address: URL | undefined;
  readonly listen: HttpListenOptions | 'mounted';
  readonly tls: HttpTlsOptions | undefined;
  readonly allowStepDown: boolean;
  readonly allowAdmin: boolean;
  readonly connectTimeoutMs: number;
}

/**
 * @param group all options of the driver.
 * @throws GraftError `INVALID_OPTION` or `INVALID_ID`, with the value and advice.
 */
export function parsePeerOptions(options: PeerOptions, group: OptionGroup, protocol: PeerProtocol): PeerSettings {
  if (typeof options !== 'object' || options === null) {
    throw new GraftError('INVALID_OPTION', `the options are ${describe(options)}: ${peersAdvice(protocol)}`);
  }
  checkOptions(options, group, [LISTEN_GROUP, TLS_GROUP]);
  checkCredentialOptions(options);
  const { listen = {} } = options;
  if (listen !== 'mounted') checkOptions(listen, LISTEN_GROUP);
  const { peers, address, tls } = options;
  const policy = { protocol, hasSecret: (options.secret ?? options.secretFile) !== undefined, tls };
  const settings: PeerSettings = {
    ...policy,
    peers: peers === undefined && address !== undefined ? new Map() : parsePeerAddresses(peers, protocol),
    address: address === undefined ? undefined : parseAddress('address', address, policy),
    listen,
    allowStepDown: options.allowStepDown ?? false,
    allowAdmin: options.allowAdmin ?? false,
    connectTimeoutMs: options.connectTimeoutMs ?? 2_000,
  };
  checkSecurity(settings);
  return settings;
}

function checkSecurity(settings: PeerSettings): void {
  const { peers, tls, listen } = settings;
  for (const [id, url] of peers) checkAgainstPolicy(`peers.${id}`, url, settings);
  if (listen === 'mounted') checkMountable(settings);
  else if (listen.host !== undefined) requireLoopback(listen.host, `listen.host is ${listen.host}`, settings);
  if (tls !== undefined && peers.size === 0 && tls.members === undefined) {
    const text = "tls is given without peers, so no certificate is a member's: give tls.members, such as 'kv-*'";
    throw new GraftError('INVALID_OPTION', text);
  }
}

/**
 * A proxy in front of the user's server need not mark what it forwards, so requests from anywhere can look local.
 * @throws GraftError `INVALID_OPTION` without credentials.
 */
export function checkMountable({ hasSecret, tls }: PeerSettings): void {
  if (hasSecret || tls !== undefined) return;
  throw new GraftError(
    'INVALID_OPTION',
    'a mounted driver needs secret, secretFile or tls, since whoever reaches your server through a proxy could vote: ' +
      'give all nodes the same secret, such as one from `openssl rand -base64 32`',
  );
}

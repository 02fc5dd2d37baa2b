import { isIP } from 'node:net';
import { GraftError } from '../../../base/errors.js';
import { describe } from '../../../base/names.js';
import type { Attempt } from '../../../runtime/timeouts.js';
import { isNatsConnection, type NatsConnectionLike, type NatsConnectOptions } from '../connection/connection-like.js';
import { RECOMMENDED_CONNECT_OPTIONS } from '../connection/recommended-options.js';
import { loadAuthenticator, loadTlsFiles } from './credentials.js';
import type { NatsClient } from './import-client.js';
import { OpenedSockets } from './opened-sockets.js';
import type { ServerAddress } from './server-address.js';

export interface DialStart {
  readonly client: NatsClient;
  readonly address: ServerAddress;
  readonly options: NatsConnectOptions;
  /** True if nothing may be sent to a server without TLS. */
  readonly needsTls: boolean;
  readonly attempt: Attempt;
}

/** A connection to one server. It lasts until it is lost for the first time. */
export interface Dialled {
  readonly connection: NatsConnectionLike;
  readonly address: ServerAddress;
  /**
   * The sockets beneath the connection. Destroying them ends it for certain, even while the client waits for its
   * server.
   */
  readonly sockets: OpenedSockets;
}

/**
 * Makes the client connect to one server, once. It tries no other server and does not reconnect. Files are read anew.
 * @throws the error of the client or of a file; the reason with which `attempt` was broken off. Nothing is left open
 *   then.
 */
export async function dial({ client, address, options, needsTls, attempt }: DialStart): Promise<Dialled> {
  const connect = connectOf(client);
  const authenticator = await attempt.settle(loadAuthenticator(options, client.module));
  const tls = await attempt.settle(loadTlsFiles(tlsFor(address, options.tls, needsTls)));
  const sockets = new OpenedSockets();
  const given = clientOptions(address, { ...options, authenticator, tls: withSignal(tls, sockets.signal) });
  const opening = sockets.during(() => connect(given));
  try {
    const connection = await attempt.settle(opening);
    sockets.destroyAllButLast();
    return { connection, address, sockets };
  } catch (error) {
    sockets.destroy();
    // A client's dial cannot be cancelled. If it still succeeds, nobody owns the connection, so it is closed here.
    opening.then(
      (connection) => connection.close(),
      () => undefined,
    );
    throw error;
  }
}

type Connect = (options: object) => Promise<NatsConnectionLike>;

function connectOf({ name, module }: NatsClient): Connect {
  const connect: unknown = Reflect.get(module, 'connect');
  if (typeof connect !== 'function') {
    throw new GraftError(
      'DRIVER_FAILED',
      `the NATS client ${describe(name)} has no connect(): nats 2.29 or newer does`,
    );
  }
  return async (options) => {
    const connection: unknown = await connect(options);
    if (typeof connection === 'object' && connection !== null && isNatsConnection(connection)) return connection;
    throw new GraftError('DRIVER_FAILED', `${describe(name)} gave no connection that this driver understands`);
  };
}

function clientOptions(address: ServerAddress, options: NatsConnectOptions): object {
  const { servers, port, credentialsFile, nkeyFile, user, pass, token, ...rest } = options;
  const given = Object.entries(rest).filter(([, value]) => value !== undefined);
  return {
    name: 'graft-election',
    ...RECOMMENDED_CONNECT_OPTIONS,
    ...Object.fromEntries(given),
    ...(address.login ?? { user, pass, token }),
    servers: [address.hostPort],
    reconnect: false,
    waitOnFirstConnect: false,
  };
}

/** Makes the client's TLS options. If there are any, the client refuses a server without TLS. */
function tlsFor({ host, certificateName }: ServerAddress, tls: unknown, needsTls: boolean): unknown {
  if (tls === null || (tls === undefined && !needsTls && certificateName === undefined)) return tls;
  if (certificateName !== undefined) return { servername: certificateName, ...Object(tls) };
  // Without `host`, nats 2.x and transport-node before 3.5 expect the certificate of an IP address to be for
  // `localhost`.
  return isIP(host) === 0 ? Object(tls) : { host, ...Object(tls) };
}

/**
 * Adds a signal that ends sockets which begin with TLS. Node does not announce them, so {@link OpenedSockets} misses
 * them.
 */
function withSignal(tls: unknown, signal: AbortSignal): unknown {
  const isFirst = typeof tls === 'object' && tls !== null && Reflect.get(tls, 'handshakeFirst') === true;
  return isFirst ? { ...tls, signal } : tls;
}

import type { Server, Socket } from 'node:net';
import { type TlsOptions, Server as TlsServer } from 'node:tls';
import { causeText, GraftError, isError } from '../../base/errors.ts';
import { endpointOf, type HostAndPort } from './addresses.ts';
import type { PresentedTls } from './credentials.ts';
import type { PeerSettings } from './options.ts';
import { warnAboutHandshakes } from './tls-warnings.ts';

const TLS_VERSION = { minVersion: 'TLSv1.3' } as const;
const MUTUAL_TLS = { ...TLS_VERSION, requestCert: true, rejectUnauthorized: true, handshakeTimeout: 5_000 } as const;
/** A peer has one connection, briefly two, and a replica has one more. */
const CONNECTIONS_PER_PEER = 4;
const CONNECTIONS_FOR_OPERATORS = 64;
/** The hosts that listen on every interface, and so on a node's own address too. */
const EVERY_INTERFACE: readonly string[] = ['0.0.0.0', '::'];

interface ListenerOptions {
  readonly settings: PeerSettings;
  /** The server's own certificate, and the authority that it trusts. */
  readonly tls: PresentedTls | undefined;
  /** This node's own address among the peers. */
  readonly address: URL;
  /** The greatest number of nodes that may connect. */
  readonly peerCount: number;
  /** Creates the transport's server, with TLS if there are options for it. */
  readonly createServer: (tls: TlsOptions | undefined) => Server;
  readonly report: (error: GraftError) => void;
}

/** The listening socket of a driver that is not mounted into another server, and its connections. */
export class PeerListener {
  readonly #server: Server;
  readonly #peerCount: number;
  readonly #sockets = new Set<Socket>();

  private constructor(server: Server, peerCount: number) {
    this.#server = server;
    this.#peerCount = peerCount;
    server.on('connection', (socket) => this.#sockets.add(socket.once('close', () => this.#sockets.delete(socket))));
  }

  /**
   * @throws GraftError `DRIVER_FAILED` when it cannot listen at the address, or when the certificate cannot be used;
   *   `INVALID_OPTION` when the address promises TLS and nothing would speak it there.
   */
  static async listen(options: ListenerOptions): Promise<PeerListener> {
    const { settings, tls, address, peerCount, createServer, report } = options;
    checkTlsAtOwnAddress(settings, address);
    const { host, port } = listenAt(settings, address);
    try {
      const server = createServer(tls && { ...tls.pem, ...MUTUAL_TLS });
      if (server instanceof TlsServer) warnAboutHandshakes(server, `${host}:${port}`);
      const listener = new PeerListener(server, peerCount);
      listener.allowChannels(0);
      await new Promise<void>((resolve, reject) => {
        server.once('error', reject).listen({ host, port }, resolve);
      });
      server.on('error', (cause) => {
        report(new GraftError('DRIVER_FAILED', `the server at ${host}:${port} failed: ${cause.message}`, { cause }));
      });
      return listener;
    } catch (cause) {
      const why = causeText(cause);
      throw new GraftError('DRIVER_FAILED', `cannot serve at ${host}:${port}: ${why}${adviceFor(cause)}`, { cause });
    }
  }

  /** Sets the limit of connections. Each named channel adds one for every peer. */
  allowChannels(count: number): void {
    this.#server.maxConnections = CONNECTIONS_FOR_OPERATORS + (CONNECTIONS_PER_PEER + count) * this.#peerCount;
  }

  /** Uses another certificate for new connections. Those that are open stay. */
  renew({ pem }: PresentedTls): void {
    if (this.#server instanceof TlsServer) this.#server.setSecureContext({ ...pem, ...TLS_VERSION });
  }

  /** Stops listening, closes all connections, and resolves when the last one has ended. */
  async close(): Promise<void> {
    const closed = new Promise<void>((resolve) => this.#server.close(() => resolve()));
    for (const socket of this.#sockets) socket.destroy();
    await closed;
  }
}

function listenAt({ listen }: PeerSettings, address: URL): HostAndPort {
  const own = endpointOf(address);
  const { host = own.host, port = own.port } = listen === 'mounted' ? {} : listen;
  return { host, port };
}

/**
 * Rejects a server without TLS at the very address where the peers expect TLS. No handshake would succeed there, and the cluster
 * would never have a leader. A gateway that terminates TLS listens at another host or port.
 */
function checkTlsAtOwnAddress(settings: PeerSettings, address: URL): void {
  if (settings.tls !== undefined || address.protocol !== settings.protocol.secure) return;
  const [own, { host, port }] = [endpointOf(address), listenAt(settings, address)];
  if (port !== own.port || (host !== own.host && !EVERY_INTERFACE.includes(host))) return;
  throw new GraftError(
    'INVALID_OPTION',
    `this node's address is ${address.href} and its own server would speak plain ${settings.protocol.name} there, since there is no tls: give ` +
      'tls, or, where a gateway ends TLS at that address, set listen to another port or host, at which it reaches this node',
  );
}

/** The errors that suggest that the address belongs to a published port or a gateway, and not to this machine. */
const FOREIGN_ADDRESS_CODES: ReadonlySet<unknown> = new Set([
  'EADDRNOTAVAIL',
  'EADDRINUSE',
  'EACCES',
  'ENOTFOUND',
  'EAI_AGAIN',
]);

function adviceFor(cause: unknown): string {
  if (!(isError(cause) && 'code' in cause && FOREIGN_ADDRESS_CODES.has(cause.code))) return '';
  return (
    '. If the address among peers is that of a published port or a gateway, say in listen (graft run --listen) where ' +
    'requests arrive on this machine, such as 0.0.0.0:7400'
  );
}

import { createServer, type IncomingMessage, type RequestListener, type Server, type ServerResponse } from 'node:http';
import { createServer as createTlsServer, Server as TlsServer } from 'node:https';
import type { Socket } from 'node:net';
import { causeText, GraftError, isError } from '../../base/errors.js';
import { TimeLimit } from '../../runtime/timeouts.js';
import type { PresentedTls } from '../peers/credentials.js';
import type { HttpSettings } from './options.js';
import {
  JSON_TYPE,
  MAX_HEADER_BYTES,
  REJECTION_STATUS,
  type RejectionCounts,
  type RequestRejection,
} from './protocol.js';

/** Counted from the start of the connection or, on an open one, from the first byte of the request. */
const HEADERS_TIMEOUT_MS = 5_000;
const HANDSHAKE_TIMEOUT_MS = 5_000;
const TLS_VERSION = { minVersion: 'TLSv1.3' } as const;
/** With Node's default of 30 s, a timeout of 5 s would become one of 35 s. */
const TIMEOUT_CHECK_INTERVAL_MS = 1_000;
/** How long a rejected client has to read the reason before its connection is closed. */
const LINGER_MS = 1_000;
/** Peers send something every second, so a connection that is idle this long has been abandoned. */
const KEEP_ALIVE_TIMEOUT_MS = 30_000;
/** A peer has one connection, briefly two, and a replica has one more. */
const CONNECTIONS_PER_PEER = 4;
const CONNECTIONS_FOR_OPERATORS = 64;
/** The hosts that listen on every interface, and so on a node's own address too. */
const EVERY_INTERFACE: readonly string[] = ['0.0.0.0', '::'];

/** A request handler for Node's own servers and for Express. */
export type HttpHandler = (
  request: IncomingMessage & { readonly originalUrl?: string | undefined },
  response: ServerResponse,
  next?: (error?: unknown) => void,
) => void;

interface OwnServerOptions {
  readonly settings: HttpSettings;
  /** The server's own certificate, and the authority that it trusts. */
  readonly tls: PresentedTls | undefined;
  /** This node's own address among the peers. */
  readonly address: URL;
  /** The greatest number of nodes that may connect. */
  readonly peerCount: number;
  readonly handler: HttpHandler;
  readonly rejections: RejectionCounts;
  readonly report: (error: GraftError) => void;
}

/** The server of a driver that is not mounted into another server. */
export class OwnServer {
  readonly #server: Server;

  private constructor(server: Server) {
    this.#server = server;
  }

  /**
   * @throws GraftError `DRIVER_FAILED` when it cannot listen at the address, or when the certificate cannot be used;
   *   `INVALID_OPTION` when the address is `https:` and nothing would speak TLS there.
   */
  static async listen(options: OwnServerOptions): Promise<OwnServer> {
    const { settings, tls, address, peerCount, handler, rejections, report } = options;
    checkTlsAtOwnAddress(settings, address);
    const { host, port } = listenAt(settings, address);
    try {
      const listener = requireHost(handler, rejections);
      const server = create(settings, tls, listener);
      // By default Node would respond with 417 itself, and the rejection would not be counted.
      server.on('checkExpectation', listener);
      server.maxConnections = CONNECTIONS_FOR_OPERATORS + CONNECTIONS_PER_PEER * peerCount;
      countEarlyRejections(server, rejections);
      await new Promise<void>((resolve, reject) => {
        server.once('error', reject).listen({ host, port }, resolve);
      });
      server.on('error', (cause) => {
        report(new GraftError('DRIVER_FAILED', `the server at ${host}:${port} failed: ${cause.message}`, { cause }));
      });
      return new OwnServer(server);
    } catch (cause) {
      const why = causeText(cause);
      throw new GraftError('DRIVER_FAILED', `cannot serve at ${host}:${port}: ${why}${adviceFor(cause)}`, { cause });
    }
  }

  /** Uses another certificate for new connections. Those that are open stay. */
  renew({ pem }: PresentedTls): void {
    if (this.#server instanceof TlsServer) this.#server.setSecureContext({ ...pem, ...TLS_VERSION });
  }

  /** Stops listening, closes all connections, and resolves when the last one has ended. */
  async close(): Promise<void> {
    const closed = new Promise<void>((resolve) => this.#server.close(() => resolve()));
    this.#server.closeAllConnections();
    await closed;
  }
}

interface Endpoint {
  readonly host: string;
  readonly port: number;
}

function endpointOf({ protocol, hostname, port }: URL): Endpoint {
  const standardPort = protocol === 'https:' ? 443 : 80;
  // An IPv6 address has brackets only in a URL.
  return { host: hostname.replace(/^\[(.*)\]$/, '$1'), port: port === '' ? standardPort : Number(port) };
}

function listenAt({ listen }: HttpSettings, address: URL): Endpoint {
  const own = endpointOf(address);
  const { host = own.host, port = own.port } = listen === 'mounted' ? {} : listen;
  return { host, port };
}

/**
 * Rejects plain HTTP at the very address where the peers expect TLS. No handshake would succeed there, and the cluster
 * would never have a leader. A gateway that terminates TLS listens at another host or port.
 */
function checkTlsAtOwnAddress(settings: HttpSettings, address: URL): void {
  if (settings.tls !== undefined || address.protocol !== 'https:') return;
  const [own, { host, port }] = [endpointOf(address), listenAt(settings, address)];
  if (port !== own.port || (host !== own.host && !EVERY_INTERFACE.includes(host))) return;
  throw new GraftError(
    'INVALID_OPTION',
    `this node's address is ${address.href} and its own server would speak plain HTTP there, since there is no tls: give ` +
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

/** Rejects HTTP/1.1 requests without a host, as the standard requires. Node would too, but without counting them. */
function requireHost(handler: HttpHandler, rejections: RejectionCounts): RequestListener {
  return (request, response) => {
    // Node calls with two arguments. The handler would mistake a third one for Express's `next`.
    if (request.headers.host !== undefined || request.httpVersion !== '1.1') handler(request, response);
    else {
      rejections.count('notHttp');
      rejectRequest(response, { rejection: 'notHttp', message: 'a request of HTTP/1.1 names its host' });
    }
  };
}

function create({ bodyTimeoutMs }: HttpSettings, tls: PresentedTls | undefined, listener: RequestListener): Server {
  const limits = {
    maxHeaderSize: MAX_HEADER_BYTES,
    headersTimeout: HEADERS_TIMEOUT_MS,
    // The handler has its own body timeout, which also applies to a mounted driver.
    requestTimeout: HEADERS_TIMEOUT_MS + bodyTimeoutMs,
    keepAliveTimeout: KEEP_ALIVE_TIMEOUT_MS,
    connectionsCheckingInterval: TIMEOUT_CHECK_INTERVAL_MS,
    noDelay: true,
    requireHostHeader: false,
  };
  if (tls === undefined) return createServer(limits, listener);
  return createTlsServer(
    {
      ...limits,
      ...tls.pem,
      requestCert: true,
      rejectUnauthorized: true,
      ...TLS_VERSION,
      handshakeTimeout: HANDSHAKE_TIMEOUT_MS,
    },
    listener,
  );
}

/** Responds to errors that occur before there is a request, and so never reach the handler. */
function countEarlyRejections(server: Server, rejections: RejectionCounts): void {
  server.on('clientError', (error: NodeJS.ErrnoException, socket: Socket) => {
    const rejection = rejectionFor(error);
    if (rejection === undefined || !socket.writable) {
      socket.destroy();
      return;
    }
    rejections.count(rejection);
    // A rejected client may never hang up, and would occupy its connection forever.
    const timer = new TimeLimit(LINGER_MS, () => socket.destroy());
    socket.once('close', () => timer.end());
    socket.end(
      `HTTP/1.1 ${REJECTION_STATUS[rejection]} ${rejection}\r\nconnection: close\r\ncontent-length: 0\r\n\r\n`,
    );
  });
  server.on('tlsClientError', () => rejections.count('badHandshake'));
}

function rejectionFor({ code = '' }: NodeJS.ErrnoException): RequestRejection | undefined {
  if (code === 'HPE_HEADER_OVERFLOW') return 'headersTooLarge';
  if (code === 'ERR_HTTP_REQUEST_TIMEOUT') return 'slowRequest';
  // A client that has hung up cannot get a response.
  return code.startsWith('HPE_') && code !== 'HPE_INVALID_EOF_STATE' ? 'notHttp' : undefined;
}

/** Responds with JSON and a final newline, for use from a shell. */
export function answerJson(response: ServerResponse, value: object, status = 200): void {
  response
    .writeHead(status, { 'content-type': JSON_TYPE, 'cache-control': 'no-store' })
    .end(`${JSON.stringify(value)}\n`);
}

export interface HttpRejection {
  readonly rejection: RequestRejection;
  /** The problem, and how to avoid it. */
  readonly message: string;
  readonly headers?: Readonly<Record<string, string>>;
}

/** Also closes the connection, since the body may be unread. */
export function rejectRequest(response: ServerResponse, { rejection, message, headers }: HttpRejection): void {
  response.shouldKeepAlive = false;
  for (const [name, value] of Object.entries(headers ?? {})) response.setHeader(name, value);
  answerJson(response, { error: rejection, message }, REJECTION_STATUS[rejection]);
}

export interface BodyLimits {
  readonly maxBytes: number;
  readonly timeoutMs: number;
}

export type BodyRejection = 'bodyTaken' | 'bodyTooLarge' | 'slowBody' | 'cutBody';

export type Body = { readonly bytes: Buffer } | { readonly rejection: BodyRejection };

/** Reads the body of `request`, if it arrives completely, in time and within `maxBytes`. Never rejects. */
export function readBody(request: IncomingMessage, { maxBytes, timeoutMs }: BodyLimits): Promise<Body> {
  if (request.readableDidRead) return Promise.resolve({ rejection: 'bodyTaken' });
  if (Number(request.headers['content-length'] ?? 0) > maxBytes) return Promise.resolve({ rejection: 'bodyTooLarge' });
  return new Promise((resolve) => {
    const chunks: Buffer[] = [];
    let length = 0;
    const end = (body: Body): void => {
      timer.end();
      request.off('data', onData).off('end', onEnd).off('close', onAbort).off('error', onAbort);
      // Discard the rest of the body. An error on the connection no longer matters.
      request.on('error', () => undefined).resume();
      resolve(body);
    };
    const onData = (chunk: Buffer): void => {
      length += chunk.length;
      if (length > maxBytes) end({ rejection: 'bodyTooLarge' });
      else chunks.push(chunk);
    };
    const onEnd = (): void => end({ bytes: chunks.length === 1 && chunks[0] ? chunks[0] : Buffer.concat(chunks) });
    const onAbort = (): void => end({ rejection: 'cutBody' });
    const timer = new TimeLimit(timeoutMs, () => end({ rejection: 'slowBody' }));
    request.on('data', onData).on('end', onEnd).on('close', onAbort).on('error', onAbort);
  });
}

import { createServer, type IncomingMessage, type RequestListener, type Server, type ServerResponse } from 'node:http';
import { createServer as createTlsServer, Server as TlsServer } from 'node:https';
import type { Socket } from 'node:net';
import { causeText, GraftError, isError } from '../../base/errors.js';
import { TimeLimit } from '../../runtime/timeouts.js';
import type { PresentedTls } from '../peers/credentials.js';
import type { HttpSettings } from './options.js';
import { JSON_TYPE, REJECTION_STATUS, type RejectionCounts, type RequestRejection } from './protocol.js';
import type { HttpHandler } from './request-handler.js';

/**
 * The longest headers, in bytes. Our own requests need less. Node's default of 16 KiB would let a stranger use twice
 * the memory.
 */
const MAX_HEADER_BYTES = 8_192;
/**
 * Milliseconds until a request's headers must have arrived, from the start of the connection or, on an open one, from
 * the first byte of the request.
 */
const HEADERS_TIMEOUT_MS = 5_000;
const HANDSHAKE_TIMEOUT_MS = 5_000;
const TLS_VERSION = { minVersion: 'TLSv1.3' } as const;
/**
 * Milliseconds between two searches for slow requests. With Node's default of 30 s, a limit of 5 s would become one of
 * 35 s.
 */
const LOOK_INTERVAL_MS = 1_000;
/** Milliseconds for which a refused sender may read the reason, until its connection is closed. */
const LINGER_MS = 1_000;
/**
 * Milliseconds until an idle connection is closed. Peers send something every second, so it is one that was forgotten.
 */
const KEEP_ALIVE_TIMEOUT_MS = 30_000;
/** A peer has one connection, or two for a moment, and a replica has one more. The other connections are for people. */
const CONNECTIONS_PER_PEER = 4;
const CONNECTIONS_FOR_PEOPLE = 64;
/** The hosts that listen on every interface, and so on a node's own address too. */
const EVERY_INTERFACE: readonly string[] = ['0.0.0.0', '::'];

export interface OwnServerStart {
  readonly settings: HttpSettings;
  /** The server's own certificate, and the authority that it trusts. */
  readonly tls: PresentedTls | undefined;
  /** This node's own address among the peers. */
  readonly address: URL;
  readonly handler: HttpHandler;
  readonly rejections: RejectionCounts;
  /** Hears that the server failed. */
  readonly report: (error: GraftError) => void;
}

/** The server of a driver that is not mounted into another server. */
export class OwnServer {
  readonly #server: Server;

  private constructor(server: Server) {
    this.#server = server;
  }

  /**
   * Starts to listen.
   * @throws GraftError `DRIVER_FAILED` when it cannot listen at the address, or when the certificate cannot be used;
   *   `INVALID_OPTION` when the address is `https:` and nobody would speak TLS there.
   */
  static async listen({ settings, tls, address, handler, rejections, report }: OwnServerStart): Promise<OwnServer> {
    checkTlsAtOwnAddress(settings, address);
    const { host, port } = listenAt(settings, address);
    try {
      const listener = requireHost(handler, rejections);
      const server = create(settings, tls, listener);
      // Treated as any other request. By default Node would answer 417 itself, and the refusal would not be counted.
      server.on('checkExpectation', listener);
      server.maxConnections = CONNECTIONS_FOR_PEOPLE + CONNECTIONS_PER_PEER * settings.peers.size;
      countRefusals(server, rejections);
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

  /** Closes all connections, and resolves when the last one has ended. New ones are refused. */
  async close(): Promise<void> {
    const closed = new Promise<void>((resolve) => this.#server.close(() => resolve()));
    this.#server.closeAllConnections();
    await closed;
  }
}

interface Place {
  readonly host: string;
  readonly port: number;
}

function placeOf({ protocol, hostname, port }: URL): Place {
  const standardPort = protocol === 'https:' ? 443 : 80;
  // An IPv6 address has brackets only in a URL.
  return { host: hostname.replace(/^\[(.*)\]$/, '$1'), port: port === '' ? standardPort : Number(port) };
}

function listenAt({ listen }: HttpSettings, address: URL): Place {
  const own = placeOf(address);
  const { host = own.host, port = own.port } = listen === 'mounted' ? {} : listen;
  return { host, port };
}

/**
 * Refuses to speak plain HTTP at the very address where the peers expect TLS. No handshake would ever succeed there,
 * and the cluster would have no leader for ever. A gateway that ends TLS listens at another host or port.
 */
function checkTlsAtOwnAddress(settings: HttpSettings, address: URL): void {
  if (settings.tls !== undefined || address.protocol !== 'https:') return;
  const [own, { host, port }] = [placeOf(address), listenAt(settings, address)];
  if (port !== own.port || (host !== own.host && !EVERY_INTERFACE.includes(host))) return;
  throw new GraftError(
    'INVALID_OPTION',
    `this node's address is ${address.href} and its own server would speak plain HTTP there, since there is no tls: give ` +
      'tls, or, where a gateway ends TLS at that address, set listen to another port or host, at which it reaches this node',
  );
}

/** The errors that suggest that the address belongs to a published port or a gateway, and not to this machine. */
const SEEN_FROM_OUTSIDE: ReadonlySet<unknown> = new Set([
  'EADDRNOTAVAIL',
  'EADDRINUSE',
  'EACCES',
  'ENOTFOUND',
  'EAI_AGAIN',
]);

function adviceFor(cause: unknown): string {
  if (!(isError(cause) && 'code' in cause && SEEN_FROM_OUTSIDE.has(cause.code))) return '';
  return (
    '. If the address among peers is that of a published port or a gateway, say in listen (graft run --listen) where ' +
    'requests arrive on this machine, such as 0.0.0.0:7400'
  );
}

/**
 * Refuses HTTP/1.1 requests without a host, as the standard demands. Node would do so itself, but the refusal would not
 * be counted.
 */
function requireHost(handler: HttpHandler, rejections: RejectionCounts): RequestListener {
  return (request, response) => {
    // Node calls with two arguments. The handler would take a third one for Express's `next`.
    if (request.headers.host !== undefined || request.httpVersion !== '1.1') handler(request, response);
    else {
      rejections.count('notHttp');
      refuseRequest(response, { rejection: 'notHttp', message: 'a request of HTTP/1.1 names its host' });
    }
  };
}

function create({ bodyTimeoutMs }: HttpSettings, tls: PresentedTls | undefined, listener: RequestListener): Server {
  const limits = {
    maxHeaderSize: MAX_HEADER_BYTES,
    headersTimeout: HEADERS_TIMEOUT_MS,
    // The handler has its own limit for bodies, which also holds where the driver is mounted.
    requestTimeout: HEADERS_TIMEOUT_MS + bodyTimeoutMs,
    keepAliveTimeout: KEEP_ALIVE_TIMEOUT_MS,
    connectionsCheckingInterval: LOOK_INTERVAL_MS,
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

/** Answers and counts errors that occur before there is a request, since they never reach the handler. */
function countRefusals(server: Server, rejections: RejectionCounts): void {
  server.on('clientError', (error: NodeJS.ErrnoException, socket: Socket) => {
    const rejection = rejectionFor(error);
    if (rejection === undefined || !socket.writable) {
      socket.destroy();
      return;
    }
    rejections.count(rejection);
    // A refused sender may never hang up, and would occupy its connection for ever.
    const limit = new TimeLimit(LINGER_MS, () => socket.destroy());
    socket.once('close', () => limit.end());
    socket.end(
      `HTTP/1.1 ${REJECTION_STATUS[rejection]} ${rejection}\r\nconnection: close\r\ncontent-length: 0\r\n\r\n`,
    );
  });
  server.on('tlsClientError', () => rejections.count('badHandshake'));
}

function rejectionFor({ code = '' }: NodeJS.ErrnoException): RequestRejection | undefined {
  if (code === 'HPE_HEADER_OVERFLOW') return 'headersTooLarge';
  if (code === 'ERR_HTTP_REQUEST_TIMEOUT') return 'slowRequest';
  // A sender that has hung up cannot be answered.
  return code.startsWith('HPE_') && code !== 'HPE_INVALID_EOF_STATE' ? 'notHttp' : undefined;
}

/** Answers with JSON. It ends with a newline, for people who ask from a shell. */
export function answerJson(response: ServerResponse, value: object, status = 200): void {
  response
    .writeHead(status, { 'content-type': JSON_TYPE, 'cache-control': 'no-store' })
    .end(`${JSON.stringify(value)}\n`);
}

/** Answers that the node has taken the message. Its own reply is a message of its own, to the sender's address. */
export function answerTaken(response: ServerResponse): void {
  response.writeHead(202, { 'content-length': 0 }).end();
}

export interface HttpRefusal {
  readonly rejection: RequestRejection;
  /** The problem, and how to avoid it. */
  readonly message: string;
  readonly headers?: Readonly<Record<string, string>>;
}

/** Refuses a request and closes its connection, since the rest of the body is not awaited. */
export function refuseRequest(response: ServerResponse, { rejection, message, headers }: HttpRefusal): void {
  response.shouldKeepAlive = false;
  for (const [name, value] of Object.entries(headers ?? {})) response.setHeader(name, value);
  answerJson(response, { error: rejection, message }, REJECTION_STATUS[rejection]);
}

export interface BodyLimits {
  readonly maxBytes: number;
  readonly timeoutMs: number;
}

/** The reasons why a body could not be read. */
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
      limit.end();
      request.off('data', take).off('end', whole).off('close', cut).off('error', cut);
      // The rest of the body is read and dropped. If the connection breaks now, that does not matter.
      request.on('error', () => undefined).resume();
      resolve(body);
    };
    const take = (chunk: Buffer): void => {
      length += chunk.length;
      if (length > maxBytes) end({ rejection: 'bodyTooLarge' });
      else chunks.push(chunk);
    };
    const whole = (): void => end({ bytes: chunks.length === 1 && chunks[0] ? chunks[0] : Buffer.concat(chunks) });
    const cut = (): void => end({ rejection: 'cutBody' });
    const limit = new TimeLimit(timeoutMs, () => end({ rejection: 'slowBody' }));
    request.on('data', take).on('end', whole).on('close', cut).on('error', cut);
  });
}

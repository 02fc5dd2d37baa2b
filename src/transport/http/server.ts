import type { IncomingMessage, RequestListener, Server, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { TLSSocket, type TlsOptions } from 'node:tls';
import { TimeLimit } from '../../runtime/timeouts.ts';
import { nodeHttp, nodeHttps } from '../node-http.ts';
import type { Denial, RejectionCounts, RemoteEnd } from '../peers/authentication.ts';
import type { HttpSettings } from './options.ts';
import { JSON_TYPE, MAX_HEADER_BYTES, REJECTION_STATUS, type Rejection, type RequestRejection } from './protocol.ts';

/** Counted from the start of the connection or, on an open one, from the first byte of the request. */
const HEADERS_TIMEOUT_MS = 5_000;
/** With Node's default of 30 s, a timeout of 5 s would become one of 35 s. */
const TIMEOUT_CHECK_INTERVAL_MS = 1_000;
/** How long a rejected client has to read the reason before its connection is closed. */
const LINGER_MS = 1_000;
/** Peers send something every second, so a connection that is idle this long has been abandoned. */
const KEEP_ALIVE_TIMEOUT_MS = 30_000;

/** A request handler for Node's own servers and for Express. */
export type HttpHandler = (
  request: IncomingMessage & { readonly originalUrl?: string | undefined },
  response: ServerResponse,
  next?: (error?: unknown) => void,
) => void;

/** Creates the server of a driver that is not mounted into another server. */
export function createOwnServer(
  settings: HttpSettings,
  tls: TlsOptions | undefined,
  handler: HttpHandler,
  rejections: RejectionCounts<Rejection>,
): Server {
  const listener = requireHost(handler, rejections);
  const server = create(settings, tls, listener);
  // By default Node would respond with 417 itself, and the rejection would not be counted.
  server.on('checkExpectation', listener);
  countEarlyRejections(server, rejections);
  return server;
}

export function callerOf({ headers, socket }: IncomingMessage): RemoteEnd {
  const certificate = () =>
    socket instanceof TLSSocket && socket.authorized ? socket.getPeerCertificate() : undefined;
  return { headers, remoteAddress: socket.remoteAddress, certificate };
}

/** Rejects HTTP/1.1 requests without a host, as the standard requires. Node would too, but without counting them. */
function requireHost(handler: HttpHandler, rejections: RejectionCounts<Rejection>): RequestListener {
  return (request, response) => {
    // Node calls with two arguments. The handler would mistake a third one for Express's `next`.
    if (request.headers.host !== undefined || request.httpVersion !== '1.1') handler(request, response);
    else {
      rejections.count('notHttp');
      rejectRequest(response, { rejection: 'notHttp', message: 'a request of HTTP/1.1 names its host' });
    }
  };
}

function create({ bodyTimeoutMs }: HttpSettings, tls: TlsOptions | undefined, listener: RequestListener): Server {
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
  return tls === undefined
    ? nodeHttp().createServer(limits, listener)
    : nodeHttps().createServer({ ...limits, ...tls }, listener);
}

/** Responds to errors that occur before there is a request, and so never reach the handler. */
function countEarlyRejections(server: Server, rejections: RejectionCounts<Rejection>): void {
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
  const body = `${JSON.stringify(value)}\n`;
  // Without a length, Node.js would frame the body as chunks, in several writes.
  const headers = { 'content-type': JSON_TYPE, 'content-length': Buffer.byteLength(body), 'cache-control': 'no-store' };
  response.writeHead(status, headers).end(body);
}

export interface HttpRejection extends Denial<RequestRejection> {
  readonly headers?: Readonly<Record<string, string>>;
}

/** Also closes the connection, since the body may be unread. */
export function rejectRequest(response: ServerResponse, { rejection, message, headers }: HttpRejection): void {
  // That sender is authenticated, its body has been read, and it will retry. A handshake each time would be wasted.
  if (rejection !== 'noChannel') response.shouldKeepAlive = false;
  for (const [name, value] of Object.entries(headers ?? {})) response.setHeader(name, value);
  answerJson(response, { error: rejection, message }, REJECTION_STATUS[rejection]);
}

export interface BodyLimits {
  readonly maxBytes: number;
  readonly timeoutMs: number;
  /** Takes the parts as they arrive, so that the result has no bytes. Must not throw. */
  readonly onPart?: ((part: Buffer) => void) | undefined;
}

export type BodyRejection = 'bodyTaken' | 'bodyTooLarge' | 'slowBody' | 'cutBody';

export type Body = { readonly bytes: Buffer } | { readonly rejection: BodyRejection };

/** Reads the body of `request`, if it arrives completely, in time and within `maxBytes`. Never rejects. */
export function readBody(request: IncomingMessage, { maxBytes, timeoutMs, onPart }: BodyLimits): Promise<Body> {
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
      else if (onPart === undefined) chunks.push(chunk);
      else onPart(chunk);
    };
    const onEnd = (): void => {
      // Bytes beyond the Content-Length are a malformed next request, for which the server has closed the connection by now.
      // If they arrive in a later packet than the last declared byte, the body cannot be told from a complete one.
      if (request.socket.destroyed || request.socket.writableEnded) onAbort();
      else end({ bytes: chunks.length === 1 && chunks[0] ? chunks[0] : Buffer.concat(chunks) });
    };
    const onAbort = (): void => end({ rejection: 'cutBody' });
    const timer = new TimeLimit(timeoutMs, () => end({ rejection: 'slowBody' }));
    request.on('data', onData).on('end', onEnd).on('close', onAbort).on('error', onAbort);
  });
}

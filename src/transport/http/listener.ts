import type { IncomingMessage, Server, ServerOptions, ServerResponse } from 'node:http';
import { Server as NetServer } from 'node:net';
import type { Duplex } from 'node:stream';
import { Server as TlsServer } from 'node:tls';
import { causeText } from '../../base/errors.ts';
import { UsageError } from '../../base/usage-error.ts';
import { systemClock } from '../../runtime/clock.ts';
import { nextTurn, pause, TimeLimit } from '../../runtime/timeouts.ts';
import { nodeHttp } from '../node-http.ts';
import { answerJson } from './server.ts';

const SERVER_OPTIONS = { maxHeaderSize: 8_192, headersTimeout: 5_000, connectionsCheckingInterval: 1_000 };

/** How long a client has to read an error before its connection is reset, which may discard the error. */
const LINGER_MS = 1_000;
/** A draining server waits for a gap of this length between new connections, and then between requests. */
const QUIET_MS = 100;
const DRAIN_POLL_MS = 10;
/** How long an eviction waits for busy connections to become idle. */
const EVICTION_MS = 30_000;
/** Node's default length of the accept queue. */
const MIN_BACKLOG = 511;
const HANG_UPS_PER_TURN = 64;

type RawError = readonly [status: number, error: string, message: string];

/** The responses to requests that Node's parser rejects, by the code of its error. */
const PARSER_ERRORS: Readonly<Record<string, RawError>> = {
  HPE_HEADER_OVERFLOW: [
    431,
    'HEADERS_TOO_LARGE',
    `the path, query and headers may have at most ${SERVER_OPTIONS.maxHeaderSize} bytes together`,
  ],
  ERR_HTTP_REQUEST_TIMEOUT: [408, 'SLOW_BODY', 'the request was not received completely in time'],
  HPE_INVALID_URL: [400, 'BAD_REQUEST', 'the URL is invalid: percent-encode spaces and characters that are not ASCII'],
};
const MALFORMED = [
  400,
  'BAD_REQUEST',
  'the request is not valid HTTP/1.1: use http://, and percent-encode spaces in the URL',
] as const;
/**
 * The last bytes on an idle connection. A client whose request crosses them reads them as its response, and so knows that
 * nothing was applied. HTTP clients expect the status 408 there (RFC 9110, 15.5.9); Go logs any other.
 */
const SHUTTING_DOWN = [
  408,
  'SLOW_BODY',
  'this node shut down before it received the request: use another one',
] as const;
const CA_REMOVED = [
  408,
  'NODE_CLOSED',
  'a client CA has been removed: reconnect with a certificate from a current one',
] as const;

export interface ListenAddress {
  readonly host: string;
  readonly port: number;
}

interface ListenerLimits {
  readonly maxConnections: number;
  /** How many more connections are accepted only to be answered with 429. Any beyond those are dropped. */
  readonly spareConnections?: number;
  /** How long a client may take to send a whole request. */
  readonly requestTimeoutMs?: number;
  /** How long a connection may be idle. By default 5 s between requests, and without a limit during one. */
  readonly idleTimeoutMs?: number;
  /** Called for each connection beyond `maxConnections` that is refused. */
  readonly onFull?: (reason: string) => void;
}

type RequestListener = (request: IncomingMessage, response: ServerResponse) => void | Promise<void>;

type ConnectionFilter = (socket: Duplex) => boolean;

/** `evict` ends the selected connections after the removal of a client CA, each once it is idle. */
export type ServerFactory = (
  options: ServerOptions,
  listener: RequestListener,
  evict: (select: ConnectionFilter) => void,
) => Server;

/**
 * The HTTP listener under the status, dashboard and kv servers. It bounds what a client can hold, and answers 500 when
 * the handler throws: a failed scrape must not end a process that leads.
 */
export class HttpListener {
  readonly #server: Server;
  readonly #maxConnections: number;
  /** The connections that count toward `maxConnections`. */
  readonly #admitted = new Set<Duplex>();
  readonly #lastResponses = new WeakMap<Duplex, ServerResponse>();
  /** All TCP connections, including those in a TLS handshake. */
  readonly #accepted = new Set<Duplex>();
  /** The sockets that carry HTTP. With TLS, these wrap the accepted ones. */
  readonly #connections = new Set<Duplex>();
  #acceptedAtMs = Number.NEGATIVE_INFINITY;
  #requestedAtMs = Number.NEGATIVE_INFINITY;
  #recentAccepts = 0;
  /** The hang-ups that wait for a later turn, at most one for each connection. */
  readonly #hangUps: (() => void)[] = [];
  #hangUpsInTurn = 0;

  constructor(
    { maxConnections, spareConnections = 0, requestTimeoutMs = 10_000, idleTimeoutMs, onFull }: ListenerLimits,
    handle: RequestListener,
    create: ServerFactory = nodeHttp().createServer,
  ) {
    this.#maxConnections = maxConnections;
    const full = `${maxConnections} connections are open, which is the maximum`;
    const onRequest: RequestListener = async (request, response) => {
      // The client has been told that this request is not carried out.
      if (request.socket.writableEnded) return void request.resume();
      this.#requestedAtMs = performance.now();
      if (!this.#server.listening) response.shouldKeepAlive = false;
      this.#lastResponses.set(request.socket, response);
      if (!this.#admit(request.socket)) {
        onFull?.(full);
        return rejectSurplus(request, response, full);
      }
      try {
        useOriginForm(request);
        await handle(request, response);
      } catch (error) {
        if (response.headersSent) response.destroy();
        else response.writeHead(500, { 'content-type': 'text/plain' }).end(`internal error: ${causeText(error)}\n`);
      }
    };
    const evict = (select: ConnectionFilter): void =>
      void pollUntil(() => this.#endIdleConnections(select, CA_REMOVED), EVICTION_MS);
    this.#server = create({ ...SERVER_OPTIONS, requestTimeout: requestTimeoutMs }, onRequest, evict);
    this.#server.on('connection', (socket) => this.#onAccepted(socket));
    this.#server.on(this.#server instanceof TlsServer ? 'secureConnection' : 'connection', (socket: Duplex) => {
      keepWhileOpen(this.#connections, socket);
      this.#admit(socket);
      this.#paceHangUp(socket);
    });
    this.#server.on('drop', () => onFull?.(full));
    this.#server.on('clientError', (error, socket) => this.#rejectUnparsed(error, socket));
    this.#server.maxConnections = maxConnections + spareConnections;
    if (idleTimeoutMs === undefined) return;
    this.#server.timeout = idleTimeoutMs;
    this.#server.keepAliveTimeout = idleTimeoutMs;
  }

  /**
   * @param flag the flag that the address came from, for the error message.
   * @throws UsageError if the address cannot be used.
   */
  async listen({ host, port }: ListenAddress, flag: string): Promise<void> {
    await new Promise<void>((resolve, reject) => {
      // The listener stays attached and swallows later errors: the client sees that its request failed.
      this.#server
        .on('error', reject)
        .listen({ host, port, backlog: Math.max(MIN_BACKLOG, this.#maxConnections) }, resolve);
    }).catch((cause: Error) => {
      throw new UsageError(`--${flag} ${host}:${port} cannot be used: ${cause.message}`);
    });
  }

  /** Whether a connection was accepted in this turn of the event loop or the previous one, so that more may be queued. */
  get isAccepting(): boolean {
    return this.#recentAccepts > 0;
  }

  /** `http://HOST:PORT`, or the same with `https`; empty unless it is listening. */
  get origin(): string {
    const bound = this.#server.address();
    if (bound === null || typeof bound === 'string') return '';
    const scheme = this.#server instanceof TlsServer ? 'https' : 'http';
    return `${scheme}://${bound.family === 'IPv6' ? `[${bound.address}]` : bound.address}:${bound.port}`;
  }

  /**
   * Stops listening and ends the connections without leaving a request in doubt. A connection that is simply closed may
   * have a request on its way, and the client cannot tell whether that was carried out.
   * @param graceMs how long the last requests have to finish. The steps before take at most 3/4 of that again.
   * @param endStreams called once clients can no longer reconnect.
   */
  async drain(graceMs: number, endStreams: () => void): Promise<void> {
    // The kernel resets the connections that are in the accept queue when the port closes.
    await pollUntil(() => performance.now() - this.#acceptedAtMs >= QUIET_MS, graceMs / 4);
    // The HTTP server's own `close` would also destroy the idle connections.
    NetServer.prototype.close.call(this.#server);
    for (const socket of this.#connections) {
      const last = this.#lastResponses.get(socket);
      if (last?.headersSent === false) last.shouldKeepAlive = false;
    }
    endStreams();
    // Each response now closes its connection, so busy clients leave without any error.
    await pollUntil(
      () => this.#accepted.size === 0 || performance.now() - this.#requestedAtMs >= QUIET_MS,
      graceMs / 2,
    );
    await pollUntil(() => this.#endIdleConnections(), graceMs);
  }

  /** Stops listening, gives clients `graceMs` to disconnect, and closes all connections. Idempotent. */
  async close(graceMs = 0): Promise<void> {
    if (graceMs > 0) await pollUntil(() => this.#endIdleConnections() && this.#accepted.size === 0, graceMs);
    const closed = new Promise((resolve) => this.#server.close(resolve));
    for (const socket of [...this.#connections, ...this.#accepted]) socket.destroy();
    await closed;
  }

  /** Returns whether all selected connections have been ended. It stops early, since thousands would hold up the heartbeats. */
  #endIdleConnections(select: ConnectionFilter = () => true, error: RawError = SHUTTING_DOWN): boolean {
    const endMs = performance.now() + DRAIN_POLL_MS;
    let isDone = true;
    for (const socket of this.#connections) {
      if (!socket.writable) continue;
      if (performance.now() > endMs) return false;
      if (!select(socket)) continue;
      if (this.#lastResponses.get(socket)?.writableFinished === false) isDone = false;
      else endWithError(socket, error);
    }
    return isDone;
  }

  #onAccepted(socket: Duplex): void {
    keepWhileOpen(this.#accepted, socket);
    this.#acceptedAtMs = performance.now();
    this.#recentAccepts += 1;
    setImmediate(() => setImmediate(() => this.#recentAccepts--));
  }

  /**
   * Defers Node's own handling of a client that has closed its side. Tearing down thousands of connections in one turn, as when
   * a gateway restarts, would block the event loop for most of an election timeout.
   */
  #paceHangUp(socket: Duplex): void {
    const listeners = socket.listeners('end');
    const hangUp = (): void => {
      // The parser of a destroyed socket may already serve another one.
      if (!socket.destroyed) for (const listener of listeners) listener.call(socket);
    };
    socket.removeAllListeners('end').on('end', () => {
      this.#hangUps.push(hangUp);
      this.#handleHangUps();
    });
  }

  #handleHangUps(): void {
    while (this.#hangUps.length > 0 && this.#hangUpsInTurn < HANG_UPS_PER_TURN) {
      this.#hangUps.shift()?.();
      if (++this.#hangUpsInTurn > 1) continue;
      setImmediate(() => {
        this.#hangUpsInTurn = 0;
        this.#handleHangUps();
      });
    }
  }

  /** Counts `socket` if there is room, and returns whether it is counted. */
  #admit(socket: Duplex): boolean {
    if (this.#admitted.has(socket)) return true;
    if (this.#admitted.size >= this.#maxConnections || socket.destroyed) return false;
    keepWhileOpen(this.#admitted, socket);
    return true;
  }

  /** Node would send the same status, but without a body that names the cause. */
  #rejectUnparsed({ code = '' }: NodeJS.ErrnoException, socket: Duplex): void {
    // The rest of a rejected request causes more errors.
    if (socket.writableEnded && code.startsWith('HPE_')) return;
    const last = this.#lastResponses.get(socket);
    // The client would take the error for the response to an earlier request, such as a write that is still applied.
    const isAnotherPending =
      last !== undefined && !last.writableFinished && (last.headersSent || last.req.complete || last.socket === null);
    if (!socket.writable || isAnotherPending) {
      socket.destroy();
      return;
    }
    endWithError(socket, PARSER_ERRORS[code] ?? MALFORMED);
    // After a timeout the parser still works, so the rejected request could complete and be carried out.
    if (!code.startsWith('HPE_')) socket.destroy();
  }
}

function keepWhileOpen(sockets: Set<Duplex>, socket: Duplex): void {
  sockets.add(socket.on('close', () => sockets.delete(socket)));
}

/** Waits for `isDone`, but at most `timeoutMs`. Input that has arrived is handled before each check. */
async function pollUntil(isDone: () => boolean, timeoutMs: number): Promise<void> {
  const endMs = performance.now() + timeoutMs;
  for (;;) {
    await nextTurn(systemClock);
    if (isDone() || performance.now() >= endMs) return;
    await pause(Math.min(DRAIN_POLL_MS, timeoutMs));
  }
}

export function endWithError(socket: Duplex, [status, error, message]: RawError): void {
  const body = `${JSON.stringify({ error, message })}\n`;
  const headers = `content-type: application/json\r\ncontent-length: ${body.length}\r\nconnection: close`;
  socket.end(`HTTP/1.1 ${status} ${nodeHttp().STATUS_CODES[status]}\r\n${headers}\r\n\r\n${body}`);
  const linger = new TimeLimit(LINGER_MS, () => socket.destroy());
  socket.once('close', () => linger.end());
}

/** Responds after the body. Closing a connection with unread bytes resets it, which may discard the response. */
function rejectSurplus(request: IncomingMessage, response: ServerResponse, message: string): void {
  response.shouldKeepAlive = false;
  request.resume().once('end', () => answerJson(response.setHeader('retry-after', 1), { error: 'BUSY', message }, 429));
}

/** Rewrites the target `http://host/path`, as clients send it to a proxy. Its host overrides the `Host` header. */
function useOriginForm(request: IncomingMessage): void {
  if (request.url?.startsWith('/')) return;
  const [, host, rest = ''] = /^https?:\/\/([^/?#]*)(.*)$/is.exec(request.url ?? '') ?? [];
  if (host === undefined) return;
  request.headers.host = host;
  request.url = rest.startsWith('/') ? rest : `/${rest}`;
}

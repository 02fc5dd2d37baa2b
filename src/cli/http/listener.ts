import { createServer, type IncomingMessage, type Server, type ServerResponse, STATUS_CODES } from 'node:http';
import type { Duplex } from 'node:stream';
import { causeText } from '../../base/errors.js';
import { pause, TimeLimit } from '../../runtime/timeouts.js';
import { answerJson } from '../../transport/http/server.js';
import { UsageError } from '../exit.js';
import type { ListenAddress } from '../flags/flags.js';

const SERVER_OPTIONS = { maxHeaderSize: 8_192, headersTimeout: 5_000, connectionsCheckingInterval: 1_000 };

/** How long a client has to read an error before its connection is reset, which may discard the error. */
const LINGER_MS = 1_000;

/** The responses to requests that Node's parser rejects, by the code of its error. */
const PARSER_ERRORS: Readonly<Record<string, readonly [status: number, error: string, message: string]>> = {
  HPE_HEADER_OVERFLOW: [
    431,
    'HEADERS_TOO_LARGE',
    `the path, query and headers may have at most ${SERVER_OPTIONS.maxHeaderSize} bytes together`,
  ],
  ERR_HTTP_REQUEST_TIMEOUT: [408, 'SLOW_BODY', 'the request was not received completely in time'],
  HPE_INVALID_URL: [400, 'BAD_REQUEST', 'the URL is invalid: percent-encode blanks and characters that are not ASCII'],
};
const MALFORMED = [
  400,
  'BAD_REQUEST',
  'the request is not valid HTTP/1.1: use http://, and percent-encode blanks in the URL',
] as const;

interface ListenerLimits {
  readonly maxConnections: number;
  /** How many more connections are accepted only to be answered with 429. Any beyond those are dropped. */
  readonly spareConnections?: number;
  /** How long a client may take to send a whole request. */
  readonly requestTimeoutMs?: number;
  /** How long a connection may be idle. By default 5 s between requests, and without a limit during one. */
  readonly idleTimeoutMs?: number;
}

type RequestListener = (request: IncomingMessage, response: ServerResponse) => void | Promise<void>;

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

  constructor(
    { maxConnections, spareConnections = 0, requestTimeoutMs = 10_000, idleTimeoutMs }: ListenerLimits,
    handle: RequestListener,
  ) {
    this.#maxConnections = maxConnections;
    this.#server = createServer({ ...SERVER_OPTIONS, requestTimeout: requestTimeoutMs }, async (request, response) => {
      this.#lastResponses.set(request.socket, response);
      if (!this.#admit(request.socket)) return rejectSurplus(response, maxConnections);
      try {
        useOriginForm(request);
        await handle(request, response);
      } catch (error) {
        if (response.headersSent) response.destroy();
        else response.writeHead(500, { 'content-type': 'text/plain' }).end(`internal error: ${causeText(error)}\n`);
      }
    });
    this.#server.on('connection', (socket) => this.#admit(socket));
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
      this.#server.on('error', reject).listen({ host, port }, resolve);
    }).catch((cause: Error) => {
      throw new UsageError(`--${flag} ${host}:${port} cannot be used: ${cause.message}`);
    });
  }

  get isListening(): boolean {
    return this.#server.listening;
  }

  /** `http://HOST:PORT`; empty unless it is listening. */
  get origin(): string {
    const bound = this.#server.address();
    if (bound === null || typeof bound === 'string') return '';
    return `http://${bound.family === 'IPv6' ? `[${bound.address}]` : bound.address}:${bound.port}`;
  }

  /** Stops listening, gives requests in flight `graceMs` to finish, and closes all connections. Idempotent. */
  async close(graceMs = 0): Promise<void> {
    const drained = new AbortController();
    const closed = new Promise((resolve) => this.#server.close(resolve)).then(() => drained.abort());
    if (graceMs > 0) await pause(graceMs, drained.signal);
    this.#server.closeAllConnections();
    await closed;
  }

  /** Counts `socket` if there is room, and returns whether it is counted. */
  #admit(socket: Duplex): boolean {
    if (this.#admitted.has(socket)) return true;
    if (this.#admitted.size >= this.#maxConnections || socket.destroyed) return false;
    this.#admitted.add(socket);
    socket.once('close', () => this.#admitted.delete(socket));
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
    const [status, error, message] = PARSER_ERRORS[code] ?? MALFORMED;
    const body = `${JSON.stringify({ error, message })}\n`;
    const headers = `content-type: application/json\r\ncontent-length: ${body.length}\r\nconnection: close`;
    socket.end(`HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\n${headers}\r\n\r\n${body}`);
    const linger = new TimeLimit(LINGER_MS, () => socket.destroy());
    socket.once('close', () => linger.end());
    // After a timeout the parser still works, so the rejected request could complete and be carried out.
    if (!code.startsWith('HPE_')) socket.destroy();
  }
}

function rejectSurplus(response: ServerResponse, maxConnections: number): void {
  response.shouldKeepAlive = false;
  const message = `${maxConnections} connections are open, which is the maximum`;
  answerJson(response.setHeader('retry-after', 1), { error: 'BUSY', message }, 429);
}

/** Rewrites the target `http://host/path`, as clients send it to a proxy. Its host overrides the `Host` header. */
function useOriginForm(request: IncomingMessage): void {
  if (request.url?.startsWith('/')) return;
  const [, host, rest = ''] = /^https?:\/\/([^/?#]*)(.*)$/is.exec(request.url ?? '') ?? [];
  if (host === undefined) return;
  request.headers.host = host;
  request.url = rest.startsWith('/') ? rest : `/${rest}`;
}

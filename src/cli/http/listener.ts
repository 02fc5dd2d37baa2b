import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { causeText } from '../../base/errors.js';
import { pause } from '../../runtime/timeouts.js';
import { UsageError } from '../exit.js';
import type { ListenAddress } from '../flags/flags.js';

const SERVER_OPTIONS = { maxHeaderSize: 8_192, headersTimeout: 5_000, connectionsCheckingInterval: 1_000 };

interface ListenerLimits {
  readonly maxConnections: number;
  /** How long a client may take to send a whole request. */
  readonly requestTimeoutMs?: number;
  /** How long a connection may be idle. By default there is no limit. */
  readonly idleTimeoutMs?: number;
}

type RequestListener = (request: IncomingMessage, response: ServerResponse) => void | Promise<void>;

/**
 * The HTTP listener under the status, dashboard and kv servers. It bounds what a client can hold, and answers 500 when
 * the handler throws: a failed scrape must not end a process that leads.
 */
export class HttpListener {
  readonly #server: Server;

  constructor(
    { maxConnections, requestTimeoutMs = 10_000, idleTimeoutMs = 0 }: ListenerLimits,
    handle: RequestListener,
  ) {
    this.#server = createServer({ ...SERVER_OPTIONS, requestTimeout: requestTimeoutMs }, async (request, response) => {
      try {
        await handle(request, response);
      } catch (error) {
        if (response.headersSent) response.destroy();
        else response.writeHead(500, { 'content-type': 'text/plain' }).end(`internal error: ${causeText(error)}\n`);
      }
    });
    this.#server.maxConnections = maxConnections;
    this.#server.timeout = idleTimeoutMs;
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
}

import type { IncomingMessage, ServerResponse } from 'node:http';
import { PeerAuthentication } from '../../transport/http/peer-authentication.js';
import { answerJson } from '../../transport/http/server.js';
import { isLoopback } from '../../transport/peers/addresses.js';
import { Credentials, CredentialWatch } from '../../transport/peers/credentials.js';
import { UsageError } from '../exit.js';
import type { ListenAddress } from '../flags/flags.js';
import { HttpListener } from '../http/listener.js';
import type { KvMachine, KvReplica } from './kv-machine.js';
import { KV_STATUS, KvRefusal, readKvRequest } from './kv-request.js';
import { KvRoutes } from './kv-routes.js';

/** The bounds on what clients can take of a node. Times are milliseconds. */
export const KV_LIMITS = {
  /** Each connection has one request at a time, so this bounds the bodies in memory too. */
  mostConnections: 512,
  mostStreams: 128,
  bodyTimeoutMs: 5_000,
  confirmEveryMs: 5_000,
  /** A connection on which nothing moves for so long is closed. A request waits less for a leader. */
  stalledMs: 30_000,
  /** The time that requests under way get when the server closes. */
  closingMs: 2_000,
};

/** The HTTP server for the clients of `graft kv`. */
export class KvServer implements AsyncDisposable {
  readonly #listener: HttpListener;
  readonly #access: KvAccess;
  readonly #limits: typeof KV_LIMITS;
  #routes: KvRoutes | undefined;

  /**
   * Starts to listen. Requests are refused until {@link serve}.
   * @throws UsageError when it cannot listen there.
   */
  static async start(address: ListenAddress, access: KvAccess, limits = KV_LIMITS): Promise<KvServer> {
    const server = new KvServer(access, limits);
    await server.#listener.listen(address, 'serve');
    return server;
  }

  private constructor(access: KvAccess, limits: typeof KV_LIMITS) {
    this.#access = access;
    this.#limits = limits;
    this.#listener = new HttpListener(
      { maxConnections: limits.mostConnections, idleTimeoutMs: limits.stalledMs, requestTimeoutMs: 15_000 },
      (request, response) =>
        this.#answer(request, response).catch((error) => refuse(request, response, KvRefusal.of(error))),
    );
  }

  get url(): string {
    return this.#listener.origin;
  }

  serve(replica: KvReplica, machine: KvMachine): void {
    this.#routes = new KvRoutes({ ...this.#limits, replica, machine });
  }

  /** Takes no more requests, ends the streams, and waits a moment for the answers under way. May be called twice. */
  async close(): Promise<void> {
    this.#routes?.close();
    this.#routes = undefined;
    await this.#listener.close(this.#limits.closingMs);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const over = new AbortController();
    response.once('close', () => {
      over.abort();
      if (!this.#listener.isListening) request.socket.end();
    });
    response.setHeader('cache-control', 'no-store').setHeader('x-content-type-options', 'nosniff');
    this.#access.check(request);
    // An answer has no socket while an earlier one on its connection is still open.
    if (response.socket === null) throw new KvRefusal('BUSY', 'a connection takes one request at a time');
    const asked = await readKvRequest(request, this.#limits.bodyTimeoutMs);
    // Discards a body that is not needed. Unread, it would hide that the reader of a stream has hung up.
    request.resume();
    if (this.#routes === undefined) throw new KvRefusal('NODE_CLOSED', 'this node starts or closes: ask another one');
    await this.#routes.answer(asked, response, over.signal);
  }
}

function refuse(request: IncomingMessage, response: ServerResponse, { code, message, headers }: KvRefusal): void {
  if (response.headersSent) {
    response.destroy();
    return;
  }
  // Node.js discards the body only once the answer has left, and this one may wait behind a stream.
  if (response.socket === null) request.resume();
  // A stranger keeps no connection, and the rest of a body is not awaited.
  const hasBodyLeft = request.method === 'PUT' && !request.complete;
  if (code === 'WRONG_TOKEN' || code === 'NOT_LOCAL' || hasBodyLeft) response.shouldKeepAlive = false;
  for (const [name, value] of Object.entries(headers)) response.setHeader(name, value);
  answerJson(response, { error: code, message }, KV_STATUS[code]);
}

export interface KvAccessStart {
  /** The host at which the map is served. */
  readonly host: string;
  /** The file with the tokens, one a line. It may be replaced at any time. */
  readonly tokenFile: string | undefined;
  /** Hears that the file can no longer be used. */
  readonly warn: (text: string) => void;
}

/** Lets in the clients that show a token. Without tokens it lets in programs on this machine, and no web pages. */
export class KvAccess implements Disposable {
  readonly #authentication: PeerAuthentication;
  readonly #watch: CredentialWatch;

  /** @throws UsageError when other machines could come in without a token, or when the file cannot be used. */
  static async open(start: KvAccessStart): Promise<KvAccess> {
    const { host, tokenFile } = start;
    if (tokenFile === undefined && !isLoopback(host)) {
      throw new UsageError(`--serve is at ${host}, where other machines could change every key: give --token-file too`);
    }
    const credentials = new Credentials({ secretFile: tokenFile });
    await credentials.read().catch((error: Error) => {
      throw new UsageError(withFlagName(error));
    });
    return new KvAccess(credentials, start);
  }

  private constructor(credentials: Credentials, { tokenFile, warn }: KvAccessStart) {
    const settings = { peers: new Map(), tls: undefined, hasSecret: tokenFile !== undefined };
    this.#authentication = new PeerAuthentication(settings, credentials);
    this.#watch = new CredentialWatch({
      credentials,
      renewed: () => undefined,
      report: (error) => warn(withFlagName(error)),
    });
  }

  /** @throws KvRefusal unless the request may come in. */
  check(request: IncomingMessage): void {
    const rejection = this.#authentication.check(request);
    if (rejection === undefined) return;
    if (rejection === 'wrongSecret') {
      throw new KvRefusal('WRONG_TOKEN', 'give the header authorization: Bearer <token>', {
        'www-authenticate': 'Bearer',
      });
    }
    throw new KvRefusal(
      'NOT_LOCAL',
      'without --token-file only programs on this machine are served: no browser, no proxy',
    );
  }

  [Symbol.dispose](): void {
    this.#watch.end();
  }
}

function withFlagName({ message }: Error): string {
  return message.replace('secretFile', '--token-file');
}

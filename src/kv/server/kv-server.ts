import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { MapStore } from '../../map/map-store.ts';
import { systemClock } from '../../runtime/clock.ts';
import { forManyCalls, nextTurn } from '../../runtime/timeouts.ts';
import { HttpListener, type ListenAddress } from '../../transport/http/listener.ts';
import { answerJson } from '../../transport/http/server.ts';
import { BodyBuffer, UnsentBytes } from './client-bytes.ts';
import type { KvAccess } from './kv-access.ts';
import { BATCH_CALL_BYTES, BatchResponse } from './kv-batch.ts';
import { badRequest, KvError } from './kv-error.ts';
import { type KvLimits, kvLimits } from './kv-limits.ts';
import { type KvBatchRequest, type KvRequest, readKvRequest } from './kv-request.ts';
import { setCommonHeaders, setStoreHeaders } from './kv-response.ts';
import { KvRoutes } from './kv-routes.ts';
import type { KvCapacity } from './kv-streams.ts';
import { Turns } from './turns.ts';

const WARN_EVERY_MS = 60_000;

/** The HTTP server for the clients of `graft kv`. */
export class KvServer implements AsyncDisposable {
  readonly #listener: HttpListener;
  readonly #access: KvAccess;
  readonly #capacity: KvCapacity;
  readonly #bodyBudget: { freeBytes: number };
  readonly #disconnects = new WeakMap<Socket, AbortSignal>();
  /** The reason of all those signals. No client sees it, and a new error for each would capture a stack trace. */
  readonly #disconnected = badRequest('the client has disconnected');
  #routes: KvRoutes | undefined;
  #warn: ((text: string) => void) | undefined;
  #warnedAtMs = Number.NEGATIVE_INFINITY;
  #drained: Promise<void> | undefined;

  /**
   * Starts listening. Requests are rejected until {@link serve} is called.
   * @throws UsageError if the address cannot be used.
   */
  static async start(
    address: ListenAddress,
    access: KvAccess,
    limits = kvLimits({ hasTls: access.serverFactory !== undefined }),
  ): Promise<KvServer> {
    const server = new KvServer(access, limits);
    await server.#listener.listen(address, 'serve');
    return server;
  }

  private constructor(access: KvAccess, limits: KvLimits) {
    this.#access = access;
    const slice = (): Turns => new Turns(() => this.#listener.isAccepting);
    const turns = { requests: slice(), responses: slice(), listings: slice(), changes: slice() };
    const onFull = (reason: string): void => this.#warnOfRefusal(reason);
    this.#capacity = { access, limits, turns, unsent: new UnsentBytes(limits), onFull };
    this.#bodyBudget = { freeBytes: limits.maxBodyBytes };
    this.#listener = new HttpListener(
      { ...limits, idleTimeoutMs: limits.stalledMs, requestTimeoutMs: 15_000, onFull },
      (request, response) =>
        this.#answer(request, response).catch((error) => sendError(request, response, KvError.of(error))),
      access.serverFactory,
    );
  }

  get url(): string {
    return this.#listener.origin;
  }

  /** @param warn called at most once a minute while clients are refused for lack of connections. */
  serve(store: MapStore<string>, warn?: (text: string) => void): void {
    this.#routes = new KvRoutes(store, this.#capacity);
    this.#warn = warn;
  }

  /** Sends the clients to other nodes, and waits briefly for requests in flight. Idempotent. */
  drain(): Promise<void> {
    this.#drained ??= this.#listener.drain(this.#capacity.limits.closingMs, () => this.#routes?.close());
    return this.#drained;
  }

  /** Drains, and closes the remaining connections. Idempotent. */
  async close(): Promise<void> {
    await this.drain();
    this.#routes = undefined;
    await this.#listener.close(this.#capacity.limits.closingMs / 4);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const permission = this.#access.check(request);
    // A pipelined response has no socket while an earlier one on its connection is still open. Over TLS, one that the
    // client has already read releases the socket only at the end of the turn.
    if (response.socket === null) await nextTurn(systemClock);
    if (response.socket === null) throw new KvError('BUSY', 'a connection takes one request at a time');
    const { limits, turns } = this.#capacity;
    const buffer = new BodyBuffer(this.#bodyBudget);
    try {
      const parsed = await readKvRequest(request, { buffer, timeoutMs: limits.bodyTimeoutMs });
      this.#access.authorize(permission, parsed);
      // Discard an unneeded body. Left unread, it would hide that the reader of a stream has disconnected.
      request.resume();
      await turns.requests.run(() => {
        buffer.release();
        this.#access.checkNotRevoked(request);
        return this.#route(parsed, request.socket, response);
      });
    } catch (error) {
      buffer.release();
      await turns.responses.run(() =>
        sendError(request, setStoreHeaders(response, this.#routes?.store), KvError.of(error)),
      );
    }
  }

  #route(parsed: KvRequest, socket: Socket, response: ServerResponse): Promise<void> {
    if (this.#routes === undefined)
      throw new KvError('NODE_CLOSED', 'this node is starting or shutting down: use another one');
    if (parsed.kind === 'batch') return this.#answerBatch(parsed, this.#routes, response);
    const isStream = parsed.kind === 'list' || parsed.kind === 'changes';
    return this.#routes.answer(parsed, response, isStream ? this.#abortsOnClose(response) : this.#disconnectOf(socket));
  }

  async #answerBatch(batch: KvBatchRequest, routes: KvRoutes, response: ServerResponse): Promise<void> {
    const permission = this.#access.check(response.req);
    const signal = this.#disconnectOf(response.req.socket);
    const held = new BodyBuffer(this.#bodyBudget);
    held.reserve(batch.bodyBytes + batch.calls.length * BATCH_CALL_BYTES);
    try {
      await new BatchResponse(setCommonHeaders(response), this.#capacity, routes.store).answer(batch, (call) => {
        this.#access.authorize(permission, call);
        return routes.carryOut(call, signal);
      });
    } finally {
      held.release();
    }
  }

  #warnOfRefusal(reason: string): void {
    if (performance.now() - this.#warnedAtMs < WARN_EVERY_MS) return;
    this.#warnedAtMs = performance.now();
    this.#warn?.(`refuses clients, because ${reason}: raise ulimit -n or the heap and memory, or add nodes`);
  }

  /** The requests of a connection share a signal. Creating and aborting one for each would cost more than the request. */
  #disconnectOf(socket: Socket): AbortSignal {
    const known = this.#disconnects.get(socket);
    if (known !== undefined) return known;
    const signal = this.#abortsOnClose(socket);
    this.#disconnects.set(socket, signal);
    return signal;
  }

  /** Thousands of clients can disconnect at once, as when their gateway restarts. */
  #abortsOnClose(stream: Socket | ServerResponse): AbortSignal {
    if (stream.destroyed) return AbortSignal.abort(this.#disconnected);
    const closed = new AbortController();
    stream.once('close', () => this.#capacity.turns.responses.run(() => closed.abort(this.#disconnected)));
    return forManyCalls(closed.signal);
  }
}

function sendError(
  request: IncomingMessage,
  response: ServerResponse,
  { code, status, message, headers, fields }: KvError,
): void {
  if (response.headersSent || response.destroyed) {
    response.destroy();
    return;
  }
  // Node.js discards the body only once the response is sent, and this one may be queued behind a stream.
  if (response.socket === null) request.resume();
  // Close the connection if the client is unauthorized or its body is still unread.
  const hasBodyLeft = ['PUT', 'PATCH', 'POST'].includes(request.method ?? '') && !request.complete;
  if (status === 401 || code === 'NOT_LOCAL' || hasBodyLeft) response.shouldKeepAlive = false;
  for (const [name, value] of Object.entries(headers)) response.setHeader(name, value);
  answerJson(setCommonHeaders(response), { error: code, message, ...fields }, status);
}

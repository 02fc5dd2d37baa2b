import { nextTurn, onAbort } from '../../runtime/timeouts.js';
import { warn } from '../../runtime/warnings.js';
import { BATCH_HEADER, KvFailure, readKvVersion } from '../protocol/kv-protocol.js';
import { FENCE_HEADER } from '../protocol/write-id.js';
import { type BatchCall, batchedGet, batchRequest, KvBatches } from './kv-batches.js';
import { kvClock } from './kv-clock.js';
import { type KvAttempt, KvExchange, type KvOperation } from './kv-exchange.js';
import type { KvHttpRequest, KvTransport } from './kv-transport.js';

/** After this time, the client asks again what a gateway forwards. */
const RECHECK_MS = 60_000;

const PROBE_KEY = 'graft-probe';
export const BATCHED_PROBE = batchedGet(PROBE_KEY);
/** A linearizable read of an arbitrary key. It succeeds only on a node that reaches a leader. */
const PROBE: KvOperation<unknown> = {
  path: `/kv/${PROBE_KEY}`,
  async read(exchange) {
    if (exchange.status !== 200) return await exchange.json('NO_SUCH_KEY');
    readKvVersion(exchange.numberHeader('etag'));
    return await exchange.text();
  },
};

/** `slow` means that a probe has failed, although the endpoint responds. */
type Health = 'up' | 'slow' | 'down';

/** One address of a node or a gateway, and what the client has learned about it. Methods reject with a `KvFailure`. */
export class KvEndpoint {
  readonly url: string;
  readonly batches: KvBatches;
  /** The time of the last success, unless a failure has followed. */
  respondedAtMs = -Infinity;
  /** Whether a response has had a header that only gateways add. Some add none. */
  isGateway = false;
  /** The fence for the ids of new writes. Undefined unless the endpoint has announced that it takes them. */
  fence: number | undefined;
  /** The size of the writes with ids whose responses are overdue. */
  overdueBytes = 0;
  readonly #closed: AbortSignal;
  readonly #transport: KvTransport;
  #txn = { passes: true, recheckAtMs: -Infinity };
  readonly #query = { passes: false, recheckAtMs: -Infinity };
  #isPathChecked = false;
  #sharedProbe: Promise<Health> | undefined;

  constructor(url: string, transport: KvTransport, closed: AbortSignal) {
    this.#closed = closed;
    this.url = url;
    this.batches = new KvBatches(url, transport, (exchange) => this.#noteFence(exchange));
    this.#transport = transport;
  }

  async send<Result>(operation: KvOperation<Result>, { silenceMs, stop }: KvAttempt): Promise<Result> {
    stop.throwIfAborted();
    const exchange = new KvExchange(this.url, silenceMs);
    const stopListening = onAbort(stop, () => exchange.abort());
    try {
      await exchange.send(operation, this.#transport);
      this.isGateway ||= exchange.header('server') + exchange.header('via') !== '';
      this.batches.isAnnounced = exchange.header(BATCH_HEADER) !== '';
      this.#noteFence(exchange);
      const result = await operation.read(exchange);
      this.respondedAtMs = performance.now();
      // `fetch` frees a connection one turn after its response. Before that, the next request would take another one from
      // the pool, which may be dead.
      await nextTurn(kvClock);
      return result;
    } catch (error) {
      exchange.abort();
      throw error;
    } finally {
      stopListening();
    }
  }

  async sendInBatch<Result>(call: BatchCall<Result>, attempt: KvAttempt): Promise<Result> {
    const result = call.read(await this.batches.send(call, attempt));
    this.respondedAtMs = performance.now();
    return result;
  }

  async probe(attempt: KvAttempt): Promise<void> {
    await this.send(PROBE, attempt);
  }

  /** Sends a probe, which concurrent callers share. Does not reject. */
  health(silenceMs: number): Promise<Health> {
    const startMs = performance.now();
    const afterFailure = (cause: unknown): Health =>
      this.respondedAtMs > startMs || (cause instanceof KvFailure && cause.code === 'BUSY') ? 'slow' : 'down';
    this.#sharedProbe ??= this.probe({ silenceMs, stop: this.#closed })
      .then((): Health => 'up', afterFailure)
      .finally(() => {
        this.#sharedProbe = undefined;
      });
    return this.#sharedProbe;
  }

  /** A gateway's error page has no fence, nor has the error of a node that is starting. Neither means that ids are off. */
  #noteFence(exchange: KvExchange): void {
    this.fence = exchange.numberHeader(FENCE_HEADER) ?? this.fence;
  }

  /**
   * A final `/kv` is either a gateway's prefix or the node's own route, under which every key would be another one. Dropping
   * it would hide what a program has stored through it, and split a lock between old and new clients.
   */
  async checkPath(attempt: KvAttempt): Promise<void> {
    if (this.#isPathChecked || !/[^/]\/kv$/.test(this.url)) return;
    await this.probe(attempt);
    const hasVersion = (success: KvExchange): boolean => success.numberHeader('etag') !== undefined;
    const isKey = await this.#ask({ path: '/txn' }, /"NO_SUCH_KEY"/, attempt, hasVersion);
    this.#isPathChecked = true;
    if (!isKey) return;
    const advice = `give ${this.url.slice(0, -'/kv'.length)}, where the keys that were written through this address begin with "kv/"`;
    this.#noteNoTxn(`the address ends in /kv, which puts "kv/" before every key: ${advice}`, Infinity);
  }

  /**
   * Asks with a request that writes nothing, since a gateway's error page would leave a write in doubt. Call it only if the
   * node has just responded: a gateway may have no route at all while its nodes are down.
   */
  async passesTxn(attempt: KvAttempt): Promise<boolean> {
    if (performance.now() < this.#txn.recheckAtMs) return this.#txn.passes;
    const ask = (): Promise<boolean> =>
      this.batches.isAnnounced
        ? this.#ask(batchRequest(''), /"BAD_REQUEST"/, attempt, (ok) => ok.hasLines)
        : this.#ask({ path: '/txn' }, /"WRONG_METHOD"/, attempt);
    const passes = await ask().catch(async (cause: unknown) => {
      // HAProxy responds with 503 to a path without a route. So it does in an outage, but a PUT with an id is safe either way.
      if (this.fence === undefined || !(await this.passesIdOf({ method: 'PUT' }, attempt))) throw cause;
      return await ask().catch(() => false);
    });
    if (passes) {
      this.#txn = { passes, recheckAtMs: Infinity };
      return true;
    }
    // An outage or a retired token may have come between the two requests.
    await this.probe(attempt);
    const problem =
      'its path /txn does not reach the transactions of a node, so writes use PUT and DELETE, which a gateway may repeat';
    this.#noteNoTxn(`${problem}: check the address, and forward all paths`, RECHECK_MS);
    return false;
  }

  /** A PUT or a DELETE has its id in the query, which a gateway may drop. A node that gets this query refuses it. */
  async passesIdOf({ method }: Pick<KvHttpRequest, 'method'>, attempt: KvAttempt): Promise<boolean> {
    // A renewal would fail without its query, which also has its lifetime.
    if (method === 'POST' || method === 'PATCH') return true;
    if (performance.now() >= this.#query.recheckAtMs) {
      this.#query.passes = await this.#ask({ path: `${PROBE.path}?id=probe` }, /"BAD_REQUEST"/, attempt);
      this.#query.recheckAtMs = performance.now() + RECHECK_MS;
    }
    return this.#query.passes;
  }

  /** Returns whether the response is that error, or a success that `isExpected` accepts. */
  #ask(
    request: KvHttpRequest,
    error: RegExp,
    attempt: KvAttempt,
    isExpected?: (success: KvExchange) => boolean,
  ): Promise<boolean> {
    const read = async (exchange: KvExchange): Promise<boolean> => {
      const { status } = exchange;
      if (status >= 500 || status === 408 || status === 429) await exchange.json();
      const text = await exchange.text();
      return status === 200 ? isExpected?.(exchange) === true : error.test(text);
    };
    return this.send({ ...request, read }, attempt);
  }

  #noteNoTxn(problem: string, forMs: number): void {
    if (this.#txn.passes) warn({ code: 'INVALID_OPTION', message: `${this.url}: ${problem}` });
    this.#txn = { passes: false, recheckAtMs: performance.now() + forMs };
  }
}

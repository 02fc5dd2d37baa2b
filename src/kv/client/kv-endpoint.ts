import { nextTurn, onAbort } from '../../runtime/timeouts.js';
import { warn } from '../../runtime/warnings.js';
import { BATCH_HEADER, KvFailure, readKvVersion } from '../protocol/kv-protocol.js';
import { FENCE_HEADER } from '../protocol/write-id.js';
import { type BatchCall, batchedGet, KvBatches } from './kv-batches.js';
import { kvClock } from './kv-clock.js';
import { type KvAttempt, KvExchange, type KvOperation } from './kv-exchange.js';
import type { KvTransport } from './kv-transport.js';

/** After this time, a gateway that has not forwarded `/txn` is tried again. */
const RECHECK_MS = 60_000;
/** A node's `Keep-Alive` header. It is hop-by-hop, so even a gateway that adds no header removes it (RFC 9110, 7.6.1). */
const NODE_KEEP_ALIVE = 'timeout=30';

const PROBE_KEY = 'graft-probe';
/** A linearizable read of an arbitrary key. It succeeds only on a node that reaches a leader. */
const PROBE: KvOperation<unknown> = {
  path: `/kv/${PROBE_KEY}`,
  async read(exchange) {
    if (exchange.status !== 200) return await exchange.json('NO_SUCH_KEY');
    readKvVersion(exchange.numberHeader('etag'));
    return await exchange.text();
  },
};

/** Where the path `/txn` under an endpoint leads: to transactions, to a key, or to no node. */
type TxnRoute = 'transactions' | 'key' | 'blocked';

const FIND_TXN_ROUTE: KvOperation<TxnRoute> = {
  path: '/txn',
  async read(exchange) {
    const { status } = exchange;
    if (status >= 500 || status === 408 || status === 429) await exchange.json();
    const text = await exchange.text();
    if (status === 405 && text.includes('"WRONG_METHOD"')) return 'transactions';
    const isKey = status === 200 ? exchange.numberHeader('etag') !== undefined : text.includes('"NO_SUCH_KEY"');
    return isKey ? 'key' : 'blocked';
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
  /** Whether the last response has come straight from a node. */
  isDirect = false;
  /** The fence for the ids of new writes. Undefined unless the endpoint has announced that it takes them. */
  fence: number | undefined;
  /** The size of the writes with ids whose responses are overdue. */
  overdueBytes = 0;
  readonly #closed: AbortSignal;
  readonly #transport: KvTransport;
  #txnRoute: TxnRoute | undefined;
  #sharedProbe: Promise<Health> | undefined;
  #recheckAtMs = -Infinity;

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
      this.isDirect = !this.isGateway && exchange.header('keep-alive') === NODE_KEEP_ALIVE;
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

  async probeInBatch(attempt: KvAttempt): Promise<void> {
    await this.sendInBatch(batchedGet(PROBE_KEY), attempt);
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

  /** Makes the next write begin with a probe, which brings a new fence if the endpoint still takes ids. */
  forgetFence(): void {
    this.fence = undefined;
    this.respondedAtMs = -Infinity;
  }

  /** A gateway's error page has no fence, nor has the error of a node that is starting. Neither means that ids are off. */
  #noteFence(exchange: KvExchange): void {
    this.fence = exchange.numberHeader(FENCE_HEADER) ?? this.fence;
  }

  /** A final `/kv` is either a gateway's prefix or the node's own route, under which every key would be another one. */
  async checkPath(attempt: KvAttempt): Promise<void> {
    if (this.#txnRoute !== undefined || !/[^/]\/kv$/.test(this.url)) return;
    await this.probe(attempt);
    await this.takesTransactions(attempt);
  }

  /**
   * Asks with a read, since a gateway's error page would leave a write in doubt. Call it only if the node has just
   * responded: a gateway may have no route at all while its nodes are down.
   */
  async takesTransactions(attempt: KvAttempt): Promise<boolean> {
    if (performance.now() >= this.#recheckAtMs) {
      const route = await this.send(FIND_TXN_ROUTE, attempt);
      // An outage or a retired token may have come between the two requests.
      if (route === 'blocked') await this.probe(attempt);
      const problem = this.#problemOf(route);
      if (problem !== undefined && route !== this.#txnRoute)
        warn({ code: 'INVALID_OPTION', message: `${this.url}: ${problem}` });
      this.#txnRoute = route;
      this.#recheckAtMs = route === 'blocked' ? performance.now() + RECHECK_MS : Infinity;
    }
    return this.#txnRoute === 'transactions';
  }

  /** Dropping the `/kv` would hide what a program has stored through it, and split a lock between old and new clients. */
  #problemOf(route: TxnRoute): string | undefined {
    if (route === 'transactions') return undefined;
    if (route === 'blocked' || !this.url.endsWith('/kv'))
      return 'its path /txn does not reach the transactions of a node, so writes use PUT and DELETE, which a gateway may repeat: check the address, and forward all paths';
    return `the address ends in /kv, which puts "kv/" before every key: give ${this.url.slice(0, -'/kv'.length)}, where the keys that were written through this address begin with "kv/"`;
  }
}

import { nextTurn, onAbort } from '../../runtime/timeouts.js';
import { BATCH_HEADER, KvFailure, LEADER_HEADER, readKvVersion } from '../protocol/kv-protocol.js';
import { FENCE_HEADER } from '../protocol/write-id.js';
import { type BatchCall, KvBatches } from './kv-batches.js';
import { EndpointChecks, PROBE_KEY } from './kv-checks.js';
import { kvClock } from './kv-clock.js';
import { type KvAttempt, KvExchange, type KvOperation } from './kv-exchange.js';
import type { KvTransport } from './kv-transport.js';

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
  readonly checks: EndpointChecks;
  /** The time of the last success, unless a failure has followed. */
  respondedAtMs = -Infinity;
  /** Whether a response has had a header that only gateways add. Some add none. */
  isGateway = false;
  /** The fence for the ids of new writes. Undefined unless the endpoint has announced that it takes them. */
  fence: number | undefined;
  /** Whether its last response has said that its node leads. Undefined if it has said nothing, as older nodes do. */
  leads: boolean | undefined;
  /** The size of the writes with ids whose responses are overdue. */
  overdueBytes = 0;
  readonly #closed: AbortSignal;
  readonly #transport: KvTransport;
  #sharedProbe: Promise<Health> | undefined;

  constructor(url: string, transport: KvTransport, closed: AbortSignal) {
    this.#closed = closed;
    this.url = url;
    this.batches = new KvBatches(url, transport, (exchange) => this.#noteHeaders(exchange));
    this.checks = new EndpointChecks(this, closed);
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
      this.#noteHeaders(exchange);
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
  #noteHeaders(exchange: KvExchange): void {
    this.fence = exchange.numberHeader(FENCE_HEADER) ?? this.fence;
    const hint = exchange.header(LEADER_HEADER);
    this.leads = hint === '' ? undefined : hint === '1';
  }
}

import { BackOff } from '../../base/backoff.js';
import { GraftError } from '../../base/errors.js';
import { systemClock } from '../../runtime/clock.js';
import { Permits } from '../../runtime/concurrency.js';
import {
  forManyCalls,
  nextTurn,
  onAbort,
  pause,
  TimeLimit,
  untilAborted,
  type Waiting,
} from '../../runtime/timeouts.js';
import { KvExchange } from './kv-exchange.js';
import { KvFailure, readKvVersion } from './kv-protocol.js';
import type { KvHttpRequest, KvTransport } from './kv-transport.js';

/** Each request takes a connection, and a node drops those beyond its limit, which would leave writes in doubt. */
const MAX_IN_FLIGHT = 64;
const MAX_PENDING = 10_000;
/** How long a read waits for a silent node. It doubles with each round, so that a slow cluster is still served. */
const FIRST_SILENCE_MS = 2_000;
/** How long a response vouches for its node. Far less than the keep-alive timeout of a node or a gateway. */
const HEALTHY_MS = 1_000;
const BACKOFF = { firstMs: 50, maxMs: 1_000, resetAfterMs: Infinity };

export interface KvCall<Result> extends KvHttpRequest, Waiting {
  /** Reads the response to its end, or returns the exchange to a caller that will abort it. */
  readonly read: (exchange: KvExchange) => Promise<Result>;
  /** The request is not sent before this resolves. */
  readonly notBefore?: Promise<unknown> | undefined;
}

/** A linearizable read of an arbitrary key. It succeeds only on a node that reaches a leader. */
const PROBE: KvCall<unknown> = {
  path: '/kv/graft-probe',
  async read(exchange) {
    if (exchange.status !== 200) return await exchange.json('NO_SUCH_KEY');
    readKvVersion(exchange.numberHeader('etag'));
    return await exchange.text();
  },
};

/** Sends each call to the node that has last worked, and fails over to the others. */
export class KvEndpoints {
  readonly #closing = new AbortController();
  readonly closed: AbortSignal = forManyCalls(this.#closing.signal);
  /** In the order in which they are tried, each with the time of its last success. */
  readonly #endpoints: Map<string, number>;
  readonly #transport: KvTransport;
  readonly #timeoutMs: number;
  readonly #permits = new Permits(MAX_IN_FLIGHT);
  #pending = 0;

  constructor(endpoints: readonly string[], transport: KvTransport, timeoutMs: number) {
    this.#endpoints = new Map(endpoints.map((endpoint) => [endpoint, -Infinity]));
    this.#transport = transport;
    this.#timeoutMs = timeoutMs;
  }

  /** @throws GraftError, whose `cause` is the deciding {@link KvFailure} if there is one; the reason of the signal. */
  async call<Result>(call: KvCall<Result>): Promise<Result> {
    call.signal?.throwIfAborted();
    this.closed.throwIfAborted();
    if (this.#pending >= MAX_PENDING)
      throw new GraftError('BUSY', `${MAX_PENDING} calls are pending, which is the maximum: await some of them first`);
    this.#pending += 1;
    const failures = new Map<string, KvFailure>();
    const stop = new AbortController();
    const limit = new TimeLimit(this.#timeoutMs, () => stop.abort());
    const listeners = [call.signal, this.closed].map((signal) => onAbort(signal, () => stop.abort()));
    const permit = Promise.resolve(call.notBefore).then(() => this.#permits.acquire());
    try {
      await untilAborted(permit, stop.signal);
      return await this.#failOver(call, stop.signal, failures);
    } catch (error) {
      call.signal?.throwIfAborted();
      if (error !== stop.signal.reason) throw error;
      this.closed.throwIfAborted();
      throw notServed(failures, `no endpoint served the request within ${this.#timeoutMs} ms`);
    } finally {
      this.#pending -= 1;
      limit.end();
      for (const remove of listeners) remove();
      void permit.then((release) => release());
    }
  }

  /** Makes `endpoint` the last one to be tried. */
  demote(endpoint: string): void {
    this.#endpoints.delete(endpoint);
    this.#endpoints.set(endpoint, -Infinity);
  }

  close(): void {
    this.#closing.abort(new GraftError('DRIVER_CLOSED', 'the client is closed: create a new one'));
    this.#transport.close();
  }

  async #failOver<Result>(call: KvCall<Result>, stop: AbortSignal, failures: Map<string, KvFailure>): Promise<Result> {
    const backoff = new BackOff(BACKOFF);
    let silenceMs = Math.min(FIRST_SILENCE_MS, this.#timeoutMs / (this.#endpoints.size + 1));
    for (;;) {
      for (const endpoint of [...this.#endpoints.keys()]) {
        try {
          if (call.method !== undefined) return await this.#write(call, endpoint, silenceMs, stop);
          return await this.#attempt(call, new KvExchange(endpoint, silenceMs), stop);
        } catch (cause) {
          if (!(cause instanceof KvFailure)) throw cause;
          if (cause.kind === 'final') throw new GraftError(cause.code, cause.message, { cause });
          // An attempt that the deadline has cut short says less than the one before it.
          if (!stop.aborted || !failures.has(endpoint)) failures.set(endpoint, cause);
        }
      }
      const all = [...failures.values()];
      if (all.some(({ kind }) => kind === 'refused') && all.every(({ kind }) => kind !== 'transient'))
        throw notServed(failures, 'the request was refused');
      if (all.some(({ code }) => code === 'NO_ANSWER')) silenceMs = Math.min(2 * silenceMs, this.#timeoutMs);
      await pause(backoff.next(0) * (0.5 + Math.random() / 2), stop);
    }
  }

  /**
   * A write without a response cannot be repeated, not even a plain set: the first copy may be applied before or after
   * another client's write. So a read goes first unless the node has just responded. It finds a frozen or partitioned
   * node, a gateway without an upstream and a dead keep-alive connection while failing over is still safe.
   */
  async #write<Result>(call: KvCall<Result>, endpoint: string, silenceMs: number, stop: AbortSignal): Promise<Result> {
    if (performance.now() - (this.#endpoints.get(endpoint) ?? -Infinity) > HEALTHY_MS)
      await this.#attempt(PROBE, new KvExchange(endpoint, silenceMs), stop);
    try {
      return await this.#attempt(call, new KvExchange(endpoint, this.#timeoutMs), stop);
    } catch (cause) {
      if (!(cause instanceof KvFailure) || cause.isDefinite) throw cause;
      const reason = this.closed.aborted ? 'the client was closed' : `${endpoint}: ${cause.message}`;
      const text = `the write may have been applied, or may be later (${reason}). Read the key before you repeat it`;
      throw new GraftError('OUTCOME_UNKNOWN', text, { cause });
    }
  }

  async #attempt<Result>(call: KvCall<Result>, exchange: KvExchange, stop: AbortSignal): Promise<Result> {
    stop.throwIfAborted();
    const stopListening = onAbort(stop, () => exchange.abort());
    try {
      await exchange.send(call, this.#transport);
      const result = await call.read(exchange);
      this.#endpoints.set(exchange.endpoint, performance.now());
      // `fetch` frees a connection one turn after its response. Before that, the next request would take another one from
      // the pool, which may be dead.
      await nextTurn(systemClock);
      return result;
    } catch (error) {
      exchange.abort();
      // Also after the caller's abort. A caller with a short deadline would otherwise never leave a frozen node.
      if (!(error instanceof KvFailure && error.kind === 'final')) this.demote(exchange.endpoint);
      throw error;
    } finally {
      stopListening();
    }
  }
}

/** Takes its code from the failure that says most: a refusal, or else that of a node which was reached. */
function notServed(failures: ReadonlyMap<string, KvFailure>, text: string): GraftError {
  const rank = ({ kind, code }: KvFailure): number => (kind === 'refused' ? 0 : 2) + (code === 'DRIVER_FAILED' ? 1 : 0);
  const [cause] = [...failures.values()].sort((one, other) => rank(one) - rank(other));
  if (cause === undefined) return new GraftError('BUSY', `${text}: it was still waiting behind other calls`);
  const reasons = [...failures].map(([endpoint, { message }]) => `${endpoint}: ${message}`);
  return new GraftError(cause.code, `${text}. ${reasons.join('; ')}`, { cause });
}

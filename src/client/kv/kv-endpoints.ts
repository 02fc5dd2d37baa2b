import { BackOff } from '../../base/backoff.js';
import { GraftError } from '../../base/errors.js';
import { deferred } from '../../runtime/deferred.js';
import { forManyCalls, onAbort, pause, TimeLimit, untilAborted, type Waiting } from '../../runtime/timeouts.js';
import { warn } from '../../runtime/warnings.js';
import { type KvAttempt, KvEndpoint, type KvOperation } from './kv-endpoint.js';
import { KvFailure, silenceFailure } from './kv-protocol.js';
import { KvQueue, type QueuedKvCall } from './kv-queue.js';
import { isStream, type KvTransport } from './kv-transport.js';

const MAX_PENDING = 10_000;
/** How long a call waits for a silent node. It doubles with each round, so that a slow cluster is still served. */
const FIRST_SILENCE_MS = 2_000;
/** How long a response vouches for its node. Far less than the keep-alive timeout of a node or a gateway. */
const HEALTHY_MS = 1_000;
const BACKOFF = { firstMs: 50, maxMs: 1_000, resetAfterMs: Infinity };
const WARN_EVERY_MS = 60_000;

export interface KvCall<Result> extends KvOperation<Result>, Waiting {
  /** The request is not sent before this resolves. */
  readonly notBefore?: Promise<unknown> | undefined;
  /** Sent instead to an endpoint that does not forward `/txn`. */
  readonly withoutTxn?: KvOperation<Result>;
  /** Sent instead to a node that is reached without a gateway. */
  readonly direct?: KvOperation<Result> | undefined;
  /** Marks a renewal, which is of no use once its key has expired. */
  readonly renewal?: { readonly silenceMs: number; readonly isRepeatable: boolean };
}

/** The state of one call across its attempts. */
interface PendingCall<Result> extends QueuedKvCall {
  readonly call: KvCall<Result>;
  readonly queue: KvQueue;
  /** The last one of each endpoint. */
  readonly failures: Map<string, KvFailure>;
  /** Completes the call with the response of a node that it has already left. */
  readonly resolve: (result: Result) => void;
  silenceMs: number;
  /** The copies of a write that were sent, and are not known to be rejected. */
  copiesInDoubt: number;
}

/** Sends each call to the node that has last worked, and fails over to the others. */
export class KvEndpoints {
  readonly #closing = new AbortController();
  readonly closed: AbortSignal = forManyCalls(this.#closing.signal);
  /** By URL, in the order in which they are tried. */
  readonly #endpoints: Map<string, KvEndpoint>;
  readonly #transport: KvTransport;
  readonly #timeoutMs: number;
  readonly #queue: KvQueue;
  /** Separate, so that a client does not lose its lock behind the writes that it makes under it. */
  readonly #renewals: KvQueue;
  #pending = 0;
  #warnedAtMs = -Infinity;

  constructor(urls: readonly string[], transport: KvTransport, timeoutMs: number) {
    this.#endpoints = new Map(urls.map((url) => [url, new KvEndpoint(url, transport)]));
    this.#transport = transport;
    this.#timeoutMs = timeoutMs;
    this.#queue = new KvQueue({ timeoutMs, endpoints: this.#endpoints.size });
    this.#renewals = new KvQueue({ timeoutMs, endpoints: this.#endpoints.size });
  }

  get hasGateway(): boolean {
    return [...this.#endpoints.values()].some(({ isGateway }) => isGateway);
  }

  /** @throws GraftError, whose `cause` is the deciding {@link KvFailure} if there is one; the reason of the signal. */
  async call<Result>(call: KvCall<Result>): Promise<Result> {
    const { signal, renewal } = call;
    signal?.throwIfAborted();
    this.closed.throwIfAborted();
    if (this.#pending >= MAX_PENDING)
      throw new GraftError('BUSY', `${MAX_PENDING} calls are pending, which is the maximum: await some of them first`);
    this.#pending += 1;
    const stop = new AbortController();
    const limit = new TimeLimit(this.#timeoutMs, () => stop.abort());
    const listeners = [signal, this.closed].map((each) => onAbort(each, () => stop.abort()));
    const late = deferred<Result>();
    const pending: PendingCall<Result> = {
      call,
      signal,
      startMs: performance.now(),
      stop: stop.signal,
      queue: renewal === undefined ? this.#queue : this.#renewals,
      failures: new Map(),
      resolve: late.resolve,
      silenceMs: Math.min(
        FIRST_SILENCE_MS,
        this.#timeoutMs / (this.#endpoints.size + 1),
        renewal?.silenceMs ?? Infinity,
      ),
      copiesInDoubt: 0,
    };
    try {
      if (call.notBefore !== undefined) await untilAborted(call.notBefore, stop.signal);
      await pending.queue.enter(pending);
      return await Promise.race([this.#failOver(pending), late.promise]);
    } catch (error) {
      signal?.throwIfAborted();
      throw this.#errorOf(pending, error);
    } finally {
      this.#pending -= 1;
      limit.end();
      for (const remove of listeners) remove();
      pending.queue.leave(pending);
      if (renewal?.isRepeatable) stop.abort();
    }
  }

  /** Makes this endpoint the last one to be tried. */
  demote(url: string): void {
    const endpoint = this.#endpoints.get(url);
    if (endpoint === undefined) return;
    endpoint.respondedAtMs = -Infinity;
    this.#endpoints.delete(url);
    this.#endpoints.set(url, endpoint);
  }

  /** Warns at most once a minute, however many watchers wait. */
  warnOfOutage({ code, message }: GraftError): void {
    if (performance.now() - this.#warnedAtMs < WARN_EVERY_MS) return;
    this.#warnedAtMs = performance.now();
    warn({ code, message: `a watcher receives no changes, and keeps reconnecting: ${message}` });
  }

  close(): void {
    this.#closing.abort(new GraftError('DRIVER_CLOSED', 'the client is closed: create a new one'));
    this.#transport.close();
  }

  #errorOf<Result>({ copiesInDoubt, failures, stop }: PendingCall<Result>, error: unknown): unknown {
    if (copiesInDoubt > 0)
      return writeInDoubt(this.closed.aborted ? 'the client was closed' : reasonsOf(failures), error);
    if (error instanceof KvFailure) return new GraftError(error.code, error.message, { cause: error });
    if (error !== stop.reason) return error;
    return this.closed.reason ?? notServed(failures, `no endpoint served the request within ${this.#timeoutMs} ms`);
  }

  async #failOver<Result>(pending: PendingCall<Result>): Promise<Result> {
    const { call, stop, failures } = pending;
    const backoff = new BackOff(BACKOFF);
    for (;;) {
      for (const endpoint of [...this.#endpoints.values()]) {
        stop.throwIfAborted();
        try {
          return await (call.renewal?.isRepeatable ? this.#hedge(pending, endpoint) : this.#attempt(pending, endpoint));
        } catch (cause) {
          this.#onFailure(pending, endpoint, cause);
        }
      }
      const all = [...failures.values()];
      if (all.some(({ kind }) => kind === 'refused') && all.every(({ kind }) => kind !== 'transient'))
        throw notServed(failures, 'the request was refused');
      if (all.some(({ code }) => code === 'NO_ANSWER'))
        pending.silenceMs = Math.min(2 * pending.silenceMs, this.#timeoutMs);
      await pause(backoff.next(0) * (0.5 + Math.random() / 2), stop);
    }
  }

  /** Throws `cause` unless the call may go on to the next node. */
  #onFailure<Result>(
    { call, stop, failures, copiesInDoubt }: PendingCall<Result>,
    { url }: KvEndpoint,
    cause: unknown,
  ): void {
    if (!(cause instanceof KvFailure) || cause.kind === 'final') throw cause;
    // Also after the caller's abort. A caller with a short deadline would otherwise never leave a frozen node.
    this.demote(url);
    // An attempt that the deadline has cut short says less than the one before it.
    if (!stop.aborted || !failures.has(url) || copiesInDoubt > 0) failures.set(url, cause);
    if (copiesInDoubt > 0 && !call.renewal?.isRepeatable) throw cause;
  }

  /** Leaves a silent node without cancelling the attempt. If the whole cluster is slow, the first copy returns first. */
  #hedge<Result>(pending: PendingCall<Result>, endpoint: KvEndpoint): Promise<Result> {
    return new Promise((resolve, reject) => {
      const limit = new TimeLimit(pending.silenceMs, () => reject(silenceFailure()));
      const succeed = (result: Result): void => {
        resolve(result);
        pending.resolve(result);
      };
      this.#attempt(pending, endpoint, this.#timeoutMs)
        .then(succeed, reject)
        .finally(() => limit.end());
    });
  }

  /**
   * A write without a response cannot be repeated, not even a plain set: the first copy may be applied before or after
   * another client's write. So a read goes first unless the node has just responded. It finds a frozen or partitioned
   * node, a gateway without an upstream and a dead keep-alive connection while failing over is still safe. A renewal that
   * cannot be repeated always reads first, since waiting for such a node would cost its key.
   */
  async #attempt<Result>(
    pending: PendingCall<Result>,
    endpoint: KvEndpoint,
    silenceMs = pending.silenceMs,
  ): Promise<Result> {
    const { call, stop } = pending;
    const attempt = { silenceMs, stop };
    await endpoint.checkPath(attempt);
    const isCold = performance.now() - endpoint.respondedAtMs > HEALTHY_MS;
    if (call.method === undefined) {
      // A stream that times out loses its connection and the handshake with it, whereas a probe keeps it for the retry.
      if (isCold && this.#transport.hasTls && isStream(call)) await endpoint.probe(attempt);
      return await endpoint.send(call, attempt);
    }
    if (isCold || call.renewal?.isRepeatable === false) await endpoint.probe(attempt);
    const operation = await operationFor(call, endpoint, attempt);
    stop.throwIfAborted();
    const overdue = new TimeLimit(silenceMs, () => {
      if (performance.now() - endpoint.respondedAtMs < silenceMs / 2) return;
      this.demote(endpoint.url);
      pending.queue.markStalled(pending);
    });
    pending.copiesInDoubt += 1;
    try {
      return await endpoint.send(operation, { silenceMs: this.#timeoutMs, stop });
    } catch (cause) {
      if (cause instanceof KvFailure && cause.isDefinite) pending.copiesInDoubt -= 1;
      throw cause;
    } finally {
      overdue.end();
    }
  }
}

async function operationFor<Result>(
  call: KvCall<Result>,
  endpoint: KvEndpoint,
  attempt: KvAttempt,
): Promise<KvOperation<Result>> {
  if (call.direct && endpoint.isDirect) return call.direct;
  return call.withoutTxn && !(await endpoint.takesTransactions(attempt)) ? call.withoutTxn : call;
}

export function writeInDoubt(reason: string, cause?: unknown): GraftError {
  const text = `the write may have been applied, or may be later (${reason}). Read the key before you repeat it`;
  return new GraftError('OUTCOME_UNKNOWN', text, { cause });
}

function reasonsOf(failures: ReadonlyMap<string, KvFailure>): string {
  return [...failures].map(([url, { message }]) => `${url}: ${message}`).join('; ');
}

/** Takes its code from the failure that says most: a refusal, then `BUSY`, then that of a node which was reached. */
function notServed(failures: ReadonlyMap<string, KvFailure>, text: string): GraftError {
  const rank = ({ kind, code }: KvFailure): number =>
    (kind === 'refused' ? 0 : 3) + (code === 'BUSY' ? 0 : 1) + (code === 'DRIVER_FAILED' ? 1 : 0);
  const [cause] = [...failures.values()].sort((one, other) => rank(one) - rank(other));
  if (cause === undefined) return new GraftError('BUSY', `${text}: it was still waiting behind other calls`);
  return new GraftError(cause.code, `${text}. ${reasonsOf(failures)}`, { cause });
}

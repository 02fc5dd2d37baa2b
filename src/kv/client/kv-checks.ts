// Finds out which requests reach a node through an endpoint. Each check is a request that writes nothing, since a gateway's error
// page would leave a real write in doubt. A result is remembered, but an error that may be an outage is no result.
import { fieldsOf, tryParseJson } from '../../base/json.js';
import { warn } from '../../runtime/warnings.js';
import { KvFailure } from '../protocol/kv-protocol.js';
import { type BatchCall, batchedGet, batchRequest } from './kv-batches.js';
import type { KvAttempt, KvExchange, KvOperation } from './kv-exchange.js';
import type { KvHttpRequest } from './kv-transport.js';

export const PROBE_KEY = 'graft-probe';
export const BATCHED_PROBE = batchedGet(PROBE_KEY);
/** A node refuses this id, whatever the method. */
const INVALID_QUERY = '?id=probe';
/** After this time, the client asks again what a gateway forwards. */
const RECHECK_MS = 60_000;
/** While the check of `/txn` keeps failing, writes that have another form do not repeat it more often than this. */
const FAILING_RECHECK_MS = 1_000;
/** Nor do they wait for it if its last error took longer than a round trip, as when HAProxy first tries to connect. */
const SLOW_ERROR_MS = 250;

interface CheckedEndpoint {
  readonly url: string;
  readonly fence: number | undefined;
  send<Result>(operation: KvOperation<Result>, attempt: KvAttempt): Promise<Result>;
  probe(attempt: KvAttempt): Promise<void>;
}

interface Check extends KvHttpRequest {
  readonly passes: (body: string, response: KvExchange) => boolean;
}

interface Verdict {
  readonly passes: boolean;
  readonly recheckAtMs: number;
}

/** The checks of one endpoint. Methods reject with a `KvFailure`. */
export class EndpointChecks {
  /** Whether a node without batches has responded to the check of `/txn`. */
  hasOldNode = false;
  readonly #endpoint: CheckedEndpoint;
  readonly #closed: AbortSignal;
  #txn: Verdict = { passes: true, recheckAtMs: -Infinity };
  readonly #txnFailures = { count: 0, atMs: -Infinity, isSlow: false };
  #hasAskedTxn = false;
  /** By the name of the check, of which there are twelve. */
  readonly #verdicts = new Map<string, Verdict>();
  #isAddressChecked = false;

  constructor(endpoint: CheckedEndpoint, closed: AbortSignal) {
    this.#closed = closed;
    this.#endpoint = endpoint;
  }

  /**
   * A final `/kv` is either a gateway's prefix or the node's own route, under which every key would be another one. Dropping
   * it would hide what a program has stored through it, and split a lock between old and new clients.
   */
  async checkAddress(attempt: KvAttempt): Promise<void> {
    const { url } = this.#endpoint;
    if (this.#isAddressChecked || !/[^/]\/kv$/.test(url)) return;
    await this.#endpoint.probe(attempt);
    const passes: Check['passes'] = (body, response) =>
      response.status === 200 ? response.numberHeader('etag') === undefined : !body.includes('"NO_SUCH_KEY"');
    const isPrefix = await this.#ask({ path: '/txn', passes }, attempt);
    this.#isAddressChecked = true;
    if (isPrefix) return;
    const advice = `give ${url.slice(0, -'/kv'.length)}, where the keys that were written through this address begin with "kv/"`;
    this.#noteNoTxn(`the address ends in /kv, which puts "kv/" before every key: ${advice}`, Infinity);
  }

  /**
   * Probes the node before a write. The first such probe is a batch, so that the check of `/txn` costs no round trip. A refusal
   * does not count here, since a gateway may have no route at all while its nodes are down.
   */
  async probeWithTxn(attempt: KvAttempt): Promise<void> {
    const isFirst = !this.#hasAskedTxn && performance.now() >= this.#txn.recheckAtMs;
    if (isFirst && (await this.#askTxn(attempt, BATCHED_PROBE)) && !this.hasOldNode) return;
    await this.#endpoint.probe(attempt);
  }

  /**
   * Returns whether a write should go to `/txn`. Call it only if the node has just responded.
   * @param byPath returns the write as a PUT or a DELETE, if it has that form.
   */
  async passesTxn(byPath: (() => KvHttpRequest) | undefined, attempt: KvAttempt): Promise<boolean> {
    if (performance.now() < this.#txn.recheckAtMs) return this.#txn.passes;
    if (await this.#avoidsFailingTxn(byPath, attempt)) return false;
    try {
      if (await this.#askTxn(attempt)) return true;
    } catch (cause) {
      if (await this.#avoidsFailingTxn(byPath, attempt)) return false;
      throw cause;
    }
    // An outage or a retired token may have come between the two requests.
    await this.#endpoint.probe(attempt);
    const problem =
      'its path /txn does not reach the transactions of a node, so writes use PUT and DELETE, which a gateway may repeat';
    this.#noteNoTxn(`${problem}: check the address, and forward all paths`, RECHECK_MS);
    return false;
  }

  /** A PUT or a DELETE has its id in the query, which a gateway may drop. */
  async passesIdOf({ method }: KvHttpRequest, attempt: KvAttempt): Promise<boolean> {
    // A renewal would fail without its query, which also has its lifetime.
    if (method === 'POST' || method === 'PATCH') return true;
    return await this.#verdict('query', { path: `/kv/${PROBE_KEY}${INVALID_QUERY}`, passes: isBadRequest }, attempt);
  }

  /**
   * A gateway that merges slashes or resolves dots would make a write change another key. So this reads a missing key with
   * the same unusual segments, and compares the name in the node's error.
   */
  async passesKeyOf({ path }: KvHttpRequest, attempt: KvAttempt): Promise<boolean> {
    if (!path.includes('%2F')) return true;
    const own = decodeURIComponent(path.replace(/^\/kv\/|\?.*/g, ''));
    const unusual = ['', '.', '..'].filter((each) => own.replace(/\/$/, '').split('/').includes(each));
    const shape = [PROBE_KEY, ...unusual, PROBE_KEY].join('/');
    // A gateway may pass only some prefixes. The node's error would cut a longer name, and escape other characters.
    const key = /^(?:[\w-]+\/?)*/.exec(own.slice(0, 64))?.[0] + shape;
    const passes = (body: string): boolean => !body.includes('"NO_SUCH_KEY"') || body.includes(key);
    return await this.#verdict(shape, { path: `/kv/${encodeURIComponent(key)}`, passes }, attempt);
  }

  /**
   * HAProxy responds with 503 to a path without a route, but also in an outage. So a write takes its other form only if that
   * is as good in both cases: its method, id, condition and key all reach the node.
   */
  async #avoidsFailingTxn(byPath: (() => KvHttpRequest) | undefined, attempt: KvAttempt): Promise<boolean> {
    const failures = this.#txnFailures;
    const isDue = performance.now() - failures.atMs >= FAILING_RECHECK_MS;
    if (failures.count < 2 || (isDue && !failures.isSlow) || this.#endpoint.fence === undefined) return false;
    if (byPath === undefined) return false;
    if (isDue) {
      failures.atMs = performance.now();
      void Promise.allSettled([this.#askTxn({ silenceMs: attempt.silenceMs, stop: this.#closed })]);
    }
    const request = byPath();
    if (!(await this.passesIdOf(request, attempt)) || !(await this.passesKeyOf(request, attempt))) return false;
    return await this.#passesMethodOf(request, attempt);
  }

  /** Sends an invalid id and condition for a neighbouring key, since a gateway may allow writes only under some prefix. */
  async #passesMethodOf({ method, path, headers = {} }: KvHttpRequest, attempt: KvAttempt): Promise<boolean> {
    const error = Object.keys(headers).length > 0 ? 'If-Match' : '"BAD_REQUEST"';
    const passes = (body: string): boolean => isBadRequest(body) && body.includes(error);
    const check = {
      method,
      path: `${path.split('?')[0]}-${PROBE_KEY}${INVALID_QUERY}`,
      headers: { 'if-match': 'probe' },
      passes,
    };
    return await this.#verdict(`${method} ${error}`, check, attempt);
  }

  /** Sends a batch without writes, which an older node rejects. The caller decides what a refusal means. */
  async #askTxn(attempt: KvAttempt, read?: BatchCall<unknown>): Promise<boolean> {
    this.#hasAskedTxn = true;
    const startMs = performance.now();
    const passes: Check['passes'] = (body, response) => {
      if (response.hasLines) read?.read(fieldsOf(tryParseJson(body)));
      this.hasOldNode = response.status === 400 && isBadRequest(body);
      return response.hasLines || this.hasOldNode;
    };
    try {
      if (!(await this.#ask({ ...batchRequest(read?.json ?? ''), passes }, attempt))) return false;
    } catch (cause) {
      this.#txnFailures.count += 1;
      this.#txnFailures.atMs = performance.now();
      this.#txnFailures.isSlow = performance.now() - startMs > SLOW_ERROR_MS;
      throw cause;
    }
    this.#txn = { passes: true, recheckAtMs: Infinity };
    return true;
  }

  async #verdict(name: string, check: Check, attempt: KvAttempt): Promise<boolean> {
    const known = this.#verdicts.get(name);
    if (known !== undefined && performance.now() < known.recheckAtMs) return known.passes;
    const passes = await this.#ask(check, attempt);
    this.#verdicts.set(name, { passes, recheckAtMs: performance.now() + RECHECK_MS });
    return passes;
  }

  #ask({ passes, ...request }: Check, attempt: KvAttempt): Promise<boolean> {
    const withAdvice = (cause: KvFailure): never => {
      if (cause.code !== 'DRIVER_FAILED') throw cause;
      const advice = `If that blocks ${request.method ?? 'GET'} ${request.path}, let it respond with 403, which cannot be an outage`;
      throw new KvFailure(cause.kind, cause.code, `${cause.message}. ${advice}`, cause);
    };
    const read = async (response: KvExchange): Promise<boolean> => {
      const { status } = response;
      if (status >= 500 || status === 408 || status === 429) await response.json().catch(withAdvice);
      return passes(await response.text(), response);
    };
    return this.#endpoint.send({ ...request, read }, attempt);
  }

  #noteNoTxn(problem: string, forMs: number): void {
    if (this.#txn.passes) warn({ code: 'INVALID_OPTION', message: `${this.#endpoint.url}: ${problem}` });
    this.#txn = { passes: false, recheckAtMs: performance.now() + forMs };
  }
}

function isBadRequest(body: string): boolean {
  return body.includes('"BAD_REQUEST"');
}

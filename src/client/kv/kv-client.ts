/// <reference lib="esnext.disposable" preserve="true" />

// KvClient      checks arguments, and turns each method into requests
// KvEndpoints   chooses the node, and decides what may be retried
// KvExchange    one request and its response
// KvTransport   connections, on `fetch` or `node:http`
// KvWatcher     follows and resumes a change stream
import { GraftError } from '../../base/errors.js';
import { describe } from '../../base/names.js';
import { checkOptions, checkValue, invalidOption, milliseconds, type OptionTable, ofType } from '../../base/options.js';
import { systemClock } from '../../runtime/clock.js';
import { KeyUpdates } from '../../runtime/key-updates.js';
import {
  checkKey,
  LIST_OPTIONS,
  type ListOptions,
  MAP_LIMITS,
  type MapEntry,
  type MapPage,
  type MapTransaction,
  type MapWatcher,
  type MapWrite,
  parseTransaction,
  RENEW_OPTIONS,
  type RenewOptions,
  SET_OPTIONS,
  type SetOptions,
  type TransactionResult,
  WATCH_OPTIONS,
  type WatchOptions,
} from '../../runtime/map-calls.js';
import { checkWaiting, type Waiting } from '../../runtime/timeouts.js';
import { HTTP, parseUrl } from '../../transport/peers/addresses.js';
import type { HttpTlsOptions } from '../../transport/peers/credentials.js';
import { type KvCall, KvEndpoints } from './kv-endpoints.js';
import {
  MAX_KEY_BYTES,
  MAX_TRANSACTION_BYTES,
  MAX_VALUE_BYTES,
  readConflicts,
  readEntryLine,
  readKvVersion,
  responseFailure,
} from './kv-protocol.js';
import { KV_TLS_GROUP, KvTls } from './kv-tls.js';
import { KvTransport } from './kv-transport.js';
import { KvWatcher } from './kv-watcher.js';

/** The options of {@link KvClient}. */
export interface KvClientOptions {
  /** The `--serve` URLs of nodes of one cluster, such as `http://a:7500`. They are first tried in this order. */
  readonly endpoints: readonly string[];
  /** A line of the nodes' `--token-file`. */
  readonly token?: string | undefined;
  /**
   * For `https:` endpoints. `ca` replaces the system's authorities, and `cert` with `key` is a client certificate. Each is
   * optional, and is given in PEM or as a file, which may be replaced while the client runs. A node's certificate must
   * name the host of its endpoint. With this option the client connects directly, and not through `fetch`.
   */
  readonly tls?: Omit<HttpTlsOptions, 'names' | 'members'> | undefined;
  /** How long a request may take, including its retries. Default 15 000. */
  readonly timeoutMs?: number | undefined;
}

/** Longer than a node waits for a leader, so that its `NO_LEADER` arrives before a write has to count as unknown. */
export const KV_TIMEOUT_MS = 15_000;

const OPTIONS: OptionTable<KvClientOptions> = { endpoints: true, token: true, tls: true, timeoutMs: milliseconds(1) };

/**
 * A client of `graft kv`, with the methods of `ReplicatedMap`. Values are strings, and reads are linearizable.
 *
 * A write is applied at most once. If it rejects with `OUTCOME_UNKNOWN` or with the reason of its signal, it may have been
 * applied, or may be later. After any other error it was not.
 *
 * @example
 * const kv = new KvClient({ endpoints: ['http://a:7500', 'http://b:7500', 'http://c:7500'], token });
 * await kv.set('colour', 'blue');
 */
export class KvClient implements AsyncDisposable {
  readonly #endpoints: KvEndpoints;
  readonly #updates: KeyUpdates;
  /** Writes wait for this, so that a watcher sees those that were called after `watch()`. */
  #watchersStarted: Promise<unknown> = Promise.resolve();

  /** @throws GraftError `INVALID_OPTION`. */
  constructor(options: KvClientOptions) {
    checkOptions(options, { call: 'new KvClient', prefix: '', names: OPTIONS }, [KV_TLS_GROUP]);
    const { endpoints, token, timeoutMs = KV_TIMEOUT_MS } = options;
    if (!Array.isArray(endpoints) || endpoints.length === 0)
      throw new GraftError('INVALID_OPTION', "endpoints is not a list of URLs: give one such as ['http://a:7500']");
    // The error of `fetch` for an invalid header would show the token.
    if (token !== undefined && !(typeof token === 'string' && /^[\x21-\x7e]{16,1024}$/.test(token.trim())))
      throw new GraftError(
        'INVALID_OPTION',
        'the token is not 16 to 1024 visible ASCII characters: give one line of the token file',
      );
    const tls = options.tls === undefined ? undefined : new KvTls(options.tls);
    const urls = endpoints.map((address, at) => parseEndpoint(`endpoints[${at}]`, address, tls));
    this.#endpoints = new KvEndpoints(urls, new KvTransport(token?.trim(), tls), timeoutMs);
    this.#updates = new KeyUpdates({ clock: systemClock, rng: { next: Math.random }, timeoutMs });
  }

  /** Returns the newest value of a key. */
  async get(key: string, options?: Waiting): Promise<string | undefined> {
    return (await this.getEntry(key, options))?.value;
  }

  /** Reads as {@link get} does, and also returns the key's version and when it expires. */
  async getEntry(key: string, options: Waiting = {}): Promise<MapEntry<string> | undefined> {
    const signal = checkWaiting('get', options);
    if (isDotSegment(key))
      return (await this.list({ prefix: key, limit: 1, signal })).entries.find((entry) => entry.key === key);
    return await this.#endpoints.call({
      path: pathOf(key),
      signal,
      async read(exchange) {
        if (exchange.status !== 200) return await exchange.json('NO_SUCH_KEY').then(() => undefined);
        const [version, expiresAtMs] = ['etag', 'graft-expires-at-ms'].map((name) => exchange.numberHeader(name));
        return readEntryLine({ key, value: await exchange.text(), version, expiresAtMs });
      },
    });
  }

  /**
   * Sets the value of a key. Without `ttlMs` the key never expires.
   * @returns the version of the value.
   */
  async set(key: string, value: string, options: SetOptions = {}): Promise<number> {
    const signal = checkWaiting('set', options, SET_OPTIONS);
    return readKvVersion(await this.#change({ key, value: checkText(value), ttlMs: options.ttlMs }, undefined, signal));
  }

  /**
   * Removes a key.
   * @returns whether it was there.
   */
  async delete(key: string, options: Waiting = {}): Promise<boolean> {
    const signal = checkWaiting('delete', options);
    if (!isDotSegment(key)) return (await this.#change({ key }, undefined, signal)) !== undefined;
    // A transaction does not report whether the key was there.
    for (;;) {
      const now = await this.getEntry(key, { signal });
      if (now === undefined) return false;
      if ((await this.#change({ key }, now.version, signal)) !== undefined) return true;
    }
  }

  /**
   * Replaces a value by one that is computed from it. `change` is called again whenever another client was quicker.
   * Undefined stands for a key that does not exist. Nothing is written if it returns the same value. Concurrent
   * updates of one key queue up for their writes, as those of a `ReplicatedMap` do.
   * @returns the value that the key has now.
   * @throws GraftError `INVALID_OPTION` for a key that expires, unless `ttlMs` is given: a PUT cannot keep a deadline.
   */
  async update(
    key: string,
    change: (now: string | undefined) => string | undefined | PromiseLike<string | undefined>,
    options: SetOptions = {},
  ): Promise<string | undefined> {
    checkValue('the second argument of update()', change, ofType('function', 'give a function, or use set()'));
    const signal = checkWaiting('update', options, SET_OPTIONS);
    const { ttlMs } = options;
    return await this.#updates.run<string>(key, {
      change,
      signal,
      read: () => this.getEntry(key, { signal }),
      prepare: (now, value) => {
        if (value !== undefined && ttlMs === undefined && now?.expiresAtMs !== undefined)
          throw invalidOption('ttlMs', ttlMs, `give one, since ${describe(key)} expires and would become permanent`);
        const write = value === undefined ? { key } : { key, value: checkText(value), ttlMs };
        return async () => (await this.#change(write, now?.version ?? 0, signal)) !== undefined;
      },
    });
  }

  /**
   * Makes a key expire `ttlMs` from now. Its value and version stay.
   * @returns false if the key does not exist, has expired, or does not have `version`.
   */
  async renew(key: string, options: RenewOptions): Promise<boolean> {
    const signal = checkWaiting('renew', options, RENEW_OPTIONS);
    if (isDotSegment(key)) throw invalidOption('the key', key, 'no URL can name it for a renewal, so use set()');
    return (await this.#change({ key, ttlMs: options.ttlMs }, options.version, signal)) !== undefined;
  }

  /** Makes all writes atomically if all conditions hold, and otherwise none. */
  async transaction(transaction: MapTransaction<string>, options: Waiting = {}): Promise<TransactionResult> {
    const signal = checkWaiting('transaction', options);
    const { conditions, writes } = parseTransaction(transaction, checkText);
    const body = JSON.stringify({
      conditions,
      writes: writes.map(({ key, value, ttlMs }) =>
        value === undefined ? { key, delete: true } : { key, value, ttl: ttlMs && ttlText(ttlMs) },
      ),
    });
    return await this.#write({
      method: 'POST',
      path: '/txn',
      body: checkSize('transaction', body, MAX_TRANSACTION_BYTES),
      signal,
      async read(exchange): Promise<TransactionResult> {
        const { version, conflicts } = await exchange.json('CONDITION_FAILED');
        if (exchange.status === 200) return { succeeded: true, version: readKvVersion(version) };
        return { succeeded: false, conflicts: readConflicts(conflicts) };
      },
    });
  }

  /** Returns a page of keys in the order of `<`. */
  async list(options: ListOptions = {}): Promise<MapPage<string>> {
    const signal = checkWaiting('list', options, LIST_OPTIONS);
    const { prefix = '', after, limit = MAP_LIMITS.defaultPageKeys } = options;
    const start = after === undefined ? '' : `&after=${encode('after', after)}`;
    return await this.#endpoints.call({
      path: `/kv?prefix=${encode('prefix', prefix)}&limit=${limit}${start}`,
      signal,
      async read(exchange) {
        const entries: MapEntry<string>[] = [];
        for (let line = await exchange.line(); line !== undefined; line = await exchange.line())
          entries.push(readEntryLine(line));
        const next = exchange.header('link').includes('rel="next"') ? entries.at(-1)?.key : undefined;
        return { entries, next, version: readKvVersion(exchange.numberHeader('graft-version')) };
      },
    });
  }

  /** Yields every page of a listing. Each is a read of its own, so watch from the `version` of the first. */
  async *pages(options: ListOptions = {}): AsyncIterableIterator<MapPage<string>> {
    let page = await this.list(options);
    yield page;
    while (page.next !== undefined) {
      page = await this.list({ ...options, after: page.next });
      yield page;
    }
  }

  /**
   * Returns the changes after a version, in order and without gaps, with those of one transaction together. Without `after`,
   * they include every write that this client makes from now on.
   *
   * At its start the iteration fails as a read does. After that it reconnects for as long as it takes. It fails with
   * `VERSION_TOO_OLD` if no reachable node has the changes, and ends when the client closes.
   */
  watch(options: WatchOptions = {}): MapWatcher<string> {
    const signal = checkWaiting('watch', options, WATCH_OPTIONS);
    const { prefix = '' } = options;
    const after =
      options.after ?? (async (stop: AbortSignal) => (await this.list({ prefix, limit: 1, signal: stop })).version);
    const watcher = new KvWatcher(this.#endpoints, { prefix: encode('prefix', prefix), after, signal });
    this.#watchersStarted = this.#watchersStarted.then(() => watcher.started);
    return watcher;
  }

  /** Ends all watchers, and fails the pending calls. An idle client lets the process exit without it. */
  close(): Promise<void> {
    this.#endpoints.close();
    return Promise.resolve();
  }

  /** Closes the client when an `await using` block ends. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Returns a version if the key was changed, and undefined if it is missing or does not have `version`. */
  async #change(
    { key, value, ttlMs }: MapWrite<string>,
    version: number | undefined,
    signal: AbortSignal | undefined,
  ): Promise<number | undefined> {
    if (isDotSegment(key)) {
      const conditions = version === undefined ? [] : [{ key, version }];
      const write = value === undefined ? { key, delete: true as const } : { key, value, ttlMs };
      const result = await this.transaction({ conditions, writes: [write] }, { signal });
      return result.succeeded ? result.version : undefined;
    }
    const withoutValue = ttlMs === undefined ? 'DELETE' : 'PATCH';
    const method = value === undefined ? withoutValue : 'PUT';
    const condition = version === 0 ? { 'if-none-match': '*' } : { 'if-match': `"${version}"` };
    return await this.#write({
      method,
      path: pathOf(key) + (ttlMs === undefined ? '' : `?ttl=${ttlText(ttlMs)}`),
      headers: version === undefined ? {} : condition,
      body: value,
      signal,
      async read(exchange) {
        const body = await exchange.json('NO_SUCH_KEY', 'CONDITION_FAILED');
        if (exchange.status !== 200) return undefined;
        if (body['key'] !== key) throw responseFailure(exchange.status);
        return method === 'DELETE' ? 0 : readKvVersion(body['version']);
      },
    });
  }

  #write<Result>(call: KvCall<Result>): Promise<Result> {
    return this.#endpoints.call({ ...call, notBefore: this.#watchersStarted });
  }
}

function parseEndpoint(name: string, address: unknown, tls: KvTls | undefined): string {
  const lacksScheme = typeof address === 'string' && /^(?:[\w.-]+|\[[\da-f:.]+\]):\d+(?:\/|$)/i.test(address.trim());
  const url = parseUrl(name, lacksScheme ? `${tls ? HTTP.secure : HTTP.plain}//${address.trim()}` : address, HTTP);
  if (tls !== undefined && url.protocol !== HTTP.secure)
    throw invalidOption(name, url.href, 'give an https: address, since tls is given');
  return url.href.replace(/[/?#]+$/, '');
}

/** `fetch` removes these from a path, even if they are percent-encoded. They travel in a query or a body instead. */
function isDotSegment(key: string): boolean {
  return key === '.' || key === '..';
}

function pathOf(key: string): string {
  if (checkKey(key) === '' || Buffer.byteLength(key) > MAX_KEY_BYTES)
    throw invalidOption('the key', key, `give 1 to ${MAX_KEY_BYTES} bytes`);
  return `/kv/${encode('the key', key)}`;
}

const LONE_SURROGATE = /\p{Surrogate}/u;

function encode(name: string, text: string): string {
  if (LONE_SURROGATE.test(text)) throw invalidOption(name, text, 'give valid Unicode');
  return encodeURIComponent(text);
}

/** In seconds, since release 0.3 accepts only nine digits before the point. */
function ttlText(ttlMs: number): string {
  return `${ttlMs / 1_000}s`;
}

/** `fetch` would store an object as `[object Object]`, and half of a surrogate pair as U+FFFD. */
function checkText(value: unknown): string {
  if (typeof value === 'string' && !LONE_SURROGATE.test(value)) return checkSize('value', value, MAX_VALUE_BYTES);
  const problem = typeof value === 'string' ? 'has half of a surrogate pair' : `is ${describe(value)}`;
  throw new GraftError(
    'INVALID_VALUE',
    `the value ${problem}: give text, such as JSON for an object or base64 for bytes`,
  );
}

/** A node closes the connection under a body that is too large, which would look like an unknown outcome. */
function checkSize(name: string, text: string, maxBytes: number): string {
  const bytes = Buffer.byteLength(text);
  if (bytes <= maxBytes) return text;
  throw new GraftError('COMMAND_TOO_LARGE', `the ${name} has ${bytes} bytes: give at most ${maxBytes}`);
}

// A gateway may repeat a PUT or a DELETE whose response it has lost (RFC 9110, 9.2.2), and nginx does. The second copy would
// overwrite a later write, or fail its condition and so make `update()` run again. Gateways repeat neither POST nor PATCH,
// so a single key is written as a transaction too, unless the map or the gateway cannot take that transaction.
// A plain set or delete that goes straight to a node needs none. An update takes no such risk, since a proxy can be invisible.
import { causeText, directCause, GraftError } from '../../base/errors.js';
import type { JsonObject } from '../../base/json.js';
import type { KeyVersion, MapWrite, TransactionResult } from '../../runtime/map-calls.js';
import type { Waiting } from '../../runtime/timeouts.js';
import { isDotSegment, keyPath, percentEncode } from '../protocol/kv-paths.js';
import {
  checkBodySize,
  MAX_TRANSACTION_BYTES,
  readConflicts,
  readKvVersion,
  responseFailure,
} from '../protocol/kv-protocol.js';
import { type BatchCall, hasSucceeded } from './kv-batches.js';
import { type KvCall, type KvEndpoints, writeInDoubt } from './kv-endpoints.js';
import type { KvOperation } from './kv-exchange.js';
import { nextCommit } from './kv-watcher.js';

/** A node reports `UPGRADE_NEEDED` after waiting 3 s for the missing members. */
const UPGRADE_RESPONSE_MS = 5_000;
/** After that error, the client does not ask again for this long. */
const UPGRADE_RECHECK_MS = 60_000;
/** How often a delete tries a condition, while other writes keep changing its key. */
const CONDITIONAL_DELETES = 4;
/** A renewal leaves a silent node after this share of its lifetime, so that there is time for two more nodes. */
const RENEWAL_SILENCE = { share: 1 / 5, minMs: 250 };

/** A write of one key. With `version`, only if the key has that version, where 0 means that it does not exist. */
interface KeyWrite extends MapWrite<string>, Waiting {
  readonly version?: number | undefined;
}

/** A version if the key was changed, and undefined if it is missing or has another version. */
type KeyResult = number | undefined;

interface VersionReader {
  getEntry(key: string, options: Waiting): Promise<KeyVersion | undefined>;
}

/** Turns the writes of a client into requests that are applied at most once. */
export class KvWrites {
  readonly #endpoints: KvEndpoints;
  readonly #reader: VersionReader;
  #notBefore: Promise<unknown> | undefined;
  #upgradeNeededAtMs = -Infinity;
  #hasTransacted = false;

  constructor(endpoints: KvEndpoints, reader: VersionReader) {
    this.#endpoints = endpoints;
    this.#reader = reader;
  }

  /** Makes all later writes wait for `ready`, which must not reject. */
  holdUntil(ready: Promise<unknown>): void {
    const all = Promise.all([this.#notBefore, ready]).then(() => {
      if (this.#notBefore === all) this.#notBefore = undefined;
    });
    this.#notBefore = all;
  }

  transact(
    conditions: readonly KeyVersion[],
    writes: readonly MapWrite<string>[],
    signal: AbortSignal | undefined,
  ): Promise<TransactionResult> {
    return this.#call({ ...transactionRequest(conditions, writes.map(writeJson).join(',')), signal });
  }

  async change(write: KeyWrite): Promise<KeyResult> {
    const result = await this.#writeKey(write, write.version);
    if (typeof result !== 'object') return result;
    return result.succeeded ? result.version : undefined;
  }

  /** Returns whether the key was there. A transaction reports that only through its conditions. */
  async delete(key: string, signal: AbortSignal | undefined): Promise<boolean> {
    let version: number | undefined = 0;
    for (let attempt = 1; ; attempt++) {
      const result: KeyResult | TransactionResult = await this.#writeKey({ key, signal }, version);
      if (typeof result !== 'object') return result !== undefined;
      if (result.succeeded)
        return version === undefined ? await this.#wasDeletedAt({ key, version: result.version }, signal) : version > 0;
      const present = readKvVersion(result.conflicts[0]?.version);
      if (present === 0) return false;
      version = attempt < CONDITIONAL_DELETES ? present : undefined;
    }
  }

  /** Without a version it is repeated only under an id: a late copy could put a deadline on a value that another client has written. */
  async renew(write: KeyWrite & { readonly ttlMs: number }): Promise<boolean> {
    const silenceMs = Math.max(RENEWAL_SILENCE.minMs, RENEWAL_SILENCE.share * write.ttlMs);
    const renewal = { silenceMs, isRepeatable: write.version !== undefined };
    return (await this.#call({ ...keyRequest(write), renewal, signal: write.signal })) !== undefined;
  }

  /** Sends a transaction that requires `version`, or else `write` as it is. */
  async #writeKey(write: KeyWrite, version: number | undefined): Promise<KeyResult | TransactionResult> {
    const { key, signal } = write;
    const conditions = version === undefined ? [] : [{ key, version }];
    if (isDotSegment(key)) return await this.transact(conditions, [write], signal);
    const withoutTxn = keyRequest(write);
    const direct = write.version === undefined ? withoutTxn : undefined;
    if (performance.now() - this.#upgradeNeededAtMs < UPGRADE_RECHECK_MS) return await this.#writeByPath(write);
    const startMs = performance.now();
    try {
      const json = writeJson(write);
      const request = transactionRequest(conditions, json);
      const { method, path, body, read } = request;
      const batched = direct === undefined ? request.batched : batchedWrite(write, json);
      // Written out, since adding fields to a spread object is slow in Node.js 20.
      const call = { method, path, body, read, batched, withoutTxn, direct, signal };
      const result = await this.#call<KeyResult | TransactionResult>(call);
      this.#hasTransacted ||= typeof result === 'object';
      return result;
    } catch (error) {
      const code = error instanceof GraftError ? error.code : undefined;
      const isCutShort =
        signal?.aborted || (code === 'OUTCOME_UNKNOWN' && Object(directCause(error)).code === 'NO_ANSWER');
      if (code === 'UPGRADE_NEEDED' || (isCutShort && this.#mayHaveMissedUpgradeNeeded(startMs)))
        this.#upgradeNeededAtMs = performance.now();
      signal?.throwIfAborted();
      // JSON escapes can make a valid value too large for a transaction. A lifetime needs the upgrade in any request.
      if (code !== 'COMMAND_TOO_LARGE' && (code !== 'UPGRADE_NEEDED' || write.ttlMs !== undefined)) throw error;
      return await this.#writeByPath(write);
    }
  }

  /** A caller with a short timeout never sees that error, and could otherwise write nothing while a member is down. */
  #mayHaveMissedUpgradeNeeded(startMs: number): boolean {
    return !this.#hasTransacted && !this.#endpoints.hasGateway && performance.now() - startMs < UPGRADE_RESPONSE_MS;
  }

  /** Behind a gateway it always has a condition, which a second copy fails. That looks like any other conflict. */
  async #writeByPath(write: KeyWrite): Promise<KeyResult> {
    const { key, value, signal } = write;
    // The read also reveals a gateway, if this is the client's first call.
    const version = write.version ?? (await this.#reader.getEntry(key, { signal }))?.version ?? 0;
    if (!this.#endpoints.hasGateway) return await this.#call({ ...keyRequest(write), signal });
    if (value === undefined && version === 0) return undefined;
    const result = await this.#call({ ...keyRequest({ ...write, version }), signal });
    if (result !== undefined) return result;
    throw writeInDoubt('the key has changed, either by another write or because a gateway has repeated this one');
  }

  /** Looks up in the change history whether the transaction with this version has removed the key. */
  async #wasDeletedAt({ key, version }: KeyVersion, signal: AbortSignal | undefined): Promise<boolean> {
    try {
      return await this.#endpoints.call({
        path: `/changes?prefix=${percentEncode('the key', key)}&since=${version - 1}`,
        signal,
        async read(stream) {
          const { changes } = await nextCommit(stream);
          stream.abort();
          return changes.some((change) => change.key === key && change.version === version && !change.expired);
        },
      });
    } catch (cause) {
      signal?.throwIfAborted();
      const text = `the delete was applied, but whether the key existed is unknown: ${causeText(cause)}`;
      throw new GraftError('OUTCOME_UNKNOWN', text, { cause });
    }
  }

  #call<Result>(call: KvCall<Result>): Promise<Result> {
    return this.#endpoints.call(call, this.#notBefore);
  }
}

/** @throws GraftError `COMMAND_TOO_LARGE`. */
function transactionRequest(
  conditions: readonly KeyVersion[],
  writesJson: string,
): KvCall<TransactionResult> & { readonly method: 'POST' } {
  const body = `{"conditions":${JSON.stringify(conditions)},"writes":[${writesJson}]}`;
  return {
    method: 'POST',
    path: '/txn',
    body: checkBodySize('transaction', body, MAX_TRANSACTION_BYTES),
    batched: { lane: 'writes', json: `{"transaction":${body}}`, read: readTransactionResult },
    async read(exchange) {
      const { version, conflicts } = await exchange.json('CONDITION_FAILED');
      if (exchange.status !== 200) return { succeeded: false, conflicts: readConflicts(conflicts) };
      if (!exchange.header('content-type').startsWith('application/json')) throw responseFailure(exchange.status);
      return { succeeded: true, version: readKvVersion(version) };
    },
  };
}

function writeJson({ key, value, ttlMs }: MapWrite<string>): string {
  return JSON.stringify(value === undefined ? { key, delete: true } : { key, value, ttl: ttlMs && ttlText(ttlMs) });
}

function readTransactionResult(result: JsonObject): TransactionResult {
  if (hasSucceeded(result, 'CONDITION_FAILED')) return { succeeded: true, version: readKvVersion(result['version']) };
  return { succeeded: false, conflicts: readConflicts(result['conflicts']) };
}

/** A set or a delete without a condition. */
function batchedWrite(write: MapWrite<string>, json: string): BatchCall<KeyResult> {
  return {
    lane: 'writes',
    json: `{"write":${json}}`,
    read(result) {
      if (!hasSucceeded(result, 'NO_SUCH_KEY')) return undefined;
      return write.value === undefined ? 0 : readKvVersion(result['version']);
    },
  };
}

function keyRequest({ key, value, ttlMs, version }: KeyWrite): KvOperation<KeyResult> {
  const withoutValue = ttlMs === undefined ? 'DELETE' : 'PATCH';
  const method = value === undefined ? withoutValue : 'PUT';
  const condition = version === 0 ? { 'if-none-match': '*' } : { 'if-match': `"${version}"` };
  return {
    method,
    path: keyPath(key) + (ttlMs === undefined ? '' : `?ttl=${ttlText(ttlMs)}`),
    headers: version === undefined ? {} : condition,
    body: value,
    async read(exchange) {
      const body = await exchange.json('NO_SUCH_KEY', 'CONDITION_FAILED');
      if (exchange.status !== 200) return undefined;
      // The second form comes from an endpoint that ends in /kv, about which the client has warned.
      if (body['key'] !== key && body['key'] !== `kv/${key}`) throw responseFailure(exchange.status);
      return method === 'DELETE' ? 0 : readKvVersion(body['version']);
    },
  };
}

/** In seconds, since release 0.3 accepts only nine digits before the point. */
function ttlText(ttlMs: number): string {
  return `${ttlMs / 1_000}s`;
}

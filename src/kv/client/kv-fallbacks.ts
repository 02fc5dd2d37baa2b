// What a write needs only if it cannot be a call in a batch: its node takes no batches, its map has no transactions,
// a gateway restricts requests, or it is too large (docs/internals/commands.md, writes through a gateway).
//
// A gateway may repeat a PUT or a DELETE whose response it has lost (RFC 9110, 9.2.2), and nginx does. Without an id, the
// second copy would overwrite a later write. So a single key is written as a transaction where that is possible.
import { causeText, directCause, GraftError } from '../../base/errors.js';
import type { KeyVersion, TransactionResult } from '../../runtime/map-calls.js';
import type { Waiting } from '../../runtime/timeouts.js';
import { isDotSegment, percentEncode } from '../protocol/kv-paths.js';
import {
  checkBodySize,
  MAX_TRANSACTION_BYTES,
  readConflicts,
  readKvVersion,
  responseFailure,
} from '../protocol/kv-protocol.js';
import { fitsBatch, writeInDoubt } from './kv-copies.js';
import type { KvEndpoints } from './kv-endpoints.js';
import type { KvOperation } from './kv-exchange.js';
import { nextCommit } from './kv-watcher.js';
import { batchedWrite, type KeyResult, type KeyWrite, keyRequest, transactionJson, writeByPath } from './kv-writes.js';

/** A node reports `UPGRADE_NEEDED` after waiting 3 s for the missing members. */
const UPGRADE_RESPONSE_MS = 5_000;
/** After that error, the client does not ask again for this long. */
const RECHECK_MS = 60_000;
/** How often a delete tries a condition, while other writes keep changing its key. */
const CONDITIONAL_DELETES = 4;

interface VersionReader {
  getEntry(key: string, options: Waiting): Promise<KeyVersion | undefined>;
}

/** Gives the write of one key its other forms: a transaction, and then a PUT or a DELETE. */
export class KeyFallbacks {
  readonly #endpoints: KvEndpoints;
  readonly #reader: VersionReader;
  #upgradeNeededAtMs = -Infinity;
  #hasWritten = false;

  constructor(endpoints: KvEndpoints, reader: VersionReader) {
    this.#endpoints = endpoints;
    this.#reader = reader;
  }

  /** Passes its form in a batch to {@link KvEndpoints.call}, and does more only if that cannot be sent. */
  async write(write: KeyWrite): Promise<KeyResult> {
    const { key, value, signal } = write;
    // A transaction reports only through its conditions whether the key was there.
    const isPlainDelete = value === undefined && write.version === undefined;
    let version = isPlainDelete ? 0 : write.version;
    for (let attempt = 1; ; attempt++) {
      const result = await this.#writeKey(write, version);
      if (typeof result !== 'object') return result;
      if (!isPlainDelete) return result.succeeded ? result.version : undefined;
      if (result.succeeded) {
        const existed =
          version === undefined ? await this.#wasDeletedAt({ key, version: result.version }, signal) : version > 0;
        return existed ? result.version : undefined;
      }
      const present = readKvVersion(result.conflicts[0]?.version);
      if (present === 0) return undefined;
      version = attempt < CONDITIONAL_DELETES ? present : undefined;
    }
  }

  /** @param version the condition if the write becomes a transaction. */
  async #writeKey(write: KeyWrite, version: number | undefined): Promise<KeyResult | TransactionResult> {
    const { key, signal } = write;
    const batched = batchedWrite(write);
    const [startMs, hasPath] = [performance.now(), !isDotSegment(key)];
    if (hasPath && startMs - this.#upgradeNeededAtMs < RECHECK_MS && !this.#hasIds)
      return await this.#writeByPath(write);
    const unbatched = (): KvOperation<TransactionResult> =>
      transactionRequest(transactionJson(version === undefined ? [] : [{ key, version }], [write]));
    const byPath = hasPath ? (): KvOperation<KeyResult> => keyRequest(write) : undefined;
    try {
      // Throws if it is too large, since no check of /txn should delay or fail a write that cannot go there.
      if (!fitsBatch(batched)) unbatched();
      const result = await this.#endpoints.call<KeyResult | TransactionResult>({ batched, unbatched, byPath, signal });
      this.#hasWritten = true;
      return result;
    } catch (error) {
      if (!hasPath) throw error;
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

  /**
   * A caller with a short timeout never sees that error, and could otherwise write nothing while a member is down. A node that
   * takes batches needs no upgrade for a set, so there the timeout had another cause.
   */
  #mayHaveMissedUpgradeNeeded(startMs: number): boolean {
    const hasOldNode = this.#endpoints.all.some(({ checks }) => checks.hasOldNode);
    return hasOldNode && !this.#hasWritten && !this.#hasGateway && performance.now() - startMs < UPGRADE_RESPONSE_MS;
  }

  /** Behind a gateway it always has a condition, which a second copy fails. That looks like any other conflict. */
  async #writeByPath(write: KeyWrite): Promise<KeyResult> {
    const { key, value, signal } = write;
    // The read also reveals a gateway, if this is the client's first call.
    const version = write.version ?? (await this.#reader.getEntry(key, { signal }))?.version ?? 0;
    if (!this.#hasGateway) return await this.#endpoints.call(writeByPath(write));
    if (value === undefined && version === 0) return undefined;
    const result = await this.#endpoints.call(writeByPath({ ...write, version }));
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

  get #hasGateway(): boolean {
    return this.#endpoints.all.some(({ isGateway }) => isGateway);
  }

  /** A map with write ids also has transactions. */
  get #hasIds(): boolean {
    return this.#endpoints.all.some(({ fence }) => fence !== undefined);
  }
}

/** @throws GraftError `COMMAND_TOO_LARGE`. */
export function transactionRequest(json: string): KvOperation<TransactionResult> {
  return {
    method: 'POST',
    path: '/txn',
    body: checkBodySize('transaction', json, MAX_TRANSACTION_BYTES),
    async read(exchange) {
      const { version, conflicts } = await exchange.json('CONDITION_FAILED');
      if (exchange.status !== 200) return { succeeded: false, conflicts: readConflicts(conflicts) };
      if (!exchange.header('content-type').startsWith('application/json')) throw responseFailure(exchange.status);
      return { succeeded: true, version: readKvVersion(version) };
    },
  };
}

// The options and arguments of `ReplicatedMap`, and their checks.
import { GraftError } from '../../base/errors.js';
import { describe } from '../../base/names.js';
import {
  checkOptions,
  checkValue,
  integerIn,
  invalidOption,
  type OptionTable,
  ofType,
  oneOf,
  required,
} from '../../base/options.js';
import type { Waiting, WaitingGroups } from '../../runtime/timeouts.js';
import { checkStartOptions, type ReplicationOptions } from '../options.js';
import { type KeyVersion, MAP_LIMITS, type MapWrite, type TransactionCommand } from './commands.js';
import { DEFAULT_HISTORY_BYTES } from './map-machine.js';
import { defaultMaxBytes } from './map-size.js';

/** The options of `ReplicatedMap.start`. */
export interface MapOptions extends ReplicationOptions {
  /**
   * A write through this replica fails with `MAP_FULL` if it would grow the map beyond this size, which estimates its heap
   * memory. At least 1. Default: 45% of the heap, but at most a quarter of a container's memory, and at most 768 MiB.
   * The default rises by the size of the property names that values share, to at most twice that.
   */
  readonly maxBytes?: number | undefined;
  /** The size of the recent changes that are kept for `watch()`. At least 1. Default: an eighth of `maxBytes`, 1 to 32 MiB. */
  readonly historyBytes?: number | undefined;
}

/** The options of `set()` and `update()`. */
export interface SetOptions extends Waiting {
  /**
   * The key expires after so many milliseconds. From 1 to ten years. An `update()` that returns the same value writes
   * nothing, and leaves the deadline as it is.
   */
  readonly ttlMs?: number | undefined;
}

export interface RenewOptions extends Waiting {
  /** The key expires so many milliseconds after the renewal. From 1 to ten years. */
  readonly ttlMs: number;
  /** Renews the key only if it still has this version. The holder of a lock should give it. */
  readonly version?: number | undefined;
}

export interface ListOptions extends Waiting {
  /** Default: all keys. */
  readonly prefix?: string | undefined;
  /** Lists only the keys after this one: the `next` of the page before. */
  readonly after?: string | undefined;
  /** The most keys in the page, from 1 to 10 000. Default 1000. */
  readonly limit?: number | undefined;
}

export interface WatchOptions extends Waiting {
  /** Default: all keys. */
  readonly prefix?: string | undefined;
  /** The version of a page, a watcher or a change, from any replica. Default: the version that this replica has. */
  readonly after?: number | undefined;
}

/** Writes that are made together, or not at all. */
export interface MapTransaction<Value> {
  /** The versions that keys must have, where 0 means that the key must not exist. At most 128. */
  readonly conditions?: readonly KeyVersion[] | undefined;
  /** At most 128, and one for each key. */
  readonly writes: readonly (
    | { readonly key: string; readonly value: Value; readonly ttlMs?: number | undefined }
    | { readonly key: string; readonly delete: true }
  )[];
}

export type TransactionResult =
  /** `version` is that of every key that was set. */
  | { readonly succeeded: true; readonly version: number }
  /** Nothing was written. `conflicts` has the keys whose conditions have failed, with their present versions. */
  | { readonly succeeded: false; readonly conflicts: readonly KeyVersion[] };

const MIN_HISTORY_BYTES = 1_048_576;

const BYTES = integerIn(1, Number.MAX_SAFE_INTEGER, 'a whole number of bytes, at least 1');
const TTL = integerIn(1, MAP_LIMITS.maxTtlMs, `whole milliseconds, from 1 to ${MAP_LIMITS.maxTtlMs}`);
const VERSION = integerIn(0, Number.MAX_SAFE_INTEGER, 'give a version, which is a whole number from 0');
const KEY = ofType('string', 'give a string');

const MAP_OPTIONS: OptionTable<Omit<MapOptions, keyof ReplicationOptions>> = { maxBytes: BYTES, historyBytes: BYTES };

function callOptions<Options>(names: OptionTable<Options>): WaitingGroups {
  return { group: { prefix: '', names } };
}

export const SET_OPTIONS = callOptions<SetOptions>({ ttlMs: TTL, signal: true });
export const RENEW_OPTIONS = callOptions<RenewOptions>({ ttlMs: required(TTL), version: VERSION, signal: true });
export const WATCH_OPTIONS = callOptions<WatchOptions>({ prefix: KEY, after: VERSION, signal: true });
export const LIST_OPTIONS = callOptions<ListOptions>({
  prefix: KEY,
  after: KEY,
  limit: integerIn(1, MAP_LIMITS.maxPageKeys),
  signal: true,
});

export function parseMapOptions(options: MapOptions): {
  readonly replication: ReplicationOptions;
  readonly maxBytes: number;
  readonly historyBytes: number;
} {
  const given = { ...options };
  checkStartOptions(given, MAP_OPTIONS);
  const { maxBytes = defaultMaxBytes(), historyBytes, ...replication } = given;
  const share = Math.min(DEFAULT_HISTORY_BYTES, Math.max(MIN_HISTORY_BYTES, maxBytes / 8));
  return { replication, maxBytes, historyBytes: historyBytes ?? share };
}

export function checkKey(key: unknown): string {
  if (typeof key === 'string') return key;
  throw new GraftError('INVALID_OPTION', `the key is ${describe(key)}: a key is a string`);
}

/** Returns a copy, since the command may be encoded later. A misspelt field must not turn a write into a removal. */
export function parseTransaction<Value>(
  transaction: MapTransaction<Value>,
  copyValue: (value: Value) => Value,
): TransactionCommand<Value> {
  checkOptions(transaction, { call: 'transaction', prefix: '', names: { conditions: true, writes: true } });
  const { conditions = [], writes } = transaction;
  const written = new Set<string>();
  return {
    conditions: checkList('conditions', conditions, MAP_LIMITS.maxConditions).map((condition, at) => {
      const names = { key: required(KEY), version: required(VERSION) };
      checkOptions(condition, { prefix: `conditions[${at}].`, names });
      return { key: condition.key, version: condition.version };
    }),
    writes: checkList('writes', writes, MAP_LIMITS.maxWrites).map((write, at): MapWrite<Value> => {
      const prefix = `writes[${at}].`;
      const isRemoval = typeof write === 'object' && write !== null && 'delete' in write;
      const names = isRemoval ? { delete: required(oneOf(true)) } : { value: true as const, ttlMs: TTL };
      checkOptions(write, { prefix, names: { key: required(KEY), ...names } });
      const { key } = write;
      if (written.has(key)) throw invalidOption(`${prefix}key`, key, 'a transaction writes each key once');
      written.add(key);
      return isRemoval ? { key } : { key, value: copyValue(write.value), ttlMs: write.ttlMs };
    }),
  };
}

function checkList<Item>(name: string, list: readonly Item[], maxLength: number): readonly Item[] {
  checkValue(name, list, { accepts: Array.isArray, advice: 'give an array' });
  // The copy has no holes, which `map` would skip.
  if (list.length <= maxLength) return [...list];
  throw new GraftError('INVALID_OPTION', `the transaction has ${list.length} ${name}: give at most ${maxLength}`);
}

// The arguments and results that `ReplicatedMap` and `KvClient` have in common, and their checks. They are below both,
// so that the client loads no code of replicas.
import { GraftError } from '../../base/errors.ts';
import { describe } from '../../base/names.ts';
import {
  checkOptions,
  checkValue,
  integerIn,
  invalidOption,
  type OptionTable,
  ofType,
  oneOf,
  required,
} from '../../base/options.ts';
import type { Waiting, WaitingGroups } from '../../runtime/timeouts.ts';

/** The limits that callers check before they propose a command or read a page. */
export const MAP_LIMITS = {
  maxConditions: 128,
  maxWrites: 128,
  /** Ten years. */
  maxTtlMs: 3_650 * 86_400_000,
  defaultPageKeys: 1_000,
  maxPageKeys: 10_000,
} as const;

/** A key and one of its versions. Version 0 stands for a key that does not exist. */
export interface KeyVersion {
  readonly key: string;
  readonly version: number;
}

/** With `value` it sets the key. Without, it renews the key if it has `ttlMs`, and otherwise removes it. */
export interface MapWrite<Value> {
  readonly key: string;
  readonly value?: Value | undefined;
  readonly ttlMs?: number | undefined;
}

/** A key of a map, with its value. */
export interface MapEntry<Value> {
  readonly key: string;
  readonly value: Value;
  /** The index of the command that has set the value. No other value of the key ever has the same version. */
  readonly version: number;
  /**
   * An estimate of when the key expires, in milliseconds since 1970 by the log's time. It moves after an outage or a wrong date.
   * Absent if the key never expires.
   */
  readonly expiresAtMs?: number;
}

/** A part of a listing. */
export interface MapPage<Value> {
  /** In key order. */
  readonly entries: readonly MapEntry<Value>[];
  /** If more keys follow, the value of `after` for the next page. */
  readonly next: string | undefined;
  /** The version of the map at which the page was read. */
  readonly version: number;
}

/** A change that has been made. */
export interface MapChange<Value> {
  readonly key: string;
  /** The new value; undefined when the key was removed. */
  readonly value: Value | undefined;
}

/** A change, as `watch()` reports it. */
export interface VersionedChange<Value> extends MapChange<Value> {
  readonly version: number;
  /** Present if the key was removed because it had expired. */
  readonly expired?: true;
}

/** The changes of one command, in order. */
export interface MapChanges<Value> {
  readonly version: number;
  readonly changes: readonly VersionedChange<Value>[];
}

/** What `watch()` returns. */
export interface MapWatcher<Value> extends AsyncIterableIterator<MapChanges<Value>> {
  /**
   * All matching changes up to this version have been returned. It also moves with the changes of other keys, so it is
   * the best value of `after` for resuming. Without `after`, it is undefined until this process has caught up.
   */
  readonly version: number | undefined;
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

const TTL = integerIn(1, MAP_LIMITS.maxTtlMs, `whole milliseconds, from 1 to ${MAP_LIMITS.maxTtlMs}`);
const VERSION = integerIn(0, Number.MAX_SAFE_INTEGER, 'give a version, which is a whole number from 0');
const KEY = ofType('string', 'give a string');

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

export function checkKey(key: unknown): string {
  if (typeof key === 'string') return key;
  throw new GraftError('INVALID_OPTION', `the key is ${describe(key)}: a key is a string`);
}

/** Returns a copy, since the command may be encoded later. A misspelt field must not turn a write into a removal. */
export function parseTransaction<Value>(
  transaction: MapTransaction<Value>,
  copyValue: (value: Value) => Value,
): { readonly conditions: readonly KeyVersion[]; readonly writes: readonly MapWrite<Value>[] } {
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

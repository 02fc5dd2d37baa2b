// The commands of a map, as they are stored in the log, and their results (docs/internals/formats.md).

import type { KeyVersion, MapWrite } from './calls/map-calls.ts';

export { type KeyVersion, MAP_LIMITS, type MapWrite } from './calls/map-calls.ts';

/** The machine version from which transactions, expiry and `limit` are applied. */
export const TRANSACTIONS_VERSION = 2;
// Version 3 adds no command. From it on, the first index is random, and wrong dates do not expire keys.
/** The machine version from which a write may have an `id`. */
export const WRITE_IDS_VERSION = 4;

/** The id of a write, and a digest of its content, by which the reuse of an id for another write is noticed. */
export type WriteStamp = readonly [fence: number, writer: string, serial: number, digest: number];

interface WriteFields {
  /** Proposed only once {@link WRITE_IDS_VERSION} is in effect, since older code would ignore it and apply every copy. */
  readonly id?: WriteStamp | undefined;
  /**
   * The proposer's `maxBytes`. It is part of the command, so that replicas with different limits refuse the same writes.
   * Ignored at machine version 1, since stored logs of that version were applied without it.
   */
  readonly limit?: number | undefined;
}

/** A change of one key, which every machine version applies. Without `value` the key is removed. */
export interface KeyCommand<Value> extends WriteFields {
  readonly key: string;
  readonly value?: Value | undefined;
  /** The condition of `ReplicatedMap`: the key has this version, where 0 means that it does not exist. */
  readonly version?: number | undefined;
  /** The condition of `graft kv`: the key has this version, exists, or does not exist. */
  readonly only?: number | 'present' | 'absent' | undefined;
  /** Leaves the key's deadline as it is, instead of clearing it. */
  readonly keepsExpiry?: boolean | undefined;
}

/** It has no `key`, so it changes nothing at machine version 1. */
export interface TransactionCommand<Value> extends WriteFields {
  readonly conditions: readonly { readonly key: string; readonly version: number | 'present' }[];
  /** At most one for each key. */
  readonly writes: readonly MapWrite<Value>[];
}

/** A period in which the log's time is stalled at `atMs`, and how many ticks have been counted in it. */
export interface Stall {
  readonly atMs: number;
  readonly ticks: number;
}

/** Removes those of the named keys that are due, and a bounded number of others. */
interface ExpireCommand {
  readonly expire: readonly string[];
  /** Counts a tick, if this is still the state of the stall. */
  readonly stall?: Stall | undefined;
}

export type WriteCommand<Value> = KeyCommand<Value> | TransactionCommand<Value>;
export type MapCommand<Value> = WriteCommand<Value> | ExpireCommand;

export interface MapResult {
  /** `noSuchKey` means that the conditions were met, and no write had an effect. */
  readonly outcome: 'changed' | 'noSuchKey' | 'conditionFailed';
  /**
   * For a {@link KeyCommand}, the version that the key has afterwards. For a transaction its own version, or that of the
   * key if it only renews one.
   */
  readonly version: number | undefined;
  /** The deadline from the last write that has a `ttlMs`. */
  readonly expiresAtMs?: number | undefined;
  /** The keys whose conditions have failed, with their present versions. */
  readonly conflicts?: readonly KeyVersion[] | undefined;
}

/** What `apply` returns. `MapStore` turns all but the first into errors. */
export type MapOutcome =
  | MapResult
  | { readonly outcome: 'full'; readonly growth: number }
  | { readonly outcome: 'unsupported' }
  | { readonly outcome: 'idReused' }
  | { readonly outcome: 'idTooOld' };

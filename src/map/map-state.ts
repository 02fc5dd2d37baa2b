import { hashNumber } from '../replica/machine/checksums.ts';
import type { MapEntry, MapPage } from './calls/map-calls.ts';
import { DEADLINE_BYTES, ENTRY_BYTES, freezeAndMeasure } from './map-size.ts';
import { SharedNames } from './shared-names.ts';
import { SortedTree, type TreeView } from './sorted-tree.ts';

export type { MapEntry, MapPage } from './calls/map-calls.ts';

export interface PageRequest {
  readonly prefixes: readonly string[];
  readonly after?: string | undefined;
  readonly limit: number;
}

interface Keyed {
  readonly key: string;
}

/** An immutable entry, which the state, its views and the history of changes share. */
export interface StoredEntry<Value> extends Keyed {
  readonly value: Value;
  /** See {@link MapState.minVersion}. */
  readonly version: number;
  /** Orders the keys by their creation, for `peekAll()`. */
  readonly created: number;
  /** The result of `freezeAndMeasure`, plus `DEADLINE_BYTES` if it has a deadline. */
  readonly bytes: number;
  /** By the `ExpiryClock`. Entries that never expire lack the field, to save its memory. */
  readonly deadline?: number;
}

export type EntryFields<Value> = Omit<StoredEntry<Value>, 'bytes' | 'deadline'> & {
  readonly deadline: number | undefined;
};

/** Freezes the value. */
export function storedEntry<Value>({ key, value, version, created, deadline }: EntryFields<Value>): StoredEntry<Value> {
  const bytes = freezeAndMeasure(key, value);
  return deadline === undefined
    ? { key, value, version, created, bytes }
    : { key, value, version, created, bytes: bytes + DEADLINE_BYTES, deadline };
}

const isKeyBefore = (one: Keyed, other: Keyed): boolean => one.key < other.key;

function isDueBefore(one: StoredEntry<unknown>, other: StoredEntry<unknown>): boolean {
  return one.deadline === other.deadline ? one.key < other.key : (one.deadline ?? 0) < (other.deadline ?? 0);
}

/** The entries of a map by key and by deadline, with their total size and checksum. */
export class MapState<Value> {
  readonly byKey = new SortedTree<Keyed, StoredEntry<Value>>(isKeyBefore);
  readonly sharedNames = new SharedNames();
  readonly #byDeadline = new SortedTree<StoredEntry<unknown>, StoredEntry<Value>>(isDueBefore);
  #size = 0;
  #bytes = 0;
  #minVersion = 0;
  // Sums modulo 2^32: of the keys' hashes, and of their products with the hashes of versions and deadlines.
  #keySum = 0;
  #versionSum = 0;
  #deadlineSum = 0;

  get size(): number {
    return this.#size;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** An entry with a lower version counts as having this one. */
  get minVersion(): number {
    return this.#minVersion;
  }

  /** Replicas compare it, so its formula may change only with the machine version. */
  get checksum(): number {
    return this.#versionSum ^ this.#deadlineSum;
  }

  /** The entry with the earliest deadline. */
  get nextDue(): StoredEntry<Value> | undefined {
    return this.#byDeadline.first;
  }

  get(key: string): StoredEntry<Value> | undefined {
    return this.byKey.get({ key });
  }

  /** Returns 0 for a key that does not exist. */
  versionOf(entry: StoredEntry<Value> | undefined): number {
    return entry === undefined ? 0 : Math.max(entry.version, this.#minVersion);
  }

  put(entry: StoredEntry<Value>): void {
    const former = this.byKey.set(entry);
    if (former !== undefined) this.#count(former, -1);
    this.#count(entry, 1);
    // A renewal keeps the value.
    if (entry.value === former?.value) return;
    this.sharedNames.add(entry.value);
    this.sharedNames.delete(former?.value);
  }

  delete(entry: StoredEntry<Value>): void {
    this.byKey.delete(entry);
    this.#count(entry, -1);
    this.sharedNames.delete(entry.value);
  }

  /** Gives all keys this version, which is above all of theirs, in constant time. */
  raiseVersions(version: number): void {
    this.#minVersion = version;
    this.#versionSum = Math.imul(this.#keySum, hashNumber(version));
  }

  #count(entry: StoredEntry<Value>, sign: 1 | -1): void {
    const hash = sign * hashKey(entry.key);
    this.#size += sign;
    this.#bytes += sign * entry.bytes;
    this.#keySum = (this.#keySum + hash) | 0;
    this.#versionSum = (this.#versionSum + Math.imul(hash, hashNumber(this.versionOf(entry)))) | 0;
    if (entry.deadline === undefined) return;
    this.#deadlineSum = (this.#deadlineSum + Math.imul(hash, hashNumber(entry.deadline))) | 0;
    if (sign > 0) this.#byDeadline.set(entry);
    else this.#byDeadline.delete(entry);
  }
}

/** FNV-1a, made odd so that a product with it loses no bits. */
function hashKey(key: string): number {
  let hash = 0x811c_9dc5 | 0;
  for (let at = 0; at < key.length; at++) hash = Math.imul(hash ^ key.charCodeAt(at), 0x0100_0193);
  return (hash << 1) | 1;
}

/** What it takes to turn a {@link StoredEntry} into a {@link MapEntry}. */
interface Offsets {
  readonly minVersion: number;
  /** `ExpiryClock.aheadMs`. */
  readonly aheadMs: number;
}

export function publish<Value>(stored: StoredEntry<Value>, { minVersion, aheadMs }: Offsets): MapEntry<Value> {
  const { key, value, deadline } = stored;
  const version = Math.max(stored.version, minVersion);
  return deadline === undefined ? { key, value, version } : { key, value, version, expiresAtMs: deadline - aheadMs };
}

/** The parts of a machine that a view reads. */
interface ViewSource {
  readonly version: number;
  readonly aheadMs: number;
}

/** A map at one moment. Creating it copies nothing, and it needs no release. */
export class MapView<Value> implements Offsets {
  /** The index of the last command that it includes. */
  readonly version: number;
  readonly size: number;
  readonly bytes: number;
  readonly minVersion: number;
  readonly aheadMs: number;
  readonly #tree: TreeView<Keyed, StoredEntry<Value>>;

  constructor(state: MapState<Value>, source: ViewSource) {
    this.version = source.version;
    this.size = state.size;
    this.bytes = state.bytes;
    this.minVersion = state.minVersion;
    this.aheadMs = source.aheadMs;
    this.#tree = state.byKey.view();
  }

  /** Whether it has this very entry, and not an earlier or later one of its key. */
  holds(entry: StoredEntry<Value>): boolean {
    return this.#tree.get(entry) === entry;
  }

  get(key: string): MapEntry<Value> | undefined {
    const stored = this.#tree.get({ key });
    return stored && publish(stored, this);
  }

  /** All entries, in key order. */
  stored(): Generator<StoredEntry<Value>, undefined> {
    return this.#tree.from({ key: '' });
  }

  /** Yields, in key order, the entries that come after the key `after` and have one of the prefixes. */
  *entries(prefixes: readonly string[], after?: string): Generator<MapEntry<Value>, undefined> {
    let covering: string | undefined;
    for (const prefix of prefixes.toSorted()) {
      if (covering !== undefined && prefix.startsWith(covering)) continue;
      covering = prefix;
      for (const stored of this.#tree.from({ key: after !== undefined && after > prefix ? after : prefix })) {
        if (!stored.key.startsWith(prefix)) break;
        if (stored.key !== after) yield publish(stored, this);
      }
    }
  }

  page({ prefixes, after, limit }: PageRequest): MapPage<Value> {
    const entries: MapEntry<Value>[] = [];
    for (const entry of this.entries(prefixes, after)) {
      if (entries.length === limit) return { entries, next: entries.at(-1)?.key, version: this.version };
      entries.push(entry);
    }
    return { entries, next: undefined, version: this.version };
  }
}

/** Measures what one view keeps alive after the map has dropped it. */
export class RetentionMeter<Value> {
  #view: MapView<Value> | undefined;
  #bytes = 0;

  /** An upper bound. However often a key is written, its value counts once. */
  get bytes(): number {
    return Math.min(this.#bytes, this.#view?.bytes ?? 0);
  }

  start(view: MapView<Value>): void {
    this.#view = view;
    this.#bytes = 0;
  }

  /** The map has replaced `former` by `next`, or has removed it. */
  onDropped(former: StoredEntry<Value>, next?: StoredEntry<Value>): void {
    if (this.#view === undefined || former.version > this.#view.version) return;
    // A renewal keeps the version, and shares the key and the value with the entry that it replaces.
    if (next?.version !== former.version) this.#bytes += former.bytes;
    else if (this.#view.holds(former)) this.#bytes += ENTRY_BYTES;
  }

  /** The map has loaded a snapshot, which may have replaced every entry. */
  onRestored(): void {
    this.#bytes = Number.POSITIVE_INFINITY;
  }
}

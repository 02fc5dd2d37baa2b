import { hashNumber, mixChecksum } from '../checksums.js';
import type { Entry, StateMachine } from '../state-machine.js';

/** A change of a map. Without `value` the key is removed. */
export interface MapCommand<Value> {
  readonly key: string;
  readonly value?: Value | undefined;
  /** If given, the change is made only if this is still the key's version. */
  readonly version?: number | undefined;
}

/** A value, and the index of the command that has set it. No other value of the key ever has the same version. */
export interface VersionedValue<Value> {
  readonly value: Value;
  readonly version: number;
}

/** A change that has been made. */
export interface MapChange<Value> {
  readonly key: string;
  /** The new value; undefined when the key was removed. */
  readonly value: Value | undefined;
}

/** The state of a replicated map. */
export class MapMachine<Value> implements StateMachine<MapCommand<Value>, boolean> {
  readonly #values = new Map<string, VersionedValue<Value>>();
  readonly #changed: (change: MapChange<Value>) => void;
  /** The exclusive or of {@link checksumOf} over all keys. */
  #checksum = 0;

  /** @param changed receives each change, in order. Must not throw. */
  constructor(changed: (change: MapChange<Value>) => void) {
    this.#changed = changed;
  }

  get values(): ReadonlyMap<string, VersionedValue<Value>> {
    return this.#values;
  }

  /** @returns whether something was changed. */
  apply({ key, value, version }: MapCommand<Value>, { index }: Entry): boolean {
    const before = this.#values.get(key);
    if (version !== undefined && version !== (before?.version ?? 0)) return false;
    if (value === undefined) {
      if (!this.#values.delete(key)) return false;
    } else this.#values.set(key, { value: frozen(value), version: index });
    const hash = hashKey(key);
    if (before !== undefined) this.#checksum ^= checksumOf(hash, before.version);
    if (value !== undefined) this.#checksum ^= checksumOf(hash, index);
    this.#changed({ key, value });
    return true;
  }

  /** Covers keys and versions. A version names the command that has set the value, which nothing can change afterwards. */
  stateChecksum(): number {
    return this.#checksum;
  }

  /** A client may have seen a later version of any key, which was lost. Its version must not appear to go back. */
  recovered({ index }: Entry): void {
    this.#checksum = 0;
    for (const [key, { value }] of this.#values) {
      this.#values.set(key, { value, version: index });
      this.#checksum ^= checksumOf(hashKey(key), index);
    }
  }

  /** The values are frozen, so only the list of them is copied. */
  snapshot(): Iterable<Uint8Array> {
    return chunksOf([...this.#values]);
  }

  /** Each key that differs afterwards is reported as a change. */
  restore(chunks: Iterable<Uint8Array>): void {
    const before = new Map(this.#values);
    this.#values.clear();
    this.#checksum = 0;
    for (const chunk of chunks) {
      const values: readonly StoredValue<Value>[] = JSON.parse(new TextDecoder().decode(chunk));
      for (const [key, value, version] of values) {
        this.#values.set(key, { value: frozen(value), version });
        this.#checksum ^= checksumOf(hashKey(key), version);
        if (before.get(key)?.version !== version) this.#changed({ key, value });
        before.delete(key);
      }
    }
    for (const key of before.keys()) this.#changed({ key, value: undefined });
  }
}

// Replicas of different releases compare these checksums, so the formulas must never change.

/** FNV-1a. */
function hashKey(key: string): number {
  let hash = 0x811c_9dc5 | 0;
  for (let at = 0; at < key.length; at++) hash = Math.imul(hash ^ key.charCodeAt(at), 0x0100_0193);
  return hash;
}

function checksumOf(keyHash: number, version: number): number {
  return mixChecksum(keyHash, hashNumber(version));
}

type StoredValue<Value> = readonly [key: string, value: Value, version: number];

const MAX_CHUNK_VALUES = 1_000;
/** In characters. Heartbeats wait while a chunk is encoded (rule 28, snapshots). */
const MAX_CHUNK_LENGTH = 256 * 1_024;

function* chunksOf<Value>(values: readonly (readonly [string, VersionedValue<Value>])[]): Iterable<Uint8Array> {
  const encoded: string[] = [];
  let length = 0;
  for (const [at, [key, { value, version }]] of values.entries()) {
    const json = JSON.stringify([key, value, version] satisfies StoredValue<Value>);
    encoded.push(json);
    length += json.length;
    if (encoded.length < MAX_CHUNK_VALUES && length < MAX_CHUNK_LENGTH && at < values.length - 1) continue;
    yield new TextEncoder().encode(`[${encoded.splice(0).join()}]`);
    length = 0;
  }
}

/** Freezes a value deeply. The user gets this very object, and changing it would make the replicas diverge. */
function frozen<Value>(value: Value): Value {
  if (typeof value !== 'object' || value === null) return value;
  for (const part of Object.values(value)) frozen(part);
  return Object.freeze(value);
}

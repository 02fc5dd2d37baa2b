import type { Entry, StateMachine } from '../state-machine.js';

/** A change of a map. Without `value` the key is removed. */
export interface MapCommand<Value> {
  readonly key: string;
  readonly value?: Value | undefined;
  /** The change is made only if this is still the key's version. Undefined: in any case. */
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

  /** @param changed hears of each change, in order. Must not throw. */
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
    this.#changed({ key, value });
    return true;
  }

  /** The values are frozen, so only the list of them is copied. */
  snapshot(): Iterable<Uint8Array> {
    return chunksOf([...this.#values]);
  }

  /** Readers hear of each key that differs now, as of a change. */
  restore(chunks: Iterable<Uint8Array>): void {
    const before = new Map(this.#values);
    this.#values.clear();
    for (const chunk of chunks) {
      const values: readonly StoredValue<Value>[] = JSON.parse(new TextDecoder().decode(chunk));
      for (const [key, value, version] of values) {
        this.#values.set(key, { value: frozen(value), version });
        if (before.get(key)?.version !== version) this.#changed({ key, value });
        before.delete(key);
      }
    }
    for (const key of before.keys()) this.#changed({ key, value: undefined });
  }
}

/** A key with its value, as snapshots have it. */
type StoredValue<Value> = readonly [key: string, value: Value, version: number];

/** The most values in a chunk of a snapshot. */
const VALUES_IN_CHUNK = 1_000;
/** A chunk ends earlier once it has so many characters. Heartbeats wait while one is made (rule 28, snapshots). */
const CHUNK_LENGTH = 256 * 1_024;

function* chunksOf<Value>(values: readonly (readonly [string, VersionedValue<Value>])[]): Iterable<Uint8Array> {
  const texts: string[] = [];
  let length = 0;
  for (const [at, [key, { value, version }]] of values.entries()) {
    const text = JSON.stringify([key, value, version] satisfies StoredValue<Value>);
    texts.push(text);
    length += text.length;
    if (texts.length < VALUES_IN_CHUNK && length < CHUNK_LENGTH && at < values.length - 1) continue;
    yield new TextEncoder().encode(`[${texts.splice(0).join()}]`);
    length = 0;
  }
}

/** Freezes a value with all that it has. The user gets it as it is, and a change of it would make the copies differ. */
function frozen<Value>(value: Value): Value {
  if (typeof value !== 'object' || value === null) return value;
  for (const part of Object.values(value)) frozen(part);
  return Object.freeze(value);
}

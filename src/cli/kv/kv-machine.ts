import type { Entry, Replica, StateMachine } from '../../replica/index.js';
import { MapMachine, type VersionedValue } from '../../replica/map/map-machine.js';

/** A change of a key. Without `value` the key is removed. */
export interface KvCommand {
  readonly key: string;
  readonly value?: string | undefined;
  /** The precondition: the key has this version, exists, or does not exist. */
  readonly only?: number | 'present' | 'absent' | undefined;
}

/** The result of a command, with the version that the key has afterwards. */
export interface KvResult {
  readonly outcome: 'changed' | 'conditionFailed' | 'noSuchKey';
  readonly version: number | undefined;
}

export type KvChange =
  | { readonly kind: 'set'; readonly key: string; readonly value: string; readonly version: number }
  | { readonly kind: 'delete'; readonly key: string };

export type KvReplica = Pick<Replica<KvCommand, KvResult, KvMachine>, 'propose' | 'read' | 'election'>;

/** The state of `graft kv`: a map of strings that exposes versions, which HTTP clients use for compare-and-set. */
export class KvMachine implements StateMachine<KvCommand, KvResult> {
  /** Each listener receives all changes in order, and must not throw. */
  readonly listeners = new Set<(change: KvChange) => void>();
  readonly #map = new MapMachine<string>(({ key }) => this.#changed(key));

  get values(): ReadonlyMap<string, VersionedValue<string>> {
    return this.#map.values;
  }

  apply({ key, value, only }: KvCommand, entry: Entry): KvResult {
    const version = this.values.get(key)?.version;
    const isMet = only === undefined || only === version || only === (version === undefined ? 'absent' : 'present');
    if (!isMet) return { outcome: 'conditionFailed', version };
    const isChanged = this.#map.apply({ key, value }, entry);
    return { outcome: isChanged ? 'changed' : 'noSuchKey', version: this.values.get(key)?.version };
  }

  stateChecksum(): number {
    return this.#map.stateChecksum();
  }

  recovered(entry: Entry): void {
    this.#map.recovered(entry);
  }

  snapshot(): Iterable<Uint8Array> {
    return this.#map.snapshot();
  }

  restore(chunks: Iterable<Uint8Array>): void {
    this.#map.restore(chunks);
  }

  #changed(key: string): void {
    if (this.listeners.size === 0) return;
    const now = this.values.get(key);
    const change: KvChange = now === undefined ? { kind: 'delete', key } : { kind: 'set', key, ...now };
    for (const listener of this.listeners) listener(change);
  }
}

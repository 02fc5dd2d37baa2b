import type { Entry, Replica, StateMachine } from '../../replica/index.js';
import { MapMachine } from '../../replica/map/map-machine.js';
import type { MapEntry } from '../../replica/map/map-state.js';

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
  readonly map = new MapMachine<string>();

  /** A copy of all keys. */
  get values(): ReadonlyMap<string, MapEntry<string>> {
    return new Map([...this.map.view().entries([''])].map((entry) => [entry.key, entry]));
  }

  apply(command: KvCommand, entry: Entry): KvResult {
    const after = this.map.version;
    const result = this.map.apply(command, entry);
    this.#report(after);
    return 'version' in result ? result : { outcome: 'conditionFailed', version: undefined };
  }

  stateChecksum(): number {
    return this.map.stateChecksum();
  }

  recovered(entry: Entry): void {
    this.map.recovered(entry);
  }

  snapshot(): Iterable<Uint8Array> {
    return this.map.snapshot();
  }

  restore(chunks: Iterable<Uint8Array>): void {
    const before = this.values;
    this.map.restore(chunks);
    if (this.listeners.size === 0) return;
    for (const [key, { version }] of this.values) if (before.get(key)?.version !== version) this.#changed(key);
    for (const key of before.keys()) if (this.map.get(key) === undefined) this.#changed(key);
  }

  #report(after: number): void {
    if (this.listeners.size === 0) return;
    for (const { key } of this.map.history.find({ after, prefixes: [''] })?.changes ?? []) this.#changed(key);
  }

  #changed(key: string): void {
    const now = this.map.get(key);
    const change: KvChange = now === undefined ? { kind: 'delete', key } : { kind: 'set', ...now };
    for (const listener of this.listeners) listener(change);
  }
}

// The chunks of a map's snapshot (docs/reference/formats.md). Each is a JSON array of rows. Release 03c27d7 reads the first
// three fields of a row and ignores the others. The object before them is written only at machine version 2.
import { stringifyData } from '../json-codec.js';
import { type ChangeRecord, removalOf } from './change-history.js';
import type { ExpiryClockState } from './expiry.js';
import { MapState, type MapView, type StoredEntry, storedEntry } from './map-state.js';

/** The rows of release 03c27d7 lack `created`, and are in that order. */
type Row<Value> = readonly [key: string, value: Value, version: number, created?: number, deadline?: number];

// Heartbeats wait while a chunk is encoded or decoded (rule 28, snapshots).
const MAX_CHUNK_ROWS = 1_000;
/** In characters, and in the size of the entries, which is larger for values with many parts. */
const MAX_CHUNK_SIZE = 256 * 1_024;

export function* chunksOf<Value>(view: MapView<Value>, clock: ExpiryClockState | undefined): Generator<Uint8Array> {
  const encoder = new TextEncoder();
  if (clock !== undefined) yield encoder.encode(JSON.stringify({ clock }));
  const rows: string[] = [];
  let size = 0;
  for (const { key, value, version: own, created, deadline, bytes } of view.stored()) {
    const version = Math.max(own, view.minVersion);
    const row: Row<Value> =
      deadline === undefined ? [key, value, version, created] : [key, value, version, created, deadline];
    const json = stringifyData(row);
    size += Math.max(json.length, bytes);
    if (rows.push(json) < MAX_CHUNK_ROWS && size < MAX_CHUNK_SIZE) continue;
    yield encoder.encode(`[${rows.splice(0).join()}]`);
    size = 0;
  }
  if (rows.length > 0) yield encoder.encode(`[${rows.join()}]`);
}

/** Readers of changes are told of at most this many keys that differ after a snapshot. */
const MAX_DIFFERENCES = 131_072;
const COMPARISONS_PER_STEP = 8_192;

/** Builds a state from chunks beside the present one, with which it shares the entries that are unchanged. */
export class SnapshotLoader<Value> {
  readonly state = new MapState<Value>();
  clock: ExpiryClockState | undefined;
  /** The highest version of a key. */
  version = 0;
  /** Set by {@link compare}, unless there are too many. */
  differences: ChangeRecord<Value>[] | undefined;
  readonly #former: MapState<Value>;
  readonly #decoder = new TextDecoder();

  constructor(former: MapState<Value>) {
    this.#former = former;
  }

  add(chunk: Uint8Array): void {
    const parsed: Row<Value>[] | { readonly clock: ExpiryClockState } = JSON.parse(this.#decoder.decode(chunk));
    if (!Array.isArray(parsed)) {
      this.clock = parsed.clock;
      return;
    }
    for (const row of parsed) {
      this.state.put(this.#entryOf(row));
      this.version = Math.max(this.version, row[2]);
    }
  }

  /** Finds the keys that differ between the two states, and yields after each step. Removals get the version `version`. */
  *compare(version: number): Generator<void> {
    const differences: ChangeRecord<Value>[] = [];
    const [olds, news] = [this.#former.byKey.from({ key: '' }), this.state.byKey.from({ key: '' })];
    let [old, now] = [olds.next().value, news.next().value];
    for (let count = 1; old !== undefined || now !== undefined; count++) {
      if (now !== undefined && (old === undefined || now.key <= old.key)) {
        const same = old?.key === now.key ? old : undefined;
        if (this.#former.versionOf(same) !== now.version) differences.push(now);
        if (same !== undefined) old = olds.next().value;
        now = news.next().value;
      } else if (old !== undefined) {
        differences.push(removalOf(old.key, version, 'deleted'));
        old = olds.next().value;
      }
      if (differences.length > MAX_DIFFERENCES) return;
      if (count % COMPARISONS_PER_STEP === 0) yield;
    }
    this.differences = differences;
  }

  #entryOf([read, parsed, version, created = this.state.size, deadline]: Row<Value>): StoredEntry<Value> {
    const old = this.#former.get(read);
    if (old?.version === version && old.created === created && old.deadline === deadline) return old;
    const key = old?.key ?? read;
    const value = old !== undefined && this.#former.versionOf(old) === version ? old.value : parsed;
    return storedEntry({ key, value, version, created, deadline });
  }
}

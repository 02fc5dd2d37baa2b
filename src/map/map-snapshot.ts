// The chunks of a map's snapshot (docs/internals/formats.md). Each is a JSON array of rows. Stored rows may have only
// their first three fields. The objects before them are written only from machine versions 2 and 4.
import { stringifyData } from '../replica/machine/json-codec.ts';
import { withOwnBuffers } from '../replica/machine/machine-snapshots.ts';
import { type ChangeRecord, removalOf } from './change-history.ts';
import type { ExpiryClockState } from './expiry.ts';
import { MapState, type MapView, type StoredEntry, storedEntry } from './map-state.ts';
import { type Receipt, Receipts, type StoredReceipts, weightOf } from './receipts.ts';

/** Stored rows may lack `created`, and are then in the order of their creation. */
type Row<Value> = readonly [key: string, value: Value, version: number, created?: number, deadline?: number];

// Heartbeats wait while a chunk is encoded or decoded (rule 28, snapshots).
const MAX_CHUNK_ROWS = 1_000;
/**
 * In characters, and in the size of the entries, which is larger for values with many parts. V8 maps fresh pages for each
 * string above 128 KiB, so longer chunks decode more slowly.
 */
const MAX_CHUNK_SIZE = 64 * 1_024;
const MAX_CHUNK_WEIGHT = 400;

/** From this length, searching a string for each of {@link ESCAPED} is faster than `JSON.stringify`. */
const MIN_VERBATIM_LENGTH = 2_048;
/** The ASCII characters that JSON escapes. */
const ESCAPED: readonly string[] = ['"', '\\', ...Array.from({ length: 32 }, (_, code) => String.fromCharCode(code))];

export function chunksOf<Value>(
  view: MapView<Value>,
  clock: ExpiryClockState | undefined,
  receipts?: StoredReceipts,
): Generator<Uint8Array> {
  return withOwnBuffers(encodeChunks(view, clock, receipts));
}

function* encodeChunks<Value>(
  view: MapView<Value>,
  clock: ExpiryClockState | undefined,
  receipts: StoredReceipts | undefined,
): Generator<Uint8Array> {
  if (clock !== undefined) yield new TextEncoder().encode(JSON.stringify({ clock }));
  if (receipts !== undefined) yield* encodeReceipts(receipts);
  let chunk = new ChunkEncoder();
  for (const { key, value, version: own, created, deadline, bytes } of view.stored()) {
    const version = Math.max(own, view.minVersion);
    chunk.add(
      deadline === undefined ? [key, value, version, created] : [key, value, version, created, deadline],
      bytes,
    );
    if (!chunk.isFull) continue;
    yield chunk.finish();
    chunk = new ChunkEncoder();
  }
  if (!chunk.isEmpty) yield chunk.finish();
}

/** An unused table has no chunk, since the format of a snapshot below machine version 4 has none. */
function* encodeReceipts({ floor, receipts }: StoredReceipts): Generator<Uint8Array> {
  const part: Receipt[] = [];
  const finish = (): Uint8Array => new TextEncoder().encode(JSON.stringify({ floor, receipts: part.splice(0) }));
  let weight = 0;
  for (const receipt of receipts) {
    part.push(receipt);
    weight += weightOf(receipt);
    if (weight < MAX_CHUNK_WEIGHT) continue;
    yield finish();
    weight = 0;
  }
  if (part.length > 0 || floor > 0) yield finish();
}

/** Produces the same bytes as `JSON.stringify` of the rows, but copies long strings straight into the chunk. */
class ChunkEncoder {
  /** Long strings, and the JSON before each. Joining them would copy them once more. */
  readonly #texts: string[] = [];
  #tail = '';
  #rows = 0;
  #size = 0;

  get isEmpty(): boolean {
    return this.#rows === 0;
  }

  get isFull(): boolean {
    return this.#rows >= MAX_CHUNK_ROWS || this.#size >= MAX_CHUNK_SIZE;
  }

  add(row: Row<unknown>, entryBytes: number): void {
    const value = row[1];
    this.#tail += this.#rows++ === 0 ? '[' : ',';
    if (isVerbatim(value)) {
      this.#texts.push(`${this.#tail}[${JSON.stringify(row[0])},"`, value);
      this.#tail = `",${JSON.stringify(row.slice(2)).slice(1)}`;
      this.#size += entryBytes;
    } else {
      const json = stringifyData(row);
      this.#tail += json;
      this.#size += Math.max(json.length, entryBytes);
    }
  }

  finish(): Uint8Array {
    const texts = [...this.#texts, `${this.#tail}]`];
    const chunk = Buffer.allocUnsafeSlow(texts.reduce((bytes, text) => bytes + Buffer.byteLength(text), 0));
    let filled = 0;
    for (const text of texts) filled += chunk.write(text, filled);
    return new Uint8Array(chunk.buffer, 0, filled);
  }
}

/** Whether a value is a long Latin-1 string that needs no escaping. `includes` is vectorized, unlike a regular expression. */
function isVerbatim(value: unknown): value is string {
  if (typeof value !== 'string' || value.length < MIN_VERBATIM_LENGTH || /[\u0100-\uffff]/.test(value)) return false;
  return !ESCAPED.some((character) => value.includes(character));
}

/** Readers of changes are told of at most this many keys that differ after a snapshot. */
const MAX_DIFFERENCES = 131_072;
const COMPARISONS_PER_STEP = 8_192;

/** Builds a state from chunks beside the present one, with which it shares the entries that are unchanged. */
export class SnapshotLoader<Value> {
  readonly state = new MapState<Value>();
  readonly receipts: Receipts = new Receipts();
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
    const parsed: Row<Value>[] | StoredReceipts | { readonly clock: ExpiryClockState } = JSON.parse(
      this.#decoder.decode(chunk),
    );
    if (!Array.isArray(parsed)) {
      if ('receipts' in parsed) this.receipts.load(parsed);
      else this.clock = parsed.clock;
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

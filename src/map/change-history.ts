// The recent changes of a map, from which all readers of a replica read (docs/internals/replication.md, rule 50, change
// history).

import { GraftError } from '../base/errors.ts';
import { MIN_RANDOM_INDEX } from '../replica/machine/first-index.ts';
import type { MapChange, MapChanges, VersionedChange } from './calls/map-calls.ts';

export type { MapChange, MapChanges, VersionedChange } from './calls/map-calls.ts';

/** The record of a key that was set is its entry in the state, so recording it allocates nothing. */
export interface ChangeRecord<Value> extends VersionedChange<Value> {
  readonly bytes: number;
}

/** Stands for the commands that a snapshot has skipped, with the keys that differ afterwards. */
interface Gap<Value> {
  /** The version before the snapshot. */
  readonly after: number;
  readonly version: number;
  readonly differences: readonly ChangeRecord<Value>[];
  readonly bytes: number;
}

export interface CursorOptions {
  readonly after: number;
  readonly prefixes: readonly string[];
  /** Whether the reader takes the differences from a snapshot instead of the changes that it has skipped. */
  readonly acceptsGaps?: boolean | undefined;
}

/** What a cursor returns. `isSummary` marks the differences from a snapshot. */
type CursorBatch<Value> = MapChanges<Value> & { readonly isSummary?: true };

const REMOVAL_BYTES = 96;
/** The limit while the heap is nearly full. Deleting a key frees nothing as long as the history holds its value. */
const SHORT_HEAP_BYTES = 65_536;
const LIST_AGAIN = 'List the keys again, and resume from the version of that listing';

export function removalOf(key: string, version: number, cause: 'deleted' | 'expired'): ChangeRecord<never> {
  const bytes = REMOVAL_BYTES + 2 * key.length;
  return cause === 'expired'
    ? { key, value: undefined, version, bytes, expired: true }
    : { key, value: undefined, version, bytes };
}

/** Holds all changes after {@link oldest}, in the order of their versions. */
export class ChangeHistory<Value> {
  /** Called after each command that has changed something, after a snapshot, and at the end. They must not throw. */
  readonly listeners = new Set<() => void>();
  isHeapShort: (() => boolean) | undefined;
  readonly #maxBytes: number;
  /** Those before `#head` have been dropped. */
  #records: (ChangeRecord<Value> | Gap<Value> | undefined)[] = [];
  #head = 0;
  #bytes = 0;
  #oldest = 0;
  #version = 0;
  /** The first version after 0 that was committed here. */
  #first = 0;
  #isClosed = false;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** The lowest version from which a reader can resume. */
  get oldest(): number {
    return this.#oldest;
  }

  /** The index of the last command, whether or not it has changed anything. */
  get version(): number {
    return this.#version;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Adds a change of the command that is being applied. */
  add(record: ChangeRecord<Value> | Gap<Value>): void {
    this.#records.push(record);
    this.#bytes += record.bytes;
  }

  /** Ends the command. Listeners are called before anything is dropped, so one that reads at once misses nothing. */
  commit(version: number): void {
    if (this.#version === 0) this.#first = version;
    this.#version = version;
    if (this.#records.at(-1)?.version !== version) return;
    this.#notify();
    const maxBytes = this.isHeapShort?.() ? Math.min(this.#maxBytes, SHORT_HEAP_BYTES) : this.#maxBytes;
    // The newest command stays even if it exceeds the limit by itself.
    while (this.#bytes > maxBytes && this.#records[this.#head]?.version !== version) this.#dropOldest();
    if (2 * this.#head <= this.#records.length) return;
    this.#records = this.#records.slice(this.#head);
    this.#head = 0;
  }

  /** Continues at `version` without the changes up to it. With `differences`, readers that accept gaps can continue. */
  skipTo(version: number, differences?: readonly ChangeRecord<Value>[]): void {
    // The snapshot has skipped only entries without a command, such as changes of members.
    if (version === this.#version && differences?.length === 0) return;
    if (differences !== undefined && version > this.#version) {
      const bytes = differences.reduce((sum, record) => sum + record.bytes, REMOVAL_BYTES);
      this.add({ after: this.#version, version, differences, bytes });
      this.commit(version);
      return;
    }
    this.#records = [];
    this.#head = 0;
    this.#bytes = 0;
    this.#oldest = version;
    this.#version = version;
    this.#notify();
  }

  close(): void {
    this.#isClosed = true;
    this.#notify();
  }

  /** @throws GraftError `VERSION_TOO_OLD`. */
  cursor(options: CursorOptions): ChangeCursor<Value> {
    if (options.after < this.oldest) throw tooOld(options.after, this.oldest);
    return new ChangeCursor(this, options);
  }

  /**
   * Opens a cursor at a version that a client has given. The replica must have caught up.
   * @throws GraftError `VERSION_TOO_OLD`, also for a version that this map never had.
   */
  resume(options: CursorOptions): ChangeCursor<Value> {
    const { after } = options;
    // No map has a change at version 0 or 1, so both stand for the empty map.
    const isBeforeFirst = this.#first >= MIN_RANDOM_INDEX && after > 1 && after < this.#first - 1;
    if (!isBeforeFirst && after <= this.#version) return this.cursor(options);
    const text = `version ${after} is unknown to this map, which is at ${this.#version}: it may have been re-created`;
    throw new GraftError('VERSION_TOO_OLD', `${text}. ${LIST_AGAIN}`);
  }

  /**
   * Returns the first command after `after` that has changed a key with one of the prefixes.
   * @throws GraftError `VERSION_TOO_OLD`.
   */
  find({ after, prefixes, acceptsGaps = false }: CursorOptions): CursorBatch<Value> | undefined {
    if (after < this.oldest) throw tooOld(after, this.oldest);
    const matches = ({ key }: MapChange<Value>): boolean => prefixes.some((prefix) => key.startsWith(prefix));
    const changes: VersionedChange<Value>[] = [];
    for (let at = this.#firstAfter(after); ; at++) {
      const record = this.#records[at];
      const [first] = changes;
      if (first !== undefined && first.version !== record?.version) return { version: first.version, changes };
      if (record === undefined) return undefined;
      if ('differences' in record) return summaryOf(record, acceptsGaps ? matches : undefined, after);
      if (matches(record)) changes.push(changeOf(record));
    }
  }

  #firstAfter(version: number): number {
    let [low, high] = [this.#head, this.#records.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#records[middle]?.version ?? 0) > version) high = middle;
      else low = middle + 1;
    }
    return low;
  }

  /** No reader gets the rest of a command that is partly dropped, since readers resume after `#oldest`. */
  #dropOldest(): void {
    const { version, bytes } = this.#records[this.#head] as ChangeRecord<Value> | Gap<Value>;
    this.#records[this.#head++] = undefined;
    this.#bytes -= bytes;
    this.#oldest = version;
  }

  #notify(): void {
    for (const listener of this.listeners) listener();
  }
}

/** A reader's position in the history. It holds no changes itself. */
export class ChangeCursor<Value> {
  readonly #history: ChangeHistory<Value>;
  readonly #position: CursorOptions & { after: number };

  constructor(history: ChangeHistory<Value>, options: CursorOptions) {
    this.#history = history;
    this.#position = { ...options };
  }

  /** All matching changes up to this version have been returned. */
  get version(): number {
    return this.#position.after;
  }

  /**
   * Returns the matching changes of the next command that has any, or undefined if the reader has caught up.
   * @throws GraftError `VERSION_TOO_OLD`.
   */
  next(): CursorBatch<Value> | undefined {
    for (;;) {
      const found = this.#history.find(this.#position);
      this.#position.after = found?.version ?? Math.max(this.#position.after, this.#history.version);
      if (found === undefined || found.changes.length > 0) return found;
    }
  }
}

/** The differences lead from the state before the gap. A reader that is inside it may have seen a key that they omit. */
function summaryOf<Value>(
  { after, version, differences }: Gap<Value>,
  matches: ((change: MapChange<Value>) => boolean) | undefined,
  position: number,
): CursorBatch<Value> {
  if (matches === undefined || position > after) throw tooOld(position, version);
  return { version, changes: differences.filter(matches).map(changeOf), isSummary: true };
}

function changeOf<Value>({ key, value, version, expired }: ChangeRecord<Value>): VersionedChange<Value> {
  return expired === undefined ? { key, value, version } : { key, value, version, expired };
}

function tooOld(version: number, oldest: number): GraftError {
  const text = `version ${version} is too old: this replica has the changes after version ${oldest}`;
  return new GraftError('VERSION_TOO_OLD', `${text}. ${LIST_AGAIN}`);
}

import { hardStateOf, type LogIndex } from '../../replica/core/replication/log.ts';
import type { Change, CopyState } from './records.ts';

/** Where the bytes of a change are. */
export interface RecordPlace {
  /** An offset into all segments, as if they were one file. Later records have higher addresses. Never stored on disk. */
  readonly address: number;
  readonly length: number;
  /** The CRC-32 of the bytes, so that they can be verified without the rest of their batch. */
  readonly checksum: number;
}

/** Consecutive entries of a group that are in one record. */
export interface PlacedEntries extends RecordPlace {
  readonly first: LogIndex;
  readonly last: LogIndex;
}

/** The state of a copy without records. Generation 0 means that the record with its state has not been read yet. */
export const BLANK: CopyState = {
  label: '',
  storageId: 0,
  generation: 0,
  hardState: { term: 0, votedFor: undefined },
  voters: undefined,
  firstIndex: 1,
  nextIndex: 1,
};

/** Returns the state of a copy after a change other than its removal. */
export function stateAfter(before: CopyState, { state = before, records, isMoved, dropUpTo = 0 }: Change): CopyState {
  if (isMoved) return state;
  let { hardState, voters, firstIndex, nextIndex } = state;
  for (const record of records) {
    if (record.kind === 'entry') nextIndex = record.index + 1;
    else if (record.kind === 'hardState') hardState = hardStateOf(record);
    else if (record.kind === 'truncate') [firstIndex, nextIndex] = [Math.min(firstIndex, record.from), record.from];
    else if (record.kind === 'restart') [firstIndex, nextIndex] = [record.next, record.next];
    else {
      const { version, seats, isInForce, roster } = record;
      voters = { version, seats, isInForce, ...(roster && { roster }) };
    }
  }
  const { label, storageId, generation } = state;
  return { label, storageId, generation, hardState, voters, firstIndex: Math.max(firstIndex, dropUpTo + 1), nextIndex };
}

/** The columns of a row in {@link Copy}'s table. */
const FIRST = 0;
const LAST = 1;
const ADDRESS = 2;
const LENGTH = 3;
const CHECKSUM = 4;
const COLUMNS = 5;

/**
 * The in-memory index of one group: its durable state, and where its entries are. While the log is being read, entries
 * and state may be missing, since cleaning has moved them behind later ones.
 */
export class Copy {
  state = BLANK;
  /** The address of the newest record with the whole state. */
  stateAddress = 0;
  /** The size of the records that hold its entries. */
  bytes = 0;
  /** A row for each {@link PlacedEntries}, in the order of the entries. Plain numbers take 40 bytes, and objects 100. */
  #table: number[] = [];

  apply(change: Change, place: RecordPlace): void {
    this.state = stateAfter(this.state, change);
    if (change.state !== undefined) this.stateAddress = place.address;
    if (change.isMoved) this.#move(change, place);
    else {
      for (const record of change.records) {
        if (record.kind === 'entry') this.#append(record.index, place);
        if (record.kind === 'truncate') this.#truncate(record.from);
        if (record.kind === 'restart') this.#truncate(0);
      }
    }
    if (change.dropUpTo !== undefined) this.#drop(change.dropUpTo);
  }

  /** Whether the state is known, and the table has exactly the entries that it lists. */
  get isComplete(): boolean {
    let next = this.state.firstIndex;
    for (let row = 0; row < this.#rows; row++) {
      if (this.#cell(row, FIRST) !== next) return false;
      next = this.#cell(row, LAST) + 1;
    }
    return this.state.generation !== 0 && next === this.state.nextIndex;
  }

  /**
   * Returns the places of the entry `from` and of those after it: at least one, and then up to `maxBytes` in all. They end
   * before the first one whose address is not below `boundary`.
   */
  placesFrom(from: LogIndex, maxBytes: number, boundary = Number.POSITIVE_INFINITY): readonly PlacedEntries[] {
    const found: PlacedEntries[] = [];
    if (from < this.state.firstIndex) return found;
    let bytes = 0;
    for (let row = this.#find(from); row < this.#rows && (bytes < maxBytes || found.length === 0); row++) {
      const [address, length] = [this.#cell(row, ADDRESS), this.#cell(row, LENGTH)];
      if (address >= boundary) break;
      const first = Math.max(from, this.#cell(row, FIRST));
      found.push({ first, last: this.#cell(row, LAST), address, length, checksum: this.#cell(row, CHECKSUM) });
      bytes += length;
    }
    return found;
  }

  /** The address of the oldest record that the copy needs. */
  get oldestAddress(): number {
    let oldest = this.stateAddress;
    for (let row = 0; row < this.#rows; row++) oldest = Math.min(oldest, this.#cell(row, ADDRESS));
    return oldest;
  }

  /** Returns the first entry from `from` on whose address is below `boundary`; undefined if there is none. */
  firstBelow(boundary: number, from: LogIndex): LogIndex | undefined {
    for (let row = this.#find(from); row < this.#rows; row++) {
      if (this.#cell(row, ADDRESS) < boundary) return Math.max(from, this.#cell(row, FIRST));
    }
    return undefined;
  }

  get #rows(): number {
    return this.#table.length / COLUMNS;
  }

  #cell(row: number, column: number): number {
    return this.#table[row * COLUMNS + column] ?? 0;
  }

  /** Returns the first row that ends with the entry `index` or later; the number of rows if there is none. */
  #find(index: LogIndex): number {
    let [low, high] = [0, this.#rows];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#cell(middle, LAST) < index) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #append(index: LogIndex, { address, length, checksum }: RecordPlace): void {
    const row = this.#rows - 1;
    if (row >= 0 && this.#cell(row, ADDRESS) === address) this.#table[row * COLUMNS + LAST] = index;
    else {
      this.#table.push(index, index, address, length, checksum);
      this.bytes += length;
    }
  }

  #truncate(from: LogIndex): void {
    let row = this.#find(from);
    if (row < this.#rows && this.#cell(row, FIRST) < from) this.#table[row++ * COLUMNS + LAST] = from - 1;
    this.#replace(row, this.#rows, []);
  }

  #drop(upTo: LogIndex): void {
    this.#replace(0, this.#find(upTo + 1), []);
    if (this.#rows > 0) this.#table[FIRST] = Math.max(this.#cell(0, FIRST), upTo + 1);
    // An array keeps its capacity when it shrinks.
    this.#table = this.#table.slice();
  }

  /** Cleaning moves whole rows, so none has to be split. */
  #move({ records }: Change, { address, length, checksum }: RecordPlace): void {
    const [first, last] = [records[0], records.at(-1)];
    if (first?.kind !== 'entry' || last?.kind !== 'entry') return;
    this.#replace(this.#find(first.index), this.#find(last.index + 1), [
      first.index,
      last.index,
      address,
      length,
      checksum,
    ]);
    this.bytes += length;
  }

  #replace(from: number, to: number, cells: readonly number[]): void {
    for (let row = from; row < to; row++) this.bytes -= this.#cell(row, LENGTH);
    this.#table.splice(from * COLUMNS, (to - from) * COLUMNS, ...cells);
  }
}

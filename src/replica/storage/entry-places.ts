import type { BatchPlace } from '../../storage/wal/batch-file.ts';
import type { SeatList } from '../core/membership/seats.ts';
import { type HardState, hardStateOf, type LogEntry, type LogIndex, type LogRecord } from '../core/replication/log.ts';

/** The location of a write on disk. */
export interface WritePlace extends BatchPlace {
  /** The path of the segment. */
  readonly segment: string;
  /** The length of the payload, in bytes. */
  readonly length: number;
}

/** Consecutive entries that belong to one write. */
export interface EntryRange {
  readonly first: LogIndex;
  /** Changes only while a write is being applied. */
  last: LogIndex;
  readonly place: WritePlace;
}

/**
 * The in-memory index of a log: its state, and where each entry is on disk. Entries are not cached, so memory grows
 * with the number of writes rather than their size.
 */
export class EntryPlaces {
  #hardState: HardState;
  #voters: SeatList | undefined;
  #nextIndex: LogIndex;
  /** In the order of the log, without gaps. */
  #ranges: EntryRange[] = [];
  #isBySegment = false;

  constructor({ hardState, voters, nextIndex }: Pick<EntryPlaces, 'hardState' | 'voters' | 'nextIndex'>) {
    this.#hardState = hardState;
    this.#voters = voters;
    this.#nextIndex = nextIndex;
  }

  get hardState(): HardState {
    return this.#hardState;
  }

  get voters(): SeatList | undefined {
    return this.#voters;
  }

  get firstIndex(): LogIndex {
    return this.#ranges[0]?.first ?? this.#nextIndex;
  }

  get nextIndex(): LogIndex {
    return this.#nextIndex;
  }

  /**
   * Keeps one range for each segment from here on, so only the `segment` of a place stays valid. That is enough for a shared
   * log, which reads through the indexes of its groups.
   */
  keepOnlySegments(): void {
    const merged: EntryRange[] = [];
    for (const range of this.#ranges) {
      const previous = merged.at(-1);
      if (previous?.place.segment === range.place.segment) previous.last = range.last;
      else merged.push(range);
    }
    this.#ranges = merged;
    this.#isBySegment = true;
  }

  /** Applies a write that {@link indexAfter} has accepted. */
  apply(records: readonly LogRecord[], place: WritePlace): void {
    for (const record of records) {
      if (record.kind === 'hardState') this.#hardState = hardStateOf(record);
      if (record.kind === 'voters') {
        const { version, seats, isInForce, roster } = record;
        this.#voters = { version, seats, isInForce, ...(roster && { roster }) };
      }
      if (record.kind === 'entry') this.#append(record.index, place);
      if (record.kind === 'truncate') this.#truncate(record.from);
      if (record.kind === 'restart') this.#ranges = [];
    }
    this.#nextIndex = indexAfter(records, this.#nextIndex) ?? this.#nextIndex;
  }

  /** Returns the places of the entry `from` and of those after it: at least one, and then up to `maxBytes` in all. */
  from(from: LogIndex, maxBytes: number): readonly EntryRange[] {
    const found: EntryRange[] = [];
    let bytes = 0;
    for (let at = this.#find(from); bytes < maxBytes || found.length === 0; at++) {
      const range = this.#ranges[at];
      if (range === undefined) break;
      found.push({ ...range, first: Math.max(range.first, from) });
      bytes += range.place.length;
    }
    return found;
  }

  /** Whether a segment has an entry after `index`. */
  hasEntryAfter(index: LogIndex, segment: string): boolean {
    return this.#ranges.some(({ place, last }) => place.segment === segment && last > index);
  }

  /** Forgets the entries in a segment. It must be the oldest one. */
  forget(segment: string): void {
    this.#ranges = this.#ranges.filter(({ place }) => place.segment !== segment);
  }

  #append(index: LogIndex, place: WritePlace): void {
    const last = this.#ranges.at(-1);
    if (last?.place === place || (this.#isBySegment && last?.place.segment === place.segment)) last.last = index;
    else this.#ranges.push({ first: index, last: index, place });
  }

  #truncate(from: LogIndex): void {
    while ((this.#ranges.at(-1)?.first ?? 0) >= from) this.#ranges.pop();
    const last = this.#ranges.at(-1);
    if (last !== undefined) this.#ranges[this.#ranges.length - 1] = { ...last, last: Math.min(last.last, from - 1) };
  }

  /** Returns the position of the range that has the entry `index`; the number of ranges if none has it. */
  #find(index: LogIndex): number {
    if (index < this.firstIndex) return this.#ranges.length;
    let [low, high] = [0, this.#ranges.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#ranges[middle]?.last ?? 0) < index) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

/**
 * Returns the next index after `records`, given that it was `next` before them. Undefined if an entry is out of order,
 * or if a truncation starts beyond the end of the log.
 */
export function indexAfter(records: readonly LogRecord[], next: LogIndex): LogIndex | undefined {
  let following = next;
  for (const record of records) {
    if (record.kind === 'entry' && record.index !== following) return undefined;
    if (record.kind === 'truncate' && record.from > following) return undefined;
    if (record.kind === 'entry') following += 1;
    if (record.kind === 'truncate') following = record.from;
    if (record.kind === 'restart') following = record.next;
  }
  return following;
}

/** Returns the entries of a write that are in `range`. An entry that the same write has replaced is not among them. */
export function entriesIn(
  records: readonly LogRecord[],
  { first, last }: Pick<EntryRange, 'first' | 'last'>,
): readonly LogEntry[] {
  const entries: LogEntry[] = [];
  for (const record of records) {
    if (record.kind !== 'entry' || record.index < first || record.index > last) continue;
    const { index, term, payload, voters } = record;
    entries[index - first] = voters === undefined ? { index, term, payload } : { index, term, payload, voters };
  }
  return entries;
}

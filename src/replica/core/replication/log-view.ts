import type { Term } from '../../../base/messages.ts';
import { diagnose } from '../../../base/remedies.ts';
import type { StorageId } from '../../../election/core/seats.ts';
import type { ConfigurationEntry } from '../membership/configuration.ts';
import type { SeatList } from '../membership/seats.ts';
import type { HardState, LogEntry, LogIndex, LogPosition } from './log.ts';

/** Consecutive entries of one term. */
interface TermRun {
  readonly term: Term;
  readonly first: LogIndex;
}

/** The approximate memory overhead of an entry. */
const ENTRY_BYTES = 100;

export interface LogViewOptions {
  /** The last entry that was compacted; `0` and `0` if there is none. */
  readonly base: LogPosition;
  /** The entries after it, in order. Of each term, the first one is enough, and of the last term also the last one. */
  readonly positions: readonly LogPosition[];
}

/**
 * The terms of all entries, and a cache of the newest entries. Older ones are only on disk.
 *
 * Terms rarely change, so the terms of a million entries take a few numbers.
 */
export class LogView {
  #base: LogPosition;
  /** Never empty: the first run contains the base. */
  #runs: TermRun[];
  #last: LogPosition;
  /** The newest entries, without gaps. The last of them is the last entry of the log. */
  #recent: LogEntry[] = [];
  #recentBytes = 0;

  constructor({ base, positions }: LogViewOptions) {
    this.#base = base;
    this.#last = base;
    this.#runs = [runFrom(base)];
    for (const position of positions) this.#extend(position);
  }

  /** The last entry that was compacted. Its term is still known, unlike those of earlier entries. */
  get base(): LogPosition {
    return this.#base;
  }

  /** The last entry (docs/internals/replication.md, rule 19, position). It may not be durable yet. */
  get last(): LogPosition {
    return this.#last;
  }

  /** Undefined for an entry that is beyond the end of the log, or before its base. */
  termOf(index: LogIndex): Term | undefined {
    if (index < this.#base.index || index > this.#last.index) return undefined;
    return index === this.#last.index ? this.#last.term : this.#runs[this.#runAt(index)]?.term;
  }

  /** The index of the first entry with the same term as the entry `index`. */
  startOfTerm(index: LogIndex): LogIndex {
    return this.#runs[this.#runAt(index)]?.first ?? this.#base.index;
  }

  append(entries: readonly LogEntry[]): void {
    for (const entry of entries) {
      this.#extend(entry);
      this.#recent.push(entry);
      this.#recentBytes += sizeOf(entry);
    }
  }

  /** Removes the entry `from`, and all after it. */
  truncate(from: LogIndex): void {
    while ((this.#runs.at(-1)?.first ?? 0) >= from) this.#runs.pop();
    this.#last = { term: this.#runs.at(-1)?.term ?? 0, index: from - 1 };
    for (let last = this.#recent.at(-1); last !== undefined && last.index >= from; last = this.#recent.at(-1)) {
      this.#recentBytes -= sizeOf(last);
      this.#recent.pop();
    }
  }

  /** Removes the entries up to `upTo`, which a snapshot covers. */
  compact(upTo: LogIndex): void {
    const term = this.termOf(upTo);
    if (term === undefined || upTo <= this.#base.index) return;
    this.#base = { term, index: upTo };
    this.#runs = this.#runs.slice(this.#runAt(upTo));
    const oldest = this.#recent[0]?.index;
    if (oldest !== undefined && oldest <= upTo) this.#evict(upTo - oldest + 1);
  }

  /** Removes all entries. The next one follows `base`, the last entry of a snapshot from the leader. */
  restart(base: LogPosition): void {
    this.#base = base;
    this.#last = base;
    this.#runs = [runFrom(base)];
    this.#recent = [];
    this.#recentBytes = 0;
  }

  /**
   * Returns cached entries starting at `from`: at least one, and otherwise up to `maxBytes` of payload. Undefined if the
   * entry `from` is not cached.
   */
  recent(from: LogIndex, maxBytes: number): readonly LogEntry[] | undefined {
    const oldest = this.#recent[0]?.index;
    if (oldest === undefined || from < oldest || from > this.#last.index) return undefined;
    return sliceByBytes(this.#recent, from - oldest, maxBytes);
  }

  /**
   * Evicts the oldest cached entries until the rest fit into `maxBytes`. Those after `upTo` stay: they may not be durable.
   */
  evict(upTo: LogIndex, maxBytes: number): void {
    // Evicting down to half the limit avoids shifting the array for every further entry.
    if (this.#recentBytes <= maxBytes) return;
    let count = 0;
    let left = this.#recentBytes;
    for (const entry of this.#recent) {
      if (entry.index > upTo || left <= maxBytes / 2) break;
      left -= sizeOf(entry);
      count += 1;
    }
    this.#evict(count);
  }

  #evict(count: number): void {
    for (const entry of this.#recent.splice(0, count)) this.#recentBytes -= sizeOf(entry);
    // An array can keep its capacity when it shrinks.
    if (this.#recent.length === 0) this.#recent = [];
  }

  #extend({ term, index }: LogPosition): void {
    if (this.#runs.at(-1)?.term !== term) this.#runs.push({ term, first: index });
    this.#last = { term, index };
  }

  /** The position in `#runs` of the run with the entry `index`; -1 if there is none. */
  #runAt(index: LogIndex): number {
    // Nearly all lookups are for the newest terms.
    return this.#runs.findLastIndex(({ first }) => first <= index);
  }
}

function runFrom({ term, index }: LogPosition): TermRun {
  return { term, first: index };
}

function sizeOf({ payload }: LogEntry): number {
  return payload.length + ENTRY_BYTES;
}

/** A log as it was read from disk. */
export interface FoundLog {
  /** The last entry of the newest snapshot. */
  readonly snapshot: LogPosition | undefined;
  /** The positions of the entries, as for {@link LogViewOptions}. */
  readonly positions: readonly LogPosition[];
  /** The index that the next entry would get. */
  readonly nextIndex: LogIndex;
}

/** A log that continues from its snapshot. */
export interface OpenedLog extends LogViewOptions {
  /** Whether the entries on disk have to be removed, because they do not connect to the snapshot. */
  readonly isRestarted: boolean;
}

/** Everything that the consensus core needs from a log that has just been opened. */
export interface RecoveredLog {
  readonly storageId: StorageId;
  readonly hardState: HardState;
  readonly log: OpenedLog;
  /** The last entry of the newest snapshot, which covers only committed entries; 0 if there is none. */
  readonly snapshotIndex: LogIndex;
  /** The configuration that is stored beside the entries. */
  readonly voters: SeatList | undefined;
  readonly snapshotVoters: SeatList | undefined;
  readonly votersInLog: readonly ConfigurationEntry[];
}

/**
 * Joins the newest snapshot and the entries on disk (docs/internals/replication.md, rule 28, snapshots). A crash may have
 * come between saving a snapshot from the leader and removing the entries that it replaces. The snapshot wins then.
 * @throws GraftError `LOG_CORRUPT` when entries between the two are missing.
 */
export function openLog({ snapshot, positions, nextIndex }: FoundLog): OpenedLog {
  const [first] = positions;
  const firstIndex = first?.index ?? nextIndex;
  const none: LogPosition = { term: 0, index: 0 };
  const base = snapshot ?? none;
  if (firstIndex > base.index + 1) {
    const text = `the entries from ${base.index + 1} to ${firstIndex - 1} are missing, between the snapshot and the log`;
    throw diagnose('LOG_CORRUPT', { text, remedy: 'replaceData' });
  }
  const isWhole = firstIndex === 1 || first === undefined;
  // The term of the entry before the oldest one is unknown, so the oldest one becomes the base.
  const found: LogViewOptions = isWhole ? { base: none, positions } : { base: first, positions: positions.slice(1) };
  if (snapshot === undefined) return { ...found, isRestarted: false };
  if (firstIndex === snapshot.index + 1) return { base: snapshot, positions, isRestarted: false };
  if (first !== undefined && new LogView(found).termOf(snapshot.index) === snapshot.term) {
    return { ...found, isRestarted: false };
  }
  return { base: snapshot, positions: [], isRestarted: true };
}

/** Returns the entry at `start`, and as many of the following ones as fit into `maxBytes` of payload with it. */
export function sliceByBytes(entries: readonly LogEntry[], start: number, maxBytes: number): readonly LogEntry[] {
  let end = start;
  let bytes = 0;
  do {
    bytes += entries[end]?.payload.length ?? 0;
    end += 1;
  } while (end < entries.length && bytes + (entries[end]?.payload.length ?? 0) <= maxBytes);
  return entries.slice(start, end);
}

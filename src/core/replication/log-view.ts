import { GraftError } from '../../base/errors.js';
import type { Term } from '../../base/messages.js';
import type { LogEntry, LogIndex, LogPosition } from './log.js';

/** Entries of one term that follow each other. */
interface TermRun {
  readonly term: Term;
  readonly first: LogIndex;
}

/** The memory that an entry takes beside its payload, roughly. */
const ENTRY_BYTES = 100;

/** The content of a log when a node starts. */
export interface LogViewStart {
  /** The last entry that was removed, since a snapshot has it; `0` and `0` if there is none. */
  readonly base: LogPosition;
  /** The entries after it, in order. Of each term, the first one is enough, and of the last term also the last one. */
  readonly positions: Iterable<LogPosition>;
}

/**
 * Knows the terms of all entries, and keeps the newest entries in memory. Older ones are on the disk alone.
 *
 * Terms rarely change, so the terms of a million entries take a few numbers.
 */
export class LogView {
  #base: LogPosition;
  /** The first run has the base, so there is always one. */
  #runs: TermRun[];
  #last: LogPosition;
  /** The newest entries, without gaps. The last of them is the last entry of the log. */
  #recent: LogEntry[] = [];
  #recentBytes = 0;

  constructor({ base, positions }: LogViewStart) {
    this.#base = base;
    this.#last = base;
    this.#runs = [runFrom(base)];
    for (const position of positions) this.#extend(position);
  }

  /** The last entry that was removed. Its term is still known, and that of no entry before it. */
  get base(): LogPosition {
    return this.#base;
  }

  /** The last entry (docs/internals/replication.md, rule 19, position). It may not be on the disk yet. */
  get last(): LogPosition {
    return this.#last;
  }

  /** Returns the term of an entry; undefined where the log has none, or only a snapshot has it. */
  termOf(index: LogIndex): Term | undefined {
    if (index < this.#base.index || index > this.#last.index) return undefined;
    return this.#runs[this.#runAt(index)]?.term;
  }

  /** Returns the index of the first entry that has the same term as the entry `index`, and all entries between. */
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

  /** Removes the entries up to `upTo`, which must be there. A snapshot has them. */
  compact(upTo: LogIndex): void {
    const term = this.termOf(upTo);
    if (term === undefined || upTo <= this.#base.index) return;
    this.#base = { term, index: upTo };
    this.#runs = this.#runs.slice(this.#runAt(upTo));
    const oldest = this.#recent[0]?.index;
    if (oldest !== undefined && oldest <= upTo) this.#forget(upTo - oldest + 1);
  }

  /** Removes all entries. The next one follows after `base`, which is the last one of a snapshot from the leader. */
  restart(base: LogPosition): void {
    this.#base = base;
    this.#last = base;
    this.#runs = [runFrom(base)];
    this.#recent = [];
    this.#recentBytes = 0;
  }

  /**
   * Returns the entry `from` and some of those after it: at least one, and otherwise no more than `maxBytes` of payload.
   * Returns undefined if memory does not have the entry `from`.
   */
  recent(from: LogIndex, maxBytes: number): readonly LogEntry[] | undefined {
    const oldest = this.#recent[0]?.index;
    if (oldest === undefined || from < oldest || from > this.#last.index) return undefined;
    const start = from - oldest;
    let end = start;
    let bytes = 0;
    do {
      bytes += this.#recent[end]?.payload.length ?? 0;
      end += 1;
    } while (end < this.#recent.length && bytes + (this.#recent[end]?.payload.length ?? 0) <= maxBytes);
    return this.#recent.slice(start, end);
  }

  /**
   * Forgets the oldest entries in memory until they take `maxBytes` at most. Entries after `upTo` stay: the disk may not
   * have them yet.
   */
  forget(upTo: LogIndex, maxBytes: number): void {
    // Half of the room is made at once. Otherwise each further entry would move all others.
    if (this.#recentBytes <= maxBytes) return;
    let count = 0;
    let left = this.#recentBytes;
    for (const entry of this.#recent) {
      if (entry.index > upTo || left <= maxBytes / 2) break;
      left -= sizeOf(entry);
      count += 1;
    }
    this.#forget(count);
  }

  #forget(count: number): void {
    for (const entry of this.#recent.splice(0, count)) this.#recentBytes -= sizeOf(entry);
  }

  #extend({ term, index }: LogPosition): void {
    if (this.#runs.at(-1)?.term !== term) this.#runs.push({ term, first: index });
    this.#last = { term, index };
  }

  /** Returns the place of the run that has the entry `index`; -1 if none has it. */
  #runAt(index: LogIndex): number {
    // Nearly all questions are about the newest terms.
    return this.#runs.findLastIndex(({ first }) => first <= index);
  }
}

function runFrom({ term, index }: LogPosition): TermRun {
  return { term, first: index };
}

function sizeOf({ payload }: LogEntry): number {
  return payload.length + ENTRY_BYTES;
}

/** A log, as it was found on the disk. */
export interface FoundLog {
  /** The last entry of the newest snapshot. */
  readonly snapshot: LogPosition | undefined;
  /** The positions of the entries, as for {@link LogViewStart}. */
  readonly positions: readonly LogPosition[];
  /** The index that the next entry would get. */
  readonly nextIndex: LogIndex;
}

/** A log that goes on from its snapshot. */
export interface OpenedLog extends LogViewStart {
  /** True if the entries on the disk have to be removed: they do not belong to the snapshot. */
  readonly isRestarted: boolean;
}

/**
 * Joins the newest snapshot and the entries that were found (docs/internals/replication.md, rule 28, snapshots). A crash may have
 * come between a snapshot from the leader and the removal of entries that it has replaced. Then the snapshot counts.
 * @throws GraftError `LOG_CORRUPT` when entries between the two are missing.
 */
export function openLog({ snapshot, positions, nextIndex }: FoundLog): OpenedLog {
  const [first] = positions;
  const firstIndex = first?.index ?? nextIndex;
  const none: LogPosition = { term: 0, index: 0 };
  const base = snapshot ?? none;
  if (firstIndex > base.index + 1) {
    const text = `the entries from ${base.index + 1} to ${firstIndex - 1} are missing, between the snapshot and the log`;
    const advice = 'move the directory away, and start the node with an empty one';
    throw new GraftError('LOG_CORRUPT', `${text}: ${advice}`);
  }
  const isWhole = firstIndex === 1 || first === undefined;
  // The entry before the oldest one has no known term. So the oldest one serves as the end of what was removed.
  const found: LogViewStart = isWhole ? { base: none, positions } : { base: first, positions: positions.slice(1) };
  if (snapshot === undefined) return { ...found, isRestarted: false };
  if (firstIndex === snapshot.index + 1) return { base: snapshot, positions, isRestarted: false };
  if (first !== undefined && new LogView(found).termOf(snapshot.index) === snapshot.term) {
    return { ...found, isRestarted: false };
  }
  return { base: snapshot, positions: [], isRestarted: true };
}

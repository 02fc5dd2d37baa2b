import type { Term } from '../../../base/messages.ts';
import type { NodeId } from '../../../base/names.ts';
import type { SeatList } from '../membership/seats.ts';

/** The position of an entry in the log: a safe integer from 1. */
export type LogIndex = number;

/** An entry of the replicated log. */
export interface LogEntry {
  readonly index: LogIndex;
  /** The term of the leader that appended it (docs/internals/replication.md, rule 16, one owner). */
  readonly term: Term;
  readonly payload: Uint8Array;
  /** The configuration from this entry on. Such an entry has no payload. */
  readonly voters?: SeatList | undefined;
}

/** Term and vote, which a voter never forgets (docs/internals/election.md, rule 1, term and vote). */
export interface HardState {
  readonly term: Term;
  /** The one vote of `term`. */
  readonly votedFor: NodeId | undefined;
  /**
   * The duration of the longest lease grant that may be outstanding. The next start waits for it, even with shorter
   * timings (rule 7, stickiness). In a record that is passed to your own storage it is not enumerable: read it by name.
   */
  readonly grantMs?: number | undefined;
}

/** Copies the hard state out of a larger object, such as a record. */
export function hardStateOf({ term, votedFor, grantMs }: HardState): HardState {
  return grantMs === undefined ? { term, votedFor } : { term, votedFor, grantMs };
}

/**
 * A change of the log:
 *
 * - `hardState` replaces the whole hard state.
 * - `voters` replaces the stored configuration, which is either committed or proposed at the first start.
 * - `entry` appends an entry. Its index follows that of the last one.
 * - `truncate` removes the entry `from` and all after it. Another leader's entries take their place.
 * - `restart` removes all entries, and lets the next one have the index `next`. A snapshot from the leader has replaced
 *   them.
 */
export type LogRecord =
  | ({ readonly kind: 'hardState' } & HardState)
  | ({ readonly kind: 'voters' } & SeatList)
  | ({ readonly kind: 'entry' } & LogEntry)
  | { readonly kind: 'truncate'; readonly from: LogIndex }
  | { readonly kind: 'restart'; readonly next: LogIndex };

/**
 * A record as a user's storage receives it. One that passes whole records to a database would fail on a field for which it
 * has no column, and a failed log write cannot be retried. So only a storage that reads `grantMs` by name sees it.
 */
export function withHiddenGrant(record: LogRecord): LogRecord {
  if (record.kind !== 'hardState') return record;
  return Object.defineProperty({ ...record }, 'grantMs', { enumerable: false });
}

/** The whole state after an entry. It replaces the entries up to that one. */
export interface LogSnapshot {
  /** The term of the last entry that it covers. */
  readonly term: Term;
  /** The index of that entry. */
  readonly index: LogIndex;
  readonly state: Uint8Array;
}

/** The term and index of an entry; both are 0 before the first one. The position of a log is that of its last entry. */
export interface LogPosition {
  readonly term: Term;
  readonly index: LogIndex;
}

/**
 * Whether a log that ends at `one` is at least as up to date as one that ends at `other` (rule 19, position; diss. 3.6.1).
 * The index counts only within one term: a longer log with an older last term may lack committed entries.
 */
export function isAtLeast(one: LogPosition, other: LogPosition): boolean {
  return one.term > other.term || (one.term === other.term && one.index >= other.index);
}

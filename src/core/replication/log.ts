import type { Term } from '../../base/messages.js';
import type { NodeId } from '../../base/names.js';
import type { SeatList, StorageId } from '../membership/seats.js';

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
}

/**
 * A change of the log:
 *
 * - `hardState` replaces term and vote.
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

/** The whole state after an entry. It replaces the entries up to that one. */
export interface LogSnapshot {
  /** The term of the last entry that it covers. */
  readonly term: Term;
  /** The index of that entry. */
  readonly index: LogIndex;
  readonly state: Uint8Array;
}

/** The last entry of a log: its term, and its index. `0` and `0` for an empty log. */
export interface LogPosition {
  readonly term: Term;
  readonly index: LogIndex;
}

/** The part of a request for votes by which a voter decides about the candidate. */
export interface Candidate {
  readonly position: LogPosition;
  /** The directories that the candidate takes for those of the voters (rule 22, lost disk). */
  readonly storageIds: readonly StorageId[];
}

const NUMBER_BYTES = 8;

/**
 * Tells whether a log that ends at `one` has everything that a committed log has, as far as a log that ends at `other`
 * can tell (docs/internals/replication.md, rule 19, position; diss. 3.6.1). The term decides. The index counts only within one
 * term: a longer log with an older last term may lack committed entries.
 */
export function isAtLeast(one: LogPosition, other: LogPosition): boolean {
  return one.term > other.term || (one.term === other.term && one.index >= other.index);
}

/** Encodes a candidate, for its request for votes. */
export function encodeCandidate({ position, storageIds }: Candidate): Uint8Array {
  const numbers = [position.term, position.index, ...storageIds];
  const bytes = new Uint8Array(numbers.length * NUMBER_BYTES);
  // Writes byte by byte, the highest first. A DataView would move the bytes out of the heap, which costs more than the rest.
  for (const [at, number] of numbers.entries()) {
    let place = (at + 1) * NUMBER_BYTES;
    for (let left = number; left > 0; left = Math.floor(left / 256)) bytes[--place] = left % 256;
  }
  return bytes;
}

/** Decodes the result of {@link encodeCandidate}. Returns undefined for anything else. */
export function decodeCandidate(bytes: Uint8Array): Candidate | undefined {
  if (bytes.length % NUMBER_BYTES !== 0) return undefined;
  const numbers: number[] = [];
  for (let from = 0; from < bytes.length; from += NUMBER_BYTES) {
    let number = 0;
    for (let at = from; at < from + NUMBER_BYTES; at++) number = number * 256 + (bytes[at] ?? 0);
    numbers.push(number);
  }
  const [term, index, ...storageIds] = numbers;
  if (term === undefined || index === undefined || !numbers.every(Number.isSafeInteger)) return undefined;
  return { position: { term, index }, storageIds };
}

import type { StorageId } from '../../../election/core/seats.ts';
import type { Configuration } from '../membership/configuration.ts';
import { isAtLeast, type LogPosition } from '../replication/log.ts';

/** What a vote request says about the candidate's log. It travels as the request's opaque `position`. */
export interface Candidate {
  readonly position: LogPosition;
  /** The storage ids in the candidate's configuration (docs/internals/replication.md, rule 22, lost disk). */
  readonly storageIds: readonly StorageId[];
  /** Present if that configuration has format 2. Encoded as a last storage id of 0, which no directory has. */
  readonly hasRoles?: true;
}

/** The log of one replica, as far as votes depend on it. */
export interface OwnLog {
  readonly position: LogPosition;
  readonly configuration: Configuration;
}

export function candidateOf({ position, configuration }: OwnLog): Candidate {
  return { position, storageIds: configuration.storageIds, ...(configuration.hasRoles && { hasRoles: true }) };
}

/**
 * Whether the candidate's configuration has this directory as a voter. Its own may be older, and does not matter (rule 36,
 * everybody answers), except to a candidate of format 1 (rule 22, lost disk).
 */
export function isVoterOf({ storageIds, hasRoles }: Candidate, { configuration }: OwnLog): boolean {
  return (hasRoles === true || configuration.isSeated) && configuration.isListedBy(storageIds);
}

/** Whether this replica may grant its vote. The candidate's log must be at least as up to date (rule 19, position). */
export function mayVoteFor(candidate: Candidate, own: OwnLog): boolean {
  return isVoterOf(candidate, own) && isAtLeast(candidate.position, own.position);
}

const NUMBER_BYTES = 8;

export function encodeCandidate({ position, storageIds, hasRoles }: Candidate): Uint8Array {
  const numbers = [position.term, position.index, ...storageIds, ...(hasRoles ? [0] : [])];
  const bytes = new Uint8Array(numbers.length * NUMBER_BYTES);
  // Big-endian, byte by byte. A DataView would move the bytes off the heap, which costs more than the rest.
  for (const [at, number] of numbers.entries()) {
    let place = (at + 1) * NUMBER_BYTES;
    for (let left = number; left > 0; left = Math.floor(left / 256)) bytes[--place] = left % 256;
  }
  return bytes;
}

/** Returns undefined for anything that {@link encodeCandidate} cannot have produced. */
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
  const position = { term, index };
  return storageIds.at(-1) === 0
    ? { position, storageIds: storageIds.slice(0, -1), hasRoles: true }
    : { position, storageIds };
}

import type { SeatList } from '../../core/membership/seats.js';
import type { LogEntry } from '../../core/replication/log.js';
import { readId, readInteger, refuse } from '../fields.js';
import type * as wire from './replica.pb.js';

/** The newest version of an entry that this release can read. Version 0 had one command in each entry. */
const ENTRY_VERSION = 1;

export function toWireVoters({ version, seats, isInForce }: SeatList): wire.SeatList {
  return {
    Version: version,
    Seats: seats.map(({ voter, storageId }) => ({ Voter: voter, StorageId: storageId })),
    InForce: isInForce,
  };
}

/** @throws GraftError `MALFORMED_MESSAGE`. */
export function fromWireVoters(kind: string, { Version, Seats, InForce }: wire.SeatList): SeatList {
  return {
    version: readInteger(kind, 'Voters.Version', Version),
    seats: Seats.map(({ Voter, StorageId }) => ({
      voter: readId(kind, 'Voter', Voter),
      storageId: readInteger(kind, 'StorageId', StorageId),
    })),
    isInForce: InForce,
  };
}

/** The bytes that the numbers of an entry or a command take beside its data, in nearly all cases. */
export const FIELDS_BYTES = 32;

/** Estimates the bytes that these entries take in a write or in a message. */
export function roomFor(entries: readonly LogEntry[]): number {
  return entries.reduce((sum, { payload }) => sum + payload.length + FIELDS_BYTES, 2 * FIELDS_BYTES);
}

/** Converts an entry for the disk, or for a message. Messages leave the index out. */
export function toWireEntry({ index, term, payload, voters }: LogEntry): wire.Entry {
  return { Index: index, Term: term, Payload: payload, Voters: voters && toWireVoters(voters), Version: ENTRY_VERSION };
}

/**
 * Reads the entry at this position. The payload shares its memory with the bytes that were read.
 * @throws GraftError `MALFORMED_MESSAGE`, also for an entry of a newer version. Nobody may skip one (rule 31, versions).
 */
export function fromWireEntry(
  kind: string,
  { Payload, Voters, Version }: wire.AppendedEntry,
  { index, term }: Pick<LogEntry, 'index' | 'term'>,
): LogEntry {
  if (Version > ENTRY_VERSION) {
    refuse(kind, 'the version of an entry', Version, `${ENTRY_VERSION}, the newest that this release knows`);
  }
  const payload = Payload ?? new Uint8Array();
  return Voters === undefined
    ? { index, term, payload }
    : { index, term, payload, voters: fromWireVoters(kind, Voters) };
}

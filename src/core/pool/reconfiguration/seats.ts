import type { NodeId } from '../../../base/names.js';
import type { JournalId } from '../ids.js';
import type { Introduction, Seat, VoterList } from '../messages.js';
import type { VoterDurableState } from '../voter/journal.js';

/** Returns the journal that has the seat of this voter; `undefined` if there is no such seat. */
export function journalOf({ seats }: VoterList, voter: NodeId): JournalId | undefined {
  return seats.find((seat) => seat.voter === voter)?.journal;
}

export function isSameList(a: VoterList | undefined, b: VoterList): boolean {
  if (a?.number !== b.number || a.seats.length !== b.seats.length) return false;
  return a.seats.every(({ voter, journal }, index) => {
    const seat = b.seats[index];
    return seat?.voter === voter && seat.journal === journal;
  });
}

/** Makes the message with which a voter says which list it knows. */
export function introductionOf(voter: NodeId, { journal, list, hasBegun }: VoterDurableState): Introduction {
  return { kind: 'introduction', voter, journal: journal.id, createdMs: journal.createdMs, list, hasBegun };
}

/** Sorts seats by the names of their voters, as in every list. */
export function sortSeats(seats: readonly Seat[]): readonly Seat[] {
  return [...seats].sort((a, b) => (a.voter < b.voter ? -1 : 1));
}

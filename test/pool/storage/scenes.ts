import { parseElectionName, parsePoolName } from '../../../src/pool/core/ids.ts';
import type { JournalRecord, VoterDurableState } from '../../../src/pool/core/voter/journal.ts';

export const header = { id: 281_474_976_710_655, createdMs: 1_797_552_000_000 };

const pool = parsePoolName('orders');

/** Makes the record of a vote in `term`. */
export function vote(term: number, election = 'nightly'): JournalRecord {
  return { kind: 'vote', pool, election: parseElectionName(election), term, session: 1_000 + term };
}

/** Returns everything that a voter remembers, for a comparison. */
export function remembered(durable: VoterDurableState): readonly JournalRecord[] {
  return [...durable.records()];
}

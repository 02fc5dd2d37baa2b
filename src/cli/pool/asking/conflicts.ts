import type { Report } from '../../../pool/wire/control.js';
import type { NodeId } from '../../../protocol/names.js';

/** Returns the voters of other sets that any of these reports names (rule P13, voter sets). */
export function foreignVotersOf(reports: readonly Report[]): readonly NodeId[] {
  return [...new Set(reports.flatMap(({ foreignVoters = [] }) => foreignVoters))].sort();
}

/** Describes foreign voters and clones, with the remedy. */
export function conflictsOf(reports: readonly Report[]): readonly string[] {
  const foreign = foreignVotersOf(reports);
  const clones = reports
    .filter(({ isDuplicate }) => isDuplicate)
    .map(
      ({ voter }) => `DUPLICATE_ID: two processes run with the directory of ${voter}, and neither votes: stop the copy`,
    );
  if (foreign.length === 0) return clones;
  return [
    `FOREIGN_VOTER: another voter set uses this NATS account (${foreign.join(', ')}): stop the one that does not belong here`,
    ...clones,
  ];
}

import type { GraftError } from '../base/errors.js';
import { diagnose } from '../base/remedies.js';
import { rosterOf } from '../core/membership/roster.js';
import type { Quarantine, SeatList } from '../core/membership/seats.js';

// A replica that has closed with REPLICA_DIVERGED or ENTRIES_LOST stores that verdict (docs/internals/replication.md, rule 47,
// checksums). It is part of the stored configuration, so it works on any storage of format 2, survives compaction, and ends
// with a refill or a recovery. `ReplicaLog` adds and removes it, and the core never sees it.

/** Also sets `isReplaced`, so that a release or a storage that drops the verdict still refuses the start. */
export function withQuarantine(list: SeatList, quarantine: Quarantine): SeatList {
  const stored = { ...quarantine, wasFormat1: list.roster === undefined };
  return { ...list, roster: { ...rosterOf(list), isReplaced: true, quarantine: stored } };
}

export function withoutQuarantine(list: SeatList | undefined): SeatList | undefined {
  if (list?.roster?.quarantine === undefined) return list;
  const { version, seats, isInForce } = list;
  const { quarantine, isReplaced: _, ...roster } = list.roster;
  return { version, seats, isInForce, ...(!quarantine.wasFormat1 && { roster }) };
}

/** The error with which the start fails. */
export function quarantineError(id: string, { index, majority }: Quarantine): GraftError {
  const found =
    majority === undefined
      ? `its log and the leader's disagreed about the acknowledged entry ${index}`
      : `it differed from a majority at entry ${index}, and replaying its log does not reproduce their checksum`;
  const text = `replica ${id} does not start: ${found}. Nothing was deleted`;
  const note = 'if this replica is the one that is right, see docs/operations/recovery.md#a-replica-differs';
  return diagnose(codeOf(majority), { text, remedy: 'replaceData', note });
}

/** The warning of a recovery that lifts the verdict. */
export function quarantineWarning(name: string, { index, majority }: Quarantine): GraftError {
  const text =
    `${name} disagreed with its cluster at entry ${index}, and the new cluster takes over its state. Keep the ` +
    'directories of the other replicas until you have checked that state';
  return diagnose(codeOf(majority), { text });
}

function codeOf(majority: Quarantine['majority']): GraftError['code'] {
  return majority === undefined ? 'ENTRIES_LOST' : 'REPLICA_DIVERGED';
}

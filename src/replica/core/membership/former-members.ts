// The directories that have left a configuration (docs/internals/replication.md, rule 38, a lost disk). Without this record,
// a replaced machine that boots again looks like a new directory, and would displace its replacement while that restarts.

import type { ReplicaSeat } from '../../../election/core/seats.ts';
import { findMember, RESERVED } from './roster.ts';
import type { FormerMember, Roster, SeatList } from './seats.ts';

/** The oldest ones are forgotten. */
export const MAX_FORMER_MEMBERS = 64;

/**
 * Records in `next` the directories that only `previous` lists. A removed directory may rejoin until another one has had
 * its id. From then on it is replaced, whatever happens to that one.
 */
export function withFormerMembers(next: Roster, previous: Roster): Roster {
  const listed = previous.members.map(({ id, storageId }) => ({ id, storageId, isReplaced: false }));
  const former = [...(previous.former ?? []), ...listed].flatMap((each): FormerMember[] => {
    const current = findMember(next, each.id)?.storageId ?? RESERVED;
    if (each.storageId === RESERVED || each.storageId === current) return [];
    return [{ ...each, isReplaced: each.isReplaced || current !== RESERVED }];
  });
  const { former: _outdated, ...roster } = next;
  return former.length === 0 ? roster : { ...roster, former: former.slice(-MAX_FORMER_MEMBERS) };
}

/** Whether another directory has taken the place of this one. If `list` is committed, that is final. */
export function isReplacedIn(list: SeatList | undefined, { voter, storageId }: ReplicaSeat): boolean {
  const former = list?.roster?.former;
  return former?.some((each) => each.isReplaced && each.id === voter && each.storageId === storageId) === true;
}

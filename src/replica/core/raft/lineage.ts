import { quorumSize } from '../../../base/quorum.ts';
import type { RosterMember } from '../../../election/core/seats.ts';
import { findMember, knowsAny, MAX_MEMBERS, rosterOf } from '../membership/roster.ts';
import type { Lineage, Roster, SeatList } from '../membership/seats.ts';

// How two clusters of one name are related, and which of them has precedence (docs/internals/replication.md, rule 43,
// recovery). Both clusters evaluate these functions on the same two configurations.

/** The lineage of a cluster that is recovered from `former`. */
export function lineageAfter(former: SeatList): Lineage {
  const roster = rosterOf(former);
  const { clusterId, members, lineage } = roster;
  const originId = lineage?.originId ?? clusterId;
  if (lineage === undefined || countVoters(members) > 1) return { originId, formerId: clusterId, members };
  // A recovery that is repeated before its cluster has grown must not forget the cluster that may still be running.
  const earlier = lineage.members.filter(({ id }) => !knowsAny(roster, [id]));
  const current = members.map((member) => {
    const address = member.address ?? lineage.members.find(({ id }) => id === member.id)?.address;
    return { ...member, address };
  });
  return { originId, formerId: lineage.formerId, members: [...current, ...earlier].slice(0, MAX_MEMBERS) };
}

/** A total order of recoveries. Clusters that were founded normally come before all of them, and have no order. */
export function isLaterRecovery(one: Roster, other: Roster): boolean {
  if (one.recoveredAtMs !== other.recoveredAtMs) return one.recoveredAtMs > other.recoveredAtMs;
  return one.recoveredAtMs > 0 && one.clusterId > other.clusterId;
}

/** Whether `one` is a later recovery, and `other` is not known to have been founded independently of its data. */
export function succeeds(one: Roster, other: Roster): boolean {
  if (!isLaterRecovery(one, other)) return false;
  const { lineage } = one;
  if (lineage === undefined || other.recoveredAtMs > 0) return true;
  if (lineage.originId !== other.clusterId) return false;
  // All clusters that began in format 1 have the id 0.
  return other.clusterId !== 0 || lineage.members.some(({ id }) => findMember(other, id) !== undefined);
}

/**
 * Whether a cluster has enough voters to show that an operator means it to replace the other one: as many as a quorum of
 * that, and at least two. The repair of a minority cannot get there.
 */
export function isEstablished(one: Roster, other: Roster): boolean {
  return countVoters(one.members) >= Math.max(2, quorumSize(countVoters(other.members)));
}

/** Whether a successor ends a cluster that may be working. The order of two wall clocks is not enough for that. */
export function overrules(successor: Roster, other: Roster): boolean {
  const isDescendant = other.recoveredAtMs === 0 || successor.lineage?.formerId === other.clusterId;
  return isEstablished(successor, other) && (isDescendant || !isEstablished(other, successor));
}

/** The members of the old cluster that a recovered one still expects. None once it has as many members again. */
export function awaitedMembers(roster: Roster | undefined): readonly RosterMember[] {
  if (roster?.lineage === undefined) return [];
  if (roster.members.length >= Math.max(2, roster.lineage.members.length)) return [];
  return roster.lineage.members.filter(({ id }) => !knowsAny(roster, [id]));
}

function countVoters(members: readonly RosterMember[]): number {
  return members.filter(({ role }) => role === 'voter').length;
}

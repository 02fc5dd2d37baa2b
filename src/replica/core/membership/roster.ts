import type { NodeId } from '../../../base/names.ts';
import type { RosterMember } from '../../../election/core/seats.ts';
import type { Roster, SeatList } from './seats.ts';

/** The limit for the members of a cluster, whatever their roles (docs/internals/replication.md, rule 37, joining). */
export const MAX_MEMBERS = 32;
/** How many removed ids a configuration remembers (rule 39, removal). */
export const MAX_REMOVED = 256;
export const MAX_ADDRESS_LENGTH = 512;
/** The storage id of a member that was added by name, until its directory has said hello. */
export const RESERVED = 0;

/** Builds a configuration of format 2 that is in force. */
export function listOf(version: number, roster: Roster): SeatList {
  const voters = roster.members.filter(({ role }) => role === 'voter');
  return { version, seats: voters.map(({ id, storageId }) => ({ voter: id, storageId })), isInForce: true, roster };
}

/** The members of a configuration of either format. In format 1 all are voters, and the cluster id is 0 (rule 45). */
export function rosterOf({ seats, roster }: SeatList): Roster {
  if (roster !== undefined) return roster;
  const members = seats.map(
    ({ voter, storageId }) => ({ id: voter, storageId, role: 'voter', address: undefined }) as const,
  );
  return { clusterId: 0, recoveredAtMs: 0, members, removed: [], isChanged: false };
}

export function clusterIdOf(list: SeatList | undefined): number {
  return list?.roster?.clusterId ?? 0;
}

export function findMember({ members }: Roster, id: NodeId): RosterMember | undefined {
  return members.find((member) => member.id === id);
}

/** Whether one of these ids is a member, or is remembered as a former one. */
export function knowsAny(roster: Roster, ids: readonly NodeId[]): boolean {
  return ids.some((id) => findMember(roster, id) !== undefined || roster.removed.includes(id));
}

/** Adds `member`, or puts it in the place of the one with its id. */
export function withMember(roster: Roster, member: RosterMember): Roster {
  const { members, removed } = roster;
  if (findMember(roster, member.id) !== undefined) {
    return { ...roster, members: members.map((each) => (each.id === member.id ? member : each)) };
  }
  return {
    ...roster,
    members: [...members, member],
    removed: removed.filter((id) => id !== member.id),
    isChanged: true,
  };
}

export function withoutMember(roster: Roster, id: NodeId): Roster {
  const members = roster.members.filter((member) => member.id !== id);
  return { ...roster, members, removed: [...roster.removed, id].slice(-MAX_REMOVED), isChanged: true };
}

/** Rule 43: a recovery entry is the only one whose term is the time of the recovery. */
export function isRecoveryEntry({
  term,
  voters,
}: {
  readonly term: number;
  readonly voters?: SeatList | undefined;
}): boolean {
  return voters?.roster?.recoveredAtMs === term;
}

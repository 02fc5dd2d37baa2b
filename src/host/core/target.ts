import { GraftError } from '../../base/errors.ts';
import type { NodeId } from '../../base/names.ts';
import { quorumSize } from '../../base/quorum.ts';
import type { MemberRole } from '../../replica/core/membership/membership-view.ts';
import { RESERVED } from '../../replica/core/membership/roster.ts';
import type { HostChoice, Listing } from './catalogue-records.ts';
import { conditionOf, type HostCondition } from './condition.ts';
import type { HostFacts } from './host-io.ts';
import { HostRoom } from './room.ts';

/** The members that a group should have, with their roles (docs/internals/groups.md, rule G20, target and report). */
export type Target = ReadonlyMap<NodeId, 'voter' | 'learner'>;
export type Placed = Pick<Listing, 'voters' | 'copies' | 'refilling'>;

export function targetOf(
  { hosts, catalogue }: Pick<HostFacts, 'hosts' | 'catalogue'>,
  { voters, copies, refilling }: Placed,
): Target {
  // A retiring host stays until the catalogue's leader has chosen its replacement.
  if (copies !== undefined) return new Map(voters?.filter((id) => id !== refilling).map((id) => [id, 'voter']));
  const staying = new Map<NodeId, 'voter' | 'learner'>();
  for (const { id, storageId, role } of hosts) {
    if (storageId === RESERVED || id === refilling || catalogue.retirements.has(id)) continue;
    staying.set(id, role === 'learner' ? role : 'voter');
  }
  return voters === undefined ? staying : new Map(voters.filter((id) => staying.has(id)).map((id) => [id, 'voter']));
}

/** The hosts that have registered their zone, and are not being removed. */
export function availableHosts(facts: HostFacts): readonly NodeId[] {
  return [...targetOf(facts, {}).keys()].filter((id) => facts.catalogue.profiles.has(id));
}

/**
 * The candidates for a group with `copies`, as this host sees them.
 * @param moved the group, if it exists and takes its data along.
 */
export function choiceOf(facts: HostFacts, copies: number, moved?: Listing): HostChoice {
  const hosts = availableHosts(facts);
  const room = new HostRoom(facts);
  const full = hosts.filter((id) => !facts.hasRoom(id) || (moved !== undefined && !room.fits(moved, id)));
  const avoiding = (...conditions: readonly HostCondition[]): HostChoice => {
    const avoided = ['diskFailed', ...conditions];
    const silent = hosts.filter((id) => !isAvailableToFound(facts, id) || avoided.includes(conditionOf(facts, id)));
    return { copies, hosts, silent, full };
  };
  const isPossible = (choice: HostChoice): boolean =>
    !(facts.catalogue.hostsFor(moved ?? { name: '', number: 0 }, { choice }) instanceof GraftError);
  // One broken group can make all hosts look bad, and must not keep other groups from being created.
  const preferred = [
    avoiding('copiesFailed', moved === undefined ? 'untried' : 'diskExhausted'),
    avoiding('copiesFailed'),
  ];
  return preferred.find(isPossible) ?? avoiding();
}

export function targetVoters(target: Target): readonly NodeId[] {
  return [...target.keys()].filter((id) => target.get(id) === 'voter');
}

export function votersAmong(members: readonly MemberRole[]): readonly NodeId[] {
  return members.filter(({ role }) => role === 'voter').map(({ id }) => id);
}

export function isReachable(facts: HostFacts, id: NodeId): boolean {
  return facts.silentSinceMs(id) === undefined;
}

/**
 * Rule G3: whether a new group may count on this host for its majority. A silent one may have lost its disk, and a directory
 * that the catalogue has not admitted may be that of a second process with the same id, which is about to close.
 */
export function isAvailableToFound(facts: HostFacts, id: NodeId): boolean {
  return isReachable(facts, id) && !hasOtherDirectory(facts, id);
}

/** Whether a host answers from another directory than the catalogue has for it, as it does just after a lost disk. */
export function hasOtherDirectory(facts: HostFacts, id: NodeId): boolean {
  const storageId = facts.storageIdOf(id);
  return storageId !== undefined && facts.hosts.some((host) => host.id === id && host.storageId !== storageId);
}

export function silentAmong(facts: HostFacts, ids: readonly NodeId[]): readonly NodeId[] {
  return ids.filter((id) => !isReachable(facts, id));
}

export function hasReachableQuorum(facts: HostFacts, voters: readonly NodeId[]): boolean {
  return voters.length > 0 && voters.length - silentAmong(facts, voters).length >= quorumSize(voters.length);
}

/** Whether a group has fewer voters than the user has asked for. */
export function isUnderReplicated(
  facts: HostFacts,
  { voters, copies, policy }: Listing,
  members: readonly MemberRole[],
): boolean {
  return votersAmong(members).length < (copies ?? (policy ?? voters ?? targetVoters(targetOf(facts, {}))).length);
}

import { GraftError } from '../../base/errors.ts';
import { describe, type NodeId } from '../../base/names.ts';
import type { GroupId, Listing } from './catalogue-records.ts';
import { nameSome } from './catalogue-state.ts';
import { groupsWithoutRoom } from './choosing.ts';
import type { HostFacts } from './host-io.ts';
import {
  availableHosts,
  choiceOf,
  hasReachableQuorum,
  isReachable,
  type Placed,
  silentAmong,
  targetOf,
  targetVoters,
  votersAmong,
} from './target.ts';

// The checks before an operation begins, which refuse one that could not finish. No data depends on them: a host can fail
// right afterwards, and the rules that carry out the operation then wait.

/** Rule G31: version 1 of the catalogue lacks the commands that make this operation safe. */
export function upgradeRefusal({ isUpgraded }: HostFacts, operation: string): GraftError | undefined {
  const text = `${operation} could destroy data until all hosts have run at the same time`;
  return isUpgraded ? undefined : new GraftError('UPGRADE_NEEDED', `${text}. Start or remove the other hosts first`);
}

/** Rule G22: whether the hosts can take a group with so many copies. */
export function placementRefusal(facts: HostFacts, group: GroupId, copies: number): GraftError | undefined {
  if (!facts.isUpgraded) {
    const text = `group ${describe(group.name)} cannot be placed with copies until all hosts have run at the same time`;
    return new GraftError('UPGRADE_NEEDED', `${text}. Start or remove the other hosts first`);
  }
  const listing = facts.catalogue.listings.get(group.name);
  const moved = listing?.number === group.number ? listing : undefined;
  const hosts = facts.catalogue.hostsFor(group, { choice: choiceOf(facts, copies, moved) });
  return hosts instanceof GraftError ? hosts : undefined;
}

/** Rule G24: whether the group can do without this host's copy for a while. */
export function refillRefusal(facts: HostFacts, listing: Listing): GraftError | undefined {
  const { name, refilling } = listing;
  const refuse = (why: string): GraftError => new GraftError('UNSAFE_CHANGE', `group ${describe(name)} ${why}`);
  if (refilling === facts.id) return undefined;
  const role = targetOf(facts, listing).get(facts.id);
  // A host that is removed before it has ended its refill would block all later ones.
  if (role === undefined)
    return refuse('is leaving this host, whose copy is deleted once the group can spare it. Wait for that');
  const isOther = (id: NodeId): boolean => id !== facts.id;
  const [voters, wanted] = [knownVoters(facts, listing), targetVoters(targetOf(facts, listing)).filter(isOther)];
  const others = voters.filter(isOther);
  const votes = others.length < voters.length;
  const filling = refilling ?? wanted.find((id) => votes && !voters.includes(id) && isReachable(facts, id));
  if (filling !== undefined) {
    return refuse(`cannot spare this copy while the one on ${filling} is being filled. Try again when that has ended`);
  }
  if (votes && others.length >= 2 && wanted.length < 2) {
    const leaving = others.filter((id) => !wanted.includes(id)).join(' and ');
    const advice = 'First move it back, or cancel the removal by adding the host again';
    return refuse(`is leaving ${leaving}, and would then have no quorum without this copy. ${advice}`);
  }
  if (votes && Math.min(others.length, wanted.length) < 2) {
    return refuse(
      'would have no quorum without this copy, so nobody could fill it again. Restore the group from a backup instead',
    );
  }
  // A copy that does not vote yet may be promoted before the refill begins.
  if (role === 'voter' && wanted.length < 2) {
    return refuse('may need this copy for its quorum at any moment. Move the group off this host and back instead');
  }
  if (hasReachableQuorum(facts, others)) return undefined;
  const silent = silentAmong(facts, others).join(', ');
  return refuse(`would have no quorum without this copy, since ${silent} does not answer. Start ${silent} first`);
}

/**
 * Rule G24: the host whose refill has to give way to that of this host's failed copy. The group may be unable to remove that
 * voter until this copy works again, so each refill would wait for the other.
 */
export function stalledRefill(facts: HostFacts, listing: Listing): NodeId | undefined {
  const { refilling } = listing;
  if (refilling === undefined || refilling === facts.id) return undefined;
  const isOnlyObstacle = refillRefusal(facts, { ...listing, refilling: undefined }) === undefined;
  return isOnlyObstacle && knownVoters(facts, listing).includes(refilling) ? refilling : undefined;
}

/** Rule G27: the old group should not stop for a restore that cannot be committed. */
export function restoreRefusal(facts: HostFacts, name: string, placed: Placed): GraftError | undefined {
  const wanted = placed.voters ?? targetVoters(targetOf(facts, placed));
  if (hasReachableQuorum(facts, wanted)) return undefined;
  const silent = silentAmong(facts, wanted).join(', ');
  const text = `group ${describe(name)} was not restored: it needs a majority of ${wanted.join(', ')}, and ${silent} does not answer`;
  return new GraftError('UNSAFE_CHANGE', `${text}. Start ${silent}, or give other voters`);
}

/** Rule G18: neither the catalogue nor a working group may lose its quorum. */
export function removalRefusal(facts: HostFacts, ids: readonly NodeId[]): GraftError | undefined {
  const { catalogue, hosts } = facts;
  if (ids.every((id) => catalogue.retirements.has(id))) return undefined;
  const stays = (id: NodeId): boolean => !ids.includes(id) && !catalogue.retirements.has(id);
  const silent = silentAmong(facts, hosts.map(({ id }) => id).filter(stays)).join(', ');
  if (silent === '') return undefined;
  const refuse = (who: string, advice: string): GraftError => {
    const text = `cannot remove ${ids.join(', ')}: ${who} would have no quorum without ${silent}, which does not answer`;
    return new GraftError('UNSAFE_CHANGE', `${text}. Start or remove ${silent} first${advice}`);
  };
  if (!hasReachableQuorum(facts, votersAmong(hosts).filter(stays))) return refuse('the remaining hosts', '');
  const leaving = [...ids, ...catalogue.retirements.keys()];
  const stranded = groupsWithoutRoom(catalogue, {
    leaving,
    candidates: availableHosts(facts).filter((id) => isReachable(facts, id)),
  });
  if (stranded.length > 0) {
    const text = `cannot remove ${ids.join(', ')}: no host that answers can take over a copy of ${stranded.length} of the groups`;
    return new GraftError('UNSAFE_CHANGE', `${text} (${nameSome(stranded)}). Start ${silent}, or add a host first`);
  }
  const endangered = [...catalogue.listings.values()].filter((listing) => {
    if (listing.copies !== undefined) return false;
    const voters = knownVoters(facts, listing);
    const wanted = targetVoters(targetOf(facts, { voters: listing.voters })).filter(stays);
    // The catalogue has its own error for a group that would have no host at all.
    if (wanted.length === 0 || voters.every((id) => !ids.includes(id))) return false;
    const remaining = wanted.filter((id) => voters.includes(id) || isReachable(facts, id));
    return hasReachableQuorum(facts, voters) && !hasReachableQuorum(facts, remaining);
  });
  const names = nameSome(endangered.map(({ name }) => name));
  return endangered.length === 0
    ? undefined
    : refuse(`${endangered.length} of the groups (${names})`, ', or move them');
}

/** Says why a group has not reached its target, as far as this host can tell. */
export function obstacleOf(facts: HostFacts, name: string): string {
  const listing = facts.catalogue.listings.get(name);
  if (listing === undefined || facts.catalogue.pendingOf(name) !== undefined) return 'is being restored';
  const voters = knownVoters(facts, listing);
  if (!hasReachableQuorum(facts, voters)) return `has no quorum without ${silentAmong(facts, voters).join(' and ')}`;
  const missing = targetVoters(targetOf(facts, listing)).filter((id) => !voters.includes(id));
  if (missing.length > 0) return `waits for its copy on ${missing.join(' and ')}`;
  const leaving = listing.voters?.find((id) => facts.catalogue.retirements.has(id));
  if (leaving !== undefined) return `waits for a host with room to take over from ${leaving}`;
  return `is on ${voters.join(' and ')}, whose status() shows whether a copy has failed`;
}

/** The voters by the newest configuration that this host knows, or else by the target. */
export function knownVoters(facts: HostFacts, listing: Listing): readonly NodeId[] {
  const view = facts.viewOf(listing.number);
  const newest = (view?.version ?? 0) > (listing.report?.version ?? 0) ? view : listing.report;
  return newest === undefined ? targetVoters(targetOf(facts, listing)) : votersAmong(newest.members);
}

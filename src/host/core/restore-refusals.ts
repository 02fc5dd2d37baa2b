import { GraftError } from '../../base/errors.ts';
import { describe, type NodeId } from '../../base/names.ts';
import { quorumSize } from '../../base/quorum.ts';
import type { Listing } from './catalogue-records.ts';
import type { HostFacts } from './host-io.ts';
import { knownVoters, placementRefusal } from './refusals.ts';
import { availableHosts, hasReachableQuorum, silentAmong, targetOf } from './target.ts';

// The checks before groups are restored, replaced or removed.

/** Rule G27: a majority that is only cut off does not learn that its group is gone, and goes on acknowledging writes. */
export function discardRefusal(facts: HostFacts, name: string, action: 'removed' | 'replaced'): GraftError | undefined {
  const listing = facts.catalogue.listings.get(name);
  return listing && silenceRefusal(facts, name, action, knownVoters(facts, listing));
}

/** Rule G27: a restore also waits for the hosts to which the old group was moving, since they may have become its voters. */
export function unconfirmedStopRefusal(facts: HostFacts, name: string): GraftError | undefined {
  const { copies, voters } = facts.catalogue.listings.get(name) ?? {};
  if (copies === undefined || voters === undefined) return undefined;
  return discardRefusal(facts, name, 'replaced') ?? silenceRefusal(facts, name, 'replaced', voters);
}

/** The `copies` or `voters` that a group keeps when a restore replaces it. Undefined if it has neither. */
export function keptPlacement(listing: Listing | undefined): Pick<Listing, 'copies' | 'voters'> | undefined {
  if (listing?.voters === undefined) return undefined;
  const { copies, voters } = listing;
  return { copies, voters: copies === undefined ? voters : undefined };
}

/**
 * Rule G27: the hosts of a pinned group do not confirm their stop. It has lost its quorum for certain only if a majority of
 * those same hosts runs the restored group.
 */
export function pinRefusal(facts: HostFacts, name: string, voters: readonly NodeId[] = []): GraftError | undefined {
  const listing = facts.catalogue.listings.get(name);
  if (listing?.voters === undefined || listing.copies !== undefined) return undefined;
  const pinned = listing.voters;
  const refuse = (why: string, advice: string): GraftError =>
    new GraftError('UNSAFE_CHANGE', `group ${describe(name)} was not replaced: ${why}. ${advice}`);
  if (new Set(pinned).symmetricDifference(new Set(voters)).size > 0) {
    const why = `it is pinned to ${pinned.join(', ')}, which could go on serving it beside a copy on other hosts`;
    return refuse(why, 'Give those as voters, or remove() the group first');
  }
  // The restoring host stops its old replica too. It still votes in a group that it restored while a pinned host was down.
  const current = knownVoters(facts, listing);
  const hasOtherVoters = current.some((id) => id !== facts.id && !pinned.includes(id));
  const minority = pinned.length - quorumSize(pinned.length);
  if (!hasOtherVoters && minority < quorumSize(current.length)) return undefined;
  const why = `its voters are ${current.toSorted().join(', ')}, and not yet ${pinned.join(', ')}, so it could go on serving if hosts are cut off`;
  const advice = 'Start the hosts that are down, and wait for their copies. Or stop its clients, and give force: true';
  return refuse(why, advice);
}

/** Rule G29: only the operator knows which other hosts may hold a pinned group. */
export function missingVoterRefusal(
  facts: HostFacts,
  { name, voters = [], file }: Pick<Listing, 'name' | 'voters'> & { readonly file: string },
): GraftError | undefined {
  const target = targetOf(facts, { voters });
  const missing = voters.filter((id) => !target.has(id)).join(', ');
  if (missing === '') return undefined;
  const text = `group ${describe(name)} was not restored: it is pinned to ${voters.join(', ')}, and this cluster lacks ${missing}`;
  const call = `restore(${JSON.stringify(name)}, ${JSON.stringify(file)}, { voters })`;
  return new GraftError(
    'UNKNOWN_MEMBER',
    `${text}. Add ${missing} and repeat the call, or choose its hosts with ${call}`,
  );
}

function silenceRefusal(
  facts: HostFacts,
  name: string,
  action: string,
  voters: readonly NodeId[],
): GraftError | undefined {
  if (hasReachableQuorum(facts, voters)) return undefined;
  const silent = silentAmong(facts, voters).join(', ');
  const text = `group ${describe(name)} was not ${action}: there is no answer from ${silent}, which may still be serving it`;
  const advice = 'Start or reconnect those hosts. If they are stopped for good, give force: true';
  return new GraftError('UNSAFE_CHANGE', `${text}. ${advice}`);
}

/**
 * Rule G29: whether the hosts can take all these groups. It compares totals, since trying each placement would block the event
 * loop. In a cluster that is nearly full, single groups may therefore still fail.
 */
export function capacityRefusal(
  facts: HostFacts,
  groups: readonly Pick<Listing, 'name' | 'voters' | 'copies'>[],
): GraftError | undefined {
  const { catalogue } = facts;
  for (const [copies, name] of new Map(groups.map((group) => [group.copies, group.name]))) {
    const refusal = copies === undefined ? undefined : placementRefusal(facts, { name, number: 0 }, copies);
    if (refusal !== undefined) return new GraftError(refusal.code, `nothing was restored: ${refusal.message}`);
  }
  const loads = catalogue.loads.clone();
  let [count, needed, room] = [0, 0, 0];
  for (const group of groups) {
    if (catalogue.listings.has(group.name) || catalogue.pendingOf(group.name) !== undefined) continue;
    if (group.copies === undefined) loads.replace(undefined, group);
    else [count, needed] = [count + 1, needed + group.copies];
  }
  for (const id of availableHosts(facts)) {
    room += Math.max(0, Math.min(count, (catalogue.profiles.get(id)?.limit ?? 0) - loads.copiesOn(id)));
  }
  if (needed <= room) return undefined;
  const text = `nothing was restored: ${count} groups need ${needed} copies, and maxGroups leaves room for ${room}`;
  return new GraftError('TOO_MANY_GROUPS', `${text}. Add hosts, or raise maxGroups and the memory`);
}

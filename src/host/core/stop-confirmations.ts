import type { Term } from '../../base/messages.ts';
import type { NodeId } from '../../base/names.ts';
import { type Listing, reportedVoters } from './catalogue-records.ts';
import type { HostFacts } from './host-io.ts';
import { targetOf, targetVoters } from './target.ts';

// When a removed or replaced group can no longer have a leader (docs/internals/groups.md, rule G32, ending a group).

export type VoterSets = readonly (readonly NodeId[])[];

/** The state in which a replica has stopped. */
export interface FinalState {
  readonly term: Term;
  /** The group's voters, if the replica was the leader and no change of members was in flight. */
  readonly ledVoters: readonly NodeId[] | undefined;
}

/** A host's statement that it runs no replica of a removed group, and will not after a restart. */
export interface StopConfirmation {
  /** Whether a lease that it has granted may still be running. */
  readonly hasGrants: boolean;
  readonly final: FinalState | undefined;
}

/** A group's target and reported voters. During a move, its real voters are somewhere between the two. */
export function voterSetsOf(facts: HostFacts, listing: Listing): VoterSets {
  const target = listing.voters ?? targetVoters(targetOf(facts, {}));
  return [target, reportedVoters(listing)].filter(({ length }) => length > 0);
}

/**
 * Whether the hosts that have not stopped are a quorum of no configuration between these sets. A move adds voters before it
 * removes any, so the worst case is one whole set together with the running hosts of the other.
 */
export function leavesNoQuorum(sets: VoterSets, hasStopped: (id: NodeId) => boolean): boolean {
  const running = new Set(sets.flat().filter((id) => !hasStopped(id)));
  return sets.every((voters) => voters.filter(hasStopped).length >= running.size);
}

/** Whether the group has no leader, and cannot elect one. Grants matter only if the leader may be among the other hosts. */
export function hasEnded(sets: VoterSets, confirmations: ReadonlyMap<NodeId, StopConfirmation>): boolean {
  if (sets.flat().every((id) => confirmations.has(id))) return true;
  if (leavesNoQuorum(sets, (id) => confirmations.get(id)?.hasGrants === false)) return true;
  // A later leader would have needed the vote of a host that has stopped without reaching a later term.
  const termOf = (id: NodeId): Term => confirmations.get(id)?.final?.term ?? Number.POSITIVE_INFINITY;
  return [...confirmations.values()].some(
    ({ final }) =>
      final?.ledVoters !== undefined && leavesNoQuorum([final.ledVoters], (id) => termOf(id) <= final.term),
  );
}

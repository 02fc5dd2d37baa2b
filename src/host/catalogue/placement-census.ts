import type { NodeId } from '../../base/names.ts';
import type { GroupsStatus, HostProblem } from '../../base/states.ts';
import { type Listing, MAX_LISTED_GROUPS } from '../core/catalogue-records.ts';
import { conditionOf, isDown, isStuck } from '../core/condition.ts';
import type { HostFacts } from '../core/host-io.ts';
import { type Target, targetOf, targetVoters } from '../core/target.ts';

type Counts = Pick<GroupsStatus, 'moving' | 'underReplicated' | 'maxListed' | 'hosts'>;

/** Counts where the groups of the whole cluster are, according to this host's catalogue. */
export class PlacementCensus {
  readonly #facts: HostFacts;
  #last: { readonly key: string; readonly counts: Counts } | undefined;

  constructor(facts: HostFacts) {
    this.#facts = facts;
  }

  /** Passes over the listings only if something has changed. Empty until the groups report their members (rule G31, upgrade). */
  get counts(): Counts {
    const facts = this.#facts;
    if (!facts.isUpgraded) return {};
    const conditions = facts.hosts.map(({ id }) => [
      conditionOf(facts, id),
      facts.vitalsOf(id)?.stuck.map(({ group }) => group),
    ]);
    const key = `${facts.catalogue.index} ${facts.hostsVersion} ${conditions.join()}`;
    if (this.#last?.key !== key) this.#last = { key, counts: this.#count() };
    return this.#last.counts;
  }

  #count(): Counts {
    const facts = this.#facts;
    const { listings, profiles } = facts.catalogue;
    const hosts = new Map(
      facts.hosts.map(({ id }) => [id, { id, zone: profiles.get(id)?.zone, copies: 0, ...problemOf(facts, id) }]),
    );
    const working = new Set([...hosts.keys()].filter((id) => !isDown(facts, id)));
    const allHosts = targetOf(facts, {});
    const allVoters = targetVoters(allHosts);
    let [moving, underReplicated, withCopies] = [0, 0, 0];
    for (const listing of listings.values()) {
      const { voters, copies, policy, report } = listing;
      if (copies !== undefined) withCopies += 1;
      if (!isAtTarget(facts, listing, allHosts)) moving += 1;
      if (report === undefined) continue;
      let answering = 0;
      for (const { id, role } of report.members) {
        const host = hosts.get(id);
        if (host !== undefined) host.copies += 1;
        if (role === 'voter' && working.has(id) && !isStuck(facts, id, listing.number)) answering += 1;
      }
      if (answering < (copies ?? (policy ?? voters ?? allVoters).length)) underReplicated += 1;
    }
    // The limit depends on how the next group is created, and the existing ones are the best guess for that.
    const usesCopies = profiles.size > 0 && 2 * withCopies >= listings.size;
    return { moving, underReplicated, hosts: [...hosts.values()], ...(usesCopies && { maxListed: MAX_LISTED_GROUPS }) };
  }
}

function problemOf(facts: HostFacts, id: NodeId): { readonly problem?: HostProblem } {
  const condition = conditionOf(facts, id);
  return condition === 'working' || condition === 'untried' ? {} : { problem: condition };
}

/**
 * Whether a group's leader has reported exactly the members of its current target.
 * @param allHosts the target of a group that is on all hosts.
 */
export function isAtTarget({ catalogue }: HostFacts, listing: Listing, allHosts: Target): boolean {
  const { report, voters, refilling } = listing;
  return (
    refilling === undefined &&
    report?.revision === catalogue.revisionOf(listing) &&
    report.members.length === (voters?.length ?? allHosts.size) &&
    report.members.every(({ id, role }) =>
      voters ? role === 'voter' && voters.includes(id) : role === allHosts.get(id),
    )
  );
}

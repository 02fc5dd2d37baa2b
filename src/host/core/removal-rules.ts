import type { NodeId } from '../../base/names.ts';
import type { CatalogueCommand, Retirement } from './catalogue-records.ts';
import type { HostFacts, HostRequest } from './host-io.ts';
import { hasReachableQuorum, isReachable, targetOf, votersAmong } from './target.ts';

/**
 * Completes the removal of hosts (docs/internals/groups.md, rule G18, removing a host). A host that left the catalogue first
 * would close, and might take the quorum of groups with it.
 *
 * 1. The catalogue marks the host as retiring, which takes it out of all targets.
 * 2. The leader of each group removes it, and reports that.
 * 3. The catalogue's leader marks it as drained, removes it, and ends the retirement.
 */
export class RemovalRules {
  protected readonly facts: HostFacts;

  constructor(facts: HostFacts) {
    this.facts = facts;
  }

  nextRequest(): HostRequest | undefined {
    const { facts } = this;
    const needed = facts.leadsCatalogue ? this.#mustStay() : undefined;
    if (needed !== undefined) return propose({ op: 'release', id: needed, stays: true });
    // Silent hosts go first and this one last, as in a group.
    const rank = ({ id }: Retirement): number => Number(isReachable(facts, id)) + Number(id === facts.id);
    for (const retirement of [...facts.catalogue.retirements.values()].sort((one, other) => rank(one) - rank(other))) {
      const request = (facts.leadsCatalogue ? this.#lead(retirement) : undefined) ?? this.#confirm(retirement);
      if (request !== undefined) return request;
    }
    return undefined;
  }

  /**
   * The host whose removal is cancelled because all voting hosts are retiring. A `retire` command is checked against the voters
   * that its proposer saw, and the one that was to stay may have been removed or demoted while the command was in flight.
   */
  #mustStay(): NodeId | undefined {
    const { catalogue, hosts } = this.facts;
    if (hosts.some(({ id, role }) => role !== 'learner' && !catalogue.retirements.has(id))) return undefined;
    const candidates = votersAmong(hosts).filter((id) => isReachable(this.facts, id));
    return [...catalogue.retirements.values()].findLast(({ id, isDrained }) => !isDrained && candidates.includes(id))
      ?.id;
  }

  #lead(retirement: Retirement): HostRequest | undefined {
    const { catalogue, hosts, hostsVersion: version, isUpgraded } = this.facts;
    const { id } = retirement;
    const others = hosts.filter((host) => host.id !== id);
    if (others.length === hosts.length) return propose({ op: 'release', id });
    if (!hasReachableQuorum(this.facts, votersAmong(others))) return undefined;
    if (this.mayRemove(retirement)) return { kind: 'changeMember', number: 0, step: { action: 'remove', id, version } };
    return isUpgraded && catalogue.groupsKeeping(id).next().done ? propose({ op: 'drained', id }) : undefined;
  }

  /** Rule G18. Version 1 has no reports, so there one host of each group has to confirm. */
  protected mayRemove({ isDrained, confirmedBy }: Retirement): boolean {
    return this.facts.isUpgraded ? isDrained === true : unconfirmedGroups(this.facts, confirmedBy).next().done === true;
  }

  #confirm({ id, confirmedBy }: Retirement): HostRequest | undefined {
    const { facts } = this;
    const { id: by } = facts;
    // A host that is still joining has no groups yet, and would confirm for all that it is about to get.
    if (facts.isUpgraded || confirmedBy.includes(by) || !targetOf(facts, {}).has(by)) return undefined;
    return localGroupsWith(facts, id).next().done ? propose({ op: 'confirm', id, by }) : undefined;
  }
}

/** The names of the groups that a retiring host is waiting for, as far as this host can tell. */
export function groupsInTheWay(facts: HostFacts, id: NodeId): readonly string[] {
  const { catalogue, isUpgraded } = facts;
  if (isUpgraded) return [...catalogue.groupsKeeping(id)];
  const local = [...localGroupsWith(facts, id)];
  return local.length > 0 ? local : [...unconfirmedGroups(facts, catalogue.retirements.get(id)?.confirmedBy ?? [])];
}

function* unconfirmedGroups(facts: HostFacts, confirmedBy: readonly NodeId[]): Generator<string> {
  for (const listing of facts.catalogue.listings.values()) {
    const target = targetOf(facts, listing);
    if (!confirmedBy.some((id) => target.has(id))) yield listing.name;
  }
}

/** The groups of this host that have that member, or whose members it does not know. */
function* localGroupsWith(facts: HostFacts, id: NodeId): Generator<string> {
  for (const listing of facts.catalogue.listings.values()) {
    if (!targetOf(facts, listing).has(facts.id)) continue;
    const view = facts.viewOf(listing.number);
    if (view?.role === undefined || view.members.some((member) => member.id === id)) yield listing.name;
  }
}

function propose(command: CatalogueCommand): HostRequest {
  return { kind: 'propose', command };
}

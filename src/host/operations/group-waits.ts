import type { NodeId } from '../../base/names.ts';
import type { GroupWait } from '../../transport/control/group-description.ts';
import { isAtTarget } from '../catalogue/placement-census.ts';
import type { Listing } from '../core/catalogue-records.ts';
import { rankHosts } from '../core/choosing.ts';
import { acceptsMoves, canVote, conditionOf, hasWorkingQuorum, isDown, slowsQuorum } from '../core/condition.ts';
import type { ClusterState, HostFacts } from '../core/host-io.ts';
import { PlacementRules } from '../core/placement-rules.ts';
import { knownVoters } from '../core/refusals.ts';
import { HostRoom } from '../core/room.ts';
import { availableHosts, isReachable, silentAmong, type Target, targetOf, targetVoters } from '../core/target.ts';

interface RepairTiming {
  readonly nowMs: number;
  readonly repairAfterMs: number;
  readonly cluster: ClusterState;
}

/**
 * Explains what groups are waiting for at one instant (docs/internals/formats.md). It decides nothing, and extends
 * the rules so that it applies their conditions for a repair.
 */
export class GroupWaits extends PlacementRules {
  readonly #timing: RepairTiming;
  readonly #allHosts: Target;
  readonly #room: HostRoom;
  readonly #hosts: readonly NodeId[];
  readonly #candidates: readonly NodeId[];

  constructor(facts: HostFacts, timing: RepairTiming) {
    super(facts, { balance: false, abandonAfterMs: 0 });
    this.#timing = timing;
    this.#allHosts = targetOf(facts, {});
    this.#hosts = availableHosts(facts);
    this.#candidates = this.#hosts.filter((id) => acceptsMoves(facts, id));
    this.#room = new HostRoom(facts);
  }

  isAtTarget(listing: Listing): boolean {
    return isAtTarget(this.facts, listing, this.#allHosts);
  }

  /** Returns the first thing that has to happen, or undefined if the group needs nothing. */
  of(listing: Listing): GroupWait | undefined {
    const { facts } = this;
    const { name, copies, refilling, policy } = listing;
    if (facts.catalogue.pendingOf(name) !== undefined) return wait('restoring', 'a restore is replacing it');
    const voters = knownVoters(facts, listing);
    if (!hasWorkingQuorum(facts, voters)) {
      return wait(
        'noQuorum',
        `it has no quorum without ${voters.filter((id) => !canVote(facts, id)).join(', ')}, so it cannot be repaired or moved`,
      );
    }
    if (!facts.isUpgraded)
      return wait(
        'upgrade',
        'it reports its members once all hosts have been up together, which upgrades the catalogue',
      );
    const target = targetOf(facts, listing);
    const filling = targetVoters(target).filter((id) => !voters.includes(id) && isReachable(facts, id));
    if (filling.length > 0) return wait('filling', this.#fillingText(listing, filling));
    const replacement = copies === undefined ? undefined : this.#replacement(listing);
    if (replacement !== undefined) return replacement;
    if (refilling !== undefined) return wait('refilling', `its copy on ${refilling} is being replaced`);
    const silent = silentAmong(facts, [...target.keys()]).join(', ');
    if (silent !== '') return wait('hostSilent', `no answer from ${silent}, and only groups with copies are repaired`);
    if (!this.isAtTarget(listing)) return wait('changing', 'its leader has to change or report its members');
    return policy && wait('voterRemoved', 'one of its hosts was removed: give it another with graft groups move');
  }

  /** Only the catalogue's leader times the moves, but every host can tell that a copy is not even a member. */
  #fillingText(listing: Listing, filling: readonly NodeId[]): string {
    const { number, report, copies } = listing;
    const slow = copies && filling.find((id) => slowsQuorum(this.facts, knownVoters(this.facts, listing), id));
    if (slow)
      return `its copy on ${slow} would delay its writes as a voter: check the disk of that host, or add a host`;
    const stalled = filling.filter((id) => this.#timing.cluster.planner?.stalls?.moves[number]?.stalled.includes(id));
    if (stalled.length > 0) return `its copy on ${stalled.join(', ')} has stalled: look at the errors of that host`;
    const members = (this.facts.viewOf(number) ?? report)?.members ?? [];
    const absent = filling.filter((id) => members.every((member) => member.id !== id));
    if (absent.length > 0) return `its copy on ${absent.join(', ')} has not joined the group yet`;
    return `its copy on ${filling.join(', ')} has to catch up`;
  }

  /** Explains why a group with `copies` has not been given the host that it needs, if it needs one. */
  #replacement(listing: Listing): GroupWait | undefined {
    const { facts } = this;
    const { voters = [], copies = 0 } = listing;
    if (voters.length < copies) return this.#obstacle(listing, undefined) ?? queued('it gets another host');
    const from = voters.find((id) => facts.catalogue.retirements.has(id)) ?? voters.find((id) => isDown(facts, id));
    return from && (this.#obstacle(listing, from) ?? queued(`${from} is replaced`));
  }

  /** The obstacles that need an operator come before the one that passes by itself. */
  #obstacle(listing: Listing, from: NodeId | undefined): GroupWait | undefined {
    const { facts } = this;
    const { loads, retirements } = facts.catalogue;
    const isRepair = from !== undefined && !retirements.has(from);
    const need =
      from === undefined ? 'it has too few copies' : `${from} ${isRepair ? downText(facts, from) : 'is being removed'}`;
    if (isRepair && this.#timing.cluster.outageSinceMs !== undefined) {
      const down = this.#hosts.filter((id) => isDown(facts, id));
      const [state, remedy] = down.some((id) => isReachable(facts, id)) ? ['down', 'fix'] : ['silent', 'start'];
      const text = `nothing is repaired while over a third of the hosts are ${state}`;
      return wait('tooManySilent', `${text}: ${remedy} or remove ${down.join(', ')}`);
    }
    const others = (listing.voters ?? []).filter((id) => id !== from);
    const candidates = this.#candidates.filter((id) => this.#room.fits(listing, id));
    const [to] = rankHosts(loads, candidates, {
      number: listing.number,
      others,
      holders: knownVoters(facts, listing),
    });
    if (to === undefined) {
      return wait('noRoom', `${need}, and no other host has room: add a host, or check maxGroups, disk and heap`);
    }
    if (!isRepair) return undefined;
    if (!loads.keepsZones(others, from, to)) {
      return wait(
        'costsZone',
        `${need}, and replacing it would cost a zone: add a host in zone ${loads.zoneOf(from)}, or remove ${from}`,
      );
    }
    const { nowMs, repairAfterMs, cluster } = this.#timing;
    if (!Number.isFinite(repairAfterMs))
      return wait('notDue', `${need}, and repairs are turned off: fix or remove ${from}`);
    const seconds = Math.ceil((this.lostAtMs(from, cluster, repairAfterMs) - nowMs) / 1_000);
    return seconds > 0 ? wait('notDue', `${need}, and is replaced in about ${seconds} s unless it returns`) : undefined;
  }
}

function downText(facts: HostFacts, id: NodeId): string {
  return isReachable(facts, id) ? `does not work (${conditionOf(facts, id)})` : 'does not answer';
}

function wait(reason: string, text: string): GroupWait {
  return { reason, text };
}

function queued(change: string): GroupWait {
  return wait('queued', `${change} once the catalogue's leader finds a host that is not busy with other moves`);
}

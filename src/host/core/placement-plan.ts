import type { NodeId } from '../../base/names.ts';
import { type Listing, type PlannedChange, reportedVoters } from './catalogue-records.ts';
import { chooseLeader, rankHosts } from './choosing.ts';
import { acceptsMoves, canVote, conditionOf, hasWorkingQuorum, isBrokenGroup } from './condition.ts';
import type { HostFacts, Stalls } from './host-io.ts';
import type { HostLoads } from './host-loads.ts';
import { LeaderBalance } from './leader-balance.ts';
import { hasLeavingVoter, missingVoters } from './placement-stalls.ts';
import { HostRoom } from './room.ts';
import { availableHosts, isReachable } from './target.ts';

/** How many copies a host receives at once. */
const MAX_INCOMING = 16;
/** Balancing is not urgent, so it leaves most of those slots to repairs, and most of the CPU to clients. */
const MAX_INCOMING_FOR_BALANCE = 4;
/** Balancing also spares a host that has this many moving groups, or many new hosts would overload a few old ones. */
const MAX_MOVING_FOR_BALANCE = 16;
/** How many groups one command changes, apart from the rest of a chain of leaderships. */
const MAX_CHANGES = 64;

type PlacedListing = Listing & { readonly voters: readonly NodeId[] };

/** What the catalogue's leader has concluded from the passing of time. */
export interface PlanInput {
  /** The hosts that have been down for so long that they are replaced. */
  readonly lost: readonly NodeId[];
  readonly mayBalance: boolean;
  /** A group that has not acknowledged a revision up to this one has no working leader, so its move takes no resources. */
  readonly overdueRevision: number;
  readonly stalls: Stalls | undefined;
}

/**
 * One round of changes to the targets (docs/internals/groups.md, rules G23 and G25). Each replaces at most one host of a group,
 * and none shortens a target. The group's leader does the rest, and adds a voter before it removes one.
 */
export class PlacementPlan {
  /** Whether a move counts toward the limit although its group has not acknowledged it yet. */
  awaitsReports = false;
  /** Whether a host was passed over because a group did not fit. */
  awaitsRoom = false;
  protected readonly facts: HostFacts;
  /** Includes the changes of this round. */
  protected readonly loads: HostLoads;
  readonly #input: PlanInput;
  readonly #room: HostRoom;
  readonly #changes = new Map<string, PlannedChange>();
  #maxChanges = MAX_CHANGES;
  /** The group that was moved longest ago comes first. */
  readonly #groups: readonly PlacedListing[];
  /** The hosts that may get further copies. */
  readonly #candidates: NodeId[];
  readonly #incoming = new Map<NodeId, number>();
  /** How many of the groups in which a host votes are filling a new replica. */
  readonly #moving = new Map<NodeId, number>();

  constructor(facts: HostFacts, input: PlanInput) {
    const { catalogue } = facts;
    this.facts = facts;
    this.loads = catalogue.loads.clone();
    this.#input = input;
    this.#room = new HostRoom(facts);
    this.#candidates = availableHosts(facts).filter((id) => acceptsMoves(facts, id));
    this.#groups = [...catalogue.listings.values()]
      .filter((group): group is PlacedListing => group.voters !== undefined && !catalogue.pendingOf(group.name))
      .sort((one, other) => catalogue.revisionOf(one) - catalogue.revisionOf(other));
  }

  get mostMoving(): number {
    return Math.max(0, ...this.#moving.values());
  }

  /** @param allowance balancing stops when the plan has this many changes. */
  make(allowance = MAX_CHANGES): readonly PlannedChange[] {
    for (const group of this.#groups) this.#countIncoming(group);
    const movable = this.#groups.filter((group) => group.copies !== undefined && this.hasQuorum(group));
    for (const group of this.#unchanged(movable)) this.#redirect(group);
    for (const group of this.#unchanged(movable)) this.#repair(group);
    for (const group of this.#unchanged(movable)) this.#drain(group);
    this.#maxChanges = Math.min(MAX_CHANGES, allowance);
    if (this.#input.mayBalance && allowance > 0) this.#balance(movable);
    return [...this.#changes.values()];
  }

  #countIncoming(group: PlacedListing): void {
    const revision = this.facts.catalogue.revisionOf(group);
    const isAcknowledged = group.report?.revision === revision;
    const missing = missingVoters(group);
    if (missing.length === 0 || !this.hasQuorum(group)) return;
    if (!isAcknowledged && revision <= this.#input.overdueRevision) return;
    this.awaitsReports ||= !isAcknowledged;
    this.#countMove(group, missing);
  }

  #countMove(group: PlacedListing, destinations: readonly NodeId[]): void {
    for (const id of destinations) this.#incoming.set(id, (this.#incoming.get(id) ?? 0) + 1);
    // Such moves cause no load, and may never end.
    if (this.#input.stalls?.moves[group.number]?.stalled.length) return;
    if (!destinations.some((id) => isReachable(this.facts, id))) return;
    for (const id of reportedVoters(group)) this.#moving.set(id, (this.#moving.get(id) ?? 0) + 1);
  }

  // ---------------------------------------------------------------- repair and removal

  /** Replaces a lost host, or extends a target that a recovery has left short. That is urgent, so any free host will do. */
  #repair(group: PlacedListing): void {
    const isShort = group.voters.length < (group.copies ?? 0);
    // A destination that answers is left to `#redirect`. Without its failing copy it would look healthy, and be chosen again.
    const isLost = (id: NodeId): boolean =>
      this.#input.lost.includes(id) && (!isReachable(this.facts, id) || reportedVoters(group).includes(id));
    const lost = isShort ? [undefined] : group.voters.filter(isLost);
    for (const from of lost) {
      const to = this.#replacementsFor(group, from).find((id) => this.#isFree(group, id));
      if (to === undefined || (from !== undefined && !this.keepsZones(group, from, to))) continue;
      this.#move(group, from, to);
      return;
    }
  }

  /**
   * Replaces a destination that has stalled or run out of room, if that holds up a repair or a removal. Any other move waits:
   * if it were cancelled, balancing would begin it again.
   */
  #redirect(group: PlacedListing): void {
    const { facts } = this;
    const { stalled = [], tried = [] } = this.#input.stalls?.moves[group.number] ?? {};
    const holders = reportedVoters(group);
    const isLeaving = hasLeavingVoter(facts, group, this.#input.lost);
    if (!isLeaving && holders.length >= (group.copies ?? 0)) return;
    const full = missingVoters(group).filter((id) => isLeaving && conditionOf(facts, id) === 'full');
    const isRemoval = holders.some((id) => facts.catalogue.retirements.has(id));
    for (const from of [...full, ...stalled]) {
      const to = this.#replacementsFor(group, from, tried).find((id) => this.#isFree(group, id));
      if (to === undefined || !(isRemoval || holders.includes(to) || this.keepsZones(group, from, to))) continue;
      this.#move(group, from, to);
      return;
    }
  }

  /** Waits for the best host, which saves a second move. The operator has asked for the removal, so it may cost a zone. */
  #drain(group: PlacedListing): void {
    for (const from of group.voters.filter((id) => this.facts.catalogue.retirements.has(id))) {
      // The slots of a host on which moves stall may never become free.
      const blocked = this.#input.stalls?.suspects.filter((id) => !this.#isFree(group, id));
      const [to] = this.#replacementsFor(group, from, blocked);
      if (to === undefined || !this.#isFree(group, to)) continue;
      this.#move(group, from, to);
      return;
    }
  }

  /** The candidates in the zones that the group uses least, the best first. None while another of its copies is being filled. */
  #replacementsFor(group: PlacedListing, from: NodeId | undefined, without: readonly NodeId[] = []): readonly NodeId[] {
    const { facts, loads } = this;
    const isFilling = (id: NodeId): boolean => isReachable(facts, id) && !facts.catalogue.retirements.has(id);
    const { moves, suspects = [] } = this.#input.stalls ?? {};
    const stalled = moves?.[group.number]?.stalled ?? [];
    if (missingVoters(group).some((id) => id !== from && isFilling(id) && !stalled.includes(id))) return [];
    const [others, holders] = [group.voters.filter((id) => id !== from), reportedVoters(group)];
    const candidates = this.#candidates.filter((id) => !without.includes(id) && this.fits(group, id));
    const ranked = rankHosts(loads, candidates, { number: group.number, others, holders });
    const fewest = Math.min(...ranked.map((id) => loads.sharingZone(id, others)));
    const best = ranked.filter((id) => loads.sharingZone(id, others) === fewest);
    const trusted = best.filter((id) => holders.includes(id) || !suspects.includes(id));
    return trusted.length > 0 ? trusted : best;
  }

  // ---------------------------------------------------------------- balance

  /**
   * Moves across the mean come first, since none of them is undone later. Other moves are needed where zones, limits or `voters`
   * keep hosts from reaching the mean. Each move spreads a group over more zones or narrows a gap, so balancing comes to an end.
   */
  #balance(movable: readonly PlacedListing[]): void {
    const { loads } = this;
    const hosts = this.#candidates;
    const settled = movable.filter((group) => this.#isSettled(group));
    const mean = hosts.reduce((sum, id) => sum + loads.copiesOn(id), 0) / hosts.length;
    this.#sortCandidates();
    for (const group of this.#unchanged(settled)) this.#spread(group);
    for (const group of this.#unchanged(settled)) this.#level(group, mean);
    // The slots of a host on which moves have stalled may never become free.
    const stalled = Object.values(this.#input.stalls?.moves ?? {}).flatMap((move) => move.stalled);
    if (this.#changes.size > 0 || !hosts.every((id) => this.hasBalanceSlot([id], id) || stalled.includes(id))) return;
    for (const group of this.#unchanged(settled)) this.#level(group, undefined);
    // Moves take preferred leaders along, so earlier changes would cause needless transfers.
    if (this.#changes.size === 0) this.#levelLeaders();
  }

  /** Moves a copy out of a zone that has several, such as after the group was created during the outage of another zone. */
  #spread(group: PlacedListing): void {
    const { loads } = this;
    const inZoneOf = (id: NodeId): number => loads.sharingZone(id, group.voters);
    if (group.voters.every((id) => inZoneOf(id) === 1)) return;
    for (const from of this.#fullestFirst(group)) {
      const to = this.#candidates.find((id) => inZoneOf(id) + 2 <= inZoneOf(from) && this.#accepts(group, id));
      if (to === undefined || !this.hasBalanceSlot(group.voters, to)) continue;
      this.#move(group, from, to);
      return;
    }
  }

  #level(group: PlacedListing, mean: number | undefined): void {
    const { loads } = this;
    for (const from of this.#fullestFirst(group)) {
      for (const to of this.#candidates) {
        const [more, fewer] = [loads.copiesOn(from), loads.copiesOn(to)];
        if (!this.isUneven(more, fewer) || (mean !== undefined && (more <= mean || fewer >= mean))) break;
        if (!this.hasBalanceSlot(group.voters, to) || !this.#accepts(group, to) || !this.keepsZones(group, from, to))
          continue;
        this.#move(group, from, to);
        return;
      }
    }
  }

  #levelLeaders(): void {
    const settled = this.#groups.filter((group) => this.#isSettled(group));
    // Groups from version 1 of the catalogue or from a recovery have none yet.
    for (const group of this.#unchanged(settled.filter(({ leader }) => leader === undefined))) {
      this.#record(group, { leader: chooseLeader(this.loads, group.voters, group.turn) });
    }
    const balance = new LeaderBalance(this.loads, settled);
    while (this.#changes.size < this.#maxChanges) {
      const chain = balance.takeChain();
      if (chain === undefined) return;
      for (const { group, leader } of chain) this.#record(group, { leader });
    }
  }

  // ---------------------------------------------------------------- shared steps

  *#unchanged(groups: readonly PlacedListing[]): Generator<PlacedListing> {
    for (const group of groups) {
      if (this.#changes.size >= this.#maxChanges) return;
      if (!this.#changes.has(group.name)) yield group;
    }
  }

  #move(group: PlacedListing, from: NodeId | undefined, to: NodeId): void {
    const voters = [...group.voters.filter((id) => id !== from), to].sort();
    const leader = voters.find((id) => id === group.leader) ?? chooseLeader(this.loads, voters, group.turn);
    this.#record(group, { voters, leader });
    if (!reportedVoters(group).includes(to)) {
      this.#countMove(group, [to]);
      this.#room.reserve(group, to);
    }
    this.#sortCandidates();
  }

  #record(group: Listing, change: Pick<PlannedChange, 'voters' | 'leader'>): void {
    const { name, number, voters } = group;
    this.#changes.set(name, { name, number, revision: this.facts.catalogue.revisionOf(group), ...change });
    this.loads.replace(group, { voters, ...change });
  }

  #sortCandidates(): void {
    this.#candidates.sort((one, other) => this.loads.copiesOn(one) - this.loads.copiesOn(other));
  }

  #fullestFirst({ voters }: PlacedListing): readonly NodeId[] {
    return [...voters].sort((one, other) => this.loads.copiesOn(other) - this.loads.copiesOn(one));
  }

  #accepts(group: PlacedListing, id: NodeId): boolean {
    return !group.voters.includes(id) && this.loads.isBelowLimit(id) && this.fits(group, id);
  }

  #isFree(group: PlacedListing, id: NodeId): boolean {
    return this.hasSlot(id) || reportedVoters(group).includes(id);
  }

  /** Whether the group is at its target, all of which works and stays. */
  #isSettled(group: PlacedListing): boolean {
    const { facts } = this;
    const { report, voters, refilling } = group;
    return (
      report?.revision === facts.catalogue.revisionOf(group) &&
      report.members.length === voters.length &&
      refilling === undefined &&
      missingVoters(group).length === 0 &&
      voters.every((id) => canVote(facts, id) && !facts.catalogue.retirements.has(id))
    );
  }

  // ---------------------------------------------------------------- the conditions

  /** Rule G25: a group without a quorum cannot move, and would leave its hosts needlessly when they return. */
  protected hasQuorum(group: Listing): boolean {
    const voters = reportedVoters(group);
    return hasWorkingQuorum(this.facts, voters) && !isBrokenGroup(this.facts, group.number, voters);
  }

  /** Rule G23: one host with a full heap stops the growth of all its groups, which is worse than a missing copy. */
  protected fits(group: Listing, id: NodeId): boolean {
    const fits = this.#room.fits(group, id);
    this.awaitsRoom ||= !fits;
    return fits;
  }

  /** Rules G22 and G25: otherwise the outage of one zone could take the group's quorum. */
  protected keepsZones({ voters }: PlacedListing, from: NodeId, to: NodeId): boolean {
    return this.loads.keepsZones(voters, from, to);
  }

  /** Rule G22: a move across a gap of one would only reverse it, and be followed by a move back. */
  protected isUneven(more: number, fewer: number): boolean {
    return more - fewer >= 2;
  }

  /** Rule G23: a new host would otherwise get its whole share at once, before it can tell that it has no room for it. */
  protected hasSlot(id: NodeId): boolean {
    return (this.#incoming.get(id) ?? 0) < MAX_INCOMING;
  }

  /** Rule G23: overloaded hosts lose their leases, and the elections that follow keep them overloaded. */
  protected hasBalanceSlot(holders: readonly NodeId[], to: NodeId): boolean {
    return (
      (this.#incoming.get(to) ?? 0) < MAX_INCOMING_FOR_BALANCE &&
      holders.every((id) => (this.#moving.get(id) ?? 0) < MAX_MOVING_FOR_BALANCE)
    );
  }
}

import type { NodeId } from '../../base/names.ts';
import { balanceAllowance, spendAllowance } from './balance-pace.ts';
import { reportedVoters } from './catalogue-records.ts';
import { conditionOf, isDown } from './condition.ts';
import type {
  ClusterState,
  HostCoreOptions,
  HostFacts,
  HostRequest,
  HostStep,
  PlannerState,
  Stalls,
} from './host-io.ts';
import { PlacementPlan, type PlanInput } from './placement-plan.ts';
import { findStalls, type StallInput } from './placement-stalls.ts';
import { availableHosts, isReachable, silentAmong, targetOf } from './target.ts';

/** A plan passes over all groups, so changes are collected before it: for 50 ms, and a further second for 20,000 groups. */
const PLAN_DELAY_MS = 50;
const PLAN_DELAY_MS_PER_GROUP = 0.05;
/** No event announces that a full host has room again, so it is checked at this interval. */
const RECHECK_ROOM_MS = 5_000;
/** How long a move that its group has not acknowledged counts toward the limit of the receiving host, at least. */
const ACKNOWLEDGE_WITHIN_MS = 30_000;

/**
 * Registers this host's zone and limit. While the host leads the catalogue, it also decides which hosts are lost, and when to
 * make a {@link PlacementPlan} (docs/internals/groups.md, rules G22 and G25).
 */
export class PlacementRules {
  protected readonly facts: HostFacts;
  readonly #options: HostCoreOptions['placement'];

  constructor(facts: HostFacts, { placement }: HostCoreOptions) {
    this.facts = facts;
    this.#options = placement;
  }

  get #planDelayMs(): number {
    return PLAN_DELAY_MS + PLAN_DELAY_MS_PER_GROUP * this.facts.catalogue.listings.size;
  }

  nextRequest(state: ClusterState, step: HostStep): HostRequest | undefined {
    const { catalogue, isUpgraded, leadsCatalogue } = this.facts;
    if (this.#options === undefined || !isUpgraded) return undefined;
    const { repairAfterMs, zone, limit, usesCopies } = this.#options;
    if (!leadsCatalogue) state.planner = undefined;
    else state.planner ??= { overdueRevision: 0 };
    this.watchOutage(state, repairAfterMs, step);
    // A command contains the catalogue's index, so a new one would cancel the one in flight after every entry.
    const { attempt, planner } = state;
    const command = attempt?.request.kind === 'propose' ? attempt.request.command : undefined;
    const op = command?.op;
    const isInFlight = attempt !== undefined && attempt.retryAtMs === undefined;
    const { id } = this.facts;
    const known = catalogue.profiles.get(id);
    const isNeeded = usesCopies || catalogue.profiles.size > 0;
    if (isNeeded && (known?.zone !== zone || known.limit !== limit) && targetOf(this.facts, {}).has(id)) {
      if (op === 'register' && (isInFlight || !step.isDue(attempt?.retryAtMs ?? 0))) return attempt?.request;
      return { kind: 'propose', command: { op: 'register', id, zone, limit, seenIndex: catalogue.index } };
    }
    if (planner === undefined || catalogue.loads.placed === 0) return undefined;
    if (op === 'place' && isInFlight) return attempt.request;
    const hasFailed = command?.op === 'place' && command.seenIndex === catalogue.index;
    if (hasFailed && !step.isDue(attempt?.retryAtMs ?? 0)) return attempt?.request;
    planner.planAtMs ??= step.nowMs + this.#planDelayMs;
    if (!step.isDue(planner.planAtMs)) return undefined;
    planner.planAtMs = undefined;
    return this.#plan(state, planner, repairAfterMs, step);
  }

  #plan(state: ClusterState, planner: PlannerState, repairAfterMs: number, step: HostStep): HostRequest | undefined {
    const { facts } = this;
    const seenIndex = facts.catalogue.index;
    const hosts = availableHosts(facts);
    const silent = silentAmong(facts, hosts);
    const isLost = (id: NodeId): boolean => step.isDue(this.lostAtMs(id, state, repairAfterMs));
    const lost = state.outageSinceMs === undefined ? hosts.filter(isLost) : [];
    if (planner.awaited !== undefined && planner.awaited.overdueAtMs <= step.nowMs) {
      planner.overdueRevision = planner.awaited.revision;
      planner.awaited = undefined;
    }
    planner.stalls = this.watchMoves({ before: planner.stalls, lost, repairAfterMs }, step);
    const { overdueRevision, stalls } = planner;
    const plan = this.createPlan({
      lost,
      overdueRevision,
      stalls,
      mayBalance: silent.every((id) => lost.includes(id)),
    });
    const allowance = balanceAllowance(facts, planner, this.#planDelayMs, step);
    const changes = plan.make(allowance);
    spendAllowance(facts, planner, { allowance, changes: changes.length, mostMoving: plan.mostMoving });
    if (plan.awaitsReports) {
      planner.awaited ??= { revision: seenIndex, overdueAtMs: step.nowMs + ACKNOWLEDGE_WITHIN_MS };
      step.isDue(planner.awaited.overdueAtMs);
    } else planner.awaited = undefined;
    if (plan.awaitsRoom || hosts.some((id) => conditionOf(facts, id) === 'full'))
      step.isDue(step.nowMs + RECHECK_ROOM_MS);
    return changes.length === 0 ? undefined : { kind: 'propose', command: { op: 'place', changes, seenIndex } };
  }

  protected watchMoves(input: StallInput, step: HostStep): Stalls | undefined {
    return findStalls(this.facts, input, step);
  }

  protected createPlan(input: PlanInput): PlacementPlan {
    return new PlacementPlan(this.facts, input);
  }

  // ---------------------------------------------------------------- the conditions

  protected lostAtMs(id: NodeId, { repairsAtMs }: ClusterState, repairAfterMs: number): number {
    const dueMs = (this.facts.downSinceMs(id) ?? Number.POSITIVE_INFINITY) + repairAfterMs;
    return Math.max(dueMs, repairsAtMs ?? dueMs);
  }

  /**
   * Rule G25: the hosts of an outage return one by one, so repairs wait for as long again as it has lasted. That also covers
   * a host that was cut off itself, since it saw an outage of all others.
   */
  protected watchOutage(state: ClusterState, repairAfterMs: number, { nowMs }: HostStep): void {
    const lastedMs = nowMs - (state.outageSinceMs ?? nowMs);
    if (lastedMs > 0)
      state.repairsAtMs = Math.max(state.repairsAtMs ?? nowMs, nowMs + Math.min(lastedMs, repairAfterMs));
    state.outageSinceMs = this.isOutage(availableHosts(this.facts)) ? (state.outageSinceMs ?? nowMs) : undefined;
  }

  /**
   * Rule G25: over a third of the hosts are more likely cut off than lost, and a majority that is down has a common cause. A
   * host whose copies have all been replaced does not count, or losses that are months apart would add up.
   */
  protected isOutage(hosts: readonly NodeId[]): boolean {
    const { facts } = this;
    const { loads, listings } = facts.catalogue;
    const counted = hosts.filter((id) => loads.isTargeted(id) || isReachable(facts, id));
    if (3 * silentAmong(facts, counted).length > counted.length) return true;
    const down = counted.filter((id) => isDown(facts, id));
    if (2 * down.length <= counted.length) return false;
    // Misconfigured new hosts are the targets of moves, but never come to vote.
    const voters = new Set([...listings.values()].flatMap(reportedVoters));
    return 2 * down.filter((id) => voters.has(id)).length > counted.length;
  }
}

import type { NodeId } from '../../base/names.js';
import { balanceAllowance, spendAllowance } from './balance-pace.js';
import type {
  ClusterState,
  HostCoreOptions,
  HostFacts,
  HostRequest,
  HostStep,
  PlannerState,
  Stalls,
} from './host-io.js';
import { PlacementPlan, type PlanInput } from './placement-plan.js';
import { findStalls, type StallInput } from './placement-stalls.js';
import { availableHosts, silentAmong, targetOf } from './target.js';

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
    else state.planner ??= { repairsAtMs: step.nowMs + repairAfterMs, overdueRevision: 0 };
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
    return this.#plan(planner, repairAfterMs, step);
  }

  #plan(planner: PlannerState, repairAfterMs: number, step: HostStep): HostRequest | undefined {
    const { facts } = this;
    const seenIndex = facts.catalogue.index;
    const hosts = availableHosts(facts);
    const silent = silentAmong(facts, hosts);
    const isLost = (id: NodeId): boolean => step.isDue(this.lostAtMs(id, planner, repairAfterMs));
    // The hosts of an outage return one by one, so the wait begins again when it ends.
    if (planner.isOutage) planner.repairsAtMs = step.nowMs + repairAfterMs;
    planner.isOutage = this.isOutage(silent, hosts);
    const lost = planner.isOutage ? [] : silent.filter(isLost);
    if (planner.awaited !== undefined && planner.awaited.overdueAtMs <= step.nowMs) {
      planner.overdueRevision = planner.awaited.revision;
      planner.awaited = undefined;
    }
    planner.stalls = this.watchMoves({ before: planner.stalls, lost, repairAfterMs }, step);
    const { overdueRevision, stalls } = planner;
    const plan = this.createPlan({ lost, overdueRevision, stalls, mayBalance: lost.length === silent.length });
    const allowance = balanceAllowance(facts, planner, this.#planDelayMs, step);
    const changes = plan.make(allowance);
    spendAllowance(facts, planner, allowance, changes.length);
    if (plan.awaitsReports) {
      planner.awaited ??= { revision: seenIndex, overdueAtMs: step.nowMs + ACKNOWLEDGE_WITHIN_MS };
      step.isDue(planner.awaited.overdueAtMs);
    } else planner.awaited = undefined;
    if (hosts.some((id) => !silent.includes(id) && !facts.hasRoom(id))) step.isDue(step.nowMs + RECHECK_ROOM_MS);
    return changes.length === 0 ? undefined : { kind: 'propose', command: { op: 'place', changes, seenIndex } };
  }

  protected watchMoves(input: StallInput, step: HostStep): Stalls | undefined {
    return findStalls(this.facts, input, step);
  }

  protected createPlan(input: PlanInput): PlacementPlan {
    return new PlacementPlan(this.facts, input);
  }

  // ---------------------------------------------------------------- the conditions

  /** Rule G25: only this leader's own term counts. Before that, it may have been the one that was cut off. */
  protected lostAtMs(id: NodeId, { repairsAtMs }: PlannerState, repairAfterMs: number): number {
    return Math.max(repairsAtMs, (this.facts.silentSinceMs(id) ?? 0) + repairAfterMs);
  }

  /**
   * Rule G25: so many hosts are more likely cut off than lost, and their copies could overload the others. A host whose copies
   * have all been replaced does not count, or losses that are months apart would add up.
   */
  protected isOutage(silent: readonly NodeId[], hosts: readonly NodeId[]): boolean {
    const replaced = silent.filter((id) => !this.facts.catalogue.loads.isTargeted(id)).length;
    return 3 * (silent.length - replaced) > hosts.length - replaced;
  }
}

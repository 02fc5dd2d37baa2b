import type { HostFacts, HostStep, PlannerState } from './host-io.ts';

/** Under load, balancing makes one change in this time for each host, so its cost per host is the same in any cluster. */
const INTERVAL_PER_HOST_MS = 4_000;
const MAX_SLOWDOWN = 8;
/**
 * The cluster counts as loaded for this long after a plan has seen a new request. Clients that wait for slow responses send
 * few requests, and that must not pass for an idle cluster.
 */
const LOADED_FOR_MS = 10_000;

/**
 * How many groups a plan may change for balance now (docs/internals/groups.md, rule G23). A limit on concurrent moves does not
 * protect clients, because the moves of small groups follow each other as fast as the CPU allows. This limits their rate. It
 * has a minimum, so neither a high load nor a stuck move can stop balancing.
 *
 * @param planDelayMs the time between two plans. In a large cluster, several changes become due in it.
 */
export function balanceAllowance(facts: HostFacts, planner: PlannerState, planDelayMs: number, step: HostStep): number {
  const { clientRequests = 0 } = facts;
  const { nowMs } = step;
  if (clientRequests > (planner.pace?.requests ?? 0)) {
    planner.pace = { nextAtMs: nowMs, ...planner.pace, requests: clientRequests, untilMs: nowMs + LOADED_FOR_MS };
  }
  const { pace } = planner;
  if (pace === undefined || nowMs >= pace.untilMs) return Number.POSITIVE_INFINITY;
  // Unused time is not saved up for a burst.
  pace.nextAtMs = Math.max(pace.nextAtMs, nowMs - planDelayMs);
  return step.isDue(pace.nextAtMs) ? 1 + Math.floor((nowMs - pace.nextAtMs) / intervalMs(facts)) : 0;
}

interface MadePlan {
  readonly allowance: number;
  readonly changes: number;
  /** The most moving groups that any host has. */
  readonly mostMoving: number;
}

/**
 * Schedules the next change. Repairs and removals use up the allowance, but are not limited by it. Moves pile up if the load
 * leaves too little capacity for the usual rate, so the interval grows with their number.
 */
export function spendAllowance(facts: HostFacts, { pace }: PlannerState, plan: MadePlan): void {
  if (pace === undefined || !Number.isFinite(plan.allowance)) return;
  const slowdown = Math.min(MAX_SLOWDOWN, Math.max(1, plan.mostMoving - 1));
  pace.nextAtMs += Math.min(plan.allowance, plan.changes) * slowdown * intervalMs(facts);
}

function intervalMs({ hosts }: HostFacts): number {
  return INTERVAL_PER_HOST_MS / hosts.length;
}

import { leaseDurationMs } from '../../../base/lease.ts';
import type { Timings } from '../../../base/timings.ts';
import { shortestMs, timingsOf } from '../../engine/process-timings.ts';
import type { WorldView } from '../events.ts';
import type { MachinePlan, Plan } from '../plan.ts';

/** Facts about a world that its invariants need from the beginning. */
export interface GroundRules {
  /** The longest timings of any process. */
  readonly timings: Timings;
  /** The length of the shortest lease by the leader's clock (rule 8, lease). */
  readonly leaseMs: number;
  /** The number of voters that the cluster claims to have. Quorums are computed from it. */
  readonly size: number;
  readonly voters: readonly Pick<MachinePlan, 'id' | 'priority' | 'rate' | 'logTerm'>[];
  readonly preVote: boolean;
  /** True if the cluster is given by its size and has more voters than that (rule 3, cluster). */
  readonly hasSurplusVoters: boolean;
}

export function groundRulesOf(plan: Plan): GroundRules {
  const { cluster, machines, timings, preVote } = plan;
  const voters = machines.filter(({ observer }) => !observer);
  const size = 'size' in cluster ? cluster.size : cluster.voters.length;
  return {
    timings,
    leaseMs: leaseDurationMs(shortestMs(plan, 'electionTimeoutMinMs'), timings.maxClockDrift),
    size,
    voters,
    preVote,
    hasSurplusVoters: voters.length > size,
  };
}

/** The timings of the process that runs on a machine now. They come from the plan, not from what the process says. */
export function timingsOn({ plan, members }: WorldView, id: string): Timings {
  return timingsOf(plan, members.get(id));
}

/** Whether all clocks stay within the drift that leases allow for. */
export function clocksKeepTime({ harm }: Plan): boolean {
  return harm !== 'fastClocks';
}

/** Whether any two quorums share a voter. With more voters than the cluster's size, they need not. */
export function quorumsOverlap(plan: Plan): boolean {
  return !groundRulesOf(plan).hasSurplusVoters;
}

/** Two instants that differ by less than this are the same: the speeds of clocks cause rounding errors. */
export const ROUNDING_MS = 1e-3;

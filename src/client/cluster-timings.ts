import type { Timings } from '../base/timings.ts';
import { adviseTimings, ENOUGH_ROUND_TRIPS, type TimingsAdvice } from '../election/core/tuning/advise-timings.ts';
import {
  type Measured,
  type MeasuredWithLosses,
  NOTHING_MEASURED,
  type Spread,
  worstOf,
} from '../election/core/tuning/measured.ts';
import type { NodeReport } from '../transport/control/node-report.ts';
import type { ClusterStatus } from './cluster-status.ts';

/** The measurements of all nodes of a cluster, and the timings that follow from them. */
export interface ClusterTimings extends TimingsAdvice {
  /**
   * The timings that were judged: those of the voter with the shortest election timeout, which limits the lease. Among
   * equal ones, the leader's.
   */
  readonly timings: Timings;
  /** The worst values of any voter, since each of them may become the leader. Expired leases are counted over all voters. */
  readonly measured: Measured;
}

/** Recommends timings from one round of responses. `undefined` if no voter reports its timings. */
export function adviseCluster({ nodes }: ClusterStatus): ClusterTimings | undefined {
  const voters = nodes.filter(({ observer, timings }) => !observer && timings !== undefined);
  const [timings] = [...voters.filter(({ isLeader }) => isLeader), ...voters]
    .flatMap((voter) => voter.timings ?? [])
    .sort((one, other) => one.electionTimeoutMinMs - other.electionTimeoutMinMs);
  if (timings === undefined) return undefined;
  const of = (quantity: keyof MeasuredWithLosses): readonly Spread[] =>
    voters.flatMap((node) => measuredBy(node)[quantity] ?? []);
  // A short-lived leader has too few round trips for useful percentiles, so use them only if there are no others.
  const roundTrips = of('roundTrip').filter(({ count }) => count >= ENOUGH_ROUND_TRIPS);
  const measured: MeasuredWithLosses = {
    roundTrip: worstOf(roundTrips.length === 0 ? of('roundTrip') : roundTrips),
    eventLoopDelay: worstOf(of('eventLoopDelay')),
    persist: worstOf(of('persist')),
    ...(of('leaseGap').length > 0 && { leaseGap: totalOf(of('leaseGap')), outage: totalOf(of('outage')) }),
  };
  return { timings, measured, ...adviseTimings(measured, timings) };
}

/** Leadership usually moves when a lease expires, so no single node sees how often that happens. */
function totalOf(spreads: readonly Spread[]): Spread {
  return { ...worstOf(spreads), count: spreads.reduce((sum, { count }) => sum + count, 0) };
}

function measuredBy({ measured = NOTHING_MEASURED }: NodeReport): MeasuredWithLosses {
  return measured;
}

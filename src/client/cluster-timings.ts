import type { Timings } from '../base/timings.js';
import { adviseTimings, ENOUGH_ROUND_TRIPS, type TimingsAdvice } from '../core/tuning/advise-timings.js';
import { type Measured, NOTHING_MEASURED, type Spread, worstOf } from '../core/tuning/measured.js';
import type { NodeReport } from '../transport/control/node-report.js';
import type { ClusterStatus } from './cluster-status.js';

/** The measurements of all nodes of a cluster, and the timings that follow from them. */
export interface ClusterTimings extends TimingsAdvice {
  /**
   * The present timings: those of the leader, or of a voter while nobody leads. All nodes should have the same. {@link
   * ClusterStatus.troubles} names those that differ.
   */
  readonly timings: Timings;
  /** The worst values of any voter, since each of them may lead tomorrow. */
  readonly measured: Measured;
}

/**
 * Advises on the timings of a cluster, from one round of answers. `undefined` when no voter tells its timings. Changes
 * nothing.
 */
export function adviseCluster({ nodes, leader }: ClusterStatus): ClusterTimings | undefined {
  const voters = nodes.filter(({ observer, timings }) => !observer && timings !== undefined);
  const timings = (voters.find(({ id, isLeader }) => id === leader && isLeader) ?? voters[0])?.timings;
  if (timings === undefined) return undefined;
  const of = (quantity: keyof Measured): readonly Spread[] => voters.map((node) => measuredBy(node)[quantity]);
  // A leader of a moment has measured few round trips, and their percentiles say little. They count only if there are
  // no others.
  const roundTrips = of('roundTrip').filter(({ count }) => count >= ENOUGH_ROUND_TRIPS);
  const measured: Measured = {
    roundTrip: worstOf(roundTrips.length === 0 ? of('roundTrip') : roundTrips),
    eventLoopDelay: worstOf(of('eventLoopDelay')),
    persist: worstOf(of('persist')),
  };
  return { timings, measured, ...adviseTimings(measured, timings) };
}

function measuredBy({ measured = NOTHING_MEASURED }: NodeReport): Measured {
  return measured;
}

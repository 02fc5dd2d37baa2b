// How a leader adapts to voters whose timings differ from its own (docs/internals/election.md, rule 8, lease).
import { leaseDurationMs } from '../../base/lease.ts';
import type { Timings } from '../../base/timings.ts';

/** Enough heartbeats in a shortened lease to survive the loss of three in a row. */
const HEARTBEATS_PER_LEASE = 5;

/** How long the lease grants of a voter last. It is rounded up, because messages carry integers. */
export function grantDurationMs({ electionTimeoutMinMs }: Timings): number {
  return Math.ceil(electionTimeoutMinMs);
}

/**
 * The lease that a leader with `timings` may derive from a grant. It never exceeds the configured lease, because the
 * leader is part of its own quorum, and waits only for its own timeout after a restart.
 */
export function leaseFromGrantMs(timings: Timings, grantMs = timings.electionTimeoutMinMs): number {
  return leaseDurationMs(Math.min(grantMs, timings.electionTimeoutMinMs), timings.maxClockDrift);
}

/**
 * The heartbeat interval for a lease that may be shorter than the configured one. A lease never spans more heartbeats
 * than with the configured timings, so the record of sent rounds needs no more room.
 */
export function heartbeatIntervalFor(timings: Timings, leaseMs: number): number {
  const { heartbeatIntervalMs } = timings;
  const scaledMs = heartbeatIntervalMs * (leaseMs / leaseFromGrantMs(timings));
  return Math.min(heartbeatIntervalMs, Math.max(scaledMs, leaseMs / HEARTBEATS_PER_LEASE, 1));
}

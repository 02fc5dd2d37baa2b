import {
  type ClockComparison,
  machineClocks,
  type SteplessWallTime,
  steplessWallMs,
} from '../../../runtime/machine-clocks.js';

/**
 * An instant by both clocks (rule 8, lease). The monotonic clock counts from the start of the machine, and is the same
 * for all processes on it, so that one process can tell another when to act. Wall time goes on while the machine is
 * suspended.
 */
export interface BothClocks {
  readonly monotonicMs: number;
  readonly wallMs: number;
}

/** The end of a lease. */
export interface ProgramLeaseEnd extends BothClocks {
  /** The way in which `wallMs` was read. Another process has to read wall time in the same way to compare them. */
  readonly comparison: ClockComparison;
}

/** Reads both clocks, for a comparison with the end of a lease. */
export function readClocks(comparison: ClockComparison): BothClocks {
  const monotonicMs = machineClocks.nowMs();
  return { monotonicMs, wallMs: steplessWallMs(comparison, monotonicMs, machineClocks) };
}

/**
 * Returns the end of a lease of which `leftMs()` milliseconds are left. The clocks are read first: if this process
 * stands still in between, the result is too early, and never too late.
 */
export function leaseEndFrom(wallTime: SteplessWallTime, leftMs: () => number): ProgramLeaseEnd {
  const monotonicMs = machineClocks.nowMs();
  const wallMs = wallTime.readMs(monotonicMs);
  const left = leftMs();
  return { monotonicMs: monotonicMs + left, wallMs: wallMs + left, comparison: wallTime.comparison };
}

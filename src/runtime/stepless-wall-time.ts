import { type MachineClocks, UPTIME_STEP_MS } from './machine-clocks.js';

/** Clocks that disagree by less than this are trusted. Uptime is too coarse to tell such a small step from a sleep. */
const TOLERANCE_MS = 2 * UPTIME_STEP_MS;

/**
 * A record of how far a machine's clocks were apart when they last disagreed. It holds for all threads and processes
 * whose monotonic time has the same origin.
 */
export interface ClockComparison {
  /** The sum of all steps by which wall time was set: forward counts positive, back negative. */
  readonly stepsMs: number;
  /** Wall time minus monotonic time. Changes when somebody sets the clock, and when the machine sleeps. */
  readonly wallAheadMs: number;
  /** The time that the machine had slept since it was started, at least. Undefined where it cannot tell. */
  readonly sleptMs: number | undefined;
}

/** Compares the clocks for the first time. Earlier steps are unknown and do not matter. */
export function compareClocks(clocks: MachineClocks): ClockComparison {
  return { stepsMs: 0, wallAheadMs: clocks.wallMs() - clocks.nowMs(), sleptMs: sleepOf(clocks)?.leastMs };
}

/**
 * Reads wall time without the steps by which it was set.
 *
 * It goes on while the machine sleeps, which ends a lease (rule 8, lease). A time service that sets the clock moves it
 * by {@link TOLERANCE_MS} at most. Some machines cannot tell their uptime. There, a clock that jumped forward may have
 * been asleep, and is treated as if it had been: a lease that ends too early does no harm.
 *
 * @param nowMs monotonic time, read a moment ago.
 */
export function steplessWallMs(last: ClockComparison, nowMs: number, clocks: MachineClocks): number {
  const wallMs = clocks.wallMs();
  const comparison = agree(last, wallMs - nowMs) ? last : compareAgain(last, wallMs, clocks);
  return wallMs - comparison.stepsMs;
}

/** Remembers the last {@link ClockComparison}, and so reads {@link steplessWallMs} again and again. */
export class SteplessWallTime {
  readonly #clocks: MachineClocks;
  #comparison: ClockComparison;

  constructor(clocks: MachineClocks) {
    this.#clocks = clocks;
    this.#comparison = compareClocks(clocks);
  }

  /** The record that another thread or process needs in order to read the same time. */
  get comparison(): ClockComparison {
    return this.#comparison;
  }

  /** {@inheritDoc steplessWallMs} */
  readMs(nowMs: number): number {
    const wallMs = this.#clocks.wallMs();
    if (!agree(this.#comparison, wallMs - nowMs)) {
      this.#comparison = compareAgain(this.#comparison, wallMs, this.#clocks);
    }
    return wallMs - this.#comparison.stepsMs;
  }
}

function agree(last: ClockComparison, wallAheadMs: number): boolean {
  return Math.abs(wallAheadMs - last.wallAheadMs) < TOLERANCE_MS;
}

/**
 * Compares the clocks anew. Reads the monotonic clock once more, because this process may have been suspended between
 * reading the first clock and the second.
 */
function compareAgain(last: ClockComparison, wallMs: number, clocks: MachineClocks): ClockComparison {
  const wallAheadMs = wallMs - clocks.nowMs();
  if (agree(last, wallAheadMs)) return last;
  const movedMs = wallAheadMs - last.wallAheadMs;
  const sleep = sleepOf(clocks);
  // A machine's total sleep never shrinks. If it seems to, this process was moved to another machine, and the uptime
  // says nothing about the time that it was away.
  const isKnown = sleep !== undefined && last.sleptMs !== undefined && sleep.mostMs >= last.sleptMs;
  const sleptMs = isKnown ? sleep.mostMs - last.sleptMs : Math.max(0, movedMs);
  return { stepsMs: last.stepsMs + movedMs - sleptMs, wallAheadMs, sleptMs: sleep?.leastMs };
}

/**
 * The time that the machine has slept since it was started. It lies between two bounds, since the clocks are read one
 * after the other.
 */
function sleepOf(clocks: MachineClocks): { readonly leastMs: number; readonly mostMs: number } | undefined {
  const beforeMs = clocks.nowMs();
  const uptimeMs = clocks.uptimeMs();
  if (uptimeMs === undefined) return undefined;
  return { leastMs: uptimeMs - clocks.nowMs(), mostMs: uptimeMs + UPTIME_STEP_MS - beforeMs };
}

import { readFileSync } from 'node:fs';

/** A machine's clocks, in milliseconds. Each has a different weakness. */
export interface MachineClocks {
  /** Monotonic time, from any origin. It stops while the machine is suspended. */
  nowMs(): number;
  /** Wall time. It advances while the machine is suspended, but operators and time services adjust it. */
  wallMs(): number;
  /**
   * Time since boot. It advances while the machine is suspended and cannot be set, but its resolution is
   * `UPTIME_STEP_MS`, and it is a hundred times slower to read than the others. Only available on Linux.
   */
  uptimeMs(): number | undefined;
}

/** The resolution of the uptime, which is rounded down. */
export const UPTIME_STEP_MS = 10;

/** The clocks of this machine. Their origins are the same in all its threads and processes. */
export const machineClocks: MachineClocks = {
  nowMs: () => Number(process.hrtime.bigint()) / 1e6,
  wallMs: () => Date.now(),
  uptimeMs: readUptimeMs,
};

/**
 * Reads the uptime from /proc, which only Linux has. `os.uptime()` is no substitute: where it cannot read the same file
 * it gives whole seconds, and on other systems it is computed from wall time.
 */
function readUptimeMs(): number | undefined {
  if (process.platform !== 'linux') return undefined;
  return uptimeFrom(read('/proc/uptime'), read('/proc/self/timens_offsets'));
}

/**
 * Parses the uptime, in milliseconds, from /proc/uptime and /proc/self/timens_offsets.
 *
 * The second file matters for a process restored from a checkpoint. It gets a time namespace in which its clocks
 * continue as if it had never been paused. With the offset subtracted, the uptime shows the gap.
 */
export function uptimeFrom(uptime: string, offsets: string): number | undefined {
  const seconds = /^\d+\.\d\d/.exec(uptime)?.[0];
  if (seconds === undefined) return undefined;
  const [, offsetSeconds = 0, offsetNs = 0] = /^boottime +(-?\d+) +(\d+)/m.exec(offsets) ?? [];
  return (Number(seconds) - Number(offsetSeconds)) * 1000 - Number(offsetNs) / 1e6;
}

/** Returns an empty string if the file cannot be read. */
function read(path: string): string {
  try {
    return readFileSync(path, 'latin1');
  } catch {
    return '';
  }
}

/** Smaller differences are ignored, since the uptime is too coarse to distinguish such a step from a suspend. */
const TOLERANCE_MS = 2 * UPTIME_STEP_MS;

/**
 * The offsets between a machine's clocks when they last diverged. Valid in all threads and processes whose monotonic
 * time has the same origin.
 */
export interface ClockComparison {
  /** The sum of all steps by which wall time was set: forward counts positive, back negative. */
  readonly stepsMs: number;
  /** Wall time minus monotonic time. Changes when the clock is set, and when the machine is suspended. */
  readonly wallAheadMs: number;
  /** A lower bound of the total suspended time since boot. Undefined if the uptime is unavailable. */
  readonly sleptMs: number | undefined;
}

/** Compares the clocks for the first time. Earlier steps are unknown and do not matter. */
export function compareClocks(clocks: MachineClocks): ClockComparison {
  return { stepsMs: 0, wallAheadMs: clocks.wallMs() - clocks.nowMs(), sleptMs: sleepOf(clocks)?.leastMs };
}

/**
 * Reads wall time without the steps by which it was set.
 *
 * It advances while the machine is suspended, which ends a lease (rule 8, lease). Setting the clock moves it by at most
 * {@link TOLERANCE_MS}. Where the uptime is unavailable, a forward jump is treated as a suspend, since a lease that
 * ends too early is safe.
 *
 * @param nowMs monotonic time, read a moment ago.
 */
export function steplessWallMs(last: ClockComparison, nowMs: number, clocks: MachineClocks): number {
  const wallMs = clocks.wallMs();
  const comparison = agree(last, wallMs - nowMs) ? last : compareAgain(last, wallMs, clocks);
  return wallMs - comparison.stepsMs;
}

/** Reads {@link steplessWallMs} repeatedly, and keeps the latest {@link ClockComparison}. */
export class SteplessWallTime {
  readonly #clocks: MachineClocks;
  #comparison: ClockComparison;

  constructor(clocks: MachineClocks) {
    this.#clocks = clocks;
    this.#comparison = compareClocks(clocks);
  }

  /** What another thread or process needs to read the same time. */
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

/** Reads the monotonic clock again, since this process may have been paused between the first two reads. */
function compareAgain(last: ClockComparison, wallMs: number, clocks: MachineClocks): ClockComparison {
  const wallAheadMs = wallMs - clocks.nowMs();
  if (agree(last, wallAheadMs)) return last;
  const movedMs = wallAheadMs - last.wallAheadMs;
  const sleep = sleepOf(clocks);
  // A machine's total suspended time never shrinks. If it seems to, this process was migrated to another machine, and
  // the uptime says nothing about how long it was paused.
  const isKnown = sleep !== undefined && last.sleptMs !== undefined && sleep.mostMs >= last.sleptMs;
  const sleptMs = isKnown ? sleep.mostMs - last.sleptMs : Math.max(0, movedMs);
  return { stepsMs: last.stepsMs + movedMs - sleptMs, wallAheadMs, sleptMs: sleep?.leastMs };
}

/** Bounds of the total suspended time since boot. It is not exact, since the clocks are read one after the other. */
function sleepOf(clocks: MachineClocks): { readonly leastMs: number; readonly mostMs: number } | undefined {
  const beforeMs = clocks.nowMs();
  const uptimeMs = clocks.uptimeMs();
  if (uptimeMs === undefined) return undefined;
  return { leastMs: uptimeMs - clocks.nowMs(), mostMs: uptimeMs + UPTIME_STEP_MS - beforeMs };
}

import { readFileSync } from 'node:fs';

/** The clocks of a machine, in milliseconds. Each has a weakness, and no two have the same one. */
export interface MachineClocks {
  /** Monotonic time, from any origin. It stands still while the machine is suspended. */
  nowMs(): number;
  /** Wall time. It goes on while the machine is suspended, but people and time services set it forward and back. */
  wallMs(): number;
  /**
   * Time since the machine was started. It goes on while the machine is suspended, and nobody can set it. But it only
   * advances in steps of {@link UPTIME_STEP_MS}, and reading it takes a hundred times as long as reading the others.
   * Undefined where the machine cannot tell (all but Linux).
   */
  uptimeMs(): number | undefined;
}

/** The step in which a machine tells its uptime, in milliseconds. The uptime is rounded down to it. */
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
 * The uptime of the machine, in milliseconds, out of the contents of /proc/uptime and /proc/self/timens_offsets.
 *
 * The second file matters for a process that was restored from a checkpoint. Such a process gets a time namespace, in
 * which its clocks go on as if it had never stood still. With the namespace's offset taken out, the uptime shows the
 * gap.
 */
export function uptimeFrom(uptime: string, offsets: string): number | undefined {
  const seconds = /^\d+\.\d\d/.exec(uptime)?.[0];
  if (seconds === undefined) return undefined;
  const [, offsetSeconds = 0, offsetNs = 0] = /^boottime +(-?\d+) +(\d+)/m.exec(offsets) ?? [];
  return (Number(seconds) - Number(offsetSeconds)) * 1000 - Number(offsetNs) / 1e6;
}

/** Reads a file; an empty text if there is none. */
function read(path: string): string {
  try {
    return readFileSync(path, 'latin1');
  } catch {
    return '';
  }
}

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

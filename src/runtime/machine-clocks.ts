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

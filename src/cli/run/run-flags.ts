import { leaseDurationMs } from '../../base/lease.ts';
import { DEFAULT_TIMINGS, type Timings } from '../../base/timings.ts';
import { UsageError } from '../exit.ts';
import type { Flags, FlagValues } from '../flags/flags.ts';
import type { Margins } from './guard/watchdog.ts';
import { ON_EXIT, type OnExit } from './supervisor.ts';

export const PROGRAM_FLAGS = {
  'on-exit': {
    value: 'ACTION',
    help: 'when the program exits by itself: restart, stay, step-down or exit',
    default: 'restart',
  },
  grace: { value: 'TIME', help: 'time from SIGTERM to SIGKILL in a planned handover', default: '5s' },
  'warn-before': {
    value: 'TIME',
    help: 'send SIGTERM when this much of the lease is left',
    default: '40 % of the lease',
  },
  'kill-before': {
    value: 'TIME',
    help: 'send SIGKILL when this much of the lease is left',
    default: '20 % of the lease',
  },
} as const satisfies Flags;

const DEFAULT_GRACE_MS = 5_000;
const WARN_SHARE = 0.4;
const KILL_SHARE = 0.2;
/** The minimum `--kill-before`. A watchdog checks every 10 ms, and may be late on a busy machine. */
const MIN_KILL_MS = 20;

export function defaultMargins(leaseMs: number): Margins {
  const killMs = Math.max(MIN_KILL_MS, leaseMs * KILL_SHARE);
  return { warnMs: Math.max(killMs, leaseMs * WARN_SHARE), killMs };
}

/**
 * A lease without voters may be renewed with only a third of it left, and one renewal may fail (rule J1), so the program
 * is signalled later than usual.
 */
export function marginsWithoutVoters(leaseMs: number): Margins {
  return { warnMs: Math.max(MIN_KILL_MS, leaseMs * 0.15), killMs: Math.max(MIN_KILL_MS, leaseMs * 0.1) };
}

/**
 * Fits the margins to a lease that a voter with shorter timings has cut down (rule 8). The configured ones could exceed
 * that whole lease, and the program would never run.
 */
export function fitMargins(
  margins: Margins,
  lease: { readonly configuredMs: number; readonly currentMs: number },
): Margins {
  if (lease.currentMs >= lease.configuredMs) return margins;
  const limits = defaultMargins(lease.currentMs);
  return { warnMs: Math.min(margins.warnMs, limits.warnMs), killMs: Math.min(margins.killMs, limits.killMs) };
}

/** @throws UsageError if the margins leave no time to kill the program, or would stop it in a healthy cluster. */
export function readMarginFlags(flags: FlagValues, timings: Partial<Timings>): Margins {
  const { electionTimeoutMinMs, maxClockDrift, heartbeatIntervalMs } = { ...DEFAULT_TIMINGS, ...timings };
  const leaseMs = leaseDurationMs(electionTimeoutMinMs, maxClockDrift);
  const warnMs = flags.durationMs('warn-before') ?? leaseMs * WARN_SHARE;
  const killMs = flags.durationMs('kill-before') ?? leaseMs * KILL_SHARE;
  if (killMs < MIN_KILL_MS) {
    throw new UsageError(
      `--kill-before is ${Math.floor(killMs)} ms: give ${MIN_KILL_MS}ms or more, since killing takes time too`,
    );
  }
  if (warnMs < killMs)
    throw new UsageError(
      `--warn-before (${Math.floor(warnMs)} ms) is less than --kill-before (${Math.ceil(killMs)} ms)`,
    );
  // The lease is renewed once per heartbeat interval, so up to that much of it is always used up.
  if (warnMs + heartbeatIntervalMs * 1.5 > leaseMs) {
    throw new UsageError(
      `--warn-before (${Math.round(warnMs)} ms) leaves no room between heartbeats (${heartbeatIntervalMs} ms) in a lease ` +
        `of ${Math.round(leaseMs)} ms: the program would be stopped in a healthy cluster`,
    );
  }
  return { warnMs, killMs };
}

export function readGraceFlag(flags: FlagValues): number {
  return flags.durationMs('grace') ?? DEFAULT_GRACE_MS;
}

export function readOnExitFlag(flags: FlagValues): OnExit {
  const policy = flags.text('on-exit') ?? 'restart';
  const known = ON_EXIT.find((each) => each === policy);
  if (known !== undefined) return known;
  throw new UsageError(
    `--on-exit is ${JSON.stringify(policy)}: give ${ON_EXIT.slice(0, -1).join(', ')} or ${ON_EXIT.at(-1)}`,
  );
}

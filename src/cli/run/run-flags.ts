import { leaseDurationMs } from '../../base/lease.js';
import { DEFAULT_TIMINGS, isTimingsName, RELAXED_TIMINGS, type Timings } from '../../base/timings.js';
import { UsageError } from '../exit.js';
import type { Flags, FlagValues } from '../flags/flags.js';
import type { Margins } from './guard/watchdog.js';
import { ON_EXIT, type OnExit } from './supervisor.js';

export const NODE_FLAGS = {
  cluster: { short: 'c', value: 'NAME', env: 'GRAFT_CLUSTER', help: "the cluster's name" },
  voters: { value: 'IDS', env: 'GRAFT_VOTERS', help: 'ids of all voters, with commas between; the same on every node' },
  size: { value: 'N', help: 'the number of voters, in place of --voters' },
  id: { value: 'ID', help: 'id of this node, one of the voters' },
  log: { value: 'FILE', help: 'file for its term and vote; must survive restarts' },
  priority: { value: 'N', help: 'a higher one takes over first; 0 never leads', default: '1' },
  'first-term': { value: 'N', help: 'the least term in which a new log votes', default: 'the time in ms' },
  'allow-step-down': { help: 'lets graft step-down make this node hand over' },
  metrics: { value: 'HOST:PORT', help: 'serves /metrics there, for Prometheus; needs prom-client' },
} as const satisfies Flags;

export const PROGRAM_FLAGS = {
  'on-exit': {
    value: 'WHAT',
    help: 'when the program ends by itself: restart, stay, step-down or exit',
    default: 'restart',
  },
  grace: { value: 'TIME', help: 'from SIGTERM to SIGKILL at a planned end', default: '5s' },
  'warn-before': { value: 'TIME', help: 'SIGTERM when the lease has this left', default: '40 % of the lease' },
  'kill-before': { value: 'TIME', help: 'SIGKILL when the lease has this left', default: '20 % of the lease' },
} as const satisfies Flags;

export const TIMING_FLAGS = {
  timings: {
    value: 'NAME',
    help: 'default; or relaxed, for programs that can wait some seconds for a new leader',
    default: 'default',
  },
  'election-timeout-min': {
    value: 'TIME',
    help: 'shortest election timeout, and length of a promise to a leader',
    default: '500ms; relaxed: 3s',
  },
  'election-timeout-max': { value: 'TIME', help: 'longest election timeout', default: 'twice the shortest' },
  'heartbeat-interval': {
    value: 'TIME',
    help: 'time between two heartbeats of the leader',
    default: '100ms; relaxed: 300ms',
  },
} as const satisfies Flags;

export const SERVING_FLAGS = {
  listen: { value: 'HOST:PORT', help: 'where this node listens, if not at its own address among the peers' },
} as const satisfies Flags;

const DEFAULT_GRACE_MS = 5_000;
const WARN_SHARE = 0.4;
const KILL_SHARE = 0.2;
/** The shortest `--kill-before`. A watchdog looks every 10 ms, and may be late on a busy machine. */
const LEAST_KILL_MS = 20;

/**
 * Reads the timings.
 * @throws UsageError for an unknown name.
 */
export function readTimingFlags(given: FlagValues): Partial<Timings> {
  const name = given.text('timings') ?? 'default';
  if (!isTimingsName(name)) throw new UsageError(`--timings is ${JSON.stringify(name)}: give default or relaxed`);
  const [min, max] = [given.durationMs('election-timeout-min'), given.durationMs('election-timeout-max')];
  const heartbeatIntervalMs = given.durationMs('heartbeat-interval');
  return {
    ...(name === 'relaxed' && RELAXED_TIMINGS),
    ...(min !== undefined && { electionTimeoutMinMs: min }),
    // A user who raises the minimum wants the maximum to rise with it.
    ...((max ?? min) !== undefined && { electionTimeoutMaxMs: max ?? (min ?? 0) * 2 }),
    ...(heartbeatIntervalMs !== undefined && { heartbeatIntervalMs }),
  };
}

/** Returns the default margins for a lease of `leaseMs` milliseconds. */
export function defaultMargins(leaseMs: number): Margins {
  const killMs = Math.max(LEAST_KILL_MS, leaseMs * KILL_SHARE);
  return { warnMs: Math.max(killMs, leaseMs * WARN_SHARE), killMs };
}

/**
 * Returns the margins for a lease on JetStream. It is renewed when a third of it is left, and a renewal may fail once
 * (docs/internals/pools.md, rule J1), so the program is told late.
 */
export function marginsOnJetstream(leaseMs: number): Margins {
  return { warnMs: Math.max(LEAST_KILL_MS, leaseMs * 0.15), killMs: Math.max(LEAST_KILL_MS, leaseMs * 0.1) };
}

/**
 * Reads the margins.
 * @throws UsageError when they leave no time to kill the program, or would end it while all is well.
 */
export function readMarginFlags(given: FlagValues, timings: Partial<Timings>): Margins {
  const { electionTimeoutMinMs, maxClockDrift, heartbeatIntervalMs } = { ...DEFAULT_TIMINGS, ...timings };
  const leaseMs = leaseDurationMs(electionTimeoutMinMs, maxClockDrift);
  const warnMs = given.durationMs('warn-before') ?? leaseMs * WARN_SHARE;
  const killMs = given.durationMs('kill-before') ?? leaseMs * KILL_SHARE;
  if (killMs < LEAST_KILL_MS) {
    throw new UsageError(
      `--kill-before is ${killMs} ms: give ${LEAST_KILL_MS}ms or more, since to kill takes time too`,
    );
  }
  if (warnMs < killMs) throw new UsageError(`--warn-before (${warnMs} ms) is less than --kill-before (${killMs} ms)`);
  // The lease is prolonged once in a heartbeat interval, so it is always shorter by up to that much.
  if (warnMs + heartbeatIntervalMs * 1.5 > leaseMs) {
    throw new UsageError(
      `--warn-before (${Math.round(warnMs)} ms) leaves no room between heartbeats (${heartbeatIntervalMs} ms) in a lease ` +
        `of ${Math.round(leaseMs)} ms: the program would be told to end while all is well`,
    );
  }
  return { warnMs, killMs };
}

export function readGraceFlag(given: FlagValues): number {
  return given.durationMs('grace') ?? DEFAULT_GRACE_MS;
}

export function readOnExitFlag(given: FlagValues): OnExit {
  const policy = given.text('on-exit') ?? 'restart';
  const known = ON_EXIT.find((each) => each === policy);
  if (known !== undefined) return known;
  throw new UsageError(
    `--on-exit is ${JSON.stringify(policy)}: give ${ON_EXIT.slice(0, -1).join(', ')} or ${ON_EXIT.at(-1)}`,
  );
}

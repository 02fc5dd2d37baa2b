import { GraftError } from './errors.js';
import { leaseDurationMs } from './lease.js';
import { describe } from './names.js';
import type { OptionGroup, OptionNames } from './options.js';
import { checkOptions } from './options.js';

/** The times that an election goes by. All in milliseconds. */
export interface Timings {
  /**
   * The length of a voter's promise to the leader that it has heard (rule 7, stickiness), and of the heir's wait before
   * it campaigns (rule 10, heir). Failover takes about this long. Default 500.
   */
  readonly electionTimeoutMinMs: number;
  /** The longest random election timeout (rule 5), and the wait of a node whose log is new (rule 7). Default 1000. */
  readonly electionTimeoutMaxMs: number;
  /** The time between two heartbeats of a leader (rule 5). At most half of the lease. Default 100. */
  readonly heartbeatIntervalMs: number;
  /**
   * The longest wait before an unanswered request is repeated (rule 6, pre-vote). Each wait is drawn at random, from
   * half of this to all of it. Default: 0.3 of the heartbeat interval, 1 at least.
   */
  readonly requestIntervalMs: number;
  /**
   * The most that any clock runs fast or slow, as a fraction from 0 to 0.25 (rule 8, lease). The lease is
   * `electionTimeoutMinMs * (1 - maxClockDrift) / (1 + maxClockDrift)`. Default 0.05.
   */
  readonly maxClockDrift: number;
}

/**
 * Timings that are chosen by name: `default`; or `relaxed`, for work that can wait some seconds for a new leader, on
 * event loops that are blocked for as long. See {@link RELAXED_TIMINGS}.
 */
export type TimingsName = 'default' | 'relaxed';

export const TIMINGS_GROUP: OptionGroup = {
  prefix: 'timings.',
  names: {
    electionTimeoutMinMs: true,
    electionTimeoutMaxMs: true,
    heartbeatIntervalMs: true,
    requestIntervalMs: true,
    maxClockDrift: true,
  } satisfies OptionNames<Timings>,
};

export const DEFAULT_TIMINGS: Omit<Timings, 'requestIntervalMs'> = Object.freeze({
  electionTimeoutMinMs: 500,
  electionTimeoutMaxMs: 1000,
  heartbeatIntervalMs: 100,
  maxClockDrift: 0.05,
});

/**
 * A leader survives a block of its event loop of 2 s. A new leader is there 3 s after a crash, and 6 s after a first
 * start. A planned handover takes as long as with the defaults.
 */
export const RELAXED_TIMINGS: typeof DEFAULT_TIMINGS = Object.freeze({
  electionTimeoutMinMs: 3000,
  electionTimeoutMaxMs: 6000,
  heartbeatIntervalMs: 300,
  maxClockDrift: 0.05,
});

const NAMED_TIMINGS: Readonly<Record<TimingsName, typeof DEFAULT_TIMINGS>> = {
  default: DEFAULT_TIMINGS,
  relaxed: RELAXED_TIMINGS,
};

/** The default request interval, as a fraction of the heartbeat interval. */
const REQUESTS_PER_HEARTBEAT = 0.3;
/** The longest timing that is accepted. Beyond it a failover takes minutes: somebody has mistaken the unit. */
export const MAX_TIMING_MS = 600_000;

export function isTimingsName(value: unknown): value is TimingsName {
  return typeof value === 'string' && Object.hasOwn(NAMED_TIMINGS, value);
}

/** @throws GraftError `INVALID_OPTION` (a value, or a name) or `CONTRADICTING_TIMINGS` (two of them, both printed). */
export function parseTimings(timingsOrName: TimingsName | Partial<Timings>): Timings {
  const given: Partial<Timings> = isTimingsName(timingsOrName) ? NAMED_TIMINGS[timingsOrName] : timingsOrName;
  if (typeof given !== 'object' || given === null) {
    throw new GraftError(
      'INVALID_OPTION',
      `timings is ${describe(given)}: give 'default', 'relaxed', or an object with values in milliseconds`,
    );
  }
  checkOptions(given, TIMINGS_GROUP);
  const {
    electionTimeoutMinMs = DEFAULT_TIMINGS.electionTimeoutMinMs,
    electionTimeoutMaxMs = DEFAULT_TIMINGS.electionTimeoutMaxMs,
    heartbeatIntervalMs = DEFAULT_TIMINGS.heartbeatIntervalMs,
    requestIntervalMs = Math.max(1, heartbeatIntervalMs * REQUESTS_PER_HEARTBEAT),
    maxClockDrift = DEFAULT_TIMINGS.maxClockDrift,
  } = given;
  const timings: Timings = {
    electionTimeoutMinMs,
    electionTimeoutMaxMs,
    heartbeatIntervalMs,
    requestIntervalMs,
    maxClockDrift,
  };
  for (const name of [
    'electionTimeoutMinMs',
    'electionTimeoutMaxMs',
    'heartbeatIntervalMs',
    'requestIntervalMs',
  ] as const) {
    const value = timings[name];
    if (typeof value !== 'number' || !(value >= 1 && value <= MAX_TIMING_MS)) {
      throw new GraftError(
        'INVALID_OPTION',
        `timings.${name} is ${describe(value)}: milliseconds, from 1 to ${MAX_TIMING_MS}`,
      );
    }
  }
  if (typeof maxClockDrift !== 'number' || !(maxClockDrift >= 0 && maxClockDrift <= 0.25)) {
    throw new GraftError(
      'INVALID_OPTION',
      `timings.maxClockDrift is ${describe(maxClockDrift)}: a fraction from 0 to 0.25`,
    );
  }
  if (electionTimeoutMaxMs < electionTimeoutMinMs) {
    throw new GraftError(
      'CONTRADICTING_TIMINGS',
      `timings.electionTimeoutMaxMs (${electionTimeoutMaxMs}) is less than electionTimeoutMinMs (${electionTimeoutMinMs})`,
    );
  }
  const leaseMs = leaseDurationMs(electionTimeoutMinMs, maxClockDrift);
  if (heartbeatIntervalMs * 2 > leaseMs) {
    throw new GraftError(
      'CONTRADICTING_TIMINGS',
      `timings.heartbeatIntervalMs (${heartbeatIntervalMs}) is more than half of the lease (${leaseMs.toFixed(1)}, from ` +
        `electionTimeoutMinMs ${electionTimeoutMinMs} and maxClockDrift ${maxClockDrift}): one lost heartbeat would end ` +
        'leadership; lower heartbeatIntervalMs or raise electionTimeoutMinMs',
    );
  }
  if (requestIntervalMs > electionTimeoutMinMs) {
    throw new GraftError(
      'CONTRADICTING_TIMINGS',
      `timings.requestIntervalMs (${requestIntervalMs}) is more than electionTimeoutMinMs (${electionTimeoutMinMs}): ` +
        'a lost request would never be repeated in time',
    );
  }
  return Object.freeze(timings);
}

import { GraftError } from './errors.ts';
import { leaseDurationMs } from './lease.ts';
import { checkOptions, invalidOption, milliseconds, numberIn, type OptionGroup, type OptionTable } from './options.ts';

/** The timings of an election, in milliseconds. */
export interface Timings {
  /**
   * How long a voter's lease grant to the leader lasts (rule 7, stickiness), and how long the designated successor
   * waits before it campaigns (rule 10, heir). Failover takes about this long. Default 500.
   */
  readonly electionTimeoutMinMs: number;
  /**
   * The maximum random election timeout (rule 5), and the startup wait of a node with a new log (rule 7). Default 1000.
   */
  readonly electionTimeoutMaxMs: number;
  /** The time between two heartbeats of a leader (rule 5). At most half of the lease. Default 100. */
  readonly heartbeatIntervalMs: number;
  /**
   * The maximum delay before an unanswered request is retried (rule 6, pre-vote). Each delay is random, from 50 to 100
   * % of this. Default: 0.3 of the heartbeat interval, and at least 1.
   */
  readonly requestIntervalMs: number;
  /**
   * The maximum rate at which any clock runs fast or slow, as a fraction from 0 to 0.25 (rule 8, lease). The lease is
   * `electionTimeoutMinMs * (1 - maxClockDrift) / (1 + maxClockDrift)`. Default 0.05.
   */
  readonly maxClockDrift: number;
}

/**
 * A timing preset. `relaxed` suits work that can wait a few seconds for a new leader, on event loops that may block for
 * as long. See docs/operations/timings.md.
 */
export type TimingsName = 'default' | 'relaxed';

/** The longest accepted timing. Beyond it a failover takes minutes, so the unit is probably wrong. */
export const MAX_TIMING_MS = 600_000;

const TIMING = milliseconds(1, MAX_TIMING_MS);
export const TIMINGS_GROUP: OptionGroup = {
  prefix: 'timings.',
  names: {
    electionTimeoutMinMs: TIMING,
    electionTimeoutMaxMs: TIMING,
    heartbeatIntervalMs: TIMING,
    requestIntervalMs: TIMING,
    maxClockDrift: numberIn(0, 0.25, 'a fraction from 0 to 0.25'),
  } satisfies OptionTable<Timings>,
};

/** The timings of a node that is given none. docs/operations/timings.md explains when to choose others. */
export const DEFAULT_TIMINGS: Omit<Timings, 'requestIntervalMs'> = Object.freeze({
  electionTimeoutMinMs: 500,
  electionTimeoutMaxMs: 1000,
  heartbeatIntervalMs: 100,
  maxClockDrift: 0.05,
});

/**
 * A leader survives a 2 s block of its event loop. A new leader is elected 3 s after a crash, and 6 s after a first
 * start. A leadership transfer is as fast as with the defaults.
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

export function isTimingsName(value: unknown): value is TimingsName {
  return typeof value === 'string' && Object.hasOwn(NAMED_TIMINGS, value);
}

/** @throws GraftError `INVALID_OPTION` for a bad name or value, `CONTRADICTING_TIMINGS` for a bad combination. */
export function parseTimings(timingsOrName: TimingsName | Partial<Timings>): Timings {
  const given: Partial<Timings> = isTimingsName(timingsOrName) ? NAMED_TIMINGS[timingsOrName] : timingsOrName;
  if (typeof given !== 'object' || given === null) {
    throw invalidOption('timings', given, "give 'default', 'relaxed', or an object with values in milliseconds");
  }
  checkOptions(given, TIMINGS_GROUP);
  const {
    electionTimeoutMinMs = DEFAULT_TIMINGS.electionTimeoutMinMs,
    electionTimeoutMaxMs = DEFAULT_TIMINGS.electionTimeoutMaxMs,
    heartbeatIntervalMs = DEFAULT_TIMINGS.heartbeatIntervalMs,
    requestIntervalMs = Math.max(1, heartbeatIntervalMs * REQUESTS_PER_HEARTBEAT),
    maxClockDrift = DEFAULT_TIMINGS.maxClockDrift,
  } = given;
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
  return Object.freeze({
    electionTimeoutMinMs,
    electionTimeoutMaxMs,
    heartbeatIntervalMs,
    requestIntervalMs,
    maxClockDrift,
  });
}

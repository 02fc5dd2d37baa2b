import { leaseDurationMs } from '../../../base/lease.ts';
import { DEFAULT_TIMINGS, MAX_TIMING_MS, type Timings } from '../../../base/timings.ts';
import { type Measured, type MeasuredWithLosses, NO_SPREAD, RECURRING } from './measured.ts';

/** How well the timings suit the measurements. */
export type TimingsVerdict =
  /** Leaders will be lost, or elections will fail, even though nothing is broken. */
  | 'tooTight'
  | 'fits'
  /** Failover takes much longer than it has to. */
  | 'needlesslySlack'
  /** Too little was measured for a verdict. */
  | 'notEnoughSamples';

/** Timings to use on every node, as options of `Node.start`. */
export type RecommendedTimings = Pick<Timings, 'electionTimeoutMinMs' | 'electionTimeoutMaxMs' | 'heartbeatIntervalMs'>;

/** One step of the calculation. */
export interface TimingsReason {
  /** The name of the check, or of the timing that follows from it. */
  readonly about: 'lease' | 'election' | keyof RecommendedTimings;
  /** The values and the reasoning, for people to read. */
  readonly text: string;
}

/** A verdict on timings, and the timings that would suit what was measured. */
export interface TimingsAdvice {
  readonly verdict: TimingsVerdict;
  /**
   * The shortest timings that leave room for two lost heartbeats, and for one failed election. They are advice only:
   * present timings that fit can stay as they are. Undefined while too little was measured.
   */
  readonly recommended: RecommendedTimings | undefined;
  /** The checks of the present timings, then the steps to the recommended ones. Or what is missing for them. */
  readonly reasons: readonly TimingsReason[];
}

/** The minimum number of samples for a meaningful 99th percentile. */
export const ENOUGH_ROUND_TRIPS = 200;
/** Fewer samples are enough if even the median is too long. */
const ENOUGH_WHEN_HOPELESS = 5;
/** Round trips of an election: pre-vote, vote, first heartbeat. */
const ROUND_TRIPS_OF_ELECTION = 3;
/** Writes of an election, one after the other: the candidate's own vote, then the voters'. */
const WRITES_OF_ELECTION = 2;
/** The broadcast time has to be an order of magnitude less than the election timeout (diss. 3.9). */
const ROUND_TRIPS_PER_TIMEOUT = 10;
/** The election timeout has room for this many elections: the first may fail. */
const ELECTIONS_PER_TIMEOUT = 2;
/**
 * The number of heartbeats in a lease. Two can be lost in a row, and a third of the lease is left for a round trip and
 * a stall.
 */
const HEARTBEATS_PER_LEASE = 4.5;
/** The lease is this many times a round trip and a stall. */
const STALLS_PER_LEASE = 3;
/** The lease is this many times an interruption that it must survive, which leaves room for a heartbeat interval. */
const GAPS_PER_LEASE = 1.5;
/** The lowest election timeout that the Raft paper calls conservative on any network (section 9.3). */
const MIN_TIMEOUT_MS = 150;
/** The maximum timeout is twice the minimum, so that votes rarely split (diss. 9.2, 9.3). */
const SPREAD = 2;
/** Timings are slack if they exceed both these multiples, of the recommended timings and of the defaults. */
const SLACK = { recommended: 20, default: 10 } as const;

/**
 * Judges `timings` by what was measured under them, and recommends others. It changes no timing. Both arguments are
 * in `node.status()`, and the `reasons` of the result show the calculation.
 */
export function adviseTimings(measured: Measured, timings: Timings): TimingsAdvice {
  const { verdict, recommended, steps } = calculate(measured, timings);
  return { verdict, recommended, reasons: steps.map(({ about, text }) => ({ about, text: text() })) };
}

/**
 * Like {@link adviseTimings}, without the reasons. Formatting them costs far more than the calculation, and a node's
 * status, which omits them, is read many times per scrape.
 */
export function judgeTimings(measured: Measured, timings: Timings): Pick<TimingsAdvice, 'verdict' | 'recommended'> {
  const { verdict, recommended } = calculate(measured, timings);
  return { verdict, recommended };
}

/** A {@link TimingsReason} with lazily formatted text. */
interface Step {
  readonly about: TimingsReason['about'];
  readonly text: () => string;
}

interface Calculation extends Pick<TimingsAdvice, 'verdict' | 'recommended'> {
  readonly steps: readonly Step[];
}

function calculate(measured: Measured, timings: Timings): Calculation {
  const { count } = measured.roundTrip;
  const losses = checkLosses(measured, timings);
  if (count < ENOUGH_ROUND_TRIPS && losses.every(({ holds }) => holds) && !isHopeless(measured, timings)) {
    const text = (): string =>
      `${count} round trips of heartbeats were measured, and it takes ${ENOUGH_ROUND_TRIPS} for a verdict: ${MISSING}`;
    return { verdict: 'notEnoughSamples', recommended: undefined, steps: [...losses, { about: 'lease', text }] };
  }
  const costs = costsOf(measured);
  const checks = [...losses, checkLease(costs, timings), checkElection(costs, timings)];
  const { recommended, steps } = recommend(measured, timings);
  const isTight = checks.some(({ holds }) => !holds);
  const isSlack =
    timings.electionTimeoutMinMs > SLACK.recommended * recommended.electionTimeoutMinMs &&
    timings.electionTimeoutMinMs > SLACK.default * DEFAULT_TIMINGS.electionTimeoutMinMs;
  return {
    verdict: isTight ? 'tooTight' : isSlack ? 'needlesslySlack' : 'fits',
    recommended,
    steps: [...checks, ...steps],
  };
}

/**
 * Whether a few samples already show that the timings are too tight. If they are far too tight, leaders last only
 * moments and collect few samples, and a round trip longer than the lease is never measured.
 */
function isHopeless(measured: Measured, timings: Timings): boolean {
  const { count, p50Ms } = measured.roundTrip;
  if (count < ENOUGH_WHEN_HOPELESS) return false;
  const costs = { ...costsOf(measured), roundTripMs: p50Ms };
  return !checkLease(costs, timings).holds || !checkElection(costs, timings).holds;
}

/** Formats the timings as options of `Node.start`, ready to paste. */
export function timingsSetting({
  electionTimeoutMinMs,
  electionTimeoutMaxMs,
  heartbeatIntervalMs,
}: RecommendedTimings): string {
  return `timings: { electionTimeoutMinMs: ${electionTimeoutMinMs}, electionTimeoutMaxMs: ${electionTimeoutMaxMs}, heartbeatIntervalMs: ${heartbeatIntervalMs} }`;
}

const MISSING = 'the leader measures them at every heartbeat, unless it is the only voter or in interop mode';

/** The inputs of the calculation. */
interface Costs {
  readonly roundTripMs: number;
  readonly stallMs: number;
  readonly writeMs: number;
}

interface Check extends Step {
  readonly holds: boolean;
}

/**
 * Only recurring stalls and slow writes count. Write samples never expire and may be few, so a single slow write would
 * otherwise count against the timings for the life of the process.
 */
function costsOf({ roundTrip, eventLoopDelay, persist }: Measured): Costs {
  return { roundTripMs: roundTrip.p99Ms, stallMs: eventLoopDelay.recurringMs, writeMs: persist.recurringMs };
}

/** One lost heartbeat must not end leadership, so the lease needs room for the next one, its response and a stall. */
function checkLease({ roundTripMs, stallMs }: Costs, timings: Timings): Check {
  const { electionTimeoutMinMs, heartbeatIntervalMs, maxClockDrift } = timings;
  const leaseMs = leaseDurationMs(electionTimeoutMinMs, maxClockDrift);
  const neededMs = 2 * heartbeatIntervalMs + roundTripMs + stallMs;
  const holds = neededMs <= leaseMs;
  const survived = Math.max(0, Math.floor((leaseMs - roundTripMs - stallMs) / heartbeatIntervalMs) - 1);
  const survives = (): string =>
    ['no lost heartbeat', 'one lost heartbeat'][survived] ?? `${survived} lost heartbeats in a row`;
  return {
    about: 'lease',
    holds,
    text: () =>
      `2 heartbeat intervals of ${formatMs(heartbeatIntervalMs)} + round trip ${formatMs(roundTripMs)} + stall of the event loop ` +
      `${formatMs(stallMs)} = ${formatMs(neededMs)}, ${holds ? 'within' : 'more than'} the lease of ${lease(leaseMs)}: ` +
      `the leader survives ${survives()}`,
  };
}

/**
 * Judges the leases that have actually expired. A gap is compared with the lease of `timings`, because it may have been
 * measured while a voter still had shorter ones.
 */
function checkLosses(
  { leaseGap = NO_SPREAD, outage = NO_SPREAD }: MeasuredWithLosses,
  timings: Timings,
): readonly Check[] {
  const leaseMs = leaseDurationMs(timings.electionTimeoutMinMs, timings.maxClockDrift);
  const isSurvived = leaseGap.longestMs + timings.heartbeatIntervalMs <= leaseMs;
  const holds = isSurvived || leaseGap.count < RECURRING;
  const stalls = (): string =>
    `${leaseGap.count} expired in the past hour, in stalls of up to ${formatMs(leaseGap.longestMs)}, ` +
    `${isSurvived ? 'within' : 'too long for'} the lease of ${lease(leaseMs)}` +
    (holds && !isSurvived ? `: fewer than ${RECURRING} count as one-off events` : '');
  const outages = (): string =>
    `${outage.count} expired in the past hour, in outages of up to ${formatMs(outage.longestMs)}: check the network ` +
    'and the voters, rather than the timings';
  const checks: Check[] = [];
  if (leaseGap.count > 0) checks.push({ about: 'lease', holds, text: stalls });
  if (outage.count > 0) checks.push({ about: 'lease', holds: true, text: outages });
  return checks;
}

/** An election that takes longer than the minimum election timeout is disrupted by the next candidate. */
function checkElection({ roundTripMs, writeMs }: Costs, { electionTimeoutMinMs }: Timings): Check {
  const neededMs = electionMs({ roundTripMs, writeMs });
  const holds = neededMs <= electionTimeoutMinMs;
  return {
    about: 'election',
    holds,
    text: () =>
      `an election is ${ROUND_TRIPS_OF_ELECTION} round trips of ${formatMs(roundTripMs)} + ${WRITES_OF_ELECTION} writes of ` +
      `${formatMs(writeMs)} = ${formatMs(neededMs)}, ${holds ? 'within' : 'more than'} electionTimeoutMinMs ` +
      `${formatMs(electionTimeoutMinMs)}: ` +
      (holds ? 'it ends before another candidate starts' : 'another candidate starts before it ends'),
  };
}

function electionMs({ roundTripMs, writeMs }: Pick<Costs, 'roundTripMs' | 'writeMs'>): number {
  return ROUND_TRIPS_OF_ELECTION * roundTripMs + WRITES_OF_ELECTION * writeMs;
}

function recommend(
  measured: MeasuredWithLosses,
  { maxClockDrift, electionTimeoutMinMs: currentMs, heartbeatIntervalMs: currentIntervalMs }: Timings,
): { readonly recommended: RecommendedTimings; readonly steps: readonly Step[] } {
  const costs = costsOf(measured);
  const { roundTripMs, stallMs } = costs;
  const { roundTrip, leaseGap = NO_SPREAD, outage = NO_SPREAD } = measured;
  // Stalls that the current lease survives are too rare for the 99th percentile, but would cost a shorter lease.
  // A stall may have begun up to one interval before the heartbeat that it delayed.
  const survivedMs = roundTrip.recurringMs + Math.min(roundTrip.recurringMs, currentIntervalMs);
  const gapMs = Math.max(survivedMs, leaseGap.count >= RECURRING ? leaseGap.longestMs : 0);
  const leasePerTimeout = leaseDurationMs(1, maxClockDrift);
  const broadcast = ROUND_TRIPS_PER_TIMEOUT * roundTripMs;
  const election = ELECTIONS_PER_TIMEOUT * electionMs(costs);
  const stall = (STALLS_PER_LEASE * (roundTripMs + stallMs)) / leasePerTimeout;
  const lowerBounds: readonly (readonly [leastMs: number, text: () => string])[] = [
    [
      broadcast,
      () =>
        `${ROUND_TRIPS_PER_TIMEOUT} round trips of ${formatMs(roundTripMs)}, so that network delays cause no election`,
    ],
    [election, () => `${ELECTIONS_PER_TIMEOUT} elections of ${formatMs(electionMs(costs))}, since the first may fail`],
    [
      stall,
      () =>
        `a lease of ${STALLS_PER_LEASE} times round trip ${formatMs(roundTripMs)} + stall ${formatMs(stallMs)}, so that the ` +
        'leader survives two lost heartbeats in a row',
    ],
    [
      (GAPS_PER_LEASE * gapMs) / leasePerTimeout,
      () => `a lease of ${GAPS_PER_LEASE} times the recurring stalls of ${formatMs(gapMs)}`,
    ],
    [leaseGap.count + outage.count > 0 ? currentMs : 0, () => 'no shorter than now, since a lease has expired'],
    [MIN_TIMEOUT_MS, () => 'the shortest timeout that the Raft paper recommends'],
  ];
  const [leastMs, why] = lowerBounds.reduce((greatest, each) => (each[0] > greatest[0] ? each : greatest));
  const electionTimeoutMinMs = roundedUp(Math.min(leastMs, MAX_TIMING_MS / SPREAD));
  const electionTimeoutMaxMs = SPREAD * electionTimeoutMinMs;
  const leaseMs = electionTimeoutMinMs * leasePerTimeout;
  const heartbeatIntervalMs = roundedDown(leaseMs / HEARTBEATS_PER_LEASE);
  return {
    recommended: { electionTimeoutMinMs, electionTimeoutMaxMs, heartbeatIntervalMs },
    steps: [
      { about: 'electionTimeoutMinMs', text: () => `${formatMs(electionTimeoutMinMs)}: ${why()}` },
      {
        about: 'electionTimeoutMaxMs',
        text: () =>
          `${formatMs(electionTimeoutMaxMs)}: ${SPREAD} times electionTimeoutMinMs, so that votes rarely split`,
      },
      {
        about: 'heartbeatIntervalMs',
        text: () =>
          `${formatMs(heartbeatIntervalMs)}: ${HEARTBEATS_PER_LEASE} heartbeats in each lease of ${lease(leaseMs)}`,
      },
    ],
  };
}

/** Rounds up to two significant digits. */
function roundedUp(ms: number): number {
  const step = 10 ** (Math.floor(Math.log10(ms)) - 1);
  return Math.ceil(ms / step) * step;
}

/** Rounds down to two significant digits. */
function roundedDown(ms: number): number {
  const step = 10 ** Math.max(0, Math.floor(Math.log10(ms)) - 1);
  return Math.floor(ms / step) * step;
}

function lease(ms: number): string {
  return `${Math.floor(ms)} ms`;
}

/** Durations are rounded up and the lease down, so that the text never suggests a fit where there is none. */
function formatMs(ms: number): string {
  return `${ms < 10 ? Math.ceil(ms * 10) / 10 : Math.ceil(ms)} ms`;
}

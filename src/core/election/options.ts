import { GraftError } from '../../base/errors.js';
import type { Term } from '../../base/messages.js';
import { type ClusterName, describe, type NodeId, parseClusterName, parseNodeId } from '../../base/names.js';
import { checkOptions, type OptionGroup, type OptionNames } from '../../base/options.js';
import { Electorate } from '../membership/electorate.js';
import { leaseDurationMs } from './leader/lease.js';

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

/** The nodes that elect (rule 3, cluster). */
export type Cluster =
  /** Preferred: the voters by name. Votes of others never count. */
  | { readonly name: string; readonly voters: readonly string[] }
  /** As in nats-io/graft: the number of voters, from 1 to 255. Their ids are not known. */
  | { readonly name: string; readonly size: number };

/** A {@link Cluster} that was checked. */
export type CheckedCluster =
  | { readonly name: ClusterName; readonly voters: readonly NodeId[]; readonly size: number }
  | { readonly name: ClusterName; readonly voters: undefined; readonly size: number };

/** The options of an election. */
export interface ElectionOptions {
  readonly cluster: Cluster;
  /** By name, or each of them. The same on every node of a cluster (rule 8). Default: `default`. */
  readonly timings?: TimingsName | Partial<Timings> | undefined;
  /**
   * From 0 to 255. Among the voters that answer in time, the one with the highest priority takes over first (rule 10,
   * heir). It never bars anybody, with one exception: a node with priority 0 votes and never leads. Default 1.
   */
  readonly priority?: number | undefined;
  /** Hears who leads; never votes, answers or leads (rule 12), so `lead()` throws. Needs no log. Default false. */
  readonly observer?: boolean | undefined;
  /** Plain graft on the wire, for clusters with Go graft nodes (rule 15). Default false. */
  readonly interop?: boolean | undefined;
  /** Ask before campaigning, so that a node that was cut off disturbs nobody (rule 6). Default true. */
  readonly preVote?: boolean | undefined;
  /**
   * The least term in which this node votes while its log is new, from 1 to 8.64e15. It has to be greater than every
   * term in which a lost log may have voted, so that fencing tokens rise even after that (rule 7, stickiness). Default:
   * the wall time in milliseconds at the start; 1 in interop mode and in simulated time. Give 1 for small terms if every
   * log is on a disk that lasts.
   */
  readonly firstTerm?: number | undefined;
}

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
export const CLUSTER_GROUP: OptionGroup = { prefix: 'cluster.', names: { name: true, voters: true, size: true } };
export const ELECTION_OPTIONS: OptionNames<ElectionOptions> = {
  cluster: true,
  timings: true,
  priority: true,
  observer: true,
  interop: true,
  preVote: true,
  firstTerm: true,
};

/** All settings of an elector: checked, complete and frozen. */
export interface Settings {
  readonly id: NodeId;
  readonly membership: CheckedCluster;
  /** The voters of `membership`, as the rules ask for them when a node starts. */
  readonly electorate: Electorate;
  readonly timings: Timings;
  readonly leaseMs: number;
  readonly priority: number;
  readonly observer: boolean;
  readonly interop: boolean;
  readonly preVote: boolean;
  readonly firstTerm: Term;
}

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
/** The greatest time that a `Date` holds. More terms are left above it than any cluster uses up. */
export const GREATEST_FIRST_TERM = 8.64e15;
/** The longest timing that is accepted. Beyond it a failover takes minutes: somebody has mistaken the unit. */
export const LONGEST_MS = 600_000;

/**
 * Checks the options once, values and relations, and completes them.
 * @throws GraftError `INVALID_CLUSTER`, `INVALID_ID`, `INVALID_OPTION` or `CONTRADICTING_TIMINGS`, with the values.
 */
export function settle(id: NodeId, options: ElectionOptions): Settings {
  const observer = flag('observer', options.observer, false);
  const interop = flag('interop', options.interop, false);
  const membership = parseCluster(options.cluster);
  const priority = options.priority ?? 1;
  const { firstTerm = 1 } = options;
  if (!Number.isInteger(priority) || priority < 0 || priority > 255) {
    throw new GraftError('INVALID_OPTION', `priority is ${describe(priority)}: it is a whole number from 0 to 255`);
  }
  if (!Number.isInteger(firstTerm) || firstTerm < 1 || firstTerm > GREATEST_FIRST_TERM) {
    throw new GraftError('INVALID_OPTION', `firstTerm is ${describe(firstTerm)}: a whole number from 1 to 8.64e15`);
  }
  if (interop && membership.voters !== undefined) {
    throw new GraftError(
      'INVALID_OPTION',
      'interop is true and cluster.voters is given: Go graft nodes have no fixed ids, so give cluster.size instead',
    );
  }
  if (!observer && membership.voters !== undefined && !membership.voters.includes(id)) {
    throw new GraftError(
      'INVALID_OPTION',
      `id ${describe(id)} is not one of cluster.voters (${membership.voters.join(', ')}): ` +
        'only they vote and lead. Add it there on every node; with observer: true it only hears who leads',
    );
  }
  if (observer && membership.voters?.includes(id)) {
    throw new GraftError(
      'INVALID_OPTION',
      `id ${describe(id)} is one of cluster.voters and observer is true: an observer never votes, so it cannot be listed`,
    );
  }
  const timings = options.timings === undefined ? ALL_DEFAULTS : parseTimings(options.timings);
  return Object.freeze({
    id,
    membership,
    electorate: Object.freeze(new Electorate(membership)),
    timings,
    leaseMs: leaseDurationMs(timings.electionTimeoutMinMs, timings.maxClockDrift),
    priority,
    observer,
    interop,
    preVote: flag('preVote', options.preVote, true) && !interop,
    firstTerm,
  });
}

/** @throws GraftError `INVALID_CLUSTER`, `INVALID_ID` or, for a name that is none, `INVALID_OPTION` (rule 3). */
export function parseCluster(cluster: Cluster): CheckedCluster {
  if (typeof cluster !== 'object' || cluster === null) {
    throw new GraftError('INVALID_CLUSTER', `cluster is ${describe(cluster)}: give { name, voters } or { name, size }`);
  }
  checkOptions(cluster, CLUSTER_GROUP);
  const name = parseClusterName(cluster.name);
  const hasVoters = 'voters' in cluster && cluster.voters !== undefined;
  const hasSize = 'size' in cluster && cluster.size !== undefined;
  if (hasVoters && hasSize) {
    throw new GraftError('INVALID_CLUSTER', 'cluster has both voters and size: give one of them');
  }
  if (hasVoters) {
    const { voters } = cluster;
    const ids = parseVoters(voters, 'cluster.voters');
    return Object.freeze({ name, voters: Object.freeze(ids), size: ids.length });
  }
  if (!hasSize) {
    throw new GraftError(
      'INVALID_CLUSTER',
      'cluster has neither voters nor size: give { name, voters } or { name, size }',
    );
  }
  const { size } = cluster;
  if (!Number.isInteger(size) || size < 1 || size > 255) {
    throw new GraftError('INVALID_CLUSTER', `cluster.size is ${describe(size)}: it is a whole number from 1 to 255`);
  }
  return Object.freeze({ name, voters: undefined, size });
}

export function isTimingsName(value: unknown): value is TimingsName {
  return typeof value === 'string' && Object.hasOwn(NAMED_TIMINGS, value);
}

/**
 * @param what how the list is written, for errors.
 * @throws GraftError `INVALID_CLUSTER`, `INVALID_ID`.
 */
export function parseVoters(voters: readonly string[], what: string): NodeId[] {
  if (!Array.isArray(voters)) {
    throw new GraftError('INVALID_CLUSTER', `${what} is ${describe(voters)}, not a list: give ['a', 'b', 'c']`);
  }
  if (voters.length === 0) throw new GraftError('INVALID_CLUSTER', `${what} is empty: list at least one id`);
  // Not map, which skips the holes of a sparse list.
  const ids = Array.from(voters, (voter, index) => {
    if (typeof voter !== 'string' || !voter.includes(',')) return parseNodeId(voter, `${what}[${index}]`);
    throw new GraftError('INVALID_ID', `${what}[${index}] is several ids in one text, ${describe(voter)}: part them`);
  });
  const twice = ids.find((voter, index) => ids.indexOf(voter) !== index);
  if (twice === undefined) return ids;
  throw new GraftError('INVALID_CLUSTER', `${what} names ${describe(twice)} twice: each voter has one vote`);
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
    if (typeof value !== 'number' || !(value >= 1 && value <= LONGEST_MS)) {
      throw new GraftError(
        'INVALID_OPTION',
        `timings.${name} is ${describe(value)}: milliseconds, from 1 to ${LONGEST_MS}`,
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

/** One for all electors that go by the defaults. */
const ALL_DEFAULTS = parseTimings({});

function flag(name: string, value: boolean | undefined, otherwise: boolean): boolean {
  if (value === undefined) return otherwise;
  if (typeof value === 'boolean') return value;
  throw new GraftError('INVALID_OPTION', `${name} is ${describe(value)}: give true or false`);
}

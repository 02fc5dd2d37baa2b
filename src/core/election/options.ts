import { GraftError } from '../../base/errors.js';
import { leaseDurationMs } from '../../base/lease.js';
import type { Term } from '../../base/messages.js';
import { type ClusterName, describe, type NodeId, parseClusterName, parseVoters } from '../../base/names.js';
import { checkOptions, type OptionGroup, type OptionNames } from '../../base/options.js';
import { parseTimings, type Timings, type TimingsName } from '../../base/timings.js';
import { Electorate } from '../membership/electorate.js';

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

/** The greatest time that a `Date` holds. More terms are left above it than any cluster uses up. */
export const MAX_FIRST_TERM = 8.64e15;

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
  if (!Number.isInteger(firstTerm) || firstTerm < 1 || firstTerm > MAX_FIRST_TERM) {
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

/** One for all electors that go by the defaults. */
const ALL_DEFAULTS = parseTimings({});

function flag(name: string, value: boolean | undefined, otherwise: boolean): boolean {
  if (value === undefined) return otherwise;
  if (typeof value === 'boolean') return value;
  throw new GraftError('INVALID_OPTION', `${name} is ${describe(value)}: give true or false`);
}

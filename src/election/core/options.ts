import { GraftError } from '../../base/errors.ts';
import { leaseDurationMs } from '../../base/lease.ts';
import type { Term } from '../../base/messages.ts';
import { type ClusterName, describe, type NodeId, parseClusterName, parseVoters } from '../../base/names.ts';
import {
  checkOptions,
  checkValue,
  integerIn,
  invalidOption,
  type OptionGroup,
  type OptionNames,
  oneOf,
} from '../../base/options.ts';
import { parseTimings, type Timings, type TimingsName } from '../../base/timings.ts';
import { Electorate } from './electorate.ts';

/** The nodes that take part in an election (rule 3, cluster). */
export type Cluster =
  /** Preferred: the voters' ids. Votes from other nodes never count. */
  | { readonly name: string; readonly voters: readonly string[] }
  /** As in nats-io/graft: the number of voters, from 1 to 255. Their ids are not known. */
  | { readonly name: string; readonly size: number };

/** A validated {@link Cluster}. */
export type CheckedCluster =
  | { readonly name: ClusterName; readonly voters: readonly NodeId[]; readonly size: number }
  | { readonly name: ClusterName; readonly voters: undefined; readonly size: number };

/** The options of an election. */
export interface ElectionOptions {
  readonly cluster: Cluster;
  /** A preset or individual values. While voters differ, the shortest lease applies (rule 8). Default: `default`. */
  readonly timings?: TimingsName | Partial<Timings> | undefined;
  /**
   * From 0 to 255. Among the voters that respond in time, the one with the highest priority takes over first (rule 10,
   * heir). A low priority does not prevent leading, except that a node with priority 0 votes but never leads. Default
   * 1.
   */
  readonly priority?: number | undefined;
  /**
   * Tracks the leader, but never votes, responds or leads (rule 12), so `lead()` throws. Needs no log. Default false.
   */
  readonly observer?: boolean | undefined;
  /** Plain graft on the wire, for clusters with Go graft nodes (rule 15). Default false. */
  readonly interop?: boolean | undefined;
  /** Run a pre-vote before campaigning, so that a partitioned node disrupts nobody (rule 6). Default true. */
  readonly preVote?: boolean | undefined;
  /**
   * The lowest term in which this node votes while its log is new, from 1 to 8.64e15. It must exceed every term in
   * which a lost log may have voted, so that fencing tokens keep increasing (rule 7, stickiness). Default: the wall
   * time in milliseconds at startup; 1 in interop mode and in simulated time. Pass 1 for small terms if every log is on
   * a persistent disk.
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

/** An elector's settings: validated, complete and frozen. */
export interface Settings {
  readonly id: NodeId;
  readonly membership: CheckedCluster;
  /** The initial voters, from `membership`. */
  readonly electorate: Electorate;
  readonly timings: Timings;
  readonly leaseMs: number;
  readonly priority: number;
  readonly observer: boolean;
  readonly interop: boolean;
  readonly preVote: boolean;
  readonly firstTerm: Term;
  /** Whether other nodes may run on the same timer, so that aligning heartbeats saves wake-ups and packets (rule 5). */
  readonly sharesTimer: boolean;
}

/** The maximum value of a `Date`. It leaves more terms above it than any cluster can use up. */
export const MAX_FIRST_TERM = 8.64e15;

const FLAG = oneOf(true, false);
const PRIORITY = integerIn(0, 255, 'it is a whole number from 0 to 255');
const FIRST_TERM = integerIn(1, MAX_FIRST_TERM, 'a whole number from 1 to 8.64e15');
const SIZE = { ...integerIn(1, 255, 'it is a whole number from 1 to 255'), code: 'INVALID_CLUSTER' } as const;

/**
 * Validates the options and their combinations, and fills in defaults.
 * @throws GraftError `INVALID_CLUSTER`, `INVALID_ID`, `INVALID_OPTION` or `CONTRADICTING_TIMINGS`.
 */
export function settle(id: NodeId, options: ElectionOptions, { sharesTimer = false } = {}): Settings {
  const { observer = false, interop = false, preVote = true, firstTerm = 1 } = options;
  for (const [name, value] of Object.entries({ observer, interop, preVote })) checkValue(name, value, FLAG);
  const membership = parseCluster(options.cluster);
  const priority = checkValue('priority', options.priority ?? 1, PRIORITY);
  checkValue('firstTerm', firstTerm, FIRST_TERM);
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
        'only they vote and lead. Add it there on every node; with observer: true it only tracks the leader',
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
    preVote: preVote && !interop,
    firstTerm,
    sharesTimer,
  });
}

/** @throws GraftError `INVALID_CLUSTER`, `INVALID_ID` or, for an unknown option, `INVALID_OPTION` (rule 3). */
export function parseCluster(cluster: Cluster): CheckedCluster {
  if (typeof cluster !== 'object' || cluster === null) {
    throw invalidOption('cluster', cluster, 'give { name, voters } or { name, size }', 'INVALID_CLUSTER');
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
  return Object.freeze({ name, voters: undefined, size: checkValue('cluster.size', cluster.size, SIZE) });
}

/** Shared by all electors that use the default timings. */
const ALL_DEFAULTS = parseTimings({});

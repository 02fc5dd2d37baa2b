import { GraftError } from '../../base/errors.ts';
import { describe, type NodeId, parseNodeId } from '../../base/names.ts';
import { checkOptions, milliseconds, numberIn, type OptionTable, oneOf, orNull } from '../../base/options.ts';
import { MAX_TIMING_MS } from '../../base/timings.ts';

/** The options of a voter. Members need no timings: they learn them from the voters' responses. */
export interface VoterOptions {
  /** The name of this voter: one of `voters`. */
  readonly id: string;
  /** The names of all voters, including this one, the same on each. Read at the first start only (rule P9). */
  readonly voters: readonly string[];
  /**
   * With `existing`, this voter takes part in founding a voter set only after `graft init` on its directory, so missing
   * volumes cannot turn into a second set. Until then it waits, and reports `CLUSTER_NOT_FOUND` if no voter of its set responds.
   * Joining that set needs `replace` or `add`. With `new`, `voters` found a set whenever all are empty, which suits only tests.
   * Default: `existing`, or `new` with a `MemoryJournal`.
   */
  readonly initialClusterState?: 'new' | 'existing' | undefined;
  /**
   * Lets this voter start with an empty directory and replace its old one, which never counts again (rule P9, lost
   * disk). By default that is rejected with `VOTER_DISK_LOST`.
   */
  readonly replace?: boolean | undefined;
  /** Lets this voter join running voters as an additional one (rule P10). By default that is rejected. */
  readonly add?: boolean | undefined;
  /**
   * How long a voter's lease grant lasts after a member's last heartbeat (rule P4, promise). Failover after a crash
   * takes about this long, and all other timings derive from it. 50 to 600000, default 500.
   */
  readonly promiseMs?: number | undefined;
  /** The maximum number of member sessions per pool (rule P11, limits). 1 to 1000000, default 10000. */
  readonly maxSessions?: number | undefined;
  /** The maximum number of elections per pool (rule P11). 1 to 10000000, default 100000. */
  readonly maxElections?: number | undefined;
  /** How long an election without members is remembered (rule P2, memory). Default: a day. */
  readonly forgetAfterMs?: number | undefined;
}

export interface VoterSettings {
  readonly id: NodeId;
  /** Sorted by name. */
  readonly voters: readonly NodeId[];
  readonly initialClusterState: 'new' | 'existing';
  readonly replace: boolean;
  readonly add: boolean;
  readonly promiseMs: number;
  readonly maxSessions: number;
  readonly maxElections: number;
  readonly forgetAfterMs: number;
}

export const VOTER_OPTIONS: OptionTable<VoterOptions> = {
  id: true,
  voters: true,
  initialClusterState: oneOf('new', 'existing'),
  replace: oneOf(true, false),
  add: oneOf(true, false),
  promiseMs: orNull(milliseconds(50, MAX_TIMING_MS)),
  maxSessions: orNull(numberIn(1, 1_000_000)),
  maxElections: orNull(numberIn(1, 10_000_000)),
  forgetAfterMs: orNull(milliseconds(1, Number.MAX_SAFE_INTEGER)),
};

export const DEFAULT_VOTER_OPTIONS = Object.freeze({
  promiseMs: 500,
  maxSessions: 10_000,
  maxElections: 100_000,
  forgetAfterMs: 86_400_000,
});

/** @throws GraftError `INVALID_ID`, `INVALID_OPTION`. */
export function parseVoterSettings(options: VoterOptions): VoterSettings {
  checkOptions(options, { prefix: '', names: VOTER_OPTIONS });
  const id = parseNodeId(options.id);
  if (!Array.isArray(options.voters) || options.voters.length === 0) {
    throw new GraftError('INVALID_OPTION', 'voters must be a non-empty list: name every voter');
  }
  const voters = Array.from(options.voters, (voter, index) => parseNodeId(voter, `voters[${index}]`)).sort();
  const twice = voters.find((voter, index) => voters.indexOf(voter) !== index);
  if (twice !== undefined) {
    throw new GraftError('INVALID_OPTION', `voters names ${describe(twice)} twice: each voter has one vote`);
  }
  if (!voters.includes(id)) {
    throw new GraftError('INVALID_OPTION', `id ${describe(id)} is not one of voters (${voters.join(', ')}): add it`);
  }
  const { promiseMs, maxSessions, maxElections, forgetAfterMs } = DEFAULT_VOTER_OPTIONS;
  return Object.freeze({
    id,
    voters: Object.freeze(voters),
    initialClusterState: options.initialClusterState ?? 'new',
    replace: options.replace ?? false,
    add: options.add ?? false,
    promiseMs: options.promiseMs ?? promiseMs,
    maxSessions: options.maxSessions ?? maxSessions,
    maxElections: options.maxElections ?? maxElections,
    forgetAfterMs: options.forgetAfterMs ?? forgetAfterMs,
  });
}

export interface MemberSettings {
  /** For operators, and for the invitation order (rule P7, invitations). Need not be unique. */
  readonly name: NodeId;
  /** The maximum error in any clock's rate (rule P5, lease). 0 to 0.25, default 0.05. */
  readonly maxClockDrift: number;
}

/** The intervals that derive from `promiseMs`. */
export interface PoolIntervals {
  /** The duration of a voter's grant (rule P4, promise). */
  readonly promiseMs: number;
  /** Between heartbeats of a candidate or leader. */
  readonly heartbeatMs: number;
  /** Between resends of unacknowledged claims. */
  readonly repeatMs: number;
  /** Between heartbeats of a session that only waits, in a small pool (rule P7). */
  readonly idleMs: number;
  /** Between a voter's announcements to the other voters (rule P14, clones). */
  readonly presenceMs: number;
  /** How long a member must have been present before shards move to it (rule P12, fair share). */
  readonly settleMs: number;
}

export function intervalsOf(promiseMs: number): PoolIntervals {
  const heartbeatMs = promiseMs / 5;
  return Object.freeze({
    promiseMs,
    heartbeatMs,
    repeatMs: heartbeatMs * 0.3,
    idleMs: heartbeatMs * 3,
    presenceMs: promiseMs * 2,
    settleMs: promiseMs * 6,
  });
}

import { GraftError } from '../../base/errors.js';
import { describe, type NodeId, parseNodeId } from '../../base/names.js';
import { checkOptions, type OptionGroup, type OptionNames } from '../../base/options.js';
import { MAX_TIMING_MS } from '../../base/timings.js';

/** The options of a voter. Members need no timings: they learn them from every answer of the voters. */
export interface VoterOptions {
  /** The name of this voter: one of `voters`. */
  readonly id: string;
  /**
   * The names of all voters, including this one, the same on each. Read at the first start only (rule P9, first start).
   */
  readonly voters: readonly string[];
  /**
   * True if this voter may take its seat with an empty directory, when the others have begun without it (rule P9, lost
   * disk). The old directory never counts again. Default: it is refused (`VOTER_DISK_LOST`).
   */
  readonly replace?: boolean | undefined;
  /** True if this voter may become a further one, when the others have begun without it (rule P10). Default: refused. */
  readonly add?: boolean | undefined;
  /**
   * Milliseconds for which a voter stands by a session after it was last heard (rule P4, promise). When a leader has
   * died, the next one leads after about this time. 50 to 600000, default 500. All other timings follow from it: see
   * {@link intervalsOf}.
   */
  readonly promiseMs?: number | undefined;
  /** The most sessions that one pool may have at a time (rule P11, limits). 1 to 1000000, default 10000. */
  readonly maxSessions?: number | undefined;
  /** The most elections that one pool may have at a time (rule P11). 1 to 10000000, default 100000. */
  readonly maxElections?: number | undefined;
  /** Milliseconds after which an election that nobody wants is forgotten (rule P2, memory). Default: a day. */
  readonly forgetAfterMs?: number | undefined;
}

/** The options of a voter: checked, complete, frozen. */
export interface VoterSettings {
  readonly id: NodeId;
  /** Sorted by name. */
  readonly voters: readonly NodeId[];
  readonly replace: boolean;
  readonly add: boolean;
  readonly promiseMs: number;
  readonly maxSessions: number;
  readonly maxElections: number;
  readonly forgetAfterMs: number;
}

export const VOTER_OPTIONS: OptionGroup = {
  prefix: '',
  names: {
    id: true,
    voters: true,
    replace: true,
    add: true,
    promiseMs: true,
    maxSessions: true,
    maxElections: true,
    forgetAfterMs: true,
  } satisfies OptionNames<VoterOptions>,
};

const DAY_MS = 86_400_000;

export const DEFAULT_VOTER_OPTIONS = Object.freeze({
  promiseMs: 500,
  maxSessions: 10_000,
  maxElections: 100_000,
  forgetAfterMs: DAY_MS,
});

/**
 * Checks the options and fills in the defaults.
 * @throws GraftError `INVALID_ID`, `INVALID_OPTION`, with the value.
 */
export function parseVoterSettings(options: VoterOptions): VoterSettings {
  checkOptions(options, VOTER_OPTIONS);
  const id = parseNodeId(options.id);
  if (!Array.isArray(options.voters) || options.voters.length === 0) {
    throw new GraftError('INVALID_OPTION', 'voters is no list of names, or an empty one: name every voter');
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
    replace: flag('replace', options.replace),
    add: flag('add', options.add),
    promiseMs: within('promiseMs', options.promiseMs ?? promiseMs, 50, MAX_TIMING_MS),
    maxSessions: within('maxSessions', options.maxSessions ?? maxSessions, 1, 1_000_000),
    maxElections: within('maxElections', options.maxElections ?? maxElections, 1, 10_000_000),
    forgetAfterMs: within('forgetAfterMs', options.forgetAfterMs ?? forgetAfterMs, 1, Number.MAX_SAFE_INTEGER),
  });
}

/** The options of a member, checked and complete. */
export interface MemberSettings {
  /**
   * A name for people. It also decides the order in which members are invited (rule P7, invitations). Two live members
   * may share one.
   */
  readonly name: NodeId;
  /** The fraction by which any clock may be fast or slow (rule P5, lease). 0 to 0.25, default 0.05. */
  readonly maxClockDrift: number;
}

/** The intervals that follow from the length of a promise, in milliseconds. */
export interface PoolIntervals {
  /** The interval between frames of a session that stands or leads. A fifth of the promise: 100 at the default. */
  readonly heartbeatMs: number;
  /** The interval after which claims without an acknowledgement are repeated. 0.3 heartbeats: 30 at the default. */
  readonly repeatMs: number;
  /**
   * The interval between frames of a session that only waits, in a pool with few of them (rule P7). 3 heartbeats: 300
   * at the default.
   */
  readonly idleMs: number;
  /** The interval at which a voter announces itself to other voters (rule P14, clones). 2 promises: 1000 at the default. */
  readonly presenceMs: number;
}

export function intervalsOf(promiseMs: number): PoolIntervals {
  const heartbeatMs = promiseMs / 5;
  return Object.freeze({
    heartbeatMs,
    repeatMs: heartbeatMs * 0.3,
    idleMs: heartbeatMs * 3,
    presenceMs: promiseMs * 2,
  });
}

function flag(name: string, value: boolean | undefined): boolean {
  if (value === undefined || typeof value === 'boolean') return value ?? false;
  throw new GraftError('INVALID_OPTION', `${name} is ${describe(value)}: it is true or false`);
}

function within(name: string, value: number, least: number, most: number): number {
  if (typeof value === 'number' && value >= least && value <= most) return value;
  throw new GraftError('INVALID_OPTION', `${name} is ${describe(value)}: it is a number from ${least} to ${most}`);
}

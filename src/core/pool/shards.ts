import { GraftError } from '../../base/errors.js';
import { describe } from '../../base/names.js';
import { checkOptions, type OptionGroup, type OptionNames } from '../../base/options.js';
import { type ElectionName, isElectionName, parseElectionName } from './ids.js';

/**
 * A group of elections that a member wants a fair share of (rule P12, fair share): one for each shard, called
 * `<group>.0`, `<group>.1` and so on.
 */
export interface ShardGroup {
  readonly group: ElectionName;
  /** The number of shards, from 1 to {@link MAX_SHARDS}. */
  readonly shards: number;
  /**
   * True while there is a shard that the member cannot take, for example since its work on it has failed. It then gets
   * no more than it has, unless there is nobody else. Otherwise a copy on which everything fails would get one shard
   * after the other. Default false.
   */
  readonly isPaused?: boolean | undefined;
}

/** The most shards in a group (rule P11, limits). */
export const MAX_SHARDS = 1_000_000;

/** The most groups of one member (rule P11). Every frame names them all. */
export const MAX_GROUPS = 100;

/** The place of an election in its group. */
export interface ShardPlace {
  readonly group: ElectionName;
  readonly shard: number;
}

/** A group of shards, as a user names it. */
export interface Shards {
  /** The number of shards, the same in every copy. 1 to 1000000. */
  readonly shards: number;
  /**
   * The name of the group, for a pool with several. Shard 17 is the election `<name>.17`. The same characters as in the
   * name of an election, without a number at the end. Default `shard`.
   */
  readonly name?: string | undefined;
}

const SHARDS_GROUP: OptionGroup = {
  prefix: '',
  names: { shards: true, name: true } satisfies OptionNames<Shards>,
};

/**
 * Checks a group of shards.
 * @throws GraftError `INVALID_OPTION`.
 */
export function parseShards(given: Shards): ShardGroup {
  if (typeof given !== 'object' || given === null) {
    const text = `lead() was given ${describe(given)}: give the name of an election, or { shards: 1000 }`;
    throw new GraftError('INVALID_OPTION', text);
  }
  checkOptions(given, SHARDS_GROUP);
  const { shards, name = 'shard' } = given;
  if (!Number.isInteger(shards) || shards < 1 || shards > MAX_SHARDS) {
    throw new GraftError(
      'INVALID_OPTION',
      `shards is ${describe(shards)}: it is a whole number from 1 to ${MAX_SHARDS}`,
    );
  }
  const group = parseElectionName(name);
  electionOf(group, shards);
  return { group, shards };
}

/** Returns the name of the election for one shard. */
export function electionOf(group: ElectionName, shard: number): ElectionName {
  return parseElectionName(`${group}.${shard}`);
}

/** Returns the group in the name of a shard's election. */
export function groupOf(election: ElectionName): ElectionName {
  return shardOf(election)?.group ?? election;
}

/** Returns the place that the name of an election stands for; `undefined` if it does not end with a number. */
export function shardOf(election: ElectionName): ShardPlace | undefined {
  const dot = election.lastIndexOf('.');
  if (dot <= 0 || !SHARD.test(election.slice(dot + 1))) return undefined;
  const group = election.slice(0, dot);
  return isElectionName(group) ? { group, shard: Number(election.slice(dot + 1)) } : undefined;
}

/** A number as it is written in a name: without leading zeros, so that no shard has two names. */
const SHARD = /^(?:0|[1-9]\d{0,6})$/;

import { GraftError } from '../../base/errors.js';
import { describe } from '../../base/names.js';
import { checkOptions, integerIn, type OptionTable, required } from '../../base/options.js';
import { type ElectionName, isElectionName, parseElectionName } from './ids.js';

/** A group of elections, `<group>.0`, `<group>.1` and so on, of which a member wants a fair share (rule P12). */
export interface ShardGroup {
  readonly group: ElectionName;
  /** The number of shards, from 1 to {@link MAX_SHARDS}. */
  readonly shards: number;
  /**
   * Set while the member cannot take some shard, for example because its work on it has failed. It then gets no more
   * shards unless there is nobody else; otherwise an instance on which everything fails would be given one shard after
   * another. Default false.
   */
  readonly isPaused?: boolean | undefined;
}

/** Per group (rule P11, limits). */
export const MAX_SHARDS = 1_000_000;

/** Per member (rule P11). Every heartbeat names them all. */
export const MAX_GROUPS = 100;

export interface ShardPlace {
  readonly group: ElectionName;
  readonly shard: number;
}

/** A group of shards, as given to `Pool.lead`. */
export interface Shards {
  /** The number of shards, the same in every instance. 1 to 1000000. */
  readonly shards: number;
  /**
   * The name of the group, for a pool with several. Shard 17 is the election `<name>.17`. It uses the same characters
   * as an election name, and must not end with a number. Default `shard`.
   */
  readonly name?: string | undefined;
}

const SHARDS_OPTIONS: OptionTable<Shards> = { shards: required(integerIn(1, MAX_SHARDS)), name: true };

export function parseShards(given: Shards): ShardGroup {
  if (typeof given !== 'object' || given === null) {
    const text = `lead() was given ${describe(given)}: give the name of an election, or { shards: 1000 }`;
    throw new GraftError('INVALID_OPTION', text);
  }
  checkOptions(given, { prefix: '', names: SHARDS_OPTIONS });
  const { shards, name = 'shard' } = given;
  const group = parseElectionName(name);
  // Throws if the shards' names would be too long.
  electionOf(group, shards);
  return { group, shards };
}

export function electionOf(group: ElectionName, shard: number): ElectionName {
  return parseElectionName(`${group}.${shard}`);
}

/** The group of a shard's election; any other election is returned unchanged. */
export function groupOf(election: ElectionName): ElectionName {
  return shardOf(election)?.group ?? election;
}

/** `undefined` if the name does not end with a number. */
export function shardOf(election: ElectionName): ShardPlace | undefined {
  const dot = election.lastIndexOf('.');
  if (dot <= 0 || !SHARD.test(election.slice(dot + 1))) return undefined;
  const group = election.slice(0, dot);
  return isElectionName(group) ? { group, shard: Number(election.slice(dot + 1)) } : undefined;
}

/** No leading zeros, so that no shard has two names. */
const SHARD = /^(?:0|[1-9]\d{0,6})$/;

import type { BackOffOptions } from '../../base/backoff.js';
import { GraftError } from '../../base/errors.js';
import { describe, isNodeId } from '../../base/names.js';
import { checkOptions, integerIn, type OptionTable, required } from '../../base/options.js';
import { type ElectionName, isElectionName, parseElectionName } from './ids.js';

/** A shard within its group: its number or its name. A name that reads as a number is that number. */
export type ShardKey = number | string;

/** A group of elections, `<group>.<shard>`, of which a member wants a fair share (rule P12). */
export interface ShardGroup {
  readonly group: ElectionName;
  /** The number of shards. Without {@link names}, they are numbered from 0. */
  readonly shards: number;
  /** The names of the shards, without duplicates, in any order. May be empty. */
  readonly names?: readonly string[] | undefined;
  /** While set, the member hands its shards over and takes none, even if nobody else can. */
  readonly isDraining?: boolean | undefined;
  /** How many shards the member hands over at a time. Default {@link DEFAULT_MAX_MOVES}. */
  readonly maxMoves?: number | undefined;
  /** The pauses of a member whose work fails on every shard. Default: from a second to a minute. */
  readonly backoff?: BackOffOptions | undefined;
}

/** Which shards of a group a member can take, as it tells others. Release 03c27d7 reads the first three fields. */
export interface ShardOffer {
  readonly group: ElectionName;
  readonly shards: number;
  /** The member gets only shards that nobody else can take. */
  readonly isPaused?: boolean | undefined;
  /** The member gets no shards. It is paused as well, for the sake of older readers. */
  readonly isDraining?: boolean | undefined;
  /** The member is paused once it leads this many. */
  readonly limit?: number | undefined;
  /** Shards that the member does not take at present, usually because its work on them has failed. */
  readonly refused?: readonly string[] | undefined;
  /** Identifies the list of a group with named shards. */
  readonly digest?: number | undefined;
  /** That list. It is sent only when a reader may not know it. */
  readonly names?: readonly string[] | undefined;
}

/** Per group (rule P11, limits). */
export const MAX_SHARDS = 1_000_000;

/** Per member (rule P11). Every heartbeat names them all. */
export const MAX_GROUPS = 100;

// With these three limits, a heartbeat that is full of claims and carries one list of names fits into one message.
/** Per group. */
export const MAX_SHARD_NAMES = 1_000;
export const MAX_SHARD_NAME_LENGTH = 64;
/** Per member, in all its offers. It refuses further shards by ignoring their invitations. */
export const MAX_REFUSED = 400;

/** About as many as voters elect at once. More would wait for their turn without a leader. */
export const DEFAULT_MAX_MOVES = 1_000;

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
  /**
   * How many shards this instance hands over at a time, to balance the group. Lower it if many shards that stop and
   * start together would overload something. 1 to 1000000. Default 1000.
   */
  readonly maxMoves?: number | undefined;
}

const SHARDS_OPTIONS: OptionTable<Shards> = {
  shards: required(integerIn(1, MAX_SHARDS)),
  name: true,
  maxMoves: integerIn(1, MAX_SHARDS),
};

export function parseShards(given: Shards): ShardGroup {
  if (typeof given !== 'object' || given === null) {
    const text = `lead() was given ${describe(given)}: give the name of an election, or { shards: 1000 }`;
    throw new GraftError('INVALID_OPTION', text);
  }
  checkOptions(given, { prefix: '', names: SHARDS_OPTIONS });
  const { shards, name = 'shard', maxMoves } = given;
  const group = parseElectionName(name);
  // Throws if the shards' names would be too long.
  electionOf(group, shards);
  return { group, shards, maxMoves };
}

export function electionOf(group: ElectionName, shard: ShardKey): ElectionName {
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

/** The group and shard that an election would be, if there is such a group; `undefined` for a name without a dot. */
export function splitShard(election: ElectionName): { readonly group: string; readonly key: ShardKey } | undefined {
  const dot = election.lastIndexOf('.');
  return dot <= 0 ? undefined : { group: election.slice(0, dot), key: shardKeyOf(election.slice(dot + 1)) };
}

export function shardKeyOf(name: string): ShardKey {
  return SHARD.test(name) ? Number(name) : name;
}

export function isShardName(name: unknown): name is string {
  return isNodeId(name) && name.length <= MAX_SHARD_NAME_LENGTH;
}

/** No leading zeros, so that no shard has two names. */
const SHARD = /^(?:0|[1-9]\d{0,6})$/;

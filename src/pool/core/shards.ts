import type { BackOffOptions } from '../../base/backoff.ts';
import { GraftError } from '../../base/errors.ts';
import { describe, isNodeId, MAX_NAME_LENGTH } from '../../base/names.ts';
import { checkOptions, integerIn, type OptionTable, required } from '../../base/options.ts';
import { type ElectionName, parseElectionName } from './ids.ts';
import { givenShardName, isGivenShardName, MAX_SHARD_NAME_LENGTH, storedShardName } from './shard-names.ts';

/** A shard within its group: its number or its name. A name that reads as a number is that number. */
export type ShardKey = number | string;

/** A group of elections, `<group>.<shard>`, of which a member wants a fair share (rule P12). */
export interface ShardGroup {
  readonly group: ElectionName;
  /** The number of shards. Without {@link names}, they are numbered from 0. */
  readonly shards: number;
  /** The stored names of the shards (see shard-names.ts), without duplicates, in any order. May be empty. */
  readonly names?: readonly string[] | undefined;
  /** While set, the member hands its shards over and takes none, even if nobody else can. */
  readonly isDraining?: boolean | undefined;
  /** How many shards the member hands over at a time. Default {@link DEFAULT_MAX_MOVES}. */
  readonly maxMoves?: number | undefined;
  /** The pauses of a member whose work fails on every shard. Default: from a second to a minute. */
  readonly backoff?: BackOffOptions | undefined;
}

/** Which shards of a group a member can take, as it tells others. */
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
  /** How many of {@link refused}, counted from the end, have not failed: their work is still stopping. */
  readonly stopping?: number | undefined;
  /** The member is paused only for its backoff after repeated lapses, and could lead. */
  readonly isUnsteady?: boolean | undefined;
  /** Identifies the list of a group with named shards. */
  readonly digest?: number | undefined;
  /** That list. It is sent only when a reader may not know it. */
  readonly names?: readonly string[] | undefined;
}

/** Per group (rule P11, limits). */
export const MAX_SHARDS = 1_000_000;

/** Per member (rule P11). Every heartbeat names them all. */
export const MAX_GROUPS = 100;

/** Per group. */
export const MAX_SHARD_NAMES = 1_000;
/** Per member, in all its offers. It refuses further shards by ignoring their invitations. */
export const MAX_REFUSED = 400;

/** About as many as voters elect at once. More would wait for their turn without a leader. */
export const DEFAULT_MAX_MOVES = 1_000;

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

/** A group of shards with names, such as tenant ids, as given to `Pool.lead`. */
export interface NamedShards extends Omit<Shards, 'shards'> {
  /**
   * At most 1000 different names, in any order, each of 1 to 64 printable ASCII characters without spaces. Shard
   * `acme.com` is the election `<name>.acme.com`. If `name` has a dot, only ASCII letters, digits, `_` and `-` are allowed.
   * The list may be empty, and `Pool.setShards` changes it.
   */
  readonly shards: readonly string[];
}

const SHARDS_OPTIONS: OptionTable<Shards> = {
  shards: required(integerIn(1, MAX_SHARDS)),
  name: true,
  maxMoves: integerIn(1, MAX_SHARDS),
};

export function parseShards(given: Shards | NamedShards): ShardGroup {
  if (typeof given !== 'object' || given === null) {
    const text = `lead() was given ${describe(given)}: give the name of an election, or { shards: 1000 }`;
    throw new GraftError('INVALID_OPTION', text);
  }
  const isNamed = typeof given.shards === 'object' && given.shards !== null;
  checkOptions(given, { prefix: '', names: isNamed ? { ...SHARDS_OPTIONS, shards: true } : SHARDS_OPTIONS });
  const { shards, name = 'shard', maxMoves } = given;
  const group = parseElectionName(name);
  if (typeof shards !== 'number') return withShardNames({ group, shards: 0, maxMoves }, shards);
  // Throws if the shards' names would be too long.
  electionOf(group, shards);
  return { group, shards, maxMoves };
}

/** Returns the group with the stored names of this list. @throws GraftError `INVALID_OPTION`. */
export function withShardNames(group: ShardGroup, given: readonly string[]): ShardGroup {
  const invalid = (text: string) => new GraftError('INVALID_OPTION', text);
  if (!Array.isArray(given)) throw invalid(`shards is ${describe(given)}: give an array of names, such as ['acme']`);
  if (given.length > MAX_SHARD_NAMES) {
    throw invalid(
      `shards has ${given.length} names, and the limit is ${MAX_SHARD_NAMES}: hash the names to numbered shards instead`,
    );
  }
  const room = MAX_NAME_LENGTH - group.group.length - 1;
  const maxLength = Math.min(MAX_SHARD_NAME_LENGTH, room);
  const names = new Set<string>();
  for (const [index, name] of given.entries()) {
    if (!isGivenShardName(name) || name.length > maxLength) {
      throw invalid(
        `shards[${index}] is ${describe(name)}: a shard's name is a string of 1 to ${maxLength} printable ASCII characters without spaces`,
      );
    }
    const stored = storedShardName(name);
    if (stored !== name && group.group.includes('.')) {
      throw invalid(
        `shards[${index}] is ${describe(name)}: the group's name ${group.group} has a dot, so a shard's name may have only ` +
          "ASCII letters, digits, '_' and '-'. Use a group without a dot",
      );
    }
    if (stored.length > room) {
      throw invalid(
        `shards[${index}] is ${describe(name)}, which takes ${stored.length} characters when escaped, and the group's ` +
          `name leaves ${room}: shorten either name`,
      );
    }
    if (names.has(stored)) throw invalid(`shards names ${describe(name)} twice: remove one`);
    names.add(stored);
  }
  return { ...group, shards: names.size, names: [...names] };
}

/** Compares names in natural order: `tenant.9` before `tenant.10`. */
export function compareNames(one: string, other: string): number {
  const padded = (name: string) => name.replace(/\d+/g, (digits) => digits.padStart(20, '0'));
  const [a, b] = [`${padded(one)} ${one}`, `${padded(other)} ${other}`];
  return a < b ? -1 : Number(a > b);
}

export function electionOf(group: ElectionName, shard: ShardKey): ElectionName {
  return parseElectionName(`${group}.${shard}`);
}

/** The group and shard that an election would be, if there is such a group; `undefined` for a name without a dot. */
export function splitShard(election: ElectionName): { readonly group: string; readonly key: ShardKey } | undefined {
  const dot = election.lastIndexOf('.');
  return dot <= 0 ? undefined : { group: election.slice(0, dot), key: shardKeyOf(election.slice(dot + 1)) };
}

export function shardKeyOf(name: string): ShardKey {
  return SHARD.test(name) ? Number(name) : name;
}

/** Whether this is a valid stored name. */
export function isShardName(name: unknown): name is string {
  return isNodeId(name) && givenShardName(name).length <= MAX_SHARD_NAME_LENGTH;
}

/** No leading zeros, so that no shard has two names. */
const SHARD = /^(?:0|[1-9]\d{0,6})$/;

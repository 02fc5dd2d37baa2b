import { GraftError } from '../../base/errors.ts';
import { describe, isClusterName, isNodeId, MAX_NAME_LENGTH } from '../../base/names.ts';

export type { WriteNumber } from '../../base/messages.ts';

/** A validated pool name: 1 to 128 ASCII letters, digits, `_` and `-`, so that it is a single subject token. */
export type PoolName = string & { readonly [poolNameBrand]: true };
declare const poolNameBrand: unique symbol;

/** A validated election name: the characters of a {@link PoolName}, with single dots between tokens. */
export type ElectionName = string & { readonly [electionNameBrand]: true };
declare const electionNameBrand: unique symbol;

/**
 * One run of a member's process: a random number from 1 to 2^48 - 1, drawn at every start. Votes and leases go to
 * sessions, never to names (rule P3, members have no disk). Voters also use it as the member's address.
 */
export type Session = number;

/**
 * Identifies one uninterrupted lease grant from a voter to a session (rule P5, lease); `0` means none. Epochs are only
 * compared for equality: a higher one need not be newer.
 */
export type Epoch = number;

/** The sequence number of a heartbeat within its session, from 1. */
export type FrameNumber = number;

/** Identifies one directory of one voter: a random number from 1 to 2^48 - 1, drawn when the journal is created. */
export type JournalId = number;

/** The id of a voter set, which stays the same when voters are replaced (rule P13, voter sets). */
export type VoterSetId = number;

/** The upper bound of randomly drawn ids. */
export const MAX_RANDOM_ID = 2 ** 48 - 1;

/** @throws GraftError `INVALID_OPTION`. */
export function parsePoolName(text: unknown, what = 'pool'): PoolName {
  if (isPoolName(text)) return text;
  throw new GraftError(
    'INVALID_OPTION',
    `${what} is ${describe(text)}: a pool's name is 1 to ${MAX_NAME_LENGTH} ASCII letters, digits, '_' and '-'`,
  );
}

/** @throws GraftError `INVALID_OPTION`. */
export function parseElectionName(text: unknown, what = 'election'): ElectionName {
  if (isElectionName(text)) return text;
  throw new GraftError(
    'INVALID_OPTION',
    `${what} is ${describe(text)}: an election's name is ASCII letters, digits, '_' and '-', with dots between tokens, ` +
      `${MAX_NAME_LENGTH} characters at most`,
  );
}

/** For names in received messages, where an invalid one is not the caller's mistake. */
export function isPoolName(text: unknown): text is PoolName {
  return isNodeId(text);
}

export function isElectionName(text: unknown): text is ElectionName {
  return isClusterName(text);
}

/**
 * A member's 32-bit rank in the order in which an election invites candidates; the lowest goes first, and the lower
 * session breaks a tie (rule P7, invitations). Every voter computes the same order, so they invite the same member
 * without coordinating. The order differs per election, so that no member is first everywhere.
 */
export function placeInOrder(election: string, member: string): number {
  // FNV-1a, then MurmurHash3's finalizer, without which similar names would get adjacent ranks.
  let hash = 0x811c9dc5;
  for (let at = 0; at < member.length; at++) hash = Math.imul(hash ^ member.charCodeAt(at), 0x01000193);
  hash = Math.imul(hash ^ SEPARATOR, 0x01000193);
  for (let at = 0; at < election.length; at++) hash = Math.imul(hash ^ election.charCodeAt(at), 0x01000193);
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}

/** No name contains this character, so `ab` + `c` and `a` + `bc` hash differently. */
const SEPARATOR = 0x2f;

import { GraftError } from '../../base/errors.js';
import { describe, isClusterName, isNodeId, MAX_NAME_LENGTH, type NodeId } from '../../base/names.js';

export type { WriteNumber } from '../../base/messages.js';

/** The name of a pool, checked: 1 to 128 letters, digits, `_` and `-`, so that it is one token of a subject. */
export type PoolName = string & { readonly [poolNameBrand]: true };
declare const poolNameBrand: unique symbol;

/**
 * The name of an election within its pool, checked: the same characters as in a {@link PoolName}, with single dots
 * between tokens.
 */
export type ElectionName = string & { readonly [electionNameBrand]: true };
declare const electionNameBrand: unique symbol;

/**
 * One life of a member's process: a number from 1 to 2^48 - 1 that the runtime draws at random whenever a member
 * starts. Votes and promises go to sessions, never to names (rule P3, members have no disk). It is also the address to
 * which voters send.
 */
export type Session = number;

/**
 * The number of one unbroken promise of a voter to a session (rule P5, lease). A safe integer from 1; `0` stands for
 * none. Epochs are only compared for equality. A greater one is not a newer one.
 */
export type Epoch = number;

/** The number of a frame within its session, from 1. */
export type FrameNumber = number;

/**
 * The number of a journal, which is one directory of one voter: from 1 to 2^48 - 1, drawn at random when it is created.
 */
export type JournalId = number;

/** The id of a voter set, which stays the same when voters are replaced (rule P13, voter sets). */
export type VoterSetId = number;

/** The upper bound of randomly drawn ids. */
export const MAX_RANDOM_ID = 2 ** 48 - 1;

/**
 * Checks the name of a pool.
 * @throws GraftError `INVALID_OPTION`.
 */
export function parsePoolName(text: unknown): PoolName {
  if (isPoolName(text)) return text;
  throw new GraftError(
    'INVALID_OPTION',
    `pool is ${describe(text)}: a pool's name is 1 to ${MAX_NAME_LENGTH} letters, digits, '_' and '-'`,
  );
}

/**
 * Checks the name of an election.
 * @throws GraftError `INVALID_OPTION`.
 */
export function parseElectionName(text: unknown): ElectionName {
  if (isElectionName(text)) return text;
  throw new GraftError(
    'INVALID_OPTION',
    `election is ${describe(text)}: an election's name is letters, digits, '_' and '-', with dots between tokens, ` +
      `${MAX_NAME_LENGTH} characters at most`,
  );
}

/** Tells whether `text` may name a pool. For names in messages, where a wrong one is no mistake of the caller. */
export function isPoolName(text: unknown): text is PoolName {
  return isNodeId(text);
}

/** Tells whether `text` may name an election. For names in messages too. */
export function isElectionName(text: unknown): text is ElectionName {
  return isClusterName(text);
}

/**
 * Returns the place of a member in the order in which an election invites its members (rule P7, invitations). The
 * lowest goes first. All voters calculate the same order, so they invite the same member without asking each other.
 * Each election has its own order, so that no member is the first everywhere.
 *
 * @returns a whole number of 32 bits. If two members have the same, the lower session goes first.
 */
export function placeInOrder(election: ElectionName, member: NodeId): number {
  // FNV-1a over both names, followed by the last steps of MurmurHash3. Without these, similar names would get places
  // next to each other.
  let hash = 0x811c9dc5;
  for (let at = 0; at < member.length; at++) hash = Math.imul(hash ^ member.charCodeAt(at), 0x01000193);
  hash = Math.imul(hash ^ SEPARATOR, 0x01000193);
  for (let at = 0; at < election.length; at++) hash = Math.imul(hash ^ election.charCodeAt(at), 0x01000193);
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}

/** A character that no name contains. It keeps `ab` and `c` apart from `a` and `bc`. */
const SEPARATOR = 0x2f;

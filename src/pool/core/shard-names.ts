// A shard has a *given* name, which users and operators see, and a *stored* name, which the cores, messages, journals and
// bucket keys use. They differ if the given name has characters other than letters, digits, `_` and `-`.
//
// Such a name is escaped into those characters, and is stored in that form. It is
// also padded beyond the maximum length of a given name, so that it cannot equal a name that is stored as it is.
import { isNodeId } from '../../base/names.ts';
import { type ElectionName, isElectionName, parseElectionName } from './ids.ts';

export const MAX_SHARD_NAME_LENGTH = 64;

export function isGivenShardName(name: unknown): name is string {
  return typeof name === 'string' && name.length <= MAX_SHARD_NAME_LENGTH && /^[!-~]+$/.test(name);
}

/** `acme` stays as it is, and `acme.com` becomes `acme_2ecom___…`. */
export function storedShardName(given: string): string {
  if (isNodeId(given)) return given;
  const escaped = given.replace(/[^A-Za-z0-9-]/g, (character) => `_${character.charCodeAt(0).toString(16)}`);
  return escaped.padEnd(MAX_SHARD_NAME_LENGTH + 1, '_');
}

/** The inverse of {@link storedShardName}. Returns any other string as it is. */
export function givenShardName(stored: string): string {
  if (stored.length <= MAX_SHARD_NAME_LENGTH) return stored;
  const given = stored.replace(/_([0-9a-f]{2})|_+$/g, (_, hex: string | undefined) => {
    return hex === undefined ? '' : String.fromCharCode(Number.parseInt(hex, 16));
  });
  return isGivenShardName(given) && storedShardName(given) === stored ? given : stored;
}

/** An election's name for users and operators. The result must not be sent or stored. */
export function givenElection(stored: ElectionName): ElectionName {
  if (stored.length <= MAX_SHARD_NAME_LENGTH) return stored;
  const at = stored.indexOf('.') + 1;
  return at === 0 ? stored : ((stored.slice(0, at) + givenShardName(stored.slice(at))) as ElectionName);
}

/** Replaces the stored names in a message of a core. */
export function withGivenNames(text: string): string {
  return text.replace(/[\w-]+/g, givenShardName);
}

/** The stored election, if `given` can be read as a group and a shard whose name needs escaping. */
export function escapedElection(given: unknown): ElectionName | undefined {
  if (typeof given !== 'string') return undefined;
  const at = given.indexOf('.') + 1;
  const shard = given.slice(at);
  if (at === 0 || isNodeId(shard) || !isGivenShardName(shard)) return undefined;
  const stored = given.slice(0, at) + storedShardName(shard);
  return isElectionName(stored) ? stored : undefined;
}

/** The elections that a name can mean, in order of preference: `tenant.acme.com` may be an ordinary one, or a shard. */
export function storedElections(given: string): readonly ElectionName[] {
  return [given, escapedElection(given)].filter(isElectionName);
}

/** Validates the given name of an election or a shard. @throws GraftError `INVALID_OPTION`. */
export function parseGivenElection(text: unknown, what?: string): ElectionName {
  return escapedElection(text) === undefined ? parseElectionName(text, what) : (text as ElectionName);
}

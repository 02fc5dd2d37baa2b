// If-Match and If-None-Match (RFC 9110, 13.1.1 and 13.1.2).
import type { ServerResponse } from 'node:http';
import type { KeyCommand } from '../../map/commands.ts';
import { KvError } from './kv-error.ts';

/** `*`, or the versions in a list of ETags. An ETag that this server cannot have issued matches no version. */
type Etags = '*' | readonly number[];

export interface Preconditions {
  readonly match: Etags | undefined;
  readonly noneMatch: Etags | undefined;
}

export const NO_PRECONDITIONS: Preconditions = { match: undefined, noneMatch: undefined };

/** One member of a list. The quotes of a version are optional, since a shell easily strips them. */
const MEMBER = /[ \t,]*(?:W\/)?(?:"([^"\s]*)"|(\d{1,16}))[ \t]*(?:,[ \t,]*|$)/gy;

/**
 * Returns `undefined` for a malformed header.
 *
 * A weak ETag counts as a strong one, although the RFC forbids that for If-Match. A gateway that compresses weakens
 * every ETag, and a version still names exactly one value.
 */
export function parseEtags(header: string): Etags | undefined {
  if (header === '*') return header;
  const members = [...header.matchAll(MEMBER)];
  if (members.length === 0 || members.map(([text]) => text).join('') !== header) return undefined;
  const tags = members.map(([, quoted, bare]) => quoted ?? bare ?? '');
  // No key has version 0, which in a transaction would stand for a key that does not exist.
  return tags
    .filter((tag) => /^\d{1,16}$/.test(tag))
    .map(Number)
    .filter((version) => version > 0 && Number.isSafeInteger(version));
}

/**
 * Returns the first precondition that is false (RFC 9110, 13.2.2).
 * @param version `undefined` for a key that does not exist, and `unversioned` for a listing.
 */
export function failedPrecondition(
  { match, noneMatch }: Preconditions,
  version: number | 'unversioned' | undefined,
): keyof Preconditions | undefined {
  const matches = (etags: Etags) => (etags === '*' ? version !== undefined : etags.some((each) => each === version));
  if (match !== undefined && !matches(match)) return 'match';
  return noneMatch !== undefined && matches(noneMatch) ? 'noneMatch' : undefined;
}

/** Returns the condition of a command that means the same as `preconditions`, if there is one. */
export function asOneCondition({ match, noneMatch }: Preconditions): Pick<KeyCommand<string>, 'only'> | undefined {
  if (noneMatch !== undefined) return noneMatch === '*' && match === undefined ? { only: 'absent' } : undefined;
  if (match === undefined) return {};
  if (match === '*') return { only: 'present' };
  return match.length === 1 ? { only: match[0] } : undefined;
}

/**
 * Evaluates the preconditions of a read, and returns whether it has answered with 304.
 * @throws KvError `CONDITION_FAILED`.
 */
export function answerIfUnmodified(
  preconditions: Preconditions,
  version: number | 'unversioned',
  response: ServerResponse,
): boolean {
  const failed = failedPrecondition(preconditions, version);
  if (failed === 'match') throw conditionFailed(version);
  if (failed === 'noneMatch') response.writeHead(304).end();
  return failed !== undefined;
}

export function conditionFailed(version: number | 'unversioned' | undefined): KvError {
  if (version === 'unversioned') return new KvError('CONDITION_FAILED', 'a listing has no ETag');
  if (version === undefined) return new KvError('CONDITION_FAILED', 'the key does not exist');
  return new KvError('CONDITION_FAILED', `the key has version ${version}`, { headers: { etag: `"${version}"` } });
}

import { GraftError } from '../../base/errors.ts';
import { fieldsOf, tryParseJson } from '../../base/json.ts';
import type { Term } from '../../base/messages.ts';
import { describe, type NodeId } from '../../base/names.ts';
import { shortLine } from '../../base/printable.ts';
import type { ElectionName, Session } from './ids.ts';

/** What a member tells others about itself, such as `{ address: 'http://10.0.0.7:8080' }`. */
export type MemberMetadata = Readonly<Record<string, string>>;

/** What operators and other members can learn about a member. It plays no part in elections, and is untrusted. */
export interface MemberProfile {
  /** {@link MemberMetadata} as JSON; empty if there is none. */
  readonly metadata: string;
  readonly isDraining: boolean;
  /** At most `MAX_FAILURES`, the newest first. */
  readonly failures: readonly WorkFailure[];
  /** The elections, other than shards, that it has left because it is drained. */
  readonly suspended?: readonly ElectionName[] | undefined;
}

/** The last failure of a member's work on one election. */
export interface WorkFailure {
  readonly election: ElectionName;
  /** The message of the error; empty if the work has only called `setFailing(true)`. */
  readonly error: string;
  readonly agoMs: number;
  /** Whether the work is still backing off or making no progress. */
  readonly isFailing: boolean;
}

/** A member, as a voter knows it. */
export interface ReportedMember {
  readonly member: NodeId;
  readonly session: Session;
  /** The number of elections that it leads or campaigns for. */
  readonly led: number;
  /** `undefined` if it has had nothing to tell. */
  readonly profile?: MemberProfile | undefined;
}

export interface LedElection {
  readonly election: ElectionName;
  readonly term: Term;
  /** The voter has voted for the member, and has not been told yet whether it won. */
  readonly isCandidate?: boolean | undefined;
}

/** A member, with those of the requested elections that it leads. */
export interface LeadingMember {
  readonly member: NodeId;
  readonly session: Session;
  readonly metadata: string;
  readonly elections: readonly LedElection[];
}

/** The maximum length of metadata as JSON, in characters. */
export const MAX_METADATA_LENGTH = 512;
export const MAX_FAILURES = 20;
/** The room for the names in `suspended`, in characters. They must not make a heartbeat too large to send. */
const MAX_SUSPENDED_LENGTH = 4_096;

/**
 * The `error` of a {@link WorkFailure} that stands for work that should end and has not returned. It `isFailing` once the
 * leadership is over. Members, voters and clients recognize the entry by this text, so it is part of the protocol.
 */
export const UNFINISHED_WORK = 'the work was told to stop, and is still running';
/** The maximum number of such entries in a profile. They come first. */
export const MAX_UNFINISHED = 10;

/**
 * @returns the metadata as JSON; empty for `undefined`.
 * @throws GraftError `INVALID_OPTION`. The message has no values, which may be confidential.
 */
export function encodeMetadata(metadata: MemberMetadata | undefined): string {
  if (metadata === undefined) return '';
  const advice = "give an object of strings, such as { address: 'http://10.0.0.7:8080' }";
  if (Object.prototype.toString.call(metadata) !== '[object Object]') {
    const given = typeof metadata === 'string' ? 'a string' : describe(metadata);
    throw new GraftError('INVALID_OPTION', `metadata is ${given}: ${advice}`);
  }
  const entries = Object.entries(metadata);
  const [key, value] = entries.find(([, each]) => typeof each !== 'string') ?? [];
  if (key !== undefined) {
    throw new GraftError('INVALID_OPTION', `metadata[${describe(key)}] is of type ${typeof value}: ${advice}`);
  }
  const json = JSON.stringify(Object.fromEntries(entries));
  if (json.length <= MAX_METADATA_LENGTH) return json;
  throw new GraftError(
    'INVALID_OPTION',
    `metadata has ${json.length} characters as JSON, and the limit is ${MAX_METADATA_LENGTH}: keep only what others ` +
      'need to reach this instance',
  );
}

/** Reads another member's metadata, and ignores whatever is invalid. */
export function decodeMetadata(json: string | undefined): MemberMetadata {
  const fields = json && json.length <= MAX_METADATA_LENGTH ? fieldsOf(tryParseJson(json)) : {};
  const strings = Object.entries(fields).filter((entry): entry is [string, string] => typeof entry[1] === 'string');
  return Object.freeze(Object.fromEntries(strings));
}

/** Applies the limits to a received profile. */
export function limitProfile({ metadata, isDraining, failures, suspended = [] }: MemberProfile): MemberProfile {
  return {
    metadata: metadata.length <= MAX_METADATA_LENGTH ? metadata : '',
    isDraining,
    failures: failures.slice(0, MAX_FAILURES).map((each) => ({ ...each, error: shortLine(each.error) })),
    ...limitSuspended(suspended),
  };
}

/** The field `suspended` of a profile, with the names that fit. */
export function limitSuspended(elections: readonly ElectionName[]): Pick<MemberProfile, 'suspended'> {
  let room = MAX_SUSPENDED_LENGTH;
  const suspended = elections.filter(({ length }) => {
    room -= length;
    return room >= 0;
  });
  return suspended.length > 0 ? { suspended } : {};
}

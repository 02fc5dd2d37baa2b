import type { Term } from '../../base/messages.js';
import { isNodeId, type NodeId } from '../../base/names.js';
import { type ElectionName, isElectionName, type Session } from '../../core/pool/ids.js';
import type {
  ElectionRecord,
  HeardWrite,
  IdentityRecord,
  KnownBucket,
  Notice,
  ReleasedElection,
  SessionRecord,
  ShardCount,
} from '../../core/pool/jetstream/records.js';
import { MAX_GROUPS, MAX_SHARDS, type ShardGroup } from '../../core/pool/shards.js';

/**
 * The values that a pool on JetStream keeps in its bucket, and the messages of its members, as JSON. People can read
 * them with any key-value client.
 */

/** The ear of all members of a pool; see `BucketContext`. */
export const MEMBERS_EAR = 'members';

/** A person asks all members what they lead. */
export interface RollCall {
  readonly kind: 'rollCall';
  /** The ear of the asker. */
  readonly asker: string;
}

/** The answer of a member to a {@link RollCall}. */
export interface MemberReport {
  readonly kind: 'report';
  readonly session: Session;
  readonly member: NodeId;
  /** The elections in which the member takes part. */
  readonly elections: readonly MemberElectionReport[];
  /** The shard groups in which it takes part. Of their elections, it lists only those that it has taken. */
  readonly groups: readonly ShardGroup[];
  /** The bucket that the member uses; `undefined` until it has read the id, and in release 03c27d7. */
  readonly bucket?: KnownBucket | undefined;
  /** The member's `BUCKET_DIFFERS` or `BUCKET_UNFIT`, while that lasts. */
  readonly trouble?: string | undefined;
}

export interface MemberElectionReport {
  readonly election: ElectionName;
  /** The fencing token; `undefined` if the member does not lead. */
  readonly term: Term | undefined;
  /** The rest of the lease in milliseconds; 0 if the member does not lead. */
  readonly leaseLeftMs: number;
}

/** A person asks a session to let another member lead. */
export interface StepDownWish {
  readonly kind: 'stepDown';
  readonly session: Session;
  readonly election: ElectionName;
}

const LONGEST_PROMISE_MS = 600_000;
const MAX_TEXT_LENGTH = 1_000;

/** The key that identifies the bucket, below that of the pool. */
export const IDENTITY_KEY = 'bucket';

/** The key of a session, below that of its pool. */
export function sessionKey(session: Session): string {
  return `sessions.${session}`;
}

/** The key of an election, likewise. */
export function electionKey(election: ElectionName): string {
  return `elections.${election}`;
}

export function encodeRecord(
  value: IdentityRecord | SessionRecord | ElectionRecord | Notice | StepDownWish | RollCall | MemberReport,
): Uint8Array {
  return new TextEncoder().encode(JSON.stringify(value));
}

/** Reads the value of {@link IDENTITY_KEY}; `undefined` if it is none. */
export function decodeIdentity(value: Uint8Array | undefined, location: string): KnownBucket | undefined {
  const record = parse(value);
  return record && readBucket({ ...record, location });
}

/** Reads the value of a session's key; `undefined` if it is none. */
export function decodeSessionRecord(value: Uint8Array | undefined): SessionRecord | undefined {
  const record = parse(value);
  if (record === undefined) return undefined;
  const { member, renewal, confirmed, promiseMs, isOver } = record;
  if (!isNodeId(member) || !isCount(renewal) || !isCount(confirmed) || !isPromise(promiseMs)) return undefined;
  return typeof isOver === 'boolean' ? { member, renewal, confirmed, promiseMs, isOver } : undefined;
}

/** Reads the value of an election's key; `undefined` if it is none. */
export function decodeElectionRecord(value: Uint8Array | undefined): ElectionRecord | undefined {
  return readElectionRecord(parse(value));
}

/**
 * Reads a write as it is heard.
 * @param key without that of the pool.
 * @returns `undefined` for any other key or value.
 */
export function decodeHeardWrite(key: string, value: Uint8Array): HeardWrite | undefined {
  const dot = key.indexOf('.');
  const [kind, name] = [key.slice(0, dot), key.slice(dot + 1)];
  if (kind === 'sessions') {
    const [session, record] = [Number(name), decodeSessionRecord(value)];
    return isCount(session) && record !== undefined ? { kind: 'writeSession', session, record } : undefined;
  }
  const record = kind === 'elections' ? decodeElectionRecord(value) : undefined;
  return record !== undefined && isElectionName(name) ? { kind: 'writeElection', election: name, record } : undefined;
}

/** Reads a message from one member to all; `undefined` if it is none, or of a kind that this version does not know. */
export function decodeNotice(payload: Uint8Array): Notice | StepDownWish | RollCall | undefined {
  const fields = parse(payload) ?? {};
  const { kind, session, member, everyMs, renewal, groups, election, elections, asker } = fields;
  if (kind === 'rollCall') return isNodeId(asker) ? { kind, asker } : undefined;
  if (kind === 'released') {
    const released = Array.isArray(elections) ? elections.flatMap((one) => readReleased(one) ?? []) : [];
    return { kind, elections: released };
  }
  if (!isCount(session)) return undefined;
  if (kind === 'absent') return { kind, session };
  if (kind === 'confirmed' && isCount(renewal)) return { kind, session, renewal };
  if (kind === 'stepDown' && isElectionName(election)) return { kind, session, election };
  if (kind === 'bucket' && isNodeId(member) && isPromise(everyMs)) {
    const [bucket, { isLeading, promiseMs }] = [readBucket(fields['bucket']), fields];
    if (bucket === undefined || typeof isLeading !== 'boolean' || !isPromise(promiseMs)) return undefined;
    return { kind, session, member, bucket, isLeading, promiseMs, everyMs };
  }
  if (kind === 'present' && isNodeId(member) && isPromise(everyMs)) {
    const known = Array.isArray(groups) ? groups.slice(0, MAX_GROUPS).flatMap((one) => readShardCount(one) ?? []) : [];
    return { kind, session, member, everyMs, groups: known };
  }
  return undefined;
}

/** Reads a member's answer to a {@link RollCall}; `undefined` if it is none. */
export function decodeMemberReport(payload: Uint8Array): MemberReport | undefined {
  const { kind, session, member, elections, groups, bucket, trouble } = parse(payload) ?? {};
  if (kind !== 'report' || !isCount(session) || !isNodeId(member) || !Array.isArray(elections)) return undefined;
  const known = Array.isArray(groups) ? groups.slice(0, MAX_GROUPS).flatMap((one) => readGroup(one) ?? []) : [];
  return {
    kind,
    session,
    member,
    elections: elections.flatMap((one) => readElectionReport(one) ?? []),
    groups: known,
    bucket: readBucket(bucket),
    trouble: readText(trouble),
  };
}

function readBucket(value: unknown): KnownBucket | undefined {
  const { id, createdMs, location: text } = fieldsOf(value) ?? {};
  const location = readText(text);
  return isCount(id) && isCount(createdMs) && location !== undefined ? { id, createdMs, location } : undefined;
}

/** Reads a string that ends up in logs and terminals, so it is cut short and loses its control characters. */
function readText(value: unknown): string | undefined {
  return typeof value === 'string' ? value.slice(0, MAX_TEXT_LENGTH).replace(/\p{Cc}/gu, '?') : undefined;
}

function readGroup(value: unknown): ShardGroup | undefined {
  const { group, shards } = fieldsOf(value) ?? {};
  return isElectionName(group) && isCount(shards) && shards <= MAX_SHARDS ? { group, shards } : undefined;
}

function readElectionReport(value: unknown): MemberElectionReport | undefined {
  const { election, term, leaseLeftMs } = fieldsOf(value) ?? {};
  if (!isElectionName(election) || typeof leaseLeftMs !== 'number') return undefined;
  return { election, term: isCount(term) ? term : undefined, leaseLeftMs };
}

function readShardCount(value: unknown): ShardCount | undefined {
  const { group, led } = fieldsOf(value) ?? {};
  return isElectionName(group) && isCount(led) ? { group, led } : undefined;
}

function readReleased(value: unknown): ReleasedElection | undefined {
  const { election, revision, record, isDrained } = fieldsOf(value) ?? {};
  const known = readElectionRecord(fieldsOf(record));
  if (!isElectionName(election) || !isCount(revision) || known === undefined) return undefined;
  return { election, revision, record: known, ...(isDrained === true && { isDrained }) };
}

function readElectionRecord(record: Fields | undefined): ElectionRecord | undefined {
  if (record === undefined) return undefined;
  const { session, member, term, promiseMs, isFree, bucket } = record;
  if (!isCount(session) || !isNodeId(member) || !isCount(term) || !isPromise(promiseMs)) return undefined;
  if (typeof isFree !== 'boolean') return undefined;
  return { session, member, term, promiseMs, isFree, ...(isCount(bucket) && { bucket }) };
}

type Fields = Readonly<Record<string, unknown>>;

function parse(value: Uint8Array | undefined): Fields | undefined {
  if (value === undefined) return undefined;
  try {
    return fieldsOf(JSON.parse(new TextDecoder().decode(value)));
  } catch {
    return undefined;
  }
}

function fieldsOf(value: unknown): Fields | undefined {
  return typeof value === 'object' && value !== null ? (value as Fields) : undefined;
}

function isCount(value: unknown): value is number {
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= 0;
}

function isPromise(value: unknown): value is number {
  return typeof value === 'number' && value > 0 && value <= LONGEST_PROMISE_MS;
}

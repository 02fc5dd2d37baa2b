// The JSON that a pool on JetStream keeps in its bucket, and that its members exchange. Operators can read it with any
// key-value client. Every decoder returns `undefined` for invalid input.

import { fieldsOf, isCount, type JsonObject, readValidItems, tryParseJson } from '../../base/json.ts';
import type { Term } from '../../base/messages.ts';
import { isNodeId, type NodeId } from '../../base/names.ts';
import { sanitizeRemoteText } from '../../base/printable.ts';
import { MAX_TIMING_MS } from '../../base/timings.ts';
import type { ScheduleStatus } from '../../schedule/core/schedule.ts';
import { readListedSchedules } from '../../schedule/core/schedule-json.ts';
import { readTriggerOutcome, readTriggerRequest } from '../../schedule/core/trigger.ts';
import { type ElectionName, isElectionName, type Session } from '../core/ids.ts';
import type {
  ElectionRecord,
  IdentityRecord,
  KnownBucket,
  Notice,
  ObservedWrite,
  ReleasedElection,
  SessionRecord,
  ShardCount,
} from '../core/jetstream/records.ts';
import { MAX_CLAIMS } from '../core/messages.ts';
import {
  limitProfile,
  MAX_FAILURES,
  MAX_METADATA_LENGTH,
  type MemberProfile,
  type WorkFailure,
} from '../core/profile.ts';
import { isShardName, MAX_GROUPS, MAX_REFUSED, MAX_SHARD_NAMES, MAX_SHARDS, type ShardGroup } from '../core/shards.ts';
import type { PoolTrigger, PoolTriggerResponse } from './codec.ts';

/** The inbox shared by all members of a pool; see `BucketContext`. */
export const MEMBERS_EAR = 'members';

/** An operator's query for what each member leads. */
export interface RollCall {
  readonly kind: 'rollCall';
  /** The inbox for the responses. */
  readonly asker: string;
}

/** A member's response to a {@link RollCall}. */
export interface MemberReport {
  readonly kind: 'report';
  readonly session: Session;
  readonly member: NodeId;
  /** The elections in which the member takes part. */
  readonly elections: readonly MemberElectionReport[];
  /** The shard groups in which it takes part. Of their elections, it lists only those that it has taken. */
  readonly groups: readonly ShardGroup[];
  /** The bucket that the member uses; `undefined` until it has read the id. */
  readonly bucket?: KnownBucket | undefined;
  /** The member's `BUCKET_DIFFERS` or `BUCKET_UNFIT`, while that lasts. */
  readonly trouble?: string | undefined;
  /** Absent if the member has none. */
  readonly schedules?: readonly ScheduleStatus[] | undefined;
  /** How many of the schedules that it leads had no room. */
  readonly omittedSchedules?: number | undefined;
  readonly profile?: MemberProfile | undefined;
}

export interface MemberElectionReport {
  readonly election: ElectionName;
  /** The fencing token; `undefined` if the member does not lead. */
  readonly term: Term | undefined;
  /** The remaining lease; 0 if the member does not lead. */
  readonly leaseLeftMs: number;
}

/** An operator's request to a session to step down. */
export interface StepDownWish {
  readonly kind: 'stepDown';
  readonly session: Session;
  readonly election: ElectionName;
}

/** An operator's request to a session to give up all leadership, or to take part again. */
export interface DrainWish {
  readonly kind: 'drain';
  readonly session: Session;
  readonly isDraining: boolean;
}

/** A request to a session for a manual run, or its response to the inbox `asker`. */
export type TriggerNotice =
  | ({ readonly kind: 'trigger'; readonly session: Session; readonly asker: string } & PoolTrigger)
  | ({ readonly kind: 'triggerResponse' } & PoolTriggerResponse);

const MAX_TEXT_LENGTH = 1_000;

/** The key that identifies the bucket. Like the other keys, it is relative to the pool's prefix. */
export const IDENTITY_KEY = 'bucket';

export function sessionKey(session: Session): string {
  return `sessions.${session}`;
}

export function electionKey(election: ElectionName): string {
  return `elections.${election}`;
}

/** Members ignore writes to these keys. */
export function scheduleKey(name: string): string {
  return `schedules.${name}`;
}

export function encodeRecord(
  value:
    | IdentityRecord
    | SessionRecord
    | ElectionRecord
    | Notice
    | StepDownWish
    | DrainWish
    | RollCall
    | MemberReport
    | TriggerNotice,
): Uint8Array {
  return new TextEncoder().encode(JSON.stringify(value));
}

/** Decodes the value of {@link IDENTITY_KEY}. */
export function decodeIdentity(value: Uint8Array | undefined, location: string): KnownBucket | undefined {
  return readBucket({ ...parse(value), location });
}

export function decodeSessionRecord(value: Uint8Array | undefined): SessionRecord | undefined {
  const { member, renewal, confirmed, promiseMs, isOver, metadata, isUnclosed } = parse(value);
  if (!isNodeId(member) || !isCount(renewal) || !isCount(confirmed) || !isDuration(promiseMs)) return undefined;
  if (typeof isOver !== 'boolean') return undefined;
  const hasMetadata = typeof metadata === 'string' && metadata.length <= MAX_METADATA_LENGTH;
  return {
    member,
    renewal,
    confirmed,
    promiseMs,
    isOver,
    ...(hasMetadata && { metadata }),
    ...(isUnclosed === true && { isUnclosed }),
  };
}

export function decodeElectionRecord(value: Uint8Array | undefined): ElectionRecord | undefined {
  return readElectionRecord(parse(value));
}

/** Decodes a write observed on the bucket's subjects. `key` is relative to the pool's prefix. */
export function decodeObservedWrite(key: string, value: Uint8Array): ObservedWrite | undefined {
  const dot = key.indexOf('.');
  const [kind, name] = [key.slice(0, dot), key.slice(dot + 1)];
  if (kind === 'sessions') {
    const [session, record] = [Number(name), decodeSessionRecord(value)];
    return isCount(session) && record !== undefined ? { kind: 'writeSession', session, record } : undefined;
  }
  const record = kind === 'elections' ? decodeElectionRecord(value) : undefined;
  return record !== undefined && isElectionName(name) ? { kind: 'writeElection', election: name, record } : undefined;
}

/** Decodes a broadcast to all members. A kind that this version does not know is invalid. */
export function decodeNotice(payload: Uint8Array): Notice | StepDownWish | DrainWish | RollCall | undefined {
  const fields = parse(payload);
  const { kind, session, member, everyMs, renewal, groups, election, elections, asker } = fields;
  if (kind === 'rollCall') return isNodeId(asker) ? { kind, asker } : undefined;
  if (kind === 'released') return { kind, elections: readValidItems(elections, readReleased) };
  if (!isCount(session)) return undefined;
  if (kind === 'absent') return { kind, session };
  if (kind === 'confirmed' && isCount(renewal)) return { kind, session, renewal };
  if (kind === 'drain') return { kind, session, isDraining: fields['isDraining'] === true };
  if (kind === 'stepDown' && isElectionName(election)) return { kind, session, election };
  if (!isNodeId(member) || !isDuration(everyMs)) return undefined;
  if (kind === 'present') {
    const pausedGroups = readValidItems(fields['pausedGroups'], readShardCount, MAX_GROUPS);
    const present = {
      kind,
      session,
      member,
      everyMs,
      groups: readValidItems(groups, readShardCount, MAX_GROUPS),
    } as const;
    return pausedGroups.length === 0 ? present : { ...present, pausedGroups };
  }
  const release = isCount(fields['release']) && { release: fields['release'] };
  const [bucket, { isLeading, promiseMs }] = [readBucket(fields['bucket']), fields];
  if (kind !== 'bucket' || bucket === undefined || typeof isLeading !== 'boolean') return undefined;
  return isDuration(promiseMs)
    ? { kind, session, member, bucket, isLeading, promiseMs, everyMs, ...release }
    : undefined;
}

export function decodeTriggerNotice(payload: Uint8Array): TriggerNotice | undefined {
  const fields = parse(payload);
  const { kind, session, asker, id, number, isProbe } = fields;
  if (typeof id !== 'string' || !isCount(number)) return undefined;
  if (kind === 'triggerResponse') return { kind, id, number, ...readTriggerOutcome(fields) };
  const request = readTriggerRequest(fields);
  if (kind !== 'trigger' || request === undefined || !isCount(session) || !isNodeId(asker)) return undefined;
  return { kind, session, asker, number, isProbe: isProbe === true, ...request };
}

export function decodeMemberReport(payload: Uint8Array): MemberReport | undefined {
  const { kind, session, member, elections, groups, bucket, trouble, profile, ...rest } = parse(payload);
  if (kind !== 'report' || !isCount(session) || !isNodeId(member) || !Array.isArray(elections)) return undefined;
  return {
    kind,
    session,
    member,
    elections: readValidItems(elections, readElectionReport),
    groups: readValidItems(groups, readGroup, MAX_GROUPS),
    bucket: readBucket(bucket),
    trouble: typeof trouble === 'string' ? sanitizeRemoteText(trouble, MAX_TEXT_LENGTH) : undefined,
    ...readListedSchedules(rest),
    profile: profile === undefined ? undefined : readProfile(fieldsOf(profile)),
  };
}

function readProfile({ metadata, isDraining, failures, suspended }: JsonObject): MemberProfile {
  return limitProfile({
    metadata: typeof metadata === 'string' ? metadata : '',
    isDraining: isDraining === true,
    failures: readValidItems(failures, readFailure, MAX_FAILURES),
    suspended: Array.isArray(suspended) ? suspended.filter(isElectionName) : undefined,
  });
}

function readFailure({ election, error, agoMs, isFailing }: JsonObject): WorkFailure | undefined {
  if (!isElectionName(election) || typeof error !== 'string' || !isCount(agoMs)) return undefined;
  return { election, error, agoMs, isFailing: isFailing === true };
}

function readBucket(value: unknown): KnownBucket | undefined {
  const { id, createdMs, location: text } = fieldsOf(value);
  const location = readLocation(text);
  return isCount(id) && isCount(createdMs) && location !== undefined ? { id, createdMs, location } : undefined;
}

/** Members of different releases compare locations (rule J13), so this normalization is part of the protocol. */
function readLocation(value: unknown): string | undefined {
  return typeof value === 'string' ? value.slice(0, MAX_TEXT_LENGTH).replace(/\p{Cc}/gu, '?') : undefined;
}

function readGroup({ group, shards, names }: JsonObject): ShardGroup | undefined {
  if (!isElectionName(group) || !isCount(shards) || shards > MAX_SHARDS) return undefined;
  return { group, shards, ...(Array.isArray(names) && { names: names.slice(0, MAX_SHARD_NAMES).filter(isShardName) }) };
}

function readElectionReport({ election, term, leaseLeftMs }: JsonObject): MemberElectionReport | undefined {
  if (!isElectionName(election) || typeof leaseLeftMs !== 'number') return undefined;
  return { election, term: isCount(term) ? term : undefined, leaseLeftMs };
}

function readShardCount(fields: JsonObject): ShardCount | undefined {
  const { group, led, shards, isPaused, isDraining, limit, refused, digest, names, load, isFailing, stopping } = fields;
  if (!isElectionName(group) || !isCount(led)) return undefined;
  return {
    group,
    led,
    ...(isCount(shards) && shards <= MAX_CLAIMS && { shards }),
    ...(isPaused === true && { isPaused }),
    ...(isDraining === true && { isDraining }),
    ...(fields['isUnsteady'] === true && { isUnsteady: true }),
    ...(isCount(limit) && { limit }),
    ...(isCount(stopping) && { stopping }),
    ...(isCount(load) && { load }),
    ...(isFailing === true && { isFailing }),
    ...(isCount(digest) && { digest }),
    ...(Array.isArray(refused) && { refused: refused.slice(0, MAX_REFUSED).filter(isShardName) }),
    ...(Array.isArray(names) && { names: names.slice(0, MAX_SHARD_NAMES).filter(isShardName) }),
  };
}

function readReleased({ election, revision, record, isDrained }: JsonObject): ReleasedElection | undefined {
  const known = readElectionRecord(fieldsOf(record));
  if (!isElectionName(election) || !isCount(revision) || known === undefined) return undefined;
  return { election, revision, record: known, ...(isDrained === true && { isDrained }) };
}

function readElectionRecord({
  session,
  member,
  term,
  promiseMs,
  isFree,
  bucket,
}: JsonObject): ElectionRecord | undefined {
  if (!isCount(session) || !isNodeId(member) || !isCount(term) || !isDuration(promiseMs)) return undefined;
  if (typeof isFree !== 'boolean') return undefined;
  return { session, member, term, promiseMs, isFree, ...(isCount(bucket) && { bucket }) };
}

/** Unlike `parseJsonObject`, it tolerates invalid UTF-8: members of all releases must agree on which records are valid. */
function parse(value: Uint8Array | undefined): JsonObject {
  return value === undefined ? {} : fieldsOf(tryParseJson(new TextDecoder().decode(value)));
}

function isDuration(value: unknown): value is number {
  return typeof value === 'number' && value > 0 && value <= MAX_TIMING_MS;
}

// Encodes and decodes the messages of a pool with voters, and defines its control messages.
import type { Term } from '../../base/messages.ts';
import type { NodeId } from '../../base/names.ts';
import type { TriggerOutcome, TriggerRequest } from '../../schedule/core/trigger.ts';
import { checkPayloadLength, refuse } from '../../wire/fields.ts';
import { readPayload, WireWriter } from '../../wire/protobuf.ts';
import type { ElectionName, PoolName, Session } from '../core/ids.ts';
import { MAX_CLAIMS, type PoolMessage, type VoterList } from '../core/messages.ts';
import type { LeadingMember, ReportedMember } from '../core/profile.ts';
import { MAX_GROUPS, MAX_REFUSED, MAX_SHARD_NAMES, MAX_SHARDS } from '../core/shards.ts';
import type { ShardSpread, VoterMembershipKind } from '../core/status.ts';
import * as wire from './pool.pb.ts';

/**
 * An operator's query to the voters: about one pool on that pool's subject, about all pools on the subject between
 * voters.
 */
export interface PoolQuestion {
  readonly kind: 'question';
  /** A random number that identifies the asker, as a session identifies a member. */
  readonly asker: Session;
  /** An election that the report should list, even if it has no room for all. */
  readonly election?: ElectionName | undefined;
  /** The same for a member. */
  readonly member?: NodeId | undefined;
  /** Set by a member that wants a {@link LeadersReport} about {@link elections}, and no {@link Report}. */
  readonly lookUp?: number | undefined;
  /** At most `MAX_LOOKED_UP`. */
  readonly elections?: readonly ElectionName[] | undefined;
  /** A member's response, which the voter passes on to {@link asker}. */
  readonly triggerResponse?: PoolTriggerResponse | undefined;
}

/** A voter's response to a member's lookup. */
export interface LeadersReport {
  readonly kind: 'leaders';
  readonly voter: NodeId;
  readonly lookUp: number;
  /** Differs from this voter's last one if any election of the pool may have gained or lost its leader. */
  readonly changes: number;
  readonly leaders: readonly LeadingMember[];
  readonly trigger?: (PoolTrigger & { readonly asker: Session }) | undefined;
  readonly triggerResponse?: PoolTriggerResponse | undefined;
}

/** A request to the leader of a schedule, on either backend. */
export interface PoolTrigger extends TriggerRequest {
  /** Counts the messages of one call, so that a late response is not taken for that to the next one. */
  readonly number: number;
  /** The leader only responds, and records nothing. */
  readonly isProbe: boolean;
}

export interface PoolTriggerResponse extends TriggerOutcome, Pick<PoolTrigger, 'id' | 'number'> {}

/** The number of a lookup that no member ever makes. */
export const UNUSED_LOOKUP: number = Number.MAX_SAFE_INTEGER;

/** Wraps a request or a response in the message in which other members expect it. */
export function triggerEnvelope(
  from: NodeId,
  content: Pick<LeadersReport, 'trigger' | 'triggerResponse'>,
): LeadersReport {
  return { kind: 'leaders', voter: from, lookUp: UNUSED_LOOKUP, changes: 0, leaders: [], ...content };
}

/** The maximum number of elections in a lookup. The response fits into one message, even with a leader for each. */
export const MAX_LOOKED_UP = 125;

/** A voter's response: its status, and what it knows about the queried pools. */
export interface Report {
  readonly kind: 'report';
  readonly asker: Session;
  readonly voter: NodeId;
  /** The version of this library. */
  readonly version: string;
  /** All voters, sorted by name. */
  readonly voters: readonly NodeId[];
  /** The number of that configuration; 0 before all voters have met. A higher one is newer. */
  readonly listNumber: number;
  /** The configuration itself, which identifies the voter set; `undefined` before that. */
  readonly list?: VoterList | undefined;
  /** Recently seen voters of other sets (rule P13, voter sets); `undefined` if there are none. */
  readonly foreignVoters?: readonly NodeId[] | undefined;
  /** True while another process uses a copy of this voter's directory (rule P14, clones). */
  readonly isDuplicate?: true | undefined;
  /** True while it has found no voter set to join, and may not found one (rule P9, first start). */
  readonly awaitsCluster?: boolean | undefined;
  /** True if all voters have met once (rule P9, first start). */
  readonly hasBegun: boolean;
  /** This voter's membership status (rule P9, list of voters). */
  readonly membership: VoterMembershipKind;
  /** The voters that the first start waits for. */
  readonly waitsFor: readonly NodeId[];
  readonly votes: boolean;
  /** Time since it last rejected a leader, or since it began voting if that was later. 0 while it does not vote. */
  readonly inStepMs: number;
  readonly promiseMs: number;
  readonly pools: readonly PoolReport[];
}

/** One pool, as one voter sees it. */
export interface PoolReport {
  readonly pool: PoolName;
  readonly memberCount: number;
  readonly electionCount: number;
  /** The number of elections that have a leader. */
  readonly ledCount: number;
  /** At most `MAX_REPORTED` elections. Empty if the query was about all pools. */
  readonly elections: readonly ElectionReport[];
  /**
   * The distribution of each shard group, over at most `MAX_REPORTED` members. Empty for a query about all pools.
   */
  readonly spreads: readonly ShardSpread[];
  /** As many as fit. `undefined` if there are none, and for a query about all pools. */
  readonly members?: readonly ReportedMember[] | undefined;
  /** At most `MAX_ORPHANED`. Absent if there are none, and for a query about all pools. */
  readonly orphaned?: readonly ElectionName[] | undefined;
  /** As many as fit, as JSON. */
  readonly schedules?: string | undefined;
  readonly omittedSchedules?: number | undefined;
}

export interface ElectionReport {
  readonly election: ElectionName;
  readonly term: Term;
  /** The leader to which this voter has granted a lease; `undefined` if there is none. */
  readonly leader: LeaderReport | undefined;
}

export interface LeaderReport {
  readonly member: NodeId;
  readonly session: Session;
  /** The leader's fencing token, if the report has it. */
  readonly token?: Term | undefined;
  /** How long that lease grant lasts unless it is renewed. */
  readonly promiseLeftMs: number;
}

/** An operator's request to a member to step down. */
export interface PoolStepDownRequest {
  readonly kind: 'stepDown';
  readonly election: ElectionName;
}

/** An operator's request to a member to give up all leadership, or to take part again. */
export interface PoolDrainRequest {
  readonly kind: 'drain';
  readonly isDraining: boolean;
}

/** Messages between operators and voters or members. They play no part in elections. */
export type ControlMessage = PoolQuestion | Report | LeadersReport | PoolStepDownRequest | PoolDrainRequest;

/** The maximum number of pools in a report, and of elections per pool. A report must fit into one message. */
export const MAX_REPORTED = 500;

/** The largest message that is not fragmented, in bytes. It fits {@link MAX_CLAIMS} elections with the longest names. */
export const MAX_POOL_PAYLOAD_BYTES = 262_144;

/** The most that the status of schedules adds to a heartbeat. */
export const MAX_SCHEDULE_PAGE_BYTES = 4_096;

/** The bytes that can be added to `message` on a channel with this limit. */
export function payloadRoom(message: PoolMessage | ControlMessage, longestPayload = MAX_POOL_PAYLOAD_BYTES): number {
  return Math.min(longestPayload, MAX_POOL_PAYLOAD_BYTES) - encodePoolMessage(message).length;
}

/** Encodes a message with its kind. The bytes are not reused, so a transport may keep them. */
export function encodePoolMessage(message: PoolMessage | ControlMessage): Uint8Array {
  // Round the grant down: a member must not rely on a longer lease than the voter honours (rule P4, promise).
  const rounded =
    message.kind === 'answer'
      ? { ...message, promiseMs: Math.floor(message.promiseMs), idleMs: Math.round(message.idleMs) }
      : message;
  return wire.writePoolMessage(new WireWriter(), rounded).payload();
}

/**
 * Decodes the result of {@link encodePoolMessage}.
 * @throws GraftError `MALFORMED_MESSAGE`, and nothing else, for invalid protobuf, an oversized payload, a number that is
 *   not a safe integer, an invalid name, an unknown kind, or too many claims.
 */
export function decodePoolMessage(
  payload: Uint8Array,
  maxBytes = MAX_POOL_PAYLOAD_BYTES,
): PoolMessage | ControlMessage {
  checkPayloadLength('pool message', payload, maxBytes);
  const raw = readPayload('pool message', payload, wire.readPoolMessage, '; something else publishes here');
  if (raw.kind === 'frame') checkFrameLimits(raw.fields);
  return wire.checkPoolMessage('pool message', raw);
}

function checkFrameLimits({ claims, groups: numbered, namedGroups }: wire.RawFrame): void {
  const groups = [...numbered, ...namedGroups];
  if (claims.length > MAX_CLAIMS) refuse('frame', 'number of claims', claims.length, `${MAX_CLAIMS} at most`);
  if (groups.length > MAX_GROUPS) refuse('frame', 'number of groups', groups.length, `${MAX_GROUPS} at most`);
  for (const { shards, names, refused } of groups) {
    if (shards < 1 || shards > MAX_SHARDS) refuse('frame', 'Shards', shards, `1 to ${MAX_SHARDS}`);
    if (names.length > MAX_SHARD_NAMES) refuse('frame', 'number of names', names.length, `${MAX_SHARD_NAMES} at most`);
    if (refused.length > MAX_REFUSED)
      refuse('frame', 'number of refused shards', refused.length, `${MAX_REFUSED} at most`);
  }
}

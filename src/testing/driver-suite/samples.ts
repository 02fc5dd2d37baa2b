import { inspect, isDeepStrictEqual } from 'node:util';
import type { Heartbeat, Message, MessageKind, VoteRequest, VoteResponse } from '../../base/messages.ts';
import { type NodeId, parseNodeId } from '../../base/names.ts';

const SENDER = parseNodeId('sender');
const MAX_LENGTH_ID = parseNodeId('x'.repeat(128));
const MAX_INCARNATION = 2 ** 48 - 1;
const MAX_UINT32 = 2 ** 32 - 1;

/** Tests distinguish heartbeats by their round. */
export function heartbeat(round: number, leader: NodeId = SENDER): Heartbeat {
  return { kind: 'heartbeat', term: 7, leader, round, heir: undefined, incarnation: 1234 };
}

/** Tests distinguish vote responses by their round. */
export function voteResponse(round: number, voter: NodeId = SENDER): VoteResponse {
  return {
    kind: 'voteResponse',
    preVote: false,
    term: 7,
    granted: true,
    standsBy: false,
    voter,
    incarnation: 1,
    round,
    retryAfterMs: 0,
    leastTerm: 0,
  };
}

/** Bytes of every value, which differ for each length. */
export function patternOf(length: number): Uint8Array {
  const period = Uint8Array.from({ length: 257 }, (_, index) => index + length);
  return new Uint8Array(Buffer.alloc(length, period));
}

/** The round of a message; undefined for a kind that has none. */
export function roundOf(message: Message): number | undefined {
  return 'round' in message ? message.round : undefined;
}

export function voteRequest(position: Uint8Array | undefined): VoteRequest {
  return {
    kind: 'voteRequest',
    term: 3,
    candidate: SENDER,
    position,
    transferTerm: 0,
    standBy: false,
    incarnation: 99,
    round: 1,
  };
}

/**
 * Samples of every kind of message: one with a different value in each field, one without the optional fields, and one
 * with the maximum values.
 */
export const SAMPLES: { readonly [Kind in MessageKind]: readonly Extract<Message, { kind: Kind }>[] } = {
  voteRequest: [
    { ...voteRequest(Uint8Array.of(0, 1, 127, 128, 255)), transferTerm: 2, standBy: false, round: 5 },
    voteRequest(undefined),
    {
      kind: 'voteRequest',
      term: Number.MAX_SAFE_INTEGER,
      candidate: MAX_LENGTH_ID,
      position: undefined,
      transferTerm: Number.MAX_SAFE_INTEGER - 1,
      standBy: false,
      incarnation: MAX_INCARNATION,
      round: Number.MAX_SAFE_INTEGER,
    },
  ],
  preVoteRequest: [
    {
      kind: 'preVoteRequest',
      term: 8,
      candidate: SENDER,
      position: Uint8Array.of(9, 0, 9),
      incarnation: 77,
      round: 6,
    },
    {
      kind: 'preVoteRequest',
      term: Number.MAX_SAFE_INTEGER,
      candidate: MAX_LENGTH_ID,
      position: undefined,
      incarnation: MAX_INCARNATION,
      round: Number.MAX_SAFE_INTEGER,
    },
  ],
  voteResponse: [
    {
      kind: 'voteResponse',
      preVote: true,
      term: 9,
      granted: false,
      standsBy: false,
      voter: SENDER,
      incarnation: 31,
      round: 4,
      retryAfterMs: 250,
      leastTerm: 1_766_076_123_456,
    },
    { ...voteResponse(3), granted: false },
    voteResponse(2),
    {
      kind: 'voteResponse',
      preVote: true,
      term: Number.MAX_SAFE_INTEGER,
      granted: true,
      standsBy: false,
      voter: MAX_LENGTH_ID,
      incarnation: MAX_INCARNATION,
      round: Number.MAX_SAFE_INTEGER,
      retryAfterMs: MAX_UINT32,
      leastTerm: Number.MAX_SAFE_INTEGER,
    },
  ],
  presence: [
    {
      kind: 'presence',
      term: 9,
      voter: SENDER,
      incarnation: 31,
      heard: MAX_INCARNATION,
      host: 'b1.example',
      pid: MAX_UINT32,
    },
    { kind: 'presence', term: 0, voter: MAX_LENGTH_ID, incarnation: 1, heard: 0, host: undefined, pid: undefined },
  ],
  heartbeat: [
    { ...heartbeat(12), heir: parseNodeId('heir') },
    heartbeat(1),
    {
      kind: 'heartbeat',
      term: Number.MAX_SAFE_INTEGER,
      leader: MAX_LENGTH_ID,
      round: Number.MAX_SAFE_INTEGER,
      heir: MAX_LENGTH_ID,
      incarnation: MAX_INCARNATION,
    },
  ],
  heartbeatResponse: [
    { kind: 'heartbeatResponse', term: 9, voter: SENDER, round: 3, incarnation: 21, priority: 5, newLog: false },
    { kind: 'heartbeatResponse', term: 1, voter: SENDER, round: 1, incarnation: 1, priority: 0, newLog: false },
    {
      kind: 'heartbeatResponse',
      term: Number.MAX_SAFE_INTEGER,
      voter: MAX_LENGTH_ID,
      round: Number.MAX_SAFE_INTEGER,
      incarnation: MAX_INCARNATION,
      priority: 255,
      newLog: true,
    },
  ],
  timeoutNow: [
    { kind: 'timeoutNow', term: 10, leader: SENDER },
    {
      kind: 'timeoutNow',
      term: Number.MAX_SAFE_INTEGER,
      leader: MAX_LENGTH_ID,
    },
  ],
};

/** The messages of plain graft, which has fewer fields (rule 15, interop mode). */
export const PLAIN_SAMPLES = {
  voteRequest: { ...voteRequest(Uint8Array.of(1, 2)), incarnation: 0, round: 0 },
  heartbeat: { ...heartbeat(0), incarnation: 0 },
  voteResponse: { ...voteResponse(0), voter: undefined, incarnation: 0 },
} as const satisfies Partial<Record<MessageKind, Message>>;

/**
 * The method by which nodes send each kind of message. Requests and heartbeats are broadcast; responses and TimeoutNow
 * go to one node.
 */
const ROUTES = {
  voteRequest: 'broadcast',
  preVoteRequest: 'broadcast',
  heartbeat: 'broadcast',
  voteResponse: 'send',
  presence: 'send',
  heartbeatResponse: 'send',
  timeoutNow: 'send',
} as const satisfies Record<MessageKind, 'broadcast' | 'send'>;

export function route(kind: MessageKind): 'broadcast' | 'send' {
  return ROUTES[kind];
}

/**
 * Compares two messages by their content. A position may be any kind of byte array, such as a Buffer. An absent field
 * may be missing or undefined. An empty position counts as absent, since protobuf does not tell them apart.
 */
export function isSame(one: Message, other: Message): boolean {
  return one.kind === other.kind && isDeepStrictEqual(comparable(one), comparable(other));
}

/** Names the fields in which two messages differ, with both values. */
export function describeDifferences(sent: Message, arrived: Message): string {
  const [before, after] = [comparable(sent), comparable(arrived)];
  const show = (value: unknown): string =>
    inspect(value, { maxArrayLength: 6, compact: true, breakLength: Number.POSITIVE_INFINITY }).slice(0, 120);
  return Object.keys({ ...before, ...after })
    .filter((name) => !isDeepStrictEqual(before[name], after[name]))
    .map((name) => `${name} was sent as ${show(Reflect.get(sent, name))} and arrived as ${show(after[name])}`)
    .join('; ');
}

function comparable(message: Message): Record<string, unknown> {
  const entries = Object.entries(message).map(([name, value]) => [name, plain(value)] as const);
  return Object.fromEntries(entries.filter(([, value]) => value !== undefined));
}

function plain(value: unknown): unknown {
  if (!(value instanceof Uint8Array)) return value;
  return value.length === 0 ? undefined : Uint8Array.from(value);
}

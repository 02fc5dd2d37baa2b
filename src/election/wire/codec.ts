// Encodes and decodes election messages, for drivers (docs/internals/election.md, section 4).
import { GraftError } from '../../base/errors.ts';
import type {
  FromCluster,
  Message,
  MessageKind,
  Presence,
  PreVoteRequest,
  VoteRequest,
  VoteResponse,
} from '../../base/messages.ts';
import { checkPayloadLength, readId, readInteger, readTerm, refuse } from '../../wire/fields.ts';
import { WireReader, WireWriter } from '../../wire/protobuf.ts';
import * as wire from './graft.pb.ts';

/** The maximum payload size in bytes. Larger payloads are malformed, so that a peer cannot exhaust memory. */
export const MAX_PAYLOAD_BYTES = 65_536;

/**
 * Encodes `message` for a transport that conveys the kind by subject or path. Default values are omitted, so a message
 * without any of our own fields is byte-identical to Go graft's (rule 15, interop mode).
 */
export function encodeMessage(message: Message): Uint8Array {
  const writer = new WireWriter();
  const frame = toFrame(message);
  switch (frame.kind) {
    case 'voteRequest':
      return wire.writeVoteRequest(writer, frame).payload();
    case 'voteResponse':
      return wire.writeVoteResponse(writer, frame).payload();
    case 'heartbeat':
      return wire.writeHeartbeat(writer, frame).payload();
    case 'heartbeatResponse':
      return wire.writeHeartbeatResponse(writer, frame).payload();
    case 'timeoutNow':
      return wire.writeTimeoutNow(writer, frame).payload();
  }
}

/** Encodes `message` with its kind (`Frame` in proto/graft.proto), for a transport with a single channel. */
export function encodeFrame(message: Message): Uint8Array {
  return wire.writeFrame(new WireWriter(), toFrame(message)).payload();
}

/**
 * Decodes a payload that arrived on the channel of `kind`. The result shares no memory with `payload`.
 * @throws GraftError `MALFORMED_MESSAGE`, and nothing else, for invalid protobuf, an oversized payload, a number that is
 *   not a safe integer, or an invalid or missing id. An oversized term is never wrapped to a smaller one, which could be
 *   voted in twice (rule 1, term and vote).
 */
export function decodeMessage(kind: MessageKind, payload: Uint8Array): Message {
  checkPayloadLength(kind, payload, MAX_PAYLOAD_BYTES);
  try {
    const reader = new WireReader(payload);
    switch (kind) {
      case 'voteRequest':
        return fromVoteRequest(wire.readVoteRequest(reader));
      case 'preVoteRequest':
        return fromPreVoteRequest(wire.readVoteRequest(reader));
      case 'voteResponse':
        return fromVoteResponse(wire.readVoteResponse(reader));
      case 'presence':
        return fromPresence(wire.readVoteResponse(reader));
      case 'heartbeat':
        return wire.checkHeartbeat(kind, wire.readHeartbeat(reader));
      case 'heartbeatResponse':
        return wire.checkHeartbeatResponse(kind, wire.readHeartbeatResponse(reader));
      case 'timeoutNow':
        return wire.checkTimeoutNow(kind, wire.readTimeoutNow(reader));
      default:
        return refuse('message', 'kind', kind satisfies never, 'a kind of message that this version knows');
    }
  } catch (error) {
    throw malformed(kind, payload, error);
  }
}

/**
 * Decodes the result of {@link encodeFrame}.
 * @throws GraftError `MALFORMED_MESSAGE`, as `decodeMessage` does, and for a kind that this version does not know.
 */
export function decodeFrame(payload: Uint8Array): Message {
  checkPayloadLength('frame', payload, MAX_PAYLOAD_BYTES);
  try {
    return fromFrame(wire.readFrame(new WireReader(payload)));
  } catch (error) {
    throw malformed('frame', payload, error);
  }
}

/** Validation errors pass through. Any other error means that protobufjs could not read the bytes. */
function malformed(kind: string, payload: Uint8Array, cause: unknown): GraftError {
  if (cause instanceof GraftError) return cause;
  const text = `malformed ${kind}: its ${payload.length} bytes are no ${kind} in protobuf; something else publishes here`;
  return new GraftError('MALFORMED_MESSAGE', text, { cause });
}

/** Pre-vote requests and presences have no wire message of their own. */
function toFrame(message: Message): wire.Frame {
  if (message.kind === 'preVoteRequest') {
    const { term, candidate, position, incarnation, round, clusterId } = message;
    const kind = 'voteRequest';
    const preVote = { transferTerm: 0, standBy: false, preVote: true };
    return { kind, term, candidate, position, incarnation, round, clusterId, ...preVote };
  }
  if (message.kind !== 'presence') return message;
  // A presence is an unsolicited rejection. The incarnation that was seen takes the place of the round.
  const { term, voter, incarnation, heard: round, host, pid, clusterId } = message;
  const rejection = { preVote: false, granted: false, standsBy: false, retryAfterMs: 0, leastTerm: 0 };
  return { kind: 'voteResponse', term, voter, incarnation, round, host, pid, clusterId, presence: true, ...rejection };
}

function fromFrame(frame: wire.RawFrame): Message {
  switch (frame.kind) {
    case 'voteRequest':
      return frame.fields.preVote ? fromPreVoteRequest(frame.fields) : fromVoteRequest(frame.fields);
    case 'voteResponse':
      return fromVoteResponse(frame.fields);
    case 'heartbeat':
      return wire.checkHeartbeat(frame.kind, frame.fields);
    case 'heartbeatResponse':
      return wire.checkHeartbeatResponse(frame.kind, frame.fields);
    case 'timeoutNow':
      return wire.checkTimeoutNow(frame.kind, frame.fields);
    case undefined:
      return refuse('frame', 'Message', undefined, 'a message of a kind that this version knows');
  }
}

function fromVoteRequest(fields: wire.RawVoteRequest): VoteRequest {
  const kind = 'voteRequest';
  // Rejected because a vote cast in response to a pre-vote request would become durable, and nobody would count it
  // (rule 6, pre-vote).
  if (fields.preVote) refuse(kind, 'PreVote', true, 'false on the channel of votes');
  return {
    kind,
    term: readTerm(kind, fields.term),
    candidate: readId(kind, 'Candidate', fields.candidate),
    position: readPosition(fields.position),
    transferTerm: readInteger(kind, 'TransferTerm', fields.transferTerm),
    standBy: fields.standBy,
    incarnation: readInteger(kind, 'Incarnation', fields.incarnation),
    round: readInteger(kind, 'Round', fields.round),
    ...readCluster(kind, fields),
  };
}

function fromPreVoteRequest(fields: wire.RawVoteRequest): PreVoteRequest {
  const kind = 'preVoteRequest';
  if (!fields.preVote) refuse(kind, 'PreVote', false, 'true on the channel of pre-votes');
  return {
    kind,
    term: readTerm(kind, fields.term),
    candidate: readId(kind, 'Candidate', fields.candidate),
    position: readPosition(fields.position),
    incarnation: readInteger(kind, 'Incarnation', fields.incarnation),
    round: readInteger(kind, 'Round', fields.round),
    ...readCluster(kind, fields),
  };
}

function fromVoteResponse(fields: wire.RawVoteResponse): VoteResponse | Presence {
  if (fields.presence) return fromPresence(fields);
  const kind = 'voteResponse';
  const round = readInteger(kind, 'Round', fields.round);
  // Plain graft has no rounds or pre-votes, and does not name the voter (rule 15, interop mode). Everyone else must, or
  // a duplicated anonymous grant would count as a second voter (rule 2, votes are a set).
  const isPlainGraft = round === 0 && !fields.preVote;
  return {
    kind,
    preVote: fields.preVote,
    // A rejection carries the voter's own term, which is 0 on a new node. A grant echoes the term of a real election.
    term: fields.granted ? readTerm(kind, fields.term) : readInteger(kind, 'Term', fields.term),
    granted: fields.granted,
    standsBy: fields.standsBy,
    ...(fields.grantMs !== 0 && { grantMs: fields.grantMs }),
    voter: isPlainGraft && fields.voter === '' ? undefined : readId(kind, 'Voter', fields.voter),
    incarnation: readInteger(kind, 'Incarnation', fields.incarnation),
    round,
    retryAfterMs: fields.retryAfterMs,
    leastTerm: readInteger(kind, 'LeastTerm', fields.leastTerm),
    ...readCluster(kind, fields),
  };
}

function fromPresence(fields: wire.RawVoteResponse): Presence {
  const kind = 'presence';
  return {
    kind,
    term: readInteger(kind, 'Term', fields.term),
    voter: readId(kind, 'Voter', fields.voter),
    incarnation: readInteger(kind, 'Incarnation', fields.incarnation),
    heard: readInteger(kind, 'Round', fields.round),
    host: fields.host === '' ? undefined : fields.host,
    pid: fields.pid === 0 ? undefined : fields.pid,
    ...readCluster(kind, fields),
  };
}

function readCluster(kind: string, { clusterId }: Pick<wire.RawVoteRequest, 'clusterId'>): FromCluster | undefined {
  return clusterId === 0 ? undefined : { clusterId: readInteger(kind, 'ClusterId', clusterId) };
}

/** Copies the bytes, because the transport may reuse the payload's memory. */
function readPosition(value: Uint8Array | undefined): Uint8Array | undefined {
  return value === undefined || value.length === 0 ? undefined : new Uint8Array(value);
}

import { GraftError } from '../../base/errors.js';
import type {
  Heartbeat,
  HeartbeatResponse,
  Message,
  MessageKind,
  Presence,
  PreVoteRequest,
  TimeoutNow,
  VoteRequest,
  VoteResponse,
} from '../../base/messages.js';
import { readId, readInteger, readOptionalId, readPosition, readPriority, readTerm, refuse } from '../fields.js';
import { WireReader } from '../reader.js';
import type * as wire from './graft.pb.js';
import {
  readFrame,
  readHeartbeat,
  readHeartbeatResponse,
  readTimeoutNow,
  readVoteRequest,
  readVoteResponse,
} from './graft.pb.js';

/**
 * The longest payload that is read, in bytes. Longer ones are malformed, so that a peer cannot make memory grow without
 * bound.
 */
export const MAX_PAYLOAD_BYTES = 65_536;

/**
 * Decodes the message in `payload`, which arrived on the channel of `kind`. The result shares no memory with `payload`.
 * @throws GraftError `MALFORMED_MESSAGE`, and nothing else, for any bytes. Malformed are: anything that is no protobuf;
 *   a payload that is too long; a term or another number that is no safe integer; an id that the naming rules forbid,
 *   or that is missing where the kind needs one. A term that is too great is an error and never wrapped to a smaller
 *   one, which could be voted in twice (rule 1, term and vote).
 */
export function decodeMessage(kind: MessageKind, payload: Uint8Array): Message {
  checkLength(kind, payload);
  try {
    const reader = new WireReader(payload);
    switch (kind) {
      case 'voteRequest':
        return fromVoteRequest(readVoteRequest(reader));
      case 'preVoteRequest':
        return fromPreVoteRequest(readVoteRequest(reader));
      case 'voteResponse':
        return fromVoteResponse(readVoteResponse(reader));
      case 'presence':
        return fromPresence(readVoteResponse(reader));
      case 'heartbeat':
        return fromHeartbeat(readHeartbeat(reader));
      case 'heartbeatResponse':
        return fromHeartbeatResponse(readHeartbeatResponse(reader));
      case 'timeoutNow':
        return fromTimeoutNow(readTimeoutNow(reader));
      default:
        return refuseKind(kind);
    }
  } catch (error) {
    throw malformed(kind, payload, error);
  }
}

/**
 * Decodes the message in `payload`, which tells its own kind. The inverse of `encodeFrame`.
 * @throws GraftError `MALFORMED_MESSAGE`, as `decodeMessage` does, and for a kind that this version does not know.
 */
export function decodeFrame(payload: Uint8Array): Message {
  checkLength('frame', payload);
  try {
    return fromFrame(readFrame(new WireReader(payload)));
  } catch (error) {
    throw malformed('frame', payload, error);
  }
}

function checkLength(kind: string, payload: Uint8Array): void {
  if (payload.length > MAX_PAYLOAD_BYTES) {
    refuse(kind, 'payload length', payload.length, `${MAX_PAYLOAD_BYTES} bytes at most`);
  }
}

/**
 * Makes the error for a failed decoding. Errors about a field stay as they are. Any other error means that protobufjs
 * could not read the bytes.
 */
function malformed(kind: string, payload: Uint8Array, error: unknown): GraftError {
  if (error instanceof GraftError) return error;
  return new GraftError(
    'MALFORMED_MESSAGE',
    `malformed ${kind}: its ${payload.length} bytes are no ${kind} in protobuf; something else publishes here`,
    { cause: error },
  );
}

function refuseKind(kind: never): never {
  return refuse('message', 'kind', kind, 'a kind of message that this version knows');
}

function fromFrame(frame: wire.Frame): Message {
  if (frame.Heartbeat !== undefined) return fromHeartbeat(frame.Heartbeat);
  if (frame.HeartbeatResponse !== undefined) return fromHeartbeatResponse(frame.HeartbeatResponse);
  if (frame.VoteResponse !== undefined) return fromVoteResponse(frame.VoteResponse);
  if (frame.TimeoutNow !== undefined) return fromTimeoutNow(frame.TimeoutNow);
  if (frame.VoteRequest !== undefined) {
    return frame.VoteRequest.PreVote ? fromPreVoteRequest(frame.VoteRequest) : fromVoteRequest(frame.VoteRequest);
  }
  return refuse('frame', 'Message', undefined, 'a message of a kind that this version knows');
}

function fromVoteRequest(fields: wire.VoteRequest): VoteRequest {
  const kind = 'voteRequest';
  // Refused, since the two kinds ask for different things: a vote in answer to a pre-vote request would become durable,
  // and nobody would count it (rule 6, pre-vote).
  if (fields.PreVote) refuse(kind, 'PreVote', true, 'false on the channel of votes');
  return {
    kind,
    term: readTerm(kind, fields.Term),
    candidate: readId(kind, 'Candidate', fields.Candidate),
    position: readPosition(fields.CurrentState),
    transferTerm: readInteger(kind, 'TransferTerm', fields.TransferTerm),
    standBy: fields.StandBy,
    incarnation: readInteger(kind, 'Incarnation', fields.Incarnation),
    round: readInteger(kind, 'Round', fields.Round),
  };
}

function fromPreVoteRequest(fields: wire.VoteRequest): PreVoteRequest {
  const kind = 'preVoteRequest';
  if (!fields.PreVote) refuse(kind, 'PreVote', false, 'true on the channel of pre-votes');
  return {
    kind,
    term: readTerm(kind, fields.Term),
    candidate: readId(kind, 'Candidate', fields.Candidate),
    position: readPosition(fields.CurrentState),
    incarnation: readInteger(kind, 'Incarnation', fields.Incarnation),
    round: readInteger(kind, 'Round', fields.Round),
  };
}

function fromVoteResponse(fields: wire.VoteResponse): VoteResponse | Presence {
  if (fields.Presence) return fromPresence(fields);
  const kind = 'voteResponse';
  const round = readInteger(kind, 'Round', fields.Round);
  // Plain graft knows neither rounds nor pre-votes, and does not name its voter (rule 15, interop mode). All others
  // have to name it: a repeated anonymous grant would be counted as a second voter (rule 2, votes are a set).
  const isPlainGraft = round === 0 && !fields.PreVote;
  return {
    kind,
    preVote: fields.PreVote,
    // A refusal carries the refuser's own term, which is 0 on a new node. A grant repeats the term of a real election.
    term: fields.Granted ? readTerm(kind, fields.Term) : readInteger(kind, 'Term', fields.Term),
    granted: fields.Granted,
    standsBy: fields.StandsBy,
    voter: isPlainGraft ? readOptionalId(kind, 'Voter', fields.Voter) : readId(kind, 'Voter', fields.Voter),
    incarnation: readInteger(kind, 'Incarnation', fields.Incarnation),
    round,
    retryAfterMs: fields.RetryAfterMs,
    leastTerm: readInteger(kind, 'LeastTerm', fields.LeastTerm),
  };
}

function fromPresence(fields: wire.VoteResponse): Presence {
  const kind = 'presence';
  return {
    kind,
    term: readInteger(kind, 'Term', fields.Term),
    voter: readId(kind, 'Voter', fields.Voter),
    incarnation: readInteger(kind, 'Incarnation', fields.Incarnation),
    heard: readInteger(kind, 'Round', fields.Round),
    host: fields.Host === '' ? undefined : fields.Host,
    pid: fields.Pid === 0 ? undefined : fields.Pid,
  };
}

function fromHeartbeat(fields: wire.Heartbeat): Heartbeat {
  const kind = 'heartbeat';
  return {
    kind,
    term: readTerm(kind, fields.Term),
    leader: readId(kind, 'Leader', fields.Leader),
    round: readInteger(kind, 'Round', fields.Round),
    heir: readOptionalId(kind, 'Heir', fields.Heir),
    incarnation: readInteger(kind, 'Incarnation', fields.Incarnation),
  };
}

function fromHeartbeatResponse(fields: wire.HeartbeatResponse): HeartbeatResponse {
  const kind = 'heartbeatResponse';
  return {
    kind,
    term: readInteger(kind, 'Term', fields.Term),
    voter: readId(kind, 'Voter', fields.Voter),
    round: readInteger(kind, 'Round', fields.Round),
    incarnation: readInteger(kind, 'Incarnation', fields.Incarnation),
    priority: readPriority(kind, fields.Priority),
    newLog: fields.NewLog,
    ...(fields.StorageId !== 0 && { storageId: readInteger(kind, 'StorageId', fields.StorageId) }),
  };
}

function fromTimeoutNow(fields: wire.TimeoutNow): TimeoutNow {
  const kind = 'timeoutNow';
  return {
    kind,
    term: readTerm(kind, fields.Term),
    leader: readId(kind, 'Leader', fields.Leader),
  };
}

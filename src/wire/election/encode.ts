import type {
  Heartbeat,
  HeartbeatResponse,
  Message,
  Presence,
  PreVoteRequest,
  TimeoutNow,
  VoteRequest,
  VoteResponse,
} from '../../base/messages.js';
import { WireWriter } from '../writer.js';
import type * as wire from './graft.pb.js';
import {
  writeFrame,
  writeHeartbeat,
  writeHeartbeatResponse,
  writeTimeoutNow,
  writeVoteRequest,
  writeVoteResponse,
} from './graft.pb.js';

/**
 * Encodes `message` for a transport that tells the kind by a subject or a path. Fields with their default value are
 * left out. So a message without any of our own fields is the same, byte for byte, as one of Go graft (rule 15, interop
 * mode).
 */
export function encodeMessage(message: Message): Uint8Array {
  const writer = new WireWriter();
  switch (message.kind) {
    case 'voteRequest':
    case 'preVoteRequest':
      writeVoteRequest(writer, toVoteRequest(message));
      break;
    case 'voteResponse':
      writeVoteResponse(writer, toVoteResponse(message));
      break;
    case 'presence':
      writeVoteResponse(writer, toPresence(message));
      break;
    case 'heartbeat':
      writeHeartbeat(writer, toHeartbeat(message));
      break;
    case 'heartbeatResponse':
      writeHeartbeatResponse(writer, toHeartbeatResponse(message));
      break;
    case 'timeoutNow':
      writeTimeoutNow(writer, toTimeoutNow(message));
      break;
  }
  return writer.payload();
}

/** Encodes `message` with its kind (`Frame` in proto/graft.proto), for a transport with a single channel. */
export function encodeFrame(message: Message): Uint8Array {
  const writer = new WireWriter();
  writeFrame(writer, toFrame(message));
  return writer.payload();
}

function toFrame(message: Message): wire.Frame {
  switch (message.kind) {
    case 'voteRequest':
    case 'preVoteRequest':
      return { VoteRequest: toVoteRequest(message) };
    case 'voteResponse':
      return { VoteResponse: toVoteResponse(message) };
    case 'presence':
      return { VoteResponse: toPresence(message) };
    case 'heartbeat':
      return { Heartbeat: toHeartbeat(message) };
    case 'heartbeatResponse':
      return { HeartbeatResponse: toHeartbeatResponse(message) };
    case 'timeoutNow':
      return { TimeoutNow: toTimeoutNow(message) };
  }
}

function toVoteRequest(message: VoteRequest | PreVoteRequest): wire.VoteRequest {
  return {
    Term: message.term,
    Candidate: message.candidate,
    CurrentState: message.position,
    PreVote: message.kind === 'preVoteRequest',
    TransferTerm: message.kind === 'voteRequest' ? message.transferTerm : 0,
    StandBy: message.kind === 'voteRequest' && message.standBy,
    Incarnation: message.incarnation,
    Round: message.round,
  };
}

function toVoteResponse(message: VoteResponse): wire.VoteResponse {
  return {
    Term: message.term,
    Granted: message.granted,
    StandsBy: message.standsBy,
    Voter: message.voter ?? '',
    PreVote: message.preVote,
    Incarnation: message.incarnation,
    Round: message.round,
    RetryAfterMs: message.retryAfterMs,
    LeastTerm: message.leastTerm,
    Presence: false,
    Host: '',
    Pid: 0,
  };
}

/** A presence is a refusal that nobody has asked for. The incarnation that was heard takes the place of the round. */
function toPresence(message: Presence): wire.VoteResponse {
  return {
    Term: message.term,
    Granted: false,
    StandsBy: false,
    Voter: message.voter,
    PreVote: false,
    Incarnation: message.incarnation,
    Round: message.heard,
    RetryAfterMs: 0,
    LeastTerm: 0,
    Presence: true,
    Host: message.host ?? '',
    Pid: message.pid ?? 0,
  };
}

function toHeartbeat(message: Heartbeat): wire.Heartbeat {
  return {
    Term: message.term,
    Leader: message.leader,
    Round: message.round,
    Heir: message.heir ?? '',
    Incarnation: message.incarnation,
  };
}

function toHeartbeatResponse(message: HeartbeatResponse): wire.HeartbeatResponse {
  return {
    Term: message.term,
    Voter: message.voter,
    Round: message.round,
    Incarnation: message.incarnation,
    Priority: message.priority,
    NewLog: message.newLog,
    StorageId: message.storageId ?? 0,
  };
}

function toTimeoutNow(message: TimeoutNow): wire.TimeoutNow {
  return { Term: message.term, Leader: message.leader };
}

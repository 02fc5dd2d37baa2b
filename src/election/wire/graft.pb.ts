// Generated from proto/graft.proto by `npm run generate`. Do not edit.
import { readId, readInteger, readPositive, readPriority } from '../../wire/fields.ts';
import type { WireInteger, WireReader, WireWriter } from '../../wire/protobuf.ts';

export interface VoteRequest {
  term: number; candidate: string; position?: Uint8Array | undefined; preVote?: boolean | undefined;
  incarnation: number; round: number; standBy: boolean; transferTerm: number; clusterId?: number | undefined;
}
export interface RawVoteRequest {
  term: WireInteger; candidate: string; position: Uint8Array | undefined; preVote: boolean; incarnation: WireInteger;
  round: WireInteger; standBy: boolean; transferTerm: WireInteger; clusterId: WireInteger;
}
export function writeVoteRequest(w: WireWriter, m: VoteRequest): WireWriter {
  if (m.term) w.tag(8).integer(m.term);
  if (m.candidate) w.tag(18).string(m.candidate);
  if (m.position?.length) w.tag(26).bytes(m.position);
  if (m.preVote) w.tag(64).bool(m.preVote);
  if (m.incarnation) w.tag(80).integer(m.incarnation);
  if (m.round) w.tag(88).integer(m.round);
  if (m.standBy) w.tag(96).bool(m.standBy);
  if (m.transferTerm) w.tag(104).integer(m.transferTerm);
  if (m.clusterId) w.tag(112).integer(m.clusterId);
  return w;
}
export function readVoteRequest(r: WireReader, m?: RawVoteRequest): RawVoteRequest {
  m ??= {
    term: 0, candidate: '', position: undefined, preVote: false, incarnation: 0, round: 0, standBy: false,
    transferTerm: 0, clusterId: 0,
  };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.term = r.integer();
    else if (tag === 18) m.candidate = r.text();
    else if (tag === 26) m.position = r.bytes();
    else if (tag === 64) m.preVote = r.bool();
    else if (tag === 80) m.incarnation = r.integer();
    else if (tag === 88) m.round = r.integer();
    else if (tag === 96) m.standBy = r.bool();
    else if (tag === 104) m.transferTerm = r.integer();
    else if (tag === 112) m.clusterId = r.integer();
    else r.skipField(tag);
  }
  return m;
}

export interface VoteResponse {
  term: number; granted: boolean; voter?: string | undefined; preVote: boolean; incarnation: number; round: number;
  retryAfterMs: number; standsBy: boolean; host?: string | undefined; pid?: number | undefined; leastTerm: number;
  presence?: boolean | undefined; clusterId?: number | undefined; grantMs?: number | undefined;
}
export interface RawVoteResponse {
  term: WireInteger; granted: boolean; voter: string; preVote: boolean; incarnation: WireInteger; round: WireInteger;
  retryAfterMs: number; standsBy: boolean; host: string; pid: number; leastTerm: WireInteger; presence: boolean;
  clusterId: WireInteger; grantMs: number;
}
export function writeVoteResponse(w: WireWriter, m: VoteResponse): WireWriter {
  if (m.term) w.tag(8).integer(m.term);
  if (m.granted) w.tag(16).bool(m.granted);
  if (m.voter) w.tag(66).string(m.voter);
  if (m.preVote) w.tag(72).bool(m.preVote);
  if (m.incarnation) w.tag(80).integer(m.incarnation);
  if (m.round) w.tag(88).integer(m.round);
  if (m.retryAfterMs) w.tag(96).uint32(m.retryAfterMs);
  if (m.standsBy) w.tag(104).bool(m.standsBy);
  if (m.host) w.tag(114).string(m.host);
  if (m.pid) w.tag(120).uint32(m.pid);
  if (m.leastTerm) w.tag(128).integer(m.leastTerm);
  if (m.presence) w.tag(136).bool(m.presence);
  if (m.clusterId) w.tag(144).integer(m.clusterId);
  if (m.grantMs) w.tag(152).uint32(m.grantMs);
  return w;
}
export function readVoteResponse(r: WireReader, m?: RawVoteResponse): RawVoteResponse {
  m ??= {
    term: 0, granted: false, voter: '', preVote: false, incarnation: 0, round: 0, retryAfterMs: 0, standsBy: false,
    host: '', pid: 0, leastTerm: 0, presence: false, clusterId: 0, grantMs: 0,
  };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.term = r.integer();
    else if (tag === 16) m.granted = r.bool();
    else if (tag === 66) m.voter = r.text();
    else if (tag === 72) m.preVote = r.bool();
    else if (tag === 80) m.incarnation = r.integer();
    else if (tag === 88) m.round = r.integer();
    else if (tag === 96) m.retryAfterMs = r.uint32();
    else if (tag === 104) m.standsBy = r.bool();
    else if (tag === 114) m.host = r.text();
    else if (tag === 120) m.pid = r.uint32();
    else if (tag === 128) m.leastTerm = r.integer();
    else if (tag === 136) m.presence = r.bool();
    else if (tag === 144) m.clusterId = r.integer();
    else if (tag === 152) m.grantMs = r.uint32();
    else r.skipField(tag);
  }
  return m;
}

export interface Heartbeat {
  term: number; leader: string; round: number; heir?: string | undefined; incarnation: number;
  clusterId?: number | undefined; format?: number | undefined;
}
export interface RawHeartbeat {
  term: WireInteger; leader: string; round: WireInteger; heir: string; incarnation: WireInteger; clusterId: WireInteger;
  format: number;
}
export function writeHeartbeat(w: WireWriter, m: Heartbeat): WireWriter {
  if (m.term) w.tag(8).integer(m.term);
  if (m.leader) w.tag(18).string(m.leader);
  if (m.round) w.tag(64).integer(m.round);
  if (m.heir) w.tag(74).string(m.heir);
  if (m.incarnation) w.tag(80).integer(m.incarnation);
  if (m.clusterId) w.tag(88).integer(m.clusterId);
  if (m.format) w.tag(96).uint32(m.format);
  return w;
}
export function readHeartbeat(r: WireReader, m?: RawHeartbeat): RawHeartbeat {
  m ??= { term: 0, leader: '', round: 0, heir: '', incarnation: 0, clusterId: 0, format: 0 };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.term = r.integer();
    else if (tag === 18) m.leader = r.text();
    else if (tag === 64) m.round = r.integer();
    else if (tag === 74) m.heir = r.text();
    else if (tag === 80) m.incarnation = r.integer();
    else if (tag === 88) m.clusterId = r.integer();
    else if (tag === 96) m.format = r.uint32();
    else r.skipField(tag);
  }
  return m;
}
export function checkHeartbeat(what: string, m: RawHeartbeat) {
  return {
    kind: 'heartbeat' as const, term: readPositive(what, 'Term', m.term), leader: readId(what, 'Leader', m.leader),
    round: readInteger(what, 'Round', m.round), heir: m.heir ? readId(what, 'Heir', m.heir) : undefined,
    incarnation: readInteger(what, 'Incarnation', m.incarnation),
    ...(m.clusterId ? { clusterId: readInteger(what, 'ClusterId', m.clusterId) } : undefined),
    ...(m.format ? { format: m.format } : undefined),
  };
}

export interface HeartbeatResponse {
  term: number; voter: string; round: number; incarnation: number; priority: number; newLog: boolean;
  storageId?: number | undefined; clusterId?: number | undefined; grantMs?: number | undefined;
}
export interface RawHeartbeatResponse {
  term: WireInteger; voter: string; round: WireInteger; incarnation: WireInteger; priority: number; newLog: boolean;
  storageId: WireInteger; clusterId: WireInteger; grantMs: number;
}
export function writeHeartbeatResponse(w: WireWriter, m: HeartbeatResponse): WireWriter {
  if (m.term) w.tag(8).integer(m.term);
  if (m.voter) w.tag(18).string(m.voter);
  if (m.round) w.tag(24).integer(m.round);
  if (m.incarnation) w.tag(32).integer(m.incarnation);
  if (m.priority) w.tag(40).uint32(m.priority);
  if (m.newLog) w.tag(48).bool(m.newLog);
  if (m.storageId) w.tag(56).integer(m.storageId);
  if (m.clusterId) w.tag(64).integer(m.clusterId);
  if (m.grantMs) w.tag(72).uint32(m.grantMs);
  return w;
}
export function readHeartbeatResponse(r: WireReader, m?: RawHeartbeatResponse): RawHeartbeatResponse {
  m ??= {
    term: 0, voter: '', round: 0, incarnation: 0, priority: 0, newLog: false, storageId: 0, clusterId: 0, grantMs: 0,
  };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.term = r.integer();
    else if (tag === 18) m.voter = r.text();
    else if (tag === 24) m.round = r.integer();
    else if (tag === 32) m.incarnation = r.integer();
    else if (tag === 40) m.priority = r.uint32();
    else if (tag === 48) m.newLog = r.bool();
    else if (tag === 56) m.storageId = r.integer();
    else if (tag === 64) m.clusterId = r.integer();
    else if (tag === 72) m.grantMs = r.uint32();
    else r.skipField(tag);
  }
  return m;
}
export function checkHeartbeatResponse(what: string, m: RawHeartbeatResponse) {
  return {
    kind: 'heartbeatResponse' as const, term: readInteger(what, 'Term', m.term), voter: readId(what, 'Voter', m.voter),
    round: readInteger(what, 'Round', m.round), incarnation: readInteger(what, 'Incarnation', m.incarnation),
    priority: readPriority(what, m.priority), newLog: m.newLog,
    ...(m.storageId ? { storageId: readInteger(what, 'StorageId', m.storageId) } : undefined),
    ...(m.clusterId ? { clusterId: readInteger(what, 'ClusterId', m.clusterId) } : undefined),
    ...(m.grantMs ? { grantMs: m.grantMs } : undefined),
  };
}

export interface TimeoutNow { term: number; leader: string; clusterId?: number | undefined }
export interface RawTimeoutNow { term: WireInteger; leader: string; clusterId: WireInteger }
export function writeTimeoutNow(w: WireWriter, m: TimeoutNow): WireWriter {
  if (m.term) w.tag(8).integer(m.term);
  if (m.leader) w.tag(18).string(m.leader);
  if (m.clusterId) w.tag(24).integer(m.clusterId);
  return w;
}
export function readTimeoutNow(r: WireReader, m?: RawTimeoutNow): RawTimeoutNow {
  m ??= { term: 0, leader: '', clusterId: 0 };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.term = r.integer();
    else if (tag === 18) m.leader = r.text();
    else if (tag === 24) m.clusterId = r.integer();
    else r.skipField(tag);
  }
  return m;
}
export function checkTimeoutNow(what: string, m: RawTimeoutNow) {
  return {
    kind: 'timeoutNow' as const, term: readPositive(what, 'Term', m.term), leader: readId(what, 'Leader', m.leader),
    ...(m.clusterId ? { clusterId: readInteger(what, 'ClusterId', m.clusterId) } : undefined),
  };
}

export type Frame =
  | ({ kind: 'voteRequest' } & VoteRequest)
  | ({ kind: 'voteResponse' } & VoteResponse)
  | ({ kind: 'heartbeat' } & Heartbeat)
  | ({ kind: 'heartbeatResponse' } & HeartbeatResponse)
  | ({ kind: 'timeoutNow' } & TimeoutNow);
export type RawFrame =
  | { kind: 'voteRequest'; fields: RawVoteRequest }
  | { kind: 'voteResponse'; fields: RawVoteResponse }
  | { kind: 'heartbeat'; fields: RawHeartbeat }
  | { kind: 'heartbeatResponse'; fields: RawHeartbeatResponse }
  | { kind: 'timeoutNow'; fields: RawTimeoutNow }
  | { kind: undefined };
export function writeFrame(w: WireWriter, m: Frame): WireWriter {
  if (m.kind === 'voteRequest') writeVoteRequest(w.begin(10), m).ldelim();
  else if (m.kind === 'voteResponse') writeVoteResponse(w.begin(18), m).ldelim();
  else if (m.kind === 'heartbeat') writeHeartbeat(w.begin(26), m).ldelim();
  else if (m.kind === 'heartbeatResponse') writeHeartbeatResponse(w.begin(34), m).ldelim();
  else if (m.kind === 'timeoutNow') writeTimeoutNow(w.begin(42), m).ldelim();
  return w;
}
export function readFrame(r: WireReader, m?: RawFrame): RawFrame {
  m ??= { kind: undefined };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 10) m = { kind: 'voteRequest', fields: r.nested(readVoteRequest, m.kind === 'voteRequest' ? m.fields : undefined) };
    else if (tag === 18) m = { kind: 'voteResponse', fields: r.nested(readVoteResponse, m.kind === 'voteResponse' ? m.fields : undefined) };
    else if (tag === 26) m = { kind: 'heartbeat', fields: r.nested(readHeartbeat, m.kind === 'heartbeat' ? m.fields : undefined) };
    else if (tag === 34) m = { kind: 'heartbeatResponse', fields: r.nested(readHeartbeatResponse, m.kind === 'heartbeatResponse' ? m.fields : undefined) };
    else if (tag === 42) m = { kind: 'timeoutNow', fields: r.nested(readTimeoutNow, m.kind === 'timeoutNow' ? m.fields : undefined) };
    else r.skipField(tag);
  }
  return m;
}

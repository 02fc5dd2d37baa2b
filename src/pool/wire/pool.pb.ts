// Generated from proto/pool.proto by `npm run generate`. Do not edit.
import { isElectionName, isPoolName } from '../core/ids.ts';
import { readEnum, readId, readInteger, readPositive, refuse } from '../../wire/fields.ts';
import type { WireInteger, WireReader, WireWriter } from '../../wire/protobuf.ts';

export const CLAIM_KINDS = ['waits', 'stands', 'leads', 'leaves'] as const;

export const STANCE_KINDS = ['declines', 'standsBy', 'noted', 'full', 'termTooLow'] as const;

export const VOTER_MEMBERSHIPS = ['meeting', 'joining', 'listed', 'replaced'] as const;

export type PoolMessage =
  | ({ kind: 'frame' } & Frame)
  | ({ kind: 'answer' } & Answer)
  | ({ kind: 'invitation' } & Invitation)
  | ({ kind: 'introduction' } & Introduction)
  | ({ kind: 'question' } & Question)
  | ({ kind: 'report' } & Report)
  | ({ kind: 'stepDown' } & StepDown)
  | ({ kind: 'listRequest' } & ListRequest)
  | ({ kind: 'listReply' } & ListReply)
  | ({ kind: 'leaders' } & Leaders)
  | ({ kind: 'drain' } & Drain);
export type RawPoolMessage =
  | { kind: 'frame'; fields: RawFrame }
  | { kind: 'answer'; fields: RawAnswer }
  | { kind: 'invitation'; fields: RawInvitation }
  | { kind: 'introduction'; fields: RawIntroduction }
  | { kind: 'question'; fields: RawQuestion }
  | { kind: 'report'; fields: RawReport }
  | { kind: 'stepDown'; fields: RawStepDown }
  | { kind: 'listRequest'; fields: RawListRequest }
  | { kind: 'listReply'; fields: RawListReply }
  | { kind: 'leaders'; fields: RawLeaders }
  | { kind: 'drain'; fields: RawDrain }
  | { kind: undefined };
export function writePoolMessage(w: WireWriter, m: PoolMessage): WireWriter {
  if (m.kind === 'frame') writeFrame(w.begin(10), m).ldelim();
  else if (m.kind === 'answer') writeAnswer(w.begin(18), m).ldelim();
  else if (m.kind === 'invitation') writeInvitation(w.begin(26), m).ldelim();
  else if (m.kind === 'introduction') writeIntroduction(w.begin(34), m).ldelim();
  else if (m.kind === 'question') writeQuestion(w.begin(42), m).ldelim();
  else if (m.kind === 'report') writeReport(w.begin(50), m).ldelim();
  else if (m.kind === 'stepDown') writeStepDown(w.begin(58), m).ldelim();
  else if (m.kind === 'listRequest') writeListRequest(w.begin(66), m).ldelim();
  else if (m.kind === 'listReply') writeListReply(w.begin(74), m).ldelim();
  else if (m.kind === 'leaders') writeLeaders(w.begin(82), m).ldelim();
  else if (m.kind === 'drain') writeDrain(w.begin(90), m).ldelim();
  return w;
}
export function readPoolMessage(r: WireReader, m?: RawPoolMessage): RawPoolMessage {
  m ??= { kind: undefined };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 10) m = { kind: 'frame', fields: r.nested(readFrame, m.kind === 'frame' ? m.fields : undefined) };
    else if (tag === 18) m = { kind: 'answer', fields: r.nested(readAnswer, m.kind === 'answer' ? m.fields : undefined) };
    else if (tag === 26) m = { kind: 'invitation', fields: r.nested(readInvitation, m.kind === 'invitation' ? m.fields : undefined) };
    else if (tag === 34) m = { kind: 'introduction', fields: r.nested(readIntroduction, m.kind === 'introduction' ? m.fields : undefined) };
    else if (tag === 42) m = { kind: 'question', fields: r.nested(readQuestion, m.kind === 'question' ? m.fields : undefined) };
    else if (tag === 50) m = { kind: 'report', fields: r.nested(readReport, m.kind === 'report' ? m.fields : undefined) };
    else if (tag === 58) m = { kind: 'stepDown', fields: r.nested(readStepDown, m.kind === 'stepDown' ? m.fields : undefined) };
    else if (tag === 66) m = { kind: 'listRequest', fields: r.nested(readListRequest, m.kind === 'listRequest' ? m.fields : undefined) };
    else if (tag === 74) m = { kind: 'listReply', fields: r.nested(readListReply, m.kind === 'listReply' ? m.fields : undefined) };
    else if (tag === 82) m = { kind: 'leaders', fields: r.nested(readLeaders, m.kind === 'leaders' ? m.fields : undefined) };
    else if (tag === 90) m = { kind: 'drain', fields: r.nested(readDrain, m.kind === 'drain' ? m.fields : undefined) };
    else r.skipField(tag);
  }
  return m;
}
export function checkPoolMessage(what: string, m: RawPoolMessage) {
  if (m.kind === 'frame') return checkFrame(m.kind, m.fields);
  if (m.kind === 'answer') return checkAnswer(m.kind, m.fields);
  if (m.kind === 'invitation') return checkInvitation(m.kind, m.fields);
  if (m.kind === 'introduction') return checkIntroduction(m.kind, m.fields);
  if (m.kind === 'question') return checkQuestion(m.kind, m.fields);
  if (m.kind === 'report') return checkReport(m.kind, m.fields);
  if (m.kind === 'stepDown') return checkStepDown(m.kind, m.fields);
  if (m.kind === 'listRequest') return checkListRequest(m.kind, m.fields);
  if (m.kind === 'listReply') return checkListReply(m.kind, m.fields);
  if (m.kind === 'leaders') return checkLeaders(m.kind, m.fields);
  if (m.kind === 'drain') return checkDrain(m.kind, m.fields);
  return refuse(what, 'Message', undefined, 'a message of a kind that this version knows');
}

export interface Frame {
  session: number; member: string; number: number; epochs: readonly VoterEpoch[]; claims: readonly Claim[];
  groups?: readonly ShardGroup[] | undefined; namedGroups?: readonly ShardGroup[] | undefined;
  profile?: Profile | undefined; schedules?: string | undefined;
}
export interface RawFrame {
  session: WireInteger; member: string; number: WireInteger; epochs: RawVoterEpoch[]; claims: RawClaim[];
  groups: RawShardGroup[]; namedGroups: RawShardGroup[]; profile: RawProfile | undefined; schedules: string;
}
export function writeFrame(w: WireWriter, m: Frame): WireWriter {
  if (m.session) w.tag(8).integer(m.session);
  if (m.member) w.tag(18).string(m.member);
  if (m.number) w.tag(24).integer(m.number);
  for (const each of m.epochs) writeVoterEpoch(w.begin(34), each).ldelim();
  for (const each of m.claims) writeClaim(w.begin(42), each).ldelim();
  if (m.groups) for (const each of m.groups) writeShardGroup(w.begin(50), each).ldelim();
  if (m.namedGroups) for (const each of m.namedGroups) writeShardGroup(w.begin(58), each).ldelim();
  if (m.profile) writeProfile(w.begin(122), m.profile).ldelim();
  if (m.schedules) w.tag(242).string(m.schedules);
  return w;
}
export function readFrame(r: WireReader, m?: RawFrame): RawFrame {
  m ??= {
    session: 0, member: '', number: 0, epochs: [], claims: [], groups: [], namedGroups: [], profile: undefined,
    schedules: '',
  };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.session = r.integer();
    else if (tag === 18) m.member = r.text();
    else if (tag === 24) m.number = r.integer();
    else if (tag === 34) m.epochs.push(r.nested(readVoterEpoch, undefined));
    else if (tag === 42) m.claims.push(r.nested(readClaim, undefined));
    else if (tag === 50) m.groups.push(r.nested(readShardGroup, undefined));
    else if (tag === 58) m.namedGroups.push(r.nested(readShardGroup, undefined));
    else if (tag === 122) m.profile = r.nested(readProfile, m.profile);
    else if (tag === 242) m.schedules = r.text();
    else r.skipField(tag);
  }
  return m;
}
export function checkFrame(what: string, m: RawFrame) {
  return {
    kind: 'frame' as const, session: readPositive(what, 'Session', m.session), member: readId(what, 'Member', m.member),
    number: readPositive(what, 'Number', m.number), epochs: m.epochs.map((each) => checkVoterEpoch(what, each)),
    claims: m.claims.map((each) => checkClaim(what, each)),
    groups: m.groups.length > 0 ? m.groups.map((each) => checkShardGroup(what, each)) : undefined,
    ...(m.namedGroups.length > 0 ? { namedGroups: m.namedGroups.map((each) => checkShardGroup(what, each)) } : undefined),
    ...(m.profile ? { profile: checkProfile(what, m.profile) } : undefined),
    ...(m.schedules ? { schedules: m.schedules } : undefined),
  };
}

export interface Profile {
  metadata: string; isDraining: boolean; failures: readonly WorkFailure[]; suspended?: readonly string[] | undefined;
}
export interface RawProfile { metadata: string; isDraining: boolean; failures: RawWorkFailure[]; suspended: string[] }
export function writeProfile(w: WireWriter, m: Profile): WireWriter {
  if (m.metadata) w.tag(10).string(m.metadata);
  if (m.isDraining) w.tag(16).bool(m.isDraining);
  for (const each of m.failures) writeWorkFailure(w.begin(26), each).ldelim();
  if (m.suspended) for (const each of m.suspended) w.tag(34).string(each);
  return w;
}
export function readProfile(r: WireReader, m?: RawProfile): RawProfile {
  m ??= { metadata: '', isDraining: false, failures: [], suspended: [] };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 10) m.metadata = r.text();
    else if (tag === 16) m.isDraining = r.bool();
    else if (tag === 26) m.failures.push(r.nested(readWorkFailure, undefined));
    else if (tag === 34) m.suspended.push(r.text());
    else r.skipField(tag);
  }
  return m;
}
export function checkProfile(what: string, m: RawProfile) {
  return {
    metadata: m.metadata, isDraining: m.isDraining, failures: m.failures.map((each) => checkWorkFailure(what, each)),
    ...(m.suspended.length > 0 ? { suspended: m.suspended.map((each) => (isElectionName(each) ? each : refuse(what, 'Suspended', each, 'the name of an election'))) } : undefined),
  };
}

export interface WorkFailure { election: string; error: string; agoMs: number; isFailing: boolean }
export interface RawWorkFailure { election: string; error: string; agoMs: WireInteger; isFailing: boolean }
export function writeWorkFailure(w: WireWriter, m: WorkFailure): WireWriter {
  if (m.election) w.tag(10).string(m.election);
  if (m.error) w.tag(18).string(m.error);
  if (m.agoMs) w.tag(24).integer(m.agoMs);
  if (m.isFailing) w.tag(32).bool(m.isFailing);
  return w;
}
export function readWorkFailure(r: WireReader, m?: RawWorkFailure): RawWorkFailure {
  m ??= { election: '', error: '', agoMs: 0, isFailing: false };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 10) m.election = r.text();
    else if (tag === 18) m.error = r.text();
    else if (tag === 24) m.agoMs = r.integer();
    else if (tag === 32) m.isFailing = r.bool();
    else r.skipField(tag);
  }
  return m;
}
export function checkWorkFailure(what: string, m: RawWorkFailure) {
  return {
    election: (isElectionName(m.election) ? m.election : refuse(what, 'Election', m.election, 'the name of an election')),
    error: m.error, agoMs: readInteger(what, 'AgoMs', m.agoMs), isFailing: m.isFailing,
  };
}

export interface ShardGroup {
  group: string; shards: number; isPaused?: boolean | undefined; isDraining?: boolean | undefined;
  limit?: number | undefined; refused?: readonly string[] | undefined; digest?: number | undefined;
  names?: readonly string[] | undefined; stopping?: number | undefined; isUnsteady?: boolean | undefined;
}
export interface RawShardGroup {
  group: string; shards: number; isPaused: boolean; isDraining: boolean; limit: number; refused: string[];
  digest: WireInteger; names: string[]; stopping: number; isUnsteady: boolean;
}
export function writeShardGroup(w: WireWriter, m: ShardGroup): WireWriter {
  if (m.group) w.tag(10).string(m.group);
  if (m.shards) w.tag(16).uint32(m.shards);
  if (m.isPaused) w.tag(24).bool(m.isPaused);
  if (m.isDraining) w.tag(32).bool(m.isDraining);
  if (m.limit) w.tag(40).uint32(m.limit);
  if (m.refused) for (const each of m.refused) w.tag(50).string(each);
  if (m.digest) w.tag(56).integer(m.digest);
  if (m.names) for (const each of m.names) w.tag(66).string(each);
  if (m.stopping) w.tag(72).uint32(m.stopping);
  if (m.isUnsteady) w.tag(80).bool(m.isUnsteady);
  return w;
}
export function readShardGroup(r: WireReader, m?: RawShardGroup): RawShardGroup {
  m ??= {
    group: '', shards: 0, isPaused: false, isDraining: false, limit: 0, refused: [], digest: 0, names: [], stopping: 0,
    isUnsteady: false,
  };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 10) m.group = r.text();
    else if (tag === 16) m.shards = r.uint32();
    else if (tag === 24) m.isPaused = r.bool();
    else if (tag === 32) m.isDraining = r.bool();
    else if (tag === 40) m.limit = r.uint32();
    else if (tag === 50) m.refused.push(r.text());
    else if (tag === 56) m.digest = r.integer();
    else if (tag === 66) m.names.push(r.text());
    else if (tag === 72) m.stopping = r.uint32();
    else if (tag === 80) m.isUnsteady = r.bool();
    else r.skipField(tag);
  }
  return m;
}
export function checkShardGroup(what: string, m: RawShardGroup) {
  return {
    group: (isElectionName(m.group) ? m.group : refuse(what, 'Group', m.group, 'the name of an election')),
    shards: m.shards, ...(m.isPaused ? { isPaused: m.isPaused } : undefined),
    ...(m.isDraining ? { isDraining: m.isDraining } : undefined), ...(m.limit ? { limit: m.limit } : undefined),
    ...(m.refused.length > 0 ? { refused: m.refused.map((each) => readId(what, 'Refused', each)) } : undefined),
    ...(m.digest ? { digest: readInteger(what, 'Digest', m.digest) } : undefined),
    ...(m.names.length > 0 ? { names: m.names.map((each) => readId(what, 'Names', each)) } : undefined),
    ...(m.stopping ? { stopping: m.stopping } : undefined),
    ...(m.isUnsteady ? { isUnsteady: m.isUnsteady } : undefined),
  };
}

export interface VoterEpoch { voter: string; epoch: number }
export interface RawVoterEpoch { voter: string; epoch: WireInteger }
export function writeVoterEpoch(w: WireWriter, m: VoterEpoch): WireWriter {
  if (m.voter) w.tag(10).string(m.voter);
  if (m.epoch) w.tag(16).integer(m.epoch);
  return w;
}
export function readVoterEpoch(r: WireReader, m?: RawVoterEpoch): RawVoterEpoch {
  m ??= { voter: '', epoch: 0 };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 10) m.voter = r.text();
    else if (tag === 16) m.epoch = r.integer();
    else r.skipField(tag);
  }
  return m;
}
export function checkVoterEpoch(what: string, m: RawVoterEpoch) {
  return { voter: readId(what, 'Voter', m.voter), epoch: readInteger(what, 'Epoch', m.epoch) };
}

export interface Claim { election: string; kind: (typeof CLAIM_KINDS)[number]; term: number }
export interface RawClaim { election: string; kind: number; term: WireInteger }
export function writeClaim(w: WireWriter, m: Claim): WireWriter {
  if (m.election) w.tag(10).string(m.election);
  if (m.kind !== 'waits') w.tag(16).int32(CLAIM_KINDS.indexOf(m.kind));
  if (m.term) w.tag(24).integer(m.term);
  return w;
}
export function readClaim(r: WireReader, m?: RawClaim): RawClaim {
  m ??= { election: '', kind: 0, term: 0 };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 10) m.election = r.text();
    else if (tag === 16) m.kind = r.int32();
    else if (tag === 24) m.term = r.integer();
    else r.skipField(tag);
  }
  return m;
}
export function checkClaim(what: string, m: RawClaim) {
  return {
    election: (isElectionName(m.election) ? m.election : refuse(what, 'Election', m.election, 'the name of an election')),
    kind: readEnum(what, 'ClaimKind', m.kind, CLAIM_KINDS), term: readInteger(what, 'Term', m.term),
  };
}

export interface Answer {
  voter: string; session: number; frame: number; epoch: number; list: VoterList; promiseMs: number; idleMs: number;
  stances: readonly Stance[]; shares?: readonly GroupShare[] | undefined; hearsForeignSet?: boolean | undefined;
  neededNames?: string | undefined;
}
export interface RawAnswer {
  voter: string; session: WireInteger; frame: WireInteger; epoch: WireInteger; list: RawVoterList | undefined;
  promiseMs: number; idleMs: number; stances: RawStance[]; shares: RawGroupShare[]; hearsForeignSet: boolean;
  neededNames: string;
}
export function writeAnswer(w: WireWriter, m: Answer): WireWriter {
  if (m.voter) w.tag(10).string(m.voter);
  if (m.session) w.tag(16).integer(m.session);
  if (m.frame) w.tag(24).integer(m.frame);
  if (m.epoch) w.tag(32).integer(m.epoch);
  if (m.list) writeVoterList(w.begin(42), m.list).ldelim();
  if (m.promiseMs) w.tag(56).uint32(m.promiseMs);
  if (m.idleMs) w.tag(64).uint32(m.idleMs);
  for (const each of m.stances) writeStance(w.begin(74), each).ldelim();
  if (m.shares) for (const each of m.shares) writeGroupShare(w.begin(82), each).ldelim();
  if (m.hearsForeignSet) w.tag(88).bool(m.hearsForeignSet);
  if (m.neededNames) w.tag(106).string(m.neededNames);
  return w;
}
export function readAnswer(r: WireReader, m?: RawAnswer): RawAnswer {
  m ??= {
    voter: '', session: 0, frame: 0, epoch: 0, list: undefined, promiseMs: 0, idleMs: 0, stances: [], shares: [],
    hearsForeignSet: false, neededNames: '',
  };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 10) m.voter = r.text();
    else if (tag === 16) m.session = r.integer();
    else if (tag === 24) m.frame = r.integer();
    else if (tag === 32) m.epoch = r.integer();
    else if (tag === 42) m.list = r.nested(readVoterList, m.list);
    else if (tag === 56) m.promiseMs = r.uint32();
    else if (tag === 64) m.idleMs = r.uint32();
    else if (tag === 74) m.stances.push(r.nested(readStance, undefined));
    else if (tag === 82) m.shares.push(r.nested(readGroupShare, undefined));
    else if (tag === 88) m.hearsForeignSet = r.bool();
    else if (tag === 106) m.neededNames = r.text();
    else r.skipField(tag);
  }
  return m;
}
export function checkAnswer(what: string, m: RawAnswer) {
  return {
    kind: 'answer' as const, voter: readId(what, 'Voter', m.voter), session: readPositive(what, 'Session', m.session),
    frame: readPositive(what, 'Frame', m.frame), epoch: readInteger(what, 'Epoch', m.epoch),
    list: checkVoterList(what, m.list ?? refuse(what, 'List', undefined, 'a VoterList')), promiseMs: m.promiseMs,
    idleMs: m.idleMs, stances: m.stances.map((each) => checkStance(what, each)),
    shares: m.shares.length > 0 ? m.shares.map((each) => checkGroupShare(what, each)) : undefined,
    hearsForeignSet: m.hearsForeignSet ? m.hearsForeignSet : undefined,
    ...(m.neededNames ? { neededNames: (isElectionName(m.neededNames) ? m.neededNames : refuse(what, 'NeededNames', m.neededNames, 'the name of an election')) } : undefined),
  };
}

export interface GroupShare {
  group: string; share: number; isRefused: boolean; movable?: readonly string[] | undefined;
}
export interface RawGroupShare { group: string; share: number; isRefused: boolean; movable: string[] }
export function writeGroupShare(w: WireWriter, m: GroupShare): WireWriter {
  if (m.group) w.tag(10).string(m.group);
  if (m.share) w.tag(16).uint32(m.share);
  if (m.isRefused) w.tag(24).bool(m.isRefused);
  if (m.movable) for (const each of m.movable) w.tag(34).string(each);
  return w;
}
export function readGroupShare(r: WireReader, m?: RawGroupShare): RawGroupShare {
  m ??= { group: '', share: 0, isRefused: false, movable: [] };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 10) m.group = r.text();
    else if (tag === 16) m.share = r.uint32();
    else if (tag === 24) m.isRefused = r.bool();
    else if (tag === 34) m.movable.push(r.text());
    else r.skipField(tag);
  }
  return m;
}
export function checkGroupShare(what: string, m: RawGroupShare) {
  return {
    group: (isElectionName(m.group) ? m.group : refuse(what, 'Group', m.group, 'the name of an election')),
    share: m.share, isRefused: m.isRefused,
    ...(m.movable.length > 0 ? { movable: m.movable.map((each) => readId(what, 'Movable', each)) } : undefined),
  };
}

export interface Stance { election: string; kind: (typeof STANCE_KINDS)[number]; term: number }
export interface RawStance { election: string; kind: number; term: WireInteger }
export function writeStance(w: WireWriter, m: Stance): WireWriter {
  if (m.election) w.tag(10).string(m.election);
  if (m.kind !== 'declines') w.tag(16).int32(STANCE_KINDS.indexOf(m.kind));
  if (m.term) w.tag(24).integer(m.term);
  return w;
}
export function readStance(r: WireReader, m?: RawStance): RawStance {
  m ??= { election: '', kind: 0, term: 0 };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 10) m.election = r.text();
    else if (tag === 16) m.kind = r.int32();
    else if (tag === 24) m.term = r.integer();
    else r.skipField(tag);
  }
  return m;
}
export function checkStance(what: string, m: RawStance) {
  return {
    election: (isElectionName(m.election) ? m.election : refuse(what, 'Election', m.election, 'the name of an election')),
    kind: readEnum(what, 'StanceKind', m.kind, STANCE_KINDS), term: readInteger(what, 'Term', m.term),
  };
}

export interface Invitation { voter: string; session: number; elections: readonly InvitedElection[] }
export interface RawInvitation { voter: string; session: WireInteger; elections: RawInvitedElection[] }
export function writeInvitation(w: WireWriter, m: Invitation): WireWriter {
  if (m.voter) w.tag(10).string(m.voter);
  if (m.session) w.tag(16).integer(m.session);
  for (const each of m.elections) writeInvitedElection(w.begin(26), each).ldelim();
  return w;
}
export function readInvitation(r: WireReader, m?: RawInvitation): RawInvitation {
  m ??= { voter: '', session: 0, elections: [] };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 10) m.voter = r.text();
    else if (tag === 16) m.session = r.integer();
    else if (tag === 26) m.elections.push(r.nested(readInvitedElection, undefined));
    else r.skipField(tag);
  }
  return m;
}
export function checkInvitation(what: string, m: RawInvitation) {
  return {
    kind: 'invitation' as const, voter: readId(what, 'Voter', m.voter),
    session: readPositive(what, 'Session', m.session),
    elections: m.elections.map((each) => checkInvitedElection(what, each)),
  };
}

export interface InvitedElection { election: string; term: number; isFailing?: boolean | undefined }
export interface RawInvitedElection { election: string; term: WireInteger; isFailing: boolean }
export function writeInvitedElection(w: WireWriter, m: InvitedElection): WireWriter {
  if (m.election) w.tag(10).string(m.election);
  if (m.term) w.tag(16).integer(m.term);
  if (m.isFailing) w.tag(24).bool(m.isFailing);
  return w;
}
export function readInvitedElection(r: WireReader, m?: RawInvitedElection): RawInvitedElection {
  m ??= { election: '', term: 0, isFailing: false };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 10) m.election = r.text();
    else if (tag === 16) m.term = r.integer();
    else if (tag === 24) m.isFailing = r.bool();
    else r.skipField(tag);
  }
  return m;
}
export function checkInvitedElection(what: string, m: RawInvitedElection) {
  return {
    election: (isElectionName(m.election) ? m.election : refuse(what, 'Election', m.election, 'the name of an election')),
    term: readInteger(what, 'Term', m.term), ...(m.isFailing ? { isFailing: m.isFailing } : undefined),
  };
}

export interface Introduction {
  voter: string; journal: number; createdMs: number; list?: VoterList | undefined; hasBegun: boolean;
  presence?: VoterPresence | undefined;
}
export interface RawIntroduction {
  voter: string; journal: WireInteger; createdMs: WireInteger; list: RawVoterList | undefined; hasBegun: boolean;
  presence: RawVoterPresence | undefined;
}
export function writeIntroduction(w: WireWriter, m: Introduction): WireWriter {
  if (m.voter) w.tag(10).string(m.voter);
  if (m.journal) w.tag(16).integer(m.journal);
  if (m.createdMs) w.tag(24).integer(m.createdMs);
  if (m.list) writeVoterList(w.begin(34), m.list).ldelim();
  if (m.hasBegun) w.tag(40).bool(m.hasBegun);
  if (m.presence) writeVoterPresence(w.begin(50), m.presence).ldelim();
  return w;
}
export function readIntroduction(r: WireReader, m?: RawIntroduction): RawIntroduction {
  m ??= { voter: '', journal: 0, createdMs: 0, list: undefined, hasBegun: false, presence: undefined };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 10) m.voter = r.text();
    else if (tag === 16) m.journal = r.integer();
    else if (tag === 24) m.createdMs = r.integer();
    else if (tag === 34) m.list = r.nested(readVoterList, m.list);
    else if (tag === 40) m.hasBegun = r.bool();
    else if (tag === 50) m.presence = r.nested(readVoterPresence, m.presence);
    else r.skipField(tag);
  }
  return m;
}
export function checkIntroduction(what: string, m: RawIntroduction) {
  return {
    kind: 'introduction' as const, voter: readId(what, 'Voter', m.voter),
    journal: readPositive(what, 'Journal', m.journal), createdMs: readInteger(what, 'CreatedMs', m.createdMs),
    list: m.list ? checkVoterList(what, m.list) : undefined, hasBegun: m.hasBegun,
    presence: m.presence ? checkVoterPresence(what, m.presence) : undefined,
  };
}

export interface VoterPresence { incarnation: number; heard: number; promiseMs: number }
export interface RawVoterPresence { incarnation: WireInteger; heard: WireInteger; promiseMs: number }
export function writeVoterPresence(w: WireWriter, m: VoterPresence): WireWriter {
  if (m.incarnation) w.tag(8).integer(m.incarnation);
  if (m.heard) w.tag(16).integer(m.heard);
  if (m.promiseMs) w.tag(24).uint32(m.promiseMs);
  return w;
}
export function readVoterPresence(r: WireReader, m?: RawVoterPresence): RawVoterPresence {
  m ??= { incarnation: 0, heard: 0, promiseMs: 0 };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.incarnation = r.integer();
    else if (tag === 16) m.heard = r.integer();
    else if (tag === 24) m.promiseMs = r.uint32();
    else r.skipField(tag);
  }
  return m;
}
export function checkVoterPresence(what: string, m: RawVoterPresence) {
  return {
    incarnation: readPositive(what, 'Incarnation', m.incarnation), heard: readInteger(what, 'Heard', m.heard),
    promiseMs: m.promiseMs,
  };
}

export interface VoterList { number: number; seats: readonly Seat[]; set?: number | undefined }
export interface RawVoterList { number: WireInteger; seats: RawSeat[]; set: WireInteger }
export function writeVoterList(w: WireWriter, m: VoterList): WireWriter {
  if (m.number) w.tag(8).integer(m.number);
  for (const each of m.seats) writeSeat(w.begin(18), each).ldelim();
  if (m.set) w.tag(24).integer(m.set);
  return w;
}
export function readVoterList(r: WireReader, m?: RawVoterList): RawVoterList {
  m ??= { number: 0, seats: [], set: 0 };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.number = r.integer();
    else if (tag === 18) m.seats.push(r.nested(readSeat, undefined));
    else if (tag === 24) m.set = r.integer();
    else r.skipField(tag);
  }
  return m;
}
export function checkVoterList(what: string, m: RawVoterList) {
  return {
    number: readPositive(what, 'Number', m.number), seats: m.seats.map((each) => checkSeat(what, each)),
    ...(m.set ? { set: readInteger(what, 'SetId', m.set) } : undefined),
  };
}

export interface Seat { voter: string; journal: number }
export interface RawSeat { voter: string; journal: WireInteger }
export function writeSeat(w: WireWriter, m: Seat): WireWriter {
  if (m.voter) w.tag(10).string(m.voter);
  if (m.journal) w.tag(16).integer(m.journal);
  return w;
}
export function readSeat(r: WireReader, m?: RawSeat): RawSeat {
  m ??= { voter: '', journal: 0 };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 10) m.voter = r.text();
    else if (tag === 16) m.journal = r.integer();
    else r.skipField(tag);
  }
  return m;
}
export function checkSeat(what: string, m: RawSeat) {
  return { voter: readId(what, 'Voter', m.voter), journal: readPositive(what, 'Journal', m.journal) };
}

export interface ListRequest { round: Round; list?: VoterList | undefined; next?: VoterList | undefined }
export interface RawListRequest {
  round: RawRound | undefined; list: RawVoterList | undefined; next: RawVoterList | undefined;
}
export function writeListRequest(w: WireWriter, m: ListRequest): WireWriter {
  if (m.round) writeRound(w.begin(10), m.round).ldelim();
  if (m.list) writeVoterList(w.begin(18), m.list).ldelim();
  if (m.next) writeVoterList(w.begin(26), m.next).ldelim();
  return w;
}
export function readListRequest(r: WireReader, m?: RawListRequest): RawListRequest {
  m ??= { round: undefined, list: undefined, next: undefined };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 10) m.round = r.nested(readRound, m.round);
    else if (tag === 18) m.list = r.nested(readVoterList, m.list);
    else if (tag === 26) m.next = r.nested(readVoterList, m.next);
    else r.skipField(tag);
  }
  return m;
}
export function checkListRequest(what: string, m: RawListRequest) {
  return {
    kind: 'listRequest' as const, round: checkRound(what, m.round ?? refuse(what, 'Round', undefined, 'a Round')),
    list: m.list ? checkVoterList(what, m.list) : undefined, next: m.next ? checkVoterList(what, m.next) : undefined,
  };
}

export interface ListReply {
  to: number; voter: string; journal: number; round: Round; list: VoterList; accepted?: AcceptedList | undefined;
  greatestTerm: number; promiseMs: number;
}
export interface RawListReply {
  to: WireInteger; voter: string; journal: WireInteger; round: RawRound | undefined; list: RawVoterList | undefined;
  accepted: RawAcceptedList | undefined; greatestTerm: WireInteger; promiseMs: number;
}
export function writeListReply(w: WireWriter, m: ListReply): WireWriter {
  if (m.to) w.tag(8).integer(m.to);
  if (m.voter) w.tag(18).string(m.voter);
  if (m.journal) w.tag(24).integer(m.journal);
  if (m.round) writeRound(w.begin(34), m.round).ldelim();
  if (m.list) writeVoterList(w.begin(42), m.list).ldelim();
  if (m.accepted) writeAcceptedList(w.begin(50), m.accepted).ldelim();
  if (m.greatestTerm) w.tag(56).integer(m.greatestTerm);
  if (m.promiseMs) w.tag(64).uint32(m.promiseMs);
  return w;
}
export function readListReply(r: WireReader, m?: RawListReply): RawListReply {
  m ??= {
    to: 0, voter: '', journal: 0, round: undefined, list: undefined, accepted: undefined, greatestTerm: 0, promiseMs: 0,
  };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.to = r.integer();
    else if (tag === 18) m.voter = r.text();
    else if (tag === 24) m.journal = r.integer();
    else if (tag === 34) m.round = r.nested(readRound, m.round);
    else if (tag === 42) m.list = r.nested(readVoterList, m.list);
    else if (tag === 50) m.accepted = r.nested(readAcceptedList, m.accepted);
    else if (tag === 56) m.greatestTerm = r.integer();
    else if (tag === 64) m.promiseMs = r.uint32();
    else r.skipField(tag);
  }
  return m;
}
export function checkListReply(what: string, m: RawListReply) {
  return {
    kind: 'listReply' as const, to: readInteger(what, 'To', m.to), voter: readId(what, 'Voter', m.voter),
    journal: readPositive(what, 'Journal', m.journal),
    round: checkRound(what, m.round ?? refuse(what, 'Round', undefined, 'a Round')),
    list: checkVoterList(what, m.list ?? refuse(what, 'List', undefined, 'a VoterList')),
    accepted: m.accepted ? checkAcceptedList(what, m.accepted) : undefined,
    greatestTerm: readInteger(what, 'GreatestTerm', m.greatestTerm), promiseMs: m.promiseMs,
  };
}

export interface Round { number: number; proposer: number }
export interface RawRound { number: WireInteger; proposer: WireInteger }
export function writeRound(w: WireWriter, m: Round): WireWriter {
  if (m.number) w.tag(8).integer(m.number);
  if (m.proposer) w.tag(16).integer(m.proposer);
  return w;
}
export function readRound(r: WireReader, m?: RawRound): RawRound {
  m ??= { number: 0, proposer: 0 };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.number = r.integer();
    else if (tag === 16) m.proposer = r.integer();
    else r.skipField(tag);
  }
  return m;
}
export function checkRound(what: string, m: RawRound) {
  return { number: readInteger(what, 'Number', m.number), proposer: readInteger(what, 'Proposer', m.proposer) };
}

export interface AcceptedList { round: number; list: VoterList }
export interface RawAcceptedList { round: WireInteger; list: RawVoterList | undefined }
export function writeAcceptedList(w: WireWriter, m: AcceptedList): WireWriter {
  if (m.round) w.tag(8).integer(m.round);
  if (m.list) writeVoterList(w.begin(18), m.list).ldelim();
  return w;
}
export function readAcceptedList(r: WireReader, m?: RawAcceptedList): RawAcceptedList {
  m ??= { round: 0, list: undefined };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.round = r.integer();
    else if (tag === 18) m.list = r.nested(readVoterList, m.list);
    else r.skipField(tag);
  }
  return m;
}
export function checkAcceptedList(what: string, m: RawAcceptedList) {
  return {
    round: readPositive(what, 'Round', m.round),
    list: checkVoterList(what, m.list ?? refuse(what, 'List', undefined, 'a VoterList')),
  };
}

export interface Question {
  asker: number; election?: string | undefined; lookUp?: number | undefined; elections?: readonly string[] | undefined;
  member?: string | undefined; triggerResponse?: TriggerResponse | undefined;
}
export interface RawQuestion {
  asker: WireInteger; election: string; lookUp: WireInteger; elections: string[]; member: string;
  triggerResponse: RawTriggerResponse | undefined;
}
export function writeQuestion(w: WireWriter, m: Question): WireWriter {
  if (m.asker) w.tag(8).integer(m.asker);
  if (m.election) w.tag(18).string(m.election);
  if (m.lookUp) w.tag(24).integer(m.lookUp);
  if (m.elections) for (const each of m.elections) w.tag(34).string(each);
  if (m.member) w.tag(42).string(m.member);
  if (m.triggerResponse) writeTriggerResponse(w.begin(242), m.triggerResponse).ldelim();
  return w;
}
export function readQuestion(r: WireReader, m?: RawQuestion): RawQuestion {
  m ??= { asker: 0, election: '', lookUp: 0, elections: [], member: '', triggerResponse: undefined };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.asker = r.integer();
    else if (tag === 18) m.election = r.text();
    else if (tag === 24) m.lookUp = r.integer();
    else if (tag === 34) m.elections.push(r.text());
    else if (tag === 42) m.member = r.text();
    else if (tag === 242) m.triggerResponse = r.nested(readTriggerResponse, m.triggerResponse);
    else r.skipField(tag);
  }
  return m;
}
export function checkQuestion(what: string, m: RawQuestion) {
  return {
    kind: 'question' as const, asker: readPositive(what, 'Asker', m.asker),
    ...(m.election ? { election: (isElectionName(m.election) ? m.election : refuse(what, 'Election', m.election, 'the name of an election')) } : undefined),
    ...(m.lookUp ? { lookUp: readInteger(what, 'LookUp', m.lookUp) } : undefined),
    ...(m.elections.length > 0 ? { elections: m.elections.map((each) => (isElectionName(each) ? each : refuse(what, 'Elections', each, 'the name of an election'))) } : undefined),
    ...(m.member ? { member: readId(what, 'Member', m.member) } : undefined),
    ...(m.triggerResponse ? { triggerResponse: checkTriggerResponse(what, m.triggerResponse) } : undefined),
  };
}

export interface Leaders {
  voter: string; lookUp: number; changes: number; leaders: readonly LeadingMember[]; trigger?: Trigger | undefined;
  triggerResponse?: TriggerResponse | undefined;
}
export interface RawLeaders {
  voter: string; lookUp: WireInteger; changes: WireInteger; leaders: RawLeadingMember[];
  trigger: RawTrigger | undefined; triggerResponse: RawTriggerResponse | undefined;
}
export function writeLeaders(w: WireWriter, m: Leaders): WireWriter {
  if (m.voter) w.tag(10).string(m.voter);
  if (m.lookUp) w.tag(16).integer(m.lookUp);
  if (m.changes) w.tag(24).integer(m.changes);
  for (const each of m.leaders) writeLeadingMember(w.begin(34), each).ldelim();
  if (m.trigger) writeTrigger(w.begin(242), m.trigger).ldelim();
  if (m.triggerResponse) writeTriggerResponse(w.begin(250), m.triggerResponse).ldelim();
  return w;
}
export function readLeaders(r: WireReader, m?: RawLeaders): RawLeaders {
  m ??= { voter: '', lookUp: 0, changes: 0, leaders: [], trigger: undefined, triggerResponse: undefined };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 10) m.voter = r.text();
    else if (tag === 16) m.lookUp = r.integer();
    else if (tag === 24) m.changes = r.integer();
    else if (tag === 34) m.leaders.push(r.nested(readLeadingMember, undefined));
    else if (tag === 242) m.trigger = r.nested(readTrigger, m.trigger);
    else if (tag === 250) m.triggerResponse = r.nested(readTriggerResponse, m.triggerResponse);
    else r.skipField(tag);
  }
  return m;
}
export function checkLeaders(what: string, m: RawLeaders) {
  return {
    kind: 'leaders' as const, voter: readId(what, 'Voter', m.voter), lookUp: readPositive(what, 'LookUp', m.lookUp),
    changes: readInteger(what, 'Changes', m.changes), leaders: m.leaders.map((each) => checkLeadingMember(what, each)),
    ...(m.trigger ? { trigger: checkTrigger(what, m.trigger) } : undefined),
    ...(m.triggerResponse ? { triggerResponse: checkTriggerResponse(what, m.triggerResponse) } : undefined),
  };
}

export interface Trigger {
  asker: number; schedule: string; id: string; term: number; number: number; isProbe: boolean;
  command?: string | undefined;
}
export interface RawTrigger {
  asker: WireInteger; schedule: string; id: string; term: WireInteger; number: number; isProbe: boolean;
  command: string;
}
export function writeTrigger(w: WireWriter, m: Trigger): WireWriter {
  if (m.asker) w.tag(8).integer(m.asker);
  if (m.schedule) w.tag(18).string(m.schedule);
  if (m.id) w.tag(26).string(m.id);
  if (m.term) w.tag(32).integer(m.term);
  if (m.number) w.tag(40).uint32(m.number);
  if (m.isProbe) w.tag(48).bool(m.isProbe);
  if (m.command) w.tag(58).string(m.command);
  return w;
}
export function readTrigger(r: WireReader, m?: RawTrigger): RawTrigger {
  m ??= { asker: 0, schedule: '', id: '', term: 0, number: 0, isProbe: false, command: '' };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.asker = r.integer();
    else if (tag === 18) m.schedule = r.text();
    else if (tag === 26) m.id = r.text();
    else if (tag === 32) m.term = r.integer();
    else if (tag === 40) m.number = r.uint32();
    else if (tag === 48) m.isProbe = r.bool();
    else if (tag === 58) m.command = r.text();
    else r.skipField(tag);
  }
  return m;
}
export function checkTrigger(what: string, m: RawTrigger) {
  return {
    asker: readPositive(what, 'Asker', m.asker), schedule: m.schedule, id: m.id,
    term: readInteger(what, 'Term', m.term), number: m.number, isProbe: m.isProbe,
    ...(m.command ? { command: m.command } : undefined),
  };
}

export interface TriggerResponse {
  id: string; number: number; scheduledAtMs?: number | undefined; code?: string | undefined;
  message?: string | undefined; status?: string | undefined;
}
export interface RawTriggerResponse {
  id: string; number: number; scheduledAtMs: WireInteger; code: string; message: string; status: string;
}
export function writeTriggerResponse(w: WireWriter, m: TriggerResponse): WireWriter {
  if (m.id) w.tag(10).string(m.id);
  if (m.number) w.tag(16).uint32(m.number);
  if (m.scheduledAtMs) w.tag(24).integer(m.scheduledAtMs);
  if (m.code) w.tag(34).string(m.code);
  if (m.message) w.tag(42).string(m.message);
  if (m.status) w.tag(50).string(m.status);
  return w;
}
export function readTriggerResponse(r: WireReader, m?: RawTriggerResponse): RawTriggerResponse {
  m ??= { id: '', number: 0, scheduledAtMs: 0, code: '', message: '', status: '' };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 10) m.id = r.text();
    else if (tag === 16) m.number = r.uint32();
    else if (tag === 24) m.scheduledAtMs = r.integer();
    else if (tag === 34) m.code = r.text();
    else if (tag === 42) m.message = r.text();
    else if (tag === 50) m.status = r.text();
    else r.skipField(tag);
  }
  return m;
}
export function checkTriggerResponse(what: string, m: RawTriggerResponse) {
  return {
    id: m.id, number: m.number,
    ...(m.scheduledAtMs ? { scheduledAtMs: readInteger(what, 'ScheduledAtMs', m.scheduledAtMs) } : undefined),
    ...(m.code ? { code: m.code } : undefined), ...(m.message ? { message: m.message } : undefined),
    ...(m.status ? { status: m.status } : undefined),
  };
}

export interface LeadingMember { member: string; session: number; metadata: string; elections: readonly LedElection[] }
export interface RawLeadingMember {
  member: string; session: WireInteger; metadata: string; elections: RawLedElection[];
}
export function writeLeadingMember(w: WireWriter, m: LeadingMember): WireWriter {
  if (m.member) w.tag(10).string(m.member);
  if (m.session) w.tag(16).integer(m.session);
  if (m.metadata) w.tag(26).string(m.metadata);
  for (const each of m.elections) writeLedElection(w.begin(34), each).ldelim();
  return w;
}
export function readLeadingMember(r: WireReader, m?: RawLeadingMember): RawLeadingMember {
  m ??= { member: '', session: 0, metadata: '', elections: [] };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 10) m.member = r.text();
    else if (tag === 16) m.session = r.integer();
    else if (tag === 26) m.metadata = r.text();
    else if (tag === 34) m.elections.push(r.nested(readLedElection, undefined));
    else r.skipField(tag);
  }
  return m;
}
export function checkLeadingMember(what: string, m: RawLeadingMember) {
  return {
    member: readId(what, 'Member', m.member), session: readPositive(what, 'Session', m.session), metadata: m.metadata,
    elections: m.elections.map((each) => checkLedElection(what, each)),
  };
}

export interface LedElection { election: string; term: number; isCandidate?: boolean | undefined }
export interface RawLedElection { election: string; term: WireInteger; isCandidate: boolean }
export function writeLedElection(w: WireWriter, m: LedElection): WireWriter {
  if (m.election) w.tag(10).string(m.election);
  if (m.term) w.tag(16).integer(m.term);
  if (m.isCandidate) w.tag(24).bool(m.isCandidate);
  return w;
}
export function readLedElection(r: WireReader, m?: RawLedElection): RawLedElection {
  m ??= { election: '', term: 0, isCandidate: false };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 10) m.election = r.text();
    else if (tag === 16) m.term = r.integer();
    else if (tag === 24) m.isCandidate = r.bool();
    else r.skipField(tag);
  }
  return m;
}
export function checkLedElection(what: string, m: RawLedElection) {
  return {
    election: (isElectionName(m.election) ? m.election : refuse(what, 'Election', m.election, 'the name of an election')),
    term: readInteger(what, 'Term', m.term), ...(m.isCandidate ? { isCandidate: m.isCandidate } : undefined),
  };
}

export interface Report {
  asker: number; voter: string; version: string; voters: readonly string[]; hasBegun: boolean;
  waitsFor: readonly string[]; votes: boolean; inStepMs: number; promiseMs: number; pools: readonly PoolReport[];
  membership: (typeof VOTER_MEMBERSHIPS)[number]; listNumber: number; list?: VoterList | undefined;
  foreignVoters?: readonly string[] | undefined; isDuplicate?: boolean | undefined; awaitsCluster?: boolean | undefined;
}
export interface RawReport {
  asker: WireInteger; voter: string; version: string; voters: string[]; hasBegun: boolean; waitsFor: string[];
  votes: boolean; inStepMs: WireInteger; promiseMs: number; pools: RawPoolReport[]; membership: number;
  listNumber: WireInteger; list: RawVoterList | undefined; foreignVoters: string[]; isDuplicate: boolean;
  awaitsCluster: boolean;
}
export function writeReport(w: WireWriter, m: Report): WireWriter {
  if (m.asker) w.tag(8).integer(m.asker);
  if (m.voter) w.tag(18).string(m.voter);
  if (m.version) w.tag(26).string(m.version);
  for (const each of m.voters) w.tag(34).string(each);
  if (m.hasBegun) w.tag(40).bool(m.hasBegun);
  for (const each of m.waitsFor) w.tag(50).string(each);
  if (m.votes) w.tag(56).bool(m.votes);
  if (m.inStepMs) w.tag(64).integer(m.inStepMs);
  if (m.promiseMs) w.tag(72).uint32(m.promiseMs);
  for (const each of m.pools) writePoolReport(w.begin(82), each).ldelim();
  if (m.membership !== 'meeting') w.tag(88).int32(VOTER_MEMBERSHIPS.indexOf(m.membership));
  if (m.listNumber) w.tag(96).integer(m.listNumber);
  if (m.list) writeVoterList(w.begin(106), m.list).ldelim();
  if (m.foreignVoters) for (const each of m.foreignVoters) w.tag(114).string(each);
  if (m.isDuplicate) w.tag(120).bool(m.isDuplicate);
  if (m.awaitsCluster) w.tag(128).bool(m.awaitsCluster);
  return w;
}
export function readReport(r: WireReader, m?: RawReport): RawReport {
  m ??= {
    asker: 0, voter: '', version: '', voters: [], hasBegun: false, waitsFor: [], votes: false, inStepMs: 0,
    promiseMs: 0, pools: [], membership: 0, listNumber: 0, list: undefined, foreignVoters: [], isDuplicate: false,
    awaitsCluster: false,
  };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.asker = r.integer();
    else if (tag === 18) m.voter = r.text();
    else if (tag === 26) m.version = r.text();
    else if (tag === 34) m.voters.push(r.text());
    else if (tag === 40) m.hasBegun = r.bool();
    else if (tag === 50) m.waitsFor.push(r.text());
    else if (tag === 56) m.votes = r.bool();
    else if (tag === 64) m.inStepMs = r.integer();
    else if (tag === 72) m.promiseMs = r.uint32();
    else if (tag === 82) m.pools.push(r.nested(readPoolReport, undefined));
    else if (tag === 88) m.membership = r.int32();
    else if (tag === 96) m.listNumber = r.integer();
    else if (tag === 106) m.list = r.nested(readVoterList, m.list);
    else if (tag === 114) m.foreignVoters.push(r.text());
    else if (tag === 120) m.isDuplicate = r.bool();
    else if (tag === 128) m.awaitsCluster = r.bool();
    else r.skipField(tag);
  }
  return m;
}
export function checkReport(what: string, m: RawReport) {
  return {
    kind: 'report' as const, asker: readPositive(what, 'Asker', m.asker), voter: readId(what, 'Voter', m.voter),
    version: m.version, voters: m.voters.map((each) => readId(what, 'Voters', each)), hasBegun: m.hasBegun,
    waitsFor: m.waitsFor.map((each) => readId(what, 'WaitsFor', each)), votes: m.votes,
    inStepMs: readInteger(what, 'InStepMs', m.inStepMs), promiseMs: m.promiseMs,
    pools: m.pools.map((each) => checkPoolReport(what, each)),
    membership: readEnum(what, 'VoterMembership', m.membership, VOTER_MEMBERSHIPS),
    listNumber: readInteger(what, 'ListNumber', m.listNumber), list: m.list ? checkVoterList(what, m.list) : undefined,
    foreignVoters: m.foreignVoters.length > 0 ? m.foreignVoters.map((each) => readId(what, 'ForeignVoters', each)) : undefined,
    isDuplicate: m.isDuplicate ? m.isDuplicate : undefined,
    ...(m.awaitsCluster ? { awaitsCluster: m.awaitsCluster } : undefined),
  };
}

export interface PoolReport {
  pool: string; memberCount: number; electionCount: number; ledCount: number; elections: readonly ElectionReport[];
  spreads: readonly SpreadReport[]; members?: readonly ReportedMember[] | undefined;
  orphaned?: readonly string[] | undefined; schedules?: string | undefined; omittedSchedules?: number | undefined;
}
export interface RawPoolReport {
  pool: string; memberCount: number; electionCount: number; ledCount: number; elections: RawElectionReport[];
  spreads: RawSpreadReport[]; members: RawReportedMember[]; orphaned: string[]; schedules: string;
  omittedSchedules: number;
}
export function writePoolReport(w: WireWriter, m: PoolReport): WireWriter {
  if (m.pool) w.tag(10).string(m.pool);
  if (m.memberCount) w.tag(16).uint32(m.memberCount);
  if (m.electionCount) w.tag(24).uint32(m.electionCount);
  if (m.ledCount) w.tag(32).uint32(m.ledCount);
  for (const each of m.elections) writeElectionReport(w.begin(42), each).ldelim();
  for (const each of m.spreads) writeSpreadReport(w.begin(50), each).ldelim();
  if (m.members) for (const each of m.members) writeReportedMember(w.begin(58), each).ldelim();
  if (m.orphaned) for (const each of m.orphaned) w.tag(66).string(each);
  if (m.schedules) w.tag(242).string(m.schedules);
  if (m.omittedSchedules) w.tag(248).uint32(m.omittedSchedules);
  return w;
}
export function readPoolReport(r: WireReader, m?: RawPoolReport): RawPoolReport {
  m ??= {
    pool: '', memberCount: 0, electionCount: 0, ledCount: 0, elections: [], spreads: [], members: [], orphaned: [],
    schedules: '', omittedSchedules: 0,
  };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 10) m.pool = r.text();
    else if (tag === 16) m.memberCount = r.uint32();
    else if (tag === 24) m.electionCount = r.uint32();
    else if (tag === 32) m.ledCount = r.uint32();
    else if (tag === 42) m.elections.push(r.nested(readElectionReport, undefined));
    else if (tag === 50) m.spreads.push(r.nested(readSpreadReport, undefined));
    else if (tag === 58) m.members.push(r.nested(readReportedMember, undefined));
    else if (tag === 66) m.orphaned.push(r.text());
    else if (tag === 242) m.schedules = r.text();
    else if (tag === 248) m.omittedSchedules = r.uint32();
    else r.skipField(tag);
  }
  return m;
}
export function checkPoolReport(what: string, m: RawPoolReport) {
  return {
    pool: (isPoolName(m.pool) ? m.pool : refuse(what, 'Pool', m.pool, 'the name of a pool')),
    memberCount: m.memberCount, electionCount: m.electionCount, ledCount: m.ledCount,
    elections: m.elections.map((each) => checkElectionReport(what, each)),
    spreads: m.spreads.map((each) => checkSpreadReport(what, each)),
    ...(m.members.length > 0 ? { members: m.members.map((each) => checkReportedMember(what, each)) } : undefined),
    ...(m.orphaned.length > 0 ? { orphaned: m.orphaned.map((each) => (isElectionName(each) ? each : refuse(what, 'Orphaned', each, 'the name of an election'))) } : undefined),
    ...(m.schedules ? { schedules: m.schedules } : undefined),
    ...(m.omittedSchedules ? { omittedSchedules: m.omittedSchedules } : undefined),
  };
}

export interface ReportedMember { member: string; session: number; led: number; profile?: Profile | undefined }
export interface RawReportedMember {
  member: string; session: WireInteger; led: number; profile: RawProfile | undefined;
}
export function writeReportedMember(w: WireWriter, m: ReportedMember): WireWriter {
  if (m.member) w.tag(10).string(m.member);
  if (m.session) w.tag(16).integer(m.session);
  if (m.led) w.tag(24).uint32(m.led);
  if (m.profile) writeProfile(w.begin(34), m.profile).ldelim();
  return w;
}
export function readReportedMember(r: WireReader, m?: RawReportedMember): RawReportedMember {
  m ??= { member: '', session: 0, led: 0, profile: undefined };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 10) m.member = r.text();
    else if (tag === 16) m.session = r.integer();
    else if (tag === 24) m.led = r.uint32();
    else if (tag === 34) m.profile = r.nested(readProfile, m.profile);
    else r.skipField(tag);
  }
  return m;
}
export function checkReportedMember(what: string, m: RawReportedMember) {
  return {
    member: readId(what, 'Member', m.member), session: readPositive(what, 'Session', m.session), led: m.led,
    ...(m.profile ? { profile: checkProfile(what, m.profile) } : undefined),
  };
}

export interface SpreadReport {
  group: string; shards: number; holders: readonly ShardHolderReport[]; isNamed?: boolean | undefined;
}
export interface RawSpreadReport { group: string; shards: number; holders: RawShardHolderReport[]; isNamed: boolean }
export function writeSpreadReport(w: WireWriter, m: SpreadReport): WireWriter {
  if (m.group) w.tag(10).string(m.group);
  if (m.shards) w.tag(16).uint32(m.shards);
  for (const each of m.holders) writeShardHolderReport(w.begin(26), each).ldelim();
  if (m.isNamed) w.tag(32).bool(m.isNamed);
  return w;
}
export function readSpreadReport(r: WireReader, m?: RawSpreadReport): RawSpreadReport {
  m ??= { group: '', shards: 0, holders: [], isNamed: false };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 10) m.group = r.text();
    else if (tag === 16) m.shards = r.uint32();
    else if (tag === 26) m.holders.push(r.nested(readShardHolderReport, undefined));
    else if (tag === 32) m.isNamed = r.bool();
    else r.skipField(tag);
  }
  return m;
}
export function checkSpreadReport(what: string, m: RawSpreadReport) {
  return {
    group: (isElectionName(m.group) ? m.group : refuse(what, 'Group', m.group, 'the name of an election')),
    shards: m.shards, holders: m.holders.map((each) => checkShardHolderReport(what, each)),
    ...(m.isNamed ? { isNamed: m.isNamed } : undefined),
  };
}

export interface ShardHolderReport { member: string; session: number; led: number }
export interface RawShardHolderReport { member: string; session: WireInteger; led: number }
export function writeShardHolderReport(w: WireWriter, m: ShardHolderReport): WireWriter {
  if (m.member) w.tag(10).string(m.member);
  if (m.session) w.tag(16).integer(m.session);
  if (m.led) w.tag(24).uint32(m.led);
  return w;
}
export function readShardHolderReport(r: WireReader, m?: RawShardHolderReport): RawShardHolderReport {
  m ??= { member: '', session: 0, led: 0 };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 10) m.member = r.text();
    else if (tag === 16) m.session = r.integer();
    else if (tag === 24) m.led = r.uint32();
    else r.skipField(tag);
  }
  return m;
}
export function checkShardHolderReport(what: string, m: RawShardHolderReport) {
  return { member: readId(what, 'Member', m.member), session: readPositive(what, 'Session', m.session), led: m.led };
}

export interface ElectionReport { election: string; term: number; leader?: LeaderReport | undefined }
export interface RawElectionReport { election: string; term: WireInteger; leader: RawLeaderReport | undefined }
export function writeElectionReport(w: WireWriter, m: ElectionReport): WireWriter {
  if (m.election) w.tag(10).string(m.election);
  if (m.term) w.tag(16).integer(m.term);
  if (m.leader) writeLeaderReport(w.begin(26), m.leader).ldelim();
  return w;
}
export function readElectionReport(r: WireReader, m?: RawElectionReport): RawElectionReport {
  m ??= { election: '', term: 0, leader: undefined };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 10) m.election = r.text();
    else if (tag === 16) m.term = r.integer();
    else if (tag === 26) m.leader = r.nested(readLeaderReport, m.leader);
    else r.skipField(tag);
  }
  return m;
}
export function checkElectionReport(what: string, m: RawElectionReport) {
  return {
    election: (isElectionName(m.election) ? m.election : refuse(what, 'Election', m.election, 'the name of an election')),
    term: readInteger(what, 'Term', m.term), leader: m.leader ? checkLeaderReport(what, m.leader) : undefined,
  };
}

export interface LeaderReport { member: string; session: number; promiseLeftMs: number; token?: number | undefined }
export interface RawLeaderReport { member: string; session: WireInteger; promiseLeftMs: number; token: WireInteger }
export function writeLeaderReport(w: WireWriter, m: LeaderReport): WireWriter {
  if (m.member) w.tag(10).string(m.member);
  if (m.session) w.tag(16).integer(m.session);
  if (m.promiseLeftMs) w.tag(24).uint32(m.promiseLeftMs);
  if (m.token) w.tag(32).integer(m.token);
  return w;
}
export function readLeaderReport(r: WireReader, m?: RawLeaderReport): RawLeaderReport {
  m ??= { member: '', session: 0, promiseLeftMs: 0, token: 0 };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 10) m.member = r.text();
    else if (tag === 16) m.session = r.integer();
    else if (tag === 24) m.promiseLeftMs = r.uint32();
    else if (tag === 32) m.token = r.integer();
    else r.skipField(tag);
  }
  return m;
}
export function checkLeaderReport(what: string, m: RawLeaderReport) {
  return {
    member: readId(what, 'Member', m.member), session: readPositive(what, 'Session', m.session),
    promiseLeftMs: m.promiseLeftMs, token: m.token ? readInteger(what, 'Token', m.token) : undefined,
  };
}

export interface StepDown { election: string }
export interface RawStepDown { election: string }
export function writeStepDown(w: WireWriter, m: StepDown): WireWriter {
  if (m.election) w.tag(10).string(m.election);
  return w;
}
export function readStepDown(r: WireReader, m?: RawStepDown): RawStepDown {
  m ??= { election: '' };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 10) m.election = r.text();
    else r.skipField(tag);
  }
  return m;
}
export function checkStepDown(what: string, m: RawStepDown) {
  return {
    kind: 'stepDown' as const,
    election: (isElectionName(m.election) ? m.election : refuse(what, 'Election', m.election, 'the name of an election')),
  };
}

export interface Drain { isDraining: boolean }
export interface RawDrain { isDraining: boolean }
export function writeDrain(w: WireWriter, m: Drain): WireWriter {
  if (m.isDraining) w.tag(8).bool(m.isDraining);
  return w;
}
export function readDrain(r: WireReader, m?: RawDrain): RawDrain {
  m ??= { isDraining: false };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.isDraining = r.bool();
    else r.skipField(tag);
  }
  return m;
}
export function checkDrain(_what: string, m: RawDrain) {
  return { kind: 'drain' as const, isDraining: m.isDraining };
}

export interface JournalBatch { records: readonly JournalRecord[] }
export interface RawJournalBatch { records: RawJournalRecord[] }
export function writeJournalBatch(w: WireWriter, m: JournalBatch): WireWriter {
  for (const each of m.records) writeJournalRecord(w.begin(10), each).ldelim();
  return w;
}
export function readJournalBatch(r: WireReader, m?: RawJournalBatch): RawJournalBatch {
  m ??= { records: [] };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 10) m.records.push(r.nested(readJournalRecord, undefined));
    else r.skipField(tag);
  }
  return m;
}
export function checkJournalBatch(what: string, m: RawJournalBatch) {
  return { records: m.records.map((each) => checkJournalRecord(what, each)) };
}

export type JournalRecord =
  | ({ kind: 'header' } & JournalHeader)
  | { kind: 'list'; list: VoterList }
  | ({ kind: 'begun' } & Begun)
  | ({ kind: 'vote' } & Vote)
  | ({ kind: 'floor' } & Floor)
  | ({ kind: 'forget' } & Forget)
  | ({ kind: 'promise' } & PromiseLength)
  | ({ kind: 'newcomer' } & Newcomer)
  | { kind: 'round'; round: Round }
  | ({ kind: 'accepted' } & AcceptedList);
export type RawJournalRecord =
  | { kind: 'header'; fields: RawJournalHeader }
  | { kind: 'list'; fields: RawVoterList }
  | { kind: 'begun'; fields: RawBegun }
  | { kind: 'vote'; fields: RawVote }
  | { kind: 'floor'; fields: RawFloor }
  | { kind: 'forget'; fields: RawForget }
  | { kind: 'promise'; fields: RawPromiseLength }
  | { kind: 'newcomer'; fields: RawNewcomer }
  | { kind: 'round'; fields: RawRound }
  | { kind: 'accepted'; fields: RawAcceptedList }
  | { kind: undefined };
export function writeJournalRecord(w: WireWriter, m: JournalRecord): WireWriter {
  if (m.kind === 'header') writeJournalHeader(w.begin(10), m).ldelim();
  else if (m.kind === 'list') writeVoterList(w.begin(18), m.list).ldelim();
  else if (m.kind === 'begun') writeBegun(w.begin(26), m).ldelim();
  else if (m.kind === 'vote') writeVote(w.begin(34), m).ldelim();
  else if (m.kind === 'floor') writeFloor(w.begin(42), m).ldelim();
  else if (m.kind === 'forget') writeForget(w.begin(50), m).ldelim();
  else if (m.kind === 'promise') writePromiseLength(w.begin(58), m).ldelim();
  else if (m.kind === 'newcomer') writeNewcomer(w.begin(66), m).ldelim();
  else if (m.kind === 'round') writeRound(w.begin(74), m.round).ldelim();
  else if (m.kind === 'accepted') writeAcceptedList(w.begin(82), m).ldelim();
  return w;
}
export function readJournalRecord(r: WireReader, m?: RawJournalRecord): RawJournalRecord {
  m ??= { kind: undefined };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 10) m = { kind: 'header', fields: r.nested(readJournalHeader, m.kind === 'header' ? m.fields : undefined) };
    else if (tag === 18) m = { kind: 'list', fields: r.nested(readVoterList, m.kind === 'list' ? m.fields : undefined) };
    else if (tag === 26) m = { kind: 'begun', fields: r.nested(readBegun, m.kind === 'begun' ? m.fields : undefined) };
    else if (tag === 34) m = { kind: 'vote', fields: r.nested(readVote, m.kind === 'vote' ? m.fields : undefined) };
    else if (tag === 42) m = { kind: 'floor', fields: r.nested(readFloor, m.kind === 'floor' ? m.fields : undefined) };
    else if (tag === 50) m = { kind: 'forget', fields: r.nested(readForget, m.kind === 'forget' ? m.fields : undefined) };
    else if (tag === 58) m = { kind: 'promise', fields: r.nested(readPromiseLength, m.kind === 'promise' ? m.fields : undefined) };
    else if (tag === 66) m = { kind: 'newcomer', fields: r.nested(readNewcomer, m.kind === 'newcomer' ? m.fields : undefined) };
    else if (tag === 74) m = { kind: 'round', fields: r.nested(readRound, m.kind === 'round' ? m.fields : undefined) };
    else if (tag === 82) m = { kind: 'accepted', fields: r.nested(readAcceptedList, m.kind === 'accepted' ? m.fields : undefined) };
    else r.skipField(tag);
  }
  return m;
}
export function checkJournalRecord(what: string, m: RawJournalRecord) {
  if (m.kind === 'header') return checkJournalHeader(m.kind, m.fields);
  if (m.kind === 'list') return { kind: m.kind, list: checkVoterList(m.kind, m.fields) };
  if (m.kind === 'begun') return checkBegun(m.kind, m.fields);
  if (m.kind === 'vote') return checkVote(m.kind, m.fields);
  if (m.kind === 'floor') return checkFloor(m.kind, m.fields);
  if (m.kind === 'forget') return checkForget(m.kind, m.fields);
  if (m.kind === 'promise') return checkPromiseLength(m.kind, m.fields);
  if (m.kind === 'newcomer') return checkNewcomer(m.kind, m.fields);
  if (m.kind === 'round') return { kind: m.kind, round: checkRound(m.kind, m.fields) };
  if (m.kind === 'accepted') return { kind: m.kind, ...checkAcceptedList(m.kind, m.fields) };
  return refuse(what, 'Record', undefined, 'a record of a kind that this version knows');
}

export interface JournalHeader { id: number; createdMs: number }
export interface RawJournalHeader { id: WireInteger; createdMs: WireInteger }
export function writeJournalHeader(w: WireWriter, m: JournalHeader): WireWriter {
  if (m.id) w.tag(8).integer(m.id);
  if (m.createdMs) w.tag(16).integer(m.createdMs);
  return w;
}
export function readJournalHeader(r: WireReader, m?: RawJournalHeader): RawJournalHeader {
  m ??= { id: 0, createdMs: 0 };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.id = r.integer();
    else if (tag === 16) m.createdMs = r.integer();
    else r.skipField(tag);
  }
  return m;
}
export function checkJournalHeader(what: string, m: RawJournalHeader) {
  return {
    kind: 'header' as const, id: readPositive(what, 'Id', m.id), createdMs: readInteger(what, 'CreatedMs', m.createdMs),
  };
}

export interface Begun { allConfirmed: boolean }
export interface RawBegun { allConfirmed: boolean }
export function writeBegun(w: WireWriter, m: Begun): WireWriter {
  if (m.allConfirmed) w.tag(8).bool(m.allConfirmed);
  return w;
}
export function readBegun(r: WireReader, m?: RawBegun): RawBegun {
  m ??= { allConfirmed: false };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.allConfirmed = r.bool();
    else r.skipField(tag);
  }
  return m;
}
export function checkBegun(_what: string, m: RawBegun) {
  return { kind: 'begun' as const, allConfirmed: m.allConfirmed };
}

export interface Newcomer { othersHaveBegun: boolean }
export interface RawNewcomer { othersHaveBegun: boolean }
export function writeNewcomer(w: WireWriter, m: Newcomer): WireWriter {
  if (m.othersHaveBegun) w.tag(8).bool(m.othersHaveBegun);
  return w;
}
export function readNewcomer(r: WireReader, m?: RawNewcomer): RawNewcomer {
  m ??= { othersHaveBegun: false };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.othersHaveBegun = r.bool();
    else r.skipField(tag);
  }
  return m;
}
export function checkNewcomer(_what: string, m: RawNewcomer) {
  return { kind: 'newcomer' as const, othersHaveBegun: m.othersHaveBegun };
}

export interface Vote { pool: string; election: string; term: number; session: number }
export interface RawVote { pool: string; election: string; term: WireInteger; session: WireInteger }
export function writeVote(w: WireWriter, m: Vote): WireWriter {
  if (m.pool) w.tag(10).string(m.pool);
  if (m.election) w.tag(18).string(m.election);
  if (m.term) w.tag(24).integer(m.term);
  if (m.session) w.tag(32).integer(m.session);
  return w;
}
export function readVote(r: WireReader, m?: RawVote): RawVote {
  m ??= { pool: '', election: '', term: 0, session: 0 };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 10) m.pool = r.text();
    else if (tag === 18) m.election = r.text();
    else if (tag === 24) m.term = r.integer();
    else if (tag === 32) m.session = r.integer();
    else r.skipField(tag);
  }
  return m;
}
export function checkVote(what: string, m: RawVote) {
  return {
    kind: 'vote' as const, pool: (isPoolName(m.pool) ? m.pool : refuse(what, 'Pool', m.pool, 'the name of a pool')),
    election: (isElectionName(m.election) ? m.election : refuse(what, 'Election', m.election, 'the name of an election')),
    term: readPositive(what, 'Term', m.term), session: readPositive(what, 'Session', m.session),
  };
}

export interface Floor { pool: string; floor: number }
export interface RawFloor { pool: string; floor: WireInteger }
export function writeFloor(w: WireWriter, m: Floor): WireWriter {
  if (m.pool) w.tag(10).string(m.pool);
  if (m.floor) w.tag(16).integer(m.floor);
  return w;
}
export function readFloor(r: WireReader, m?: RawFloor): RawFloor {
  m ??= { pool: '', floor: 0 };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 10) m.pool = r.text();
    else if (tag === 16) m.floor = r.integer();
    else r.skipField(tag);
  }
  return m;
}
export function checkFloor(what: string, m: RawFloor) {
  return {
    kind: 'floor' as const, pool: (isPoolName(m.pool) ? m.pool : refuse(what, 'Pool', m.pool, 'the name of a pool')),
    floor: readPositive(what, 'Term', m.floor),
  };
}

export interface Forget { pool: string; election: string }
export interface RawForget { pool: string; election: string }
export function writeForget(w: WireWriter, m: Forget): WireWriter {
  if (m.pool) w.tag(10).string(m.pool);
  if (m.election) w.tag(18).string(m.election);
  return w;
}
export function readForget(r: WireReader, m?: RawForget): RawForget {
  m ??= { pool: '', election: '' };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 10) m.pool = r.text();
    else if (tag === 18) m.election = r.text();
    else r.skipField(tag);
  }
  return m;
}
export function checkForget(what: string, m: RawForget) {
  return {
    kind: 'forget' as const, pool: (isPoolName(m.pool) ? m.pool : refuse(what, 'Pool', m.pool, 'the name of a pool')),
    election: (isElectionName(m.election) ? m.election : refuse(what, 'Election', m.election, 'the name of an election')),
  };
}

export interface PromiseLength { promiseMs: number }
export interface RawPromiseLength { promiseMs: number }
export function writePromiseLength(w: WireWriter, m: PromiseLength): WireWriter {
  if (m.promiseMs) w.tag(8).uint32(m.promiseMs);
  return w;
}
export function readPromiseLength(r: WireReader, m?: RawPromiseLength): RawPromiseLength {
  m ??= { promiseMs: 0 };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.promiseMs = r.uint32();
    else r.skipField(tag);
  }
  return m;
}
export function checkPromiseLength(_what: string, m: RawPromiseLength) {
  return { kind: 'promise' as const, promiseMs: m.promiseMs };
}

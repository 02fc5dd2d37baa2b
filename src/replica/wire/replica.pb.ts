// Generated from proto/replica.proto by `npm run generate`. Do not edit.
import { isClusterName } from '../../base/names.ts';
import { readEnum, readId, readInteger, readPositive, refuse } from '../../wire/fields.ts';
import type { WireInteger, WireReader, WireWriter } from '../../wire/protobuf.ts';

export const ROLES = ['voter', 'staging', 'learner'] as const;

export const VERDICTS = ['unknown', 'pending', 'listed', 'removed', 'full', 'upgradeNeeded'] as const;

export const ACTIONS = ['list', 'add', 'update', 'promote', 'demote', 'remove'] as const;

export const OUTCOMES = ['waiting', 'done', 'stale', 'unsafe', 'formatUnknown', 'unknownMember', 'lastVoter', 'tooManyMembers', 'otherRole', 'oldRelease', 'tooDistant'] as const;

export interface LogWrite { storageId: number; records: readonly LogRecord[] }
export interface RawLogWrite { storageId: WireInteger; records: RawLogRecord[] }
export function writeLogWrite(w: WireWriter, m: LogWrite): WireWriter {
  if (m.storageId) w.tag(8).integer(m.storageId);
  for (const each of m.records) writeLogRecord(w.begin(18), each).ldelim();
  return w;
}
export function readLogWrite(r: WireReader, m?: RawLogWrite): RawLogWrite {
  m ??= { storageId: 0, records: [] };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.storageId = r.integer();
    else if (tag === 18) m.records.push(r.nested(readLogRecord, undefined));
    else r.skipField(tag);
  }
  return m;
}
export function checkLogWrite(what: string, m: RawLogWrite) {
  return {
    storageId: readPositive(what, 'StorageId', m.storageId),
    records: m.records.map((each) => checkLogRecord(what, each)),
  };
}

export type LogRecord =
  | ({ kind: 'header' } & SegmentHeader)
  | ({ kind: 'hardState' } & HardState)
  | ({ kind: 'entry' } & Entry)
  | ({ kind: 'truncate' } & Truncate)
  | ({ kind: 'restart' } & Restart)
  | ({ kind: 'voters' } & SeatList);
export type RawLogRecord =
  | { kind: 'header'; fields: RawSegmentHeader }
  | { kind: 'hardState'; fields: RawHardState }
  | { kind: 'entry'; fields: RawEntry }
  | { kind: 'truncate'; fields: RawTruncate }
  | { kind: 'restart'; fields: RawRestart }
  | { kind: 'voters'; fields: RawSeatList }
  | { kind: undefined };
export function writeLogRecord(w: WireWriter, m: LogRecord): WireWriter {
  if (m.kind === 'header') writeSegmentHeader(w.begin(10), m).ldelim();
  else if (m.kind === 'hardState') writeHardState(w.begin(18), m).ldelim();
  else if (m.kind === 'entry') writeEntry(w.begin(26), m).ldelim();
  else if (m.kind === 'truncate') writeTruncate(w.begin(34), m).ldelim();
  else if (m.kind === 'restart') writeRestart(w.begin(42), m).ldelim();
  else if (m.kind === 'voters') writeSeatList(w.begin(50), m).ldelim();
  return w;
}
export function readLogRecord(r: WireReader, m?: RawLogRecord): RawLogRecord {
  m ??= { kind: undefined };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 10) m = { kind: 'header', fields: r.nested(readSegmentHeader, m.kind === 'header' ? m.fields : undefined) };
    else if (tag === 18) m = { kind: 'hardState', fields: r.nested(readHardState, m.kind === 'hardState' ? m.fields : undefined) };
    else if (tag === 26) m = { kind: 'entry', fields: r.nested(readEntry, m.kind === 'entry' ? m.fields : undefined) };
    else if (tag === 34) m = { kind: 'truncate', fields: r.nested(readTruncate, m.kind === 'truncate' ? m.fields : undefined) };
    else if (tag === 42) m = { kind: 'restart', fields: r.nested(readRestart, m.kind === 'restart' ? m.fields : undefined) };
    else if (tag === 50) m = { kind: 'voters', fields: r.nested(readSeatList, m.kind === 'voters' ? m.fields : undefined) };
    else r.skipField(tag);
  }
  return m;
}
export function checkLogRecord(what: string, m: RawLogRecord) {
  if (m.kind === 'header') return checkSegmentHeader(m.kind, m.fields);
  if (m.kind === 'hardState') return { kind: m.kind, ...checkHardState(m.kind, m.fields) };
  if (m.kind === 'entry') return checkEntry(m.kind, m.fields);
  if (m.kind === 'truncate') return checkTruncate(m.kind, m.fields);
  if (m.kind === 'restart') return checkRestart(m.kind, m.fields);
  if (m.kind === 'voters') return { kind: m.kind, ...checkSeatList(m.kind, m.fields) };
  return refuse(what, 'Record', undefined, 'a record of a kind that this version knows');
}

export interface SegmentHeader {
  version: number; cluster: string; nodeId: string; firstWrite: number; nextIndex: number;
  hardState?: HardState | undefined; voters?: SeatList | undefined; sharedVersion?: number | undefined;
}
export interface RawSegmentHeader {
  version: number; cluster: string; nodeId: string; firstWrite: WireInteger; nextIndex: WireInteger;
  hardState: RawHardState | undefined; voters: RawSeatList | undefined; sharedVersion: number;
}
export function writeSegmentHeader(w: WireWriter, m: SegmentHeader): WireWriter {
  if (m.version) w.tag(8).uint32(m.version);
  if (m.cluster) w.tag(18).string(m.cluster);
  if (m.nodeId) w.tag(26).string(m.nodeId);
  if (m.firstWrite) w.tag(32).integer(m.firstWrite);
  if (m.nextIndex) w.tag(40).integer(m.nextIndex);
  if (m.hardState) writeHardState(w.begin(50), m.hardState).ldelim();
  if (m.voters) writeSeatList(w.begin(58), m.voters).ldelim();
  if (m.sharedVersion) w.tag(64).uint32(m.sharedVersion);
  return w;
}
export function readSegmentHeader(r: WireReader, m?: RawSegmentHeader): RawSegmentHeader {
  m ??= {
    version: 0, cluster: '', nodeId: '', firstWrite: 0, nextIndex: 0, hardState: undefined, voters: undefined,
    sharedVersion: 0,
  };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.version = r.uint32();
    else if (tag === 18) m.cluster = r.text();
    else if (tag === 26) m.nodeId = r.text();
    else if (tag === 32) m.firstWrite = r.integer();
    else if (tag === 40) m.nextIndex = r.integer();
    else if (tag === 50) m.hardState = r.nested(readHardState, m.hardState);
    else if (tag === 58) m.voters = r.nested(readSeatList, m.voters);
    else if (tag === 64) m.sharedVersion = r.uint32();
    else r.skipField(tag);
  }
  return m;
}
export function checkSegmentHeader(what: string, m: RawSegmentHeader) {
  return {
    kind: 'header' as const, version: m.version,
    cluster: (isClusterName(m.cluster) ? m.cluster : refuse(what, 'Cluster', m.cluster, 'the name of a cluster')),
    nodeId: readId(what, 'NodeId', m.nodeId), firstWrite: readInteger(what, 'FirstWrite', m.firstWrite),
    nextIndex: readPositive(what, 'NextIndex', m.nextIndex),
    hardState: m.hardState ? checkHardState(what, m.hardState) : undefined,
    voters: m.voters ? checkSeatList(what, m.voters) : undefined,
    ...(m.sharedVersion ? { sharedVersion: m.sharedVersion } : undefined),
  };
}

export interface SharedRecord {
  group: number; state?: CopyState | undefined; records: readonly LogRecord[]; isMoved?: boolean | undefined;
  dropUpTo?: number | undefined; isRemoved?: boolean | undefined; mark?: number | undefined;
  cleanedUpTo?: number | undefined;
}
export interface RawSharedRecord {
  group: WireInteger; state: RawCopyState | undefined; records: RawLogRecord[]; isMoved: boolean; dropUpTo: WireInteger;
  isRemoved: boolean; mark: WireInteger; cleanedUpTo: WireInteger;
}
export function writeSharedRecord(w: WireWriter, m: SharedRecord): WireWriter {
  if (m.group) w.tag(8).integer(m.group);
  if (m.state) writeCopyState(w.begin(18), m.state).ldelim();
  for (const each of m.records) writeLogRecord(w.begin(26), each).ldelim();
  if (m.isMoved) w.tag(32).bool(m.isMoved);
  if (m.dropUpTo) w.tag(40).integer(m.dropUpTo);
  if (m.isRemoved) w.tag(48).bool(m.isRemoved);
  if (m.mark) w.tag(56).integer(m.mark);
  if (m.cleanedUpTo) w.tag(64).integer(m.cleanedUpTo);
  return w;
}
export function readSharedRecord(r: WireReader, m?: RawSharedRecord): RawSharedRecord {
  m ??= {
    group: 0, state: undefined, records: [], isMoved: false, dropUpTo: 0, isRemoved: false, mark: 0, cleanedUpTo: 0,
  };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.group = r.integer();
    else if (tag === 18) m.state = r.nested(readCopyState, m.state);
    else if (tag === 26) m.records.push(r.nested(readLogRecord, undefined));
    else if (tag === 32) m.isMoved = r.bool();
    else if (tag === 40) m.dropUpTo = r.integer();
    else if (tag === 48) m.isRemoved = r.bool();
    else if (tag === 56) m.mark = r.integer();
    else if (tag === 64) m.cleanedUpTo = r.integer();
    else r.skipField(tag);
  }
  return m;
}
export function checkSharedRecord(what: string, m: RawSharedRecord) {
  return {
    group: readInteger(what, 'Group', m.group), state: m.state ? checkCopyState(what, m.state) : undefined,
    records: m.records.map((each) => checkLogRecord(what, each)), isMoved: m.isMoved ? m.isMoved : undefined,
    dropUpTo: m.dropUpTo ? readInteger(what, 'DropUpTo', m.dropUpTo) : undefined,
    isRemoved: m.isRemoved ? m.isRemoved : undefined, mark: m.mark ? readInteger(what, 'Mark', m.mark) : undefined,
    cleanedUpTo: m.cleanedUpTo ? readInteger(what, 'CleanedUpTo', m.cleanedUpTo) : undefined,
  };
}

export interface CopyState {
  label: string; storageId: number; generation: number; hardState: HardState; voters?: SeatList | undefined;
  firstIndex: number; nextIndex: number;
}
export interface RawCopyState {
  label: string; storageId: WireInteger; generation: WireInteger; hardState: RawHardState | undefined;
  voters: RawSeatList | undefined; firstIndex: WireInteger; nextIndex: WireInteger;
}
export function writeCopyState(w: WireWriter, m: CopyState): WireWriter {
  if (m.label) w.tag(10).string(m.label);
  if (m.storageId) w.tag(16).integer(m.storageId);
  if (m.generation) w.tag(24).integer(m.generation);
  if (m.hardState) writeHardState(w.begin(34), m.hardState).ldelim();
  if (m.voters) writeSeatList(w.begin(42), m.voters).ldelim();
  if (m.firstIndex) w.tag(48).integer(m.firstIndex);
  if (m.nextIndex) w.tag(56).integer(m.nextIndex);
  return w;
}
export function readCopyState(r: WireReader, m?: RawCopyState): RawCopyState {
  m ??= {
    label: '', storageId: 0, generation: 0, hardState: undefined, voters: undefined, firstIndex: 0, nextIndex: 0,
  };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 10) m.label = r.text();
    else if (tag === 16) m.storageId = r.integer();
    else if (tag === 24) m.generation = r.integer();
    else if (tag === 34) m.hardState = r.nested(readHardState, m.hardState);
    else if (tag === 42) m.voters = r.nested(readSeatList, m.voters);
    else if (tag === 48) m.firstIndex = r.integer();
    else if (tag === 56) m.nextIndex = r.integer();
    else r.skipField(tag);
  }
  return m;
}
export function checkCopyState(what: string, m: RawCopyState) {
  return {
    label: m.label, storageId: readPositive(what, 'StorageId', m.storageId),
    generation: readPositive(what, 'Generation', m.generation),
    hardState: checkHardState(what, m.hardState ?? refuse(what, 'HardState', undefined, 'a HardState')),
    voters: m.voters ? checkSeatList(what, m.voters) : undefined,
    firstIndex: readPositive(what, 'FirstIndex', m.firstIndex), nextIndex: readPositive(what, 'NextIndex', m.nextIndex),
  };
}

export interface HardState { term: number; votedFor?: string | undefined; grantMs?: number | undefined }
export interface RawHardState { term: WireInteger; votedFor: string; grantMs: number }
export function writeHardState(w: WireWriter, m: HardState): WireWriter {
  if (m.term) w.tag(8).integer(m.term);
  if (m.votedFor) w.tag(18).string(m.votedFor);
  if (m.grantMs) w.tag(24).uint32(m.grantMs);
  return w;
}
export function readHardState(r: WireReader, m?: RawHardState): RawHardState {
  m ??= { term: 0, votedFor: '', grantMs: 0 };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.term = r.integer();
    else if (tag === 18) m.votedFor = r.text();
    else if (tag === 24) m.grantMs = r.uint32();
    else r.skipField(tag);
  }
  return m;
}
export function checkHardState(what: string, m: RawHardState) {
  return {
    term: readInteger(what, 'Term', m.term), votedFor: m.votedFor ? readId(what, 'VotedFor', m.votedFor) : undefined,
    ...(m.grantMs ? { grantMs: m.grantMs } : undefined),
  };
}

export interface SeatList { version: number; seats: readonly Seat[]; isInForce: boolean; roster?: Roster | undefined }
export interface RawSeatList {
  version: WireInteger; seats: RawSeat[]; isInForce: boolean; roster: RawRoster | undefined;
}
export function writeSeatList(w: WireWriter, m: SeatList): WireWriter {
  if (m.version) w.tag(8).integer(m.version);
  for (const each of m.seats) writeSeat(w.begin(18), each).ldelim();
  if (m.isInForce) w.tag(24).bool(m.isInForce);
  if (m.roster) writeRoster(w.begin(34), m.roster).ldelim();
  return w;
}
export function readSeatList(r: WireReader, m?: RawSeatList): RawSeatList {
  m ??= { version: 0, seats: [], isInForce: false, roster: undefined };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.version = r.integer();
    else if (tag === 18) m.seats.push(r.nested(readSeat, undefined));
    else if (tag === 24) m.isInForce = r.bool();
    else if (tag === 34) m.roster = r.nested(readRoster, m.roster);
    else r.skipField(tag);
  }
  return m;
}
export function checkSeatList(what: string, m: RawSeatList) {
  return {
    version: readInteger(what, 'Version', m.version), seats: m.seats.map((each) => checkSeat(what, each)),
    isInForce: m.isInForce, ...(m.roster ? { roster: checkRoster(what, m.roster) } : undefined),
  };
}

export interface Lineage { originId: number; formerId: number; members: readonly Member[] }
export interface RawLineage { originId: WireInteger; formerId: WireInteger; members: RawMember[] }
export function writeLineage(w: WireWriter, m: Lineage): WireWriter {
  if (m.originId) w.tag(8).integer(m.originId);
  if (m.formerId) w.tag(16).integer(m.formerId);
  for (const each of m.members) writeMember(w.begin(26), each).ldelim();
  return w;
}
export function readLineage(r: WireReader, m?: RawLineage): RawLineage {
  m ??= { originId: 0, formerId: 0, members: [] };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.originId = r.integer();
    else if (tag === 16) m.formerId = r.integer();
    else if (tag === 26) m.members.push(r.nested(readMember, undefined));
    else r.skipField(tag);
  }
  return m;
}
export function checkLineage(what: string, m: RawLineage) {
  return {
    originId: readInteger(what, 'OriginId', m.originId), formerId: readInteger(what, 'FormerId', m.formerId),
    members: m.members.map((each) => checkMember(what, each)),
  };
}

export interface Roster {
  clusterId: number; recoveredAtMs: number; members: readonly Member[]; removed: readonly string[]; isChanged: boolean;
  isReplaced?: boolean | undefined; lineage?: Lineage | undefined; isHeld?: boolean | undefined;
  former?: readonly FormerMember[] | undefined; quarantine?: Quarantine | undefined;
}
export interface RawRoster {
  clusterId: WireInteger; recoveredAtMs: WireInteger; members: RawMember[]; removed: string[]; isChanged: boolean;
  isReplaced: boolean; lineage: RawLineage | undefined; isHeld: boolean; former: RawFormerMember[];
  quarantine: RawQuarantine | undefined;
}
export function writeRoster(w: WireWriter, m: Roster): WireWriter {
  if (m.clusterId) w.tag(8).integer(m.clusterId);
  if (m.recoveredAtMs) w.tag(16).integer(m.recoveredAtMs);
  for (const each of m.members) writeMember(w.begin(26), each).ldelim();
  for (const each of m.removed) w.tag(34).string(each);
  if (m.isChanged) w.tag(40).bool(m.isChanged);
  if (m.isReplaced) w.tag(48).bool(m.isReplaced);
  if (m.lineage) writeLineage(w.begin(162), m.lineage).ldelim();
  if (m.isHeld) w.tag(168).bool(m.isHeld);
  if (m.former) for (const each of m.former) writeFormerMember(w.begin(186), each).ldelim();
  if (m.quarantine) writeQuarantine(w.begin(210), m.quarantine).ldelim();
  return w;
}
export function readRoster(r: WireReader, m?: RawRoster): RawRoster {
  m ??= {
    clusterId: 0, recoveredAtMs: 0, members: [], removed: [], isChanged: false, isReplaced: false, lineage: undefined,
    isHeld: false, former: [], quarantine: undefined,
  };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.clusterId = r.integer();
    else if (tag === 16) m.recoveredAtMs = r.integer();
    else if (tag === 26) m.members.push(r.nested(readMember, undefined));
    else if (tag === 34) m.removed.push(r.text());
    else if (tag === 40) m.isChanged = r.bool();
    else if (tag === 48) m.isReplaced = r.bool();
    else if (tag === 162) m.lineage = r.nested(readLineage, m.lineage);
    else if (tag === 168) m.isHeld = r.bool();
    else if (tag === 186) m.former.push(r.nested(readFormerMember, undefined));
    else if (tag === 210) m.quarantine = r.nested(readQuarantine, m.quarantine);
    else r.skipField(tag);
  }
  return m;
}
export function checkRoster(what: string, m: RawRoster) {
  return {
    clusterId: readInteger(what, 'ClusterId', m.clusterId),
    recoveredAtMs: readInteger(what, 'RecoveredAtMs', m.recoveredAtMs),
    members: m.members.map((each) => checkMember(what, each)),
    removed: m.removed.map((each) => readId(what, 'Removed', each)), isChanged: m.isChanged,
    ...(m.isReplaced ? { isReplaced: m.isReplaced } : undefined),
    ...(m.lineage ? { lineage: checkLineage(what, m.lineage) } : undefined),
    ...(m.isHeld ? { isHeld: m.isHeld } : undefined),
    ...(m.former.length > 0 ? { former: m.former.map((each) => checkFormerMember(what, each)) } : undefined),
    ...(m.quarantine ? { quarantine: checkQuarantine(what, m.quarantine) } : undefined),
  };
}

export interface Quarantine { index: number; majority?: MajorityChecksum | undefined; wasFormat1?: boolean | undefined }
export interface RawQuarantine { index: WireInteger; majority: RawMajorityChecksum | undefined; wasFormat1: boolean }
export function writeQuarantine(w: WireWriter, m: Quarantine): WireWriter {
  if (m.index) w.tag(8).integer(m.index);
  if (m.majority) writeMajorityChecksum(w.begin(18), m.majority).ldelim();
  if (m.wasFormat1) w.tag(24).bool(m.wasFormat1);
  return w;
}
export function readQuarantine(r: WireReader, m?: RawQuarantine): RawQuarantine {
  m ??= { index: 0, majority: undefined, wasFormat1: false };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.index = r.integer();
    else if (tag === 18) m.majority = r.nested(readMajorityChecksum, m.majority);
    else if (tag === 24) m.wasFormat1 = r.bool();
    else r.skipField(tag);
  }
  return m;
}
export function checkQuarantine(what: string, m: RawQuarantine) {
  return {
    index: readInteger(what, 'Index', m.index),
    ...(m.majority ? { majority: checkMajorityChecksum(what, m.majority) } : undefined),
    ...(m.wasFormat1 ? { wasFormat1: m.wasFormat1 } : undefined),
  };
}

export interface MajorityChecksum { since: number; machineVersion: number; outcomes: number; state: number }
export interface RawMajorityChecksum {
  since: WireInteger; machineVersion: WireInteger; outcomes: WireInteger; state: WireInteger;
}
export function writeMajorityChecksum(w: WireWriter, m: MajorityChecksum): WireWriter {
  if (m.since) w.tag(8).integer(m.since);
  if (m.machineVersion) w.tag(16).integer(m.machineVersion);
  if (m.outcomes) w.tag(24).integer(m.outcomes);
  if (m.state) w.tag(32).integer(m.state);
  return w;
}
export function readMajorityChecksum(r: WireReader, m?: RawMajorityChecksum): RawMajorityChecksum {
  m ??= { since: 0, machineVersion: 0, outcomes: 0, state: 0 };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.since = r.integer();
    else if (tag === 16) m.machineVersion = r.integer();
    else if (tag === 24) m.outcomes = r.integer();
    else if (tag === 32) m.state = r.integer();
    else r.skipField(tag);
  }
  return m;
}
export function checkMajorityChecksum(what: string, m: RawMajorityChecksum) {
  return {
    since: readInteger(what, 'Since', m.since), machineVersion: readInteger(what, 'MachineVersion', m.machineVersion),
    outcomes: readInteger(what, 'Outcomes', m.outcomes), state: readInteger(what, 'State', m.state),
  };
}

export interface FormerMember { id: string; storageId: number; isReplaced: boolean }
export interface RawFormerMember { id: string; storageId: WireInteger; isReplaced: boolean }
export function writeFormerMember(w: WireWriter, m: FormerMember): WireWriter {
  if (m.id) w.tag(10).string(m.id);
  if (m.storageId) w.tag(16).integer(m.storageId);
  if (m.isReplaced) w.tag(24).bool(m.isReplaced);
  return w;
}
export function readFormerMember(r: WireReader, m?: RawFormerMember): RawFormerMember {
  m ??= { id: '', storageId: 0, isReplaced: false };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 10) m.id = r.text();
    else if (tag === 16) m.storageId = r.integer();
    else if (tag === 24) m.isReplaced = r.bool();
    else r.skipField(tag);
  }
  return m;
}
export function checkFormerMember(what: string, m: RawFormerMember) {
  return {
    id: readId(what, 'Id', m.id), storageId: readInteger(what, 'StorageId', m.storageId), isReplaced: m.isReplaced,
  };
}

export interface Member { id: string; storageId: number; role: (typeof ROLES)[number]; address?: string | undefined }
export interface RawMember { id: string; storageId: WireInteger; role: number; address: string }
export function writeMember(w: WireWriter, m: Member): WireWriter {
  if (m.id) w.tag(10).string(m.id);
  if (m.storageId) w.tag(16).integer(m.storageId);
  if (m.role !== 'voter') w.tag(24).int32(ROLES.indexOf(m.role));
  if (m.address) w.tag(34).string(m.address);
  return w;
}
export function readMember(r: WireReader, m?: RawMember): RawMember {
  m ??= { id: '', storageId: 0, role: 0, address: '' };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 10) m.id = r.text();
    else if (tag === 16) m.storageId = r.integer();
    else if (tag === 24) m.role = r.int32();
    else if (tag === 34) m.address = r.text();
    else r.skipField(tag);
  }
  return m;
}
export function checkMember(what: string, m: RawMember) {
  return {
    id: readId(what, 'Id', m.id), storageId: readInteger(what, 'StorageId', m.storageId),
    role: readEnum(what, 'Role', m.role, ROLES), address: m.address ? m.address : undefined,
  };
}

export interface Seat { voter?: string | undefined; storageId: number }
export interface RawSeat { voter: string; storageId: WireInteger }
export function writeSeat(w: WireWriter, m: Seat): WireWriter {
  if (m.voter) w.tag(10).string(m.voter);
  if (m.storageId) w.tag(16).integer(m.storageId);
  return w;
}
export function readSeat(r: WireReader, m?: RawSeat): RawSeat {
  m ??= { voter: '', storageId: 0 };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 10) m.voter = r.text();
    else if (tag === 16) m.storageId = r.integer();
    else r.skipField(tag);
  }
  return m;
}
export function checkSeat(what: string, m: RawSeat) {
  return {
    voter: m.voter ? readId(what, 'Voter', m.voter) : undefined, storageId: readInteger(what, 'StorageId', m.storageId),
  };
}

export interface Entry {
  index: number; term: number; payload: Uint8Array; voters?: SeatList | undefined; version: number;
}
export interface RawEntry {
  index: WireInteger; term: WireInteger; payload: Uint8Array | undefined; voters: RawSeatList | undefined;
  version: number;
}
export function writeEntry(w: WireWriter, m: Entry): WireWriter {
  if (m.index) w.tag(8).integer(m.index);
  if (m.term) w.tag(16).integer(m.term);
  if (m.payload?.length) w.tag(26).bytes(m.payload);
  if (m.voters) writeSeatList(w.begin(34), m.voters).ldelim();
  if (m.version) w.tag(40).uint32(m.version);
  return w;
}
export function readEntry(r: WireReader, m?: RawEntry): RawEntry {
  m ??= { index: 0, term: 0, payload: undefined, voters: undefined, version: 0 };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.index = r.integer();
    else if (tag === 16) m.term = r.integer();
    else if (tag === 26) m.payload = r.bytes();
    else if (tag === 34) m.voters = r.nested(readSeatList, m.voters);
    else if (tag === 40) m.version = r.uint32();
    else r.skipField(tag);
  }
  return m;
}
export function checkEntry(what: string, m: RawEntry) {
  return {
    kind: 'entry' as const, index: readPositive(what, 'Index', m.index), term: readInteger(what, 'Term', m.term),
    payload: m.payload ?? new Uint8Array(), voters: m.voters ? checkSeatList(what, m.voters) : undefined,
    version: m.version,
  };
}

export interface Truncate { from: number }
export interface RawTruncate { from: WireInteger }
export function writeTruncate(w: WireWriter, m: Truncate): WireWriter {
  if (m.from) w.tag(8).integer(m.from);
  return w;
}
export function readTruncate(r: WireReader, m?: RawTruncate): RawTruncate {
  m ??= { from: 0 };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.from = r.integer();
    else r.skipField(tag);
  }
  return m;
}
export function checkTruncate(what: string, m: RawTruncate) {
  return { kind: 'truncate' as const, from: readPositive(what, 'From', m.from) };
}

export interface Restart { next: number }
export interface RawRestart { next: WireInteger }
export function writeRestart(w: WireWriter, m: Restart): WireWriter {
  if (m.next) w.tag(8).integer(m.next);
  return w;
}
export function readRestart(r: WireReader, m?: RawRestart): RawRestart {
  m ??= { next: 0 };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.next = r.integer();
    else r.skipField(tag);
  }
  return m;
}
export function checkRestart(what: string, m: RawRestart) {
  return { kind: 'restart' as const, next: readPositive(what, 'Next', m.next) };
}

export interface CommandBatch {
  origin: number; serial: number; appliedIndex: number; timeMs: number; commands: readonly Uint8Array[];
  resetsChecksum?: boolean | undefined; clockStepMs?: number | undefined;
}
export interface RawCommandBatch {
  origin: WireInteger; serial: WireInteger; appliedIndex: WireInteger; timeMs: WireInteger; commands: Uint8Array[];
  resetsChecksum: boolean; clockStepMs: WireInteger;
}
export function writeCommandBatch(w: WireWriter, m: CommandBatch): WireWriter {
  if (m.origin) w.tag(8).integer(m.origin);
  if (m.serial) w.tag(16).integer(m.serial);
  if (m.appliedIndex) w.tag(24).integer(m.appliedIndex);
  if (m.timeMs) w.tag(32).integer(m.timeMs);
  for (const each of m.commands) w.tag(42).bytes(each);
  if (m.resetsChecksum) w.tag(64).bool(m.resetsChecksum);
  if (m.clockStepMs) w.tag(72).integer(m.clockStepMs);
  return w;
}
export function readCommandBatch(r: WireReader, m?: RawCommandBatch): RawCommandBatch {
  m ??= { origin: 0, serial: 0, appliedIndex: 0, timeMs: 0, commands: [], resetsChecksum: false, clockStepMs: 0 };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.origin = r.integer();
    else if (tag === 16) m.serial = r.integer();
    else if (tag === 24) m.appliedIndex = r.integer();
    else if (tag === 32) m.timeMs = r.integer();
    else if (tag === 42) m.commands.push(r.bytes());
    else if (tag === 64) m.resetsChecksum = r.bool();
    else if (tag === 72) m.clockStepMs = r.integer();
    else r.skipField(tag);
  }
  return m;
}
export function checkCommandBatch(what: string, m: RawCommandBatch) {
  return {
    origin: readInteger(what, 'Origin', m.origin), serial: readInteger(what, 'Serial', m.serial),
    appliedIndex: readInteger(what, 'AppliedIndex', m.appliedIndex), timeMs: readInteger(what, 'TimeMs', m.timeMs),
    commands: m.commands, ...(m.resetsChecksum ? { resetsChecksum: m.resetsChecksum } : undefined),
    ...(m.clockStepMs ? { clockStepMs: readInteger(what, 'ClockStepMs', m.clockStepMs) } : undefined),
  };
}

export type ReplicaMessage =
  | ({ kind: 'appendRequest' } & AppendRequest)
  | ({ kind: 'acknowledgement' } & Acknowledgement)
  | ({ kind: 'mismatch' } & Mismatch)
  | ({ kind: 'proposal' } & Proposal)
  | ({ kind: 'refusal' } & Refusal)
  | ({ kind: 'readRequest' } & ReadRequest)
  | ({ kind: 'readAnswer' } & ReadAnswer)
  | ({ kind: 'snapshotPart' } & SnapshotPart)
  | ({ kind: 'snapshotProgress' } & SnapshotProgress)
  | ({ kind: 'seatNotice' } & SeatNotice)
  | ({ kind: 'readRound' } & ReadRound)
  | ({ kind: 'readRoundAnswer' } & ReadRoundAnswer);
export type RawReplicaMessage =
  | { kind: 'appendRequest'; fields: RawAppendRequest }
  | { kind: 'acknowledgement'; fields: RawAcknowledgement }
  | { kind: 'mismatch'; fields: RawMismatch }
  | { kind: 'proposal'; fields: RawProposal }
  | { kind: 'refusal'; fields: RawRefusal }
  | { kind: 'readRequest'; fields: RawReadRequest }
  | { kind: 'readAnswer'; fields: RawReadAnswer }
  | { kind: 'snapshotPart'; fields: RawSnapshotPart }
  | { kind: 'snapshotProgress'; fields: RawSnapshotProgress }
  | { kind: 'seatNotice'; fields: RawSeatNotice }
  | { kind: 'readRound'; fields: RawReadRound }
  | { kind: 'readRoundAnswer'; fields: RawReadRoundAnswer }
  | { kind: undefined };
export function writeReplicaMessage(w: WireWriter, m: ReplicaMessage): WireWriter {
  if (m.kind === 'appendRequest') writeAppendRequest(w.begin(10), m).ldelim();
  else if (m.kind === 'acknowledgement') writeAcknowledgement(w.begin(18), m).ldelim();
  else if (m.kind === 'mismatch') writeMismatch(w.begin(26), m).ldelim();
  else if (m.kind === 'proposal') writeProposal(w.begin(34), m).ldelim();
  else if (m.kind === 'refusal') writeRefusal(w.begin(42), m).ldelim();
  else if (m.kind === 'readRequest') writeReadRequest(w.begin(50), m).ldelim();
  else if (m.kind === 'readAnswer') writeReadAnswer(w.begin(58), m).ldelim();
  else if (m.kind === 'snapshotPart') writeSnapshotPart(w.begin(66), m).ldelim();
  else if (m.kind === 'snapshotProgress') writeSnapshotProgress(w.begin(74), m).ldelim();
  else if (m.kind === 'seatNotice') writeSeatNotice(w.begin(82), m).ldelim();
  else if (m.kind === 'readRound') writeReadRound(w.begin(114), m).ldelim();
  else if (m.kind === 'readRoundAnswer') writeReadRoundAnswer(w.begin(122), m).ldelim();
  return w;
}
export function readReplicaMessage(r: WireReader, m?: RawReplicaMessage): RawReplicaMessage {
  m ??= { kind: undefined };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 10) m = { kind: 'appendRequest', fields: r.nested(readAppendRequest, m.kind === 'appendRequest' ? m.fields : undefined) };
    else if (tag === 18) m = { kind: 'acknowledgement', fields: r.nested(readAcknowledgement, m.kind === 'acknowledgement' ? m.fields : undefined) };
    else if (tag === 26) m = { kind: 'mismatch', fields: r.nested(readMismatch, m.kind === 'mismatch' ? m.fields : undefined) };
    else if (tag === 34) m = { kind: 'proposal', fields: r.nested(readProposal, m.kind === 'proposal' ? m.fields : undefined) };
    else if (tag === 42) m = { kind: 'refusal', fields: r.nested(readRefusal, m.kind === 'refusal' ? m.fields : undefined) };
    else if (tag === 50) m = { kind: 'readRequest', fields: r.nested(readReadRequest, m.kind === 'readRequest' ? m.fields : undefined) };
    else if (tag === 58) m = { kind: 'readAnswer', fields: r.nested(readReadAnswer, m.kind === 'readAnswer' ? m.fields : undefined) };
    else if (tag === 66) m = { kind: 'snapshotPart', fields: r.nested(readSnapshotPart, m.kind === 'snapshotPart' ? m.fields : undefined) };
    else if (tag === 74) m = { kind: 'snapshotProgress', fields: r.nested(readSnapshotProgress, m.kind === 'snapshotProgress' ? m.fields : undefined) };
    else if (tag === 82) m = { kind: 'seatNotice', fields: r.nested(readSeatNotice, m.kind === 'seatNotice' ? m.fields : undefined) };
    else if (tag === 114) m = { kind: 'readRound', fields: r.nested(readReadRound, m.kind === 'readRound' ? m.fields : undefined) };
    else if (tag === 122) m = { kind: 'readRoundAnswer', fields: r.nested(readReadRoundAnswer, m.kind === 'readRoundAnswer' ? m.fields : undefined) };
    else r.skipField(tag);
  }
  return m;
}
export function checkReplicaMessage(what: string, m: RawReplicaMessage) {
  if (m.kind === 'appendRequest') return checkAppendRequest(m.kind, m.fields);
  if (m.kind === 'acknowledgement') return checkAcknowledgement(m.kind, m.fields);
  if (m.kind === 'mismatch') return checkMismatch(m.kind, m.fields);
  if (m.kind === 'proposal') return checkProposal(m.kind, m.fields);
  if (m.kind === 'refusal') return checkRefusal(m.kind, m.fields);
  if (m.kind === 'readRequest') return checkReadRequest(m.kind, m.fields);
  if (m.kind === 'readAnswer') return checkReadAnswer(m.kind, m.fields);
  if (m.kind === 'snapshotPart') return checkSnapshotPart(m.kind, m.fields);
  if (m.kind === 'snapshotProgress') return checkSnapshotProgress(m.kind, m.fields);
  if (m.kind === 'seatNotice') return checkSeatNotice(m.kind, m.fields);
  if (m.kind === 'readRound') return checkReadRound(m.kind, m.fields);
  if (m.kind === 'readRoundAnswer') return checkReadRoundAnswer(m.kind, m.fields);
  return refuse(what, 'Message', undefined, 'a message of a kind that this version knows');
}

export interface Envelope { clusterId: number }
export interface RawEnvelope { clusterId: WireInteger }
export function writeEnvelope(w: WireWriter, m: Envelope): WireWriter {
  if (m.clusterId) w.tag(248).integer(m.clusterId);
  return w;
}
export function readEnvelope(r: WireReader, m?: RawEnvelope): RawEnvelope {
  m ??= { clusterId: 0 };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 248) m.clusterId = r.integer();
    else r.skipField(tag);
  }
  return m;
}
export function checkEnvelope(what: string, m: RawEnvelope) {
  return { clusterId: readInteger(what, 'ClusterId', m.clusterId) };
}

export interface AppendRequest {
  term: number; leader: string; previousTerm: number; previousIndex: number; commitIndex: number;
  entries: readonly AppendedEntry[]; acknowledgedBy?: number | undefined;
}
export interface RawAppendRequest {
  term: WireInteger; leader: string; previousTerm: WireInteger; previousIndex: WireInteger; commitIndex: WireInteger;
  entries: RawAppendedEntry[]; acknowledgedBy: WireInteger;
}
export function writeAppendRequest(w: WireWriter, m: AppendRequest): WireWriter {
  if (m.term) w.tag(8).integer(m.term);
  if (m.leader) w.tag(18).string(m.leader);
  if (m.previousTerm) w.tag(24).integer(m.previousTerm);
  if (m.previousIndex) w.tag(32).integer(m.previousIndex);
  if (m.commitIndex) w.tag(40).integer(m.commitIndex);
  for (const each of m.entries) writeAppendedEntry(w.begin(50), each).ldelim();
  if (m.acknowledgedBy) w.tag(56).integer(m.acknowledgedBy);
  return w;
}
export function readAppendRequest(r: WireReader, m?: RawAppendRequest): RawAppendRequest {
  m ??= { term: 0, leader: '', previousTerm: 0, previousIndex: 0, commitIndex: 0, entries: [], acknowledgedBy: 0 };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.term = r.integer();
    else if (tag === 18) m.leader = r.text();
    else if (tag === 24) m.previousTerm = r.integer();
    else if (tag === 32) m.previousIndex = r.integer();
    else if (tag === 40) m.commitIndex = r.integer();
    else if (tag === 50) m.entries.push(r.nested(readAppendedEntry, undefined));
    else if (tag === 56) m.acknowledgedBy = r.integer();
    else r.skipField(tag);
  }
  return m;
}
export function checkAppendRequest(what: string, m: RawAppendRequest) {
  return {
    kind: 'appendRequest' as const, term: readPositive(what, 'Term', m.term), leader: readId(what, 'Leader', m.leader),
    previousTerm: readInteger(what, 'PreviousTerm', m.previousTerm),
    previousIndex: readInteger(what, 'PreviousIndex', m.previousIndex),
    commitIndex: readInteger(what, 'CommitIndex', m.commitIndex),
    entries: m.entries.map((each) => checkAppendedEntry(what, each)),
    acknowledgedBy: m.acknowledgedBy ? readInteger(what, 'AcknowledgedBy', m.acknowledgedBy) : undefined,
  };
}

export interface AppendedEntry { term: number; payload: Uint8Array; voters?: SeatList | undefined; version: number }
export interface RawAppendedEntry {
  term: WireInteger; payload: Uint8Array | undefined; voters: RawSeatList | undefined; version: number;
}
export function writeAppendedEntry(w: WireWriter, m: AppendedEntry): WireWriter {
  if (m.term) w.tag(8).integer(m.term);
  if (m.payload?.length) w.tag(18).bytes(m.payload);
  if (m.voters) writeSeatList(w.begin(26), m.voters).ldelim();
  if (m.version) w.tag(32).uint32(m.version);
  return w;
}
export function readAppendedEntry(r: WireReader, m?: RawAppendedEntry): RawAppendedEntry {
  m ??= { term: 0, payload: undefined, voters: undefined, version: 0 };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.term = r.integer();
    else if (tag === 18) m.payload = r.bytes();
    else if (tag === 26) m.voters = r.nested(readSeatList, m.voters);
    else if (tag === 32) m.version = r.uint32();
    else r.skipField(tag);
  }
  return m;
}
export function checkAppendedEntry(what: string, m: RawAppendedEntry) {
  return {
    term: readPositive(what, 'Term', m.term), payload: m.payload ?? new Uint8Array(),
    voters: m.voters ? checkSeatList(what, m.voters) : undefined, version: m.version,
  };
}

export interface Acknowledgement {
  term: number; voter: string; matchIndex: number; commitIndex: number; storageId: number; isSeated: boolean;
  format?: number | undefined;
}
export interface RawAcknowledgement {
  term: WireInteger; voter: string; matchIndex: WireInteger; commitIndex: WireInteger; storageId: WireInteger;
  isSeated: boolean; format: number;
}
export function writeAcknowledgement(w: WireWriter, m: Acknowledgement): WireWriter {
  if (m.term) w.tag(8).integer(m.term);
  if (m.voter) w.tag(18).string(m.voter);
  if (m.matchIndex) w.tag(24).integer(m.matchIndex);
  if (m.commitIndex) w.tag(32).integer(m.commitIndex);
  if (m.storageId) w.tag(40).integer(m.storageId);
  if (m.isSeated) w.tag(48).bool(m.isSeated);
  if (m.format) w.tag(56).uint32(m.format);
  return w;
}
export function readAcknowledgement(r: WireReader, m?: RawAcknowledgement): RawAcknowledgement {
  m ??= { term: 0, voter: '', matchIndex: 0, commitIndex: 0, storageId: 0, isSeated: false, format: 0 };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.term = r.integer();
    else if (tag === 18) m.voter = r.text();
    else if (tag === 24) m.matchIndex = r.integer();
    else if (tag === 32) m.commitIndex = r.integer();
    else if (tag === 40) m.storageId = r.integer();
    else if (tag === 48) m.isSeated = r.bool();
    else if (tag === 56) m.format = r.uint32();
    else r.skipField(tag);
  }
  return m;
}
export function checkAcknowledgement(what: string, m: RawAcknowledgement) {
  return {
    kind: 'acknowledgement' as const, term: readPositive(what, 'Term', m.term), voter: readId(what, 'Voter', m.voter),
    matchIndex: readInteger(what, 'MatchIndex', m.matchIndex),
    commitIndex: readInteger(what, 'CommitIndex', m.commitIndex),
    storageId: readInteger(what, 'StorageId', m.storageId), isSeated: m.isSeated,
    format: m.format ? m.format : undefined,
  };
}

export interface Mismatch { term: number; voter: string; previousIndex: number; lastIndex: number; storageId: number }
export interface RawMismatch {
  term: WireInteger; voter: string; previousIndex: WireInteger; lastIndex: WireInteger; storageId: WireInteger;
}
export function writeMismatch(w: WireWriter, m: Mismatch): WireWriter {
  if (m.term) w.tag(8).integer(m.term);
  if (m.voter) w.tag(18).string(m.voter);
  if (m.previousIndex) w.tag(24).integer(m.previousIndex);
  if (m.lastIndex) w.tag(32).integer(m.lastIndex);
  if (m.storageId) w.tag(40).integer(m.storageId);
  return w;
}
export function readMismatch(r: WireReader, m?: RawMismatch): RawMismatch {
  m ??= { term: 0, voter: '', previousIndex: 0, lastIndex: 0, storageId: 0 };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.term = r.integer();
    else if (tag === 18) m.voter = r.text();
    else if (tag === 24) m.previousIndex = r.integer();
    else if (tag === 32) m.lastIndex = r.integer();
    else if (tag === 40) m.storageId = r.integer();
    else r.skipField(tag);
  }
  return m;
}
export function checkMismatch(what: string, m: RawMismatch) {
  return {
    kind: 'mismatch' as const, term: readPositive(what, 'Term', m.term), voter: readId(what, 'Voter', m.voter),
    previousIndex: readInteger(what, 'PreviousIndex', m.previousIndex),
    lastIndex: readInteger(what, 'LastIndex', m.lastIndex), storageId: readInteger(what, 'StorageId', m.storageId),
  };
}

export interface SeatNotice {
  voter: string; storageId: number; voters?: SeatList | undefined; format?: number | undefined;
  address?: string | undefined; hello?: Hello | undefined; answer?: HelloAnswer | undefined;
  hasLeader?: boolean | undefined;
}
export interface RawSeatNotice {
  voter: string; storageId: WireInteger; voters: RawSeatList | undefined; format: number; address: string;
  hello: RawHello | undefined; answer: RawHelloAnswer | undefined; hasLeader: boolean;
}
export function writeSeatNotice(w: WireWriter, m: SeatNotice): WireWriter {
  if (m.voter) w.tag(10).string(m.voter);
  if (m.storageId) w.tag(16).integer(m.storageId);
  if (m.voters) writeSeatList(w.begin(26), m.voters).ldelim();
  if (m.format) w.tag(32).uint32(m.format);
  if (m.address) w.tag(42).string(m.address);
  if (m.hello) writeHello(w.begin(50), m.hello).ldelim();
  if (m.answer) writeHelloAnswer(w.begin(58), m.answer).ldelim();
  if (m.hasLeader) w.tag(64).bool(m.hasLeader);
  return w;
}
export function readSeatNotice(r: WireReader, m?: RawSeatNotice): RawSeatNotice {
  m ??= {
    voter: '', storageId: 0, voters: undefined, format: 0, address: '', hello: undefined, answer: undefined,
    hasLeader: false,
  };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 10) m.voter = r.text();
    else if (tag === 16) m.storageId = r.integer();
    else if (tag === 26) m.voters = r.nested(readSeatList, m.voters);
    else if (tag === 32) m.format = r.uint32();
    else if (tag === 42) m.address = r.text();
    else if (tag === 50) m.hello = r.nested(readHello, m.hello);
    else if (tag === 58) m.answer = r.nested(readHelloAnswer, m.answer);
    else if (tag === 64) m.hasLeader = r.bool();
    else r.skipField(tag);
  }
  return m;
}
export function checkSeatNotice(what: string, m: RawSeatNotice) {
  return {
    kind: 'seatNotice' as const, voter: readId(what, 'Voter', m.voter),
    storageId: readInteger(what, 'StorageId', m.storageId),
    voters: m.voters ? checkSeatList(what, m.voters) : undefined, ...(m.format ? { format: m.format } : undefined),
    ...(m.address ? { address: m.address } : undefined),
    ...(m.hello ? { hello: checkHello(what, m.hello) } : undefined),
    ...(m.answer ? { answer: checkHelloAnswer(what, m.answer) } : undefined),
    ...(m.hasLeader ? { hasLeader: m.hasLeader } : undefined),
  };
}

export interface Hello {
  incarnation: number; toldVersion: number; role: (typeof ROLES)[number]; join: boolean; rejoin: boolean;
  wasMember: boolean;
}
export interface RawHello {
  incarnation: WireInteger; toldVersion: WireInteger; role: number; join: boolean; rejoin: boolean; wasMember: boolean;
}
export function writeHello(w: WireWriter, m: Hello): WireWriter {
  if (m.incarnation) w.tag(8).integer(m.incarnation);
  if (m.toldVersion) w.tag(16).integer(m.toldVersion);
  if (m.role !== 'voter') w.tag(24).int32(ROLES.indexOf(m.role));
  if (m.join) w.tag(32).bool(m.join);
  if (m.rejoin) w.tag(40).bool(m.rejoin);
  if (m.wasMember) w.tag(48).bool(m.wasMember);
  return w;
}
export function readHello(r: WireReader, m?: RawHello): RawHello {
  m ??= { incarnation: 0, toldVersion: 0, role: 0, join: false, rejoin: false, wasMember: false };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.incarnation = r.integer();
    else if (tag === 16) m.toldVersion = r.integer();
    else if (tag === 24) m.role = r.int32();
    else if (tag === 32) m.join = r.bool();
    else if (tag === 40) m.rejoin = r.bool();
    else if (tag === 48) m.wasMember = r.bool();
    else r.skipField(tag);
  }
  return m;
}
export function checkHello(what: string, m: RawHello) {
  return {
    incarnation: readInteger(what, 'Incarnation', m.incarnation),
    toldVersion: readInteger(what, 'ToldVersion', m.toldVersion), role: readEnum(what, 'Role', m.role, ROLES),
    join: m.join, rejoin: m.rejoin, wasMember: m.wasMember,
  };
}

export interface HelloAnswer {
  incarnation: number; verdict: (typeof VERDICTS)[number]; addresses: readonly PeerAddress[];
  configuredAddresses?: readonly PeerAddress[] | undefined;
}
export interface RawHelloAnswer {
  incarnation: WireInteger; verdict: number; addresses: RawPeerAddress[]; configuredAddresses: RawPeerAddress[];
}
export function writeHelloAnswer(w: WireWriter, m: HelloAnswer): WireWriter {
  if (m.incarnation) w.tag(8).integer(m.incarnation);
  if (m.verdict !== 'unknown') w.tag(16).int32(VERDICTS.indexOf(m.verdict));
  for (const each of m.addresses) writePeerAddress(w.begin(26), each).ldelim();
  if (m.configuredAddresses) for (const each of m.configuredAddresses) writePeerAddress(w.begin(186), each).ldelim();
  return w;
}
export function readHelloAnswer(r: WireReader, m?: RawHelloAnswer): RawHelloAnswer {
  m ??= { incarnation: 0, verdict: 0, addresses: [], configuredAddresses: [] };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.incarnation = r.integer();
    else if (tag === 16) m.verdict = r.int32();
    else if (tag === 26) m.addresses.push(r.nested(readPeerAddress, undefined));
    else if (tag === 186) m.configuredAddresses.push(r.nested(readPeerAddress, undefined));
    else r.skipField(tag);
  }
  return m;
}
export function checkHelloAnswer(what: string, m: RawHelloAnswer) {
  return {
    incarnation: readInteger(what, 'Incarnation', m.incarnation),
    verdict: readEnum(what, 'Verdict', m.verdict, VERDICTS),
    addresses: m.addresses.map((each) => checkPeerAddress(what, each)),
    ...(m.configuredAddresses.length > 0 ? { configuredAddresses: m.configuredAddresses.map((each) => checkPeerAddress(what, each)) } : undefined),
  };
}

export interface PeerAddress { id: string; address: string }
export interface RawPeerAddress { id: string; address: string }
export function writePeerAddress(w: WireWriter, m: PeerAddress): WireWriter {
  if (m.id) w.tag(10).string(m.id);
  if (m.address) w.tag(18).string(m.address);
  return w;
}
export function readPeerAddress(r: WireReader, m?: RawPeerAddress): RawPeerAddress {
  m ??= { id: '', address: '' };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 10) m.id = r.text();
    else if (tag === 18) m.address = r.text();
    else r.skipField(tag);
  }
  return m;
}
export function checkPeerAddress(what: string, m: RawPeerAddress) {
  return { id: readId(what, 'Id', m.id), address: m.address };
}

export interface ChangeRequest {
  from: string; origin: number; serial: number; version: number; action: (typeof ACTIONS)[number];
  ids: readonly string[]; role: (typeof ROLES)[number]; address?: string | undefined;
}
export interface RawChangeRequest {
  from: string; origin: WireInteger; serial: WireInteger; version: WireInteger; action: number; ids: string[];
  role: number; address: string;
}
export function writeChangeRequest(w: WireWriter, m: ChangeRequest): WireWriter {
  if (m.from) w.tag(10).string(m.from);
  if (m.origin) w.tag(16).integer(m.origin);
  if (m.serial) w.tag(24).integer(m.serial);
  if (m.version) w.tag(32).integer(m.version);
  if (m.action !== 'list') w.tag(40).int32(ACTIONS.indexOf(m.action));
  for (const each of m.ids) w.tag(50).string(each);
  if (m.role !== 'voter') w.tag(56).int32(ROLES.indexOf(m.role));
  if (m.address) w.tag(66).string(m.address);
  return w;
}
export function readChangeRequest(r: WireReader, m?: RawChangeRequest): RawChangeRequest {
  m ??= { from: '', origin: 0, serial: 0, version: 0, action: 0, ids: [], role: 0, address: '' };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 10) m.from = r.text();
    else if (tag === 16) m.origin = r.integer();
    else if (tag === 24) m.serial = r.integer();
    else if (tag === 32) m.version = r.integer();
    else if (tag === 40) m.action = r.int32();
    else if (tag === 50) m.ids.push(r.text());
    else if (tag === 56) m.role = r.int32();
    else if (tag === 66) m.address = r.text();
    else r.skipField(tag);
  }
  return m;
}
export function checkChangeRequest(what: string, m: RawChangeRequest) {
  return {
    from: readId(what, 'From', m.from), origin: readInteger(what, 'Origin', m.origin),
    serial: readInteger(what, 'Serial', m.serial), version: readInteger(what, 'Version', m.version),
    action: readEnum(what, 'Action', m.action, ACTIONS), ids: m.ids.map((each) => readId(what, 'Ids', each)),
    role: readEnum(what, 'Role', m.role, ROLES), address: m.address ? m.address : undefined,
  };
}

export interface ChangeAnswer {
  origin: number; serial: number; outcome: (typeof OUTCOMES)[number]; version: number; ids: readonly string[];
  members: readonly MemberReport[];
}
export interface RawChangeAnswer {
  origin: WireInteger; serial: WireInteger; outcome: number; version: WireInteger; ids: string[];
  members: RawMemberReport[];
}
export function writeChangeAnswer(w: WireWriter, m: ChangeAnswer): WireWriter {
  if (m.origin) w.tag(8).integer(m.origin);
  if (m.serial) w.tag(16).integer(m.serial);
  if (m.outcome !== 'waiting') w.tag(24).int32(OUTCOMES.indexOf(m.outcome));
  if (m.version) w.tag(32).integer(m.version);
  for (const each of m.ids) w.tag(42).string(each);
  for (const each of m.members) writeMemberReport(w.begin(50), each).ldelim();
  return w;
}
export function readChangeAnswer(r: WireReader, m?: RawChangeAnswer): RawChangeAnswer {
  m ??= { origin: 0, serial: 0, outcome: 0, version: 0, ids: [], members: [] };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.origin = r.integer();
    else if (tag === 16) m.serial = r.integer();
    else if (tag === 24) m.outcome = r.int32();
    else if (tag === 32) m.version = r.integer();
    else if (tag === 42) m.ids.push(r.text());
    else if (tag === 50) m.members.push(r.nested(readMemberReport, undefined));
    else r.skipField(tag);
  }
  return m;
}
export function checkChangeAnswer(what: string, m: RawChangeAnswer) {
  return {
    origin: readInteger(what, 'Origin', m.origin), serial: readInteger(what, 'Serial', m.serial),
    outcome: readEnum(what, 'Outcome', m.outcome, OUTCOMES), version: readInteger(what, 'Version', m.version),
    ids: m.ids.map((each) => readId(what, 'Ids', each)),
    members: m.members.map((each) => checkMemberReport(what, each)),
  };
}

export interface MemberReport {
  id: string; role: (typeof ROLES)[number]; address?: string | undefined; isLeader: boolean; isActive: boolean;
  lastHeardMs?: Measure | undefined; entriesBehind?: Measure | undefined; snapshot?: TransferProgress | undefined;
}
export interface RawMemberReport {
  id: string; role: number; address: string; isLeader: boolean; isActive: boolean; lastHeardMs: RawMeasure | undefined;
  entriesBehind: RawMeasure | undefined; snapshot: RawTransferProgress | undefined;
}
export function writeMemberReport(w: WireWriter, m: MemberReport): WireWriter {
  if (m.id) w.tag(10).string(m.id);
  if (m.role !== 'voter') w.tag(16).int32(ROLES.indexOf(m.role));
  if (m.address) w.tag(26).string(m.address);
  if (m.isLeader) w.tag(32).bool(m.isLeader);
  if (m.isActive) w.tag(40).bool(m.isActive);
  if (m.lastHeardMs) writeMeasure(w.begin(50), m.lastHeardMs).ldelim();
  if (m.entriesBehind) writeMeasure(w.begin(58), m.entriesBehind).ldelim();
  if (m.snapshot) writeTransferProgress(w.begin(66), m.snapshot).ldelim();
  return w;
}
export function readMemberReport(r: WireReader, m?: RawMemberReport): RawMemberReport {
  m ??= {
    id: '', role: 0, address: '', isLeader: false, isActive: false, lastHeardMs: undefined, entriesBehind: undefined,
    snapshot: undefined,
  };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 10) m.id = r.text();
    else if (tag === 16) m.role = r.int32();
    else if (tag === 26) m.address = r.text();
    else if (tag === 32) m.isLeader = r.bool();
    else if (tag === 40) m.isActive = r.bool();
    else if (tag === 50) m.lastHeardMs = r.nested(readMeasure, m.lastHeardMs);
    else if (tag === 58) m.entriesBehind = r.nested(readMeasure, m.entriesBehind);
    else if (tag === 66) m.snapshot = r.nested(readTransferProgress, m.snapshot);
    else r.skipField(tag);
  }
  return m;
}
export function checkMemberReport(what: string, m: RawMemberReport) {
  return {
    id: readId(what, 'Id', m.id), role: readEnum(what, 'Role', m.role, ROLES),
    address: m.address ? m.address : undefined, isLeader: m.isLeader, isActive: m.isActive,
    lastHeardMs: m.lastHeardMs ? checkMeasure(what, m.lastHeardMs) : undefined,
    entriesBehind: m.entriesBehind ? checkMeasure(what, m.entriesBehind) : undefined,
    ...(m.snapshot ? { snapshot: checkTransferProgress(what, m.snapshot) } : undefined),
  };
}

export interface TransferProgress { bytes: number; totalBytes: number }
export interface RawTransferProgress { bytes: WireInteger; totalBytes: WireInteger }
export function writeTransferProgress(w: WireWriter, m: TransferProgress): WireWriter {
  if (m.bytes) w.tag(8).integer(m.bytes);
  if (m.totalBytes) w.tag(16).integer(m.totalBytes);
  return w;
}
export function readTransferProgress(r: WireReader, m?: RawTransferProgress): RawTransferProgress {
  m ??= { bytes: 0, totalBytes: 0 };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.bytes = r.integer();
    else if (tag === 16) m.totalBytes = r.integer();
    else r.skipField(tag);
  }
  return m;
}
export function checkTransferProgress(what: string, m: RawTransferProgress) {
  return { bytes: readInteger(what, 'Bytes', m.bytes), totalBytes: readInteger(what, 'TotalBytes', m.totalBytes) };
}

export interface Measure { value: number }
export interface RawMeasure { value: WireInteger }
export function writeMeasure(w: WireWriter, m: Measure): WireWriter {
  if (m.value) w.tag(8).integer(m.value);
  return w;
}
export function readMeasure(r: WireReader, m?: RawMeasure): RawMeasure {
  m ??= { value: 0 };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.value = r.integer();
    else r.skipField(tag);
  }
  return m;
}
export function checkMeasure(what: string, m: RawMeasure) {
  return { value: readInteger(what, 'Value', m.value) };
}

export interface Proposal { from: string; batch: CommandBatch }
export interface RawProposal { from: string; batch: RawCommandBatch | undefined }
export function writeProposal(w: WireWriter, m: Proposal): WireWriter {
  if (m.from) w.tag(10).string(m.from);
  if (m.batch) writeCommandBatch(w.begin(26), m.batch).ldelim();
  return w;
}
export function readProposal(r: WireReader, m?: RawProposal): RawProposal {
  m ??= { from: '', batch: undefined };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 10) m.from = r.text();
    else if (tag === 26) m.batch = r.nested(readCommandBatch, m.batch);
    else r.skipField(tag);
  }
  return m;
}
export function checkProposal(what: string, m: RawProposal) {
  return {
    kind: 'proposal' as const, from: readId(what, 'From', m.from),
    batch: checkCommandBatch(what, m.batch ?? refuse(what, 'Batch', undefined, 'a CommandBatch')),
  };
}

export interface Refusal { origin: number; serial: number; longestCommand?: number | undefined }
export interface RawRefusal { origin: WireInteger; serial: WireInteger; longestCommand: WireInteger }
export function writeRefusal(w: WireWriter, m: Refusal): WireWriter {
  if (m.origin) w.tag(8).integer(m.origin);
  if (m.serial) w.tag(16).integer(m.serial);
  if (m.longestCommand) w.tag(24).integer(m.longestCommand);
  return w;
}
export function readRefusal(r: WireReader, m?: RawRefusal): RawRefusal {
  m ??= { origin: 0, serial: 0, longestCommand: 0 };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.origin = r.integer();
    else if (tag === 16) m.serial = r.integer();
    else if (tag === 24) m.longestCommand = r.integer();
    else r.skipField(tag);
  }
  return m;
}
export function checkRefusal(what: string, m: RawRefusal) {
  return {
    kind: 'refusal' as const, origin: readInteger(what, 'Origin', m.origin),
    serial: readInteger(what, 'Serial', m.serial),
    longestCommand: m.longestCommand ? readInteger(what, 'LongestCommand', m.longestCommand) : undefined,
  };
}

export interface ReadRequest { from: string; origin: number; serial: number; byQuorum: boolean }
export interface RawReadRequest { from: string; origin: WireInteger; serial: WireInteger; byQuorum: boolean }
export function writeReadRequest(w: WireWriter, m: ReadRequest): WireWriter {
  if (m.from) w.tag(10).string(m.from);
  if (m.origin) w.tag(16).integer(m.origin);
  if (m.serial) w.tag(24).integer(m.serial);
  if (m.byQuorum) w.tag(32).bool(m.byQuorum);
  return w;
}
export function readReadRequest(r: WireReader, m?: RawReadRequest): RawReadRequest {
  m ??= { from: '', origin: 0, serial: 0, byQuorum: false };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 10) m.from = r.text();
    else if (tag === 16) m.origin = r.integer();
    else if (tag === 24) m.serial = r.integer();
    else if (tag === 32) m.byQuorum = r.bool();
    else r.skipField(tag);
  }
  return m;
}
export function checkReadRequest(what: string, m: RawReadRequest) {
  return {
    kind: 'readRequest' as const, from: readId(what, 'From', m.from), origin: readInteger(what, 'Origin', m.origin),
    serial: readInteger(what, 'Serial', m.serial), byQuorum: m.byQuorum,
  };
}

export interface ReadRound { term: number; leader: string; round: number; format?: number | undefined }
export interface RawReadRound { term: WireInteger; leader: string; round: WireInteger; format: number }
export function writeReadRound(w: WireWriter, m: ReadRound): WireWriter {
  if (m.term) w.tag(8).integer(m.term);
  if (m.leader) w.tag(18).string(m.leader);
  if (m.round) w.tag(24).integer(m.round);
  if (m.format) w.tag(32).uint32(m.format);
  return w;
}
export function readReadRound(r: WireReader, m?: RawReadRound): RawReadRound {
  m ??= { term: 0, leader: '', round: 0, format: 0 };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.term = r.integer();
    else if (tag === 18) m.leader = r.text();
    else if (tag === 24) m.round = r.integer();
    else if (tag === 32) m.format = r.uint32();
    else r.skipField(tag);
  }
  return m;
}
export function checkReadRound(what: string, m: RawReadRound) {
  return {
    kind: 'readRound' as const, term: readPositive(what, 'Term', m.term), leader: readId(what, 'Leader', m.leader),
    round: readInteger(what, 'Round', m.round), ...(m.format ? { format: m.format } : undefined),
  };
}

export interface ReadRoundAnswer { term: number; voter: string; round: number; storageId: number }
export interface RawReadRoundAnswer { term: WireInteger; voter: string; round: WireInteger; storageId: WireInteger }
export function writeReadRoundAnswer(w: WireWriter, m: ReadRoundAnswer): WireWriter {
  if (m.term) w.tag(8).integer(m.term);
  if (m.voter) w.tag(18).string(m.voter);
  if (m.round) w.tag(24).integer(m.round);
  if (m.storageId) w.tag(32).integer(m.storageId);
  return w;
}
export function readReadRoundAnswer(r: WireReader, m?: RawReadRoundAnswer): RawReadRoundAnswer {
  m ??= { term: 0, voter: '', round: 0, storageId: 0 };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.term = r.integer();
    else if (tag === 18) m.voter = r.text();
    else if (tag === 24) m.round = r.integer();
    else if (tag === 32) m.storageId = r.integer();
    else r.skipField(tag);
  }
  return m;
}
export function checkReadRoundAnswer(what: string, m: RawReadRoundAnswer) {
  return {
    kind: 'readRoundAnswer' as const, term: readPositive(what, 'Term', m.term), voter: readId(what, 'Voter', m.voter),
    round: readInteger(what, 'Round', m.round), storageId: readInteger(what, 'StorageId', m.storageId),
  };
}

export interface ReadAnswer {
  origin: number; serial: number; index: number; comparison?: Comparison | undefined;
  changeRequest?: ChangeRequest | undefined; changeAnswer?: ChangeAnswer | undefined; space?: SpaceNotice | undefined;
}
export interface RawReadAnswer {
  origin: WireInteger; serial: WireInteger; index: WireInteger; comparison: RawComparison | undefined;
  changeRequest: RawChangeRequest | undefined; changeAnswer: RawChangeAnswer | undefined;
  space: RawSpaceNotice | undefined;
}
export function writeReadAnswer(w: WireWriter, m: ReadAnswer): WireWriter {
  if (m.origin) w.tag(8).integer(m.origin);
  if (m.serial) w.tag(16).integer(m.serial);
  if (m.index) w.tag(24).integer(m.index);
  if (m.comparison) writeComparison(w.begin(34), m.comparison).ldelim();
  if (m.changeRequest) writeChangeRequest(w.begin(42), m.changeRequest).ldelim();
  if (m.changeAnswer) writeChangeAnswer(w.begin(50), m.changeAnswer).ldelim();
  if (m.space) writeSpaceNotice(w.begin(234), m.space).ldelim();
  return w;
}
export function readReadAnswer(r: WireReader, m?: RawReadAnswer): RawReadAnswer {
  m ??= {
    origin: 0, serial: 0, index: 0, comparison: undefined, changeRequest: undefined, changeAnswer: undefined,
    space: undefined,
  };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.origin = r.integer();
    else if (tag === 16) m.serial = r.integer();
    else if (tag === 24) m.index = r.integer();
    else if (tag === 34) m.comparison = r.nested(readComparison, m.comparison);
    else if (tag === 42) m.changeRequest = r.nested(readChangeRequest, m.changeRequest);
    else if (tag === 50) m.changeAnswer = r.nested(readChangeAnswer, m.changeAnswer);
    else if (tag === 234) m.space = r.nested(readSpaceNotice, m.space);
    else r.skipField(tag);
  }
  return m;
}
export function checkReadAnswer(what: string, m: RawReadAnswer) {
  return {
    kind: 'readAnswer' as const, origin: readInteger(what, 'Origin', m.origin),
    serial: readInteger(what, 'Serial', m.serial), index: readInteger(what, 'Index', m.index),
    ...(m.comparison ? { comparison: checkComparison(what, m.comparison) } : undefined),
    ...(m.changeRequest ? { changeRequest: checkChangeRequest(what, m.changeRequest) } : undefined),
    ...(m.changeAnswer ? { changeAnswer: checkChangeAnswer(what, m.changeAnswer) } : undefined),
    ...(m.space ? { space: checkSpaceNotice(what, m.space) } : undefined),
  };
}

export interface SpaceNotice { from: string; own: number; quorum: number }
export interface RawSpaceNotice { from: string; own: number; quorum: number }
export function writeSpaceNotice(w: WireWriter, m: SpaceNotice): WireWriter {
  if (m.from) w.tag(10).string(m.from);
  if (m.own) w.tag(16).uint32(m.own);
  if (m.quorum) w.tag(24).uint32(m.quorum);
  return w;
}
export function readSpaceNotice(r: WireReader, m?: RawSpaceNotice): RawSpaceNotice {
  m ??= { from: '', own: 0, quorum: 0 };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 10) m.from = r.text();
    else if (tag === 16) m.own = r.uint32();
    else if (tag === 24) m.quorum = r.uint32();
    else r.skipField(tag);
  }
  return m;
}
export function checkSpaceNotice(what: string, m: RawSpaceNotice) {
  return { from: readId(what, 'From', m.from), own: m.own, quorum: m.quorum };
}

export interface Comparison {
  from: string; round: number; isAnswer: boolean; machineVersion: number; since: number; checksums: readonly Checksum[];
  engine?: string | undefined;
}
export interface RawComparison {
  from: string; round: WireInteger; isAnswer: boolean; machineVersion: WireInteger; since: WireInteger;
  checksums: RawChecksum[]; engine: string;
}
export function writeComparison(w: WireWriter, m: Comparison): WireWriter {
  if (m.from) w.tag(10).string(m.from);
  if (m.round) w.tag(16).integer(m.round);
  if (m.isAnswer) w.tag(24).bool(m.isAnswer);
  if (m.machineVersion) w.tag(32).integer(m.machineVersion);
  if (m.since) w.tag(40).integer(m.since);
  for (const each of m.checksums) writeChecksum(w.begin(50), each).ldelim();
  if (m.engine) w.tag(58).string(m.engine);
  return w;
}
export function readComparison(r: WireReader, m?: RawComparison): RawComparison {
  m ??= { from: '', round: 0, isAnswer: false, machineVersion: 0, since: 0, checksums: [], engine: '' };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 10) m.from = r.text();
    else if (tag === 16) m.round = r.integer();
    else if (tag === 24) m.isAnswer = r.bool();
    else if (tag === 32) m.machineVersion = r.integer();
    else if (tag === 40) m.since = r.integer();
    else if (tag === 50) m.checksums.push(r.nested(readChecksum, undefined));
    else if (tag === 58) m.engine = r.text();
    else r.skipField(tag);
  }
  return m;
}
export function checkComparison(what: string, m: RawComparison) {
  return {
    from: readId(what, 'From', m.from), round: readInteger(what, 'Round', m.round), isAnswer: m.isAnswer,
    machineVersion: readPositive(what, 'MachineVersion', m.machineVersion), since: readInteger(what, 'Since', m.since),
    checksums: m.checksums.map((each) => checkChecksum(what, each)), ...(m.engine ? { engine: m.engine } : undefined),
  };
}

export interface Checksum { index: number; outcomes: number; state: number }
export interface RawChecksum { index: WireInteger; outcomes: WireInteger; state: WireInteger }
export function writeChecksum(w: WireWriter, m: Checksum): WireWriter {
  if (m.index) w.tag(8).integer(m.index);
  if (m.outcomes) w.tag(16).integer(m.outcomes);
  if (m.state) w.tag(24).integer(m.state);
  return w;
}
export function readChecksum(r: WireReader, m?: RawChecksum): RawChecksum {
  m ??= { index: 0, outcomes: 0, state: 0 };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.index = r.integer();
    else if (tag === 16) m.outcomes = r.integer();
    else if (tag === 24) m.state = r.integer();
    else r.skipField(tag);
  }
  return m;
}
export function checkChecksum(what: string, m: RawChecksum) {
  return {
    index: readInteger(what, 'Index', m.index), outcomes: readInteger(what, 'Outcomes', m.outcomes),
    state: readInteger(what, 'State', m.state),
  };
}

export interface SnapshotPart {
  term: number; leader: string; lastTerm: number; lastIndex: number; length: number; offset: number; data: Uint8Array;
  checksum?: number | undefined; serial?: number | undefined;
}
export interface RawSnapshotPart {
  term: WireInteger; leader: string; lastTerm: WireInteger; lastIndex: WireInteger; length: WireInteger;
  offset: WireInteger; data: Uint8Array | undefined; checksum: number; serial: WireInteger;
}
export function writeSnapshotPart(w: WireWriter, m: SnapshotPart): WireWriter {
  if (m.term) w.tag(8).integer(m.term);
  if (m.leader) w.tag(18).string(m.leader);
  if (m.lastTerm) w.tag(24).integer(m.lastTerm);
  if (m.lastIndex) w.tag(32).integer(m.lastIndex);
  if (m.length) w.tag(40).integer(m.length);
  if (m.offset) w.tag(48).integer(m.offset);
  if (m.data?.length) w.tag(58).bytes(m.data);
  if (m.checksum) w.tag(64).uint32(m.checksum);
  if (m.serial) w.tag(72).integer(m.serial);
  return w;
}
export function readSnapshotPart(r: WireReader, m?: RawSnapshotPart): RawSnapshotPart {
  m ??= {
    term: 0, leader: '', lastTerm: 0, lastIndex: 0, length: 0, offset: 0, data: undefined, checksum: 0, serial: 0,
  };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.term = r.integer();
    else if (tag === 18) m.leader = r.text();
    else if (tag === 24) m.lastTerm = r.integer();
    else if (tag === 32) m.lastIndex = r.integer();
    else if (tag === 40) m.length = r.integer();
    else if (tag === 48) m.offset = r.integer();
    else if (tag === 58) m.data = r.bytes();
    else if (tag === 64) m.checksum = r.uint32();
    else if (tag === 72) m.serial = r.integer();
    else r.skipField(tag);
  }
  return m;
}
export function checkSnapshotPart(what: string, m: RawSnapshotPart) {
  return {
    kind: 'snapshotPart' as const, term: readPositive(what, 'Term', m.term), leader: readId(what, 'Leader', m.leader),
    lastTerm: readPositive(what, 'LastTerm', m.lastTerm), lastIndex: readInteger(what, 'LastIndex', m.lastIndex),
    length: readInteger(what, 'Length', m.length), offset: readInteger(what, 'Offset', m.offset),
    data: m.data ?? new Uint8Array(), ...(m.checksum ? { checksum: m.checksum } : undefined),
    ...(m.serial ? { serial: readInteger(what, 'Serial', m.serial) } : undefined),
  };
}

export interface SnapshotProgress {
  term: number; voter: string; lastIndex: number; offset: number; serial?: number | undefined;
}
export interface RawSnapshotProgress {
  term: WireInteger; voter: string; lastIndex: WireInteger; offset: WireInteger; serial: WireInteger;
}
export function writeSnapshotProgress(w: WireWriter, m: SnapshotProgress): WireWriter {
  if (m.term) w.tag(8).integer(m.term);
  if (m.voter) w.tag(18).string(m.voter);
  if (m.lastIndex) w.tag(24).integer(m.lastIndex);
  if (m.offset) w.tag(32).integer(m.offset);
  if (m.serial) w.tag(40).integer(m.serial);
  return w;
}
export function readSnapshotProgress(r: WireReader, m?: RawSnapshotProgress): RawSnapshotProgress {
  m ??= { term: 0, voter: '', lastIndex: 0, offset: 0, serial: 0 };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.term = r.integer();
    else if (tag === 18) m.voter = r.text();
    else if (tag === 24) m.lastIndex = r.integer();
    else if (tag === 32) m.offset = r.integer();
    else if (tag === 40) m.serial = r.integer();
    else r.skipField(tag);
  }
  return m;
}
export function checkSnapshotProgress(what: string, m: RawSnapshotProgress) {
  return {
    kind: 'snapshotProgress' as const, term: readPositive(what, 'Term', m.term), voter: readId(what, 'Voter', m.voter),
    lastIndex: readInteger(what, 'LastIndex', m.lastIndex), offset: readInteger(what, 'Offset', m.offset),
    ...(m.serial ? { serial: readInteger(what, 'Serial', m.serial) } : undefined),
  };
}

export interface SnapshotFile {
  version: number; cluster: string; lastTerm: number; lastIndex: number; state: Uint8Array;
}
export interface RawSnapshotFile {
  version: number; cluster: string; lastTerm: WireInteger; lastIndex: WireInteger; state: Uint8Array | undefined;
}
export function writeSnapshotFile(w: WireWriter, m: SnapshotFile): WireWriter {
  if (m.version) w.tag(8).uint32(m.version);
  if (m.cluster) w.tag(18).string(m.cluster);
  if (m.lastTerm) w.tag(24).integer(m.lastTerm);
  if (m.lastIndex) w.tag(32).integer(m.lastIndex);
  if (m.state?.length) w.tag(42).bytes(m.state);
  return w;
}
export function readSnapshotFile(r: WireReader, m?: RawSnapshotFile): RawSnapshotFile {
  m ??= { version: 0, cluster: '', lastTerm: 0, lastIndex: 0, state: undefined };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.version = r.uint32();
    else if (tag === 18) m.cluster = r.text();
    else if (tag === 24) m.lastTerm = r.integer();
    else if (tag === 32) m.lastIndex = r.integer();
    else if (tag === 42) m.state = r.bytes();
    else r.skipField(tag);
  }
  return m;
}
export function checkSnapshotFile(what: string, m: RawSnapshotFile) {
  return {
    version: m.version, cluster: m.cluster, lastTerm: readPositive(what, 'LastTerm', m.lastTerm),
    lastIndex: readInteger(what, 'LastIndex', m.lastIndex), state: m.state ?? new Uint8Array(),
  };
}

export interface StateHeader {
  timeMs: number; recentProposals: readonly RecentProposal[]; voters?: SeatList | undefined; commandIndex: number;
  outcomes?: OutcomeChecksum | undefined;
}
export interface RawStateHeader {
  timeMs: WireInteger; recentProposals: RawRecentProposal[]; voters: RawSeatList | undefined; commandIndex: WireInteger;
  outcomes: RawOutcomeChecksum | undefined;
}
export function writeStateHeader(w: WireWriter, m: StateHeader): WireWriter {
  if (m.timeMs) w.tag(8).integer(m.timeMs);
  for (const each of m.recentProposals) writeRecentProposal(w.begin(18), each).ldelim();
  if (m.voters) writeSeatList(w.begin(26), m.voters).ldelim();
  if (m.commandIndex) w.tag(32).integer(m.commandIndex);
  if (m.outcomes) writeOutcomeChecksum(w.begin(66), m.outcomes).ldelim();
  return w;
}
export function readStateHeader(r: WireReader, m?: RawStateHeader): RawStateHeader {
  m ??= { timeMs: 0, recentProposals: [], voters: undefined, commandIndex: 0, outcomes: undefined };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.timeMs = r.integer();
    else if (tag === 18) m.recentProposals.push(r.nested(readRecentProposal, undefined));
    else if (tag === 26) m.voters = r.nested(readSeatList, m.voters);
    else if (tag === 32) m.commandIndex = r.integer();
    else if (tag === 66) m.outcomes = r.nested(readOutcomeChecksum, m.outcomes);
    else r.skipField(tag);
  }
  return m;
}
export function checkStateHeader(what: string, m: RawStateHeader) {
  return {
    timeMs: readInteger(what, 'TimeMs', m.timeMs),
    recentProposals: m.recentProposals.map((each) => checkRecentProposal(what, each)),
    voters: m.voters ? checkSeatList(what, m.voters) : undefined,
    commandIndex: readInteger(what, 'CommandIndex', m.commandIndex),
    ...(m.outcomes ? { outcomes: checkOutcomeChecksum(what, m.outcomes) } : undefined),
  };
}

export interface OutcomeChecksum { since: number; value: number }
export interface RawOutcomeChecksum { since: WireInteger; value: WireInteger }
export function writeOutcomeChecksum(w: WireWriter, m: OutcomeChecksum): WireWriter {
  if (m.since) w.tag(8).integer(m.since);
  if (m.value) w.tag(16).integer(m.value);
  return w;
}
export function readOutcomeChecksum(r: WireReader, m?: RawOutcomeChecksum): RawOutcomeChecksum {
  m ??= { since: 0, value: 0 };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.since = r.integer();
    else if (tag === 16) m.value = r.integer();
    else r.skipField(tag);
  }
  return m;
}
export function checkOutcomeChecksum(what: string, m: RawOutcomeChecksum) {
  return { since: readInteger(what, 'Since', m.since), value: readInteger(what, 'Value', m.value) };
}

export interface RecentProposal { origin: number; serial: number; index: number }
export interface RawRecentProposal { origin: WireInteger; serial: WireInteger; index: WireInteger }
export function writeRecentProposal(w: WireWriter, m: RecentProposal): WireWriter {
  if (m.origin) w.tag(8).integer(m.origin);
  if (m.serial) w.tag(16).integer(m.serial);
  if (m.index) w.tag(24).integer(m.index);
  return w;
}
export function readRecentProposal(r: WireReader, m?: RawRecentProposal): RawRecentProposal {
  m ??= { origin: 0, serial: 0, index: 0 };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.origin = r.integer();
    else if (tag === 16) m.serial = r.integer();
    else if (tag === 24) m.index = r.integer();
    else r.skipField(tag);
  }
  return m;
}
export function checkRecentProposal(what: string, m: RawRecentProposal) {
  return {
    origin: readInteger(what, 'Origin', m.origin), serial: readInteger(what, 'Serial', m.serial),
    index: readInteger(what, 'Index', m.index),
  };
}

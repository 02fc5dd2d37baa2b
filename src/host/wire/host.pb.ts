// Generated from proto/host.proto by `npm run generate`. Do not edit.
import { readEnum, readId, readInteger, readPositive, refuse } from '../../wire/fields.ts';
import type { WireInteger, WireReader, WireWriter } from '../../wire/protobuf.ts';

export const SESSION_STEPS = ['request', 'answer', 'notRun', 'unknown', 'running', 'closing', 'release'] as const;

export interface Bundle {
  from: string; clusterId: number; frames: readonly GroupFrame[]; beat?: Beat | undefined;
  answer?: BeatAnswer | undefined;
}
export interface RawBundle {
  from: string; clusterId: WireInteger; frames: RawGroupFrame[]; beat: RawBeat | undefined;
  answer: RawBeatAnswer | undefined;
}
export function writeBundle(w: WireWriter, m: Bundle): WireWriter {
  if (m.from) w.tag(10).string(m.from);
  if (m.clusterId) w.tag(16).integer(m.clusterId);
  for (const each of m.frames) writeGroupFrame(w.begin(26), each).ldelim();
  if (m.beat) writeBeat(w.begin(34), m.beat).ldelim();
  if (m.answer) writeBeatAnswer(w.begin(42), m.answer).ldelim();
  return w;
}
export function readBundle(r: WireReader, m?: RawBundle): RawBundle {
  m ??= { from: '', clusterId: 0, frames: [], beat: undefined, answer: undefined };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 10) m.from = r.text();
    else if (tag === 16) m.clusterId = r.integer();
    else if (tag === 26) m.frames.push(r.nested(readGroupFrame, undefined));
    else if (tag === 34) m.beat = r.nested(readBeat, m.beat);
    else if (tag === 42) m.answer = r.nested(readBeatAnswer, m.answer);
    else r.skipField(tag);
  }
  return m;
}
export function checkBundle(what: string, m: RawBundle) {
  return {
    from: readId(what, 'From', m.from), clusterId: readInteger(what, 'ClusterId', m.clusterId),
    frames: m.frames.map((each) => checkGroupFrame(what, each)), beat: m.beat ? checkBeat(what, m.beat) : undefined,
    answer: m.answer ? checkBeatAnswer(what, m.answer) : undefined,
  };
}

export interface GroupFrame { group: number; payload: Uint8Array }
export interface RawGroupFrame { group: WireInteger; payload: Uint8Array | undefined }
export function writeGroupFrame(w: WireWriter, m: GroupFrame): WireWriter {
  if (m.group) w.tag(8).integer(m.group);
  if (m.payload?.length) w.tag(18).bytes(m.payload);
  return w;
}
export function readGroupFrame(r: WireReader, m?: RawGroupFrame): RawGroupFrame {
  m ??= { group: 0, payload: undefined };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.group = r.integer();
    else if (tag === 18) m.payload = r.bytes();
    else r.skipField(tag);
  }
  return m;
}
export function checkGroupFrame(what: string, m: RawGroupFrame) {
  return { group: readPositive(what, 'Group', m.group), payload: m.payload ?? new Uint8Array() };
}

export interface Beat {
  incarnation: number; number: number; epoch?: EpochName | undefined; applied: number;
  refusals: readonly CoverRefusal[]; vitals?: HostVitals | undefined; heapShortage?: number | undefined;
}
export interface RawBeat {
  incarnation: WireInteger; number: WireInteger; epoch: RawEpochName | undefined; applied: WireInteger;
  refusals: RawCoverRefusal[]; vitals: RawHostVitals | undefined; heapShortage: number;
}
export function writeBeat(w: WireWriter, m: Beat): WireWriter {
  if (m.incarnation) w.tag(8).integer(m.incarnation);
  if (m.number) w.tag(16).integer(m.number);
  if (m.epoch) writeEpochName(w.begin(26), m.epoch).ldelim();
  if (m.applied) w.tag(32).integer(m.applied);
  for (const each of m.refusals) writeCoverRefusal(w.begin(42), each).ldelim();
  if (m.vitals) writeHostVitals(w.begin(50), m.vitals).ldelim();
  if (m.heapShortage) w.tag(120).uint32(m.heapShortage);
  return w;
}
export function readBeat(r: WireReader, m?: RawBeat): RawBeat {
  m ??= { incarnation: 0, number: 0, epoch: undefined, applied: 0, refusals: [], vitals: undefined, heapShortage: 0 };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.incarnation = r.integer();
    else if (tag === 16) m.number = r.integer();
    else if (tag === 26) m.epoch = r.nested(readEpochName, m.epoch);
    else if (tag === 32) m.applied = r.integer();
    else if (tag === 42) m.refusals.push(r.nested(readCoverRefusal, undefined));
    else if (tag === 50) m.vitals = r.nested(readHostVitals, m.vitals);
    else if (tag === 120) m.heapShortage = r.uint32();
    else r.skipField(tag);
  }
  return m;
}
export function checkBeat(what: string, m: RawBeat) {
  return {
    incarnation: readPositive(what, 'Incarnation', m.incarnation), number: readPositive(what, 'Number', m.number),
    epoch: m.epoch ? checkEpochName(what, m.epoch) : undefined, applied: readInteger(what, 'Applied', m.applied),
    refusals: m.refusals.map((each) => checkCoverRefusal(what, each)),
    ...(m.vitals ? { vitals: checkHostVitals(what, m.vitals) } : undefined),
    heapShortage: m.heapShortage ? m.heapShortage : undefined,
  };
}

export interface HostVitals {
  fault: number; room: Footprint; catalogueIndex: number; largest: readonly SizedGroup[];
  others?: Footprint | undefined; stuck: readonly StuckGroup[]; writeMs: number;
}
export interface RawHostVitals {
  fault: number; room: RawFootprint | undefined; catalogueIndex: WireInteger; largest: RawSizedGroup[];
  others: RawFootprint | undefined; stuck: RawStuckGroup[]; writeMs: WireInteger;
}
export function writeHostVitals(w: WireWriter, m: HostVitals): WireWriter {
  if (m.fault) w.tag(8).uint32(m.fault);
  if (m.room) writeFootprint(w.begin(18), m.room).ldelim();
  if (m.catalogueIndex) w.tag(24).integer(m.catalogueIndex);
  for (const each of m.largest) writeSizedGroup(w.begin(34), each).ldelim();
  if (m.others) writeFootprint(w.begin(42), m.others).ldelim();
  for (const each of m.stuck) writeStuckGroup(w.begin(50), each).ldelim();
  if (m.writeMs) w.tag(56).integer(m.writeMs);
  return w;
}
export function readHostVitals(r: WireReader, m?: RawHostVitals): RawHostVitals {
  m ??= { fault: 0, room: undefined, catalogueIndex: 0, largest: [], others: undefined, stuck: [], writeMs: 0 };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.fault = r.uint32();
    else if (tag === 18) m.room = r.nested(readFootprint, m.room);
    else if (tag === 24) m.catalogueIndex = r.integer();
    else if (tag === 34) m.largest.push(r.nested(readSizedGroup, undefined));
    else if (tag === 42) m.others = r.nested(readFootprint, m.others);
    else if (tag === 50) m.stuck.push(r.nested(readStuckGroup, undefined));
    else if (tag === 56) m.writeMs = r.integer();
    else r.skipField(tag);
  }
  return m;
}
export function checkHostVitals(what: string, m: RawHostVitals) {
  return {
    fault: m.fault, room: checkFootprint(what, m.room ?? refuse(what, 'Room', undefined, 'a Footprint')),
    catalogueIndex: readInteger(what, 'CatalogueIndex', m.catalogueIndex),
    largest: m.largest.map((each) => checkSizedGroup(what, each)),
    others: m.others ? checkFootprint(what, m.others) : undefined,
    stuck: m.stuck.map((each) => checkStuckGroup(what, each)), writeMs: readInteger(what, 'WriteMs', m.writeMs),
  };
}

export interface Footprint { heap: number; log: number; database: number }
export interface RawFootprint { heap: WireInteger; log: WireInteger; database: WireInteger }
export function writeFootprint(w: WireWriter, m: Footprint): WireWriter {
  if (m.heap) w.tag(8).integer(m.heap);
  if (m.log) w.tag(16).integer(m.log);
  if (m.database) w.tag(24).integer(m.database);
  return w;
}
export function readFootprint(r: WireReader, m?: RawFootprint): RawFootprint {
  m ??= { heap: 0, log: 0, database: 0 };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.heap = r.integer();
    else if (tag === 16) m.log = r.integer();
    else if (tag === 24) m.database = r.integer();
    else r.skipField(tag);
  }
  return m;
}
export function checkFootprint(what: string, m: RawFootprint) {
  return {
    heap: readInteger(what, 'Heap', m.heap), log: readInteger(what, 'Log', m.log),
    database: readInteger(what, 'Database', m.database),
  };
}

export interface SizedGroup { group: number; size: Footprint }
export interface RawSizedGroup { group: WireInteger; size: RawFootprint | undefined }
export function writeSizedGroup(w: WireWriter, m: SizedGroup): WireWriter {
  if (m.group) w.tag(8).integer(m.group);
  if (m.size) writeFootprint(w.begin(18), m.size).ldelim();
  return w;
}
export function readSizedGroup(r: WireReader, m?: RawSizedGroup): RawSizedGroup {
  m ??= { group: 0, size: undefined };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.group = r.integer();
    else if (tag === 18) m.size = r.nested(readFootprint, m.size);
    else r.skipField(tag);
  }
  return m;
}
export function checkSizedGroup(what: string, m: RawSizedGroup) {
  return {
    group: readPositive(what, 'Group', m.group),
    size: checkFootprint(what, m.size ?? refuse(what, 'Size', undefined, 'a Footprint')),
  };
}

export interface StuckGroup { group: number }
export interface RawStuckGroup { group: WireInteger }
export function writeStuckGroup(w: WireWriter, m: StuckGroup): WireWriter {
  if (m.group) w.tag(8).integer(m.group);
  return w;
}
export function readStuckGroup(r: WireReader, m?: RawStuckGroup): RawStuckGroup {
  m ??= { group: 0 };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.group = r.integer();
    else r.skipField(tag);
  }
  return m;
}
export function checkStuckGroup(what: string, m: RawStuckGroup) {
  return { group: readPositive(what, 'Group', m.group) };
}

export interface EpochName { incarnation: number; number: number }
export interface RawEpochName { incarnation: WireInteger; number: WireInteger }
export function writeEpochName(w: WireWriter, m: EpochName): WireWriter {
  if (m.incarnation) w.tag(8).integer(m.incarnation);
  if (m.number) w.tag(16).integer(m.number);
  return w;
}
export function readEpochName(r: WireReader, m?: RawEpochName): RawEpochName {
  m ??= { incarnation: 0, number: 0 };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.incarnation = r.integer();
    else if (tag === 16) m.number = r.integer();
    else r.skipField(tag);
  }
  return m;
}
export function checkEpochName(what: string, m: RawEpochName) {
  return {
    incarnation: readPositive(what, 'Incarnation', m.incarnation), number: readPositive(what, 'Number', m.number),
  };
}

export interface CoverRefusal { group: number; term: number }
export interface RawCoverRefusal { group: WireInteger; term: WireInteger }
export function writeCoverRefusal(w: WireWriter, m: CoverRefusal): WireWriter {
  if (m.group) w.tag(8).integer(m.group);
  if (m.term) w.tag(16).integer(m.term);
  return w;
}
export function readCoverRefusal(r: WireReader, m?: RawCoverRefusal): RawCoverRefusal {
  m ??= { group: 0, term: 0 };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.group = r.integer();
    else if (tag === 16) m.term = r.integer();
    else r.skipField(tag);
  }
  return m;
}
export function checkCoverRefusal(what: string, m: RawCoverRefusal) {
  return { group: readPositive(what, 'Group', m.group), term: readInteger(what, 'Term', m.term) };
}

export interface BeatAnswer {
  beatIncarnation: number; beatNumber: number; epoch: EpochName; acknowledged: number; notices: readonly CoverNotice[];
  session?: number | undefined; grantMs?: number | undefined; storageId?: number | undefined;
}
export interface RawBeatAnswer {
  beatIncarnation: WireInteger; beatNumber: WireInteger; epoch: RawEpochName | undefined; acknowledged: WireInteger;
  notices: RawCoverNotice[]; session: WireInteger; grantMs: number; storageId: WireInteger;
}
export function writeBeatAnswer(w: WireWriter, m: BeatAnswer): WireWriter {
  if (m.beatIncarnation) w.tag(8).integer(m.beatIncarnation);
  if (m.beatNumber) w.tag(16).integer(m.beatNumber);
  if (m.epoch) writeEpochName(w.begin(26), m.epoch).ldelim();
  if (m.acknowledged) w.tag(32).integer(m.acknowledged);
  for (const each of m.notices) writeCoverNotice(w.begin(42), each).ldelim();
  if (m.session) w.tag(48).integer(m.session);
  if (m.grantMs) w.tag(56).uint32(m.grantMs);
  if (m.storageId) w.tag(64).integer(m.storageId);
  return w;
}
export function readBeatAnswer(r: WireReader, m?: RawBeatAnswer): RawBeatAnswer {
  m ??= {
    beatIncarnation: 0, beatNumber: 0, epoch: undefined, acknowledged: 0, notices: [], session: 0, grantMs: 0,
    storageId: 0,
  };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.beatIncarnation = r.integer();
    else if (tag === 16) m.beatNumber = r.integer();
    else if (tag === 26) m.epoch = r.nested(readEpochName, m.epoch);
    else if (tag === 32) m.acknowledged = r.integer();
    else if (tag === 42) m.notices.push(r.nested(readCoverNotice, undefined));
    else if (tag === 48) m.session = r.integer();
    else if (tag === 56) m.grantMs = r.uint32();
    else if (tag === 64) m.storageId = r.integer();
    else r.skipField(tag);
  }
  return m;
}
export function checkBeatAnswer(what: string, m: RawBeatAnswer) {
  return {
    beatIncarnation: readPositive(what, 'BeatIncarnation', m.beatIncarnation),
    beatNumber: readPositive(what, 'BeatNumber', m.beatNumber),
    epoch: checkEpochName(what, m.epoch ?? refuse(what, 'Epoch', undefined, 'a EpochName')),
    acknowledged: readInteger(what, 'Acknowledged', m.acknowledged),
    notices: m.notices.map((each) => checkCoverNotice(what, each)),
    session: m.session ? readInteger(what, 'Session', m.session) : undefined,
    ...(m.grantMs ? { grantMs: m.grantMs } : undefined),
    ...(m.storageId ? { storageId: readInteger(what, 'StorageId', m.storageId) } : undefined),
  };
}

export interface CoverNotice { group: number; term: number; incarnation: number }
export interface RawCoverNotice { group: WireInteger; term: WireInteger; incarnation: WireInteger }
export function writeCoverNotice(w: WireWriter, m: CoverNotice): WireWriter {
  if (m.group) w.tag(8).integer(m.group);
  if (m.term) w.tag(16).integer(m.term);
  if (m.incarnation) w.tag(24).integer(m.incarnation);
  return w;
}
export function readCoverNotice(r: WireReader, m?: RawCoverNotice): RawCoverNotice {
  m ??= { group: 0, term: 0, incarnation: 0 };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.group = r.integer();
    else if (tag === 16) m.term = r.integer();
    else if (tag === 24) m.incarnation = r.integer();
    else r.skipField(tag);
  }
  return m;
}
export function checkCoverNotice(what: string, m: RawCoverNotice) {
  return {
    group: readPositive(what, 'Group', m.group), term: readInteger(what, 'Term', m.term),
    incarnation: readInteger(what, 'Incarnation', m.incarnation),
  };
}

export interface SessionMessage {
  incarnation: number; session: number; step: (typeof SESSION_STEPS)[number]; slot: number; serial: number;
  kind: string; group: number; payload: Uint8Array; leaderOnly?: boolean | undefined;
}
export interface RawSessionMessage {
  incarnation: WireInteger; session: WireInteger; step: number; slot: number; serial: WireInteger; kind: string;
  group: WireInteger; payload: Uint8Array | undefined; leaderOnly: boolean;
}
export function writeSessionMessage(w: WireWriter, m: SessionMessage): WireWriter {
  if (m.incarnation) w.tag(8).integer(m.incarnation);
  if (m.session) w.tag(16).integer(m.session);
  if (m.step !== 'request') w.tag(24).int32(SESSION_STEPS.indexOf(m.step));
  if (m.slot) w.tag(32).uint32(m.slot);
  if (m.serial) w.tag(40).integer(m.serial);
  if (m.kind) w.tag(50).string(m.kind);
  if (m.group) w.tag(56).integer(m.group);
  if (m.payload?.length) w.tag(66).bytes(m.payload);
  if (m.leaderOnly) w.tag(72).bool(m.leaderOnly);
  return w;
}
export function readSessionMessage(r: WireReader, m?: RawSessionMessage): RawSessionMessage {
  m ??= {
    incarnation: 0, session: 0, step: 0, slot: 0, serial: 0, kind: '', group: 0, payload: undefined, leaderOnly: false,
  };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 8) m.incarnation = r.integer();
    else if (tag === 16) m.session = r.integer();
    else if (tag === 24) m.step = r.int32();
    else if (tag === 32) m.slot = r.uint32();
    else if (tag === 40) m.serial = r.integer();
    else if (tag === 50) m.kind = r.text();
    else if (tag === 56) m.group = r.integer();
    else if (tag === 66) m.payload = r.bytes();
    else if (tag === 72) m.leaderOnly = r.bool();
    else r.skipField(tag);
  }
  return m;
}
export function checkSessionMessage(what: string, m: RawSessionMessage) {
  return {
    incarnation: readPositive(what, 'Incarnation', m.incarnation), session: readPositive(what, 'Session', m.session),
    step: readEnum(what, 'SessionStep', m.step, SESSION_STEPS), slot: m.slot,
    serial: readInteger(what, 'Serial', m.serial), kind: m.kind, group: readInteger(what, 'Group', m.group),
    payload: m.payload ?? new Uint8Array(), ...(m.leaderOnly ? { leaderOnly: m.leaderOnly } : undefined),
  };
}

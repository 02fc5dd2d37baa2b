// Generated from proto/replica.proto by `npm run generate`: change that file, never this one.
import type { WireInteger, WireReader } from '../reader.js';
import type { WireWriter } from '../writer.js';

export interface LogWrite {
  StorageId: WireInteger;
  Records: LogRecord[];
}

function noLogWrite(): LogWrite {
  return { StorageId: 0, Records: [] };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readLogWrite(reader: WireReader, fields = noLogWrite()): LogWrite {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 8:
        fields.StorageId = reader.integer();
        break;
      case 18:
        fields.Records.push(reader.nested(readLogRecord, undefined));
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writeLogWrite(writer: WireWriter, fields: LogWrite): void {
  if (fields.StorageId) {
    writer.tag(8).integer(fields.StorageId);
  }
  for (const each of fields.Records) {
    writer.tag(18).fork();
    writeLogRecord(writer, each);
    writer.ldelim();
  }
}

export interface LogRecord {
  Header?: SegmentHeader | undefined;
  HardState?: HardState | undefined;
  Entry?: Entry | undefined;
  Truncate?: Truncate | undefined;
  Restart?: Restart | undefined;
  Voters?: SeatList | undefined;
}

function noLogRecord(): LogRecord {
  return { Header: undefined, HardState: undefined, Entry: undefined, Truncate: undefined, Restart: undefined, Voters: undefined };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readLogRecord(reader: WireReader, fields = noLogRecord()): LogRecord {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10:
        fields = { ...noLogRecord(), Header: reader.nested(readSegmentHeader, fields.Header) };
        break;
      case 18:
        fields = { ...noLogRecord(), HardState: reader.nested(readHardState, fields.HardState) };
        break;
      case 26:
        fields = { ...noLogRecord(), Entry: reader.nested(readEntry, fields.Entry) };
        break;
      case 34:
        fields = { ...noLogRecord(), Truncate: reader.nested(readTruncate, fields.Truncate) };
        break;
      case 42:
        fields = { ...noLogRecord(), Restart: reader.nested(readRestart, fields.Restart) };
        break;
      case 50:
        fields = { ...noLogRecord(), Voters: reader.nested(readSeatList, fields.Voters) };
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writeLogRecord(writer: WireWriter, fields: LogRecord): void {
  if (fields.Header !== undefined) {
    writer.tag(10).fork();
    writeSegmentHeader(writer, fields.Header);
    writer.ldelim();
  }
  if (fields.HardState !== undefined) {
    writer.tag(18).fork();
    writeHardState(writer, fields.HardState);
    writer.ldelim();
  }
  if (fields.Entry !== undefined) {
    writer.tag(26).fork();
    writeEntry(writer, fields.Entry);
    writer.ldelim();
  }
  if (fields.Truncate !== undefined) {
    writer.tag(34).fork();
    writeTruncate(writer, fields.Truncate);
    writer.ldelim();
  }
  if (fields.Restart !== undefined) {
    writer.tag(42).fork();
    writeRestart(writer, fields.Restart);
    writer.ldelim();
  }
  if (fields.Voters !== undefined) {
    writer.tag(50).fork();
    writeSeatList(writer, fields.Voters);
    writer.ldelim();
  }
}

export interface SegmentHeader {
  Version: number;
  Cluster: string;
  NodeId: string;
  FirstWrite: WireInteger;
  NextIndex: WireInteger;
  HardState?: HardState | undefined;
  Voters?: SeatList | undefined;
}

function noSegmentHeader(): SegmentHeader {
  return { Version: 0, Cluster: '', NodeId: '', FirstWrite: 0, NextIndex: 0, HardState: undefined, Voters: undefined };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readSegmentHeader(reader: WireReader, fields = noSegmentHeader()): SegmentHeader {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 8:
        fields.Version = reader.uint32();
        break;
      case 18:
        fields.Cluster = reader.text();
        break;
      case 26:
        fields.NodeId = reader.text();
        break;
      case 32:
        fields.FirstWrite = reader.integer();
        break;
      case 40:
        fields.NextIndex = reader.integer();
        break;
      case 50:
        fields.HardState = reader.nested(readHardState, fields.HardState);
        break;
      case 58:
        fields.Voters = reader.nested(readSeatList, fields.Voters);
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writeSegmentHeader(writer: WireWriter, fields: SegmentHeader): void {
  if (fields.Version) {
    writer.tag(8).uint32(fields.Version);
  }
  if (fields.Cluster) {
    writer.tag(18).string(fields.Cluster);
  }
  if (fields.NodeId) {
    writer.tag(26).string(fields.NodeId);
  }
  if (fields.FirstWrite) {
    writer.tag(32).integer(fields.FirstWrite);
  }
  if (fields.NextIndex) {
    writer.tag(40).integer(fields.NextIndex);
  }
  if (fields.HardState !== undefined) {
    writer.tag(50).fork();
    writeHardState(writer, fields.HardState);
    writer.ldelim();
  }
  if (fields.Voters !== undefined) {
    writer.tag(58).fork();
    writeSeatList(writer, fields.Voters);
    writer.ldelim();
  }
}

export interface HardState {
  Term: WireInteger;
  VotedFor: string;
}

function noHardState(): HardState {
  return { Term: 0, VotedFor: '' };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readHardState(reader: WireReader, fields = noHardState()): HardState {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 8:
        fields.Term = reader.integer();
        break;
      case 18:
        fields.VotedFor = reader.text();
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writeHardState(writer: WireWriter, fields: HardState): void {
  if (fields.Term) {
    writer.tag(8).integer(fields.Term);
  }
  if (fields.VotedFor) {
    writer.tag(18).string(fields.VotedFor);
  }
}

export interface SeatList {
  Version: WireInteger;
  Seats: Seat[];
  InForce: boolean;
}

function noSeatList(): SeatList {
  return { Version: 0, Seats: [], InForce: false };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readSeatList(reader: WireReader, fields = noSeatList()): SeatList {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 8:
        fields.Version = reader.integer();
        break;
      case 18:
        fields.Seats.push(reader.nested(readSeat, undefined));
        break;
      case 24:
        fields.InForce = reader.bool();
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writeSeatList(writer: WireWriter, fields: SeatList): void {
  if (fields.Version) {
    writer.tag(8).integer(fields.Version);
  }
  for (const each of fields.Seats) {
    writer.tag(18).fork();
    writeSeat(writer, each);
    writer.ldelim();
  }
  if (fields.InForce) {
    writer.tag(24).bool(fields.InForce);
  }
}

export interface Seat {
  Voter: string;
  StorageId: WireInteger;
}

function noSeat(): Seat {
  return { Voter: '', StorageId: 0 };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readSeat(reader: WireReader, fields = noSeat()): Seat {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10:
        fields.Voter = reader.text();
        break;
      case 16:
        fields.StorageId = reader.integer();
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writeSeat(writer: WireWriter, fields: Seat): void {
  if (fields.Voter) {
    writer.tag(10).string(fields.Voter);
  }
  if (fields.StorageId) {
    writer.tag(16).integer(fields.StorageId);
  }
}

export interface Entry {
  Index: WireInteger;
  Term: WireInteger;
  Payload: Uint8Array | undefined;
  Voters?: SeatList | undefined;
  Version: number;
}

function noEntry(): Entry {
  return { Index: 0, Term: 0, Payload: undefined, Voters: undefined, Version: 0 };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readEntry(reader: WireReader, fields = noEntry()): Entry {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 8:
        fields.Index = reader.integer();
        break;
      case 16:
        fields.Term = reader.integer();
        break;
      case 26:
        fields.Payload = reader.bytes();
        break;
      case 34:
        fields.Voters = reader.nested(readSeatList, fields.Voters);
        break;
      case 40:
        fields.Version = reader.uint32();
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writeEntry(writer: WireWriter, fields: Entry): void {
  if (fields.Index) {
    writer.tag(8).integer(fields.Index);
  }
  if (fields.Term) {
    writer.tag(16).integer(fields.Term);
  }
  if (fields.Payload?.length) {
    writer.tag(26).bytes(fields.Payload);
  }
  if (fields.Voters !== undefined) {
    writer.tag(34).fork();
    writeSeatList(writer, fields.Voters);
    writer.ldelim();
  }
  if (fields.Version) {
    writer.tag(40).uint32(fields.Version);
  }
}

export interface Truncate {
  From: WireInteger;
}

function noTruncate(): Truncate {
  return { From: 0 };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readTruncate(reader: WireReader, fields = noTruncate()): Truncate {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 8:
        fields.From = reader.integer();
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writeTruncate(writer: WireWriter, fields: Truncate): void {
  if (fields.From) {
    writer.tag(8).integer(fields.From);
  }
}

export interface Restart {
  Next: WireInteger;
}

function noRestart(): Restart {
  return { Next: 0 };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readRestart(reader: WireReader, fields = noRestart()): Restart {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 8:
        fields.Next = reader.integer();
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writeRestart(writer: WireWriter, fields: Restart): void {
  if (fields.Next) {
    writer.tag(8).integer(fields.Next);
  }
}

export interface CommandBatch {
  Origin: WireInteger;
  Serial: WireInteger;
  AppliedIndex: WireInteger;
  TimeMs: WireInteger;
  Commands: Uint8Array[];
}

function noCommandBatch(): CommandBatch {
  return { Origin: 0, Serial: 0, AppliedIndex: 0, TimeMs: 0, Commands: [] };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readCommandBatch(reader: WireReader, fields = noCommandBatch()): CommandBatch {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 8:
        fields.Origin = reader.integer();
        break;
      case 16:
        fields.Serial = reader.integer();
        break;
      case 24:
        fields.AppliedIndex = reader.integer();
        break;
      case 32:
        fields.TimeMs = reader.integer();
        break;
      case 42:
        fields.Commands.push(reader.bytes());
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writeCommandBatch(writer: WireWriter, fields: CommandBatch): void {
  if (fields.Origin) {
    writer.tag(8).integer(fields.Origin);
  }
  if (fields.Serial) {
    writer.tag(16).integer(fields.Serial);
  }
  if (fields.AppliedIndex) {
    writer.tag(24).integer(fields.AppliedIndex);
  }
  if (fields.TimeMs) {
    writer.tag(32).integer(fields.TimeMs);
  }
  for (const each of fields.Commands) {
    writer.tag(42).bytes(each);
  }
}

export interface ReplicaMessage {
  AppendRequest?: AppendRequest | undefined;
  Acknowledgement?: Acknowledgement | undefined;
  Mismatch?: Mismatch | undefined;
  Proposal?: Proposal | undefined;
  Refusal?: Refusal | undefined;
  ReadRequest?: ReadRequest | undefined;
  ReadAnswer?: ReadAnswer | undefined;
  SnapshotPart?: SnapshotPart | undefined;
  SnapshotProgress?: SnapshotProgress | undefined;
  SeatNotice?: SeatNotice | undefined;
  ReadRound?: ReadRound | undefined;
  ReadRoundAnswer?: ReadRoundAnswer | undefined;
}

function noReplicaMessage(): ReplicaMessage {
  return { AppendRequest: undefined, Acknowledgement: undefined, Mismatch: undefined, Proposal: undefined, Refusal: undefined, ReadRequest: undefined, ReadAnswer: undefined, SnapshotPart: undefined, SnapshotProgress: undefined, SeatNotice: undefined, ReadRound: undefined, ReadRoundAnswer: undefined };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readReplicaMessage(reader: WireReader, fields = noReplicaMessage()): ReplicaMessage {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10:
        fields = { ...noReplicaMessage(), AppendRequest: reader.nested(readAppendRequest, fields.AppendRequest) };
        break;
      case 18:
        fields = { ...noReplicaMessage(), Acknowledgement: reader.nested(readAcknowledgement, fields.Acknowledgement) };
        break;
      case 26:
        fields = { ...noReplicaMessage(), Mismatch: reader.nested(readMismatch, fields.Mismatch) };
        break;
      case 34:
        fields = { ...noReplicaMessage(), Proposal: reader.nested(readProposal, fields.Proposal) };
        break;
      case 42:
        fields = { ...noReplicaMessage(), Refusal: reader.nested(readRefusal, fields.Refusal) };
        break;
      case 50:
        fields = { ...noReplicaMessage(), ReadRequest: reader.nested(readReadRequest, fields.ReadRequest) };
        break;
      case 58:
        fields = { ...noReplicaMessage(), ReadAnswer: reader.nested(readReadAnswer, fields.ReadAnswer) };
        break;
      case 66:
        fields = { ...noReplicaMessage(), SnapshotPart: reader.nested(readSnapshotPart, fields.SnapshotPart) };
        break;
      case 74:
        fields = { ...noReplicaMessage(), SnapshotProgress: reader.nested(readSnapshotProgress, fields.SnapshotProgress) };
        break;
      case 82:
        fields = { ...noReplicaMessage(), SeatNotice: reader.nested(readSeatNotice, fields.SeatNotice) };
        break;
      case 114:
        fields = { ...noReplicaMessage(), ReadRound: reader.nested(readReadRound, fields.ReadRound) };
        break;
      case 122:
        fields = { ...noReplicaMessage(), ReadRoundAnswer: reader.nested(readReadRoundAnswer, fields.ReadRoundAnswer) };
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writeReplicaMessage(writer: WireWriter, fields: ReplicaMessage): void {
  if (fields.AppendRequest !== undefined) {
    writer.tag(10).fork();
    writeAppendRequest(writer, fields.AppendRequest);
    writer.ldelim();
  }
  if (fields.Acknowledgement !== undefined) {
    writer.tag(18).fork();
    writeAcknowledgement(writer, fields.Acknowledgement);
    writer.ldelim();
  }
  if (fields.Mismatch !== undefined) {
    writer.tag(26).fork();
    writeMismatch(writer, fields.Mismatch);
    writer.ldelim();
  }
  if (fields.Proposal !== undefined) {
    writer.tag(34).fork();
    writeProposal(writer, fields.Proposal);
    writer.ldelim();
  }
  if (fields.Refusal !== undefined) {
    writer.tag(42).fork();
    writeRefusal(writer, fields.Refusal);
    writer.ldelim();
  }
  if (fields.ReadRequest !== undefined) {
    writer.tag(50).fork();
    writeReadRequest(writer, fields.ReadRequest);
    writer.ldelim();
  }
  if (fields.ReadAnswer !== undefined) {
    writer.tag(58).fork();
    writeReadAnswer(writer, fields.ReadAnswer);
    writer.ldelim();
  }
  if (fields.SnapshotPart !== undefined) {
    writer.tag(66).fork();
    writeSnapshotPart(writer, fields.SnapshotPart);
    writer.ldelim();
  }
  if (fields.SnapshotProgress !== undefined) {
    writer.tag(74).fork();
    writeSnapshotProgress(writer, fields.SnapshotProgress);
    writer.ldelim();
  }
  if (fields.SeatNotice !== undefined) {
    writer.tag(82).fork();
    writeSeatNotice(writer, fields.SeatNotice);
    writer.ldelim();
  }
  if (fields.ReadRound !== undefined) {
    writer.tag(114).fork();
    writeReadRound(writer, fields.ReadRound);
    writer.ldelim();
  }
  if (fields.ReadRoundAnswer !== undefined) {
    writer.tag(122).fork();
    writeReadRoundAnswer(writer, fields.ReadRoundAnswer);
    writer.ldelim();
  }
}

export interface AppendRequest {
  Term: WireInteger;
  Leader: string;
  PreviousTerm: WireInteger;
  PreviousIndex: WireInteger;
  CommitIndex: WireInteger;
  Entries: AppendedEntry[];
  AcknowledgedBy: WireInteger;
}

function noAppendRequest(): AppendRequest {
  return { Term: 0, Leader: '', PreviousTerm: 0, PreviousIndex: 0, CommitIndex: 0, Entries: [], AcknowledgedBy: 0 };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readAppendRequest(reader: WireReader, fields = noAppendRequest()): AppendRequest {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 8:
        fields.Term = reader.integer();
        break;
      case 18:
        fields.Leader = reader.text();
        break;
      case 24:
        fields.PreviousTerm = reader.integer();
        break;
      case 32:
        fields.PreviousIndex = reader.integer();
        break;
      case 40:
        fields.CommitIndex = reader.integer();
        break;
      case 50:
        fields.Entries.push(reader.nested(readAppendedEntry, undefined));
        break;
      case 56:
        fields.AcknowledgedBy = reader.integer();
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writeAppendRequest(writer: WireWriter, fields: AppendRequest): void {
  if (fields.Term) {
    writer.tag(8).integer(fields.Term);
  }
  if (fields.Leader) {
    writer.tag(18).string(fields.Leader);
  }
  if (fields.PreviousTerm) {
    writer.tag(24).integer(fields.PreviousTerm);
  }
  if (fields.PreviousIndex) {
    writer.tag(32).integer(fields.PreviousIndex);
  }
  if (fields.CommitIndex) {
    writer.tag(40).integer(fields.CommitIndex);
  }
  for (const each of fields.Entries) {
    writer.tag(50).fork();
    writeAppendedEntry(writer, each);
    writer.ldelim();
  }
  if (fields.AcknowledgedBy) {
    writer.tag(56).integer(fields.AcknowledgedBy);
  }
}

export interface AppendedEntry {
  Term: WireInteger;
  Payload: Uint8Array | undefined;
  Voters?: SeatList | undefined;
  Version: number;
}

function noAppendedEntry(): AppendedEntry {
  return { Term: 0, Payload: undefined, Voters: undefined, Version: 0 };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readAppendedEntry(reader: WireReader, fields = noAppendedEntry()): AppendedEntry {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 8:
        fields.Term = reader.integer();
        break;
      case 18:
        fields.Payload = reader.bytes();
        break;
      case 26:
        fields.Voters = reader.nested(readSeatList, fields.Voters);
        break;
      case 32:
        fields.Version = reader.uint32();
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writeAppendedEntry(writer: WireWriter, fields: AppendedEntry): void {
  if (fields.Term) {
    writer.tag(8).integer(fields.Term);
  }
  if (fields.Payload?.length) {
    writer.tag(18).bytes(fields.Payload);
  }
  if (fields.Voters !== undefined) {
    writer.tag(26).fork();
    writeSeatList(writer, fields.Voters);
    writer.ldelim();
  }
  if (fields.Version) {
    writer.tag(32).uint32(fields.Version);
  }
}

export interface Acknowledgement {
  Term: WireInteger;
  Voter: string;
  MatchIndex: WireInteger;
  CommitIndex: WireInteger;
  StorageId: WireInteger;
  Seated: boolean;
}

function noAcknowledgement(): Acknowledgement {
  return { Term: 0, Voter: '', MatchIndex: 0, CommitIndex: 0, StorageId: 0, Seated: false };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readAcknowledgement(reader: WireReader, fields = noAcknowledgement()): Acknowledgement {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 8:
        fields.Term = reader.integer();
        break;
      case 18:
        fields.Voter = reader.text();
        break;
      case 24:
        fields.MatchIndex = reader.integer();
        break;
      case 32:
        fields.CommitIndex = reader.integer();
        break;
      case 40:
        fields.StorageId = reader.integer();
        break;
      case 48:
        fields.Seated = reader.bool();
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writeAcknowledgement(writer: WireWriter, fields: Acknowledgement): void {
  if (fields.Term) {
    writer.tag(8).integer(fields.Term);
  }
  if (fields.Voter) {
    writer.tag(18).string(fields.Voter);
  }
  if (fields.MatchIndex) {
    writer.tag(24).integer(fields.MatchIndex);
  }
  if (fields.CommitIndex) {
    writer.tag(32).integer(fields.CommitIndex);
  }
  if (fields.StorageId) {
    writer.tag(40).integer(fields.StorageId);
  }
  if (fields.Seated) {
    writer.tag(48).bool(fields.Seated);
  }
}

export interface Mismatch {
  Term: WireInteger;
  Voter: string;
  PreviousIndex: WireInteger;
  LastIndex: WireInteger;
  StorageId: WireInteger;
}

function noMismatch(): Mismatch {
  return { Term: 0, Voter: '', PreviousIndex: 0, LastIndex: 0, StorageId: 0 };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readMismatch(reader: WireReader, fields = noMismatch()): Mismatch {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 8:
        fields.Term = reader.integer();
        break;
      case 18:
        fields.Voter = reader.text();
        break;
      case 24:
        fields.PreviousIndex = reader.integer();
        break;
      case 32:
        fields.LastIndex = reader.integer();
        break;
      case 40:
        fields.StorageId = reader.integer();
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writeMismatch(writer: WireWriter, fields: Mismatch): void {
  if (fields.Term) {
    writer.tag(8).integer(fields.Term);
  }
  if (fields.Voter) {
    writer.tag(18).string(fields.Voter);
  }
  if (fields.PreviousIndex) {
    writer.tag(24).integer(fields.PreviousIndex);
  }
  if (fields.LastIndex) {
    writer.tag(32).integer(fields.LastIndex);
  }
  if (fields.StorageId) {
    writer.tag(40).integer(fields.StorageId);
  }
}

export interface SeatNotice {
  Voter: string;
  StorageId: WireInteger;
  Voters?: SeatList | undefined;
}

function noSeatNotice(): SeatNotice {
  return { Voter: '', StorageId: 0, Voters: undefined };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readSeatNotice(reader: WireReader, fields = noSeatNotice()): SeatNotice {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10:
        fields.Voter = reader.text();
        break;
      case 16:
        fields.StorageId = reader.integer();
        break;
      case 26:
        fields.Voters = reader.nested(readSeatList, fields.Voters);
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writeSeatNotice(writer: WireWriter, fields: SeatNotice): void {
  if (fields.Voter) {
    writer.tag(10).string(fields.Voter);
  }
  if (fields.StorageId) {
    writer.tag(16).integer(fields.StorageId);
  }
  if (fields.Voters !== undefined) {
    writer.tag(26).fork();
    writeSeatList(writer, fields.Voters);
    writer.ldelim();
  }
}

export interface Proposal {
  From: string;
  Batch?: CommandBatch | undefined;
}

function noProposal(): Proposal {
  return { From: '', Batch: undefined };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readProposal(reader: WireReader, fields = noProposal()): Proposal {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10:
        fields.From = reader.text();
        break;
      case 26:
        fields.Batch = reader.nested(readCommandBatch, fields.Batch);
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writeProposal(writer: WireWriter, fields: Proposal): void {
  if (fields.From) {
    writer.tag(10).string(fields.From);
  }
  if (fields.Batch !== undefined) {
    writer.tag(26).fork();
    writeCommandBatch(writer, fields.Batch);
    writer.ldelim();
  }
}

export interface Refusal {
  Origin: WireInteger;
  Serial: WireInteger;
  LongestCommand: WireInteger;
}

function noRefusal(): Refusal {
  return { Origin: 0, Serial: 0, LongestCommand: 0 };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readRefusal(reader: WireReader, fields = noRefusal()): Refusal {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 8:
        fields.Origin = reader.integer();
        break;
      case 16:
        fields.Serial = reader.integer();
        break;
      case 24:
        fields.LongestCommand = reader.integer();
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writeRefusal(writer: WireWriter, fields: Refusal): void {
  if (fields.Origin) {
    writer.tag(8).integer(fields.Origin);
  }
  if (fields.Serial) {
    writer.tag(16).integer(fields.Serial);
  }
  if (fields.LongestCommand) {
    writer.tag(24).integer(fields.LongestCommand);
  }
}

export interface ReadRequest {
  From: string;
  Origin: WireInteger;
  Serial: WireInteger;
  ByQuorum: boolean;
}

function noReadRequest(): ReadRequest {
  return { From: '', Origin: 0, Serial: 0, ByQuorum: false };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readReadRequest(reader: WireReader, fields = noReadRequest()): ReadRequest {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10:
        fields.From = reader.text();
        break;
      case 16:
        fields.Origin = reader.integer();
        break;
      case 24:
        fields.Serial = reader.integer();
        break;
      case 32:
        fields.ByQuorum = reader.bool();
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writeReadRequest(writer: WireWriter, fields: ReadRequest): void {
  if (fields.From) {
    writer.tag(10).string(fields.From);
  }
  if (fields.Origin) {
    writer.tag(16).integer(fields.Origin);
  }
  if (fields.Serial) {
    writer.tag(24).integer(fields.Serial);
  }
  if (fields.ByQuorum) {
    writer.tag(32).bool(fields.ByQuorum);
  }
}

export interface ReadRound {
  Term: WireInteger;
  Leader: string;
  Round: WireInteger;
}

function noReadRound(): ReadRound {
  return { Term: 0, Leader: '', Round: 0 };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readReadRound(reader: WireReader, fields = noReadRound()): ReadRound {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 8:
        fields.Term = reader.integer();
        break;
      case 18:
        fields.Leader = reader.text();
        break;
      case 24:
        fields.Round = reader.integer();
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writeReadRound(writer: WireWriter, fields: ReadRound): void {
  if (fields.Term) {
    writer.tag(8).integer(fields.Term);
  }
  if (fields.Leader) {
    writer.tag(18).string(fields.Leader);
  }
  if (fields.Round) {
    writer.tag(24).integer(fields.Round);
  }
}

export interface ReadRoundAnswer {
  Term: WireInteger;
  Voter: string;
  Round: WireInteger;
  StorageId: WireInteger;
}

function noReadRoundAnswer(): ReadRoundAnswer {
  return { Term: 0, Voter: '', Round: 0, StorageId: 0 };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readReadRoundAnswer(reader: WireReader, fields = noReadRoundAnswer()): ReadRoundAnswer {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 8:
        fields.Term = reader.integer();
        break;
      case 18:
        fields.Voter = reader.text();
        break;
      case 24:
        fields.Round = reader.integer();
        break;
      case 32:
        fields.StorageId = reader.integer();
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writeReadRoundAnswer(writer: WireWriter, fields: ReadRoundAnswer): void {
  if (fields.Term) {
    writer.tag(8).integer(fields.Term);
  }
  if (fields.Voter) {
    writer.tag(18).string(fields.Voter);
  }
  if (fields.Round) {
    writer.tag(24).integer(fields.Round);
  }
  if (fields.StorageId) {
    writer.tag(32).integer(fields.StorageId);
  }
}

export interface ReadAnswer {
  Origin: WireInteger;
  Serial: WireInteger;
  Index: WireInteger;
}

function noReadAnswer(): ReadAnswer {
  return { Origin: 0, Serial: 0, Index: 0 };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readReadAnswer(reader: WireReader, fields = noReadAnswer()): ReadAnswer {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 8:
        fields.Origin = reader.integer();
        break;
      case 16:
        fields.Serial = reader.integer();
        break;
      case 24:
        fields.Index = reader.integer();
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writeReadAnswer(writer: WireWriter, fields: ReadAnswer): void {
  if (fields.Origin) {
    writer.tag(8).integer(fields.Origin);
  }
  if (fields.Serial) {
    writer.tag(16).integer(fields.Serial);
  }
  if (fields.Index) {
    writer.tag(24).integer(fields.Index);
  }
}

export interface SnapshotPart {
  Term: WireInteger;
  Leader: string;
  LastTerm: WireInteger;
  LastIndex: WireInteger;
  Length: WireInteger;
  Offset: WireInteger;
  Data: Uint8Array | undefined;
}

function noSnapshotPart(): SnapshotPart {
  return { Term: 0, Leader: '', LastTerm: 0, LastIndex: 0, Length: 0, Offset: 0, Data: undefined };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readSnapshotPart(reader: WireReader, fields = noSnapshotPart()): SnapshotPart {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 8:
        fields.Term = reader.integer();
        break;
      case 18:
        fields.Leader = reader.text();
        break;
      case 24:
        fields.LastTerm = reader.integer();
        break;
      case 32:
        fields.LastIndex = reader.integer();
        break;
      case 40:
        fields.Length = reader.integer();
        break;
      case 48:
        fields.Offset = reader.integer();
        break;
      case 58:
        fields.Data = reader.bytes();
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writeSnapshotPart(writer: WireWriter, fields: SnapshotPart): void {
  if (fields.Term) {
    writer.tag(8).integer(fields.Term);
  }
  if (fields.Leader) {
    writer.tag(18).string(fields.Leader);
  }
  if (fields.LastTerm) {
    writer.tag(24).integer(fields.LastTerm);
  }
  if (fields.LastIndex) {
    writer.tag(32).integer(fields.LastIndex);
  }
  if (fields.Length) {
    writer.tag(40).integer(fields.Length);
  }
  if (fields.Offset) {
    writer.tag(48).integer(fields.Offset);
  }
  if (fields.Data?.length) {
    writer.tag(58).bytes(fields.Data);
  }
}

export interface SnapshotProgress {
  Term: WireInteger;
  Voter: string;
  LastIndex: WireInteger;
  Offset: WireInteger;
}

function noSnapshotProgress(): SnapshotProgress {
  return { Term: 0, Voter: '', LastIndex: 0, Offset: 0 };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readSnapshotProgress(reader: WireReader, fields = noSnapshotProgress()): SnapshotProgress {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 8:
        fields.Term = reader.integer();
        break;
      case 18:
        fields.Voter = reader.text();
        break;
      case 24:
        fields.LastIndex = reader.integer();
        break;
      case 32:
        fields.Offset = reader.integer();
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writeSnapshotProgress(writer: WireWriter, fields: SnapshotProgress): void {
  if (fields.Term) {
    writer.tag(8).integer(fields.Term);
  }
  if (fields.Voter) {
    writer.tag(18).string(fields.Voter);
  }
  if (fields.LastIndex) {
    writer.tag(24).integer(fields.LastIndex);
  }
  if (fields.Offset) {
    writer.tag(32).integer(fields.Offset);
  }
}

export interface SnapshotFile {
  Version: number;
  Cluster: string;
  LastTerm: WireInteger;
  LastIndex: WireInteger;
  State: Uint8Array | undefined;
}

function noSnapshotFile(): SnapshotFile {
  return { Version: 0, Cluster: '', LastTerm: 0, LastIndex: 0, State: undefined };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readSnapshotFile(reader: WireReader, fields = noSnapshotFile()): SnapshotFile {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 8:
        fields.Version = reader.uint32();
        break;
      case 18:
        fields.Cluster = reader.text();
        break;
      case 24:
        fields.LastTerm = reader.integer();
        break;
      case 32:
        fields.LastIndex = reader.integer();
        break;
      case 42:
        fields.State = reader.bytes();
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writeSnapshotFile(writer: WireWriter, fields: SnapshotFile): void {
  if (fields.Version) {
    writer.tag(8).uint32(fields.Version);
  }
  if (fields.Cluster) {
    writer.tag(18).string(fields.Cluster);
  }
  if (fields.LastTerm) {
    writer.tag(24).integer(fields.LastTerm);
  }
  if (fields.LastIndex) {
    writer.tag(32).integer(fields.LastIndex);
  }
  if (fields.State?.length) {
    writer.tag(42).bytes(fields.State);
  }
}

export interface StateHeader {
  TimeMs: WireInteger;
  RecentProposals: RecentProposal[];
  Voters?: SeatList | undefined;
  CommandIndex: WireInteger;
}

function noStateHeader(): StateHeader {
  return { TimeMs: 0, RecentProposals: [], Voters: undefined, CommandIndex: 0 };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readStateHeader(reader: WireReader, fields = noStateHeader()): StateHeader {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 8:
        fields.TimeMs = reader.integer();
        break;
      case 18:
        fields.RecentProposals.push(reader.nested(readRecentProposal, undefined));
        break;
      case 26:
        fields.Voters = reader.nested(readSeatList, fields.Voters);
        break;
      case 32:
        fields.CommandIndex = reader.integer();
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writeStateHeader(writer: WireWriter, fields: StateHeader): void {
  if (fields.TimeMs) {
    writer.tag(8).integer(fields.TimeMs);
  }
  for (const each of fields.RecentProposals) {
    writer.tag(18).fork();
    writeRecentProposal(writer, each);
    writer.ldelim();
  }
  if (fields.Voters !== undefined) {
    writer.tag(26).fork();
    writeSeatList(writer, fields.Voters);
    writer.ldelim();
  }
  if (fields.CommandIndex) {
    writer.tag(32).integer(fields.CommandIndex);
  }
}

export interface RecentProposal {
  Origin: WireInteger;
  Serial: WireInteger;
  Index: WireInteger;
}

function noRecentProposal(): RecentProposal {
  return { Origin: 0, Serial: 0, Index: 0 };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readRecentProposal(reader: WireReader, fields = noRecentProposal()): RecentProposal {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 8:
        fields.Origin = reader.integer();
        break;
      case 16:
        fields.Serial = reader.integer();
        break;
      case 24:
        fields.Index = reader.integer();
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writeRecentProposal(writer: WireWriter, fields: RecentProposal): void {
  if (fields.Origin) {
    writer.tag(8).integer(fields.Origin);
  }
  if (fields.Serial) {
    writer.tag(16).integer(fields.Serial);
  }
  if (fields.Index) {
    writer.tag(24).integer(fields.Index);
  }
}

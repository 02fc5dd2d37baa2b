// Generated from proto/pool.proto by `npm run generate`: change that file, never this one.
import type { WireInteger, WireReader } from '../reader.js';
import type { WireWriter } from '../writer.js';

export interface PoolMessage {
  Frame?: Frame | undefined;
  Answer?: Answer | undefined;
  Invitation?: Invitation | undefined;
  Introduction?: Introduction | undefined;
  Question?: Question | undefined;
  Report?: Report | undefined;
  StepDown?: StepDown | undefined;
  ListRequest?: ListRequest | undefined;
  ListReply?: ListReply | undefined;
}

function noPoolMessage(): PoolMessage {
  return { Frame: undefined, Answer: undefined, Invitation: undefined, Introduction: undefined, Question: undefined, Report: undefined, StepDown: undefined, ListRequest: undefined, ListReply: undefined };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readPoolMessage(reader: WireReader, fields = noPoolMessage()): PoolMessage {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10:
        fields = { ...noPoolMessage(), Frame: reader.nested(readFrame, fields.Frame) };
        break;
      case 18:
        fields = { ...noPoolMessage(), Answer: reader.nested(readAnswer, fields.Answer) };
        break;
      case 26:
        fields = { ...noPoolMessage(), Invitation: reader.nested(readInvitation, fields.Invitation) };
        break;
      case 34:
        fields = { ...noPoolMessage(), Introduction: reader.nested(readIntroduction, fields.Introduction) };
        break;
      case 42:
        fields = { ...noPoolMessage(), Question: reader.nested(readQuestion, fields.Question) };
        break;
      case 50:
        fields = { ...noPoolMessage(), Report: reader.nested(readReport, fields.Report) };
        break;
      case 58:
        fields = { ...noPoolMessage(), StepDown: reader.nested(readStepDown, fields.StepDown) };
        break;
      case 66:
        fields = { ...noPoolMessage(), ListRequest: reader.nested(readListRequest, fields.ListRequest) };
        break;
      case 74:
        fields = { ...noPoolMessage(), ListReply: reader.nested(readListReply, fields.ListReply) };
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writePoolMessage(writer: WireWriter, fields: PoolMessage): void {
  if (fields.Frame !== undefined) {
    writer.tag(10).fork();
    writeFrame(writer, fields.Frame);
    writer.ldelim();
  }
  if (fields.Answer !== undefined) {
    writer.tag(18).fork();
    writeAnswer(writer, fields.Answer);
    writer.ldelim();
  }
  if (fields.Invitation !== undefined) {
    writer.tag(26).fork();
    writeInvitation(writer, fields.Invitation);
    writer.ldelim();
  }
  if (fields.Introduction !== undefined) {
    writer.tag(34).fork();
    writeIntroduction(writer, fields.Introduction);
    writer.ldelim();
  }
  if (fields.Question !== undefined) {
    writer.tag(42).fork();
    writeQuestion(writer, fields.Question);
    writer.ldelim();
  }
  if (fields.Report !== undefined) {
    writer.tag(50).fork();
    writeReport(writer, fields.Report);
    writer.ldelim();
  }
  if (fields.StepDown !== undefined) {
    writer.tag(58).fork();
    writeStepDown(writer, fields.StepDown);
    writer.ldelim();
  }
  if (fields.ListRequest !== undefined) {
    writer.tag(66).fork();
    writeListRequest(writer, fields.ListRequest);
    writer.ldelim();
  }
  if (fields.ListReply !== undefined) {
    writer.tag(74).fork();
    writeListReply(writer, fields.ListReply);
    writer.ldelim();
  }
}

export interface Frame {
  Session: WireInteger;
  Member: string;
  Number: WireInteger;
  Epochs: VoterEpoch[];
  Claims: Claim[];
  Groups: ShardGroup[];
}

function noFrame(): Frame {
  return { Session: 0, Member: '', Number: 0, Epochs: [], Claims: [], Groups: [] };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readFrame(reader: WireReader, fields = noFrame()): Frame {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 8:
        fields.Session = reader.integer();
        break;
      case 18:
        fields.Member = reader.text();
        break;
      case 24:
        fields.Number = reader.integer();
        break;
      case 34:
        fields.Epochs.push(reader.nested(readVoterEpoch, undefined));
        break;
      case 42:
        fields.Claims.push(reader.nested(readClaim, undefined));
        break;
      case 50:
        fields.Groups.push(reader.nested(readShardGroup, undefined));
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writeFrame(writer: WireWriter, fields: Frame): void {
  if (fields.Session) {
    writer.tag(8).integer(fields.Session);
  }
  if (fields.Member) {
    writer.tag(18).string(fields.Member);
  }
  if (fields.Number) {
    writer.tag(24).integer(fields.Number);
  }
  for (const each of fields.Epochs) {
    writer.tag(34).fork();
    writeVoterEpoch(writer, each);
    writer.ldelim();
  }
  for (const each of fields.Claims) {
    writer.tag(42).fork();
    writeClaim(writer, each);
    writer.ldelim();
  }
  for (const each of fields.Groups) {
    writer.tag(50).fork();
    writeShardGroup(writer, each);
    writer.ldelim();
  }
}

export interface ShardGroup {
  Group: string;
  Shards: number;
  IsPaused: boolean;
}

function noShardGroup(): ShardGroup {
  return { Group: '', Shards: 0, IsPaused: false };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readShardGroup(reader: WireReader, fields = noShardGroup()): ShardGroup {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10:
        fields.Group = reader.text();
        break;
      case 16:
        fields.Shards = reader.uint32();
        break;
      case 24:
        fields.IsPaused = reader.bool();
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writeShardGroup(writer: WireWriter, fields: ShardGroup): void {
  if (fields.Group) {
    writer.tag(10).string(fields.Group);
  }
  if (fields.Shards) {
    writer.tag(16).uint32(fields.Shards);
  }
  if (fields.IsPaused) {
    writer.tag(24).bool(fields.IsPaused);
  }
}

export interface VoterEpoch {
  Voter: string;
  Epoch: WireInteger;
}

function noVoterEpoch(): VoterEpoch {
  return { Voter: '', Epoch: 0 };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readVoterEpoch(reader: WireReader, fields = noVoterEpoch()): VoterEpoch {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10:
        fields.Voter = reader.text();
        break;
      case 16:
        fields.Epoch = reader.integer();
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writeVoterEpoch(writer: WireWriter, fields: VoterEpoch): void {
  if (fields.Voter) {
    writer.tag(10).string(fields.Voter);
  }
  if (fields.Epoch) {
    writer.tag(16).integer(fields.Epoch);
  }
}

export interface Claim {
  Election: string;
  Kind: number;
  Term: WireInteger;
}

function noClaim(): Claim {
  return { Election: '', Kind: 0, Term: 0 };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readClaim(reader: WireReader, fields = noClaim()): Claim {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10:
        fields.Election = reader.text();
        break;
      case 16:
        fields.Kind = reader.int32();
        break;
      case 24:
        fields.Term = reader.integer();
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writeClaim(writer: WireWriter, fields: Claim): void {
  if (fields.Election) {
    writer.tag(10).string(fields.Election);
  }
  if (fields.Kind) {
    writer.tag(16).int32(fields.Kind);
  }
  if (fields.Term) {
    writer.tag(24).integer(fields.Term);
  }
}

export interface Answer {
  Voter: string;
  Session: WireInteger;
  Frame: WireInteger;
  Epoch: WireInteger;
  List?: VoterList | undefined;
  PromiseMs: number;
  IdleMs: number;
  Stances: Stance[];
  Shares: GroupShare[];
  HearsForeignSet: boolean;
}

function noAnswer(): Answer {
  return { Voter: '', Session: 0, Frame: 0, Epoch: 0, List: undefined, PromiseMs: 0, IdleMs: 0, Stances: [], Shares: [], HearsForeignSet: false };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readAnswer(reader: WireReader, fields = noAnswer()): Answer {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10:
        fields.Voter = reader.text();
        break;
      case 16:
        fields.Session = reader.integer();
        break;
      case 24:
        fields.Frame = reader.integer();
        break;
      case 32:
        fields.Epoch = reader.integer();
        break;
      case 42:
        fields.List = reader.nested(readVoterList, fields.List);
        break;
      case 56:
        fields.PromiseMs = reader.uint32();
        break;
      case 64:
        fields.IdleMs = reader.uint32();
        break;
      case 74:
        fields.Stances.push(reader.nested(readStance, undefined));
        break;
      case 82:
        fields.Shares.push(reader.nested(readGroupShare, undefined));
        break;
      case 88:
        fields.HearsForeignSet = reader.bool();
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writeAnswer(writer: WireWriter, fields: Answer): void {
  if (fields.Voter) {
    writer.tag(10).string(fields.Voter);
  }
  if (fields.Session) {
    writer.tag(16).integer(fields.Session);
  }
  if (fields.Frame) {
    writer.tag(24).integer(fields.Frame);
  }
  if (fields.Epoch) {
    writer.tag(32).integer(fields.Epoch);
  }
  if (fields.List !== undefined) {
    writer.tag(42).fork();
    writeVoterList(writer, fields.List);
    writer.ldelim();
  }
  if (fields.PromiseMs) {
    writer.tag(56).uint32(fields.PromiseMs);
  }
  if (fields.IdleMs) {
    writer.tag(64).uint32(fields.IdleMs);
  }
  for (const each of fields.Stances) {
    writer.tag(74).fork();
    writeStance(writer, each);
    writer.ldelim();
  }
  for (const each of fields.Shares) {
    writer.tag(82).fork();
    writeGroupShare(writer, each);
    writer.ldelim();
  }
  if (fields.HearsForeignSet) {
    writer.tag(88).bool(fields.HearsForeignSet);
  }
}

export interface GroupShare {
  Group: string;
  Share: number;
  IsRefused: boolean;
}

function noGroupShare(): GroupShare {
  return { Group: '', Share: 0, IsRefused: false };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readGroupShare(reader: WireReader, fields = noGroupShare()): GroupShare {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10:
        fields.Group = reader.text();
        break;
      case 16:
        fields.Share = reader.uint32();
        break;
      case 24:
        fields.IsRefused = reader.bool();
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writeGroupShare(writer: WireWriter, fields: GroupShare): void {
  if (fields.Group) {
    writer.tag(10).string(fields.Group);
  }
  if (fields.Share) {
    writer.tag(16).uint32(fields.Share);
  }
  if (fields.IsRefused) {
    writer.tag(24).bool(fields.IsRefused);
  }
}

export interface Stance {
  Election: string;
  Kind: number;
  Term: WireInteger;
}

function noStance(): Stance {
  return { Election: '', Kind: 0, Term: 0 };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readStance(reader: WireReader, fields = noStance()): Stance {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10:
        fields.Election = reader.text();
        break;
      case 16:
        fields.Kind = reader.int32();
        break;
      case 24:
        fields.Term = reader.integer();
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writeStance(writer: WireWriter, fields: Stance): void {
  if (fields.Election) {
    writer.tag(10).string(fields.Election);
  }
  if (fields.Kind) {
    writer.tag(16).int32(fields.Kind);
  }
  if (fields.Term) {
    writer.tag(24).integer(fields.Term);
  }
}

export interface Invitation {
  Voter: string;
  Session: WireInteger;
  Elections: InvitedElection[];
}

function noInvitation(): Invitation {
  return { Voter: '', Session: 0, Elections: [] };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readInvitation(reader: WireReader, fields = noInvitation()): Invitation {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10:
        fields.Voter = reader.text();
        break;
      case 16:
        fields.Session = reader.integer();
        break;
      case 26:
        fields.Elections.push(reader.nested(readInvitedElection, undefined));
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writeInvitation(writer: WireWriter, fields: Invitation): void {
  if (fields.Voter) {
    writer.tag(10).string(fields.Voter);
  }
  if (fields.Session) {
    writer.tag(16).integer(fields.Session);
  }
  for (const each of fields.Elections) {
    writer.tag(26).fork();
    writeInvitedElection(writer, each);
    writer.ldelim();
  }
}

export interface InvitedElection {
  Election: string;
  Term: WireInteger;
}

function noInvitedElection(): InvitedElection {
  return { Election: '', Term: 0 };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readInvitedElection(reader: WireReader, fields = noInvitedElection()): InvitedElection {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10:
        fields.Election = reader.text();
        break;
      case 16:
        fields.Term = reader.integer();
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writeInvitedElection(writer: WireWriter, fields: InvitedElection): void {
  if (fields.Election) {
    writer.tag(10).string(fields.Election);
  }
  if (fields.Term) {
    writer.tag(16).integer(fields.Term);
  }
}

export interface Introduction {
  Voter: string;
  Journal: WireInteger;
  CreatedMs: WireInteger;
  List?: VoterList | undefined;
  HasBegun: boolean;
  Presence?: VoterPresence | undefined;
}

function noIntroduction(): Introduction {
  return { Voter: '', Journal: 0, CreatedMs: 0, List: undefined, HasBegun: false, Presence: undefined };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readIntroduction(reader: WireReader, fields = noIntroduction()): Introduction {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10:
        fields.Voter = reader.text();
        break;
      case 16:
        fields.Journal = reader.integer();
        break;
      case 24:
        fields.CreatedMs = reader.integer();
        break;
      case 34:
        fields.List = reader.nested(readVoterList, fields.List);
        break;
      case 40:
        fields.HasBegun = reader.bool();
        break;
      case 50:
        fields.Presence = reader.nested(readVoterPresence, fields.Presence);
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writeIntroduction(writer: WireWriter, fields: Introduction): void {
  if (fields.Voter) {
    writer.tag(10).string(fields.Voter);
  }
  if (fields.Journal) {
    writer.tag(16).integer(fields.Journal);
  }
  if (fields.CreatedMs) {
    writer.tag(24).integer(fields.CreatedMs);
  }
  if (fields.List !== undefined) {
    writer.tag(34).fork();
    writeVoterList(writer, fields.List);
    writer.ldelim();
  }
  if (fields.HasBegun) {
    writer.tag(40).bool(fields.HasBegun);
  }
  if (fields.Presence !== undefined) {
    writer.tag(50).fork();
    writeVoterPresence(writer, fields.Presence);
    writer.ldelim();
  }
}

export interface VoterPresence {
  Incarnation: WireInteger;
  Heard: WireInteger;
  PromiseMs: number;
}

function noVoterPresence(): VoterPresence {
  return { Incarnation: 0, Heard: 0, PromiseMs: 0 };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readVoterPresence(reader: WireReader, fields = noVoterPresence()): VoterPresence {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 8:
        fields.Incarnation = reader.integer();
        break;
      case 16:
        fields.Heard = reader.integer();
        break;
      case 24:
        fields.PromiseMs = reader.uint32();
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writeVoterPresence(writer: WireWriter, fields: VoterPresence): void {
  if (fields.Incarnation) {
    writer.tag(8).integer(fields.Incarnation);
  }
  if (fields.Heard) {
    writer.tag(16).integer(fields.Heard);
  }
  if (fields.PromiseMs) {
    writer.tag(24).uint32(fields.PromiseMs);
  }
}

export interface VoterList {
  Number: WireInteger;
  Seats: Seat[];
  SetId: WireInteger;
}

function noVoterList(): VoterList {
  return { Number: 0, Seats: [], SetId: 0 };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readVoterList(reader: WireReader, fields = noVoterList()): VoterList {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 8:
        fields.Number = reader.integer();
        break;
      case 18:
        fields.Seats.push(reader.nested(readSeat, undefined));
        break;
      case 24:
        fields.SetId = reader.integer();
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writeVoterList(writer: WireWriter, fields: VoterList): void {
  if (fields.Number) {
    writer.tag(8).integer(fields.Number);
  }
  for (const each of fields.Seats) {
    writer.tag(18).fork();
    writeSeat(writer, each);
    writer.ldelim();
  }
  if (fields.SetId) {
    writer.tag(24).integer(fields.SetId);
  }
}

export interface Seat {
  Voter: string;
  Journal: WireInteger;
}

function noSeat(): Seat {
  return { Voter: '', Journal: 0 };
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
        fields.Journal = reader.integer();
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
  if (fields.Journal) {
    writer.tag(16).integer(fields.Journal);
  }
}

export interface ListRequest {
  Round?: Round | undefined;
  List?: VoterList | undefined;
  Next?: VoterList | undefined;
}

function noListRequest(): ListRequest {
  return { Round: undefined, List: undefined, Next: undefined };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readListRequest(reader: WireReader, fields = noListRequest()): ListRequest {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10:
        fields.Round = reader.nested(readRound, fields.Round);
        break;
      case 18:
        fields.List = reader.nested(readVoterList, fields.List);
        break;
      case 26:
        fields.Next = reader.nested(readVoterList, fields.Next);
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writeListRequest(writer: WireWriter, fields: ListRequest): void {
  if (fields.Round !== undefined) {
    writer.tag(10).fork();
    writeRound(writer, fields.Round);
    writer.ldelim();
  }
  if (fields.List !== undefined) {
    writer.tag(18).fork();
    writeVoterList(writer, fields.List);
    writer.ldelim();
  }
  if (fields.Next !== undefined) {
    writer.tag(26).fork();
    writeVoterList(writer, fields.Next);
    writer.ldelim();
  }
}

export interface ListReply {
  To: WireInteger;
  Voter: string;
  Journal: WireInteger;
  Round?: Round | undefined;
  List?: VoterList | undefined;
  Accepted?: AcceptedList | undefined;
  GreatestTerm: WireInteger;
  PromiseMs: number;
}

function noListReply(): ListReply {
  return { To: 0, Voter: '', Journal: 0, Round: undefined, List: undefined, Accepted: undefined, GreatestTerm: 0, PromiseMs: 0 };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readListReply(reader: WireReader, fields = noListReply()): ListReply {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 8:
        fields.To = reader.integer();
        break;
      case 18:
        fields.Voter = reader.text();
        break;
      case 24:
        fields.Journal = reader.integer();
        break;
      case 34:
        fields.Round = reader.nested(readRound, fields.Round);
        break;
      case 42:
        fields.List = reader.nested(readVoterList, fields.List);
        break;
      case 50:
        fields.Accepted = reader.nested(readAcceptedList, fields.Accepted);
        break;
      case 56:
        fields.GreatestTerm = reader.integer();
        break;
      case 64:
        fields.PromiseMs = reader.uint32();
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writeListReply(writer: WireWriter, fields: ListReply): void {
  if (fields.To) {
    writer.tag(8).integer(fields.To);
  }
  if (fields.Voter) {
    writer.tag(18).string(fields.Voter);
  }
  if (fields.Journal) {
    writer.tag(24).integer(fields.Journal);
  }
  if (fields.Round !== undefined) {
    writer.tag(34).fork();
    writeRound(writer, fields.Round);
    writer.ldelim();
  }
  if (fields.List !== undefined) {
    writer.tag(42).fork();
    writeVoterList(writer, fields.List);
    writer.ldelim();
  }
  if (fields.Accepted !== undefined) {
    writer.tag(50).fork();
    writeAcceptedList(writer, fields.Accepted);
    writer.ldelim();
  }
  if (fields.GreatestTerm) {
    writer.tag(56).integer(fields.GreatestTerm);
  }
  if (fields.PromiseMs) {
    writer.tag(64).uint32(fields.PromiseMs);
  }
}

export interface Round {
  Number: WireInteger;
  Proposer: WireInteger;
}

function noRound(): Round {
  return { Number: 0, Proposer: 0 };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readRound(reader: WireReader, fields = noRound()): Round {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 8:
        fields.Number = reader.integer();
        break;
      case 16:
        fields.Proposer = reader.integer();
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writeRound(writer: WireWriter, fields: Round): void {
  if (fields.Number) {
    writer.tag(8).integer(fields.Number);
  }
  if (fields.Proposer) {
    writer.tag(16).integer(fields.Proposer);
  }
}

export interface AcceptedList {
  Round: WireInteger;
  List?: VoterList | undefined;
}

function noAcceptedList(): AcceptedList {
  return { Round: 0, List: undefined };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readAcceptedList(reader: WireReader, fields = noAcceptedList()): AcceptedList {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 8:
        fields.Round = reader.integer();
        break;
      case 18:
        fields.List = reader.nested(readVoterList, fields.List);
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writeAcceptedList(writer: WireWriter, fields: AcceptedList): void {
  if (fields.Round) {
    writer.tag(8).integer(fields.Round);
  }
  if (fields.List !== undefined) {
    writer.tag(18).fork();
    writeVoterList(writer, fields.List);
    writer.ldelim();
  }
}

export interface Question {
  Asker: WireInteger;
  Election: string;
}

function noQuestion(): Question {
  return { Asker: 0, Election: '' };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readQuestion(reader: WireReader, fields = noQuestion()): Question {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 8:
        fields.Asker = reader.integer();
        break;
      case 18:
        fields.Election = reader.text();
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writeQuestion(writer: WireWriter, fields: Question): void {
  if (fields.Asker) {
    writer.tag(8).integer(fields.Asker);
  }
  if (fields.Election) {
    writer.tag(18).string(fields.Election);
  }
}

export interface Report {
  Asker: WireInteger;
  Voter: string;
  Version: string;
  Voters: string[];
  HasBegun: boolean;
  WaitsFor: string[];
  Votes: boolean;
  InStepMs: WireInteger;
  PromiseMs: number;
  Pools: PoolReport[];
  Membership: number;
  ListNumber: WireInteger;
  List?: VoterList | undefined;
  ForeignVoters: string[];
  IsDuplicate: boolean;
}

function noReport(): Report {
  return { Asker: 0, Voter: '', Version: '', Voters: [], HasBegun: false, WaitsFor: [], Votes: false, InStepMs: 0, PromiseMs: 0, Pools: [], Membership: 0, ListNumber: 0, List: undefined, ForeignVoters: [], IsDuplicate: false };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readReport(reader: WireReader, fields = noReport()): Report {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 8:
        fields.Asker = reader.integer();
        break;
      case 18:
        fields.Voter = reader.text();
        break;
      case 26:
        fields.Version = reader.text();
        break;
      case 34:
        fields.Voters.push(reader.text());
        break;
      case 40:
        fields.HasBegun = reader.bool();
        break;
      case 50:
        fields.WaitsFor.push(reader.text());
        break;
      case 56:
        fields.Votes = reader.bool();
        break;
      case 64:
        fields.InStepMs = reader.integer();
        break;
      case 72:
        fields.PromiseMs = reader.uint32();
        break;
      case 82:
        fields.Pools.push(reader.nested(readPoolReport, undefined));
        break;
      case 88:
        fields.Membership = reader.int32();
        break;
      case 96:
        fields.ListNumber = reader.integer();
        break;
      case 106:
        fields.List = reader.nested(readVoterList, fields.List);
        break;
      case 114:
        fields.ForeignVoters.push(reader.text());
        break;
      case 120:
        fields.IsDuplicate = reader.bool();
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writeReport(writer: WireWriter, fields: Report): void {
  if (fields.Asker) {
    writer.tag(8).integer(fields.Asker);
  }
  if (fields.Voter) {
    writer.tag(18).string(fields.Voter);
  }
  if (fields.Version) {
    writer.tag(26).string(fields.Version);
  }
  for (const each of fields.Voters) {
    writer.tag(34).string(each);
  }
  if (fields.HasBegun) {
    writer.tag(40).bool(fields.HasBegun);
  }
  for (const each of fields.WaitsFor) {
    writer.tag(50).string(each);
  }
  if (fields.Votes) {
    writer.tag(56).bool(fields.Votes);
  }
  if (fields.InStepMs) {
    writer.tag(64).integer(fields.InStepMs);
  }
  if (fields.PromiseMs) {
    writer.tag(72).uint32(fields.PromiseMs);
  }
  for (const each of fields.Pools) {
    writer.tag(82).fork();
    writePoolReport(writer, each);
    writer.ldelim();
  }
  if (fields.Membership) {
    writer.tag(88).int32(fields.Membership);
  }
  if (fields.ListNumber) {
    writer.tag(96).integer(fields.ListNumber);
  }
  if (fields.List !== undefined) {
    writer.tag(106).fork();
    writeVoterList(writer, fields.List);
    writer.ldelim();
  }
  for (const each of fields.ForeignVoters) {
    writer.tag(114).string(each);
  }
  if (fields.IsDuplicate) {
    writer.tag(120).bool(fields.IsDuplicate);
  }
}

export interface PoolReport {
  Pool: string;
  MemberCount: number;
  ElectionCount: number;
  LedCount: number;
  Elections: ElectionReport[];
  Spreads: SpreadReport[];
}

function noPoolReport(): PoolReport {
  return { Pool: '', MemberCount: 0, ElectionCount: 0, LedCount: 0, Elections: [], Spreads: [] };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readPoolReport(reader: WireReader, fields = noPoolReport()): PoolReport {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10:
        fields.Pool = reader.text();
        break;
      case 16:
        fields.MemberCount = reader.uint32();
        break;
      case 24:
        fields.ElectionCount = reader.uint32();
        break;
      case 32:
        fields.LedCount = reader.uint32();
        break;
      case 42:
        fields.Elections.push(reader.nested(readElectionReport, undefined));
        break;
      case 50:
        fields.Spreads.push(reader.nested(readSpreadReport, undefined));
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writePoolReport(writer: WireWriter, fields: PoolReport): void {
  if (fields.Pool) {
    writer.tag(10).string(fields.Pool);
  }
  if (fields.MemberCount) {
    writer.tag(16).uint32(fields.MemberCount);
  }
  if (fields.ElectionCount) {
    writer.tag(24).uint32(fields.ElectionCount);
  }
  if (fields.LedCount) {
    writer.tag(32).uint32(fields.LedCount);
  }
  for (const each of fields.Elections) {
    writer.tag(42).fork();
    writeElectionReport(writer, each);
    writer.ldelim();
  }
  for (const each of fields.Spreads) {
    writer.tag(50).fork();
    writeSpreadReport(writer, each);
    writer.ldelim();
  }
}

export interface SpreadReport {
  Group: string;
  Shards: number;
  Holders: ShardHolderReport[];
}

function noSpreadReport(): SpreadReport {
  return { Group: '', Shards: 0, Holders: [] };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readSpreadReport(reader: WireReader, fields = noSpreadReport()): SpreadReport {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10:
        fields.Group = reader.text();
        break;
      case 16:
        fields.Shards = reader.uint32();
        break;
      case 26:
        fields.Holders.push(reader.nested(readShardHolderReport, undefined));
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writeSpreadReport(writer: WireWriter, fields: SpreadReport): void {
  if (fields.Group) {
    writer.tag(10).string(fields.Group);
  }
  if (fields.Shards) {
    writer.tag(16).uint32(fields.Shards);
  }
  for (const each of fields.Holders) {
    writer.tag(26).fork();
    writeShardHolderReport(writer, each);
    writer.ldelim();
  }
}

export interface ShardHolderReport {
  Member: string;
  Session: WireInteger;
  Led: number;
}

function noShardHolderReport(): ShardHolderReport {
  return { Member: '', Session: 0, Led: 0 };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readShardHolderReport(reader: WireReader, fields = noShardHolderReport()): ShardHolderReport {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10:
        fields.Member = reader.text();
        break;
      case 16:
        fields.Session = reader.integer();
        break;
      case 24:
        fields.Led = reader.uint32();
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writeShardHolderReport(writer: WireWriter, fields: ShardHolderReport): void {
  if (fields.Member) {
    writer.tag(10).string(fields.Member);
  }
  if (fields.Session) {
    writer.tag(16).integer(fields.Session);
  }
  if (fields.Led) {
    writer.tag(24).uint32(fields.Led);
  }
}

export interface ElectionReport {
  Election: string;
  Term: WireInteger;
  Leader?: LeaderReport | undefined;
}

function noElectionReport(): ElectionReport {
  return { Election: '', Term: 0, Leader: undefined };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readElectionReport(reader: WireReader, fields = noElectionReport()): ElectionReport {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10:
        fields.Election = reader.text();
        break;
      case 16:
        fields.Term = reader.integer();
        break;
      case 26:
        fields.Leader = reader.nested(readLeaderReport, fields.Leader);
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writeElectionReport(writer: WireWriter, fields: ElectionReport): void {
  if (fields.Election) {
    writer.tag(10).string(fields.Election);
  }
  if (fields.Term) {
    writer.tag(16).integer(fields.Term);
  }
  if (fields.Leader !== undefined) {
    writer.tag(26).fork();
    writeLeaderReport(writer, fields.Leader);
    writer.ldelim();
  }
}

export interface LeaderReport {
  Member: string;
  Session: WireInteger;
  PromiseLeftMs: number;
  Token: WireInteger;
}

function noLeaderReport(): LeaderReport {
  return { Member: '', Session: 0, PromiseLeftMs: 0, Token: 0 };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readLeaderReport(reader: WireReader, fields = noLeaderReport()): LeaderReport {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10:
        fields.Member = reader.text();
        break;
      case 16:
        fields.Session = reader.integer();
        break;
      case 24:
        fields.PromiseLeftMs = reader.uint32();
        break;
      case 32:
        fields.Token = reader.integer();
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writeLeaderReport(writer: WireWriter, fields: LeaderReport): void {
  if (fields.Member) {
    writer.tag(10).string(fields.Member);
  }
  if (fields.Session) {
    writer.tag(16).integer(fields.Session);
  }
  if (fields.PromiseLeftMs) {
    writer.tag(24).uint32(fields.PromiseLeftMs);
  }
  if (fields.Token) {
    writer.tag(32).integer(fields.Token);
  }
}

export interface StepDown {
  Election: string;
}

function noStepDown(): StepDown {
  return { Election: '' };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readStepDown(reader: WireReader, fields = noStepDown()): StepDown {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10:
        fields.Election = reader.text();
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writeStepDown(writer: WireWriter, fields: StepDown): void {
  if (fields.Election) {
    writer.tag(10).string(fields.Election);
  }
}

export interface JournalBatch {
  Records: JournalRecord[];
}

function noJournalBatch(): JournalBatch {
  return { Records: [] };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readJournalBatch(reader: WireReader, fields = noJournalBatch()): JournalBatch {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10:
        fields.Records.push(reader.nested(readJournalRecord, undefined));
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writeJournalBatch(writer: WireWriter, fields: JournalBatch): void {
  for (const each of fields.Records) {
    writer.tag(10).fork();
    writeJournalRecord(writer, each);
    writer.ldelim();
  }
}

export interface JournalRecord {
  Header?: JournalHeader | undefined;
  List?: VoterList | undefined;
  Begun?: Begun | undefined;
  Vote?: Vote | undefined;
  Floor?: Floor | undefined;
  Forget?: Forget | undefined;
  PromiseLength?: PromiseLength | undefined;
  Newcomer?: Newcomer | undefined;
  Round?: Round | undefined;
  Accepted?: AcceptedList | undefined;
}

function noJournalRecord(): JournalRecord {
  return { Header: undefined, List: undefined, Begun: undefined, Vote: undefined, Floor: undefined, Forget: undefined, PromiseLength: undefined, Newcomer: undefined, Round: undefined, Accepted: undefined };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readJournalRecord(reader: WireReader, fields = noJournalRecord()): JournalRecord {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10:
        fields = { ...noJournalRecord(), Header: reader.nested(readJournalHeader, fields.Header) };
        break;
      case 18:
        fields = { ...noJournalRecord(), List: reader.nested(readVoterList, fields.List) };
        break;
      case 26:
        fields = { ...noJournalRecord(), Begun: reader.nested(readBegun, fields.Begun) };
        break;
      case 34:
        fields = { ...noJournalRecord(), Vote: reader.nested(readVote, fields.Vote) };
        break;
      case 42:
        fields = { ...noJournalRecord(), Floor: reader.nested(readFloor, fields.Floor) };
        break;
      case 50:
        fields = { ...noJournalRecord(), Forget: reader.nested(readForget, fields.Forget) };
        break;
      case 58:
        fields = { ...noJournalRecord(), PromiseLength: reader.nested(readPromiseLength, fields.PromiseLength) };
        break;
      case 66:
        fields = { ...noJournalRecord(), Newcomer: reader.nested(readNewcomer, fields.Newcomer) };
        break;
      case 74:
        fields = { ...noJournalRecord(), Round: reader.nested(readRound, fields.Round) };
        break;
      case 82:
        fields = { ...noJournalRecord(), Accepted: reader.nested(readAcceptedList, fields.Accepted) };
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writeJournalRecord(writer: WireWriter, fields: JournalRecord): void {
  if (fields.Header !== undefined) {
    writer.tag(10).fork();
    writeJournalHeader(writer, fields.Header);
    writer.ldelim();
  }
  if (fields.List !== undefined) {
    writer.tag(18).fork();
    writeVoterList(writer, fields.List);
    writer.ldelim();
  }
  if (fields.Begun !== undefined) {
    writer.tag(26).fork();
    writeBegun(writer, fields.Begun);
    writer.ldelim();
  }
  if (fields.Vote !== undefined) {
    writer.tag(34).fork();
    writeVote(writer, fields.Vote);
    writer.ldelim();
  }
  if (fields.Floor !== undefined) {
    writer.tag(42).fork();
    writeFloor(writer, fields.Floor);
    writer.ldelim();
  }
  if (fields.Forget !== undefined) {
    writer.tag(50).fork();
    writeForget(writer, fields.Forget);
    writer.ldelim();
  }
  if (fields.PromiseLength !== undefined) {
    writer.tag(58).fork();
    writePromiseLength(writer, fields.PromiseLength);
    writer.ldelim();
  }
  if (fields.Newcomer !== undefined) {
    writer.tag(66).fork();
    writeNewcomer(writer, fields.Newcomer);
    writer.ldelim();
  }
  if (fields.Round !== undefined) {
    writer.tag(74).fork();
    writeRound(writer, fields.Round);
    writer.ldelim();
  }
  if (fields.Accepted !== undefined) {
    writer.tag(82).fork();
    writeAcceptedList(writer, fields.Accepted);
    writer.ldelim();
  }
}

export interface JournalHeader {
  Id: WireInteger;
  CreatedMs: WireInteger;
}

function noJournalHeader(): JournalHeader {
  return { Id: 0, CreatedMs: 0 };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readJournalHeader(reader: WireReader, fields = noJournalHeader()): JournalHeader {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 8:
        fields.Id = reader.integer();
        break;
      case 16:
        fields.CreatedMs = reader.integer();
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writeJournalHeader(writer: WireWriter, fields: JournalHeader): void {
  if (fields.Id) {
    writer.tag(8).integer(fields.Id);
  }
  if (fields.CreatedMs) {
    writer.tag(16).integer(fields.CreatedMs);
  }
}

export interface Begun {
  AllConfirmed: boolean;
}

function noBegun(): Begun {
  return { AllConfirmed: false };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readBegun(reader: WireReader, fields = noBegun()): Begun {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 8:
        fields.AllConfirmed = reader.bool();
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writeBegun(writer: WireWriter, fields: Begun): void {
  if (fields.AllConfirmed) {
    writer.tag(8).bool(fields.AllConfirmed);
  }
}

export interface Newcomer {
  OthersHaveBegun: boolean;
}

function noNewcomer(): Newcomer {
  return { OthersHaveBegun: false };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readNewcomer(reader: WireReader, fields = noNewcomer()): Newcomer {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 8:
        fields.OthersHaveBegun = reader.bool();
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writeNewcomer(writer: WireWriter, fields: Newcomer): void {
  if (fields.OthersHaveBegun) {
    writer.tag(8).bool(fields.OthersHaveBegun);
  }
}

export interface Vote {
  Pool: string;
  Election: string;
  Term: WireInteger;
  Session: WireInteger;
}

function noVote(): Vote {
  return { Pool: '', Election: '', Term: 0, Session: 0 };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readVote(reader: WireReader, fields = noVote()): Vote {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10:
        fields.Pool = reader.text();
        break;
      case 18:
        fields.Election = reader.text();
        break;
      case 24:
        fields.Term = reader.integer();
        break;
      case 32:
        fields.Session = reader.integer();
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writeVote(writer: WireWriter, fields: Vote): void {
  if (fields.Pool) {
    writer.tag(10).string(fields.Pool);
  }
  if (fields.Election) {
    writer.tag(18).string(fields.Election);
  }
  if (fields.Term) {
    writer.tag(24).integer(fields.Term);
  }
  if (fields.Session) {
    writer.tag(32).integer(fields.Session);
  }
}

export interface Floor {
  Pool: string;
  Term: WireInteger;
}

function noFloor(): Floor {
  return { Pool: '', Term: 0 };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readFloor(reader: WireReader, fields = noFloor()): Floor {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10:
        fields.Pool = reader.text();
        break;
      case 16:
        fields.Term = reader.integer();
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writeFloor(writer: WireWriter, fields: Floor): void {
  if (fields.Pool) {
    writer.tag(10).string(fields.Pool);
  }
  if (fields.Term) {
    writer.tag(16).integer(fields.Term);
  }
}

export interface Forget {
  Pool: string;
  Election: string;
}

function noForget(): Forget {
  return { Pool: '', Election: '' };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readForget(reader: WireReader, fields = noForget()): Forget {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10:
        fields.Pool = reader.text();
        break;
      case 18:
        fields.Election = reader.text();
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writeForget(writer: WireWriter, fields: Forget): void {
  if (fields.Pool) {
    writer.tag(10).string(fields.Pool);
  }
  if (fields.Election) {
    writer.tag(18).string(fields.Election);
  }
}

export interface PromiseLength {
  PromiseMs: number;
}

function noPromiseLength(): PromiseLength {
  return { PromiseMs: 0 };
}

/** Reads a message. Its fields replace those in `fields`, and unknown ones are skipped. */
export function readPromiseLength(reader: WireReader, fields = noPromiseLength()): PromiseLength {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 8:
        fields.PromiseMs = reader.uint32();
        break;
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function writePromiseLength(writer: WireWriter, fields: PromiseLength): void {
  if (fields.PromiseMs) {
    writer.tag(8).uint32(fields.PromiseMs);
  }
}

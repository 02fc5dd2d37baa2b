// Encodes and decodes replica messages, the payloads of entries, and the state in a snapshot.
import type { FromCluster } from '../../base/messages.ts';
import type { ReplicaMember } from '../../base/states.ts';
import { readId, refuse } from '../../wire/fields.ts';
import { readPayload, WireReader, WireWriter } from '../../wire/protobuf.ts';
import { listOf, MAX_ADDRESS_LENGTH } from '../core/membership/roster.ts';
import type { SeatList } from '../core/membership/seats.ts';
import type { LogEntry } from '../core/replication/log.ts';
import type { CommandBatch, ReplicaMessage } from '../core/replication/messages.ts';
import type { RememberedProposal } from '../core/replication/proposal-queue.ts';
import * as wire from './replica.pb.ts';

// ---------------------------------------------------------------- messages

/** @param sender supplies the cluster id (rule 40, founding). */
export function encodeReplicaMessage(message: ReplicaMessage, sender: FromCluster = message): Uint8Array {
  const { clusterId = 0 } = sender;
  const writer = new WireWriter();
  if (message.kind === 'appendRequest') writer.reserve(roomFor(message.entries));
  else if (message.kind === 'proposal') writer.reserve(bytesOf(message.batch.commands) + 2 * FIELDS_BYTES);
  else if (message.kind === 'snapshotPart')
    writer.reserve(message.data.length + message.leader.length + 4 * FIELDS_BYTES);
  return wire.writeEnvelope(wire.writeReplicaMessage(writer, toWire(message)), { clusterId }).payload();
}

/**
 * Decodes the result of {@link encodeReplicaMessage}. The result shares memory with `payload`.
 * @throws GraftError `MALFORMED_MESSAGE`, and nothing else, for any other bytes.
 */
export function decodeReplicaMessage(payload: Uint8Array): ReplicaMessage {
  const what = 'replica message';
  const message = fromWire(wire.checkReplicaMessage(what, readPayload(what, payload, wire.readReplicaMessage)));
  const { clusterId } = wire.checkEnvelope(what, readPayload(what, payload, wire.readEnvelope));
  if (clusterId !== 0) (message as { clusterId?: number }).clusterId = clusterId;
  return message;
}

function fromWire(message: ReturnType<typeof wire.checkReplicaMessage>): ReplicaMessage {
  switch (message.kind) {
    case 'appendRequest': {
      const { kind, term, leader, previousTerm, previousIndex, commitIndex, acknowledgedBy } = message;
      const previous = { term: previousTerm, index: previousIndex };
      const entries = message.entries.map((entry, at) => fromWireEntry(kind, entry, previousIndex + 1 + at));
      return { kind, term, leader, previous, commitIndex, acknowledgedBy, entries };
    }
    case 'snapshotPart': {
      const { lastTerm, lastIndex, ...part } = message;
      return { ...part, last: { term: lastTerm, index: lastIndex } };
    }
    case 'seatNotice':
      for (const { address } of [message, ...(message.answer?.addresses ?? [])]) checkAddress(message.kind, address);
      for (const { address } of message.answer?.configuredAddresses ?? []) checkAddress(message.kind, address);
      return { ...message, voters: message.voters && fromWireList(message.kind, message.voters) };
    case 'readAnswer':
      return carriedBy(message) ?? message;
    case 'proposal':
      fillEmptyBatch(message.batch);
      return message;
    default:
      return message;
  }
}

/** A `ReadAnswer` to no request, which carries the messages that have no kind of their own on the wire (rule 45, formats). */
const CARRIER = Object.freeze({ kind: 'readAnswer', origin: 0, serial: 0, index: 0 } as const);

function carriedBy({
  changeRequest,
  changeAnswer,
  space,
  comparison,
}: ReturnType<typeof wire.checkReadAnswer>): ReplicaMessage | undefined {
  if (changeRequest !== undefined) {
    checkAddress('changeRequest', changeRequest.address);
    return { ...changeRequest, kind: 'changeRequest' };
  }
  if (space !== undefined) return { kind: 'spaceNotice', ...space };
  if (comparison !== undefined) return { kind: 'comparison', ...comparison };
  if (changeAnswer === undefined) return undefined;
  const members = changeAnswer.members.map(({ lastHeardMs, entriesBehind, ...member }) => {
    return { ...member, lastHeardMs: lastHeardMs?.value, entriesBehind: entriesBehind?.value };
  });
  return { ...changeAnswer, kind: 'changeAnswer', members };
}

/** Most messages have the shape of their schema. */
function toWire(message: ReplicaMessage): wire.ReplicaMessage {
  if (message.kind === 'snapshotPart') {
    return { ...message, lastTerm: message.last.term, lastIndex: message.last.index };
  }
  if (message.kind === 'seatNotice') return { ...message, voters: message.voters && toWireList(message.voters) };
  if (message.kind === 'comparison') return { comparison: message, ...CARRIER };
  if (message.kind === 'spaceNotice') return { space: message, ...CARRIER };
  if (message.kind === 'changeRequest') return { ...CARRIER, changeRequest: message };
  if (message.kind === 'changeAnswer') {
    return { ...CARRIER, changeAnswer: { ...message, members: message.members.map(toWireMember) } };
  }
  if (message.kind !== 'appendRequest') return message;
  const { kind, term, leader, previous, commitIndex, acknowledgedBy } = message;
  const { term: previousTerm, index: previousIndex } = previous;
  const entries = message.entries.map(toWireEntry);
  return { kind, term, leader, previousTerm, previousIndex, commitIndex, entries, acknowledgedBy };
}

function checkAddress(what: string, address = ''): void {
  if (address.length <= MAX_ADDRESS_LENGTH) return;
  refuse(what, 'the length of Address', address.length, `${MAX_ADDRESS_LENGTH} at most`);
}

function toWireMember({ isActive = false, lastHeardMs, entriesBehind, ...member }: ReplicaMember): wire.MemberReport {
  const measure = (value: number | undefined) => (value === undefined ? undefined : { value: Math.round(value) });
  return { ...member, isActive, lastHeardMs: measure(lastHeardMs), entriesBehind: measure(entriesBehind) };
}

// ---------------------------------------------------------------- configurations

/** The version of an entry, a segment or a snapshot file that has this configuration (rule 45, formats). */
export function formatOf(list: SeatList | undefined): 1 | 2 {
  return list?.roster === undefined ? 1 : 2;
}

/**
 * A reader of format 1 would skip the roster and mistake `seats` for the whole configuration. Format 2 therefore stores
 * a `Seat` without an id, which makes it reject the list.
 */
export function toWireList(list: SeatList): wire.SeatList {
  return list.roster === undefined ? list : { ...list, seats: [{ storageId: 0 }] };
}

/** @throws GraftError `MALFORMED_MESSAGE`. */
export function fromWireList(what: string, list: ReturnType<typeof wire.checkSeatList>): SeatList {
  const { version, isInForce, roster } = list;
  if (roster === undefined) {
    const seats = list.seats.map(({ voter = '', storageId }) => ({ voter: readId(what, 'Voter', voter), storageId }));
    return { version, seats, isInForce };
  }
  const ids = roster.members.map(({ id }) => id);
  if (new Set(ids).size < ids.length) refuse(what, 'Members', ids.join(), 'each id once');
  if (!roster.members.some(({ role }) => role === 'voter')) refuse(what, 'Members', ids.join(), 'a voter among them');
  return { ...listOf(version, roster), isInForce };
}

// ---------------------------------------------------------------- entries

/** The latest entry version that this release can read. Version 0 had one command per entry. */
const ENTRY_VERSION = 2;

/** The overhead of an entry or a command batch in bytes, in nearly all cases. */
const FIELDS_BYTES = 32;

/** The maximum size of a command's tag and length within a batch. */
export const COMMAND_FRAME_BYTES = 4;

/** Estimates the encoded size of these entries in a write or a message. */
export function roomFor(entries: readonly LogEntry[]): number {
  return entries.reduce((sum, { payload }) => sum + payload.length + FIELDS_BYTES, 2 * FIELDS_BYTES);
}

/** Converts an entry for the disk or for a message. Messages omit the index. */
export function toWireEntry({ index, term, payload, voters }: LogEntry): wire.Entry & { readonly kind: 'entry' } {
  return { kind: 'entry', index, term, payload, voters: voters && toWireList(voters), version: formatOf(voters) };
}

/** @throws GraftError `MALFORMED_MESSAGE` for an entry of a newer version, which must not be skipped (rule 31, versions). */
export function fromWireEntry(
  what: string,
  { term, payload, voters, version }: ReturnType<typeof wire.checkAppendedEntry>,
  index: number,
): LogEntry {
  if (version > ENTRY_VERSION) {
    refuse(what, 'the version of an entry', version, `${ENTRY_VERSION}, the newest that this release knows`);
  }
  return voters === undefined ? { index, term, payload } : { index, term, payload, voters: fromWireList(what, voters) };
}

/** The size of these commands in a message, beyond the envelope of a single command. */
export function bytesOf(commands: readonly Uint8Array[]): number {
  return commands.reduce((sum, { length }) => sum + length + COMMAND_FRAME_BYTES, -COMMAND_FRAME_BYTES);
}

/** Encodes batches as the payloads of entries, with the leader's time. They share one block of memory. */
export function encodeCommandBatches(
  batches: readonly CommandBatch[],
  timeMs: number,
  resetsFirst = false,
  stepBeforeMs = 0,
): readonly Uint8Array[] {
  const writer = new WireWriter();
  writer.reserve(batches.reduce((sum, { commands }) => sum + bytesOf(commands) + FIELDS_BYTES, 0));
  const ends = batches.map(({ origin, serial, appliedIndex, commands }, at) => {
    const resetsChecksum = resetsFirst && at === 0;
    const clockStepMs = at === 0 ? stepBeforeMs : 0;
    const batch = { origin, serial, appliedIndex, timeMs, commands, resetsChecksum, clockStepMs };
    return wire.writeCommandBatch(writer, batch).pos;
  });
  const { buffer, byteOffset } = writer.payload();
  return ends.map((end, at) => {
    const start = ends[at - 1] ?? 0;
    return new Uint8Array(buffer, byteOffset + start, end - start);
  });
}

/**
 * Decodes the payload of an entry. The commands share memory with `payload`.
 * @throws GraftError `MALFORMED_MESSAGE`.
 */
export function decodeCommandBatch(payload: Uint8Array): CommandBatch {
  const batch = wire.checkCommandBatch('command', readPayload('command', payload, wire.readCommandBatch));
  fillEmptyBatch(batch);
  return batch;
}

/** Entries of version 0 omit the field if their one command is empty. */
function fillEmptyBatch({ commands }: { readonly commands: Uint8Array[] }): void {
  if (commands.length === 0) commands.push(new Uint8Array());
}

// ---------------------------------------------------------------- machine versions

/** A tag with wire type 7, which protobuf does not have. A reader without machine versions stops at it, and would skip a new field. */
const VERSION_TAG = 0x7f;
const VERSION_BYTES = 5;

/**
 * Encodes a machine version above 1 (rule 46, machine versions). It is the whole payload of the entry that raises the
 * version, and precedes the header of later snapshots.
 */
export function encodeMachineVersion(version: number): Uint8Array {
  const bytes = Buffer.alloc(VERSION_BYTES, VERSION_TAG);
  bytes.writeUInt32BE(version, 1);
  return bytes;
}

/** Returns the version at the start of a payload or a header, if there is one. */
export function machineVersionIn(bytes: Uint8Array): number | undefined {
  if (bytes[0] !== VERSION_TAG || bytes.length < VERSION_BYTES) return undefined;
  return Buffer.from(bytes.subarray(0, VERSION_BYTES)).readUInt32BE(1);
}

// ---------------------------------------------------------------- snapshot state

/** The library's own part of a snapshot. */
export interface StateHeader {
  readonly timeMs: number;
  /** The index that the state machine was given with the last command. */
  readonly commandIndex: number;
  readonly recentProposals: readonly RememberedProposal[];
  /** The latest configuration in the entries up to this point, if there is one. */
  readonly voters: SeatList | undefined;
  /** The machine version in effect. Default 1. */
  readonly machineVersion?: number | undefined;
  /** The checksum of all outcomes from the entry `since` on. A stored snapshot may lack it. */
  readonly outcomes?: { readonly since: number; readonly value: number } | undefined;
}

/** Encodes the first chunk of a snapshot's state. */
export function encodeStateHeader({ machineVersion = 1, ...header }: StateHeader): Uint8Array {
  const voters = header.voters && toWireList(header.voters);
  const fields = wire.writeStateHeader(new WireWriter(), { ...header, voters }).payload();
  return machineVersion === 1 ? fields : Buffer.concat([encodeMachineVersion(machineVersion), fields]);
}

export function decodeStateHeader(chunk: Uint8Array): StateHeader {
  const machineVersion = machineVersionIn(chunk);
  const fields = machineVersion === undefined ? chunk : chunk.subarray(VERSION_BYTES);
  const header = wire.checkStateHeader('state', wire.readStateHeader(new WireReader(fields)));
  const voters = header.voters && fromWireList('state', header.voters);
  return { ...header, voters, ...(machineVersion !== undefined && { machineVersion }) };
}

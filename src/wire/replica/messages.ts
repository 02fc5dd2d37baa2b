import { GraftError } from '../../base/errors.js';
import type { AppendRequest, CommandBatch, ReplicaMessage, SnapshotPart } from '../../core/replication/messages.js';
import { readId, readInteger, readTerm, refuse } from '../fields.js';
import { WireReader } from '../reader.js';
import { WireWriter } from '../writer.js';
import { fromWireRound, toWireRound } from './read-rounds.js';
import type * as wire from './replica.pb.js';
import { readCommandBatch, readReplicaMessage, writeCommandBatch, writeReplicaMessage } from './replica.pb.js';
import { FIELDS_BYTES, fromWireEntry, fromWireVoters, roomFor, toWireEntry, toWireVoters } from './voters.js';

/** The most bytes that tag and length take, for a command that shares its entry with others. */
export const COMMAND_FRAME_BYTES = 4;

/** Encodes a message from one node to another. */
export function encodeReplicaMessage(message: ReplicaMessage): Uint8Array {
  const writer = new WireWriter();
  if (message.kind === 'appendRequest') writer.reserve(roomFor(message.entries));
  writeReplicaMessage(writer, toWire(message));
  return writer.payload();
}

/**
 * Decodes the result of {@link encodeReplicaMessage}. The result shares its memory with `payload`.
 * @throws GraftError `MALFORMED_MESSAGE`, and nothing else, for any other bytes.
 */
export function decodeReplicaMessage(payload: Uint8Array): ReplicaMessage {
  return guarded('replica message', () => fromWire(readReplicaMessage(new WireReader(payload))));
}

/** Counts the bytes that commands take in a message, beyond the envelope of a single one. */
export function bytesOf(commands: readonly Uint8Array[]): number {
  return commands.reduce((sum, { length }) => sum + length + COMMAND_FRAME_BYTES, -COMMAND_FRAME_BYTES);
}

/** Encodes batches as the payloads of entries, with the leader's time. They share one block of memory. */
export function encodeCommandBatches(batches: readonly CommandBatch[], timeMs: number): readonly Uint8Array[] {
  const writer = new WireWriter();
  writer.reserve(batches.reduce((sum, { commands }) => sum + bytesOf(commands) + FIELDS_BYTES, 0));
  const ends = batches.map(({ origin, serial, appliedIndex, commands }) => {
    writeCommandBatch(writer, toWireBatch({ origin, serial, appliedIndex, timeMs, commands }));
    return writer.pos;
  });
  const { buffer, byteOffset } = writer.payload();
  return ends.map((end, at) => {
    const start = ends[at - 1] ?? 0;
    return new Uint8Array(buffer, byteOffset + start, end - start);
  });
}

/**
 * Decodes the payload of an entry. The commands are parts of `payload`.
 * @throws GraftError `MALFORMED_MESSAGE` for bytes that are no command.
 */
export function decodeCommandBatch(payload: Uint8Array): CommandBatch {
  return guarded('command', () => fromWireBatch(readCommandBatch(new WireReader(payload))));
}

function guarded<T>(what: string, read: () => T): T {
  try {
    return read();
  } catch (cause) {
    if (cause instanceof GraftError) throw cause;
    throw new GraftError('MALFORMED_MESSAGE', `malformed ${what}: it is no protobuf`, { cause });
  }
}

function toWire(message: ReplicaMessage): wire.ReplicaMessage {
  switch (message.kind) {
    case 'appendRequest':
      return { AppendRequest: toWireAppend(message) };
    case 'acknowledgement': {
      const { term, voter, matchIndex, commitIndex, storageId, isSeated } = message;
      return {
        Acknowledgement: {
          Term: term,
          Voter: voter,
          MatchIndex: matchIndex,
          CommitIndex: commitIndex,
          StorageId: storageId,
          Seated: isSeated,
        },
      };
    }
    case 'mismatch': {
      const { term, voter, previousIndex, lastIndex, storageId } = message;
      const place = { PreviousIndex: previousIndex, LastIndex: lastIndex };
      return { Mismatch: { Term: term, Voter: voter, ...place, StorageId: storageId } };
    }
    case 'proposal':
      return { Proposal: { From: message.from, Batch: toWireBatch(message.batch) } };
    case 'refusal':
      return {
        Refusal: { Origin: message.origin, Serial: message.serial, LongestCommand: message.longestCommand ?? 0 },
      };
    case 'readRequest':
      return {
        ReadRequest: { From: message.from, Origin: message.origin, Serial: message.serial, ByQuorum: message.byQuorum },
      };
    case 'readRound':
    case 'readRoundAnswer':
      return toWireRound(message);
    case 'readAnswer':
      return { ReadAnswer: { Origin: message.origin, Serial: message.serial, Index: message.index } };
    case 'snapshotPart':
      return { SnapshotPart: toWirePart(message) };
    case 'snapshotProgress': {
      const { term, voter, lastIndex, offset } = message;
      return { SnapshotProgress: { Term: term, Voter: voter, LastIndex: lastIndex, Offset: offset } };
    }
    case 'seatNotice': {
      const { voter, storageId, voters } = message;
      return { SeatNotice: { Voter: voter, StorageId: storageId, Voters: voters && toWireVoters(voters) } };
    }
  }
}

function toWireAppend(request: AppendRequest): wire.AppendRequest {
  const { term, leader, previous, commitIndex, entries, acknowledgedBy = 0 } = request;
  return {
    Term: term,
    Leader: leader,
    PreviousTerm: previous.term,
    PreviousIndex: previous.index,
    CommitIndex: commitIndex,
    AcknowledgedBy: acknowledgedBy,
    Entries: entries.map(toWireEntry),
  };
}

function toWirePart({ term, leader, last, length, offset, data }: SnapshotPart): wire.SnapshotPart {
  return {
    Term: term,
    Leader: leader,
    LastTerm: last.term,
    LastIndex: last.index,
    Length: length,
    Offset: offset,
    Data: data,
  };
}

function toWireBatch({ origin, serial, appliedIndex, timeMs, commands }: CommandBatch): wire.CommandBatch {
  return { Origin: origin, Serial: serial, AppliedIndex: appliedIndex, TimeMs: timeMs, Commands: [...commands] };
}

function fromWire(message: wire.ReplicaMessage): ReplicaMessage {
  const { AppendRequest, Acknowledgement, Mismatch, Proposal, Refusal, ReadRequest, ReadAnswer } = message;
  const { SnapshotPart, SnapshotProgress, SeatNotice } = message;
  if (AppendRequest !== undefined) return fromWireAppend(AppendRequest);
  if (Acknowledgement !== undefined) {
    const kind = 'acknowledgement';
    return {
      kind,
      term: readTerm(kind, Acknowledgement.Term),
      voter: readId(kind, 'Voter', Acknowledgement.Voter),
      matchIndex: readInteger(kind, 'MatchIndex', Acknowledgement.MatchIndex),
      commitIndex: readInteger(kind, 'CommitIndex', Acknowledgement.CommitIndex),
      storageId: readInteger(kind, 'StorageId', Acknowledgement.StorageId),
      isSeated: Acknowledgement.Seated,
    };
  }
  if (Mismatch !== undefined) {
    const kind = 'mismatch';
    return {
      kind,
      term: readTerm(kind, Mismatch.Term),
      voter: readId(kind, 'Voter', Mismatch.Voter),
      previousIndex: readInteger(kind, 'PreviousIndex', Mismatch.PreviousIndex),
      lastIndex: readInteger(kind, 'LastIndex', Mismatch.LastIndex),
      storageId: readInteger(kind, 'StorageId', Mismatch.StorageId),
    };
  }
  if (Proposal !== undefined) {
    const kind = 'proposal';
    const batch = Proposal.Batch ?? refuse(kind, 'Batch', undefined, 'a batch of commands');
    return { kind, from: readId(kind, 'From', Proposal.From), batch: fromWireBatch(batch) };
  }
  if (Refusal !== undefined) {
    const kind = 'refusal';
    const longest = readInteger(kind, 'LongestCommand', Refusal.LongestCommand);
    return { kind, ...readRequestId(kind, Refusal), longestCommand: longest > 0 ? longest : undefined };
  }
  if (ReadRequest !== undefined) {
    const kind = 'readRequest';
    return {
      kind,
      from: readId(kind, 'From', ReadRequest.From),
      ...readRequestId(kind, ReadRequest),
      byQuorum: ReadRequest.ByQuorum,
    };
  }
  if (ReadAnswer !== undefined) {
    const kind = 'readAnswer';
    return { kind, ...readRequestId(kind, ReadAnswer), index: readInteger(kind, 'Index', ReadAnswer.Index) };
  }
  if (SnapshotPart !== undefined) return fromWirePart(SnapshotPart);
  if (SnapshotProgress !== undefined) {
    const kind = 'snapshotProgress';
    return {
      kind,
      term: readTerm(kind, SnapshotProgress.Term),
      voter: readId(kind, 'Voter', SnapshotProgress.Voter),
      lastIndex: readInteger(kind, 'LastIndex', SnapshotProgress.LastIndex),
      offset: readInteger(kind, 'Offset', SnapshotProgress.Offset),
    };
  }
  if (SeatNotice !== undefined) {
    const kind = 'seatNotice';
    return {
      kind,
      voter: readId(kind, 'Voter', SeatNotice.Voter),
      storageId: readInteger(kind, 'StorageId', SeatNotice.StorageId),
      voters: SeatNotice.Voters && fromWireVoters(kind, SeatNotice.Voters),
    };
  }
  return (
    fromWireRound(message) ??
    refuse('replica message', 'Message', undefined, 'a message of a kind that this version knows')
  );
}

function fromWireAppend(request: wire.AppendRequest): AppendRequest {
  const kind = 'appendRequest';
  const index = readInteger(kind, 'PreviousIndex', request.PreviousIndex);
  return {
    kind,
    term: readTerm(kind, request.Term),
    leader: readId(kind, 'Leader', request.Leader),
    previous: { term: readInteger(kind, 'PreviousTerm', request.PreviousTerm), index },
    commitIndex: readInteger(kind, 'CommitIndex', request.CommitIndex),
    acknowledgedBy: readInteger(kind, 'AcknowledgedBy', request.AcknowledgedBy) || undefined,
    entries: request.Entries.map((entry, at) => {
      return fromWireEntry(kind, entry, { index: index + 1 + at, term: readTerm(kind, entry.Term) });
    }),
  };
}

function fromWirePart({ Term, Leader, LastTerm, LastIndex, Length, Offset, Data }: wire.SnapshotPart): SnapshotPart {
  const kind = 'snapshotPart';
  return {
    kind,
    term: readTerm(kind, Term),
    leader: readId(kind, 'Leader', Leader),
    last: { term: readTerm(kind, LastTerm), index: readInteger(kind, 'LastIndex', LastIndex) },
    length: readInteger(kind, 'Length', Length),
    offset: readInteger(kind, 'Offset', Offset),
    data: Data ?? new Uint8Array(),
  };
}

function fromWireBatch({ Origin, Serial, AppliedIndex, TimeMs, Commands }: wire.CommandBatch): CommandBatch {
  const kind = 'command';
  return {
    origin: readInteger(kind, 'Origin', Origin),
    serial: readInteger(kind, 'Serial', Serial),
    appliedIndex: readInteger(kind, 'AppliedIndex', AppliedIndex),
    timeMs: readInteger(kind, 'TimeMs', TimeMs),
    // Entries of version 0 leave the field out for a command without bytes.
    commands: Commands.length > 0 ? Commands : [new Uint8Array()],
  };
}

function readRequestId(kind: string, { Origin, Serial }: Pick<wire.Refusal, 'Origin' | 'Serial'>) {
  return { origin: readInteger(kind, 'Origin', Origin), serial: readInteger(kind, 'Serial', Serial) };
}

import { GraftError } from '../../base/errors.js';
import { isClusterName } from '../../base/names.js';
import type { SeatList } from '../../core/membership/seats.js';
import type { HardState, LogIndex, LogRecord } from '../../core/replication/log.js';
import { readId, readInteger, readOptionalId, refuse } from '../../wire/fields.js';
import { WireReader } from '../../wire/reader.js';
import type * as wire from '../../wire/replica/replica.pb.js';
import { readLogWrite, writeLogWrite } from '../../wire/replica/replica.pb.js';
import { fromWireEntry, fromWireVoters, roomFor, toWireEntry, toWireVoters } from '../../wire/replica/voters.js';
import { WireWriter } from '../../wire/writer.js';
import type { ReusedMemory } from '../wal/reused-memory.js';
import type { LogOwner } from './log-storage.js';

/** The newest version of the format, and the only one so far. */
const VERSION = 1;

/** The beginning of a segment: its owner, and the log before its first write. */
export interface SegmentHeader {
  readonly owner: LogOwner;
  /** The number of the segment's first write. The writes of a log are counted from 0. */
  readonly firstWrite: number;
  readonly nextIndex: LogIndex;
  readonly hardState: HardState;
  readonly voters: SeatList | undefined;
}

/** The content of one write. */
export interface LogWrite {
  readonly storageId: number;
  /** Present in the first write of a segment. */
  readonly header: SegmentHeader | undefined;
  readonly records: readonly LogRecord[];
}

/** Encodes a write. The result is valid until `memory` is used again. */
export function encodeWrite({ storageId, header, records }: LogWrite, memory: ReusedMemory): Uint8Array {
  const writer = new WireWriter();
  writer.buf = memory.take(roomFor(records.filter((record) => record.kind === 'entry')));
  const first = header === undefined ? [] : [{ Header: toWireHeader(header) }];
  writeLogWrite(writer, { StorageId: storageId, Records: [...first, ...records.map(toWire)] });
  return writer.payload();
}

/**
 * Decodes the result of {@link encodeWrite}.
 * @throws GraftError `MALFORMED_MESSAGE` for anything else.
 */
export function decodeWrite(payload: Uint8Array): LogWrite {
  const { StorageId, Records } = readWrite(payload);
  const header = Records[0]?.Header;
  return {
    storageId: readCount('StorageId', StorageId),
    header: header && fromWireHeader(header),
    records: (header === undefined ? Records : Records.slice(1)).map(fromWire),
  };
}

const KIND = 'log record';

function readWrite(payload: Uint8Array): wire.LogWrite {
  try {
    // A part of a Buffer costs far more than one of a plain array, and each entry needs one.
    return readLogWrite(new WireReader(new Uint8Array(payload.buffer, payload.byteOffset, payload.length)));
  } catch (cause) {
    throw new GraftError('MALFORMED_MESSAGE', 'malformed log record: it is no protobuf', { cause });
  }
}

function toWireHeader({ owner, firstWrite, nextIndex, hardState, voters }: SegmentHeader): wire.SegmentHeader {
  return {
    Version: VERSION,
    Cluster: owner.cluster,
    NodeId: owner.id,
    FirstWrite: firstWrite,
    NextIndex: nextIndex,
    HardState: toWireState(hardState),
    Voters: voters && toWireVoters(voters),
  };
}

function fromWireHeader(header: wire.SegmentHeader): SegmentHeader {
  const { Version, Cluster, NodeId, FirstWrite, NextIndex, HardState, Voters } = header;
  if (Version !== VERSION) refuse(KIND, 'Version', Version, `${VERSION}, the newest that this release knows`);
  return {
    owner: {
      cluster: isClusterName(Cluster) ? Cluster : refuse(KIND, 'Cluster', Cluster, 'the name of a cluster'),
      id: readId(KIND, 'NodeId', NodeId),
    },
    firstWrite: readInteger(KIND, 'FirstWrite', FirstWrite),
    nextIndex: readCount('NextIndex', NextIndex),
    hardState: fromWireState(HardState),
    voters: Voters && fromWireVoters(KIND, Voters),
  };
}

function toWireState({ term, votedFor }: HardState): wire.HardState {
  return { Term: term, VotedFor: votedFor ?? '' };
}

function fromWireState(state: wire.HardState | undefined): HardState {
  return {
    term: readInteger(KIND, 'Term', state?.Term ?? 0),
    votedFor: readOptionalId(KIND, 'VotedFor', state?.VotedFor ?? ''),
  };
}

function toWire(record: LogRecord): wire.LogRecord {
  switch (record.kind) {
    case 'hardState':
      return { HardState: toWireState(record) };
    case 'entry':
      return { Entry: toWireEntry(record) };
    case 'voters':
      return { Voters: toWireVoters(record) };
    case 'truncate':
      return { Truncate: { From: record.from } };
    case 'restart':
      return { Restart: { Next: record.next } };
  }
}

function fromWire({ HardState, Entry, Truncate, Restart, Voters }: wire.LogRecord): LogRecord {
  if (Entry !== undefined) {
    const position = { index: readCount('Index', Entry.Index), term: readInteger(KIND, 'Term', Entry.Term) };
    const { index, term, payload, voters } = fromWireEntry(KIND, Entry, position);
    return { kind: 'entry', index, term, payload, ...(voters && { voters }) };
  }
  if (Voters !== undefined) return { kind: 'voters', ...fromWireVoters(KIND, Voters) };
  if (HardState !== undefined) return { kind: 'hardState', ...fromWireState(HardState) };
  if (Truncate !== undefined) return { kind: 'truncate', from: readCount('From', Truncate.From) };
  if (Restart !== undefined) return { kind: 'restart', next: readCount('Next', Restart.Next) };
  return refuse(KIND, 'Record', undefined, 'a record of a kind that this version knows');
}

/** Reads a safe integer from 1. */
function readCount(field: string, value: wire.LogWrite['StorageId']): number {
  const count = readInteger(KIND, field, value);
  return count > 0 ? count : refuse(KIND, field, count, 'a safe integer from 1');
}

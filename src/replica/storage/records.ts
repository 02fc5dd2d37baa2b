import type { ReusedMemory } from '../../storage/files/reused-memory.ts';
import { refuse } from '../../wire/fields.ts';
import { readPayload, WireWriter } from '../../wire/protobuf.ts';
import type { SeatList } from '../core/membership/seats.ts';
import type { HardState, LogIndex, LogRecord } from '../core/replication/log.ts';
import { formatOf, fromWireEntry, fromWireList, roomFor, toWireEntry, toWireList } from '../wire/codec.ts';
import * as wire from '../wire/replica.pb.ts';
import type { LogOwner } from './log-storage.ts';

/** The newest version of the format. A segment has it once its configuration has format 2 (rule 45, formats). */
const VERSION = 2;
/** The version of the records in a host's shared log. */
const SHARED_VERSION = 1;
const WHAT = 'log record';

/** A segment's owner, and the state of the log before the segment's first write. */
export interface SegmentHeader {
  readonly owner: LogOwner;
  /** The number of the segment's first write. The writes of a log are counted from 0. */
  readonly firstWrite: number;
  readonly nextIndex: LogIndex;
  readonly hardState: HardState;
  readonly voters: SeatList | undefined;
  /** True in the shared log of a host. */
  readonly isShared?: boolean;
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
  const all: wire.LogRecord[] = records.map(toWire);
  if (header !== undefined) {
    const { owner, voters, isShared, ...state } = header;
    const versions = isShared ? { version: 0, sharedVersion: SHARED_VERSION } : { version: formatOf(voters) };
    const list = { ...versions, voters: voters && toWireList(voters) };
    all.unshift({ kind: 'header', cluster: owner.cluster, nodeId: owner.id, ...list, ...state });
  }
  return wire.writeLogWrite(writer, { storageId, records: all }).payload();
}

/**
 * Decodes the result of {@link encodeWrite}.
 * @throws GraftError `MALFORMED_MESSAGE` for anything else.
 */
export function decodeWrite(payload: Uint8Array): LogWrite {
  // Each entry needs a view of the payload, and a view of a Buffer costs far more than one of a plain array.
  const bytes = new Uint8Array(payload.buffer, payload.byteOffset, payload.length);
  const raw = readPayload(WHAT, bytes, wire.readLogWrite);
  const [head] = raw.records;
  // The version comes first: in a newer format, the other fields may mean something else.
  if (head?.kind === 'header') checkVersions(head.fields);
  const { storageId, records } = wire.checkLogWrite(WHAT, raw);
  const [first] = records;
  if (first?.kind !== 'header') return { storageId, header: undefined, records: records.map(fromWire) };
  const { cluster, nodeId, firstWrite, nextIndex, hardState = { term: 0, votedFor: undefined } } = first;
  const voters = first.voters && fromWireList(WHAT, first.voters);
  const header = { owner: { cluster, id: nodeId }, firstWrite, nextIndex, hardState, voters };
  const kind = first.sharedVersion === undefined ? undefined : { isShared: true };
  return { storageId, header: { ...header, ...kind }, records: records.slice(1).map(fromWire) };
}

function checkVersions({ version, sharedVersion }: wire.RawSegmentHeader): void {
  const known = 'the newest that this release knows';
  if (sharedVersion > SHARED_VERSION) refuse(WHAT, 'SharedVersion', sharedVersion, `${SHARED_VERSION}, ${known}`);
  if (version > VERSION || (version < 1 && sharedVersion < 1)) refuse(WHAT, 'Version', version, `${VERSION}, ${known}`);
}

export function toWire(record: LogRecord): wire.LogRecord {
  if (record.kind === 'entry') return toWireEntry(record);
  return record.kind === 'voters' ? { kind: 'voters', ...toWireList(record) } : record;
}

export function fromWire(record: ReturnType<typeof wire.checkLogRecord>): LogRecord {
  if (record.kind === 'header') return refuse(WHAT, 'Record', 'Header', 'a header only as the first record');
  if (record.kind === 'voters') return { kind: 'voters', ...fromWireList(WHAT, record) };
  if (record.kind !== 'entry') return record;
  const { index, term, payload, voters } = fromWireEntry(WHAT, record, record.index);
  return { kind: 'entry', index, term, payload, ...(voters && { voters }) };
}

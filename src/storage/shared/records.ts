import type { GroupNumber } from '../../base/names.js';
import type { SeatList } from '../../core/membership/seats.js';
import type { HardState, LogIndex, LogRecord } from '../../core/replication/log.js';
import { readPayload, WireWriter } from '../../wire/protobuf.js';
import { fromWireList, toWireList } from '../../wire/replica/codec.js';
import * as wire from '../../wire/replica/replica.pb.js';
import { fromWire, toWire } from '../segments/records.js';
import type { ReusedMemory } from '../files/reused-memory.js';

const WHAT = 'record of a shared log';
/** Generous for the fields of a record. The writer grows its buffer if a configuration needs more. */
const FIELDS_BYTES = 64;
const STATE_BYTES = 512;

/** Everything about a host's copy of a group, except its entries and snapshots. */
export interface CopyState {
  readonly label: string;
  readonly storageId: number;
  /** The index of the shared log's entry that created the copy. No other copy ever has the same one. */
  readonly generation: LogIndex;
  readonly hardState: HardState;
  readonly voters: SeatList | undefined;
  readonly firstIndex: LogIndex;
  readonly nextIndex: LogIndex;
}

/** One entry of the shared log. `SharedRecord` in proto/replica.proto describes the fields. */
export interface Change {
  readonly group: GroupNumber;
  readonly state?: CopyState | undefined;
  readonly records: readonly LogRecord[];
  readonly isMoved?: boolean;
  readonly dropUpTo?: LogIndex;
  readonly isRemoved?: boolean;
  readonly mark?: GroupNumber;
  readonly cleanedUpTo?: LogIndex;
}

/** Estimates the encoded size of a change. */
export function sizeOf({ state, records }: Change): number {
  let bytes = FIELDS_BYTES + (state === undefined ? 0 : STATE_BYTES + state.label.length);
  for (const record of records) bytes += FIELDS_BYTES + (record.kind === 'entry' ? record.payload.length : 0);
  return bytes;
}

/** Encodes changes into one block of memory. The results are valid until `memory` is used again. */
export function encodeChanges(changes: readonly Change[], memory: ReusedMemory): readonly Uint8Array[] {
  const writer = new WireWriter();
  writer.buf = memory.take(changes.reduce((sum, change) => sum + sizeOf(change), 0));
  const ends = changes.map((change) => {
    const state = change.state && { ...change.state, voters: change.state.voters && toWireList(change.state.voters) };
    return wire.writeSharedRecord(writer, { ...change, state, records: change.records.map(toWire) }).pos;
  });
  const { buffer, byteOffset } = writer.buf;
  return ends.map((end, at) => {
    const start = ends[at - 1] ?? 0;
    return new Uint8Array(buffer, byteOffset + start, end - start);
  });
}

/**
 * Decodes a change. The payloads of its entries are views of `payload`.
 * @throws GraftError `MALFORMED_MESSAGE`.
 */
export function decodeChange(payload: Uint8Array): Change {
  const change = wire.checkSharedRecord(WHAT, readPayload(WHAT, payload, wire.readSharedRecord));
  const state = change.state && {
    ...change.state,
    voters: change.state.voters && fromWireList(WHAT, change.state.voters),
  };
  return { ...change, state, records: change.records.map(fromWire) };
}

import type { GroupNumber } from '../../base/names.ts';
import type { SeatList } from '../../replica/core/membership/seats.ts';
import type { HardState, LogIndex, LogRecord } from '../../replica/core/replication/log.ts';
import { fromWire, toWire } from '../../replica/storage/records.ts';
import { fromWireList, toWireList } from '../../replica/wire/codec.ts';
import * as wire from '../../replica/wire/replica.pb.ts';
import type { ReusedMemory } from '../../storage/files/reused-memory.ts';
import { readPayload, WireWriter } from '../../wire/protobuf.ts';

const WHAT = 'record of a shared log';
/** Generous for the fields of a record. The writer grows its buffer if a configuration needs more. */
const FIELDS_BYTES = 64;
export const STATE_BYTES = 512;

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
  readonly isMoved?: boolean | undefined;
  readonly dropUpTo?: LogIndex | undefined;
  readonly isRemoved?: boolean | undefined;
  readonly mark?: GroupNumber | undefined;
  readonly cleanedUpTo?: LogIndex | undefined;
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
  // Here and below, the fields are listed because a spread costs more than encoding them.
  const ends = changes.map(({ group, state, records, isMoved, dropUpTo, isRemoved, mark, cleanedUpTo }) => {
    const wireState = state && { ...state, voters: state.voters && toWireList(state.voters) };
    const record = {
      group,
      state: wireState,
      records: records.map(toWire),
      isMoved,
      dropUpTo,
      isRemoved,
      mark,
      cleanedUpTo,
    };
    return wire.writeSharedRecord(writer, record).pos;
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
  const raw = readPayload(WHAT, payload, wire.readSharedRecord);
  const {
    group,
    state: found,
    records,
    isMoved,
    dropUpTo,
    isRemoved,
    mark,
    cleanedUpTo,
  } = wire.checkSharedRecord(WHAT, raw);
  const state = found && { ...found, voters: found.voters && fromWireList(WHAT, found.voters) };
  return { group, state, records: records.map(fromWire), isMoved, dropUpTo, isRemoved, mark, cleanedUpTo };
}

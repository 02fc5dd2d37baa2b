import { refuse } from '../../wire/fields.ts';
import { readPayload, WireWriter } from '../../wire/protobuf.ts';
import type { JournalHeader, JournalRecord } from '../core/voter/journal.ts';
import * as wire from '../wire/pool.pb.ts';

/** The contents of one write. The first write of a file also has the journal's identity. */
export interface JournalBatch {
  readonly header: JournalHeader | undefined;
  readonly records: readonly JournalRecord[];
}

const WHAT = 'journal record';

export function encodeRecords({ header, records }: JournalBatch): Uint8Array {
  const first: wire.JournalRecord[] = header === undefined ? [] : [{ kind: 'header', ...header }];
  return wire.writeJournalBatch(new WireWriter(), { records: [...first, ...records.map(toWire)] }).payload();
}

/**
 * Decodes the result of {@link encodeRecords}.
 * @throws GraftError `MALFORMED_MESSAGE` for anything else.
 */
export function decodeRecords(payload: Uint8Array): JournalBatch {
  const { records } = wire.checkJournalBatch(WHAT, readPayload(WHAT, payload, wire.readJournalBatch));
  const [first] = records;
  if (first?.kind !== 'header') return { header: undefined, records: records.map(fromWire) };
  return { header: { id: first.id, createdMs: first.createdMs }, records: records.slice(1).map(fromWire) };
}

/** Two records have a constant field on the wire, and none in memory. */
function toWire(record: JournalRecord): wire.JournalRecord {
  if (record.kind === 'begun') return { kind: 'begun', allConfirmed: true };
  return record.kind === 'newcomer' ? { kind: 'newcomer', othersHaveBegun: true } : record;
}

function fromWire(record: ReturnType<typeof wire.checkJournalRecord>): JournalRecord {
  if (record.kind === 'header') return refuse(WHAT, 'Record', 'Header', 'a header only as the first record');
  return record.kind === 'begun' || record.kind === 'newcomer' ? { kind: record.kind } : record;
}

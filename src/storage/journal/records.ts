import { GraftError } from '../../base/errors.js';
import { isPoolName, type PoolName } from '../../core/pool/ids.js';
import type { JournalHeader, JournalRecord } from '../../core/pool/voter/journal.js';
import { readInteger, refuse } from '../../wire/fields.js';
import { fromAcceptedList, fromRound, readElection } from '../../wire/pool/decode.js';
import { toAcceptedList, toRound } from '../../wire/pool/encode.js';
import type * as wire from '../../wire/pool/pool.pb.js';
import { readJournalBatch, writeJournalBatch } from '../../wire/pool/pool.pb.js';
import { fromVoterList, readCount, toVoterList } from '../../wire/pool/voter-list.js';
import { WireReader } from '../../wire/reader.js';
import { WireWriter } from '../../wire/writer.js';

/** The content of one write: records in order. The first write of a journal also has its identity. */
export interface JournalBatch {
  readonly header: JournalHeader | undefined;
  readonly records: readonly JournalRecord[];
}

export function encodeRecords({ header, records }: JournalBatch): Uint8Array {
  const writer = new WireWriter();
  const first = header === undefined ? [] : [{ Header: { Id: header.id, CreatedMs: header.createdMs } }];
  writeJournalBatch(writer, { Records: [...first, ...records.map(toWire)] });
  return writer.payload();
}

/**
 * Decodes the result of {@link encodeRecords}.
 * @throws GraftError `MALFORMED_MESSAGE` for anything else.
 */
export function decodeRecords(payload: Uint8Array): JournalBatch {
  const [first, ...others] = readBatch(payload);
  if (first?.Header === undefined)
    return { header: undefined, records: (first ? [first, ...others] : []).map(fromWire) };
  const header = { id: readCount(KIND, 'Id', first.Header.Id), createdMs: readTime(first.Header.CreatedMs) };
  return { header, records: others.map(fromWire) };
}

const KIND = 'journal record';

function readBatch(payload: Uint8Array): readonly wire.JournalRecord[] {
  try {
    return readJournalBatch(new WireReader(payload)).Records;
  } catch (cause) {
    throw new GraftError('MALFORMED_MESSAGE', 'malformed journal record: it is no protobuf', { cause });
  }
}

function toWire(record: JournalRecord): wire.JournalRecord {
  switch (record.kind) {
    case 'list':
      return { List: toVoterList(record.list) };
    case 'begun':
      return { Begun: { AllConfirmed: true } };
    case 'newcomer':
      return { Newcomer: { OthersHaveBegun: true } };
    case 'round':
      return { Round: toRound(record.round) };
    case 'accepted':
      return { Accepted: toAcceptedList(record) };
    case 'promise':
      return { PromiseLength: { PromiseMs: record.promiseMs } };
    case 'vote': {
      const { pool, election, term, session } = record;
      return { Vote: { Pool: pool, Election: election, Term: term, Session: session } };
    }
    case 'floor':
      return { Floor: { Pool: record.pool, Term: record.floor } };
    case 'forget':
      return { Forget: { Pool: record.pool, Election: record.election } };
  }
}

function fromWire(record: wire.JournalRecord): JournalRecord {
  const { List, Begun, Vote, Floor, Forget, PromiseLength, Newcomer, Round, Accepted } = record;
  if (Vote !== undefined) {
    return {
      kind: 'vote',
      pool: readPool(Vote.Pool),
      election: readElection(KIND, Vote.Election),
      term: readCount(KIND, 'Term', Vote.Term),
      session: readCount(KIND, 'Session', Vote.Session),
    };
  }
  if (Floor !== undefined)
    return { kind: 'floor', pool: readPool(Floor.Pool), floor: readCount(KIND, 'Term', Floor.Term) };
  if (Forget !== undefined) {
    return { kind: 'forget', pool: readPool(Forget.Pool), election: readElection(KIND, Forget.Election) };
  }
  if (List !== undefined) return { kind: 'list', list: fromVoterList(KIND, List) };
  if (Begun !== undefined) return { kind: 'begun' };
  if (Newcomer !== undefined) return { kind: 'newcomer' };
  if (Round !== undefined) return { kind: 'round', round: fromRound(KIND, Round) };
  if (Accepted !== undefined) return { kind: 'accepted', ...fromAcceptedList(KIND, Accepted) };
  if (PromiseLength !== undefined) return { kind: 'promise', promiseMs: PromiseLength.PromiseMs };
  return refuse(KIND, 'Record', undefined, 'a record of a kind that this version knows');
}

function readTime(value: wire.JournalHeader['CreatedMs']): number {
  return readInteger(KIND, 'CreatedMs', value);
}

function readPool(value: string): PoolName {
  return isPoolName(value) ? value : refuse(KIND, 'Pool', value, 'the name of a pool');
}

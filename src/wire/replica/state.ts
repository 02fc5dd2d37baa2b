import { GraftError } from '../../base/errors.js';
import type { SeatList } from '../../core/membership/seats.js';
import type { RememberedProposal } from '../../core/replication/recent-proposals.js';
import { readInteger } from '../fields.js';
import { WireReader } from '../reader.js';
import { WireWriter } from '../writer.js';
import { readStateHeader, writeStateHeader } from './replica.pb.js';
import { fromWireVoters, toWireVoters } from './voters.js';

/** The part of a snapshot that is not the user's. */
export interface StateHeader {
  readonly timeMs: number;
  /** The index that the state machine was given with the last command. */
  readonly commandIndex: number;
  readonly recentProposals: readonly RememberedProposal[];
  /** The newest list of voters in the entries up to there; undefined if none has one. */
  readonly voters: SeatList | undefined;
}

/** Encodes the beginning of a state, as its first chunk. */
export function encodeStateHeader({ timeMs, commandIndex, recentProposals, voters }: StateHeader): Uint8Array {
  const writer = new WireWriter();
  writeStateHeader(writer, {
    TimeMs: timeMs,
    CommandIndex: commandIndex,
    RecentProposals: recentProposals.map(({ origin, serial, index }) => ({
      Origin: origin,
      Serial: serial,
      Index: index,
    })),
    Voters: voters && toWireVoters(voters),
  });
  return writer.payload();
}

/** Decodes the result of {@link encodeStateHeader}. */
export function decodeStateHeader(chunk: Uint8Array): StateHeader {
  const { TimeMs, CommandIndex, RecentProposals, Voters } = readStateHeader(new WireReader(chunk));
  return {
    timeMs: readInteger('state', 'TimeMs', TimeMs),
    commandIndex: readInteger('state', 'CommandIndex', CommandIndex),
    recentProposals: RecentProposals.map(({ Origin, Serial, Index }) => ({
      origin: readInteger('state', 'Origin', Origin),
      serial: readInteger('state', 'Serial', Serial),
      index: readInteger('state', 'Index', Index),
    })),
    voters: Voters && fromWireVoters('state', Voters),
  };
}

/** Returns the newest list of voters that the entries before a snapshot have; undefined if none has one. */
export function votersIn(state: Uint8Array): SeatList | undefined {
  return decodeStateHeader(splitChunks(state).next().value ?? new Uint8Array()).voters;
}

const LENGTH_BYTES = 4;

/** Joins chunks, each with its length before it. */
export function joinChunks(chunks: readonly Uint8Array[]): Uint8Array {
  const joined = Buffer.alloc(chunks.reduce((sum, { length }) => sum + LENGTH_BYTES + length, 0));
  let at = 0;
  for (const chunk of chunks) {
    at = joined.writeUInt32BE(chunk.length, at);
    joined.set(chunk, at);
    at += chunk.length;
  }
  return joined;
}

/**
 * Takes chunks apart that were joined.
 * @throws GraftError `MALFORMED_MESSAGE` when they were cut.
 */
export function* splitChunks(joined: Uint8Array): Generator<Uint8Array, void, void> {
  const bytes = Buffer.from(joined.buffer, joined.byteOffset, joined.length);
  for (let at = 0; at < bytes.length; ) {
    const start = at + LENGTH_BYTES;
    const end = start <= bytes.length ? start + bytes.readUInt32BE(at) : Number.POSITIVE_INFINITY;
    if (end > bytes.length) throw new GraftError('MALFORMED_MESSAGE', `malformed state: it is cut at byte ${at}`);
    yield new Uint8Array(bytes.subarray(start, end));
    at = end;
  }
}

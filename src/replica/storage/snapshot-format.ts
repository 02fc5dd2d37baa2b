import { crc32 } from 'node:zlib';
import { causeText } from '../../base/errors.ts';
import type { ByteRange } from '../../storage/files/file-system.ts';
import {
  BATCH_BLOCK_BYTES,
  blocksOf,
  decodeOnlyHeader,
  encodeOnlyHeader,
  HEADER_BYTES,
  type OnlyBatch,
} from '../../storage/wal/batch-file.ts';
import { refuse } from '../../wire/fields.ts';
import { WireReader, WireWriter } from '../../wire/protobuf.ts';
import type { LogPosition } from '../core/replication/log.ts';
import { checkSnapshotFile, readSnapshotFile, writeSnapshotFile } from '../wire/replica.pb.ts';
import type { SnapshotPlace } from './log-storage.ts';

// The bytes of a snapshot file. A backup has the same format (docs/internals/replication.md, rule 42, backups).
//
//   | head: batch header, fields of SnapshotFile, length of the state | state | zeros up to a block boundary |

/** The newest version. A file has the format of the configuration in its state (rule 45, formats). */
const VERSION = 2;
/** The protobuf tag of `SnapshotFile.State`. */
const STATE_TAG = 42;
/** The tag of a field that readers skip as unknown. */
const PADDING_TAG = 50;
/** The tag of the storage id. Stored files may lack it. */
const STORAGE_ID_TAG = 56;
/** The tag and the length of the state take this much together with the padding, whatever the length is. */
const STATE_PREFIX_BYTES = 10;
const READ_BYTES = 1_048_576;

/** What the head of a file says about its state. */
export interface SnapshotLabel extends LogPosition {
  readonly cluster: string;
  readonly version: 1 | 2;
  /** The log that the file belongs to. A backup belongs to none. */
  readonly storageId?: number | undefined;
}

/** The length and the CRC-32 of the pieces of a state so far. */
export class StateDigest {
  bytes = 0;
  checksum = 0;

  add(piece: Uint8Array): void {
    this.bytes += piece.length;
    this.checksum = continueChecksum(this.checksum, piece);
  }
}

/** The bytes before and after the state in a file. */
export interface StateFrame {
  readonly head: Uint8Array;
  readonly tail: Uint8Array;
}

/** The length of the head does not depend on the state or the version. */
export function frameState(
  { cluster, version, term, index, storageId }: SnapshotLabel,
  state: Pick<StateDigest, 'bytes' | 'checksum'>,
): StateFrame {
  const prefix = new WireWriter().tag(STATE_TAG).integer(state.bytes).payload();
  const padding = new Uint8Array(STATE_PREFIX_BYTES - prefix.length);
  const file = { version, cluster, lastTerm: term, lastIndex: index, state: new Uint8Array() };
  const writer = writeSnapshotFile(new WireWriter(), file);
  if (storageId !== undefined) writer.tag(STORAGE_ID_TAG).integer(storageId);
  writer.tag(PADDING_TAG).bytes(padding);
  const fields = Buffer.concat([writer.payload(), prefix]);
  const length = fields.length + state.bytes;
  const header = encodeOnlyHeader(length, (seed) => combineChecksums(crc32(fields, seed), state));
  const tail = new Uint8Array(blocksOf(length) * BATCH_BLOCK_BYTES - HEADER_BYTES - length);
  return { head: Buffer.concat([header, fields]), tail };
}

function continueChecksum(checksum: number, piece: Uint8Array): number {
  // zlib resets the checksum when it is given no buffer.
  return piece.length === 0 ? checksum : crc32(piece, checksum);
}

/** The generator polynomial of CRC-32. The highest bit is the coefficient of x^0, as in all polynomials below. */
const POLYNOMIAL = 0xed_b8_83_20;
const X_TO_THE_8 = 0x00_80_00_00;

/**
 * Returns the checksum of two byte strings from that of each, as zlib's `crc32_combine` does, which Node.js does not expose.
 * The checksum of a file begins with its length, which is known only after the state has been written.
 */
function combineChecksums(first: number, second: Pick<StateDigest, 'bytes' | 'checksum'>): number {
  let shifted = first;
  let power = X_TO_THE_8;
  for (let rest = second.bytes; rest > 0; rest = Math.floor(rest / 2)) {
    if (rest % 2 === 1) shifted = multiply(shifted, power);
    power = multiply(power, power);
  }
  return (shifted ^ second.checksum) >>> 0;
}

/** Multiplies two polynomials over GF(2), modulo {@link POLYNOMIAL}. */
function multiply(one: number, other: number): number {
  let product = 0;
  let term = other;
  for (let bit = 31; bit >= 0; bit--) {
    if ((one >>> bit) & 1) product ^= term;
    term = term & 1 ? (term >>> 1) ^ POLYNOMIAL : term >>> 1;
  }
  return product;
}

/** Why a file cannot be used. */
export interface SnapshotDefect {
  /** `corrupt`: its length or checksum is wrong. `unknown`: it is another kind of file, or a newer release has written it. */
  readonly kind: 'corrupt' | 'unknown';
  readonly reason: string;
}

/** The bytes of a file, and the error for a defect in them. */
export interface SnapshotSource {
  readonly size: number;
  readAt(range: ByteRange): Promise<Uint8Array>;
  errorFor(defect: SnapshotDefect): Error;
}

/** What a verification has read. With these, a later read detects a fault before it reaches the end of the file. */
export interface VerifiedChecksums {
  /** Of the payload in the first block, which includes the position of the snapshot. */
  readonly start: number;
  /** The file's running checksum after each piece. */
  readonly pieces: readonly number[];
}

/** The only batch of a file, as it was read when the file was opened. */
interface OpenedBatch extends OnlyBatch {
  readonly startBytes: number;
  readonly startChecksum: number;
}

/** A file whose length is right. Its checksum is verified while it is read, so trust nothing in it before that. */
export class SnapshotFile {
  readonly cluster: string;
  readonly storageId: number | undefined;
  readonly place: SnapshotPlace;
  readonly #source: SnapshotSource;
  readonly #batch: OpenedBatch;
  #verified: VerifiedChecksums | undefined;

  private constructor(source: SnapshotSource, batch: OpenedBatch, fields: Uint8Array) {
    const { cluster, storageId, ...place } = decodeFields(fields, batch.length);
    this.cluster = cluster;
    this.storageId = storageId;
    this.place = place;
    this.#source = source;
    this.#batch = batch;
  }

  /** Reads the head. Rejects with an error of the source. */
  static async open(source: SnapshotSource): Promise<SnapshotFile> {
    const { size } = source;
    const corrupt = (reason: string): Error => source.errorFor({ kind: 'corrupt', reason });
    const start = await source.readAt({ position: 0, length: BATCH_BLOCK_BYTES });
    const batch = decodeOnlyHeader(start);
    if (batch === undefined) throw corrupt(`its ${size} bytes do not begin with the header of a snapshot`);
    if (size < batch.fileBytes) throw corrupt(`it is truncated, and has ${size} of ${batch.fileBytes} bytes`);
    if (size > batch.fileBytes) throw corrupt(`it has ${size} bytes instead of ${batch.fileBytes}`);
    const fields = start.subarray(HEADER_BYTES, HEADER_BYTES + batch.length);
    const opened = { ...batch, startBytes: fields.length, startChecksum: crc32(fields) };
    try {
      return new SnapshotFile(source, opened, fields);
    } catch (cause) {
      await verifyPayload(source, opened);
      throw source.errorFor({ kind: 'unknown', reason: causeText(cause) });
    }
  }

  /**
   * Afterwards the head can be trusted, and so can each piece that {@link read} yields.
   * @param earlier the result for an earlier opening. If the head is still the same, nothing is read.
   */
  async verify(earlier?: VerifiedChecksums): Promise<VerifiedChecksums> {
    const { startChecksum, checksum } = this.#batch;
    const isUnchanged = earlier?.start === startChecksum && earlier.pieces.at(-1) === checksum;
    this.#verified = isUnchanged ? earlier : await verifyPayload(this.#source, this.#batch);
    return this.#verified;
  }

  /** {@inheritDoc SnapshotReader.read} */
  read(): AsyncIterable<Uint8Array> {
    const checksums = [...(this.#verified?.pieces ?? [])];
    return readPayload(this.#source, this.#batch, this.#batch.length - this.place.bytes, checksums);
  }
}

/** Decodes the fields before the state, from the start of a payload of `length` bytes. */
function decodeFields(start: Uint8Array, length: number): SnapshotPlace & Omit<SnapshotLabel, 'version'> {
  const reader = new WireReader(start);
  let fieldsEnd = 0;
  let bytes = 0;
  let storageId: number | undefined;
  while (reader.pos < length) {
    const tag = reader.tag();
    if (tag === STATE_TAG) {
      bytes = Number(reader.integer());
      break;
    }
    if (tag === STORAGE_ID_TAG) storageId = Number(reader.integer());
    else reader.skipField(tag);
    fieldsEnd = reader.pos;
  }
  const raw = readSnapshotFile(new WireReader(start.subarray(0, fieldsEnd)));
  if (raw.version < 1 || raw.version > VERSION) refuse('snapshot', 'Version', raw.version, `at most ${VERSION}`);
  if (reader.pos + bytes !== length) refuse('snapshot', 'the length of State', bytes, `${length - reader.pos}`);
  const { cluster, lastTerm, lastIndex } = checkSnapshotFile('snapshot', raw);
  return { cluster, storageId, term: lastTerm, index: lastIndex, bytes };
}

async function verifyPayload(source: SnapshotSource, batch: OpenedBatch): Promise<VerifiedChecksums> {
  const pieces: number[] = [];
  // All of it is skipped, so one step reads to the end.
  await readPayload(source, batch, batch.length, pieces).next();
  return { start: batch.startChecksum, pieces };
}

/**
 * Yields the payload after its first `skipped` bytes. The last piece is held back unless the checksum is right.
 * @param checksums the running checksum after each piece. Those that are present must match, and the others are added.
 */
async function* readPayload(
  source: SnapshotSource,
  batch: OpenedBatch,
  skipped: number,
  checksums: number[],
): AsyncGenerator<Uint8Array> {
  let checksum = batch.headerChecksum;
  // Page faults make a fresh buffer cost more than its checksum, so a pass that yields nothing alternates between two.
  const isReusing = skipped === batch.length && skipped > 2 * READ_BYTES;
  const buffers = isReusing ? [Buffer.allocUnsafeSlow(READ_BYTES), Buffer.allocUnsafeSlow(READ_BYTES)] : [];
  const lengthAt = (at: number): number => Math.min(READ_BYTES, batch.length - at);
  const read = (at: number): Promise<Uint8Array> => {
    const range = { position: HEADER_BYTES + at, length: lengthAt(at), scratch: buffers[(at / READ_BYTES) % 2] };
    return source.readAt(range);
  };
  let at = 0;
  let reading = read(at);
  do {
    const length = lengthAt(at);
    const piece = await reading;
    if (at + length < batch.length) {
      // The next piece is read while this one is processed. A consumer that stops early never awaits it.
      reading = read(at + length);
      reading.catch(() => undefined);
    }
    checksum = continueChecksum(checksum, piece);
    checksums[at / READ_BYTES] ??= checksum;
    const expected = at + length === batch.length ? batch.checksum : checksums[at / READ_BYTES];
    // The head was decoded from a separate read, which the file's checksum does not cover.
    const hasOtherHead = at === 0 && crc32(piece.subarray(0, batch.startBytes)) !== batch.startChecksum;
    if (piece.length < length || checksum !== expected || hasOtherHead) {
      throw source.errorFor({ kind: 'corrupt', reason: 'its checksum does not match' });
    }
    if (at + length > skipped) yield piece.subarray(Math.max(0, skipped - at));
    at += length;
  } while (at < batch.length);
}

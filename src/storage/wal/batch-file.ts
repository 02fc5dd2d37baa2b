import { crc32 } from 'node:zlib';
import { OverwrittenFile, replaceFile } from '../files/durable-writes.js';
import type { LogFileHandle, LogFileSystem } from '../files/file-system.js';

/**
 * The bytes of a file of batches, each of them one durable write. A pool voter's journal is such a file, and so is a
 * segment of a replicated log.
 *
 * ```text
 * | batch 0                    | batch 1     | batch 2 | zeros: room for the next batches |
 * ^ block boundary             ^             ^         ^                      end of file ^
 * ```
 *
 * The file has its full length from the beginning, so that a write changes bytes and nothing else. That takes a fifth
 * of the time of a write that makes the file longer, and needs no room on the disk. Each batch begins in a new block,
 * so no write touches a block with an earlier batch: a disk may damage the block that it is writing to.
 */
export const BATCH_BLOCK_BYTES = 4096;

/**
 * The length of a header: magic number, number of the batch, length of the payload, blocks of the whole file, checksum
 * of everything else.
 */
const HEADER_BYTES = 20;
const CHECKSUM_AT = 16;
const MAGIC = 0xff_47_4a_01;

/** The position of a batch. */
export interface BatchPosition {
  /** The number of the batch: 0 for the first in a file, then rising by one. */
  readonly number: number;
  /** The length of the whole file, in blocks. It shows whether the file was cut short. */
  readonly fileBlocks: number;
  /**
   * The value with which the checksum begins: 0 for the first batch, and its checksum for all others. So a batch of
   * another file is never taken for one of this file. Nor is a payload that was made to look like a batch.
   */
  readonly seed: number;
}

/** A batch that was read. */
export interface Batch {
  readonly number: number;
  readonly fileBlocks: number;
  readonly checksum: number;
  readonly payload: Uint8Array;
}

/** A place where a file is not what was written. */
export interface Damage {
  /** The byte at which it begins. */
  readonly at: number;
  readonly expected: string;
  readonly found: string;
}

/** A batch, and its place in the file. */
export interface PlacedBatch extends BatchPlace {
  readonly payload: Uint8Array;
}

/** The content of a file of batches. */
export interface BatchFileContent {
  /** All batches before the first damage, in order. */
  readonly batches: readonly PlacedBatch[];
  /** Undefined for a whole file, and for one whose last batch was cut short by a crash. */
  readonly damage: Damage | undefined;
}

/** Returns the number of blocks for a batch with a payload of `length` bytes. */
export function blocksOf(length: number): number {
  return Math.ceil((HEADER_BYTES + length) / BATCH_BLOCK_BYTES);
}

/** Encodes a batch, as whole blocks. */
export function encodeBatch(
  { number, fileBlocks, seed }: BatchPosition,
  payload: Uint8Array,
  memory = new ReusedMemory(),
): Buffer {
  const bytes = memory.take(blocksOf(payload.length) * BATCH_BLOCK_BYTES).fill(0, HEADER_BYTES + payload.length);
  bytes.writeUInt32BE(MAGIC, 0);
  bytes.writeUInt32BE(number, 4);
  bytes.writeUInt32BE(payload.length, 8);
  bytes.writeUInt32BE(fileBlocks, 12);
  bytes.set(payload, HEADER_BYTES);
  bytes.writeUInt32BE(checksumOf(bytes, payload.length, seed), CHECKSUM_AT);
  return bytes;
}

/** The bytes with which a file of batches begins. */
export interface BatchFileImage {
  readonly bytes: Uint8Array;
  readonly fileBlocks: number;
  /** The number of blocks that the first batch takes. */
  readonly firstBlocks: number;
  /** The seed of all further batches. */
  readonly seed: number;
}

/** Makes a file that begins with `payload`, and has room for at least `roomBytes` of further batches. */
export function encodeBatchFile(payload: Uint8Array, roomBytes: number, memory = new ReusedMemory()): BatchFileImage {
  const first = encodeFirstBatch(payload, blocksOf(payload.length) + Math.ceil(roomBytes / BATCH_BLOCK_BYTES));
  const bytes = memory.take(first.fileBlocks * BATCH_BLOCK_BYTES).fill(0, first.bytes.length);
  bytes.set(first.bytes);
  return { ...first, bytes };
}

/**
 * Makes the first batch of a file, without the room after it. Batches with another seed may stand there in
 * place of zeros: they count as nothing.
 */
export function encodeFirstBatch(payload: Uint8Array, fileBlocks: number): BatchFileImage {
  const bytes = encodeBatch({ number: 0, fileBlocks, seed: 0 }, payload);
  return { bytes, fileBlocks, firstBlocks: blocksOf(payload.length), seed: bytes.readUInt32BE(CHECKSUM_AT) };
}

/**
 * Reads all batches of a file.
 *
 * A crash during a write leaves the last batch incomplete. Nothing that relied on it was sent, so it is skipped. Any
 * other incomplete batch is damage: something that others rely on may be missing.
 */
export function readBatches(file: Uint8Array): BatchFileContent {
  const first = readBatch(file, { at: 0, seed: 0 });
  if (first?.number !== 0) {
    const found = file.length === 0 ? '0 bytes' : `${file.length} bytes that do not`;
    return { batches: [], damage: { at: 0, expected: 'a file that begins with a write', found } };
  }
  const batches: PlacedBatch[] = [];
  const seed = first.checksum;
  let at = 0;
  for (let batch: Batch | undefined = first; batch !== undefined; batch = readBatch(file, { at, seed })) {
    if (batch.number !== batches.length) break;
    batches.push({ at, seed: at === 0 ? 0 : seed, payload: batch.payload });
    at += blocksOf(batch.payload.length) * BATCH_BLOCK_BYTES;
  }
  return { batches, damage: cutShort(file, first) ?? lostBatch(file, { at, seed, number: batches.length }) };
}

/** The place of a batch that is to be read. */
export interface BatchPlace {
  /** The byte at which it begins. */
  readonly at: number;
  /** See {@link BatchPosition}. */
  readonly seed: number;
}

/** Reads a batch. Returns undefined if there is none, or only a part of it. */
export function readBatch(file: Uint8Array, { at, seed }: BatchPlace): Batch | undefined {
  const bytes = Buffer.from(file.buffer, file.byteOffset, file.length);
  if (at + HEADER_BYTES > bytes.length || bytes.readUInt32BE(at) !== MAGIC) return undefined;
  const length = bytes.readUInt32BE(at + 8);
  const end = at + HEADER_BYTES + length;
  if (end > bytes.length) return undefined;
  const checksum = bytes.readUInt32BE(at + CHECKSUM_AT);
  if (checksum !== checksumOf(bytes.subarray(at), length, seed)) return undefined;
  return {
    checksum,
    number: bytes.readUInt32BE(at + 4),
    fileBlocks: bytes.readUInt32BE(at + 12),
    payload: bytes.subarray(at + HEADER_BYTES, end),
  };
}

function cutShort(file: Uint8Array, { fileBlocks }: Batch): Damage | undefined {
  const length = fileBlocks * BATCH_BLOCK_BYTES;
  if (file.length === length) return undefined;
  return { at: Math.min(file.length, length), expected: `${length} bytes`, found: `${file.length}` };
}

interface MissingBatch extends BatchPlace {
  readonly number: number;
}

/** Looks for a batch after the place where batch `number` should begin and does not. */
function lostBatch(file: Uint8Array, { at, seed, number }: MissingBatch): Damage | undefined {
  for (let later = at; later < file.length; later += BATCH_BLOCK_BYTES) {
    const batch = readBatch(file, { at: later, seed });
    if (batch === undefined) continue;
    return { at, expected: `batch ${number} at byte ${at}`, found: `batch ${batch.number} at byte ${later} after it` };
  }
  return undefined;
}

function checksumOf(batch: Uint8Array, length: number, seed: number): number {
  return crc32(batch.subarray(HEADER_BYTES, HEADER_BYTES + length), crc32(batch.subarray(0, CHECKSUM_AT), seed));
}

/** The arguments of {@link BatchFile.create}. */
export interface NewBatchFile {
  readonly fs: LogFileSystem;
  readonly path: string;
  /** The name that the file has until it is durable. If such a file exists, it is overwritten. */
  readonly temporaryFile: string;
  /** The open directory of the file. The caller keeps it open. */
  readonly directory: LogFileHandle;
  /** The first batch. */
  readonly payload: Uint8Array;
  /** The least room for further batches, in bytes. */
  readonly roomBytes: number;
  /** The memory in which writes are put together. Files that follow each other may share it. Default: its own. */
  readonly memory?: ReusedMemory;
}

/** The arguments of {@link BatchFile.reuse}. */
export interface ReusedBatchFile extends Required<Pick<NewBatchFile, 'fs' | 'path' | 'directory' | 'memory'>> {
  /** A file that nobody needs any more. It must have the length that `first` names, and no batch with the seed of `first`. */
  readonly spareFile: string;
  /** The result of `encodeFirstBatch`. */
  readonly first: BatchFileImage;
}

/** An open file of batches (see `batches.ts`), and the place of the next batch in it. Writes must not overlap. */
export class BatchFile {
  readonly #file: OverwrittenFile;
  readonly #fileBlocks: number;
  readonly #seed: number;
  readonly #memory: ReusedMemory;
  #number = 1;
  #nextBlock: number;

  private constructor(file: OverwrittenFile, { fileBlocks, firstBlocks, seed }: BatchFileImage, memory: ReusedMemory) {
    this.#memory = memory;
    this.#file = file;
    this.#fileBlocks = fileBlocks;
    this.#seed = seed;
    this.#nextBlock = firstBlocks;
  }

  /**
   * Makes a file that begins with `payload`, and resolves once it survives a power cut. A file that has the name already
   * is replaced: a crash leaves the old one or the new one. Rejects with the system's error.
   */
  static async create(start: NewBatchFile): Promise<BatchFile> {
    const { fs, path, temporaryFile, directory, payload, roomBytes, memory } = start;
    const image = encodeBatchFile(payload, roomBytes, memory);
    const handle = await replaceFile(fs, { file: path, temporaryFile, directory, bytes: image.bytes });
    try {
      return new BatchFile(await OverwrittenFile.of(fs, path, handle), image, memory ?? new ReusedMemory());
    } catch (error) {
      await handle.close();
      throw error;
    }
  }

  /** Does the same as {@link create}, with a file that is there already. Only the first batch has to be written then. */
  static async reuse(start: ReusedBatchFile): Promise<BatchFile> {
    const { fs, path, spareFile, directory, first, memory } = start;
    const handle = await fs.open(spareFile, 'r+');
    try {
      // The write comes first. Otherwise a crash could leave the new name with the former batches.
      await handle.overwrite(first.bytes, 0);
      await fs.rename(spareFile, path);
      await directory.sync();
      return new BatchFile(await OverwrittenFile.of(fs, path, handle), first, memory);
    } catch (error) {
      await handle.close().catch(() => undefined);
      throw error;
    }
  }

  /** The length of the file, in bytes. */
  get length(): number {
    return this.#fileBlocks * BATCH_BLOCK_BYTES;
  }

  /** The place of the next batch. */
  get next(): BatchPlace {
    return { at: this.#nextBlock * BATCH_BLOCK_BYTES, seed: this.#seed };
  }

  /** Tells whether there is room for another batch with a payload of `length` bytes. */
  hasRoomFor(length: number): boolean {
    return this.#nextBlock + blocksOf(length) <= this.#fileBlocks;
  }

  /**
   * Writes the next batch, for which there must be room. Resolves once it survives a power cut. After a rejection, with
   * the system's error, the file is closed, and nobody knows whether the batch is in it.
   * @returns false if the check of its name finds that somebody has removed the file, cut it, or put another in its
   *   place.
   */
  async append(payload: Uint8Array, { checksName = true } = {}): Promise<boolean> {
    const bytes = encodeBatch(
      { number: this.#number, fileBlocks: this.#fileBlocks, seed: this.#seed },
      payload,
      this.#memory,
    );
    const isThere = await this.#file.write({ position: this.next.at, bytes, checksName });
    this.#number += 1;
    this.#nextBlock += bytes.length / BATCH_BLOCK_BYTES;
    return isThere;
  }

  async close(): Promise<void> {
    await this.#file.close();
  }
}

/** The most bytes that are kept. A rare long write must not hold its memory for ever. */
const MOST_BYTES = 4 * 1_048_576;

/**
 * Memory for one write after the other. V8 counts each new buffer towards its next full garbage collection. With new
 * buffers, a busy log has several of those a second.
 */
export class ReusedMemory {
  #kept = Buffer.alloc(0);

  /** Returns `length` bytes, which may still hold an earlier write. They belong to the caller until the next call. */
  take(length: number): Buffer {
    if (length <= this.#kept.length) return this.#kept.subarray(0, length);
    const bytes = Buffer.alloc(length);
    if (length <= MOST_BYTES) this.#kept = bytes;
    return bytes;
  }
}

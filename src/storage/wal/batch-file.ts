import { crc32 } from 'node:zlib';
import { OverwrittenFile, replaceFile } from '../files/durable-writes.ts';
import { type BasicFileHandle, errnoOf, type LogFileSystem, readIfThere } from '../files/file-system.ts';
import { ReusedMemory } from '../files/reused-memory.ts';

/**
 * A batch file is a sequence of batches, one per durable write. A pool voter's journal is such a file, and so is a
 * segment of a replicated log.
 *
 * ```text
 * | batch 0                    | batch 1     | batch 2 | zeros: room for the next batches |
 * ^ block boundary             ^             ^         ^                      end of file ^
 * ```
 *
 * The file is preallocated, so a write changes data but no metadata. That takes a fifth of the time of a write that
 * extends the file, and needs no free disk space. Each batch starts in a new block, because a disk may corrupt the
 * block it is writing, and that must not affect an earlier batch.
 */
export const BATCH_BLOCK_BYTES = 4096;

/** A header has five uint32s: magic number, batch number, payload length, file length in blocks, and checksum. */
export const HEADER_BYTES = 20;
const CHECKSUM_AT = 16;
const LENGTH_RANGE = 2 ** 32;
const MAGIC = 0xff_47_4a_01;

export interface BatchPosition {
  /** Consecutive within a file, from 0. */
  readonly number: number;
  /** The length of the whole file in blocks, to detect truncation. */
  readonly fileBlocks: number;
  /**
   * The checksum's initial value: 0 for the first batch, and the first batch's checksum for all others. So neither a
   * batch of another file nor a payload crafted to look like a batch is mistaken for a batch of this file.
   */
  readonly seed: number;
}

export interface Batch {
  readonly number: number;
  readonly fileBlocks: number;
  readonly checksum: number;
  readonly payload: Uint8Array;
}

/** A place where a file differs from what was written. */
export interface Corruption {
  /** The byte offset. */
  readonly at: number;
  readonly expected: string;
  readonly found: string;
}

export interface PlacedBatch extends BatchPlace {
  readonly payload: Uint8Array;
}

export interface BatchFileContent {
  /** All batches before the first corruption, in order. */
  readonly batches: readonly PlacedBatch[];
  /** Undefined for an intact file, and for one whose last batch was torn by a crash. */
  readonly corruption: Corruption | undefined;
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
  writeHeader(bytes, { number, fileBlocks, length: payload.length });
  bytes.set(payload, HEADER_BYTES);
  bytes.writeUInt32BE(checksumOf(bytes, payload.length, seed), CHECKSUM_AT);
  return bytes;
}

/** Writes all fields but the checksum. */
function writeHeader(bytes: Buffer, header: Omit<BatchPosition, 'seed'> & { readonly length: number }): void {
  bytes.writeUInt32BE(MAGIC, 0);
  bytes.writeUInt32BE(header.number, 4);
  bytes.writeUInt32BE(header.length, 8);
  bytes.writeUInt32BE(header.fileBlocks, 12);
}

/** The header of a file that has a single batch, and no room for more. Such a payload may be longer than 4 GiB. */
export interface OnlyBatch {
  readonly length: number;
  readonly fileBytes: number;
  readonly checksum: number;
  /** The checksum of the header, which the payload continues. */
  readonly headerChecksum: number;
}

/** @param checksumFrom returns the checksum of the payload, continued from the given one. */
export function encodeOnlyHeader(length: number, checksumFrom: (headerChecksum: number) => number): Uint8Array {
  const header = Buffer.alloc(HEADER_BYTES);
  writeHeader(header, { number: 0, fileBlocks: blocksOf(length), length: length % LENGTH_RANGE });
  header.writeUInt32BE(checksumFrom(crc32(header.subarray(0, CHECKSUM_AT))), CHECKSUM_AT);
  return header;
}

/** Reads the header at the start of a file, without verifying it; undefined if there is none. */
export function decodeOnlyHeader(start: Uint8Array): OnlyBatch | undefined {
  const bytes = Buffer.from(start.buffer, start.byteOffset, start.length);
  if (bytes.length < HEADER_BYTES || bytes.readUInt32BE(0) !== MAGIC || bytes.readUInt32BE(4) !== 0) return undefined;
  const fileBytes = bytes.readUInt32BE(12) * BATCH_BLOCK_BYTES;
  // The field has the low 32 bits of the length. The length of the file gives the others.
  const low = bytes.readUInt32BE(8);
  const length = low + LENGTH_RANGE * Math.floor((fileBytes - HEADER_BYTES - low) / LENGTH_RANGE);
  if (length < 0) return undefined;
  const headerChecksum = crc32(bytes.subarray(0, CHECKSUM_AT));
  return { length, fileBytes, checksum: bytes.readUInt32BE(CHECKSUM_AT), headerChecksum };
}

/** The initial bytes of a batch file. */
export interface BatchFileImage {
  readonly bytes: Uint8Array;
  readonly fileBlocks: number;
  /** The number of blocks that the first batch takes. */
  readonly firstBlocks: number;
  /** The seed of all further batches. */
  readonly seed: number;
}

/** Encodes a file that begins with `payload` and has room for at least `roomBytes` of further batches. */
export function encodeBatchFile(payload: Uint8Array, roomBytes: number, memory = new ReusedMemory()): BatchFileImage {
  const first = encodeFirstBatch(payload, blocksOf(payload.length) + Math.ceil(roomBytes / BATCH_BLOCK_BYTES));
  const bytes = memory.takeZeros(first.fileBlocks * BATCH_BLOCK_BYTES);
  bytes.set(first.bytes);
  return { ...first, bytes };
}

/**
 * Encodes only the first batch of a file. The rest of the file may hold batches with another seed instead of zeros;
 * they are ignored.
 */
export function encodeFirstBatch(payload: Uint8Array, fileBlocks: number): BatchFileImage {
  const bytes = encodeBatch({ number: 0, fileBlocks, seed: 0 }, payload);
  return { bytes, fileBlocks, firstBlocks: blocksOf(payload.length), seed: bytes.readUInt32BE(CHECKSUM_AT) };
}

/**
 * Reads all batches of a file.
 *
 * A crash during a write leaves the last batch torn. Nothing that relied on it was sent, so it is skipped. Any other
 * incomplete batch is corruption: data that others rely on may be missing.
 */
export function readBatches(file: Uint8Array): BatchFileContent {
  const first = readBatch(file, { at: 0, seed: 0 });
  if (first?.number !== 0) {
    const found = file.length === 0 ? '0 bytes' : `${file.length} bytes that do not`;
    return { batches: [], corruption: { at: 0, expected: 'a file that begins with a write', found } };
  }
  const batches: PlacedBatch[] = [];
  const seed = first.checksum;
  let at = 0;
  for (let batch: Batch | undefined = first; batch !== undefined; batch = readBatch(file, { at, seed })) {
    if (batch.number !== batches.length) break;
    batches.push({ at, seed: at === 0 ? 0 : seed, payload: batch.payload });
    at += blocksOf(batch.payload.length) * BATCH_BLOCK_BYTES;
  }
  return { batches, corruption: checkLength(file, first) ?? findLostBatch(file, { at, seed, number: batches.length }) };
}

/** Where a batch is, and the seed needed to verify it. */
export interface BatchPlace {
  /** The byte offset. */
  readonly at: number;
  /** See {@link BatchPosition}. */
  readonly seed: number;
}

/** Reads a batch; undefined if it is absent or incomplete. */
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

function checkLength(file: Uint8Array, { fileBlocks }: Batch): Corruption | undefined {
  const length = fileBlocks * BATCH_BLOCK_BYTES;
  if (file.length === length) return undefined;
  return { at: Math.min(file.length, length), expected: `${length} bytes`, found: `${file.length}` };
}

interface MissingBatch extends BatchPlace {
  readonly number: number;
}

/** Searches for a valid batch beyond the place where batch `number` is missing. */
function findLostBatch(file: Uint8Array, { at, seed, number }: MissingBatch): Corruption | undefined {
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
  /** The file's name until it is durable. Replaced if it exists. */
  readonly temporaryFile: string;
  /** The open directory of the file. The caller keeps it open. */
  readonly directory: BasicFileHandle;
  /** The first batch. */
  readonly payload: Uint8Array;
  /** The minimum room for further batches. */
  readonly roomBytes: number;
  /** The buffer for assembling writes. Consecutive files may share one. Default: its own. */
  readonly memory?: ReusedMemory;
}

/** The arguments of {@link BatchFile.reuse}. */
export interface ReusedBatchFile extends Required<Pick<NewBatchFile, 'fs' | 'path' | 'directory' | 'memory'>> {
  /** An obsolete file. It must have the length given in `first`, and no batch with the seed of `first`. */
  readonly spareFile: string;
  /** The result of `encodeFirstBatch`. */
  readonly first: BatchFileImage;
}

/** The arguments of {@link BatchFile.resume}. */
export interface ResumedBatchFile extends Pick<NewBatchFile, 'fs' | 'path' | 'temporaryFile' | 'directory'> {
  /** The offset of the last batch that the caller has read. */
  readonly lastAt: number;
  /** True if nothing relies on that batch, so that a power cut may destroy it, or if it is the first, which stays as it is. */
  readonly isLastExpendable: boolean;
}

/** An open batch file, and the position of its next batch. Writes must not overlap. */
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
   * Creates a file that begins with `payload`, and resolves once it is durable. An existing file is replaced
   * atomically. Rejects with the system error.
   */
  static async create(options: NewBatchFile): Promise<BatchFile> {
    const { fs, path, temporaryFile, directory, payload, roomBytes, memory } = options;
    const image = encodeBatchFile(payload, roomBytes, memory);
    const handle = await replaceFile(fs, { file: path, temporaryFile, directory, bytes: image.bytes });
    try {
      return new BatchFile(await OverwrittenFile.of(fs, path, handle), image, memory ?? new ReusedMemory());
    } catch (error) {
      await handle.close();
      throw error;
    }
  }

  /** Like {@link create}, but recycles an existing file, so that only the first batch has to be written. */
  static async reuse(options: ReusedBatchFile): Promise<BatchFile> {
    const { fs, path, spareFile, directory, first, memory } = options;
    const handle = await fs.open(spareFile, 'r+');
    try {
      // Write before renaming, or a crash could leave the old batches under the new name.
      await handle.overwrite(first.bytes, 0);
      await fs.rename(spareFile, path);
      await directory.sync();
      return new BatchFile(await OverwrittenFile.of(fs, path, handle), first, memory);
    } catch (error) {
      await handle.close().catch(() => undefined);
      throw error;
    }
  }

  /**
   * Opens an existing file to append to it. Its last batch may be only in the page cache, so the file is replaced by a
   * durable copy. Overwriting that batch in place is unsafe if others rely on it, because a power cut could destroy it.
   * Rejects with the system error.
   */
  static async resume(options: ResumedBatchFile): Promise<BatchFile> {
    const { fs, path, temporaryFile, directory, lastAt, isLastExpendable } = options;
    const found = (await readIfThere(fs, path)) ?? new Uint8Array();
    const { batches, corruption } = readBatches(found);
    const [first, last] = [batches[0], batches.at(-1)];
    if (first === undefined || last?.at !== lastAt || corruption !== undefined) {
      throw new Error(`${path} has changed since it was read`);
    }
    const end = lastAt + blocksOf(last.payload.length) * BATCH_BLOCK_BYTES;
    const bytes = new Uint8Array(found).fill(0, end);
    const copy = await replaceFile(fs, { file: path, temporaryFile, directory, bytes }).catch(async (error) => {
      if (!isLastExpendable || !['ENOSPC', 'EDQUOT'].includes(errnoOf(error) ?? '')) throw error;
      // The copy may have failed after its rename.
      await directory.sync();
      return undefined;
    });
    const handle = copy ?? (await fs.open(path, 'r+'));
    try {
      // The first batch was durable before the file got its name.
      if (copy === undefined && lastAt > 0) await handle.overwrite(bytes.subarray(lastAt, end), lastAt);
      const image = encodeFirstBatch(first.payload, bytes.length / BATCH_BLOCK_BYTES);
      const file = new BatchFile(await OverwrittenFile.of(fs, path, handle), image, new ReusedMemory());
      file.#number = batches.length;
      file.#nextBlock = end / BATCH_BLOCK_BYTES;
      return file;
    } catch (error) {
      await handle.close().catch(() => undefined);
      throw error;
    }
  }

  /** The length of the file, in bytes. */
  get length(): number {
    return this.#fileBlocks * BATCH_BLOCK_BYTES;
  }

  get next(): BatchPlace {
    return { at: this.#nextBlock * BATCH_BLOCK_BYTES, seed: this.#seed };
  }

  /** Whether another batch with a payload of `length` bytes fits. */
  hasRoomFor(length: number): boolean {
    return this.#nextBlock + blocksOf(length) <= this.#fileBlocks;
  }

  /**
   * Writes the next batch, which must fit, and resolves once it is durable. On a system error, closes the file and
   * rejects; the batch may or may not be on disk.
   * @returns false if the file has been removed, truncated or replaced.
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

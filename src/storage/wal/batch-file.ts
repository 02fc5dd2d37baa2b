import type { LogFileHandle, LogFileSystem } from '../files/log-file-system.js';
import { OverwrittenFile } from '../files/overwritten-file.js';
import { replaceFile } from '../files/replace-file.js';
import {
  BATCH_BLOCK_BYTES,
  type BatchFileImage,
  type BatchPlace,
  blocksOf,
  encodeBatch,
  encodeBatchFile,
} from './batches.js';
import { ReusedMemory } from './reused-memory.js';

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

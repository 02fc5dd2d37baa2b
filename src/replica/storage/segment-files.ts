import { join } from 'node:path';
import { type LogFileHandle, unlessMissing } from '../../storage/files/file-system.ts';
import { ReusedMemory } from '../../storage/files/reused-memory.ts';
import { BATCH_BLOCK_BYTES, BatchFile, blocksOf, encodeFirstBatch } from '../../storage/wal/batch-file.ts';
import type { LogDirectory } from './log-directory.ts';

const SPARE_NAME = /^\d{16}\.spare$/;
/** Bounds the spares, so that a log that was once very long does not hold its disk space forever. */
const MAX_SPARES = 16;
/** Bounds how often one file is recycled, because all its seeds have to be remembered. */
const MAX_USES = 64;
/** The length of a segment on a nearly full disk, as a share of the usual one. */
export const SHORT_SHARE = 1 / 16;

/** The directory of a log, and the length of its segments. */
export interface SegmentDirectory extends LogDirectory {
  /**
   * The length of a new segment: a multiple of 4096, and longer if its first write needs that. Short segments are
   * compacted sooner; long ones are created less often.
   */
  readonly segmentBytes: number;
  /** How many files of compacted segments are kept for recycling. Default: 16. */
  readonly maxSpares?: (() => number) | undefined;
}

/** The file of a compacted segment. */
interface Spare {
  readonly path: string;
  /** The seeds of all batches that were ever written to it. Some of these batches are still there. */
  readonly seeds: readonly number[];
}

/**
 * Creates and removes segment files (docs/internals/storage.md#segments). A new file has to be zero-filled, so
 * the disk would write each byte twice. The file of an old segment is therefore kept as a *spare* and recycled.
 */
export class SegmentFiles {
  readonly #log: SegmentDirectory;
  /** The open directory of the log. */
  readonly #directory: LogFileHandle;
  /** The write buffer that all segments share. */
  readonly #memory = new ReusedMemory();
  /** The seeds in each segment that may become a spare, by path. Unknown for segments from before a restart. */
  readonly #seeds = new Map<string, readonly number[]>();
  readonly #spares: Spare[] = [];
  /** Set while there may be a spare's file that is not in the list. */
  #hasStrays = false;

  constructor(log: SegmentDirectory, directory: LogFileHandle) {
    this.#log = log;
    this.#directory = directory;
  }

  get spares(): number {
    return this.#spares.length;
  }

  /** Whether the limit has fallen below the number of spares, or their removal has failed. */
  get hasSurplus(): boolean {
    return this.#hasStrays || this.#spares.length > this.#maxSpares;
  }

  get #maxSpares(): number {
    return this.#log.maxSpares?.() ?? MAX_SPARES;
  }

  /** Creates a segment that begins with `payload`. Resolves and rejects like `BatchFile.create`. */
  async create(path: string, payload: Uint8Array): Promise<BatchFile> {
    const { fs, directory, segmentBytes } = this.#log;
    const common = { fs, path, directory: this.#directory, memory: this.#memory };
    const temporaryFile = join(directory, 'segment.tmp');
    const roomBytes = segmentBytes - blocksOf(payload.length) * BATCH_BLOCK_BYTES;
    if (roomBytes < 0) return await BatchFile.create({ ...common, temporaryFile, payload, roomBytes: 0 });
    const first = encodeFirstBatch(payload, segmentBytes / BATCH_BLOCK_BYTES);
    const spare = await this.#takeSpare(first.seed);
    // The last free space is needed for a snapshot, and for the copy that a start makes.
    if (spare === undefined && (await this.lacksRoomFor(2 * segmentBytes))) {
      return await BatchFile.create({ ...common, temporaryFile, payload, roomBytes: SHORT_SHARE * roomBytes });
    }
    const seeds = [...(spare?.seeds ?? []), first.seed];
    if (seeds.length < MAX_USES) this.#seeds.set(path, seeds);
    if (spare !== undefined) return await BatchFile.reuse({ ...common, spareFile: spare.path, first });
    return await BatchFile.create({ ...common, temporaryFile, payload, roomBytes });
  }

  /** False if that is unknown. */
  async lacksRoomFor(bytes: number): Promise<boolean> {
    const { fs, directory } = this.#log;
    if (fs.freeBytes === undefined) return false;
    return (await fs.freeBytes(directory).catch(() => Infinity)) < bytes;
  }

  /**
   * Removes the oldest segment from the log, and resolves once that is durable. Rejects with the system error, and can
   * then be retried.
   */
  async retire(path: string): Promise<void> {
    const { fs } = this.#log;
    const spare = path.replace(/\.log$/, '.spare');
    const seeds = this.#spares.length < this.#maxSpares ? this.#seeds.get(path) : undefined;
    // A retry keeps no spare, and removes the file under either name.
    this.#seeds.delete(path);
    if (seeds !== undefined) await unlessMissing(fs.rename(path, spare));
    else for (const name of [path, spare]) await fs.rm(name, { force: true });
    // Without this, a power cut could bring back this segment but not the next, leaving a gap that looks like
    // corruption. It could also come back with the bytes of a later segment.
    await this.#directory.sync();
    if (seeds !== undefined) this.#spares.push({ path: spare, seeds });
  }

  /** Removes all spares, including those from before a restart. Rejects with the system error. */
  async removeSpares(): Promise<void> {
    const { fs, directory } = this.#log;
    this.#spares.length = 0;
    this.#hasStrays = true;
    const names = (await fs.readdir(directory)).filter((name) => SPARE_NAME.test(name));
    for (const name of names) await fs.rm(join(directory, name), { force: true });
    this.#hasStrays = false;
  }

  /** Returns a spare for a segment with this seed, if there is a usable one. */
  async #takeSpare(seed: number): Promise<Spare | undefined> {
    const { fs, segmentBytes } = this.#log;
    const spare = this.#maxSpares > 0 ? this.#spares.shift() : undefined;
    if (spare === undefined) return undefined;
    // An operator who needs disk space may have removed or emptied the file.
    const isWhole = (await unlessMissing(fs.stat(spare.path, { bigint: true })))?.size === BigInt(segmentBytes);
    // Old batches with the same seed would pass for new ones, and could bring back an old term and vote.
    if (isWhole && !spare.seeds.includes(seed)) return spare;
    await fs.rm(spare.path, { force: true });
    return undefined;
  }
}

import { join } from 'node:path';
import { unlessMissing } from '../files/errno.js';
import type { LogFileHandle } from '../files/log-file-system.js';
import { BatchFile } from '../wal/batch-file.js';
import { BATCH_BLOCK_BYTES, blocksOf, encodeFirstBatch } from '../wal/batches.js';
import { ReusedMemory } from '../wal/reused-memory.js';
import type { LogDirectory } from './segments.js';

const SPARE_NAME = /^\d{16}\.spare$/;
/** The most spares that are kept. A log that was once very long must not hold its room for ever. */
const MOST_SPARES = 16;
/** The most segments that one file is used for. Their seeds have to be remembered. */
const MOST_USES = 64;

/** The directory of a log, and the length of its segments. */
export interface SegmentDirectory extends LogDirectory {
  /**
   * The length of a new segment, in bytes: a multiple of 4096. It is longer if its first write needs that. Short segments
   * are removed sooner, long ones are made more rarely.
   */
  readonly segmentBytes: number;
}

/** The file of a segment that has left the log. */
interface Spare {
  readonly path: string;
  /** The seeds of all batches that were ever written to it. Some of these batches are still there. */
  readonly seeds: readonly number[];
}

/**
 * Makes and removes the files of segments (docs/internals/replication.md, section 4). A new file has to be filled with zeros, so the
 * disk would write each byte twice. Therefore the file of an old segment is kept as a *spare*, and becomes a later one.
 */
export class SegmentFiles {
  readonly #log: SegmentDirectory;
  /** The open directory of the log. */
  readonly #directory: LogFileHandle;
  /** The memory in which the writes of all segments are put together. */
  readonly #memory = new ReusedMemory();
  /** The seeds in each segment that may become a spare, by its path. A segment of an earlier start has unknown ones. */
  readonly #seeds = new Map<string, readonly number[]>();
  readonly #spares: Spare[] = [];

  constructor(log: SegmentDirectory, directory: LogFileHandle) {
    this.#log = log;
    this.#directory = directory;
  }

  /** Makes a segment that begins with `payload`. Resolves and rejects as `BatchFile.create`. */
  async create(path: string, payload: Uint8Array): Promise<BatchFile> {
    const { fs, directory, segmentBytes } = this.#log;
    const common = { fs, path, directory: this.#directory, memory: this.#memory };
    const temporaryFile = join(directory, 'segment.tmp');
    const roomBytes = segmentBytes - blocksOf(payload.length) * BATCH_BLOCK_BYTES;
    if (roomBytes < 0) return await BatchFile.create({ ...common, temporaryFile, payload, roomBytes: 0 });
    const first = encodeFirstBatch(payload, segmentBytes / BATCH_BLOCK_BYTES);
    const spare = await this.#takeSpare(first.seed);
    const seeds = [...(spare?.seeds ?? []), first.seed];
    if (seeds.length < MOST_USES) this.#seeds.set(path, seeds);
    if (spare !== undefined) return await BatchFile.reuse({ ...common, spareFile: spare.path, first });
    return await BatchFile.create({ ...common, temporaryFile, payload, roomBytes });
  }

  /**
   * Takes the oldest segment out of the log, and resolves once that survives a power cut. Rejects with the system's error,
   * and can be tried again then.
   */
  async retire(path: string): Promise<void> {
    const { fs } = this.#log;
    const spare = path.replace(/\.log$/, '.spare');
    const seeds = this.#spares.length < MOST_SPARES ? this.#seeds.get(path) : undefined;
    // A second try keeps nothing, and removes the file under either name.
    this.#seeds.delete(path);
    if (seeds !== undefined) await unlessMissing(fs.rename(path, spare));
    else for (const name of [path, spare]) await fs.rm(name, { force: true });
    // Without this, a power cut could bring this segment back and not the next one: a gap, which looks like damage. It
    // could also come back with the bytes of a later segment.
    await this.#directory.sync();
    if (seeds !== undefined) this.#spares.push({ path: spare, seeds });
  }

  /** Removes all spares, also those of an earlier start. Rejects with the system's error. */
  async removeSpares(): Promise<void> {
    const { fs, directory } = this.#log;
    this.#spares.length = 0;
    const names = (await fs.readdir(directory)).filter((name) => SPARE_NAME.test(name));
    for (const name of names) await fs.rm(join(directory, name), { force: true });
  }

  /** Hands out a spare for a segment with this seed, if there is one that can be used. */
  async #takeSpare(seed: number): Promise<Spare | undefined> {
    const { fs, segmentBytes } = this.#log;
    const spare = this.#spares.shift();
    if (spare === undefined) return undefined;
    // Somebody who needs room on the disk may have removed the file, or emptied it.
    const isWhole = (await unlessMissing(fs.stat(spare.path, { bigint: true })))?.size === BigInt(segmentBytes);
    // Old batches with the same seed would pass for new ones, and could bring back an old term and vote.
    if (isWhole && !spare.seeds.includes(seed)) return spare;
    await fs.rm(spare.path, { force: true });
    return undefined;
  }
}

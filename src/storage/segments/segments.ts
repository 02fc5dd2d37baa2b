import { join } from 'node:path';
import { causeText, GraftError } from '../../base/errors.js';
import type { LogRecord } from '../../core/replication/log.js';
import type { LogFileHandle, SegmentFileSystem } from '../files/file-system.js';
import { readIfThere, unlessMissing } from '../files/file-system.js';
import {
  BATCH_BLOCK_BYTES,
  BatchFile,
  blocksOf,
  type Damage,
  encodeFirstBatch,
  ReusedMemory,
  readBatches,
} from '../wal/batch-file.js';
import { EntryPlaces, indexAfter, type WritePlace } from './entry-places.js';
import type { LogOwner } from './log-storage.js';
import { decodeWrite, type LogWrite, type SegmentHeader } from './records.js';

const NAME = /^\d{16}\.log$/;

/** A file of the log. */
export interface Segment {
  readonly path: string;
  /** The number of its first write, which is its name. */
  readonly firstWrite: number;
  readonly bytes: number;
}

/** Makes the path of the segment that begins with write number `firstWrite`. */
export function segmentPath(directory: string, firstWrite: number): string {
  return join(directory, `${String(firstWrite).padStart(16, '0')}.log`);
}

/** The content of a log's directory. */
export interface StoredSegments {
  readonly owner: LogOwner;
  readonly storageId: number;
  readonly segments: readonly Segment[];
  /** The log before its last write. */
  readonly places: EntryPlaces;
  /** The last write, which may not be on the disk, though it was read (docs/internals/replication.md, rule 18). */
  readonly lastWrite: { readonly number: number; readonly records: readonly LogRecord[] };
}

/** A directory whose log is to be read. */
export interface LogDirectory {
  readonly fs: SegmentFileSystem;
  readonly directory: string;
  readonly owner: LogOwner;
}

/** A directory whose log is to be read, whoever has written it. */
export type AnyLogDirectory = Omit<LogDirectory, 'owner'> & Partial<LogDirectory>;

/**
 * Reads all segments. Returns undefined if there are none.
 * @throws GraftError `LOG_CORRUPT`, `LOG_OWNED_BY_OTHER_ID`, or the system's error.
 */
export async function readSegments({ fs, directory, owner }: AnyLogDirectory): Promise<StoredSegments | undefined> {
  const names = (await fs.readdir(directory)).filter((name) => NAME.test(name)).sort();
  let log: SegmentReplay | undefined;
  for (const [at, name] of names.entries()) {
    const path = join(directory, name);
    const next = names[at + 1];
    const bytes = (await readIfThere(fs, path)) ?? new Uint8Array();
    const writes = readWrites(bytes, {
      path,
      firstWrite: numberIn(name),
      end: next === undefined ? undefined : numberIn(next),
    });
    log ??= new SegmentReplay(writes[0], path);
    if (owner !== undefined) checkOwner(writes[0], owner, path);
    log.read(writes, { path, firstWrite: numberIn(name), bytes: bytes.length });
  }
  return log?.end();
}

function numberIn(name: string): number {
  return Number(name.slice(0, 16));
}

/** A segment that is to be read. */
interface SegmentExtent {
  readonly path: string;
  readonly firstWrite: number;
  /** The number of the write with which the next segment begins; undefined for the last segment. */
  readonly end: number | undefined;
}

/** A write that was read, and its place. */
interface PlacedWrite extends LogWrite {
  readonly place: WritePlace;
}

/**
 * Reads the writes of a segment, up to the one with which the next segment begins. What follows there was cut short by a
 * crash, or stands in the next segment too.
 */
function readWrites(
  file: Uint8Array,
  { path, firstWrite, end }: SegmentExtent,
): readonly [PlacedWrite, ...PlacedWrite[]] {
  const { batches, damage } = readBatches(file);
  const count = end === undefined ? batches.length : end - firstWrite;
  const [first, ...others] = batches.slice(0, count).map(({ at, seed, payload }) => {
    const place = { at, seed, segment: path, length: payload.length };
    return { ...decode(payload, { path, at }), place };
  });
  if (first === undefined || batches.length < count) {
    const last = batches.at(-1);
    const at = last === undefined ? 0 : last.at + blocksOf(last.payload.length) * BATCH_BLOCK_BYTES;
    throw damaged(path, damage ?? { at, expected: `write ${firstWrite + batches.length}`, found: 'none' });
  }
  if (end === undefined && damage !== undefined) throw damaged(path, damage);
  return [first, ...others];
}

function decode(payload: Uint8Array, { path, at }: { readonly path: string; readonly at: number }): LogWrite {
  try {
    return decodeWrite(payload);
  } catch (cause) {
    // The checksum was correct, so another version has written it.
    const text = `log segment ${path} cannot be read by this version, from byte ${at} on: ${causeText(cause)}`;
    throw new GraftError('LOG_CORRUPT', `${text}. Start the version that wrote it`, { cause });
  }
}

function checkOwner({ header }: LogWrite, owner: LogOwner, path: string): void {
  if (header === undefined || (header.owner.cluster === owner.cluster && header.owner.id === owner.id)) return;
  const { cluster, id } = header.owner;
  throw new GraftError(
    'LOG_OWNED_BY_OTHER_ID',
    `log segment ${path} belongs to node ${id} of cluster ${cluster}, and not to ${owner.id} of ${owner.cluster}: ` +
      'give every node a directory of its own',
  );
}

/** Repeats the writes of a log, segment by segment. */
class SegmentReplay {
  readonly #owner: LogOwner;
  readonly #storageId: number;
  readonly #places: EntryPlaces;
  readonly #segments: Segment[] = [];
  #nextWrite: number;
  /** The last write that was read. It is not in `places` yet. */
  #last: PlacedWrite;

  constructor(first: PlacedWrite, path: string) {
    const header = headerOf(first, path);
    this.#owner = header.owner;
    this.#storageId = first.storageId;
    this.#places = new EntryPlaces(header);
    this.#nextWrite = header.firstWrite;
    this.#last = { ...first, records: [] };
  }

  read(writes: readonly [PlacedWrite, ...PlacedWrite[]], segment: Segment): void {
    const { path, firstWrite } = segment;
    const header = headerOf(writes[0], path);
    this.#segments.push(segment);
    if (header.firstWrite !== firstWrite) {
      const found = `write ${header.firstWrite}`;
      throw damaged(path, { at: 0, expected: `write ${firstWrite}, as the name says`, found });
    }
    for (const write of writes) {
      this.#applyLast();
      this.#last = write;
      this.#check(write);
      this.#nextWrite += 1;
    }
  }

  end(): StoredSegments {
    return {
      owner: this.#owner,
      storageId: this.#storageId,
      segments: this.#segments,
      places: this.#places,
      lastWrite: { number: this.#nextWrite - 1, records: this.#last.records },
    };
  }

  #applyLast(): void {
    this.#places.apply(this.#last.records, this.#last.place);
  }

  #check({ storageId, header, records, place }: PlacedWrite): void {
    const { nextIndex, hardState } = this.#places;
    const fail = (expected: string, found: string) => damaged(place.segment, { at: place.at, expected, found });
    if (storageId !== this.#storageId) throw fail(`storage id ${this.#storageId}`, `${storageId}`);
    if (header !== undefined && header.nextIndex !== nextIndex) throw fail(`entry ${nextIndex}`, `${header.nextIndex}`);
    if (header !== undefined && header.hardState.term !== hardState.term) {
      throw fail(`term ${hardState.term}`, `${header.hardState.term}`);
    }
    if (indexAfter(records, nextIndex) === undefined) throw fail(`entry ${nextIndex} next`, 'another one');
  }
}

function headerOf({ header, place }: PlacedWrite, path: string): SegmentHeader {
  if (header !== undefined) return header;
  throw damaged(path, { at: place.at, expected: 'the header of a segment', found: 'none' });
}

/** Makes the error for a damaged segment. It says how the node comes back. */
export function damaged(path: string, { at, expected, found }: Damage): GraftError {
  return new GraftError(
    'LOG_CORRUPT',
    `log segment ${path} is damaged at byte ${at}: expected ${expected}, found ${found}. Nothing was changed. Entries ` +
      'that others rely on may be missing, so this node must not go on with this log. Move its directory away, and ' +
      'start the node with an empty one: it then learns the log from the others',
  );
}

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

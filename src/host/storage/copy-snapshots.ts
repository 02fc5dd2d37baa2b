import { join } from 'node:path';
import type { GroupNumber } from '../../base/names.ts';
import type { CopySize } from '../../replica/core/replication/cleaning.ts';
import type { LogIndex, LogPosition } from '../../replica/core/replication/log.ts';
import type { SnapshotWriter } from '../../replica/storage/log-storage.ts';
import { type SnapshotDirectory, SnapshotFiles } from '../../replica/storage/snapshot-files.ts';
import type { LogFileHandle } from '../../storage/files/file-system.ts';
import { BATCH_BLOCK_BYTES, blocksOf } from '../../storage/wal/batch-file.ts';
import type { Copy } from './copy.ts';

/** Identifies a copy for all time. A later copy of the same group has another generation. */
export interface CopyKey {
  readonly group: GroupNumber;
  readonly generation: LogIndex;
}

/** The names of files repeat in clusters that were set up alike, so each snapshot also has its copy's storage id. */
interface SnapshotOwner extends CopyKey {
  readonly storageId: number;
}

/** A snapshot of a copy, finished or not. */
export interface CopyFile extends CopyKey {
  readonly name: string;
}

export interface GroupSize extends CopySize {
  readonly group: GroupNumber;
}

const STATS_AT_ONCE = 64;
const NAME = /^group-(\d+)-(\d+)\.(?:\d{16}\.snapshot|snapshot(?:\.\d+)?\.tmp)$/;

export function prefixOf({ group, generation }: CopyKey): string {
  return `group-${group}-${generation}.`;
}

export function parseCopyFile(name: string): CopyFile | undefined {
  const match = NAME.exec(name);
  return match === null ? undefined : { name, group: Number(match[1]), generation: Number(match[2]) };
}

/** The snapshot files of all copies. They lie beside the segments, and a copy without one costs nothing here. */
export class CopySnapshots {
  /** What has been written of the snapshots in progress. */
  unfinishedBytes = 0;
  /** Rises whenever the size of a snapshot may have changed. */
  changes = 0;
  readonly #log: SnapshotDirectory;
  readonly #directory: LogFileHandle;
  /** The files that were found at the start and have not been verified yet, by generation. */
  readonly #found = new Map<LogIndex, string[]>();
  /** Their sizes, once {@link measureFound} has run. A copy that does not start still takes space. */
  #foundBytes: Map<LogIndex, number> | undefined;
  /** The copies whose files could not be opened. An operator may have moved or replaced them since they were listed. */
  readonly #failed = new Set<LogIndex>();
  readonly #files = new Map<LogIndex, SnapshotFiles>();

  /** @param names the files in the directory. It is listed once, and not for each of thousands of copies. */
  constructor(log: SnapshotDirectory, directory: LogFileHandle, names: readonly string[]) {
    this.#log = log;
    this.#directory = directory;
    for (const { name, generation } of names.flatMap((each) => parseCopyFile(each) ?? [])) {
      this.#found.getOrInsert(generation, []).push(name);
    }
  }

  /** Whether a copy may have a file. */
  has({ generation }: CopyKey): boolean {
    return this.#found.has(generation) || this.#files.has(generation);
  }

  /** Returns the snapshots of a copy, if {@link open} has been called for it. */
  get({ generation }: CopyKey): SnapshotFiles | undefined {
    return this.#files.get(generation);
  }

  /** Returns the snapshots of a copy. The first call verifies the newest one, and rejects like `SnapshotFiles.open`. */
  async open(
    key: SnapshotOwner,
    context?: Pick<SnapshotDirectory, 'entries' | 'progress' | 'skipped'>,
  ): Promise<SnapshotFiles> {
    const { generation, storageId } = key;
    const log = { ...this.#log, ...context, storageId, prefix: prefixOf(key) };
    const listing = this.#failed.has(generation) ? undefined : (this.#found.get(generation) ?? []);
    let opened: SnapshotFiles;
    try {
      opened = this.get(key) ?? (await SnapshotFiles.open(log, this.#directory, listing));
    } catch (error) {
      this.#failed.add(generation);
      throw error;
    }
    // Two snapshots may begin at once, and must know of each other.
    const files = this.get(key) ?? opened;
    this.#files.set(generation, files);
    this.#found.delete(generation);
    this.#failed.delete(generation);
    this.#foundBytes?.delete(generation);
    this.changes += 1;
    return files;
  }

  /** Begins a snapshot of a copy. */
  async create(key: SnapshotOwner, last: LogPosition): Promise<SnapshotWriter> {
    const writer = await (await this.open(key)).create(last);
    let written = 0;
    const end = (): void => {
      this.unfinishedBytes -= written;
      this.changes += 1;
      written = 0;
    };
    return {
      write: async (bytes) => {
        await writer.write(bytes);
        written += bytes.length;
        this.unfinishedBytes += bytes.length;
      },
      commit: () => writer.commit().finally(end),
      abort: () => writer.abort().finally(end),
    };
  }

  /** Reads the sizes of the files that were found at the start, once. Never rejects. */
  async measureFound(): Promise<void> {
    if (this.#foundBytes !== undefined) return;
    const { fs, directory } = this.#log;
    const sizes = new Map<LogIndex, number>();
    this.#foundBytes = sizes;
    const measure = async (generation: LogIndex, name: string): Promise<void> => {
      const stats = await fs.stat(join(directory, name), { bigint: true }).catch(() => undefined);
      if (this.#found.has(generation)) sizes.set(generation, (sizes.get(generation) ?? 0) + Number(stats?.size ?? 0));
    };
    const files = [...this.#found].flatMap(([generation, names]) => names.map((name) => ({ generation, name })));
    while (files.length > 0) {
      await Promise.all(files.splice(-STATS_AT_ONCE).map(({ generation, name }) => measure(generation, name)));
    }
    this.changes += 1;
  }

  sizesOf(copies: ReadonlyMap<GroupNumber, Copy>): readonly GroupSize[] {
    return Array.from(copies, ([group, { bytes, state }]) => {
      const newest = this.#files.get(state.generation)?.newest;
      const fileBytes = newest && blocksOf(newest.bytes) * BATCH_BLOCK_BYTES;
      return { group, entryBytes: bytes, snapshotBytes: fileBytes ?? this.#foundBytes?.get(state.generation) ?? 0 };
    });
  }

  /** Deletes the files of copies whose removal is durable. Rejects with the system error. */
  async sweep(isRemoved: (key: CopyKey) => boolean): Promise<void> {
    const { fs, directory } = this.#log;
    for (const name of await fs.readdir(directory)) {
      const file = parseCopyFile(name);
      if (file === undefined || !isRemoved(file)) continue;
      this.forget(file);
      await fs.rm(join(directory, name), { force: true });
    }
  }

  forget({ generation }: CopyKey): void {
    this.#found.delete(generation);
    this.#failed.delete(generation);
    this.#foundBytes?.delete(generation);
    this.#files.delete(generation);
  }

  close(): Promise<void> {
    return this.#directory.close();
  }
}

import { join } from 'node:path';
import type { GroupNumber } from '../../base/names.js';
import type { LogIndex } from '../../core/replication/log.js';
import type { LogFileHandle } from '../files/file-system.js';
import { type SnapshotDirectory, SnapshotFiles } from '../segments/snapshot-files.js';

/** Identifies a copy for all time. A later copy of the same group has another generation. */
export interface CopyKey {
  readonly group: GroupNumber;
  readonly generation: LogIndex;
}

/** A snapshot of a copy, finished or not. */
export interface CopyFile extends CopyKey {
  readonly name: string;
}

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
  readonly #log: SnapshotDirectory;
  readonly #directory: LogFileHandle;
  /** The files that were found at the start and have not been verified yet, by generation. */
  readonly #found = new Map<LogIndex, string[]>();
  readonly #files = new Map<LogIndex, SnapshotFiles>();

  /** @param names the files in the directory. It is listed once, and not for each of thousands of copies. */
  constructor(log: SnapshotDirectory, directory: LogFileHandle, names: readonly string[]) {
    this.#log = log;
    this.#directory = directory;
    for (const { name, generation } of names.flatMap((each) => parseCopyFile(each) ?? [])) {
      this.#found.set(generation, [...(this.#found.get(generation) ?? []), name]);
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
  async open(key: CopyKey): Promise<SnapshotFiles> {
    const { generation } = key;
    const log = { ...this.#log, prefix: prefixOf(key) };
    const opened = this.get(key) ?? (await SnapshotFiles.open(log, this.#directory, this.#found.get(generation) ?? []));
    // Two snapshots may begin at once, and must know of each other.
    const files = this.get(key) ?? opened;
    this.#files.set(generation, files);
    this.#found.delete(generation);
    return files;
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
    this.#files.delete(generation);
  }

  close(): Promise<void> {
    return this.#directory.close();
  }
}

import { join } from 'node:path';
import { createFile } from '../../storage/files/durable-writes.ts';
import type { SegmentFileSystem } from '../../storage/files/file-system.ts';
import type { LogIndex } from '../core/replication/log.ts';

interface LogDirectory {
  readonly fs: SegmentFileSystem;
  readonly directory: string;
  /** Part of the name for a single replica. A stored directory may have the marker of another log, which must not count. */
  readonly storageId?: number | undefined;
}

export const MARKER_NAME = /^(\d{16})(?:\.(\d+))?\.durable$/;

/** Returns the entry that the log in a directory with these files must reach; 0 if none is known. */
export function markedIndex(names: readonly string[], storageId?: number): LogIndex {
  const indexes = names.map((name) => {
    const [, index = 0, id] = MARKER_NAME.exec(name) ?? [];
    return id === undefined || Number(id) === storageId ? Number(index) : 0;
  });
  return indexes.reduce((highest, index) => Math.max(highest, index), 0);
}

/**
 * An empty file that is named after a durable entry in the newest segment. Without it, a log whose newest segment was
 * deleted would look like an intact older one, and its groups would forget their votes. It is renamed after the write and
 * never synced, so it costs no latency. A crash or an error can leave it behind, but never ahead. The log of a single
 * replica counts writes instead of entries, which can be truncated.
 */
export class DurableMarker {
  readonly #log: LogDirectory;
  #paths: readonly string[];
  /** Never rejects. */
  #moving: Promise<void> = Promise.resolve();

  /** @param names the files in the directory. */
  constructor(log: LogDirectory, names: readonly string[]) {
    this.#log = log;
    this.#paths = names.filter((name) => MARKER_NAME.test(name)).map((name) => join(log.directory, name));
  }

  advance(index: LogIndex): void {
    this.#moving = this.#moving.then(() => this.#move(index)).catch(() => undefined);
  }

  settled(): Promise<void> {
    return this.#moving;
  }

  async #move(index: LogIndex): Promise<void> {
    const { fs, directory, storageId } = this.#log;
    const suffix = storageId === undefined ? 'durable' : `${storageId}.durable`;
    const path = join(directory, `${String(index).padStart(16, '0')}.${suffix}`);
    const [old, ...others] = this.#paths;
    // If the file has been removed, the next call creates one.
    this.#paths = [];
    if (old === undefined) await (await createFile(fs, path)).close();
    else await fs.rename(old, path);
    this.#paths = [path];
    for (const other of others) if (other !== path) await fs.rm(other, { force: true });
  }
}

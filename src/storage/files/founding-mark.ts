// A first start and a lost volume look alike. So the permission to found a cluster is a file in the data directory, which
// `graft init` creates: unlike an option, it is lost together with the volume (docs/internals/replication.md, rule 40).
import { lstat, unlink } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { createFile } from './durable-writes.ts';
import { unlessMissing } from './file-system.ts';
import { nodeFileSystem, syncDirectory } from './node-file-system.ts';

/** The name of the file, which is empty. */
const MARK_NAME = 'may-found';

/** The permission to found one cluster, which `graft init` leaves in a member's directory. */
export interface FoundingMark {
  readonly directory: string;
  exists(): Promise<boolean>;
  /** Resolves once the mark is durably gone, also if there was none. */
  remove(): Promise<void>;
}

/** The mark in a real directory. Its methods reject with the system's error. */
export class FoundingMarkFile implements FoundingMark {
  readonly directory: string;
  readonly #path: string;

  constructor(directory: string) {
    this.directory = resolve(directory);
    this.#path = join(this.directory, MARK_NAME);
  }

  async exists(): Promise<boolean> {
    return (await unlessMissing(lstat(this.#path))) !== undefined;
  }

  /** Resolves once the mark is durable. The directory must exist. */
  async create(): Promise<void> {
    const file = await createFile(nodeFileSystem(process.platform), this.#path);
    await file.sync().finally(() => file.close());
    await syncDirectory(this.directory);
  }

  async remove(): Promise<void> {
    await unlessMissing(unlink(this.#path).then(() => syncDirectory(this.directory)));
  }
}

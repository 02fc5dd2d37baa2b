import type { LogFileSystem } from '../../../storage/files/log-file-system.js';
import { TermFile } from '../../../storage/vote-file/term-file.js';
import type { DurableState, TermLog } from '../../../storage/vote-file/term-log.js';

/** The path of the log on every simulated disk. */
export const LOG_PATH = '/graft.log';

/** The disk of a machine, as one process uses it. */
export interface LogDisk {
  readonly fs: LogFileSystem;
  /** A save begins. */
  writing(): void;
  /** The save has succeeded. The process may end here. */
  written(): Promise<void>;
  /** The save has failed, and its leftovers are removed. */
  failed(): void;
}

/**
 * The log of a simulated process. The bytes and steps of a save are those of `FileLog`, since they share their code.
 * Symbolic links and the lock are left out: they need a real machine, and a simulated machine runs one process at a
 * time.
 */
export class SimulatedLog implements TermLog {
  readonly #disk: LogDisk;
  #termFile: TermFile | undefined;

  constructor(disk: LogDisk) {
    this.#disk = disk;
  }

  async open(): Promise<DurableState> {
    const { termFile, state } = await TermFile.open(this.#disk.fs, LOG_PATH);
    this.#termFile = termFile;
    return state;
  }

  async save(state: DurableState): Promise<void> {
    this.#disk.writing();
    try {
      await this.#termFile?.save(state);
    } catch (error) {
      this.#disk.failed();
      throw error;
    }
    await this.#disk.written();
  }

  async close(): Promise<void> {
    await this.#termFile?.close();
  }
}

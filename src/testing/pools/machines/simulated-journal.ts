import type { WriteNumber } from '../../../core/pool/ids.js';
import type { JournalRecord, VoterDurableState } from '../../../core/pool/voter/journal.js';
import type { LogFileSystem } from '../../../storage/files/log-file-system.js';
import { OpenJournal } from '../../../storage/journal/open-journal.js';
import type { JournalPorts, VoterJournal } from '../../../storage/journal/voter-journal.js';

/** The path of the journal on the disk of every simulated voter. */
export const JOURNAL_PATH = '/journal';
/** The size of the journal. It has room for four writes only, so that worlds also test how a new file is made. */
export const JOURNAL_ROOM_BYTES = 16_384;

/**
 * The journal of a simulated voter. The bytes and steps of a write are those of a `DirectoryJournal`, since they share
 * their code. It has no lock, since a simulated machine runs one process at a time.
 */
export class SimulatedJournal implements VoterJournal {
  readonly #fs: LogFileSystem;
  #journal: OpenJournal | undefined;

  constructor(fs: LogFileSystem) {
    this.#fs = fs;
  }

  async open(ports: JournalPorts): Promise<VoterDurableState> {
    const start = { fs: this.#fs, path: JOURNAL_PATH, roomBytes: JOURNAL_ROOM_BYTES };
    this.#journal = await OpenJournal.open(start, ports);
    return this.#journal.durable;
  }

  get written(): WriteNumber {
    return this.#journal?.written ?? 0;
  }

  write(write: WriteNumber, records: readonly JournalRecord[]): void {
    this.#journal?.write(write, records);
  }

  retry(): void {
    this.#journal?.retry();
  }

  async close(): Promise<void> {
    await this.#journal?.close();
  }
}

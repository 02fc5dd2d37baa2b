import type { WriteNumber } from '../../core/pool/ids.js';
import type { JournalRecord, VoterDurableState } from '../../core/pool/voter/journal.js';
import { logFailure } from '../log-failure.js';
import { GroupCommit } from '../wal/group-commit.js';
import { JournalFile, type JournalFileStart } from './journal-file.js';
import type { JournalPorts } from './voter-journal.js';

/** An open journal file, with one write to it at a time. The caller makes sure that nobody else has it open. */
export class OpenJournal {
  readonly durable: VoterDurableState;
  readonly #file: JournalFile;
  readonly #commits: GroupCommit<JournalRecord>;

  private constructor(file: JournalFile, commits: GroupCommit<JournalRecord>) {
    this.durable = file.durable;
    this.#file = file;
    this.#commits = commits;
  }

  /**
   * Opens the file, and reads it.
   * @throws GraftError `LOG_CORRUPT`, `LOG_READ_FAILED`.
   */
  static async open(start: Omit<JournalFileStart, 'create'>, ports: JournalPorts): Promise<OpenJournal> {
    const { create, written, failed } = ports;
    const file = await JournalFile.open({ ...start, create }).catch((error: unknown) => {
      throw logFailure('LOG_READ_FAILED', `journal ${start.path} could not be opened`, error);
    });
    const commits = new GroupCommit<JournalRecord>({
      append: (records) => file.append(records),
      rewrite: () => file.rewrite(),
      written,
      failed: (error) => failed(logFailure('LOG_WRITE_FAILED', `journal ${start.path} could not be written`, error)),
    });
    return new OpenJournal(file, commits);
  }

  /** The newest write that is durable together with all before it; 0 if there is none. */
  get written(): WriteNumber {
    return this.#commits.written;
  }

  write(write: WriteNumber, records: readonly JournalRecord[]): void {
    this.#commits.write(write, records);
  }

  retry(): void {
    this.#commits.retry();
  }

  /** Waits for a write that is under way. Otherwise it could land in a file that another process owns by then. */
  async close(): Promise<void> {
    await this.#commits.settled();
    await this.#file.close();
  }
}

import type { GraftError } from '../../base/errors.js';
import type { WriteNumber } from '../../core/pool/ids.js';
import type { JournalHeader, JournalRecord, VoterDurableState } from '../../core/pool/voter/journal.js';

/** The functions that connect a journal to its voter. None of them may throw. */
export interface JournalPorts {
  /** Makes the identity of a new journal. */
  readonly create: () => JournalHeader;
  /** Hears that all writes up to this number are durable. */
  readonly written: (upTo: WriteNumber) => void;
  /** Hears that the disk has refused a write (`LOG_WRITE_FAILED`). {@link VoterJournal.retry} tries again. */
  readonly failed: (error: GraftError) => void;
}

/**
 * The memory of a voter for its votes (rule P1, votes; rule P2, memory). One journal belongs to one voter. Only one
 * process at a time has it open.
 */
export interface VoterJournal {
  /**
   * Takes ownership of the journal, and reads it.
   * @returns everything that the journal remembers. The voter changes this object from now on.
   * @throws GraftError `LOG_CORRUPT`, `LOG_LOCKED`, `LOG_READ_FAILED`. The journal is left as it was.
   */
  open(ports: JournalPorts): Promise<VoterDurableState>;
  /** The newest write since opening that is durable together with all before it; 0 if there is none. */
  readonly written: WriteNumber;
  /** Makes `records` durable as soon as possible. The object that `open` has returned contains them already. */
  write(write: WriteNumber, records: readonly JournalRecord[]): void;
  /** Tries again after {@link JournalPorts.failed}. */
  retry(): void;
  /** Gives up ownership when a write under way has ended. Safe to call twice, and without a successful `open`. */
  close(): Promise<void>;
}

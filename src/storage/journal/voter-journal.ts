import { GraftError } from '../../base/errors.js';
import type { WriteNumber } from '../../core/pool/ids.js';
import { type JournalHeader, type JournalRecord, VoterDurableState } from '../../core/pool/voter/journal.js';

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

/**
 * A journal in memory, for tests. Its content survives `close` in this object, but not the end of the process. The
 * other voters refuse a voter that has lost its journal (rule P9, first start).
 */
export class MemoryJournal implements VoterJournal {
  #durable: VoterDurableState | undefined;
  #ports: JournalPorts | undefined;
  #written: WriteNumber = 0;

  /** @throws GraftError `LOG_LOCKED` if it is already open. */
  async open(ports: JournalPorts): Promise<VoterDurableState> {
    if (this.#ports !== undefined) {
      throw new GraftError('LOG_LOCKED', 'this MemoryJournal is already open: give every voter its own');
    }
    this.#ports = ports;
    this.#written = 0;
    // Copied, since the former voter may still hold the old object.
    const durable = new VoterDurableState(this.#durable?.journal ?? ports.create());
    for (const record of this.#durable?.records() ?? []) durable.apply(record);
    this.#durable = durable;
    return durable;
  }

  get written(): WriteNumber {
    return this.#written;
  }

  /** Is durable at once: the object that `open` has returned contains the records. */
  write(write: WriteNumber): void {
    this.#written = write;
    this.#ports?.written(write);
  }

  retry(): void {}

  async close(): Promise<void> {
    this.#ports = undefined;
  }
}

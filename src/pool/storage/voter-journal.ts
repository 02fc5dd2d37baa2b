import { GraftError } from '../../base/errors.ts';
import type { WriteNumber } from '../core/ids.ts';
import { type JournalHeader, type JournalRecord, VoterDurableState } from '../core/voter/journal.ts';

/** The callbacks from a journal to its voter. None of them may throw. */
export interface JournalPorts {
  /** Creates the identity of a new journal. */
  readonly create: () => JournalHeader;
  /** All writes up to this number are durable. */
  readonly written: (upTo: WriteNumber) => void;
  /** A write has failed (`LOG_WRITE_FAILED`). Nothing more is written until {@link VoterJournal.retry}. */
  readonly failed: (error: GraftError) => void;
}

/**
 * A voter's durable storage (rule P1, votes; rule P2, memory). A journal belongs to one voter, and only one process at
 * a time has it open.
 */
export interface VoterJournal {
  /**
   * Takes ownership of the journal and reads it.
   * @returns its contents. The voter mutates this object from now on.
   * @throws GraftError `LOG_CORRUPT`, `LOG_LOCKED`, `LOG_READ_FAILED`. The journal is left unchanged.
   */
  open(ports: JournalPorts): Promise<VoterDurableState>;
  /** The latest write since `open` that is durable together with all earlier ones; 0 if there is none. */
  readonly written: WriteNumber;
  /** Makes `records` durable as soon as possible. The object that `open` returned already contains them. */
  write(write: WriteNumber, records: readonly JournalRecord[]): void;
  /** Tries again after {@link JournalPorts.failed}. */
  retry(): void;
  /** Waits for a write in flight, then gives up ownership. Idempotent, and safe without a successful `open`. */
  close(): Promise<void>;
}

/**
 * An in-memory journal for tests. Its contents survive `close`, but not the process. The other voters reject a voter
 * that has lost its journal (rule P9, first start).
 */
export class MemoryJournal implements VoterJournal {
  #durable: VoterDurableState | undefined;
  #ports: JournalPorts | undefined;
  #written: WriteNumber = 0;

  /** @throws GraftError `LOG_LOCKED` if it is already open. */
  async open(ports: JournalPorts): Promise<VoterDurableState> {
    if (this.#ports !== undefined) {
      throw new GraftError(
        'LOG_LOCKED',
        'this MemoryJournal is already open: await close() of its voter first, or give every voter its own',
      );
    }
    this.#ports = ports;
    this.#written = 0;
    // Copy it, since the previous voter may still hold the old object.
    const durable = new VoterDurableState(this.#durable?.journal ?? ports.create());
    for (const record of this.#durable?.records() ?? []) durable.apply(record);
    this.#durable = durable;
    return durable;
  }

  get written(): WriteNumber {
    return this.#written;
  }

  /** Completes immediately: the object that `open` returned already contains the records. */
  write(write: WriteNumber): void {
    this.#written = write;
    this.#ports?.written(write);
  }

  retry(): void {}

  async close(): Promise<void> {
    this.#ports = undefined;
  }
}

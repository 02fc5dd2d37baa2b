import { GraftError } from '../../base/errors.js';
import type { WriteNumber } from '../../core/pool/ids.js';
import { VoterDurableState } from '../../core/pool/voter/journal.js';
import type { JournalPorts, VoterJournal } from './voter-journal.js';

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

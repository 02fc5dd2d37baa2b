import assert, { AssertionError } from 'node:assert';
import { randomInt } from 'node:crypto';
import type { HardState, LogEntry, LogIndex, LogRecord } from '../../replica/core/replication/log.ts';
import type { LogStorage, StoredLog } from '../../replica/storage/log-storage.ts';

/** A storage under test. */
export interface StorageUnderTest {
  readonly storage: LogStorage;
  /**
   * Cuts the power of its machine, where that can be simulated. Everything that was not synced may be lost, and the log
   * that is open does nothing more. Then the machine is there again, and `storage` can be opened.
   */
  readonly cutPower?: (() => void) | undefined;
}

/** One test of a storage. */
export interface StorageCase {
  readonly title: string;
  /** True if the case cuts the power. */
  readonly cutsPower?: boolean;
  /** Rejects when the claim is false. */
  readonly run: (subject: StorageUnderTest) => Promise<void>;
}

/** An open log, with the calls that the cases need. */
export class LogUser {
  readonly log: StoredLog;
  readonly #reports: Reports;
  #writes = 0;

  private constructor(log: StoredLog, reports: Reports) {
    this.log = log;
    this.#reports = reports;
  }

  static async open(storage: LogStorage): Promise<LogUser> {
    const reports = new Reports();
    const log = await storage.open({
      createStorageId: () => randomInt(1, 2 ** 48 - 1),
      written: (upTo) => reports.written(upTo),
      failed: (error) => reports.failed(error),
    });
    return new LogUser(log, reports);
  }

  /** Writes, and returns the number of the write. */
  begin(...records: readonly LogRecord[]): number {
    this.#writes += 1;
    this.log.write(this.#writes, records);
    return this.#writes;
  }

  /** Resolves when a write is reported as durable. Rejects when the disk has failed one. */
  async durable(write: number): Promise<void> {
    await this.#reports.upTo(write);
  }

  async write(...records: readonly LogRecord[]): Promise<void> {
    await this.durable(this.begin(...records));
  }

  /** Reads all entries. */
  async entries(from = this.log.firstIndex): Promise<readonly LogEntry[]> {
    const entries: LogEntry[] = [];
    for (let next = from; next < this.log.nextIndex; next = (entries.at(-1)?.index ?? next) + 1) {
      const found = await this.log.read({ from: next, maxBytes: 1_000 });
      assert.equal(found[0]?.index, next, `read() was asked for entry ${next}, which is there`);
      entries.push(...found);
    }
    return entries;
  }
}

/** Remembers what a log reports. */
class Reports {
  #written = 0;
  #error: Error | undefined;
  readonly #waiting = new Set<() => void>();

  written(upTo: number): void {
    if (upTo <= this.#written) {
      // A callback must not throw, so the next wait for a write does.
      this.#error = new AssertionError({ message: `write ${upTo} was reported after write ${this.#written}` });
    }
    this.#written = upTo;
    this.#wake();
  }

  failed(error: Error): void {
    this.#error = error;
    this.#wake();
  }

  async upTo(write: number): Promise<void> {
    while (this.#error === undefined && this.#written < write) {
      await new Promise<void>((resolve) => this.#waiting.add(resolve));
    }
    if (this.#error !== undefined) throw this.#error;
  }

  #wake(): void {
    for (const resolve of this.#waiting) resolve();
    this.#waiting.clear();
  }
}

/** Creates the record of an entry whose payload is `text`. */
export function entry(index: LogIndex, term: number, text = `${index} of term ${term}`): LogRecord {
  return { kind: 'entry', index, term, payload: Buffer.from(text) };
}

export function hardState(term: number, votedFor?: HardState['votedFor']): LogRecord {
  return { kind: 'hardState', term, votedFor };
}

/** Formats entries as strings, for comparison. */
export function shown(entries: readonly LogEntry[]): readonly string[] {
  return entries.map(({ index, term, payload }) => `${index}/${term}: ${Buffer.from(payload).toString('latin1')}`);
}

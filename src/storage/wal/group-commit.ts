/** The functions that connect a {@link GroupCommit}. Calls of `append` and `rewrite` never overlap. */
export interface GroupCommitPorts<Item> {
  /** Resolves when these records would survive a crash. */
  readonly append: (records: readonly Item[]) => Promise<void>;
  /**
   * Resolves when everything that the owner remembers would survive a crash. It is called after a failure, and after
   * records were dropped because too many were waiting. Undefined where not everything can be written again: then no
   * record is dropped, and a failure is final.
   */
  readonly rewrite: (() => Promise<void>) | undefined;
  /** Hears that all writes up to this number are durable. Must not throw. */
  readonly written: (upTo: number) => void;
  /** Hears that the disk has refused a write. {@link GroupCommit.retry} tries again. Must not throw. */
  readonly failed: (error: unknown) => void;
}

/** The most records that may wait. While a disk hangs, memory must not grow with the number of requests. */
const MOST_WAITING = 100_000;

/**
 * Makes records durable, one write at a time. Records that come up during a write go into the next one (rule P1, votes;
 * docs/internals/replication.md, section 4).
 */
export class GroupCommit<Item> {
  readonly #ports: GroupCommitPorts<Item>;
  #waiting: Item[] = [];
  /** True if some records were dropped. The next write then has to contain everything. */
  #isIncomplete = false;
  #newest = 0;
  #written = 0;
  #state: 'idle' | 'writing' | 'failed' = 'idle';
  #running: Promise<void> = Promise.resolve();

  constructor(ports: GroupCommitPorts<Item>) {
    this.#ports = ports;
  }

  /** The newest write that is durable together with all before it; 0 if there is none. */
  get written(): number {
    return this.#written;
  }

  /** Takes the records of write number `write`. The numbers must rise. */
  write(write: number, records: readonly Item[]): void {
    const canRewrite = this.#ports.rewrite !== undefined;
    if (this.#state === 'failed' && !canRewrite) return;
    this.#newest = write;
    if (canRewrite && this.#waiting.length + records.length > MOST_WAITING) this.#dropWaiting();
    else if (!this.#isIncomplete) for (const record of records) this.#waiting.push(record);
    if (this.#state === 'idle') this.#running = this.#run();
  }

  /** Tries a failed write again. Until then, nothing is written to a disk that refuses. */
  retry(): void {
    if (this.#state === 'failed' && this.#ports.rewrite !== undefined) this.#running = this.#run();
  }

  /** Resolves when no write is under way. */
  async settled(): Promise<void> {
    await this.#running;
  }

  async #run(): Promise<void> {
    this.#state = 'writing';
    while (this.#written < this.#newest) {
      const upTo = this.#newest;
      try {
        await this.#commit();
      } catch (error) {
        // It is unknown which of the records are on the disk.
        this.#dropWaiting();
        this.#state = 'failed';
        this.#ports.failed(error);
        return;
      }
      this.#written = upTo;
      this.#ports.written(upTo);
    }
    this.#state = 'idle';
  }

  async #commit(): Promise<void> {
    const { append, rewrite } = this.#ports;
    const [records, isIncomplete] = [this.#waiting, this.#isIncomplete];
    this.#waiting = [];
    this.#isIncomplete = false;
    await (isIncomplete && rewrite !== undefined ? rewrite() : append(records));
  }

  #dropWaiting(): void {
    this.#waiting = [];
    this.#isIncomplete = true;
  }
}

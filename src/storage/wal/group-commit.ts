/** The storage and the listeners of a {@link GroupCommit}. Calls of `append` and `rewrite` never overlap. */
export interface GroupCommitDeps<Item> {
  /** Resolves once these records are durable. */
  readonly append: (records: readonly Item[]) => Promise<void>;
  /**
   * Rewrites the owner's whole state, and resolves once it is durable. Called after a failure, and after records were
   * dropped because too many were waiting. If undefined, no record is ever dropped and a failure is final.
   */
  readonly rewrite: (() => Promise<void>) | undefined;
  /** Called when all writes up to this number are durable. Must not throw. */
  readonly written: (upTo: number) => void;
  /** Called when a write has failed. {@link GroupCommit.retry} tries again. Must not throw. */
  readonly failed: (error: unknown) => void;
}

/** Bounds the waiting records, so that memory does not grow with the number of requests while a disk stalls. */
const MAX_WAITING = 100_000;

/**
 * Makes records durable, one write at a time. Records that arrive during a write are batched into the next one (rule
 * P1, votes; docs/internals/storage.md#segments).
 */
export class GroupCommit<Item> {
  readonly #deps: GroupCommitDeps<Item>;
  #waiting: Item[] = [];
  /** True if some records were dropped. The next write then has to contain everything. */
  #isIncomplete = false;
  #isForced = false;
  #newest = 0;
  #written = 0;
  #state: 'idle' | 'writing' | 'failed' = 'idle';
  #running: Promise<void> = Promise.resolve();

  constructor(deps: GroupCommitDeps<Item>) {
    this.#deps = deps;
  }

  /** The latest write that is durable, along with all before it; 0 if there is none. */
  get written(): number {
    return this.#written;
  }

  /** Queues the records of write number `write`. The numbers must increase. */
  write(write: number, records: readonly Item[]): void {
    const canRewrite = this.#deps.rewrite !== undefined;
    if (this.#state === 'failed' && !canRewrite) return;
    this.#newest = write;
    if (canRewrite && this.#waiting.length + records.length > MAX_WAITING) this.#dropWaiting();
    else if (!this.#isIncomplete) for (const record of records) this.#waiting.push(record);
    if (this.#state === 'idle') this.#running = this.#run();
  }

  /** Makes one more write, even if it has no records. */
  force(): void {
    this.#isForced = true;
    if (this.#state === 'idle') this.#running = this.#run();
  }

  /** Retries a failed write. Nothing is written between a failure and this call. */
  retry(): void {
    if (this.#state === 'failed' && this.#deps.rewrite !== undefined) this.#running = this.#run();
  }

  /** Resolves when no write is in flight. */
  async settled(): Promise<void> {
    await this.#running;
  }

  async #run(): Promise<void> {
    this.#state = 'writing';
    while (this.#written < this.#newest || this.#isForced) {
      this.#isForced = false;
      const upTo = this.#newest;
      try {
        await this.#commit();
      } catch (error) {
        // It is unknown which of the records are on the disk.
        this.#dropWaiting();
        this.#state = 'failed';
        this.#deps.failed(error);
        return;
      }
      if (upTo === this.#written) continue;
      this.#written = upTo;
      this.#deps.written(upTo);
    }
    this.#state = 'idle';
  }

  async #commit(): Promise<void> {
    const { append, rewrite } = this.#deps;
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

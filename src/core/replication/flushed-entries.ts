import type { WriteNumber } from '../../base/messages.js';
import type { LogIndex } from './log.js';

/** A write that is under way. */
interface PendingWrite {
  readonly write: WriteNumber;
  /** The last entry that is durable once the write is. */
  readonly last: LogIndex;
}

/**
 * Knows which entries are on the disk (docs/internals/replication.md, rule 17, acknowledgement).
 *
 * An index can be used twice: entries are removed, and others take their place. A write of the former ones may end after
 * that. So it is the write that counts, and never the index alone.
 */
export class FlushedEntries {
  #last: LogIndex;
  #pending: PendingWrite[] = [];

  /** @param last the last entry of the log when it was opened. */
  constructor(last: LogIndex) {
    this.#last = last;
  }

  /** The last entry that is durable, together with all before it. */
  get last(): LogIndex {
    return this.#last;
  }

  /** Notes that a write has begun. `last` is the last entry of the log after it. */
  begin(write: WriteNumber, last: LogIndex): void {
    this.#pending.push({ write, last });
  }

  /** Notes that the entry `from` and all after it are removed. No write that has begun before stands for them. */
  truncate(from: LogIndex): void {
    this.#last = Math.min(this.#last, from - 1);
    this.#pending = this.#pending.map(({ write, last }) => ({ write, last: Math.min(last, from - 1) }));
  }

  /** Notes that a snapshot from the leader, which is durable, has replaced all entries. `last` is its last one. */
  restart(last: LogIndex): void {
    this.#last = last;
    this.#pending = [];
  }

  /** Notes that all writes up to this one are durable. */
  written(upTo: WriteNumber): void {
    const left = this.#pending.findIndex(({ write }) => write > upTo);
    for (const { last } of this.#pending.splice(0, left < 0 ? this.#pending.length : left)) {
      this.#last = Math.max(this.#last, last);
    }
  }
}

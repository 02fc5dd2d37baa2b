import type { Term } from '../../base/messages.js';
import type { LogIndex, LogPosition } from '../../core/replication/log.js';

/** The most bytes that may wait to be applied. */
const MOST_BYTES = 32 * 1_048_576;
/** The bytes of commands that are counted together, so that there are few counts to keep. */
const GROUP_BYTES = 65_536;

/** Commands that follow each other in the log. */
interface CommandGroup {
  lastIndex: LogIndex;
  bytes: number;
}

/**
 * Counts the bytes that a leader has appended and not applied yet (docs/internals/replication.md, rule 29, bounds). Its followers
 * can commit without it. So the bound on uncommitted bytes does not help a leader whose disk or state machine is slow.
 */
export class UnappliedCommands {
  #term: Term = 0;
  /** The oldest first. */
  #groups: CommandGroup[] = [];
  #bytes = 0;

  /** Notes a command that was appended at this position. */
  add({ term, index }: LogPosition, bytes: number): void {
    if (term !== this.#term) {
      this.#term = term;
      this.#groups = [];
      this.#bytes = 0;
    }
    this.#bytes += bytes;
    const newest = this.#groups.at(-1);
    if (newest === undefined || newest.bytes >= GROUP_BYTES) {
      this.#groups.push({ lastIndex: index, bytes });
      return;
    }
    newest.lastIndex = index;
    newest.bytes += bytes;
  }

  /** Forgets the commands up to the entry `applied`, and tells whether the leader of `term` has too many left. */
  isFull({ term, applied }: { readonly term: Term; readonly applied: LogIndex }): boolean {
    while ((this.#groups[0]?.lastIndex ?? Infinity) <= applied) this.#bytes -= this.#groups.shift()?.bytes ?? 0;
    return term === this.#term && this.#bytes >= MOST_BYTES;
  }
}

import { GraftError } from '../../base/errors.js';
import { NEW_STATE } from './envelope.js';
import type { DurableState, TermLog } from './term-log.js';

/**
 * Keeps term and vote in memory, for tests. The state outlives `close` in this object, but not the process.
 *
 * After a restart the log is new. Its node waits for `electionTimeoutMax` before it votes (rule 7, stickiness). Two leases
 * still never overlap. Fencing tokens rise as long as the clocks are right (docs/guide/elections.md).
 */
export class MemoryLog implements TermLog {
  #state: DurableState = NEW_STATE;
  #isOpen = false;

  /** @throws GraftError `LOG_LOCKED` while it is open already. */
  async open(): Promise<DurableState> {
    if (this.#isOpen) {
      throw new GraftError(
        'LOG_LOCKED',
        `this MemoryLog is already open in this process, pid ${process.pid}: give every node a log of its own`,
      );
    }
    this.#isOpen = true;
    return this.#state;
  }

  /** @throws GraftError `LOG_WRITE_FAILED` unless it is open. */
  async save(state: DurableState): Promise<void> {
    if (!this.#isOpen) throw new GraftError('LOG_WRITE_FAILED', 'this MemoryLog is not open: open it before save');
    this.#state = { ...state };
  }

  async close(): Promise<void> {
    this.#isOpen = false;
  }
}

import { GraftError } from '../../base/errors.js';
import type { Term } from '../../base/messages.js';
import type { NodeId } from '../../base/names.js';

/** The state that must survive a crash (rule 1). */
export interface DurableState {
  readonly term: Term;
  /** The one vote of `term`. A Go log can hold any text here, so it is compared and never becomes part of a subject. */
  readonly votedFor: string | undefined;
  /**
   * The id of the node that owns this log (rule 4, identity). Undefined in a new log, and in one that Go graft wrote.
   */
  readonly nodeId: NodeId | undefined;
  /**
   * True while the log may replace a lost one (rule 7, stickiness): until its wait is over, and a term is entered in
   * which the lost one cannot have voted. It is kept in the file, so that a crash changes none of that.
   */
  readonly isNew: boolean;
}

/**
 * The state of an absent or empty log: term 0 and no vote. Its node waits longer before it votes (rule 7, stickiness).
 */
export const NEW_STATE: DurableState = { term: 0, votedFor: undefined, nodeId: undefined, isNew: true };

/** The place of term and vote. A log belongs to one node, and one process at a time has it open. */
export interface TermLog {
  /**
   * Takes ownership and reads the state. An absent or empty log is a new node: term 0, no vote, `isNew`.
   * @throws GraftError `LOG_CORRUPT`, `LOG_LOCKED`, `LOG_TERM_TOO_LARGE`, `LOG_READ_FAILED`; the log is left as it was.
   */
  open(): Promise<DurableState>;
  /**
   * Resolves once `state` survives a crash. At any instant, a crash leaves the old state or the new one. Calls never
   * overlap.
   * @throws GraftError `LOG_WRITE_FAILED`; which of the two states the log then holds is unknown.
   */
  save(state: DurableState): Promise<void>;
  /** Gives up ownership, and keeps everything that was saved. Can be called twice, and without a successful `open`. */
  close(): Promise<void>;
}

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

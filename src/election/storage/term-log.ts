import { GraftError } from '../../base/errors.ts';
import type { Term } from '../../base/messages.ts';
import type { NodeId } from '../../base/names.ts';

/** The state that must survive a crash (rule 1). */
export interface DurableState {
  readonly term: Term;
  /** The vote in `term`. Go graft can store any string here, so it is only compared, and never used in a subject. */
  readonly votedFor: string | undefined;
  /**
   * The id of the node that owns this log (rule 4, identity). Undefined in a new log, and in one that Go graft wrote.
   */
  readonly nodeId: NodeId | undefined;
  /**
   * True while this log may be replacing a lost one (rule 7, stickiness): until the startup wait is over and the node
   * has entered a term in which the lost log cannot have voted. Persisted, so that it survives a crash.
   */
  readonly isNew: boolean;
  /**
   * The duration of the longest lease grant that may be outstanding. The next start waits for it, even with shorter
   * timings (rule 7, stickiness).
   */
  readonly grantMs?: number | undefined;
}

/**
 * The state of an absent or empty log: term 0 and no vote. Its node waits longer before it votes (rule 7, stickiness).
 */
export const NEW_STATE: DurableState = { term: 0, votedFor: undefined, nodeId: undefined, isNew: true };

/** Stores term and vote. A log belongs to one node, and is open in one process at a time. */
export interface TermLog {
  /**
   * Takes ownership and reads the state. An absent or empty log is a new node: term 0, no vote, `isNew`.
   * @throws GraftError `LOG_CORRUPT`, `LOG_LOCKED`, `LOG_TERM_TOO_LARGE`, `LOG_READ_FAILED`; the log is left as it was.
   */
  open(): Promise<DurableState>;
  /**
   * Resolves once `state` is durable. A crash at any point leaves the old state or the new one. Calls never overlap.
   * @throws GraftError `LOG_WRITE_FAILED`; the log may then hold either state.
   */
  save(state: DurableState): Promise<void>;
  /** Releases ownership and keeps everything saved. Idempotent, and allowed without a successful `open`. */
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
        `this MemoryLog is already open in this process, pid ${process.pid}: await close() of its node first, or give every node a log of its own`,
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

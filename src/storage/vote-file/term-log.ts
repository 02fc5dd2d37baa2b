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

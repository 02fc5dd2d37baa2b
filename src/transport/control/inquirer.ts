import type { ClusterName, NodeId } from '../../base/names.js';
import type { QuestionBody, QuestionKind } from './protocol.js';

export interface Question {
  readonly cluster: ClusterName;
  readonly inquiry: QuestionKind;
  /** The node that is asked. Absent: every node of the cluster is. */
  readonly of: NodeId | undefined;
  readonly body: QuestionBody;
}

/** An answer as it arrived. Nothing in it is checked yet. */
export interface Arrival {
  readonly payload: Uint8Array;
  /** Milliseconds from the question to this answer. */
  readonly roundTripMs: number;
}

/** A node that could not be asked, or that cannot answer any more. */
export interface AskFailure {
  readonly of: NodeId;
  readonly reason: string;
  /** True if the node may have received the question all the same. */
  readonly mayBeTaken: boolean;
}

/** Asks the nodes of clusters, over one transport. It is no node itself, and counts toward no quorum. */
export interface Inquirer {
  /**
   * Gets ready to ask. Safe to call again.
   * @throws GraftError `DRIVER_FAILED`; the reason of `signal`.
   */
  open(signal?: AbortSignal): Promise<void>;
  /**
   * Asks at once. Until `signal` aborts, it calls `hear` for each answer, and `fail` for each node that the transport
   * knows will not answer.
   * @throws GraftError `DRIVER_DISCONNECTED` or `DRIVER_FAILED` when the question cannot be asked.
   */
  ask(
    question: Question,
    hear: (arrival: Arrival) => void,
    signal: AbortSignal,
    fail?: (failure: AskFailure) => void,
  ): void;
  /**
   * The nodes that a question to the whole cluster reaches, if they are known. Over HTTP they are, by their addresses.
   */
  readonly audience?: readonly NodeId[] | undefined;
  /** The reason why no status arrives, if the transport has given one: a missing permission, for example. */
  readonly obstacle: string | undefined;
  /** Closes what `open` opened, nothing else. Safe to call twice. Never rejects. */
  close(): Promise<void>;
}

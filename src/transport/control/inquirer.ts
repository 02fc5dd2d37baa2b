import type { ClusterName, NodeId } from '../../base/names.ts';
import type { QuestionBody, QuestionKind } from './protocol.ts';

export interface Question {
  readonly cluster: ClusterName;
  readonly inquiry: QuestionKind;
  /** The node to query; `undefined` for every node of the cluster. */
  readonly of: NodeId | undefined;
  readonly body: QuestionBody;
}

/** A response that has not been validated yet. */
export interface Arrival {
  readonly payload: Uint8Array;
  readonly roundTripMs: number;
}

/** A node that could not be reached, or that will not respond. */
export interface AskFailure {
  readonly of: NodeId;
  readonly reason: string;
  /** Whether the node may have received the request anyway. */
  readonly mayBeTaken: boolean;
}

/** An administrative request to one replica. */
export interface AdminRequest {
  readonly cluster: ClusterName;
  readonly to: NodeId;
  readonly payload: Uint8Array;
}

/** Sends control requests to nodes over one transport. It is not a node, and counts toward no quorum. */
export interface Inquirer {
  /**
   * Connects. Idempotent.
   * @throws GraftError `DRIVER_FAILED`; the reason of `signal`.
   */
  open(signal?: AbortSignal): Promise<void>;
  /**
   * Sends the request. Until `signal` aborts, it calls `hear` for each response, and `fail` for each node that the
   * transport knows will not respond.
   * @throws GraftError `DRIVER_DISCONNECTED` or `DRIVER_FAILED` when the request cannot be sent.
   */
  ask(
    question: Question,
    hear: (arrival: Arrival) => void,
    signal: AbortSignal,
    fail?: (failure: AskFailure) => void,
  ): void;
  /**
   * Sends an administrative request, and resolves with the response. It need not settle once `signal` has aborted.
   * @throws GraftError `DRIVER_DISCONNECTED` or `DRIVER_FAILED` when it was not delivered; `NO_ANSWER` when it may have been.
   */
  exchange?(request: AdminRequest, signal: AbortSignal): Promise<Uint8Array>;
  /** The nodes that a request to the whole cluster reaches, if the transport knows them, as HTTP does. */
  readonly audience?: readonly NodeId[] | undefined;
  /** Why no status arrives, if the transport knows: a missing permission, for example. */
  readonly obstacle: string | undefined;
  /** Closes only what `open` opened. Idempotent; never rejects. */
  close(): Promise<void>;
}

import type { Incarnation, Term } from '../../base/messages.js';
import type { NodeId } from '../../base/names.js';
import type { StateChange } from '../../base/node-events.js';
import type { ElectionOptions, Settings } from '../../core/election/options.js';
import type { NodeStatus } from '../../node/health/status.js';
import type { WorkStatus } from '../../runtime/work/leader-tasks.js';
import type { PackedError } from './packed-error.js';
import type { RpcDescription } from './rpc-description.js';

/**
 * The application's position: its bytes, or undefined if it has none. `unknown` if the application cannot tell it, so
 * that this node must not ask for votes (rule 13, application position).
 */
export type Position = Uint8Array | undefined | 'unknown';

/** The data with which a worker is started. */
export interface WorkerStart {
  readonly memory: SharedArrayBuffer;
  readonly election: ElectionOptions;
  readonly id: NodeId | undefined;
  readonly log: string | undefined;
  readonly drainTimeoutMs: number;
  readonly rpc: RpcDescription;
  readonly mainThreadTimeoutMs: number;
  readonly positionMaxAgeMs: number;
  /** The hooks that the user's handler has. Only these are asked. */
  readonly hooks: { readonly currentState: boolean; readonly grantVote: boolean };
  readonly position: Position;
}

/** An order to the node. Its answer comes as an `answer` or a `failure` of {@link FromWorker}. */
export type NodeCall =
  | { readonly what: 'transfer'; readonly to: NodeId | undefined }
  /** Answered once the node has acted on the new state. */
  | { readonly what: 'noteWork'; readonly work: WorkStatus }
  | { readonly what: 'stepDown' | 'close' };

/** Messages from the user's thread to the worker. */
export type ToWorker =
  | { readonly kind: 'call'; readonly number: number; readonly call: NodeCall }
  /** The start is no longer wanted. */
  | { readonly kind: 'abandon' }
  /** All work of this term has ended. */
  | { readonly kind: 'drained'; readonly term: Term }
  /** The answer of the user's `grantVote`. */
  | { readonly kind: 'verdict'; readonly number: number; readonly granted: boolean }
  /** The result of the user's `currentState`, valid until the next one comes. */
  | { readonly kind: 'position'; readonly position: Position }
  /** The user was told that the lease of this term is over. It must not be prolonged any more (rule 8, lease). */
  | { readonly kind: 'lapsed'; readonly term: Term };

/** The facts about a worker's node that never change. */
export interface WorkerNodeFacts {
  readonly settings: Settings;
  readonly incarnation: Incarnation;
  /** The start of the node, by the `processClock`. */
  readonly startedAtMs: number;
}

/** Messages from the worker to the user's thread, in the order of the events. */
export type FromWorker =
  /** The node has joined. A start ends with this message or with `refused`. */
  | ({ readonly kind: 'started' } & WorkerNodeFacts)
  | { readonly kind: 'refused'; readonly error: PackedError }
  | { readonly kind: 'stateChange'; readonly change: StateChange }
  | { readonly kind: 'leaderChange'; readonly leader: NodeId | undefined; readonly term: Term }
  | { readonly kind: 'error'; readonly error: PackedError }
  /** The node closes by itself, and has reported this error. Answered by the call `close`. */
  | { readonly kind: 'failed'; readonly error: PackedError }
  /** The number of errors of each code, with those that were not sent. */
  | { readonly kind: 'errorCounts'; readonly counts: NodeStatus['errors'] }
  /** The delays that the node has measured so far. */
  | { readonly kind: 'measured'; readonly measured: NodeStatus['measured'] }
  /** Work may begin, or begin again, since this node leads `term`. */
  | { readonly kind: 'lead'; readonly term: Term }
  /** Leadership of `term` is about to be handed over, and work should end. Answered by `drained`. */
  | { readonly kind: 'drain'; readonly term: Term }
  /** Answered by `verdict`. */
  | { readonly kind: 'grantVote'; readonly number: number; readonly position: Uint8Array }
  /** A message on the diagnostics channel with this number in `RELAYED`. */
  | { readonly kind: 'trace'; readonly channel: number; readonly message: object }
  | { readonly kind: 'answer'; readonly number: number; readonly result: NodeId | undefined }
  | { readonly kind: 'failure'; readonly number: number; readonly error: PackedError };

import { causeText, GraftError, type GraftErrorCode, isError } from '../../base/errors.ts';
import type { Incarnation, Term } from '../../base/messages.ts';
import type { NodeId } from '../../base/names.ts';
import type { StateChange } from '../../base/node-events.ts';
import type { ElectionOptions, Settings } from '../../election/core/options.ts';
import type { LeaderNotice } from '../../election/node/leader-watch.ts';
import type { NodeStatus } from '../../election/node/status.ts';
import type { TraceEvents } from '../../election/node/tracer.ts';
import type { WorkStatus } from '../../runtime/work/leader-tasks.ts';
import type { TriggerOutcome } from '../../schedule/core/trigger.ts';
import type { RequestOptions } from '../../schedule/schedules.ts';
import type { GrpcDriverOptions } from '../../transport/grpc/grpc-rpc-driver.ts';
import type { HttpDriverOptions, HttpListenOptions } from '../../transport/http/index.ts';
import type { NatsConnectOptions } from '../../transport/nats/connection-like.ts';
import type { NatsDriverOptions } from '../../transport/nats/nats-rpc-driver.ts';

/**
 * The application's position, or undefined if it has none. `unknown` if its hook failed, in which case the node must
 * not campaign (rule 13, application position).
 */
export type Position = Uint8Array | undefined | 'unknown';

export interface WorkerStart {
  readonly memory: SharedArrayBuffer;
  readonly election: ElectionOptions;
  readonly id: NodeId | undefined;
  readonly log: string | undefined;
  readonly drainTimeoutMs: number;
  readonly rpc: RpcDescription;
  readonly mainThreadTimeoutMs: number;
  readonly positionMaxAgeMs: number;
  /** Which hooks the user's handler has. Only these are called. */
  readonly hooks: { readonly currentState: boolean; readonly grantVote: boolean };
  readonly position: Position;
}

/** A request to the node. The response is an `answer` or a `failure` of {@link FromWorker}. */
export type NodeCall =
  | { readonly what: 'transfer'; readonly to: NodeId | undefined }
  /** Answered once the node has acted on the new state. */
  | { readonly what: 'noteWork'; readonly work: WorkStatus }
  | { readonly what: 'stepDown' | 'close' };

/** Messages from the user's thread to the worker. */
export type ToWorker =
  | { readonly kind: 'call'; readonly number: number; readonly call: NodeCall }
  | { readonly kind: 'cancelStart' }
  /** All work of this term has ended. */
  | { readonly kind: 'drained'; readonly term: Term }
  /** The answer of the user's `grantVote`. */
  | { readonly kind: 'verdict'; readonly number: number; readonly granted: boolean }
  /** The result of the user's `currentState`, valid until the next one comes. */
  | { readonly kind: 'position'; readonly position: Position }
  /** The status of the user's schedules, valid until the next one comes. */
  | { readonly kind: 'schedules'; readonly schedules: NodeStatus['schedules'] }
  | { readonly kind: 'triggered'; readonly number: number; readonly outcome: TriggerOutcome }
  /** The user has seen the lease of this term expire, so it must not be renewed (rule 8, lease). */
  | { readonly kind: 'leaseExpired'; readonly term: Term };

/** The facts about a worker's node that never change. */
export interface WorkerNodeFacts {
  readonly settings: Settings;
  readonly incarnation: Incarnation;
  /** The start of the node, by the `processClock`. */
  readonly startedAtMs: number;
}

/** Messages from the worker to the user's thread, in the order of the events. */
export type WorkerEvent =
  /** The node has joined. A start ends with this message or with `startFailed`. */
  | ({ readonly kind: 'started' } & WorkerNodeFacts)
  | { readonly kind: 'startFailed'; readonly error: PackedError }
  | { readonly kind: 'stateChange'; readonly change: StateChange }
  | { readonly kind: 'leaderChange'; readonly leader: NodeId | undefined; readonly term: Term }
  | { readonly kind: 'waitingFor'; readonly notice: LeaderNotice }
  | { readonly kind: 'error'; readonly error: PackedError }
  /** The node closes by itself, and has reported this error. Answered by the call `close`. */
  | { readonly kind: 'failed'; readonly error: PackedError }
  /** How often each error has occurred, including errors that were not sent. */
  | { readonly kind: 'errorCounts'; readonly counts: NodeStatus['errors'] }
  /** The delays that the node has measured so far. */
  | { readonly kind: 'measured'; readonly measured: NodeStatus['measured'] }
  /** Work may start or resume, since this node leads `term`. */
  | { readonly kind: 'lead'; readonly term: Term }
  /** Leadership of `term` is about to be transferred, so work should stop. Answered by `drained`. */
  | { readonly kind: 'drain'; readonly term: Term }
  /** An operator's request for a manual run. Answered by `triggered`. */
  | {
      readonly kind: 'trigger';
      readonly number: number;
      readonly name: string;
      readonly options: Omit<RequestOptions, 'signal'>;
    }
  /** Answered by `verdict`. */
  | { readonly kind: 'grantVote'; readonly number: number; readonly position: Uint8Array }
  /** A message on the diagnostics channel with this number in `RELAYED`. */
  | { readonly kind: 'trace'; readonly channel: number; readonly message: object };

/** Everything that the worker sends: events, and the responses to a {@link NodeCall}. */
export type FromWorker =
  | WorkerEvent
  | { readonly kind: 'answer'; readonly number: number; readonly result: NodeId | undefined }
  | { readonly kind: 'failure'; readonly number: number; readonly error: PackedError };

/**
 * Describes the driver that the worker creates. It is plain data, since a connection, a driver or a function cannot be
 * passed between threads.
 */
export type RpcDescription =
  | { readonly nats: NatsDescription; readonly options?: NatsDriverOptions }
  | { readonly http: HttpDescription }
  | { readonly grpc: GrpcDescription }
  | ModuleDescription;

/** Options for the client's `connect` (docs/reference/nats.md). The driver opens a connection of its own with them. */
export type NatsDescription = Omit<NatsConnectOptions, 'authenticator' | 'reconnectDelayHandler' | 'reconnectToServer'>;

/**
 * Options of an `HttpRpcDriver` that listens by itself (docs/reference/http.md). It cannot be mounted into a server of
 * another thread.
 */
export type HttpDescription = Omit<HttpDriverOptions, 'listen' | 'undici'> & {
  readonly listen?: HttpListenOptions;
};

/** The same for a `GrpcRpcDriver` (docs/reference/grpc.md). */
export type GrpcDescription = Omit<GrpcDriverOptions, 'listen' | 'grpc'> & {
  readonly listen?: HttpListenOptions;
};

/** A driver that the user has written. */
export interface ModuleDescription {
  /** The URL of the module: `new URL('./my-driver.js', import.meta.url)`. */
  readonly module: string | URL;
  /** The export that creates the driver: a function that takes `options`, and may be async. Default `default`. */
  readonly export?: string;
  /** Plain data for that function. */
  readonly options?: unknown;
}

/** An error in transit between threads. Structured cloning would lose its class and its `code`. */
export interface PackedError {
  readonly code: GraftErrorCode | undefined;
  readonly name: string;
  readonly message: string;
  readonly stack: string | undefined;
  readonly cause: PackedError | undefined;
}

const MAX_CAUSE_DEPTH = 4;

/** Packs a thrown value, which may be of any type. */
export function packError(error: unknown, depth = MAX_CAUSE_DEPTH): PackedError {
  if (!isError(error)) {
    return { code: undefined, name: 'Error', message: causeText(error), stack: undefined, cause: undefined };
  }
  const cause = error.cause === undefined || depth === 0 ? undefined : packError(error.cause, depth - 1);
  const code = error instanceof GraftError ? error.code : undefined;
  return { code, name: error.name, message: error.message, stack: error.stack, cause };
}

/** Restores a `GraftError` if it was one, otherwise an `Error` with the same name, message and stack. */
export function unpackError({ code, name, message, stack, cause }: PackedError): Error {
  const options = cause === undefined ? undefined : { cause: unpackError(cause) };
  const error =
    code === undefined ? Object.assign(new Error(message, options), { name }) : new GraftError(code, message, options);
  if (stack !== undefined) error.stack = stack;
  return error;
}

/** Restores the error, and wraps it in a `GraftError` if it was not one. */
export function unpackGraftError(packed: PackedError): GraftError {
  const error = unpackError(packed);
  return error instanceof GraftError ? error : new GraftError('INTERNAL', causeText(error), { cause: error });
}

/**
 * The diagnostics channels that the worker relays to the user's thread, since each thread has its own channels. The
 * user's thread publishes state changes, leader changes and errors itself.
 */
export const RELAYED = [
  'graft-election:election',
  'graft-election:vote',
  'graft-election:lease',
  'graft-election:heartbeat',
  'graft-election:persist',
] as const satisfies readonly (keyof TraceEvents)[];

/** Packs a message of one of these channels, so that it can be sent to another thread. */
export function packTrace(message: object): object {
  if (!('error' in message) || message.error === undefined) return message;
  return { ...message, error: packError(message.error) };
}

export function unpackTrace(message: object): object {
  return 'error' in message && isPackedError(message.error)
    ? { ...message, error: unpackError(message.error) }
    : message;
}

function isPackedError(error: unknown): error is PackedError {
  return typeof error === 'object' && error !== null && 'message' in error && 'stack' in error && 'code' in error;
}

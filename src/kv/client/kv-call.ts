// One call of a client: its forms, its state across attempts, and its error if no endpoint serves it.
import { GraftError } from '../../base/errors.ts';
import type { Cancellation, Waiting } from '../../runtime/timeouts.ts';
import { KvFailure } from '../protocol/kv-protocol.ts';
import type { BatchCall } from './kv-batches.ts';
import { type WriteCopies, writeInDoubt } from './kv-copies.ts';
import type { KvOperation } from './kv-exchange.ts';
import type { KvQueue, QueuedKvCall } from './kv-queue.ts';
import type { Follow, OrderedWrite, WriteTurn } from './kv-write-order.ts';

const IDS_ADVICE =
  '. The client repeats such writes safely once all nodes are upgraded and have responded, and any gateway passes the header graft-fence: see docs/operations/upgrading.md#write-ids';

interface CallOptions<Result> extends Waiting {
  /** Its form in a batch, which a read takes only while other calls are pending. */
  readonly batched?: BatchCall<Result> | undefined;
  /** Makes a write wait for the earlier ones of its keys. */
  readonly order?: OrderedWrite<Result> | undefined;
  /** Marks a renewal, which is of no use once its key has expired. */
  readonly renewal?: { readonly key: string; readonly silenceMs: number; readonly isRepeatable: boolean };
}

/** A read or a renewal has a request. Every other write is a call in a batch. */
export type KvCall<Result> = CallOptions<Result> & (KvOperation<Result> | { readonly batched: BatchCall<Result> });

/** The state of one call across its attempts. */
export interface PendingCall<Result> extends QueuedKvCall {
  readonly call: KvCall<Result>;
  readonly turn: WriteTurn | undefined;
  readonly stop: Cancellation;
  readonly entry: { stop?: Cancellation | undefined };
  /** Where it waits, or has a slot. */
  queue: KvQueue | undefined;
  /** The last one of each endpoint. */
  readonly failures: Map<string, KvFailure>;
  /** Completes the call with the response of a node that it has already left. */
  resolve: ((result: Result) => void) | undefined;
  silenceMs: number;
  readonly copies: WriteCopies<Result>;
}

export function isWrite<Result>(call: KvCall<Result>): boolean {
  return !('path' in call) || call.renewal !== undefined;
}

export function moveTo<Result>(queue: KvQueue, pending: PendingCall<Result>): Promise<void> {
  pending.queue?.leave(pending);
  pending.queue = queue;
  return queue.enter(pending);
}

/** Gives up the call's slot, which the write that it waits for may need. */
export function awaitTurn<Result>(pending: PendingCall<Result>, turn: WriteTurn, follow?: Follow): Promise<void> {
  pending.queue?.leave(pending);
  pending.queue = undefined;
  return turn.wait(pending.stop, follow);
}

/** Returns what the caller gets for `error`. */
export function callError<Result>(
  { copies, failures, stop }: PendingCall<Result>,
  error: unknown,
  { closed, timeoutMs }: { readonly closed: AbortSignal; readonly timeoutMs: number },
): unknown {
  if (error instanceof GraftError && error.code === 'OUTCOME_UNKNOWN') return error;
  if (copies.inDoubt > 0 && closed.aborted) return writeInDoubt('the client was closed', error);
  if (copies.inDoubt > 0) return writeInDoubt(reasonsOf(failures), error, copies.areIdsOff ? IDS_ADVICE : '');
  if (error instanceof KvFailure) return new GraftError(error.code, error.message, { cause: error });
  if (error !== stop.reason) return error;
  return closed.reason ?? notServed(failures, `no endpoint served the request within ${timeoutMs} ms`);
}

function reasonsOf(failures: ReadonlyMap<string, KvFailure>): string {
  return [...failures].map(([url, { message }]) => `${url}: ${message}`).join('; ');
}

/** Takes its code from the failure that says most: a refusal, then `BUSY`, then that of a node which was reached. */
export function notServed(failures: ReadonlyMap<string, KvFailure>, text: string): GraftError {
  const rank = ({ kind, code }: KvFailure): number =>
    (kind === 'refused' ? 0 : 3) + (code === 'BUSY' ? 0 : 1) + (code === 'DRIVER_FAILED' ? 1 : 0);
  const [cause] = [...failures.values()].sort((one, other) => rank(one) - rank(other));
  if (cause === undefined) return new GraftError('BUSY', `${text}: it was still waiting behind other calls`);
  return new GraftError(cause.code, `${text}. ${reasonsOf(failures)}`, { cause });
}

import { GraftError } from '../../base/errors.ts';
import type { Incarnation } from '../../base/messages.ts';
import type { Clock, Timer } from '../../runtime/clock.ts';
import type { RaftGroup } from '../core/raft/raft-group.ts';
import type { Proposal, ReadRequest, RequestId } from '../core/replication/messages.ts';
import type { ApplyQueue } from '../machine/apply-queue.ts';
import type { ReplicaChannel } from '../peers/replica-channel.ts';
import type { ReplicaConditions } from '../policy.ts';
import { Callers } from './callers.ts';

/** What proposals and reads need from their replica. */
export interface RequestDeps {
  readonly clock: Clock;
  readonly group: RaftGroup;
  readonly channel: ReplicaChannel;
  readonly queue: ApplyQueue;
  /** Identifies this process in request ids. */
  readonly origin: Incarnation;
  readonly timeoutMs: number;
  readonly environment: ReplicaConditions;
}

/** The result of one attempt to get a request to the leader. An error is the reason for rejecting the request. */
export type Delivery = 'sent' | 'noLeader' | GraftError;

/** One kind of request. */
export interface RequestKind<Request> {
  /** Names the request in errors: `proposal`. */
  readonly name: string;
  readonly retryAfterMs: number;
  /** The error code when a leader may have received the request, and no response came. */
  readonly unansweredCode: 'OUTCOME_UNKNOWN' | 'NO_ANSWER';
  /**
   * Gets the request to the leader, which may be this replica.
   * @param isRetry whether a leader may have received it before.
   */
  deliver(request: Request, isRetry: boolean): Delivery;
  /** Whether a delivered request seems to be waiting behind others, and not lost. It is not retried meanwhile. */
  isQueued?(request: Request): boolean;
  /** The error for a request that could not be sent until its timeout, if the reason is not the lack of a leader. */
  unsentError?(): GraftError | undefined;
}

interface PendingRequest<Request, Response> {
  readonly serial: number;
  readonly request: Request;
  readonly resolve: (response: Response) => void;
  readonly reject: (error: unknown) => void;
  readonly sinceMs: number;
  /** The time of the last delivery; `-Infinity` before the first. */
  sentAtMs: number;
  /** The number of deliveries that may have reached a leader. */
  deliveries: number;
}

/** Sends a request to the leader, if another replica is known to lead. */
export function forwardToLeader({ group, channel }: RequestDeps, request: Proposal | ReadRequest): Delivery {
  const { leader, settings } = group.elector;
  if (leader === undefined || leader === settings.id) return 'noLeader';
  channel.send(leader, request);
  return 'sent';
}

/**
 * The pending requests of this replica that only the leader can answer. Leaders change and messages get lost, so each
 * request is retried under the same id until it is answered or times out.
 */
export class LeaderRequests<Request, Response> {
  readonly #deps: RequestDeps;
  readonly #kind: RequestKind<Request>;
  readonly #pending = new Map<number, PendingRequest<Request, Response>>();
  #serial = 0;
  #timer: Timer | undefined;

  constructor(deps: RequestDeps, kind: RequestKind<Request>) {
    this.#deps = deps;
    this.#kind = kind;
  }

  /** Whether no request is pending. */
  get isIdle(): boolean {
    return this.#pending.size === 0;
  }

  /**
   * @throws GraftError `NO_LEADER` when nobody led until the timeout; {@link RequestKind.unansweredCode}; the reason for
   *   which the request was rejected; `NODE_CLOSED`; the reason of `signal` when that aborts.
   */
  send(create: (id: RequestId) => Request, signal: AbortSignal | undefined): Promise<Response> {
    if (signal?.aborted) return Promise.reject(signal.reason);
    const callers = new Callers<Response>();
    const response = callers.add(signal);
    callers.follow(this.sendShared(create, callers));
    return response;
  }

  /** Like {@link send}, for a request that several calls wait for. It is given up when all of them have been aborted. */
  sendShared(create: (id: RequestId) => Request, callers: Pick<Callers<unknown>, 'onAbandoned'>): Promise<Response> {
    this.#serial += 1;
    const serial = this.#serial;
    const sinceMs = this.#deps.clock.nowMs();
    const request = create({ origin: this.#deps.origin, serial });
    // Every caller has been rejected by then, so none sees this reason.
    callers.onAbandoned = () => this.#fail(serial, undefined);
    return new Promise<Response>((resolve, reject) => {
      const pending = { serial, request, resolve, reject, sinceMs, sentAtMs: Number.NEGATIVE_INFINITY, deliveries: 0 };
      this.#pending.set(serial, pending);
      this.#deliver(pending, sinceMs);
      this.#arm();
    });
  }

  /** Resolves the request `id`, if it belongs to this process and is still pending. */
  settle({ origin, serial }: RequestId, response: Response): void {
    if (origin !== this.#deps.origin) return;
    const pending = this.#pending.get(serial);
    this.#pending.delete(serial);
    pending?.resolve(response);
  }

  /** The leader has rejected a request. That is final only after a single delivery: an earlier one may have succeeded. */
  rejected({ origin, serial }: RequestId, reason: GraftError): void {
    if (origin === this.#deps.origin && this.#pending.get(serial)?.deliveries === 1) this.#fail(serial, reason);
  }

  retryAll(): void {
    const nowMs = this.#deps.clock.nowMs();
    for (const pending of [...this.#pending.values()]) this.#deliver(pending, nowMs);
  }

  close(): void {
    this.#timer?.cancel();
    const { name, unansweredCode } = this.#kind;
    for (const { serial, deliveries } of [...this.#pending.values()]) {
      const text = `the node closed before the ${name} was answered`;
      this.#fail(serial, new GraftError(deliveries > 0 ? unansweredCode : 'NODE_CLOSED', text));
    }
  }

  #fail(serial: number, error: unknown): void {
    const pending = this.#pending.get(serial);
    this.#pending.delete(serial);
    pending?.reject(error);
  }

  #deliver(pending: PendingRequest<Request, Response>, nowMs: number): void {
    // Retries iterate over a copy, and an earlier delivery may have run user code that has abandoned this request.
    if (!this.#pending.has(pending.serial)) return;
    const delivery = this.#kind.deliver(pending.request, pending.deliveries > 0);
    if (delivery === 'sent') {
      pending.deliveries += 1;
      pending.sentAtMs = nowMs;
    } else if (delivery !== 'noLeader' && pending.deliveries === 0) this.#fail(pending.serial, delivery);
  }

  #arm(): void {
    if (this.#timer !== undefined || this.#pending.size === 0) return;
    const { clock, timeoutMs } = this.#deps;
    const { retryAfterMs } = this.#kind;
    this.#timer = clock.setTimer(retryAfterMs, () => {
      this.#timer = undefined;
      const nowMs = clock.nowMs();
      for (const pending of [...this.#pending.values()]) {
        if (nowMs - pending.sinceMs >= timeoutMs) this.#fail(pending.serial, this.#timeoutError(pending.deliveries));
        else if (nowMs - pending.sentAtMs >= retryAfterMs && !this.#isQueued(pending)) this.#deliver(pending, nowMs);
      }
      this.#arm();
    });
  }

  #isQueued({ deliveries, request }: PendingRequest<Request, Response>): boolean {
    return deliveries > 0 && this.#kind.isQueued?.(request) === true;
  }

  #timeoutError(deliveries: number): GraftError {
    const { timeoutMs } = this.#deps;
    const { name, unansweredCode } = this.#kind;
    if (deliveries === 0)
      return (
        this.#kind.unsentError?.() ??
        new GraftError('NO_LEADER', `the ${name} was not sent: nobody led for ${timeoutMs} ms`)
      );
    const outcome = unansweredCode === 'NO_ANSWER' ? '' : ': it may take effect later, or never';
    return new GraftError(unansweredCode, `the ${name} had no answer for ${timeoutMs} ms${outcome}`);
  }
}

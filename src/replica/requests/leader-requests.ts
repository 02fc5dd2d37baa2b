import { GraftError } from '../../base/errors.js';
import type { Incarnation } from '../../base/messages.js';
import type { RequestId } from '../../core/replication/messages.js';
import type { Timer, Timers } from '../../runtime/clock.js';
import { onAbort } from '../../runtime/timeouts.js';

/** The result of trying to bring a request to the leader. */
export type Delivery =
  /** It is on its way. */
  | 'sent'
  /** Nobody is known to lead. */
  | 'noLeader'
  /** It has to be refused for this reason. */
  | GraftError;

/** The functions that connect {@link LeaderRequests}. */
export interface LeaderRequestsPorts<Request> {
  /** The process that asks. */
  readonly origin: Incarnation;
  readonly timers: Timers;
  readonly nowMs: () => number;
  /** Takes the request to the leader, which may be this node. */
  readonly deliver: (request: Request) => Delivery;
  /** The milliseconds after which a request is repeated. */
  readonly repeatAfterMs: number;
  /** The milliseconds after which it is given up. */
  readonly giveUpAfterMs: number;
  /** Names the request for errors: `proposal`. */
  readonly what: string;
  /** The code of the error when a leader may have got the request, and no answer came. */
  readonly unanswered: 'OUTCOME_UNKNOWN' | 'NO_ANSWER';
}

interface WaitingRequest<Request, Answer> {
  readonly serial: number;
  readonly request: Request;
  readonly resolve: (answer: Answer) => void;
  readonly reject: (error: unknown) => void;
  readonly sinceMs: number;
  /** The time of the last delivery; `-Infinity` before the first. */
  sentAtMs: number;
  /** The number of deliveries that may have reached a leader. */
  deliveries: number;
}

/**
 * Requests of this node that only the leader can answer. Leaders change and messages get lost, so each request is repeated
 * until an answer comes. The leader tells by its id that it is the same one.
 */
export class LeaderRequests<Request, Answer> {
  readonly #ports: LeaderRequestsPorts<Request>;
  readonly #waiting = new Map<number, WaitingRequest<Request, Answer>>();
  #serial = 0;
  #timer: Timer | undefined;

  constructor(ports: LeaderRequestsPorts<Request>) {
    this.#ports = ports;
  }

  /**
   * Makes a request, and resolves with the answer.
   * @throws GraftError `NO_LEADER` when nobody led for so long; the code for an unanswered request when a leader may have
   *   got it; the reason for which it is refused; `NODE_CLOSED`; the reason of `signal` when that aborts.
   */
  ask(make: (id: RequestId) => Request, signal: AbortSignal | undefined): Promise<Answer> {
    if (signal?.aborted) return Promise.reject(signal.reason);
    this.#serial += 1;
    const serial = this.#serial;
    const sinceMs = this.#ports.nowMs();
    const request = make({ origin: this.#ports.origin, serial });
    const answer = new Promise<Answer>((resolve, reject) => {
      const sentAtMs = Number.NEGATIVE_INFINITY;
      const waiting = { serial, request, resolve, reject, sinceMs, sentAtMs, deliveries: 0 };
      this.#waiting.set(serial, waiting);
      this.#deliver(waiting, sinceMs);
      this.#arm();
    });
    return signal === undefined ? answer : answer.finally(onAbort(signal, () => this.fail(serial, signal.reason)));
  }

  /** Ends the request `id` with an answer, if it is one of this process that still waits. */
  settle({ origin, serial }: RequestId, answer: Answer): void {
    if (origin !== this.#ports.origin) return;
    const waiting = this.#waiting.get(serial);
    this.#waiting.delete(serial);
    waiting?.resolve(answer);
  }

  /** Takes in that the leader has refused a request. An earlier delivery may have succeeded, so only the first one counts. */
  refuse({ origin, serial }: RequestId, reason: GraftError): void {
    const isFirst = this.#waiting.get(serial)?.deliveries === 1;
    if (origin === this.#ports.origin && isFirst) this.fail(serial, reason);
  }

  /** Delivers all requests again: another node leads. */
  leaderChanged(): void {
    const nowMs = this.#ports.nowMs();
    for (const waiting of [...this.#waiting.values()]) this.#deliver(waiting, nowMs);
  }

  /** Ends all requests, since this node closes. */
  close(): void {
    this.#timer?.cancel();
    const { what, unanswered } = this.#ports;
    for (const { serial, deliveries } of [...this.#waiting.values()]) {
      const text = `the node closed before the ${what} was answered`;
      this.fail(serial, new GraftError(deliveries > 0 ? unanswered : 'NODE_CLOSED', text));
    }
  }

  fail(serial: number, error: unknown): void {
    const waiting = this.#waiting.get(serial);
    this.#waiting.delete(serial);
    waiting?.reject(error);
  }

  #deliver(waiting: WaitingRequest<Request, Answer>, nowMs: number): void {
    const delivery = this.#ports.deliver(waiting.request);
    if (delivery === 'sent') {
      waiting.deliveries += 1;
      waiting.sentAtMs = nowMs;
    } else if (delivery !== 'noLeader' && waiting.deliveries === 0) this.fail(waiting.serial, delivery);
  }

  #arm(): void {
    if (this.#timer !== undefined || this.#waiting.size === 0) return;
    this.#timer = this.#ports.timers.setTimer(this.#ports.repeatAfterMs, () => {
      this.#timer = undefined;
      this.#look();
      this.#arm();
    });
  }

  #look(): void {
    const { nowMs, giveUpAfterMs, repeatAfterMs } = this.#ports;
    const now = nowMs();
    for (const waiting of [...this.#waiting.values()]) {
      if (now - waiting.sinceMs >= giveUpAfterMs) this.fail(waiting.serial, this.#gaveUp(waiting));
      else if (now - waiting.sentAtMs >= repeatAfterMs) this.#deliver(waiting, now);
    }
  }

  #gaveUp({ deliveries }: WaitingRequest<Request, Answer>): GraftError {
    const { what, giveUpAfterMs, unanswered } = this.#ports;
    if (deliveries === 0) {
      return new GraftError('NO_LEADER', `the ${what} was not sent: nobody led for ${giveUpAfterMs} ms`);
    }
    const outcome = unanswered === 'NO_ANSWER' ? '' : ': it may take effect later, or never';
    return new GraftError(unanswered, `the ${what} had no answer for ${giveUpAfterMs} ms${outcome}`);
  }
}

import { TimeLimit } from '../../runtime/timeouts.ts';
import type { NatsConnectionLike, NatsMessageLike, NatsSubscriptionLike } from './connection-like.ts';

/** The delay before a denied subscription is retried. */
const RESUBSCRIBE_MS = 2_000;

/**
 * A subscription that is retried after the server has denied it. Revoking a permission ends the subscription, and
 * neither the server nor the client restores it when the permission is granted again.
 */
export class RetryingSubscription {
  readonly #connection: NatsConnectionLike;
  readonly subject: string;
  readonly #callback: (error: Error | null, message: NatsMessageLike) => void;
  readonly #retried: (() => void) | undefined;
  #subscription: NatsSubscriptionLike;
  #retry: TimeLimit | undefined;
  #isDenied = false;
  #hasEnded = false;

  /** @param denied called once, and again only after a retry has succeeded. No callback may throw. */
  constructor(
    connection: NatsConnectionLike,
    subject: string,
    receive: (message: NatsMessageLike) => void,
    denied: (error: Error) => void,
    retried: (() => void) | undefined,
  ) {
    this.#retried = retried;
    this.#connection = connection;
    this.subject = subject;
    this.#callback = (error, message) => {
      if (error === null) return receive(message);
      if (this.#hasEnded) return;
      this.#retry?.end();
      this.#retry = new TimeLimit(RESUBSCRIBE_MS, () => void this.#resubscribe());
      // This comes after the timer is set, since it may end the subscription.
      if (!this.#isDenied) denied(error);
      this.#isDenied = true;
    };
    this.#subscription = connection.subscribe(subject, { callback: this.#callback });
  }

  end(): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#retry?.end();
    this.#subscription.unsubscribe();
  }

  async #resubscribe(): Promise<void> {
    const retry = this.#retry;
    try {
      this.#subscription.unsubscribe();
      this.#subscription = this.#connection.subscribe(this.subject, { callback: this.#callback });
      await confirmSubscriptions(this.#connection);
      if (this.#retry === retry) this.#isDenied = false;
      if (!this.#hasEnded) this.#retried?.();
    } catch {
      // The connection is down, closed or draining, which is reported elsewhere. A denial recurs after the reconnect.
    }
  }
}

/**
 * Resolves when the server has accepted or denied every subscription so far. It works in order, so a denial precedes
 * the reply to a flush. If both share a packet, the denial takes a few more microtasks to arrive.
 */
export async function confirmSubscriptions(connection: NatsConnectionLike): Promise<void> {
  await connection.flush();
  await new Promise((resolve) => setImmediate(resolve));
}

import { TimeLimit } from '../../../runtime/timeouts.js';
import type { NatsConnectionLike, NatsMessageLike, NatsSubscriptionLike } from '../connection/connection-like.js';

/** Milliseconds from a refusal to the next try. */
const RETRY_MS = 2_000;

export interface LastingSubscriptionStart {
  readonly connection: NatsConnectionLike;
  readonly subject: string;
  /** Takes a message. Runs inside the client's read loop, so it must not throw. */
  readonly hear: (message: NatsMessageLike) => void;
  /**
   * Hears that the server does not let this user subscribe. Called once, and again only after a try has succeeded. Must
   * not throw.
   */
  readonly refused: (error: Error) => void;
}

/**
 * A subscription that is tried again after the server has refused it. When a permission is taken away, the subscription
 * ends, and neither the server nor the client restores it when the permission is given back.
 */
export class LastingSubscription {
  readonly #start: LastingSubscriptionStart;
  #subscription: NatsSubscriptionLike | undefined;
  #retry: TimeLimit | undefined;
  #isRefused = false;
  #hasEnded = false;

  constructor(start: LastingSubscriptionStart) {
    this.#start = start;
    this.#subscribe();
  }

  end(): void {
    this.#hasEnded = true;
    this.#retry?.end();
    this.#subscription?.unsubscribe();
  }

  #subscribe(): void {
    const { connection, subject, hear } = this.#start;
    const callback = (error: Error | null, message: NatsMessageLike): void => {
      if (error === null) hear(message);
      else this.#onRefused(error);
    };
    this.#subscription = connection.subscribe(subject, { callback });
  }

  #onRefused(error: Error): void {
    if (this.#hasEnded) return;
    if (!this.#isRefused) this.#start.refused(error);
    this.#isRefused = true;
    this.#retry?.end();
    this.#retry = new TimeLimit(RETRY_MS, () => void this.#tryAgain());
  }

  async #tryAgain(): Promise<void> {
    const retry = this.#retry;
    try {
      this.#subscription?.unsubscribe();
      this.#subscribe();
      // The server works in order: it would refuse the subscription before it answers this flush. The refusal then
      // needs a few more promises to get here.
      await this.#start.connection.flush();
      await new Promise((resolve) => setImmediate(resolve));
      if (this.#retry === retry) this.#isRefused = false;
    } catch {
      // The connection is away, closed or draining. Its owner hears of that elsewhere, and of a refusal when it is
      // back.
    }
  }
}

import type { NatsMessageLike } from './connection-like.ts';
import type { NatsChannel, SubjectListener } from './nats-channel.ts';

const IF_DENIED = 'this replica works, but cannot admit a new member or one that has lost its disk';

/**
 * Lets the channels of a replica receive hellos through its node, whose wildcard covers them on a link. That saves a
 * subscription. The first channel opens before the node does, and subscribes by itself until then.
 */
export class SharedHellos {
  /** Two while a replica replaces its channel, and otherwise one. */
  readonly #listeners = new Map<NatsChannel, SubjectListener>();
  #takenOver: string | undefined;

  /** The subscriptions that a new channel needs for `listener`. */
  subscriptionsFor(listener: SubjectListener): readonly SubjectListener[] {
    return listener.subject === this.#takenOver ? [] : [{ ...listener, ifDenied: IF_DENIED }];
  }

  add(channel: NatsChannel, listener: SubjectListener): void {
    this.#listeners.set(channel, listener);
  }

  delete(channel: NatsChannel): void {
    this.#listeners.delete(channel);
    if (this.#listeners.size === 0) this.#takenOver = undefined;
  }

  /**
   * Ends the channels' subscriptions to `subject`. Hellos are repeated, so the gap until the node has subscribed is harmless.
   * @returns the listener that the node has to serve, unless the driver carries no replica.
   */
  takeOver(subject: string): SubjectListener | undefined {
    for (const [channel, listener] of this.#listeners) {
      if (listener.subject !== subject) continue;
      channel.unsubscribe(subject);
      this.#takenOver = subject;
    }
    if (this.#takenOver !== subject) return undefined;
    const receive = (message: NatsMessageLike): void => {
      for (const listener of this.#listeners.values()) if (listener.subject === subject) listener.receive(message);
    };
    return { subject, receive, ifDenied: IF_DENIED };
  }
}

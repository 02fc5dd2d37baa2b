import type { GraftError } from '../base/errors.js';
import type { NodeId } from '../base/names.js';

/** The arguments of {@link ChannelDriver.openChannel}. */
export interface ChannelContext {
  /**
   * The name of the owner, for logs and for simulated networks, which cut links by name. Several channels may share
   * one.
   */
  readonly id: NodeId;
  /** The subjects to listen to: tokens with dots between them. A token `*` matches any one token. */
  readonly subjects: readonly string[];
  /**
   * Takes a message that was published to `subject`. Call it once per arrival, in the order of arrival, from the event
   * loop. It never throws, and keeps no part of `payload` unless {@link Channel.payloadsMayBeKept} allows that.
   */
  readonly receive: (subject: string, payload: Uint8Array) => void;
  /**
   * Reports a problem that the user should hear of, such as a lost connection or a missing permission. Never throws.
   */
  readonly report: (error: GraftError) => void;
  /**
   * Tells the owner that this channel will never carry anything again. The owner reports `error` and closes. Call it
   * only for what the user alone can mend; the driver waits for trouble that may pass. Never throws.
   */
  readonly ended: (error: GraftError) => void;
  /** Tells where the permissions that the owner needs are documented, for errors about a missing one. */
  readonly permissions: string;
}

/** An open channel. */
export interface Channel {
  /**
   * The most bytes that `payload` can have at present. Another connection may allow more or fewer. Undefined if there is
   * no limit.
   */
  readonly longestPayload?: number | undefined;
  /**
   * True if the driver never changes the memory of a payload that has arrived. That saves replicas a copy of each entry.
   * Default false.
   */
  readonly payloadsMayBeKept?: boolean | undefined;
  /**
   * Sends `payload` to everybody who listens to `subject`, which has no `*`. Never throws: what cannot be sent is lost.
   */
  publish(subject: string, payload: Uint8Array): void;
  /** Stops listening. Messages that were published before still leave. Never rejects; safe to call twice. */
  close(): Promise<void>;
}

/**
 * Carries bytes by subject, as any publish-and-subscribe transport does. The members and voters of pools talk over it, and
 * replicas.
 *
 * Messages may be lost, repeated, reordered and delayed.
 */
export interface ChannelDriver {
  /**
   * Opens a channel. May be called any number of times.
   * @returns a promise that resolves when everything that others publish from now on will arrive. If that is
   *   impossible, or if `signal` aborts, it rejects, and everything that it had begun is undone.
   */
  openChannel(context: ChannelContext, signal?: AbortSignal): Promise<Channel>;
}

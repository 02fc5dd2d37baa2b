import type { GraftError } from '../base/errors.ts';
import type { NodeId } from '../base/names.ts';

/** The arguments of {@link ChannelDriver.openChannel}. No function in it throws. */
export interface ChannelContext {
  /** The owner, for logs and for simulated networks, which cut links by name. Several channels may share one. */
  readonly id: NodeId;
  /** The subjects to subscribe to: dot-separated tokens, where `*` matches any one token. */
  readonly subjects: readonly string[];
  /**
   * Call it once for each incoming message, in the order of arrival, from the event loop. It keeps no part of `payload`
   * unless {@link Channel.payloadsMayBeKept} allows that.
   */
  readonly receive: (subject: string, payload: Uint8Array) => void;
  /** Reports a problem to the user, such as a lost connection or a missing permission. */
  readonly report: (error: GraftError) => void;
  /**
   * Signals that the channel has failed permanently. The owner reports `error` and closes. Call it only for what the
   * user must repair; the driver waits out transient failures.
   */
  readonly ended: (error: GraftError) => void;
  /** Where the owner's permissions are documented, for errors about a missing one. */
  readonly permissions: string;
  /** @internal Whether the owner must receive what others publish on the same connection. */
  readonly needsEcho?: boolean | undefined;
}

export interface Channel {
  /** The payload limit in bytes, if there is one. It may change after a reconnect. */
  readonly longestPayload?: number | undefined;
  /** Whether the driver never reuses the memory of a received payload, which saves replicas a copy. Default false. */
  readonly payloadsMayBeKept?: boolean | undefined;
  /**
   * Sends to all subscribers of `subject`, including this channel. The subject has no `*`. Never throws: what cannot be
   * sent is lost.
   */
  publish(subject: string, payload: Uint8Array): void;
  /** Unsubscribes, and flushes what was published. Other channels stay open. Idempotent; never rejects. */
  close(): Promise<void>;
}

/** Publish-subscribe for bytes, used by pools and replicas. Messages may be lost, duplicated, reordered and delayed. */
export interface ChannelDriver {
  /** @internal Whether one node and one channel have an ordered connection to themselves. Undefined if that is unknown. */
  readonly hasDedicatedConnection?: boolean | undefined;
  /**
   * Opens one of any number of channels, and resolves when messages published from now on will arrive. If that fails,
   * or if `signal` aborts, it rejects and leaves nothing open.
   */
  openChannel(context: ChannelContext, signal?: AbortSignal): Promise<Channel>;
}

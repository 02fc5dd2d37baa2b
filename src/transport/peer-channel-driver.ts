import type { NodeId } from '../base/names.js';

/** An open channel to the peers of a node. */
export interface PeerChannel {
  /** The most bytes that `payload` can have at present. Undefined if there is no limit. */
  readonly longestPayload?: number | undefined;
  /** Sends `payload` to one peer, and keeps no part of it. Never throws: a message that cannot be sent is lost. */
  send(to: NodeId, payload: Uint8Array): void;
  /** Stops listening and sending. Messages that were sent before still leave. Never rejects; safe to call twice. */
  close(): Promise<void>;
}

/** Takes a message of the peer `from`, whose right to that name the driver has checked. Never throws. */
export type PeerReceiver = (from: NodeId, payload: Uint8Array) => void;

/**
 * Carries bytes from the node that a driver serves to its peers, beside the messages of the election. Replicas talk over
 * it where the transport has no subjects.
 *
 * Messages may be lost, repeated, reordered and delayed.
 */
export interface PeerChannelDriver {
  /**
   * Opens the channel. It carries messages while the driver serves a node: from `init` to `close`.
   * @throws GraftError `DRIVER_IN_USE` while another one is open.
   */
  openPeerChannel(receive: PeerReceiver): PeerChannel;
}

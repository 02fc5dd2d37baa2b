import type { NodeId } from '../base/names.ts';

export interface PeerChannel {
  /** The current payload limit in bytes, if there is one. */
  readonly longestPayload?: number | undefined;
  /** @internal Whether the memory of the payload that is being received will never be reused. Default false. */
  readonly payloadsMayBeKept?: boolean | undefined;
  /** Sends `payload` to one peer, and keeps no part of it. Never throws: a message that cannot be sent is lost. */
  send(to: NodeId, payload: Uint8Array): void;
  /**
   * Sends `payload` to the node or nodes at `address`, whatever their ids are. A replica needs it to `join` by address.
   * Never throws.
   */
  sendToAddress?(address: string, payload: Uint8Array): void;
  /** Stops receiving and sending. Messages that were already sent still leave. Idempotent; never rejects. */
  close(): Promise<void>;
}

/** Receives a message from `from`, whom the driver has authenticated. Never throws. */
export type PeerReceiver = (from: NodeId, payload: Uint8Array) => void;

/**
 * Carries bytes between peers, alongside the election messages. Replicas use it on transports without subjects.
 * Messages may be lost, duplicated, reordered and delayed.
 */
export interface PeerChannelDriver {
  /**
   * Declares that {@link openPeerChannel} honours `name`, which a `ReplicaHost` needs. Each name has its own connection
   * and its own queue to each peer, so that no channel waits behind another.
   */
  readonly namedChannels?: true;
  /** @internal Whether heartbeats never queue behind the channel's messages. Default: {@link namedChannels}. */
  readonly hasSeparateQueues?: boolean;
  /**
   * Opens a channel, before or after `init`. It carries messages while the driver serves a node: from `init` to `close`.
   * @param name selects one of several channels. A payload reaches only the peer's channel of the same name, and is lost
   * if the peer has not opened it. A driver must accept at least four names of 1 to 32 lowercase letters.
   * @throws GraftError `DRIVER_IN_USE` while another channel of that name is open; `INVALID_OPTION` for a name
   * that the driver cannot carry.
   */
  openPeerChannel(receive: PeerReceiver, name?: string): PeerChannel;
}

import type { Message } from '../../base/messages.js';
import type { ClusterName, NodeId } from '../../base/names.js';

/** The reason for a lost frame: a cut, chance, too many frames on their way, or no process with the id. */
export type DropReason = 'cut' | 'chance' | 'overflow' | 'noReceiver';

/** An event in the life of a frame, as `MemoryNetwork.tap` reports it. A broadcast is one frame for each id. */
export type FrameEvent = FrameFacts &
  (
    | { readonly kind: 'sent' }
    | { readonly kind: 'delivered' }
    | { readonly kind: 'dropped'; readonly reason: DropReason }
  );

/** The frame of a {@link FrameEvent}. */
export interface FrameFacts {
  readonly atMs: number;
  readonly cluster: ClusterName;
  /** Undefined for a frame that a test has injected. */
  readonly from: NodeId | undefined;
  readonly to: NodeId;
  /** The encoded message, or any bytes that a test has injected. */
  readonly bytes: Uint8Array;
  /** The message in the bytes, if the sender has told it: a `MockRpcDriver` does. So a tap need not decode them. */
  readonly message?: Message | undefined;
}

/** The numbers of frames on a network. A broadcast counts once for each id. A repeated frame is delivered twice. */
export interface FrameCounts {
  readonly sent: number;
  readonly delivered: number;
  readonly dropped: number;
}

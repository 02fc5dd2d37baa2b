import type { Instant } from '../../base/instants.js';
import type { Message, WriteNumber } from '../../base/messages.js';
import type { NodeId } from '../../base/names.js';
import type { Seats } from '../membership/seats.js';

/** The time of an input, and what the application says of itself then. */
export interface InputContext extends Instant {
  /**
   * The application's position (rule 13), where the input may make the node ask for votes: see
   * `Elector.needsPosition`. Absent when it has none; `unknown` when it cannot tell it, so that nothing is asked.
   */
  readonly position?: Uint8Array | 'unknown' | undefined;
}

/** Everything that can happen to an elector. */
export type Input = InputContext &
  (
    | { readonly kind: 'start' }
    | {
        readonly kind: 'message';
        readonly message: Message;
        /** The answer of the application's hook to the candidate's position; true for all but requests (rule 13). */
        readonly grantVote: boolean;
      }
    /** The time that the last outcome named has come. Any other time is harmless. */
    | { readonly kind: 'deadline' }
    /** This write of term and vote has ended, and with it all earlier ones. The messages that waited for it have left. */
    | { readonly kind: 'persisted'; readonly write: WriteNumber }
    /** A write of term and vote has failed. No other one is under way, and no message that waits for one will leave. */
    | { readonly kind: 'persistFailed' }
    /** Stand for election now, as though the election timeout had passed. */
    | { readonly kind: 'campaign' }
    /** The transport says that the process `id` does not run: a hint, which may be wrong (rule 10). */
    | { readonly kind: 'peerGone'; readonly id: NodeId }
    /** Transfer leadership, to `to` if given (rule 9). Nothing happens where there is no voter to take over. */
    | { readonly kind: 'transfer'; readonly to: NodeId | undefined }
    /** Give leadership up: by a transfer where a voter can take over, by an ordinary election otherwise. */
    | { readonly kind: 'stepDown' }
    /**
     * The application can do a leader's work, or cannot for the time being. While it cannot, this node votes and does
     * not stand for election, and a leader transfers leadership (rule 10, heir).
     */
    | { readonly kind: 'canLead'; readonly canLead: boolean }
    /** A replica has started, or has learned of other seats (rule 22, lost disk). */
    | { readonly kind: 'seats'; readonly seats: Seats }
    | { readonly kind: 'close' }
  );

import type { Instant } from '../../base/instants.ts';
import type { Message, WriteNumber } from '../../base/messages.ts';
import type { NodeId } from '../../base/names.ts';
import type { Seats } from './seats.ts';

/** The time of an input, and the application's position at that time. */
export interface InputContext extends Instant {
  /**
   * The application's position (rule 13), for inputs that may trigger a vote request: see `Elector.needsPosition`.
   * Absent if the application has none. `unknown` if it cannot be determined, in which case no votes are requested.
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
        /**
         * Whether the application accepts the candidate's position; true for messages other than requests (rule 13).
         */
        readonly grantVote: boolean;
      }
    /** The last outcome's deadline has passed. Delivering this at any other time is harmless. */
    | { readonly kind: 'deadline' }
    /** This write of term and vote is durable, as are all earlier ones. The messages held for it have been sent. */
    | { readonly kind: 'persisted'; readonly write: WriteNumber }
    /** A write of term and vote has failed. No other write is in flight, and all held messages are dropped. */
    | { readonly kind: 'persistFailed' }
    /** Campaign now, as if the election timeout had fired. */
    | { readonly kind: 'campaign' }
    /** The transport reports that process `id` is not running. This is a hint and may be wrong (rule 10). */
    | { readonly kind: 'peerGone'; readonly id: NodeId }
    /**
     * Transfer leadership, to `to` if given (rule 9). Ignored if no voter can take over. With `isBalancing`, a replica also
     * refuses a successor whose disk is slow (rule 25).
     */
    | { readonly kind: 'transfer'; readonly to: NodeId | undefined; readonly isBalancing?: boolean }
    /** Step down: by a transfer if a voter can take over, otherwise by an ordinary election. */
    | { readonly kind: 'stepDown' }
    /**
     * Whether the application can currently do a leader's work. While it cannot, this node votes but does not campaign,
     * and a leader transfers leadership (rule 10, heir).
     */
    | { readonly kind: 'canLead'; readonly canLead: boolean }
    /** A replica has started, or has learned of a new configuration (rule 22, lost disk). */
    | { readonly kind: 'seats'; readonly seats: Seats }
    /** A leader is to renew its lease no earlier than this, or than its next configuration (rule 35). */
    | { readonly kind: 'pauseRenewal'; readonly untilMs: number }
    /** A leader is to send its next heartbeat no later than this, because a change of members waits for it (rule 37). */
    | { readonly kind: 'heartbeatBy'; readonly atMs: number }
    /** The covers of a hosted group may have changed. It rests on them only while `mayRest` (rule G8, idle groups). */
    | { readonly kind: 'covers'; readonly mayRest: boolean }
    | { readonly kind: 'close' }
  );

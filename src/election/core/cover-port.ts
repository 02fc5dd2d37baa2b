import type { Instant } from '../../base/instants.ts';
import type { Incarnation, Term } from '../../base/messages.ts';
import type { NodeId } from '../../base/names.ts';

// What the election of a group sees of its host's beats (docs/internals/groups.md, rules G5 to G7). The objects belong to
// the host, which renews them without visiting the group. After any other change it gives the group a `covers` input.

/** A follower's lease grant that each beat from the leader's host renews. */
export interface GivenCover {
  /** When the grant expires, unless another beat arrives. It stops advancing when the cover is over. */
  readonly untilMs: number;
  readonly isOver: boolean;
  /** Ends the cover. The answer to the next beat tells the leader. */
  end(): void;
}

/** Proof that a voter has granted a lease. Once it has run out, it is never renewed. */
export interface BeatSupport {
  /** When the newest beat that counts was sent. It stops advancing when the support is over. */
  readonly sent: Instant;
  /** The lease that the grant supports, counted from `sent`. It never changes. */
  readonly leaseMs: number;
  readonly isOver: boolean;
}

/** A {@link GivenCover} as the leader's host knows it. */
export interface ReceivedCover extends BeatSupport {
  readonly voter: NodeId;
  readonly term: Term;
  /** The follower's replica, as it appears in its heartbeat responses. */
  readonly incarnation: Incarnation;
  /** Asks the follower to end the cover, so that it watches for a leader again. The cover is over at once. */
  refuse(): void;
}

export interface CoverPort {
  /** The covers for this group that are not over. The array is replaced when they change. */
  readonly received: readonly ReceivedCover[];
  /** The host's own beats, on which the lease of a single voter rests. */
  readonly ownSupport: BeatSupport;
  /** The catalogue's choice, on which {@link priorityAmong} depends. */
  readonly preferredLeader: NodeId | undefined;
  /** Whether the state machine has a backlog, which lowers {@link priorityAmong}. */
  readonly isBehind: boolean;
  /** Begins a cover. Undefined if the two hosts have no epoch, or too many notices are waiting. */
  give(leader: NodeId, term: Term, incarnation: Incarnation): GivenCover | undefined;
  /** Whether that host answers beats. */
  isReachable(id: NodeId): boolean;
  /** This host's priority as a successor among these voters (rule G13, balance). */
  priorityAmong(voters: readonly NodeId[]): number;
}

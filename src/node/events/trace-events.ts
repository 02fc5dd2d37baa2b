import type { GraftErrorCode } from '../../base/errors.js';
import type { Incarnation, Term, VoteRefusal } from '../../base/messages.js';
import type { NodeId } from '../../base/names.js';
import type { StateChange } from '../../base/node-events.js';

/** The node that an event is about. */
export interface Origin {
  readonly cluster: string;
  readonly id: NodeId;
  /** Tells two nodes with the same id apart, and two starts of one node (rule 4, identity). */
  readonly incarnation: Incarnation;
}

/** The course of an election in which this node is a candidate. */
export type ElectionEvent =
  /** The request for votes has left. This node's own vote is durable by then. */
  | { readonly outcome: 'started'; readonly term: Term; readonly transfer: boolean }
  /** A quorum has voted for this node. It leads once it also holds the lease (rule 8, lease). */
  | { readonly outcome: 'won'; readonly term: Term }
  | { readonly outcome: 'lost'; readonly term: Term; readonly reason: StateChange['reason'] };

/**
 * This voter's answer to a request for its vote. Published when the answer leaves, so the vote is durable (rule 1, term
 * and vote).
 */
export interface VoteEvent {
  readonly candidate: NodeId;
  /** The term that the candidate asked for. */
  readonly term: Term;
  /** True for a pre-vote, which promises nothing (rule 6, pre-vote). */
  readonly preVote: boolean;
  /** True if the outgoing leader asked the candidate to campaign (rule 9, leadership transfer). */
  readonly transfer: boolean;
  readonly granted: boolean;
  /** The reason of a refusal; `undefined` if the vote was granted. */
  readonly refusal: VoteRefusal | undefined;
}

/**
 * The messages that a node publishes on `node:diagnostics_channel`, by the name of their channel. Each also carries an
 * {@link Origin}. A message is published after the event that it reports. Subscribers run on the event loop, so a slow
 * one delays the node.
 */
export interface TraceEvents {
  /** The same as for `Handler.stateChange`. */
  readonly 'graft-election:state-change': StateChange;
  /** Another leader is known, or none is known any more. */
  readonly 'graft-election:leader-change': { readonly leader: NodeId | undefined; readonly term: Term };
  readonly 'graft-election:election': ElectionEvent;
  readonly 'graft-election:vote': VoteEvent;
  /**
   * The lease was gained or prolonged, and now holds for `leaseLeftMs` (rule 8, lease). Its end is published as a state
   * change.
   */
  readonly 'graft-election:lease': { readonly term: Term; readonly leaseLeftMs: number };
  /** A voter has answered a heartbeat of this leader for the first time, `roundTripMs` after it was sent. */
  readonly 'graft-election:heartbeat': {
    readonly term: Term;
    readonly voter: NodeId;
    readonly round: number;
    readonly roundTripMs: number;
  };
  /** A write of term and vote has ended. `error` is set if it failed. */
  readonly 'graft-election:persist': {
    readonly term: Term;
    readonly votedFor: string | undefined;
    readonly durationMs: number;
    readonly error: unknown;
  };
  /** The same error that `Handler.asyncError` receives. */
  readonly 'graft-election:error': { readonly code: GraftErrorCode; readonly error: Error };
}

/** A message of the channel `Name`. */
export type TraceMessage<Name extends keyof TraceEvents> = Origin & TraceEvents[Name];

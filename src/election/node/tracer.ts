import { type Channel, channel } from 'node:diagnostics_channel';
import type { GraftErrorCode } from '../../base/errors.ts';
import type {
  HeartbeatResponse,
  Incarnation,
  Message,
  PreVoteRequest,
  Term,
  VoteRefusal,
  VoteRequest,
} from '../../base/messages.ts';
import type { NodeId } from '../../base/names.ts';
import type { StateChange } from '../../base/node-events.ts';
import type { Sending } from '../core/effects.ts';
import type { Elector } from '../core/elector.ts';
import type { Input } from '../core/inputs.ts';

/** The node that an event is about. */
export interface Origin {
  readonly cluster: string;
  readonly id: NodeId;
  /** Distinguishes two nodes with the same id, and two starts of one node (rule 4, identity). */
  readonly incarnation: Incarnation;
}

/** The progress of an election in which this node is a candidate. */
export type ElectionEvent =
  /** The vote requests were sent. This node's own vote is durable by then. */
  | { readonly outcome: 'started'; readonly term: Term; readonly transfer: boolean }
  /** A quorum has voted for this node. It leads once it also holds the lease (rule 8, lease). */
  | { readonly outcome: 'won'; readonly term: Term }
  | { readonly outcome: 'lost'; readonly term: Term; readonly reason: StateChange['reason'] };

/**
 * This voter's response to a vote request. Published when the response is sent, so the vote is durable (rule 1, term
 * and vote).
 */
export interface VoteEvent {
  readonly candidate: NodeId;
  /** The term that the candidate pendingVote for. */
  readonly term: Term;
  /** True for a pre-vote, which does not bind the voter (rule 6, pre-vote). */
  readonly preVote: boolean;
  /** True if the outgoing leader pendingVote the candidate to campaign (rule 9, leadership transfer). */
  readonly transfer: boolean;
  readonly granted: boolean;
  /** Why the request was rejected; `undefined` if the vote was granted. */
  readonly refusal: VoteRefusal | undefined;
}

/**
 * The messages that a node publishes on `node:diagnostics_channel`, by the name of their channel. Each also carries an
 * {@link Origin}. A message is published after the event that it reports. Subscribers run on the event loop, so a slow
 * one delays the node. They must not throw, because Node.js treats that as an uncaught exception. Subscribe in the thread
 * that starts the node, also for a `ThreadedNode`. Votes and elections are published only after their write is durable.
 */
export interface TraceEvents {
  /** The same as for `Handler.stateChange`. */
  readonly 'graft-election:state-change': StateChange;
  /** The known leader has changed. `leader` is undefined if none is known. */
  readonly 'graft-election:leader-change': { readonly leader: NodeId | undefined; readonly term: Term };
  readonly 'graft-election:election': ElectionEvent;
  readonly 'graft-election:vote': VoteEvent;
  /**
   * The lease was acquired or renewed, and is valid for `leaseLeftMs` (rule 8, lease). Its expiry is published as a
   * state change.
   */
  readonly 'graft-election:lease': { readonly term: Term; readonly leaseLeftMs: number };
  /**
   * The first response of a voter to a heartbeat of this leader arrived, `roundTripMs` after the heartbeat was sent.
   */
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

/** One diagnostics channel, with the type of its messages. */
class TypedChannel<Name extends keyof TraceEvents> {
  // Cached, since a lookup by name would take most of the time of publishing.
  readonly #channel: Channel;

  constructor(name: Name) {
    this.#channel = channel(name);
  }

  get hasSubscribers(): boolean {
    return this.#channel.hasSubscribers;
  }

  /** Publishes nothing while the node's origin is unknown. */
  publish(origin: Origin | undefined, event: TraceEvents[Name]): void {
    if (origin !== undefined && this.hasSubscribers) this.#channel.publish({ ...origin, ...event });
  }
}

/** Shared by all nodes. Each message names its origin. */
export const CHANNELS = Object.freeze({
  stateChange: new TypedChannel('graft-election:state-change'),
  leaderChange: new TypedChannel('graft-election:leader-change'),
  election: new TypedChannel('graft-election:election'),
  vote: new TypedChannel('graft-election:vote'),
  lease: new TypedChannel('graft-election:lease'),
  heartbeat: new TypedChannel('graft-election:heartbeat'),
  persist: new TypedChannel('graft-election:persist'),
  error: new TypedChannel('graft-election:error'),
});

/**
 * Publishes the election's events on `node:diagnostics_channel`. It compares the elector before and after each input,
 * so the core knows nothing about tracing. Without subscribers it does almost nothing.
 */
export class Tracer {
  readonly #elector: Elector;
  readonly origin: Origin;

  /** The term of this node's undecided candidacy. */
  #campaignTerm: Term | undefined;
  /** The input of the current step. */
  #input: Input | undefined;
  /** The vote request of the current step, and its outcome as predicted before the elector handled it. */
  #pendingVote: PendingVote | undefined;
  /** The same for responses that wait for a write. */
  #heldVotes: WeakMap<Message, PendingVote> | undefined;
  #acknowledged: { readonly response: HeartbeatResponse; readonly roundTripMs: number } | undefined;
  #leaseLeftMs: number | undefined;

  constructor(elector: Elector) {
    const { settings, incarnation } = elector;
    this.#elector = elector;
    this.origin = { cluster: settings.membership.name, id: settings.id, incarnation };
  }

  // ---------------------------------------------------------------- around an input

  /**
   * Called before the elector handles an input.
   * @param roundTripMs set if the input is the first response to a heartbeat.
   */
  before(input: Input, roundTripMs: number | undefined): void {
    this.#input = input;
    this.#pendingVote = undefined;
    if (input.kind === 'deadline') {
      // A sole voter renews its lease when it sends a heartbeat, since there is no response.
      if (CHANNELS.lease.hasSubscribers) this.#leaseLeftMs = this.#elector.leaseLeftMs(input);
    } else if (input.kind === 'message') {
      this.#beforeMessage(input, roundTripMs);
    }
  }

  #beforeMessage(input: Extract<Input, { readonly kind: 'message' }>, roundTripMs: number | undefined): void {
    const { message, grantVote } = input;
    if (message.kind === 'heartbeatResponse') {
      if (CHANNELS.lease.hasSubscribers) this.#leaseLeftMs = this.#elector.leaseLeftMs(input);
      if (roundTripMs !== undefined && CHANNELS.heartbeat.hasSubscribers)
        this.#acknowledged = { response: message, roundTripMs };
    } else if ((message.kind === 'voteRequest' || message.kind === 'preVoteRequest') && CHANNELS.vote.hasSubscribers) {
      this.#pendingVote = { request: message, refusal: this.#elector.refusalOf(message, grantVote, input) };
    }
  }

  /** Called after the effects of an input, except those that wait for a write. */
  after(): void {
    const input = this.#input;
    if (input === undefined) return;
    this.#input = undefined;
    if (this.#acknowledged !== undefined) {
      const { response, roundTripMs } = this.#acknowledged;
      this.#acknowledged = undefined;
      const { term, voter, round } = response;
      CHANNELS.heartbeat.publish(this.origin, { term, voter, round, roundTripMs });
    }
    if (this.#leaseLeftMs === undefined) return;
    const leaseLeftMs = this.#elector.leaseLeftMs(input);
    if (leaseLeftMs > this.#leaseLeftMs) {
      CHANNELS.lease.publish(this.origin, { term: this.#elector.term, leaseLeftMs });
    }
    this.#leaseLeftMs = undefined;
  }

  // ---------------------------------------------------------------- effects

  /** A message was passed to the driver. */
  sent(sending: Sending): void {
    if (sending.kind === 'send') this.#sentTo(sending.to, sending.message);
    else this.#broadcast(sending.message);
  }

  #broadcast(message: Message): void {
    const { term } = message;
    if (message.kind === 'voteRequest' && term !== this.#campaignTerm) {
      // Without pre-vote, a failed candidacy is immediately followed by the next one.
      if (this.#campaignTerm !== undefined) this.#lost('electionTimeout');
      this.#campaignTerm = term;
      CHANNELS.election.publish(this.origin, { outcome: 'started', term, transfer: message.transferTerm > 0 });
    } else if (message.kind === 'heartbeat' && term === this.#campaignTerm) {
      this.#campaignTerm = undefined;
      CHANNELS.election.publish(this.origin, { outcome: 'won', term });
    }
  }

  /** A message must wait for a write. The event of a vote response is published when it is sent. */
  held(message: Message): void {
    if (this.#pendingVote === undefined) return;
    this.#heldVotes ??= new WeakMap();
    this.#heldVotes.set(message, this.#pendingVote);
    this.#pendingVote = undefined;
  }

  #sentTo(to: NodeId, message: Message): void {
    if (message.kind !== 'voteResponse') return;
    const pendingVote = this.#heldVotes?.get(message) ?? this.#pendingVote;
    if (pendingVote === undefined) return;
    const { request, refusal } = pendingVote;
    this.#pendingVote = undefined;
    CHANNELS.vote.publish(this.origin, {
      candidate: to,
      term: request.term,
      preVote: message.preVote,
      transfer: request.kind === 'voteRequest' && request.transferTerm > 0,
      granted: message.granted,
      // An unpredicted rejection: this very candidate is the voter that exceeds the cluster size (rule 3, cluster).
      refusal: message.granted ? undefined : (refusal ?? 'inDoubt'),
    });
  }

  persisted(ended: TraceEvents['graft-election:persist']): void {
    CHANNELS.persist.publish(this.origin, ended);
  }

  stateChange({ from, to, reason }: StateChange): void {
    if (from === 'CANDIDATE' && to !== 'LEADER') this.#lost(reason);
  }

  #lost(reason: StateChange['reason']): void {
    const term = this.#campaignTerm;
    this.#campaignTerm = undefined;
    if (term !== undefined) CHANNELS.election.publish(this.origin, { outcome: 'lost', term, reason });
  }
}

interface PendingVote {
  readonly request: VoteRequest | PreVoteRequest;
  readonly refusal: VoteRefusal | undefined;
}

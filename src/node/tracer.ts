import { type Channel, channel } from 'node:diagnostics_channel';
import type { GraftErrorCode } from '../base/errors.js';
import type {
  HeartbeatResponse,
  Incarnation,
  Message,
  PreVoteRequest,
  Term,
  VoteRefusal,
  VoteRequest,
} from '../base/messages.js';
import type { NodeId } from '../base/names.js';
import type { StateChange } from '../base/node-events.js';
import type { Elector } from '../core/election/elector.js';
import type { Input } from '../core/election/inputs.js';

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

/** One diagnostics channel, with the type of its messages. */
export class TypedChannel<Name extends keyof TraceEvents> {
  // The channel is kept, since looking it up by name would take most of the time of a publication.
  readonly #channel: Channel;

  constructor(name: Name) {
    this.#channel = channel(name);
  }

  /** Tells whether there is a subscriber. */
  get wanted(): boolean {
    return this.#channel.hasSubscribers;
  }

  /** Publishes nothing while the node's origin is unknown. */
  publish(origin: Origin | undefined, event: TraceEvents[Name]): void {
    if (origin !== undefined && this.wanted) this.#channel.publish({ ...origin, ...event });
  }
}

/** The channels of all nodes. Each event says which node it is about. */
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
 * Publishes the events of a node on `node:diagnostics_channel`. It compares the elector before and after each input, so
 * that the election's rules know nothing of tracing. Without a subscriber it does next to nothing.
 */
export class Tracer {
  readonly #elector: Elector;
  readonly origin: Origin;

  /** The term in which this node is a candidate and the outcome is open. */
  #standingIn: Term | undefined;
  /** Facts about the input that is being taken, noted before the elector took it. */
  #asked: Asked | undefined;
  /** The same of answers that wait for a write. */
  #heldAnswers: WeakMap<Message, Asked> | undefined;
  #answered: { readonly response: HeartbeatResponse; readonly roundTripMs: number } | undefined;
  #leaseLeftMs: number | undefined;

  constructor(elector: Elector) {
    const { settings, incarnation } = elector;
    this.#elector = elector;
    this.origin = { cluster: settings.membership.name, id: settings.id, incarnation };
  }

  // ---------------------------------------------------------------- around an input

  /**
   * Called before the elector takes an input. Only inputs that may lead to an event are looked at; most do not.
   * @param roundTripMs the round trip of the heartbeat that this input answers, if it answers one.
   */
  before(input: Input, roundTripMs: number | undefined): void {
    this.#asked = undefined;
    if (input.kind === 'deadline') {
      // A single voter prolongs its lease when it sends a heartbeat: nobody answers it.
      if (CHANNELS.lease.wanted) this.#leaseLeftMs = this.#elector.leaseLeftMs(input);
    } else if (input.kind === 'message') {
      this.#beforeMessage(input, roundTripMs);
    }
  }

  #beforeMessage(input: Extract<Input, { readonly kind: 'message' }>, roundTripMs: number | undefined): void {
    const { message, grantVote } = input;
    if (message.kind === 'heartbeatResponse') {
      if (CHANNELS.lease.wanted) this.#leaseLeftMs = this.#elector.leaseLeftMs(input);
      if (roundTripMs !== undefined && CHANNELS.heartbeat.wanted) this.#answered = { response: message, roundTripMs };
    } else if ((message.kind === 'voteRequest' || message.kind === 'preVoteRequest') && CHANNELS.vote.wanted) {
      this.#asked = { request: message, refusal: this.#elector.refusalOf(message, grantVote, input) };
    }
  }

  /** Called after the elector has taken the input, and all effects that wait for no write are carried out. */
  after(input: Input): void {
    if (this.#answered !== undefined) {
      const { response, roundTripMs } = this.#answered;
      this.#answered = undefined;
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

  /** A message has left for all nodes. */
  broadcast(message: Message): void {
    const { term } = message;
    if (message.kind === 'voteRequest' && term !== this.#standingIn) {
      // Without pre-vote, a candidacy that failed is followed by the next one at once.
      if (this.#standingIn !== undefined) this.#lost('electionTimeout');
      this.#standingIn = term;
      CHANNELS.election.publish(this.origin, { outcome: 'started', term, transfer: message.transferTerm > 0 });
    } else if (message.kind === 'heartbeat' && term === this.#standingIn) {
      this.#standingIn = undefined;
      CHANNELS.election.publish(this.origin, { outcome: 'won', term });
    }
  }

  /** A message has to wait for a write. If it is an answer to a candidate, its event is published when it leaves. */
  held(message: Message): void {
    if (this.#asked === undefined) return;
    this.#heldAnswers ??= new WeakMap();
    this.#heldAnswers.set(message, this.#asked);
    this.#asked = undefined;
  }

  /** A message has left for one node. */
  sent(to: NodeId, message: Message): void {
    if (message.kind !== 'voteResponse') return;
    const asked = this.#heldAnswers?.get(message) ?? this.#asked;
    if (asked === undefined) return;
    const { request, refusal } = asked;
    this.#asked = undefined;
    CHANNELS.vote.publish(this.origin, {
      candidate: to,
      term: request.term,
      preVote: message.preVote,
      transfer: request.kind === 'voteRequest' && request.transferTerm > 0,
      granted: message.granted,
      // The refusal was not foreseen: this candidate is the very voter that makes one too many (rule 3, cluster).
      refusal: message.granted ? undefined : (refusal ?? 'inDoubt'),
    });
  }

  /** A write to the log has ended. */
  persisted(ended: TraceEvents['graft-election:persist']): void {
    CHANNELS.persist.publish(this.origin, ended);
  }

  stateChange({ from, to, reason }: StateChange): void {
    if (from === 'CANDIDATE' && to !== 'LEADER') this.#lost(reason);
  }

  #lost(reason: StateChange['reason']): void {
    const term = this.#standingIn;
    this.#standingIn = undefined;
    if (term !== undefined) CHANNELS.election.publish(this.origin, { outcome: 'lost', term, reason });
  }
}

interface Asked {
  readonly request: VoteRequest | PreVoteRequest;
  readonly refusal: VoteRefusal | undefined;
}

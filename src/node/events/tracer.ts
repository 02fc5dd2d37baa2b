import type {
  HeartbeatResponse,
  Message,
  PreVoteRequest,
  Term,
  VoteRefusal,
  VoteRequest,
} from '../../base/messages.js';
import type { NodeId } from '../../base/names.js';
import type { StateChange } from '../../base/node-events.js';
import type { Elector } from '../../core/election/elector.js';
import type { Input } from '../../core/election/inputs.js';
import type { Origin, TraceEvents } from './trace-events.js';
import { TypedChannel } from './typed-channel.js';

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

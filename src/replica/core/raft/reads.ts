import type { Instant } from '../../../base/instants.ts';
import type { Term } from '../../../base/messages.ts';
import type { LogIndex } from '../replication/log.ts';
import type { ReadRequest, ReadRound, ReadRoundAnswer, ReplicaMessage } from '../replication/messages.ts';
import { answerRound, ReadIndex } from '../replication/read-index.ts';
import type { RaftState } from './raft-state.ts';
import type { LocalRead, ReadEffect, ReadMessage } from './read-io.ts';

/** Beyond this, the oldest early request is dropped (rule 29, bounds), and its replica retries it. */
export const MAX_EARLY_READS = 32;

export function isReadMessage(message: ReplicaMessage): message is ReadMessage {
  const { kind } = message;
  return kind === 'readRequest' || kind === 'readRound' || kind === 'readRoundAnswer';
}

/**
 * Decides up to which index a read has to see the log (docs/internals/replication.md, rules 23 and 24). A leader responds
 * on its lease alone, or after a {@link ReadIndex} round, which this class also answers on the voters.
 *
 * It has no deadline: a request without a response is retried by its sender, and that begins another round.
 */
export class RaftReads {
  protected readonly state: RaftState;
  /** Lasts until the leadership ends. If round numbers restarted within a term, a late response could pass for a new one. */
  #rounds: ReadIndex<ReadRequest> | undefined;
  /** The requests that have arrived after this replica was elected, and before it could serve. */
  #early: ReadRequest[] | undefined;

  constructor(state: RaftState) {
    this.state = state;
  }

  /** The commit index, if the lease holds at this instant and an entry of this term is committed (rule 23, serving). */
  readIndex(at: Instant): LogIndex | undefined {
    return this.state.elector.isLeader(at) ? this.state.replicator?.readIndex : undefined;
  }

  onMessage(message: ReadMessage, at: Instant): void {
    if (message.kind === 'readRequest') this.onRequest(message, at);
    else if (message.kind === 'readRound') this.onRound(message, this.state.elector.term);
    else this.onRoundResponse(message, at);
  }

  onLocalRead({ request, isProbe }: LocalRead, at: Instant): void {
    if (isProbe) this.#rounds?.hurry();
    this.onRequest(request, at);
  }

  /** Runs after every input. */
  advance(at: Instant): void {
    const early = this.#early;
    if (!this.#isElected) {
      this.#early = undefined;
      this.#rounds = undefined;
    } else if (early !== undefined && this.readIndex(at) !== undefined) {
      this.#early = undefined;
      for (const request of early) this.onRequest(request, at);
    }
  }

  protected onRequest(request: ReadRequest, at: Instant): void {
    const index = this.readIndex(at);
    if (index === undefined) this.#queueEarly(request);
    else if (!request.byQuorum) this.state.emit([responseTo(request, index)]);
    else {
      const { term } = this.state.elector;
      if (this.#rounds?.term !== term) this.#rounds = this.createRounds(term);
      this.#rounds.add(request);
      this.#beginRound(this.#rounds, index, at);
    }
  }

  protected onRound(round: ReadRound, ownTerm: Term): void {
    const { replicator } = this.state;
    const message = replicator && answerRound(round, ownTerm, replicator.configuration);
    if (message !== undefined) this.state.emit([{ kind: 'sendLog', to: round.leader, message }]);
  }

  protected onRoundResponse(response: ReadRoundAnswer, at: Instant): void {
    const rounds = this.#rounds;
    const index = this.readIndex(at);
    if (index === undefined || rounds?.term !== this.state.elector.term) return;
    rounds.onAnswer(response);
    this.#respondToConfirmed(rounds, index);
    this.#beginRound(rounds, index, at);
  }

  protected createRounds(term: Term): ReadIndex<ReadRequest> {
    return new ReadIndex(term, this.state.configuration);
  }

  /** True from winning the vote, which may be before there is a lease. */
  get #isElected(): boolean {
    return this.state.elector.heartbeats !== undefined;
  }

  /** Followers send their pending reads on a new leader's first heartbeat, which precedes its first commit. */
  #queueEarly(request: ReadRequest): void {
    if (!this.#isElected) return;
    this.#early ??= [];
    if (this.#early.push(request) > MAX_EARLY_READS) this.#early.shift();
  }

  #beginRound(rounds: ReadIndex<ReadRequest>, index: LogIndex, { nowMs }: Instant): void {
    const message = rounds.begin(nowMs);
    if (message === undefined) return;
    const { otherVoters } = this.state.configuration;
    // A single voter is a quorum by itself.
    if (otherVoters.length === 0) this.#respondToConfirmed(rounds, index);
    else this.state.emit(otherVoters.map((to) => ({ kind: 'sendLog', to, message })));
  }

  #respondToConfirmed(rounds: ReadIndex<ReadRequest>, index: LogIndex): void {
    this.state.emit(rounds.takeConfirmed().map((request) => responseTo(request, index)));
  }
}

function responseTo({ from, origin, serial }: ReadRequest, index: LogIndex): ReadEffect {
  return { kind: 'answerRead', to: from, message: { kind: 'readAnswer', origin, serial, index } };
}

import type { NodeId } from '../base/names.js';
import type { LogIndex } from '../core/replication/log.js';
import type { ReadAnswer, ReadRequest, ReadRound, ReadRoundAnswer } from '../core/replication/messages.js';
import { answerRound, ReadIndex } from '../core/replication/read-index.js';
import { instantOf } from '../runtime/clock.js';
import { type Delivery, forwardToLeader, LeaderRequests, type RequestDeps } from './leader-requests.js';

/**
 * Finds the index up to which a read has to see the log (docs/internals/replication.md, rule 24, reads). A follower asks the
 * leader. The leader answers by its lease, or after a {@link ReadIndex} round.
 */
export class Reads {
  /** The newest read index that a leader has given this process. It is a committed entry. */
  lastIndex: LogIndex | undefined;
  readonly #deps: RequestDeps;
  readonly #id: NodeId;
  readonly #byQuorum: boolean;
  readonly #requests: LeaderRequests<ReadRequest, LogIndex>;
  /** Lasts for a whole term. If the round numbers started again, a late response could pass for a new one. */
  #rounds: ReadIndex<ReadRequest> | undefined;
  #couldServe = false;

  constructor(deps: RequestDeps, mode: 'lease' | 'quorum') {
    this.#deps = deps;
    this.#id = deps.group.elector.settings.id;
    this.#byQuorum = mode === 'quorum';
    this.#requests = new LeaderRequests(deps, {
      name: 'read',
      retryAfterMs: 100,
      unansweredCode: 'NO_ANSWER',
      deliver: (request) => this.#deliver(request),
    });
  }

  /** Whether a read needs no wait: this replica holds the lease, and has applied everything that is committed. */
  canReadAtOnce(): boolean {
    const index = this.#byQuorum ? undefined : this.#leaseIndex();
    return index !== undefined && index <= this.#deps.queue.applied;
  }

  /** @throws GraftError as {@link LeaderRequests.send}. */
  async readIndex(signal: AbortSignal | undefined): Promise<LogIndex> {
    const [from, byQuorum] = [this.#id, this.#byQuorum];
    this.lastIndex = await this.#requests.send((id) => ({ kind: 'readRequest', from, byQuorum, ...id }), signal);
    return this.lastIndex;
  }

  receive(message: ReadRequest | ReadAnswer | ReadRound | ReadRoundAnswer): void {
    const { group, channel } = this.#deps;
    if (message.kind === 'readAnswer') this.#requests.settle(message, message.index);
    else if (message.kind !== 'readRound') this.#serve(message);
    else if (group.replicator !== undefined) {
      const answer = answerRound(message, group.elector.term, group.replicator.configuration);
      if (answer !== undefined) channel.send(message.leader, answer);
    }
  }

  leaderChanged(): void {
    this.#requests.retryAll();
  }

  /** Serves the reads that have waited for this leader's first commit (rule 23, serving). */
  afterStep(): void {
    const couldServe = this.#couldServe;
    this.#couldServe = this.#deps.group.replicator?.readIndex !== undefined;
    if (this.#couldServe && !couldServe) this.#requests.retryAll();
  }

  close(): void {
    this.#requests.close();
  }

  #leaseIndex(): LogIndex | undefined {
    return this.#deps.group.readIndex(instantOf(this.#deps.clock));
  }

  #deliver(request: ReadRequest): Delivery {
    return this.#serve(request) ? 'sent' : forwardToLeader(this.#deps, request);
  }

  /**
   * Rounds need no timer: an unanswered read is retried, and that begins another round.
   * @returns false unless this replica is a leader that can serve reads.
   */
  #serve(message: ReadRequest | ReadRoundAnswer): boolean {
    const { clock, group, channel } = this.#deps;
    const index = this.#leaseIndex();
    if (index === undefined || group.replicator === undefined) return false;
    if (message.kind === 'readRequest' && !message.byQuorum) {
      this.#answer(message, index);
      return true;
    }
    const { term } = group.elector;
    const { configuration } = group.replicator;
    const rounds = this.#rounds?.term === term ? this.#rounds : new ReadIndex<ReadRequest>(term, configuration);
    this.#rounds = rounds;
    if (message.kind === 'readRequest') rounds.add(message);
    else {
      rounds.onAnswer(message);
      for (const read of rounds.takeConfirmed()) this.#answer(read, index);
    }
    const round = rounds.begin(clock.nowMs());
    if (round === undefined) return true;
    for (const peer of configuration.otherVoters) channel.send(peer, round);
    // A single voter is a quorum by itself.
    for (const read of rounds.takeConfirmed()) this.#answer(read, index);
    return true;
  }

  #answer({ from, origin, serial }: ReadRequest, index: LogIndex): void {
    if (from === this.#id) this.#requests.settle({ origin, serial }, index);
    else this.#deps.channel.send(from, { kind: 'readAnswer', origin, serial, index });
  }
}

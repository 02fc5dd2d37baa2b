import { GraftError } from '../../base/errors.js';
import type { NodeId } from '../../base/names.js';
import type { LogIndex } from '../../core/replication/log.js';
import type {
  ReadAnswer,
  ReadRequest,
  ReadRound,
  ReadRoundAnswer,
  RequestId,
} from '../../core/replication/messages.js';
import { answerRound, ReadIndex } from '../../core/replication/read-index.js';
import { instantOf, type Timer } from '../../runtime/clock.js';
import { Callers } from './callers.js';
import { type Delivery, forwardToLeader, LeaderRequests, type RequestDeps } from './leader-requests.js';

const MAX_EARLY_READS = 32;

function closedError(): GraftError {
  return new GraftError('NODE_CLOSED', 'the node closed before the read was answered');
}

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
  #isClosed = false;
  /** The requests of followers that have arrived before this leader could serve. */
  readonly #early: ReadRequest[] = [];
  /** The reads that will share the next request. One that is in flight is too old for them: its answer may miss a write. */
  #gathered: { readonly callers: Callers<LogIndex>; readonly turn: Timer } | undefined;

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

  get isIdle(): boolean {
    return this.#requests.isIdle;
  }

  /** Whether a read needs no wait: this replica holds the lease, and has applied everything that is committed. */
  canReadAtOnce(): boolean {
    if (this.#deps.environment.isWithheld) return false;
    const index = this.#byQuorum || this.#isClosed ? undefined : this.#leaseIndex();
    return index !== undefined && index <= this.#deps.queue.applied;
  }

  /**
   * A single read is sent at once. While another is pending, those of one turn of the event loop share a request.
   * @throws GraftError as {@link LeaderRequests.send}; the reason of `signal` when that aborts.
   */
  readIndex(signal: AbortSignal | undefined): Promise<LogIndex> {
    if (signal?.aborted) return Promise.reject(signal.reason);
    if (this.#isClosed) return Promise.reject(closedError());
    if (this.#gathered !== undefined) return this.#gathered.callers.add(signal);
    const callers = new Callers<LogIndex>();
    const index = callers.add(signal);
    if (this.#requests.isIdle) this.#request(callers);
    else this.#gathered = { callers, turn: this.#deps.clock.afterPendingInput(() => this.#requestGathered()) };
    return index;
  }

  /** Makes one round trip: to the leader, or on the leader to a quorum. Resolves with whether it ended in the same term. */
  probe(): Promise<boolean> {
    if (this.#isClosed) return Promise.resolve(false);
    const { elector } = this.#deps.group;
    const { term, leader } = elector;
    const [from, byQuorum] = [this.#id, leader === this.#id];
    this.#rounds?.hurry();
    return this.#requests
      .send(({ origin, serial }) => ({ kind: 'readRequest', from, byQuorum, origin, serial }), undefined)
      .then(
        () => elector.term === term,
        () => false,
      );
  }

  receive(message: ReadRequest | ReadAnswer | ReadRound | ReadRoundAnswer): void {
    const { group, channel } = this.#deps;
    if (message.kind === 'readAnswer') this.#requests.settle(message, message.index);
    else if (message.kind !== 'readRound') {
      if (!this.#serve(message) && message.kind === 'readRequest') this.#holdForFirstCommit(message);
    } else if (group.replicator !== undefined) {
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
    if (!this.#couldServe || couldServe) return;
    this.#requests.retryAll();
    for (const request of this.#early.splice(0)) this.#serve(request);
  }

  /** The first call to a new group always comes this early, and would wait for its retry (rule G3, new groups). */
  #holdForFirstCommit(request: ReadRequest): void {
    const { group, environment } = this.#deps;
    if (!environment.policy.queuesEarlyReads || group.elector.heartbeats === undefined) return;
    if (this.#early.push(request) > MAX_EARLY_READS) this.#early.shift();
  }

  close(): void {
    this.#isClosed = true;
    this.#gathered?.turn.cancel();
    this.#gathered?.callers.rejectAll(closedError());
    this.#gathered = undefined;
    this.#requests.close();
  }

  #requestGathered(): void {
    const callers = this.#gathered?.callers;
    this.#gathered = undefined;
    if (callers?.isAbandoned === false) this.#request(callers);
  }

  #request(callers: Callers<LogIndex>): void {
    const [from, byQuorum] = [this.#id, this.#byQuorum];
    const create = ({ origin, serial }: RequestId) =>
      ({ kind: 'readRequest', from, byQuorum, origin, serial }) as const;
    callers.follow(this.#requests.sendShared(create, callers).then((index) => (this.lastIndex = index)));
  }

  #leaseIndex(): LogIndex | undefined {
    return this.#deps.group.readIndex(instantOf(this.#deps.clock));
  }

  #deliver(request: ReadRequest): Delivery {
    if (this.#deps.environment.isWithheld) return 'noLeader';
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
    else {
      this.#deps.channel.expedite(from, index);
      this.#deps.channel.send(from, { kind: 'readAnswer', origin, serial, index });
    }
  }
}

import { GraftError } from '../../base/errors.ts';
import type { NodeId } from '../../base/names.ts';
import { instantOf, type Timer } from '../../runtime/clock.ts';
import type { LoopHandle } from '../../runtime/step-loop.ts';
import type { LocalRead } from '../core/raft/read-io.ts';
import type { LogIndex } from '../core/replication/log.ts';
import type { ReadAnswer, RequestId } from '../core/replication/messages.ts';
import { Callers } from './callers.ts';
import { type Delivery, forwardToLeader, LeaderRequests, type RequestDeps } from './leader-requests.ts';

interface ReadDeps extends RequestDeps {
  readonly loop: LoopHandle<LocalRead>;
}

function closedError(): GraftError {
  return new GraftError('NODE_CLOSED', 'the node closed before the read was answered');
}

/**
 * Requests read indexes for this replica's callers, and retries until one arrives (docs/internals/replication.md, rule 24,
 * reads). The leader's `RaftReads` decides on the index.
 */
export class Reads {
  /** The newest read index that a leader has given this process. It is a committed entry. */
  lastIndex: LogIndex | undefined;
  readonly #deps: ReadDeps;
  readonly #id: NodeId;
  readonly #byQuorum: boolean;
  readonly #requests: LeaderRequests<LocalRead, LogIndex>;
  #couldServe = false;
  #isClosed = false;
  /** The reads that will share the next request. One that is in flight is too old for them: its answer may miss a write. */
  #gathered: { readonly callers: Callers<LogIndex>; readonly turn: Timer } | undefined;

  constructor(deps: ReadDeps, mode: 'lease' | 'quorum') {
    this.#deps = deps;
    this.#id = deps.group.elector.settings.id;
    this.#byQuorum = mode === 'quorum';
    this.#requests = new LeaderRequests(deps, {
      name: 'read',
      retryAfterMs: 100,
      unansweredCode: 'NO_ANSWER',
      deliver: (read) => this.#deliver(read),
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
    return this.#requests
      .send((id) => this.#createRead(id, { byQuorum: leader === this.#id, isProbe: true }), undefined)
      .then(
        () => elector.term === term,
        () => false,
      );
  }

  receive(response: ReadAnswer): void {
    this.#requests.settle(response, response.index);
  }

  /** Delivers this leader's response. A follower also needs the commit index, before it can apply up to the read index. */
  respond(to: NodeId, response: ReadAnswer): void {
    if (to === this.#id) this.receive(response);
    else {
      this.#deps.channel.expedite(to, response.index);
      this.#deps.channel.send(to, response);
    }
  }

  leaderChanged(): void {
    this.#requests.retryAll();
  }

  /** Retries the local reads that have waited for this leader's first commit (rule 23, serving). */
  afterStep(): void {
    const couldServe = this.#couldServe;
    this.#couldServe = this.#deps.group.isServing;
    if (this.#couldServe && !couldServe) this.#requests.retryAll();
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
    const create = (id: RequestId): LocalRead => this.#createRead(id, { byQuorum: this.#byQuorum, isProbe: false });
    callers.follow(this.#requests.sendShared(create, callers).then((index) => (this.lastIndex = index)));
  }

  #createRead(
    { origin, serial }: RequestId,
    { byQuorum, isProbe }: Record<'byQuorum' | 'isProbe', boolean>,
  ): LocalRead {
    return { kind: 'read', request: { kind: 'readRequest', from: this.#id, byQuorum, origin, serial }, isProbe };
  }

  #leaseIndex(): LogIndex | undefined {
    return this.#deps.group.readIndex(instantOf(this.#deps.clock));
  }

  #deliver(read: LocalRead): Delivery {
    if (this.#deps.environment.isWithheld) return 'noLeader';
    const { request } = read;
    const index = this.#leaseIndex();
    if (index === undefined) return forwardToLeader(this.#deps, request);
    if (request.byQuorum) this.#deps.loop.post(read);
    else this.#requests.settle(request, index);
    return 'sent';
  }
}

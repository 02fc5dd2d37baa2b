import { GraftError } from '../../base/errors.ts';
import type { Term } from '../../base/messages.ts';
import { describe, type NodeId } from '../../base/names.ts';
import type { NodeEvents } from '../../base/node-events.ts';
import { type Clock, instantOf } from '../../runtime/clock.ts';
import type { GuardedEvents, Listener } from '../../runtime/events.ts';
import type { LoopHandle } from '../../runtime/step-loop.ts';
import type { LeaderTasks } from '../../runtime/work/leader-tasks.ts';
import type { Elector } from '../core/elector.ts';

export interface LeadershipTransferDeps {
  readonly elector: Elector;
  readonly clock: Clock;
  readonly loop: LoopHandle<
    | { readonly kind: 'transfer'; readonly to: NodeId | undefined; readonly isBalancing?: boolean }
    | { readonly kind: 'stepDown' }
  >;
  readonly leaderTasks: LeaderTasks;
  readonly events: GuardedEvents<NodeEvents>;
}

/**
 * Transfers leadership (rule 9): drains the work while the lease is still valid, then tells the core to transfer, then
 * waits for the new leader. An `Elector` steps down at once. A `RaftGroup` holds the transfer until the successor has
 * caught up.
 */
export class LeadershipTransfer {
  readonly #elector: Elector;
  readonly #clock: Clock;
  readonly #loop: LeadershipTransferDeps['loop'];
  readonly #leaderTasks: LeaderTasks;
  readonly #events: GuardedEvents<NodeEvents>;
  readonly #pending = new Set<Promise<NodeId>>();
  /** The calls that wait while the core holds their transfer. */
  readonly #held: (() => void)[] = [];

  constructor({ elector, clock, loop, leaderTasks, events }: LeadershipTransferDeps) {
    this.#elector = elector;
    this.#clock = clock;
    this.#loop = loop;
    this.#leaderTasks = leaderTasks;
    this.#events = events;
  }

  /**
   * Transfers leadership to `to`, or to the designated successor.
   * @throws GraftError `NO_HEIR` if no voter can take over: this node then remains the leader. `NO_SUCCESSOR` if it
   *   stepped down and no new leader appeared.
   */
  async transfer(term: Term, to: NodeId | undefined, options?: { readonly isBalancing: boolean }): Promise<NodeId> {
    if (!this.#elector.mayHandOver(to)) throw noHeir(term, to);
    await this.#leaderTasks.drain();
    // Leadership may have been lost during the drain. The caller still waits for the next leader.
    const leads = this.#leads(term);
    if (leads && !this.#elector.mayHandOver(to)) {
      this.#leaderTasks.resume(term);
      throw noHeir(term, to);
    }
    if (leads) this.#loop.post({ kind: 'transfer', to, ...options });
    if (this.#leads(term)) await this.#whileHeld();
    if (!this.#leads(term)) return await this.#awaitSuccessor(term);
    const who = to === undefined ? 'no voter has' : `${describe(to)} has not`;
    throw new GraftError('NO_HEIR', `${who} caught up in time to take over term ${term}: try again later`);
  }

  /**
   * Steps down, with or without a successor. Never rejects.
   * @param onDrained called after the drain, just before stepping down.
   */
  async stepDown(term: Term, onDrained?: () => void): Promise<void> {
    await this.#leaderTasks.drain();
    if (this.#leads(term)) {
      const hasSuccessor = this.#elector.mayHandOver();
      const sinceMs = this.#clock.nowMs();
      onDrained?.();
      this.#loop.post({ kind: 'stepDown' });
      if (this.#leads(term)) await this.#whileHeld();
      // A closing replica whose peers have closed too would otherwise wait in vain twice.
      if (hasSuccessor) void this.#awaitSuccessor(term, this.#clock.nowMs() - sinceMs);
    }
    await this.settled();
  }

  /** Resolves when all pending transfers have ended, successfully or not. */
  async settled(): Promise<void> {
    await Promise.allSettled(this.#pending);
  }

  /** Leadership has ended, so the core holds no transfer any more. */
  released(): void {
    for (const resolve of this.#held.splice(0)) resolve();
  }

  /** The core has given up a transfer that it held. The work resumes at once, so that a later transfer drains it again. */
  expired(): void {
    if (this.#held.length > 0) this.#leaderTasks.resume(this.#elector.term);
    this.released();
  }

  #whileHeld(): Promise<void> {
    return new Promise((resolve) => this.#held.push(resolve));
  }

  #leads(term: Term): boolean {
    return this.#elector.term === term && this.#elector.isLeader(instantOf(this.#clock));
  }

  #awaitSuccessor(term: Term, waitedMs = 0): Promise<NodeId> {
    const { settings, leader } = this.#elector;
    const isSuccessor = (id: NodeId | undefined): id is NodeId => id !== undefined && id !== settings.id;
    if (this.#elector.term > term && isSuccessor(leader)) return Promise.resolve(leader);
    const timeoutMs = settings.timings.electionTimeoutMaxMs;
    const successor = new Promise<NodeId>((resolve, reject) => {
      const timer = this.#loop.timer.setTimer(Math.max(0, timeoutMs - waitedMs), () => {
        this.#events.off('leaderChange', onLeader);
        reject(new GraftError('NO_SUCCESSOR', `no new leader appeared after term ${term} within ${timeoutMs} ms`));
      });
      const onLeader: Listener<'leaderChange'> = (known) => {
        if (!isSuccessor(known.leader)) return;
        this.#events.off('leaderChange', onLeader);
        timer.cancel();
        resolve(known.leader);
      };
      this.#events.on('leaderChange', onLeader);
    });
    this.#pending.add(successor);
    const forget = (): boolean => this.#pending.delete(successor);
    successor.then(forget, forget);
    return successor;
  }
}

function noHeir(term: Term, to: NodeId | undefined): GraftError {
  const whom = to === undefined ? 'there is no responsive voter' : `${describe(to)} is not a responsive voter`;
  return new GraftError('NO_HEIR', `${whom} that could take over term ${term}; see priorities and status()`);
}

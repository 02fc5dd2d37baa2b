import { GraftError } from '../base/errors.js';
import type { Term } from '../base/messages.js';
import { describe, type NodeId } from '../base/names.js';
import type { NodeEvents } from '../base/node-events.js';
import type { Elector } from '../core/election/elector.js';
import type { GuardedEvents, Listener } from '../runtime/events.js';
import type { LeaderTasks } from '../runtime/work/leader-tasks.js';
import type { Loop } from './elector-shell.js';

/** Parts of a {@link LeadershipTransfer}. */
export interface LeadershipTransferParts {
  readonly elector: Elector;
  readonly loop: Loop;
  readonly leaderTasks: LeaderTasks;
  readonly events: GuardedEvents<NodeEvents>;
}

/**
 * Makes one of `heirs` ready to lead, and calls `handOver` with it, or with undefined if none gets ready in time. That heir
 * stays ready until `handOver` has ended. Never rejects.
 */
export type PrepareHeir = (
  heirs: readonly NodeId[],
  handOver: (heir: NodeId | undefined) => Promise<void>,
) => Promise<void>;

/**
 * Hands leadership over. Lets work end while the lease still holds, then tells the elector to hand over (rule 9,
 * leadership transfer), then waits until the successor is heard.
 */
export class LeadershipTransfer {
  readonly #elector: Elector;
  readonly #loop: Loop;
  readonly #leaderTasks: LeaderTasks;
  readonly #events: GuardedEvents<NodeEvents>;
  readonly #awaited = new Set<Promise<NodeId>>();
  /** Set by a host whose heirs need more than votes. */
  #prepare: PrepareHeir | undefined;

  constructor({ elector, loop, leaderTasks, events }: LeadershipTransferParts) {
    this.#elector = elector;
    this.#loop = loop;
    this.#leaderTasks = leaderTasks;
    this.#events = events;
  }

  /** Has each planned handover wait for `prepare`. */
  prepareHeirsBy(prepare: PrepareHeir): void {
    this.#prepare = prepare;
  }

  /**
   * Hands leadership to `to`, or to the heir.
   * @throws GraftError `NO_HEIR` when nobody can take over: this node then goes on leading. `NO_SUCCESSOR` when
   *   leadership was given up and nobody was heard to take it.
   */
  async transfer(term: Term, to: NodeId | undefined): Promise<NodeId> {
    if (!this.#elector.mayHandOver(to)) throw noHeir(term, to);
    await this.#leaderTasks.drain();
    if (this.#prepare !== undefined && this.#leads(term) && this.#elector.mayHandOver(to)) {
      await this.#handToPrepared(term, to === undefined ? this.#elector.heirs() : [to]);
      if (this.#leads(term)) {
        this.#leaderTasks.resume(term);
        const who = to === undefined ? 'no voter has' : `${describe(to)} has not`;
        throw new GraftError('NO_HEIR', `${who} caught up in time to take over term ${term}: try again later`);
      }
    }
    // Leadership may have been lost while work ended. The caller still waits for the next leader.
    const leads = this.#leads(term);
    if (leads && !this.#elector.mayHandOver(to)) {
      this.#leaderTasks.resume(term);
      throw noHeir(term, to);
    }
    const successor = this.#hearOfSuccessor(term);
    if (leads) this.#loop.post({ kind: 'transfer', to });
    return await successor;
  }

  /**
   * Gives leadership up, with or without an heir. Never rejects.
   * @param onDrained called when work has ended, just before leadership is given up.
   */
  async stepDown(term: Term, onDrained?: () => void): Promise<void> {
    await this.#leaderTasks.drain();
    if (this.#prepare !== undefined && this.#leads(term) && this.#elector.mayHandOver()) {
      await this.#handToPrepared(term, this.#elector.heirs(), onDrained);
    }
    if (this.#leads(term)) {
      if (this.#elector.mayHandOver()) void this.#hearOfSuccessor(term);
      onDrained?.();
      this.#loop.post({ kind: 'stepDown' });
    }
    await this.settled();
  }

  /** Resolves when all handovers under way are over, successful or not. */
  async settled(): Promise<void> {
    await Promise.allSettled(this.#awaited);
  }

  /** Hands leadership to the one of `heirs` that the host has made ready. If there is none, this node still leads. */
  async #handToPrepared(term: Term, heirs: readonly NodeId[], onDrained?: () => void): Promise<void> {
    await this.#prepare?.(heirs, async (to) => {
      // Another handover may have failed meanwhile, and started the work again.
      if (this.#leads(term)) await this.#leaderTasks.drain();
      if (to === undefined || !this.#leads(term) || !this.#elector.mayHandOver(to)) return;
      void this.#hearOfSuccessor(term);
      // `onDrained` may hand over by itself, with a reason of its own, and always to the best heir.
      if (to === this.#elector.heirs()[0]) onDrained?.();
      this.#loop.post({ kind: 'transfer', to });
    });
  }

  #leads(term: Term): boolean {
    return this.#elector.term === term && this.#elector.isLeader(this.#loop.now());
  }

  #hearOfSuccessor(term: Term): Promise<NodeId> {
    const { settings, leader } = this.#elector;
    const isSuccessor = (heard: NodeId | undefined): heard is NodeId => heard !== undefined && heard !== settings.id;
    if (this.#elector.term > term && isSuccessor(leader)) return Promise.resolve(leader);
    const limitMs = settings.timings.electionTimeoutMaxMs;
    const heard = new Promise<NodeId>((resolve, reject) => {
      const timer = this.#loop.setTimer(limitMs, () => {
        this.#events.off('leaderChange', onLeader);
        reject(new GraftError('NO_SUCCESSOR', `nobody was heard to lead after term ${term} within ${limitMs} ms`));
      });
      const onLeader: Listener<'leaderChange'> = (known) => {
        if (!isSuccessor(known.leader)) return;
        this.#events.off('leaderChange', onLeader);
        timer.cancel();
        resolve(known.leader);
      };
      this.#events.on('leaderChange', onLeader);
    });
    this.#awaited.add(heard);
    const forget = (): boolean => this.#awaited.delete(heard);
    heard.then(forget, forget);
    return heard;
  }
}

function noHeir(term: Term, to: NodeId | undefined): GraftError {
  const whom = to === undefined ? 'no voter answers' : `${describe(to)} does not answer as a voter`;
  return new GraftError('NO_HEIR', `${whom} that could take over term ${term}; see priorities and status()`);
}

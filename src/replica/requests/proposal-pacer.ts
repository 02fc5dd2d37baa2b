import type { Clock, Timer } from '../../runtime/clock.ts';
import type { RaftGroup } from '../core/raft/raft-group.ts';

/** The longest wait for the previous entries. It keeps distant followers pipelined, and a slow disk from holding up others. */
export const MAX_LINGER_MS = 5;

interface PacerDeps {
  readonly clock: Pick<Clock, 'afterPendingInput' | 'setTimer'>;
  readonly group: Pick<RaftGroup, 'elector' | 'replicator'>;
}

/**
 * Decides when a replica flushes its proposals (docs/internals/replication.md, rule 32, batches). Each flush costs every
 * replica a message and a disk write, so under load the proposals wait for the round that is in flight:
 *
 * - A follower waits for its disk. Its proposals then share a packet with its acknowledgement.
 * - The leader waits for the commit. Its next entries then carry the new commit index.
 *
 * The protocol tolerates any delay, so none of this affects safety.
 */
export class ProposalPacer {
  readonly #clock: PacerDeps['clock'];
  readonly #group: PacerDeps['group'];
  readonly #flush: () => void;
  /** True from the request for an immediate flush until {@link flushed}. */
  #isQueued = false;
  #turn: Timer | undefined;
  #linger: Timer | undefined;

  /** @param flush must call {@link flushed}. */
  constructor({ clock, group }: PacerDeps, flush: () => void) {
    this.#clock = clock;
    this.#group = group;
    this.#flush = flush;
  }

  /**
   * Requests a flush. Nothing delays a single command in an idle cluster. If others are pending, it waits at least for the
   * end of this turn of the event loop, since the requests of a server's clients each arrive in a callback of their own.
   */
  schedule({ isAlone }: { readonly isAlone: boolean }): void {
    if (this.#isQueued || this.#turn !== undefined || this.#linger !== undefined) return;
    if (this.#isRoundInFlight) this.#linger = this.#clock.setTimer(MAX_LINGER_MS, this.#endTurn);
    else if (isAlone) this.hurry();
    else this.#turn = this.#clock.afterPendingInput(this.run);
  }

  /** Flushes in a microtask. */
  hurry(): void {
    if (this.#isQueued) return;
    this.#isQueued = true;
    void Promise.resolve().then(this.run);
  }

  /** Ends the wait for the round in flight, if there is one. */
  stopLingering(): void {
    if (this.#linger !== undefined) this.hurry();
  }

  /** Call it before the core learns of a finished write, so that the flush comes before the driver sends the acknowledgement. */
  beforeWritten(): void {
    if (this.#group.elector.state !== 'LEADER') this.stopLingering();
  }

  afterStep(): void {
    if (this.#linger !== undefined && !this.#isRoundInFlight) this.hurry();
  }

  /** Flushes now. */
  readonly run = (): void => {
    this.#turn?.cancel();
    this.#linger?.cancel();
    this.#turn = undefined;
    this.#linger = undefined;
    this.#isQueued = true;
    this.#flush();
  };

  /** The running flush takes no more proposals, so later ones need another. */
  flushed(): void {
    this.#isQueued = false;
  }

  /** After a long turn of the event loop, the end of the round is probably among the unread input. */
  readonly #endTurn = (): void => {
    this.#turn = this.#clock.afterPendingInput(this.run);
  };

  get #isRoundInFlight(): boolean {
    const { elector, replicator } = this.#group;
    if (replicator === undefined) return false;
    return replicator.position.index > (elector.state === 'LEADER' ? replicator.commitIndex : replicator.durableIndex);
  }
}

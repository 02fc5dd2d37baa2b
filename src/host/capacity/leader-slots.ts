import type { ReplicaControl } from '../../replica/replica-control.ts';
import { untilAborted } from '../../runtime/timeouts.ts';
import { type HostTask, RANK, type Rank, type RationedQueue } from './rationed-queue.ts';

/**
 * Admission control for whatever wakes the leader of one group (docs/internals/groups.md, rule G11). An awake leader sends
 * heartbeats, so it keeps its slot in the host's queue until it sleeps again, or its time is up.
 */
export class LeaderSlots {
  readonly #queue: RationedQueue<HostTask>;
  readonly #replica: ReplicaControl;
  /** The finished task whose slot the leader keeps. */
  #kept: HostTask | undefined;
  #isNoticeQueued = false;

  constructor(queue: RationedQueue<HostTask>, replica: ReplicaControl) {
    this.#queue = queue;
    this.#replica = replica;
  }

  /** Runs `action` when a slot is free. */
  async run(rank: Rank, signal: AbortSignal | undefined, action: (replica: ReplicaControl) => unknown): Promise<void> {
    const { promise: granted, resolve: begin } = Promise.withResolvers<void>();
    const task = { begin, isAdvancing: false };
    this.release();
    this.#queue.request(task, rank);
    try {
      await untilAborted(granted, signal);
      this.#replica.post('covers');
      await action(this.#replica);
    } finally {
      this.release();
      this.#kept = task;
      if (this.#queue.isActive(task)) this.onStep();
      else this.release();
    }
  }

  /** Tells the leader of a host that has died, so that it designates another successor. */
  notifyOfCovers(): void {
    if (this.#isNoticeQueued) return;
    this.#isNoticeQueued = true;
    void this.run(RANK.last, undefined, () => {
      this.#isNoticeQueued = false;
    });
  }

  /** Call it after each input of the replica. */
  onStep(): void {
    if (this.#kept !== undefined && (this.#replica.isResting || !this.#replica.isElected)) this.release();
  }

  release(): void {
    if (this.#kept !== undefined) this.#queue.release(this.#kept);
    this.#kept = undefined;
  }
}

import { GraftError } from '../../base/errors.js';
import type { Clock, Timer } from '../../runtime/clock.js';

/** Options of an {@link EventLoopDelay}. */
export interface EventLoopDelayOptions {
  /**
   * The length of the lease. A delay of more than a third of it is reported: one more such delay, or a lost heartbeat,
   * and leadership is lost.
   */
  readonly leaseMs: number;
  /** True if the event loop is a worker's, on which nothing but the node runs. The advice in reports depends on it. */
  readonly inThread: boolean;
  readonly report: (error: GraftError) => void;
}

const ADVICE =
  "break long work up, set timings: 'relaxed' on all nodes if a new leader may take 3 s, or start the node in a thread of " +
  'its own (graft-election/thread)';
const ADVICE_FOR_REPLICA = "break long work up, or set timings: 'relaxed' on all replicas if a new leader may take 3 s";
const ADVICE_IN_THREAD =
  'nothing but the node runs on it, so the machine has too few processors for what it does; give it more, or raise ' +
  'timings.electionTimeoutMinMs on all nodes';

/** The number of ticks in one lease. A block may be longer than its report says, by one tick at most. */
const TICKS_PER_LEASE = 12;

/**
 * Keeps the delay with which the event loop serves timers, and reports a long one. A blocked loop, a garbage
 * collection, a stopped process and a starved machine all show in it.
 *
 * Two sources feed it: the node's own timer, whenever it fires, and ticks between its deadlines that come late.
 */
export class EventLoopDelay {
  readonly #options: EventLoopDelayOptions;
  #advice: string;
  #latestMs = 0;
  #longestMs = 0;
  #ticks: Timer | undefined;

  constructor(options: EventLoopDelayOptions) {
    this.#options = options;
    this.#advice = options.inThread ? ADVICE_IN_THREAD : ADVICE;
  }

  /** Stops advising a thread, in which a replica cannot be started. */
  adviseReplica(): void {
    this.#advice = ADVICE_FOR_REPLICA;
  }

  /** Begins to tick, if the clock can. `onLate` is called when a tick comes late. */
  watch(clock: Clock, onLate: (lateMs: number) => void): void {
    this.#ticks = clock.watchDelay?.(this.#options.leaseMs / TICKS_PER_LEASE, onLate);
  }

  unwatch(): void {
    this.#ticks?.cancel();
  }

  /** The latest delay, in milliseconds. */
  get latestMs(): number {
    return this.#latestMs;
  }

  /** The longest delay since the node was started, in milliseconds. */
  get longestMs(): number {
    return this.#longestMs;
  }

  note(delayMs: number): void {
    const { leaseMs, report } = this.#options;
    this.#latestMs = delayMs;
    this.#longestMs = Math.max(this.#longestMs, delayMs);
    if (delayMs <= leaseMs / 3) return;
    report(
      new GraftError(
        'EVENT_LOOP_BLOCKED',
        `the event loop was blocked, or the process stopped, for ${Math.round(delayMs)} ms or more, and the lease lasts ` +
          `${Math.round(leaseMs)} ms: ${this.#advice}`,
      ),
    );
  }
}

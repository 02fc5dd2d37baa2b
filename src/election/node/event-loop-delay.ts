import type { GraftError } from '../../base/errors.ts';
import { diagnose, type Remedy } from '../../base/remedies.ts';
import type { Clock, Timer } from '../../runtime/clock.ts';

export interface EventLoopDelayOptions {
  /**
   * A delay of more than a third of the lease is reported: one more such delay, or a lost heartbeat, ends leadership.
   */
  readonly leaseMs: number;
  readonly remedy: Remedy;
  readonly report: (error: GraftError) => void;
}

/** A block may be up to one tick longer than reported. */
const TICKS_PER_LEASE = 12;

/**
 * Tracks how late the event loop serves timers, and reports long delays. A blocked loop, a garbage collection, a paused
 * process and a starved machine all show up here. It is fed by the node's timer, and by late ticks between its
 * deadlines.
 */
export class EventLoopDelay {
  latestMs = 0;
  /** The maximum since the node was started. */
  longestMs = 0;
  readonly #options: EventLoopDelayOptions;
  #ticks: Timer | undefined;

  constructor(options: EventLoopDelayOptions) {
    this.#options = options;
  }

  /** Starts the ticks, if the clock supports them. */
  watch(clock: Clock, onLate: (lateMs: number) => void): void {
    this.#ticks = clock.watchDelay?.(this.#options.leaseMs / TICKS_PER_LEASE, onLate);
  }

  unwatch(): void {
    this.#ticks?.cancel();
  }

  note(delayMs: number): void {
    const { leaseMs, remedy, report } = this.#options;
    this.latestMs = delayMs;
    this.longestMs = Math.max(this.longestMs, delayMs);
    if (delayMs <= leaseMs / 3) return;
    const text =
      `the event loop was blocked, or the process stopped, for ${Math.round(delayMs)} ms or more, and the lease lasts ` +
      `${Math.round(leaseMs)} ms`;
    report(diagnose('EVENT_LOOP_BLOCKED', { text, remedy }));
  }
}

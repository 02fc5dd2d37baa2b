import type { Clock, Timer } from '../../runtime/clock.js';
import type { SharedStatus } from '../between/shared-status.js';

/** Options of a {@link MainThreadWatch}. */
export interface MainThreadWatchOptions {
  readonly sharedStatus: SharedStatus;
  readonly clock: Clock;
  /** The longest time that the main thread may show no life, in milliseconds. */
  readonly timeoutMs: number;
  readonly onSilent: (silentMs: number) => void;
  readonly onLife: () => void;
  /** Called at every check. */
  readonly onCheck: () => void;
}

/** The number of checks in one timeout. */
const CHECKS_PER_TIMEOUT = 20;
const LONGEST_INTERVAL_MS = 250;

/**
 * Finds out whether the main thread shows life. Its life sign is a counter in shared memory, which a timer of the main
 * thread increases.
 *
 * Only time in which this thread has run counts as silence. If the whole process was stopped, the clock has gone on
 * when it wakes up, and the counter has not: that is no sign of a hung main thread.
 */
export class MainThreadWatch {
  readonly #options: MainThreadWatchOptions;
  readonly #intervalMs: number;
  #timer: Timer | undefined;
  #beats: number;
  #checkedAtMs: number;
  #silentMs = 0;
  #silent = false;

  constructor(options: MainThreadWatchOptions) {
    this.#options = options;
    this.#intervalMs = Math.min(LONGEST_INTERVAL_MS, options.timeoutMs / CHECKS_PER_TIMEOUT);
    this.#beats = options.sharedStatus.beats;
    this.#checkedAtMs = options.clock.nowMs();
  }

  start(): void {
    this.#timer = this.#options.clock.setTimer(this.#intervalMs, () => {
      this.start();
      this.#check();
    });
  }

  stop(): void {
    this.#timer?.cancel();
  }

  /** The time for which the main thread has shown no life, in milliseconds. */
  silentMs(): number {
    const { sharedStatus, clock } = this.#options;
    const nowMs = clock.nowMs();
    const { beats } = sharedStatus;
    if (beats === this.#beats) this.#silentMs += Math.min(nowMs - this.#checkedAtMs, 2 * this.#intervalMs);
    else this.#silentMs = 0;
    this.#beats = beats;
    this.#checkedAtMs = nowMs;
    return this.#silentMs;
  }

  #check(): void {
    const { timeoutMs, onSilent, onLife, onCheck } = this.#options;
    const silentMs = this.silentMs();
    const silent = silentMs > timeoutMs;
    if (silent !== this.#silent) {
      this.#silent = silent;
      if (silent) onSilent(silentMs);
      else onLife();
    }
    onCheck();
  }
}

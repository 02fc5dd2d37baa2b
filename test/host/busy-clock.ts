import type { Clock, Timer } from '../../src/runtime/clock.ts';
import type { NodeClock } from '../../src/testing/index.ts';

/** The clock of a process whose work takes time. While it works, it handles no timer and no message. */
export class BusyClock implements Clock {
  readonly isSimulated = true;
  readonly #process: NodeClock;
  readonly #trueTime: Clock;
  #busyUntilMs = 0;
  #resuming: Timer | undefined;

  constructor(process: NodeClock, trueTime: Clock) {
    this.#process = process;
    this.#trueTime = trueTime;
  }

  /** Lets `ms` milliseconds pass within the current turn of the event loop. */
  spend(ms: number): void {
    this.#busyUntilMs = this.nowMs() + ms;
    if (this.#process.isRunning) this.#process.pause();
    this.#resuming?.cancel();
    this.#resuming = this.#trueTime.setTimer(this.#aheadMs, () => this.#process.resume());
  }

  get #aheadMs(): number {
    return Math.max(0, this.#busyUntilMs - this.#process.nowMs());
  }

  nowMs(): number {
    return Math.max(this.#busyUntilMs, this.#process.nowMs());
  }

  wallMs(): number {
    return this.#process.wallMs() + this.#aheadMs;
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    return this.#process.setTimer(delayMs + this.#aheadMs, callback);
  }

  afterPendingInput(callback: () => void): Timer {
    return this.#process.afterPendingInput(callback);
  }
}

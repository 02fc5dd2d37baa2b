import type { Clock, Timer } from '../../../src/runtime/clock.ts';

/**
 * A clock that can jump ahead between two statements, without running any timer. A process sees this if it reads the
 * clock right after its event loop was blocked, before any timer or message is handled.
 */
export class JumpingClock implements Clock {
  readonly isSimulated = true;
  readonly #base: Clock;
  #aheadMs = 0;
  #wallAheadMs = 0;

  constructor(base: Clock) {
    this.#base = base;
  }

  nowMs(): number {
    return this.#base.nowMs() + this.#aheadMs;
  }

  wallMs(): number {
    return this.#base.wallMs() + this.#aheadMs + this.#wallAheadMs;
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    return this.#base.setTimer(delayMs, callback);
  }

  afterPendingInput(callback: () => void): Timer {
    return this.#base.afterPendingInput(callback);
  }

  jump(ms: number): void {
    this.#aheadMs += ms;
  }

  /** Advances only wall time, as if the machine was suspended and the monotonic clock stopped (rule 8). */
  jumpWall(ms: number): void {
    this.#wallAheadMs += ms;
  }
}

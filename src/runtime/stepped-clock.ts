import type { Clock, Timer } from './clock.js';

interface SteppedTimer {
  readonly atMs: number;
  readonly callback: () => void;
}

/** A clock that stands still until {@link step}, which advances it to the next timer. */
export class SteppedClock implements Clock {
  readonly #timers = new Set<SteppedTimer>();
  #nowMs = 0;

  nowMs(): number {
    return this.#nowMs;
  }

  wallMs(): number {
    return this.#nowMs;
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    const timer = { atMs: this.#nowMs + delayMs, callback };
    this.#timers.add(timer);
    return { cancel: () => this.#timers.delete(timer) };
  }

  afterPendingInput(callback: () => void): Timer {
    return this.setTimer(0, callback);
  }

  step(): void {
    let next: SteppedTimer | undefined;
    for (const timer of this.#timers) if (next === undefined || timer.atMs < next.atMs) next = timer;
    if (next === undefined) return;
    this.#timers.delete(next);
    this.#nowMs = next.atMs;
    next.callback();
  }
}

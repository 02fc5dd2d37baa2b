import { APPLY_TURN_MS } from '../../replica/limits/limits.ts';
import type { Clock } from '../../runtime/clock.ts';

/** One time slice in each turn of the event loop, which its users, such as the groups that apply entries, take in rotation. */
export class TimeSlice {
  readonly #clock: Pick<Clock, 'nowMs' | 'afterPendingInput'>;
  readonly #lengthMs: number;
  #spentMs = 0;
  #isTurnRequested = false;
  /** The users that have found the slice used up. They go before those that have used it. */
  #passedOver: (() => void)[] = [];
  #interrupted: (() => void)[] = [];

  constructor(clock: Pick<Clock, 'nowMs' | 'afterPendingInput'>, lengthMs: number = APPLY_TURN_MS) {
    this.#clock = clock;
    this.#lengthMs = lengthMs;
  }

  /**
   * Calls `work` with the end of the slice, if some of it is left. `work` returns whether it is done.
   * @returns undefined if it is done. Otherwise a promise that resolves when it is time to call again.
   */
  use(work: (endsAtMs: number) => boolean): Promise<void> | undefined {
    this.#requestTurn();
    if (this.#spentMs >= this.#lengthMs) return new Promise((resolve) => this.#passedOver.push(resolve));
    const startMs = this.#clock.nowMs();
    const isDone = work(startMs + this.#lengthMs - this.#spentMs);
    this.#spentMs += this.#clock.nowMs() - startMs;
    return isDone ? undefined : new Promise((resolve) => this.#interrupted.push(resolve));
  }

  #requestTurn(): void {
    if (this.#isTurnRequested) return;
    this.#isTurnRequested = true;
    this.#clock.afterPendingInput(() => {
      const waiting = [...this.#passedOver.splice(0), ...this.#interrupted.splice(0)];
      this.#isTurnRequested = false;
      this.#spentMs = 0;
      for (const resume of waiting) resume();
    });
  }
}

import { SimulatedClock } from '../../../../src/testing/clock/simulated-clock.ts';

/** The engine's clock for pure cores. They have no promises, so time can advance synchronously. */
export class Timeline {
  /** The number of events so far. */
  count = 0;
  readonly #clock = new SimulatedClock();

  get nowMs(): number {
    return this.#clock.nowMs();
  }

  in(delayMs: number, run: () => void): void {
    this.#clock.setTimer(delayMs, run);
  }

  /** Runs events until `limitMs`, or until `isDone` returns true after one. */
  runUntil(limitMs: number, isDone: () => boolean): void {
    this.#clock.advanceToSync(limitMs, () => {
      this.count += 1;
      return isDone();
    });
  }
}

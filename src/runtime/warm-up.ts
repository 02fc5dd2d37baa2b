import type { Rng } from '../base/random.js';
import type { Clock, Timer, Timers } from './clock.js';
import { untilAborted } from './timeouts.js';

/**
 * V8 flushes compiled code that has not run for about six major garbage collections. The time between those differs
 * from process to process.
 */
const MIN_INTERVAL_MS = 30_000;
const MAX_INTERVAL_MS = 3_600_000;
/** A warm-up that takes no longer than this found its code compiled. It is not repeated. */
const QUICK_MS = 5;
/**
 * A longer turn of the event loop cancels the warm-up: the process has more urgent work, such as starting a thousand
 * nodes.
 */
const MAX_TURN_MS = 50;
/** Bounds consecutive runs, pauses included, since a starting node waits for them. */
const MAX_DURATION_MS = 500;
/** If the first run is this much slower than the second, V8 had to compile the code. */
const COLD_FACTOR = 2;
/**
 * V8 compiles frequently run code a second time, to machine code. After this many runs, an election takes half as long
 * as the second one did.
 */
const RUNS_WHEN_COLD = 10;

/** The latest warm-up of all schedules that share this object. Compiled code is shared by the whole process. */
export class LastWarmUp {
  /** By the monotonic clock. */
  beganMs = Number.NEGATIVE_INFINITY;
}

export interface WarmUpScheduleOptions {
  readonly clock: Clock;
  readonly rng: Rng;
  readonly timers: Timers;
  /** Shared by all that run the same code. */
  readonly last: LastWarmUp;
  /**
   * Runs one warm-up. `pause` is awaited between steps, and resolves with false to cancel.
   * @returns whether the warm-up completed.
   */
  readonly run: (pause: () => Promise<boolean>) => Promise<boolean>;
}

/**
 * Decides when a node warms up: before it joins its cluster, and periodically after that.
 *
 * V8 compiles code when it first runs, and flushes it after a while without use. Elections are rare, so without a
 * warm-up a failover would wait for the compiler (docs/internals/election.md, section 2). If the code was flushed since
 * the last warm-up, the next one comes soon; otherwise the interval grows. A node that starts beside a warm one begins
 * with the longest interval, and of a thousand nodes on one runtime, one warms up for all.
 */
export class WarmUpSchedule {
  readonly #clock: Clock;
  readonly #rng: Rng;
  readonly #timers: Timers;
  readonly #last: LastWarmUp;
  readonly #runOnce: WarmUpScheduleOptions['run'];
  #intervalMs = MAX_INTERVAL_MS;
  #endsAtMs = Number.POSITIVE_INFINITY;
  #pause: Timer | undefined;
  #stopped = false;

  constructor({ clock, rng, timers, last, run }: WarmUpScheduleOptions) {
    this.#clock = clock;
    this.#rng = rng;
    this.#timers = timers;
    this.#last = last;
    this.#runOnce = run;
  }

  /**
   * Warms up, several times in a row if V8 had flushed the code, for at most half a second. Yields to the event loop
   * between steps, since other nodes of this process may be leaders.
   */
  async warmUp(): Promise<void> {
    const nowMs = this.#clock.nowMs();
    this.#last.beganMs = nowMs;
    this.#endsAtMs = nowMs + MAX_DURATION_MS;
    this.#intervalMs = (await this.#runInARow()) ? MIN_INTERVAL_MS : Math.min(MAX_INTERVAL_MS, 2 * this.#intervalMs);
  }

  /** Runs the first warm-up. Stops and rejects with the reason of `signal` when that aborts. */
  async start(signal: AbortSignal | undefined): Promise<void> {
    try {
      await untilAborted(this.warmUp(), signal);
    } catch (reason) {
      this.stop();
      throw reason;
    }
  }

  /** Repeats the warm-up until the timers stop. Skips it if another node of the runtime has run one in the meantime. */
  repeat(): void {
    // Jitter keeps nodes that started together from all warming up at once.
    const intervalMs = this.#intervalMs * (1 - this.#rng.next() / 2);
    const { beganMs } = this.#last;
    this.#timers.setTimer(intervalMs, () => {
      if (this.#last.beganMs > beganMs) this.repeat();
      else void this.warmUp().then(() => this.repeat());
    });
  }

  /** Cancels a running warm-up, and keeps later ones from running. */
  stop(): void {
    this.#stopped = true;
    this.#pause?.cancel();
  }

  /**
   * @returns whether the next warm-up should come soon: V8 had flushed the code, or this one was cancelled before that
   *   was known.
   */
  async #runInARow(): Promise<boolean> {
    const firstMs = await this.#run();
    if (firstMs === undefined) return true;
    if (firstMs <= QUICK_MS) return false;
    const secondMs = await this.#run();
    if (secondMs === undefined) return true;
    if (firstMs <= COLD_FACTOR * secondMs) return false;
    let runs = 2;
    while (runs < RUNS_WHEN_COLD && (await this.#run()) !== undefined) runs += 1;
    return true;
  }

  /** @returns the duration of the steps without the pauses, or undefined if the warm-up was cancelled. */
  async #run(): Promise<number | undefined> {
    let tookMs = 0;
    let sinceMs = this.#clock.nowMs();
    const pause = async (): Promise<boolean> => {
      const pausedMs = this.#clock.nowMs();
      tookMs += pausedMs - sinceMs;
      await new Promise<void>((resolve) => {
        if (!this.#stopped) this.#pause = this.#clock.afterPendingInput(resolve);
      });
      sinceMs = this.#clock.nowMs();
      return sinceMs - pausedMs <= MAX_TURN_MS && sinceMs < this.#endsAtMs;
    };
    const isComplete = (await pause()) && (await this.#runOnce(pause));
    return isComplete ? tookMs + this.#clock.nowMs() - sinceMs : undefined;
  }
}

interface SteppedTimer {
  readonly atMs: number;
  readonly callback: () => void;
}

/** The clock of a warm-up. It advances only when {@link step} moves it to the next timer. */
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

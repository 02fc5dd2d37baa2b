import type { Rng } from '../base/random.js';
import type { Clock, Timer, Timers } from './clock.js';
import { untilAborted } from './timeouts.js';

/**
 * V8 drops the compiled form of code that has not run for about six collections of old garbage. The time between those
 * collections differs from process to process.
 */
const SHORTEST_WAIT_MS = 30_000;
const LONGEST_WAIT_MS = 3_600_000;
/** A warm-up that takes no longer than this found its code compiled. It is not repeated. */
const QUICK_MS = 5;
/**
 * If one turn of the event loop takes longer than this, the process has more urgent work: it may be starting a thousand
 * nodes. The warm-up is then broken off.
 */
const LONGEST_TURN_MS = 50;
/** The longest time for all warm-ups in a row, pauses included. A node that starts waits for it. */
const LONGEST_MS = 500;
/** The first run took this many times longer than the second one: V8 had to compile the code first. */
const FORGOTTEN = 2;
/**
 * The number of warm-ups in a row after the code had to be compiled. V8 compiles code that runs often a second time, to
 * machine code. An election then takes half as long as the second one did.
 */
const OFTEN = 10;

/** The newest warm-up of all nodes that share it. V8 keeps the compiled code for the whole process. */
export class LastWarmUp {
  /** The time at which it began, by the monotonic clock. */
  beganMs = Number.NEGATIVE_INFINITY;
}

/** Parts of a {@link WarmUpSchedule}. */
export interface WarmUpScheduleOptions {
  readonly clock: Clock;
  readonly rng: Rng;
  readonly timers: Timers;
  /** Shared by all that run the same code. */
  readonly last: LastWarmUp;
  /**
   * Runs one warm-up. `pause` is awaited between two steps, and resolves with false to break off.
   * @returns whether the warm-up came to its end.
   */
  readonly run: (pause: () => Promise<boolean>) => Promise<boolean>;
}

/**
 * Decides when a node warms up: before it joins its cluster, and now and then after that.
 *
 * V8 compiles code when it first runs, and drops it after a while without use. An election is rare, so without a
 * warm-up a failover would wait for the compiler (docs/internals/election.md, section 2). If the code had been dropped since the
 * last warm-up, the next one comes soon; if not, the pauses grow. A process has one V8, so a node that starts beside
 * another one that is warm begins with long pauses. Of a thousand nodes, one warms up for all.
 */
export class WarmUpSchedule {
  readonly #clock: Clock;
  readonly #rng: Rng;
  readonly #timers: Timers;
  readonly #last: LastWarmUp;
  readonly #runOnce: WarmUpScheduleOptions['run'];
  #waitMs = LONGEST_WAIT_MS;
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
   * Warms up, several times in a row if V8 had dropped the code, for half a second at most. Lets the event loop turn
   * between the steps: other nodes of this process may lead.
   */
  async warmUp(): Promise<void> {
    const nowMs = this.#clock.nowMs();
    this.#last.beganMs = nowMs;
    this.#endsAtMs = nowMs + LONGEST_MS;
    this.#waitMs = (await this.#runInARow()) ? SHORTEST_WAIT_MS : Math.min(LONGEST_WAIT_MS, 2 * this.#waitMs);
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

  /** Warms up again and again, until {@link stop}. Leaves out what another node of the process has done meanwhile. */
  repeat(): void {
    // The wait is random, so that nodes which were started together do not all warm up at once.
    const waitMs = this.#waitMs * (1 - this.#rng.next() / 2);
    const { beganMs } = this.#last;
    this.#timers.setTimer(waitMs, () => {
      if (this.#last.beganMs > beganMs) this.repeat();
      else void this.warmUp().then(() => this.repeat());
    });
  }

  /** Breaks off a warm-up that is under way, and begins no other one. */
  stop(): void {
    this.#stopped = true;
    this.#pause?.cancel();
  }

  /**
   * @returns whether the next warm-up should come soon: V8 had dropped the code, or the warm-up was broken off before
   *   that was known.
   */
  async #runInARow(): Promise<boolean> {
    const firstMs = await this.#run();
    if (firstMs === undefined) return true;
    if (firstMs <= QUICK_MS) return false;
    const secondMs = await this.#run();
    if (secondMs === undefined) return true;
    if (firstMs <= FORGOTTEN * secondMs) return false;
    let runs = 2;
    while (runs < OFTEN && (await this.#run()) !== undefined) runs += 1;
    return true;
  }

  /** @returns the time that the steps took, without the pauses. Undefined if the warm-up was broken off. */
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
      return sinceMs - pausedMs <= LONGEST_TURN_MS && sinceMs < this.#endsAtMs;
    };
    const isWhole = (await pause()) && (await this.#runOnce(pause));
    return isWhole ? tookMs + this.#clock.nowMs() - sinceMs : undefined;
  }
}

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

import { type MachineClocks, machineClocks, SteplessWallTime } from './machine-clocks.js';

/** A pending timer of a {@link Clock}. */
export interface Timer {
  cancel(): void;
}

/**
 * The time that a node goes by. Real nodes use a {@link steplessClock} of {@link systemClock}, tests a simulated clock.
 */
export interface Clock {
  /** Monotonic milliseconds with fractions, from any origin. */
  nowMs(): number;
  /**
   * Wall time in milliseconds. It also moves while the machine is suspended, which ends a lease (rule 8, lease). Always
   * read right after {@link nowMs}.
   */
  wallMs(): number;
  /** Calls `callback` once, in `delayMs` milliseconds or later. */
  setTimer(delayMs: number, callback: () => void): Timer;
  /** Calls `callback` after one turn of the event loop, so that input which has already arrived is handled first. */
  afterPendingInput(callback: () => void): Timer;
  /**
   * Ticks every `everyMs` milliseconds, and calls `onLate` when a tick comes more than `everyMs` after its time. A
   * block of the event loop that lasts twice as long is always noticed. The ticks keep no process alive. Simulated time
   * is never late, so its clock has no such method.
   */
  watchDelay?(everyMs: number, onLate: (lateMs: number) => void): Timer;
}

/** Anything that can call back after a while: a clock, or the one timer of a loop. */
export type Timers = Pick<Clock, 'setTimer'>;

/** The clock of this machine. Its wall time jumps when somebody sets the machine's clock. */
export const systemClock: Clock & MachineClocks = {
  ...machineClocks,
  // The clock of `machineClocks` would do, but `performance.now()` takes half the time.
  nowMs: () => performance.now(),
  setTimer(delayMs, callback) {
    const timer = setTimeout(callback, delayMs);
    return { cancel: () => clearTimeout(timer) };
  },
  afterPendingInput(callback) {
    const immediate = setImmediate(callback);
    return { cancel: () => clearImmediate(immediate) };
  },
  watchDelay: (everyMs, onLate) => new DelayWatch().watch(everyMs, onLate),
};

/**
 * A clock whose wall time does not jump when somebody sets the machine's clock.
 *
 * `wallTime` also holds what another thread needs in order to read the same time.
 */
export interface SteplessClock extends Clock {
  readonly wallTime: SteplessWallTime;
}

/**
 * Makes the clock of nodes out of `machine`. Steps that were made by setting the wall clock are taken out of its
 * wall time, as far as the machine can tell them from sleep.
 */
export function steplessClock(machine: Clock & MachineClocks): SteplessClock {
  const wallTime = new SteplessWallTime(machine);
  let nowMs = machine.nowMs();
  // A spread of `machine` would give each clock a hidden class of its own in V8. With a thousand nodes, every reading of
  // the time would then miss the caches for properties, and push everything else out of them.
  return {
    nowMs() {
      nowMs = machine.nowMs();
      return nowMs;
    },
    wallMs: () => wallTime.readMs(nowMs),
    setTimer: machine.setTimer,
    afterPendingInput: machine.afterPendingInput,
    wallTime,
    ...(machine.watchDelay && { watchDelay: machine.watchDelay }),
  };
}

/** Hears how late a tick came, in milliseconds. */
type OnLate = (lateMs: number) => void;

/** Finds out when the event loop is late. All that watch it with the same interval share one timer. */
export class DelayWatch {
  readonly #ticks = new Map<number, DelayTicks>();

  /** {@inheritDoc Clock.watchDelay} */
  watch(everyMs: number, onLate: OnLate): Timer {
    const ticks = this.#ticks.get(everyMs) ?? new DelayTicks(everyMs);
    this.#ticks.set(everyMs, ticks);
    const watcher = { onLate };
    ticks.watchers.add(watcher);
    return {
      cancel: () => {
        ticks.watchers.delete(watcher);
        if (ticks.watchers.size > 0 || this.#ticks.get(everyMs) !== ticks) return;
        ticks.stop();
        this.#ticks.delete(everyMs);
      },
    };
  }
}

class DelayTicks {
  readonly watchers = new Set<{ readonly onLate: OnLate }>();
  readonly #everyMs: number;
  readonly #interval: NodeJS.Timeout;
  #dueMs: number;

  constructor(everyMs: number) {
    this.#everyMs = everyMs;
    this.#dueMs = performance.now() + everyMs;
    this.#interval = setInterval(() => this.#tick(), everyMs).unref();
  }

  stop(): void {
    clearInterval(this.#interval);
  }

  #tick(): void {
    const nowMs = performance.now();
    const lateMs = nowMs - this.#dueMs;
    this.#dueMs = nowMs + this.#everyMs;
    if (lateMs > this.#everyMs) for (const { onLate } of this.watchers) onLate(lateMs);
  }
}

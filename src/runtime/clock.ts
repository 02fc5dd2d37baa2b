import type { Instant } from '../base/instants.ts';
import { type MachineClocks, machineClocks, SteplessWallTime } from './machine-clocks.ts';

/** A pending timer of a {@link Clock}. */
export interface Timer {
  cancel(): void;
}

/** A node's source of time and timers. Tests use a simulated clock. */
export interface Clock {
  /**
   * True if the time is simulated, so that only a seed may determine a run: terms start at 1, and neither the host name,
   * the process id nor the heap is read. A clock that wraps another one copies this from it.
   */
  readonly isSimulated?: boolean | undefined;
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
   * Ticks every `everyMs` milliseconds, and calls `onLate` when a tick is more than `everyMs` late. An event loop block
   * of twice that length is always detected. The ticks do not keep the process alive. Without this method, a block is
   * detected only if it delays a timer.
   */
  watchDelay?(everyMs: number, onLate: (lateMs: number) => void): Timer;
}

/** A clock, or the single timer of a loop. */
export type Timers = Pick<Clock, 'setTimer'>;

/** This machine's clock. Its wall time jumps when the system time is set. */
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
 * A clock whose wall time does not jump when the system time is set. `wallTime` also holds what another thread needs to
 * read the same time.
 */
export interface SteplessClock extends Clock {
  readonly wallTime: SteplessWallTime;
}

/** Removes wall clock adjustments from `machine`, as far as it can distinguish them from a suspend. */
export function steplessClock(machine: Clock & MachineClocks): SteplessClock {
  const wallTime = new SteplessWallTime(machine);
  let nowMs = machine.nowMs();
  // A spread of `machine` would give each clock its own hidden class in V8. With a thousand nodes, every read of the
  // time would then miss the inline caches, and evict everything else from them.
  return {
    isSimulated: machine.isSimulated,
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

/** The same clock, for nodes whose event loop another node already watches. */
export function withoutDelayWatch(clock: Clock | SteplessClock): Clock {
  if (clock.watchDelay === undefined) return clock;
  // A spread would lose the methods of a class.
  return {
    isSimulated: clock.isSimulated,
    nowMs: clock.nowMs.bind(clock),
    wallMs: clock.wallMs.bind(clock),
    setTimer: clock.setTimer.bind(clock),
    afterPendingInput: clock.afterPendingInput.bind(clock),
    ...('wallTime' in clock && { wallTime: clock.wallTime }),
  };
}

/**
 * Returns the date and time in whole milliseconds since 1970, with the adjustments that a stepless clock removes. Use it for
 * every date: `wallMs()` keeps the error that the system's clock had when the process started, and is only fit for leases.
 */
export function calendarMs(clock: Clock): number {
  clock.nowMs();
  return toCalendarMs(clock, clock.wallMs());
}

/** As {@link calendarMs}, for a wall time that has just been read from `clock`. */
export function toCalendarMs(clock: Clock | SteplessClock, wallMs: number): number {
  return Math.floor('wallTime' in clock ? wallMs + clock.wallTime.comparison.stepsMs + ROUNDING_MS : wallMs);
}

/** Returns the date, and the sum of the steps by which the system's clock was set since the process started. */
export function dateAndSteps(clock: Clock | SteplessClock): { readonly dateMs: number; readonly stepsMs: number } {
  const dateMs = calendarMs(clock);
  return { dateMs, stepsMs: 'wallTime' in clock ? Math.round(clock.wallTime.comparison.stepsMs) : 0 };
}

/** Subtracting and adding the same fraction can give slightly less than the whole number. */
const ROUNDING_MS = 0.01;

type OnLate = (lateMs: number) => void;

/** Detects event loop delays. Watchers with the same interval share one timer. */
export class DelayWatch {
  readonly #ticks = new Map<number, DelayTicks>();

  /** {@inheritDoc Clock.watchDelay} */
  watch(everyMs: number, onLate: OnLate): Timer {
    const ticks = this.#ticks.getOrInsertComputed(everyMs, () => new DelayTicks(everyMs));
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

/** The current time by both clocks. */
export function instantOf(clock: Clock): Instant {
  return { nowMs: clock.nowMs(), wallMs: clock.wallMs() };
}

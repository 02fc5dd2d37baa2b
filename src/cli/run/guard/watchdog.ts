import {
  type ClockComparison,
  machineClocks,
  type SteplessWallTime,
  steplessWallMs,
} from '../../../runtime/machine-clocks.ts';

/** How often the deadlines are checked. The margins are many times as long. */
const CHECK_EVERY_MS = 10;

interface WatchdogOptions {
  readonly margins: Margins;
  /** How long a program has after SIGTERM, if the lease lasts that long. */
  readonly graceMs: number;
  readonly leaseEnd: ProgramLeaseEnd;
  /** Asks the program to end. Called once. */
  readonly terminate: () => void;
  /** Kills the program. Called at every check from then on, until {@link Watchdog.stop}. */
  readonly kill: () => void;
  /** Reads the clocks. Tests pass their own. */
  readonly now?: typeof readClocks;
}

/**
 * Makes sure that a program does not outlive its lease. There is one in the supervisor and one in the guard, and either
 * is enough: if one process is stopped, blocked or dead, the other still acts.
 */
export class Watchdog {
  readonly #options: WatchdogOptions;
  readonly #now: typeof readClocks;
  readonly #ticker: Ticker;
  #leaseEnd: ProgramLeaseEnd;
  #margins: Margins;
  #endByMs = Number.POSITIVE_INFINITY;
  #isTerminating = false;

  constructor(options: WatchdogOptions) {
    this.#options = options;
    this.#leaseEnd = options.leaseEnd;
    this.#margins = options.margins;
    this.#now = options.now ?? readClocks;
    this.#ticker = new Ticker(CHECK_EVERY_MS, () => this.check());
  }

  /** True if the program was asked to end. */
  get isTerminating(): boolean {
    return this.#isTerminating;
  }

  /**
   * Extends the lease. An earlier end comes from a stale message, and is ignored. The margins change with the duration
   * of the lease, when voters change their timings.
   */
  renew(leaseEnd: ProgramLeaseEnd, margins = this.#margins): void {
    this.#margins = margins;
    if (leaseEnd.monotonicMs > this.#leaseEnd.monotonicMs) this.#leaseEnd = leaseEnd;
  }

  /** Asks the program to end within `graceMs` and within the lease. This happens once, and cannot be taken back. */
  terminate(graceMs = this.#options.graceMs): void {
    this.#endByMs = Math.min(this.#endByMs, this.#read().monotonicMs + graceMs);
    if (this.#isTerminating) return;
    this.#isTerminating = true;
    this.#options.terminate();
  }

  /** Does what is due at this instant. */
  check(): DueAction {
    const margins = this.#margins;
    const action = dueActionOf({ leaseEnd: this.#leaseEnd, margins, endByMs: this.#endByMs }, this.#read());
    if (action === 'kill') this.#options.kill();
    else if (action === 'terminate' && !this.#isTerminating) this.terminate();
    return action;
  }

  stop(): void {
    this.#ticker.stop();
  }

  #read(): BothClocks {
    return this.#now(this.#leaseEnd.comparison);
  }
}

/** The time before the end of the lease at which the program gets SIGTERM, and SIGKILL. Milliseconds. */
export interface Margins {
  readonly warnMs: number;
  readonly killMs: number;
}

/** The action that is due for a program that runs under a lease. */
type DueAction = 'live' | 'terminate' | 'kill';

interface ProgramDeadline {
  readonly leaseEnd: BothClocks;
  readonly margins: Margins;
  /**
   * The end of the grace period of a program that was asked to end, by the monotonic clock, whatever the lease says.
   */
  readonly endByMs: number;
}

/**
 * Finds the action that is due. The clock that is further ahead decides: after a suspend the lease is over, and only
 * wall time shows it.
 */
export function dueActionOf({ leaseEnd, margins, endByMs }: ProgramDeadline, now: BothClocks): DueAction {
  const leftMs = Math.min(leaseEnd.monotonicMs - now.monotonicMs, leaseEnd.wallMs - now.wallMs);
  if (leftMs <= margins.killMs || now.monotonicMs >= endByMs) return 'kill';
  return leftMs <= margins.warnMs ? 'terminate' : 'live';
}

/**
 * An instant on both clocks (rule 8, lease). The monotonic clock counts from boot and is shared by all processes on the
 * machine, so one process can send another a deadline. Wall time keeps running while the machine is suspended.
 */
export interface BothClocks {
  readonly monotonicMs: number;
  readonly wallMs: number;
}

/** The end of a lease. */
export interface ProgramLeaseEnd extends BothClocks {
  /** The way in which `wallMs` was read. Another process has to read wall time in the same way to compare them. */
  readonly comparison: ClockComparison;
}

/** Reads both clocks, for a comparison with the end of a lease. */
function readClocks(comparison: ClockComparison): BothClocks {
  const monotonicMs = machineClocks.nowMs();
  return { monotonicMs, wallMs: steplessWallMs(comparison, monotonicMs, machineClocks) };
}

/**
 * Returns the end of a lease that has `leftMs()` left. The clocks are read first: if this process is paused in between,
 * the result is too early, never too late.
 */
export function leaseEndFrom(wallTime: SteplessWallTime, leftMs: () => number): ProgramLeaseEnd {
  const monotonicMs = machineClocks.nowMs();
  const wallMs = wallTime.readMs(monotonicMs);
  const left = leftMs();
  return { monotonicMs: monotonicMs + left, wallMs: wallMs + left, comparison: wallTime.comparison };
}

/** Calls `callback` at regular intervals. Call {@link stop}, or it keeps the process alive. */
export class Ticker {
  readonly #timer: NodeJS.Timeout;

  constructor(everyMs: number, callback: () => void) {
    this.#timer = setInterval(callback, everyMs);
  }

  stop(): void {
    clearInterval(this.#timer);
  }
}

import {
  type ClockComparison,
  machineClocks,
  type SteplessWallTime,
  steplessWallMs,
} from '../../../runtime/machine-clocks.js';

/** Milliseconds between two looks at the clocks. The margins are many times as long. */
const LOOK_EVERY_MS = 10;

export interface WatchdogStart {
  readonly margins: Margins;
  /** Milliseconds that a program has after it was asked to end, if the lease lasts that long. */
  readonly graceMs: number;
  readonly leaseEnd: ProgramLeaseEnd;
  /** Asks the program to end. Called once. */
  readonly terminate: () => void;
  /** Kills the program. Called at every look from then on, until {@link Watchdog.stop}. */
  readonly kill: () => void;
  /** Reads the clocks. Tests bring their own. */
  readonly now?: typeof readClocks;
}

/**
 * Makes sure that a program does not outlive its lease. There is one in the supervisor and one in the guard, and either
 * is enough: if one process is stopped, blocked or dead, the other still acts.
 */
export class Watchdog {
  readonly #start: WatchdogStart;
  readonly #now: typeof readClocks;
  readonly #ticker: Ticker;
  #leaseEnd: ProgramLeaseEnd;
  #endByMs = Number.POSITIVE_INFINITY;
  #isTerminating = false;

  constructor(start: WatchdogStart) {
    this.#start = start;
    this.#leaseEnd = start.leaseEnd;
    this.#now = start.now ?? readClocks;
    this.#ticker = new Ticker(LOOK_EVERY_MS, () => this.look());
  }

  /** True if the program was asked to end. */
  get isTerminating(): boolean {
    return this.#isTerminating;
  }

  /** Takes a new end of the lease. An earlier one is ignored: it is an old message. */
  prolong(leaseEnd: ProgramLeaseEnd): void {
    if (leaseEnd.monotonicMs > this.#leaseEnd.monotonicMs) this.#leaseEnd = leaseEnd;
  }

  /** Asks the program to end within `graceMs` and within the lease. This happens once, and cannot be taken back. */
  terminate(graceMs = this.#start.graceMs): void {
    this.#endByMs = Math.min(this.#endByMs, this.#read().monotonicMs + graceMs);
    if (this.#isTerminating) return;
    this.#isTerminating = true;
    this.#start.terminate();
  }

  /** Does what is due at this instant. */
  look(): DueAction {
    const { margins } = this.#start;
    const action = dueActionOf({ leaseEnd: this.#leaseEnd, margins, endByMs: this.#endByMs }, this.#read());
    if (action === 'kill') this.#start.kill();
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
export type DueAction = 'live' | 'terminate' | 'kill';

export interface ProgramDeadline {
  readonly leaseEnd: BothClocks;
  readonly margins: Margins;
  /**
   * The end of the grace period of a program that was asked to end, by the monotonic clock, whatever the lease says.
   */
  readonly endByMs: number;
}

/**
 * Finds the action that is due. The clock that is ahead counts: after a suspension of the machine the lease is over,
 * and only wall time shows it.
 */
export function dueActionOf({ leaseEnd, margins, endByMs }: ProgramDeadline, now: BothClocks): DueAction {
  const leftMs = Math.min(leaseEnd.monotonicMs - now.monotonicMs, leaseEnd.wallMs - now.wallMs);
  if (leftMs <= margins.killMs || now.monotonicMs >= endByMs) return 'kill';
  return leftMs <= margins.warnMs ? 'terminate' : 'live';
}

/**
 * An instant by both clocks (rule 8, lease). The monotonic clock counts from the start of the machine, and is the same
 * for all processes on it, so that one process can tell another when to act. Wall time goes on while the machine is
 * suspended.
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
export function readClocks(comparison: ClockComparison): BothClocks {
  const monotonicMs = machineClocks.nowMs();
  return { monotonicMs, wallMs: steplessWallMs(comparison, monotonicMs, machineClocks) };
}

/**
 * Returns the end of a lease of which `leftMs()` milliseconds are left. The clocks are read first: if this process
 * stands still in between, the result is too early, and never too late.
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

/**
 * Sends `signal` to every process of the group whose leader has the process id `leader`.
 * @returns false if there was no such process.
 */
export function signalGroup(leader: number, signal: NodeJS.Signals): boolean {
  try {
    return process.kill(-leader, signal);
  } catch (error) {
    if (error instanceof Error && 'code' in error && (error.code === 'ESRCH' || error.code === 'EPERM')) return false;
    throw error;
  }
}

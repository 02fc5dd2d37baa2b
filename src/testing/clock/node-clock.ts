import { GraftError } from '../../base/errors.ts';
import type { Clock, Timer } from '../../runtime/clock.ts';
import { pause } from '../../runtime/timeouts.ts';

/** Options of a {@link NodeClock}. */
export interface NodeClockOptions {
  /** The speed of both clocks, relative to the base clock: 1.05 runs 5 % fast. Above 0. Default 1. */
  readonly rate?: number;
  /** Added to monotonic time at the start, in milliseconds. Default 0. */
  readonly offsetMs?: number;
  /** Added to wall time, in milliseconds. Default 0. */
  readonly wallOffsetMs?: number;
  /**
   * The number of messages that are kept for a stopped process. Further ones are lost, as in a full socket buffer.
   * Default 10 000.
   */
  readonly maxHeldInput?: number;
}

/** A callback that a process waits for. */
interface Pending {
  readonly kind: 'timer' | 'input' | 'afterInput';
  readonly dueMs: number;
  readonly run: () => void;
  armed: Timer | undefined;
}

/** The order in which an event loop serves what is overdue. */
const SERVED: Record<Pending['kind'], number> = { timer: 0, input: 1, afterInput: 2 };

/**
 * The clock of one process. It can run fast or slow, and the process can be stopped.
 *
 * - {@link pause} is like SIGSTOP or a blocked event loop: time advances, and nothing runs. After {@link resume},
 *   overdue timers run first, and the input that has arrived meanwhile runs after them. Real event loops do the same
 *   (libuv: timers, then poll). A node whose timer acts at once, without looking at that input, starts a needless
 *   election.
 * - {@link suspend} is like a machine that is put to sleep. Monotonic time stops too, and wall time advances (rule 8,
 *   lease).
 */
export class NodeClock implements Clock {
  readonly isSimulated: boolean | undefined;
  readonly #base: Clock;
  readonly #maxHeldInput: number;
  readonly #pending = new Set<Pending>();
  #heldInput = 0;
  #rate: number;
  #wallOffsetMs: number;
  #state: 'running' | 'paused' | 'suspended' | 'dead' = 'running';
  /** The time of the base clock at which the current rate began. */
  #rateSinceBaseMs: number;
  /** Local time was `#anchorLocalMs` when the base clock showed `#anchorBaseMs`. */
  #anchorBaseMs: number;
  #anchorLocalMs: number;

  /** @throws GraftError `INVALID_OPTION` when `rate` is not above 0. */
  constructor(base: Clock, options: NodeClockOptions = {}) {
    const { rate = 1, offsetMs = 0, wallOffsetMs = 0, maxHeldInput = 10_000 } = options;
    this.isSimulated = base.isSimulated;
    this.#base = base;
    this.#rate = checkedRate(rate);
    this.#wallOffsetMs = wallOffsetMs;
    this.#maxHeldInput = maxHeldInput;
    this.#anchorBaseMs = base.nowMs();
    this.#rateSinceBaseMs = this.#anchorBaseMs;
    this.#anchorLocalMs = this.#anchorBaseMs + offsetMs;
  }

  nowMs(): number {
    if (this.#state === 'suspended') return this.#anchorLocalMs;
    return this.#anchorLocalMs + (this.#base.nowMs() - this.#anchorBaseMs) * this.#rate;
  }

  /** Wall time runs at the same rate, since both clocks of a machine share one oscillator. */
  wallMs(): number {
    const sinceRateMs = this.#base.nowMs() - this.#rateSinceBaseMs;
    return this.#base.wallMs() + this.#wallOffsetMs + sinceRateMs * (this.#rate - 1);
  }

  /** True unless the process is paused, suspended or killed. */
  get isRunning(): boolean {
    return this.#state === 'running';
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    return this.#await('timer', this.nowMs() + Math.max(0, delayMs), callback);
  }

  afterPendingInput(callback: () => void): Timer {
    return this.#await('afterInput', this.nowMs(), callback);
  }

  /**
   * Delivers input to the process. `receive` is called now, or, if the process is stopped, in order after it has been
   * resumed.
   */
  admit(receive: () => void): void {
    if (this.#state === 'running' && this.#heldInput === 0) {
      receive();
    } else if (this.#state !== 'dead' && this.#heldInput < this.#maxHeldInput) {
      this.#heldInput += 1;
      this.#await('input', this.nowMs(), () => {
        this.#heldInput -= 1;
        receive();
      });
    }
  }

  /** Stops the process. Monotonic and wall time keep advancing. */
  pause(): void {
    this.#stop('paused');
  }

  /** Puts the machine to sleep. The process and monotonic time stop, and wall time keeps advancing. */
  suspend(): void {
    this.#stop('suspended');
  }

  /** Resumes the process. Does nothing if it is running or was killed. */
  resume(): void {
    if (this.#state !== 'paused' && this.#state !== 'suspended') return;
    this.#anchor();
    this.#state = 'running';
    this.#armAll();
  }

  /** Kills the process. Its timers never fire, and it receives no more input. */
  kill(): void {
    this.#disarmAll();
    this.#pending.clear();
    this.#anchor();
    this.#state = 'dead';
  }

  /** Changes the speed of the clock. Pending timers are rescheduled accordingly. */
  setRate(rate: number): void {
    const checked = checkedRate(rate);
    this.#disarmAll();
    this.#anchor();
    // Keep what wall time has gained or lost at the old rate.
    this.#wallOffsetMs += (this.#anchorBaseMs - this.#rateSinceBaseMs) * (this.#rate - 1);
    this.#rateSinceBaseMs = this.#anchorBaseMs;
    this.#rate = checked;
    if (this.#state === 'running') this.#armAll();
  }

  /** Sets wall time forward by `ms` milliseconds, or back if that is negative, as an administrator or NTP does. */
  stepWall(ms: number): void {
    this.#wallOffsetMs += ms;
  }

  #stop(state: 'paused' | 'suspended'): void {
    if (this.#state === 'dead') return;
    this.#disarmAll();
    this.#anchor();
    this.#state = state;
  }

  #anchor(): void {
    const localMs = this.nowMs();
    this.#anchorBaseMs = this.#base.nowMs();
    this.#anchorLocalMs = localMs;
  }

  #await(kind: Pending['kind'], dueMs: number, run: () => void): Timer {
    const pending: Pending = { kind, dueMs, run, armed: undefined };
    if (this.#state !== 'dead') {
      this.#pending.add(pending);
      if (this.#state === 'running') this.#arm(pending);
    }
    return {
      cancel: () => {
        pending.armed?.cancel();
        this.#pending.delete(pending);
      },
    };
  }

  #arm(pending: Pending): void {
    const run = () => this.#run(pending);
    pending.armed =
      pending.kind === 'timer'
        ? this.#base.setTimer(Math.max(0, pending.dueMs - this.nowMs()) / this.#rate, run)
        : this.#base.afterPendingInput(run);
  }

  #run(pending: Pending): void {
    this.#pending.delete(pending);
    // With a rate, times are fractions and get rounded. A timer could find itself 1e-13 ms early. It would be set again
    // for a delay that is too small to move the base clock, and so on forever.
    if (this.nowMs() < pending.dueMs) {
      this.#anchorLocalMs = pending.dueMs;
      this.#anchorBaseMs = this.#base.nowMs();
    }
    pending.run();
  }

  #disarmAll(): void {
    for (const pending of this.#pending) pending.armed?.cancel();
  }

  #armAll(): void {
    const inOrder = [...this.#pending].sort((a, b) => SERVED[a.kind] - SERVED[b.kind] || a.dueMs - b.dueMs);
    for (const pending of inOrder) this.#arm(pending);
  }
}

function checkedRate(rate: number): number {
  if (Number.isFinite(rate) && rate > 0) return rate;
  throw new GraftError('INVALID_OPTION', `rate is ${rate}: a clock's rate is a number above 0, 1.05 for 5 % fast`);
}

import { causeText, GraftError } from '../base/errors.js';
import type { Clock } from './clock.js';
import { DeadlineTimer } from './deadline-timer.js';

/** The answer of a state machine to one input. */
export interface StepResult<Effect> {
  readonly effects: readonly Effect[];
  readonly nextDeadlineMs: number;
}

/** The functions that connect a {@link StepLoop}. None of them may throw. */
export interface MachineLoopPorts<Happening, Effect> {
  /** Hands an input to the machine, together with the present time. */
  readonly handle: (happening: Happening | { readonly kind: 'deadline' }) => StepResult<Effect>;
  readonly perform: (effect: Effect) => void;
  /** The machine has thrown, and gets no more inputs. Called once. Default: the error is thrown. */
  readonly failed?: (error: GraftError) => void;
  /** The timer fired `delayMs` milliseconds late. */
  readonly delayed?: (delayMs: number) => void;
}

/**
 * Feeds a state machine one input after the other. All effects of an input are performed before the next input is
 * taken. A listener of the user may cause further inputs at once; they wait for their turn.
 */
export class StepLoop<Happening, Effect> {
  /** The only timer of the machine and of everything around it. */
  readonly timer: DeadlineTimer;
  readonly #ports: MachineLoopPorts<Happening, Effect>;
  readonly #waiting: (Happening | { readonly kind: 'deadline' })[] = [];
  #isBusy = false;
  #isStopped = false;
  #hasFailed = false;
  #nextDeadlineMs = Number.POSITIVE_INFINITY;

  constructor(clock: Clock, ports: MachineLoopPorts<Happening, Effect>) {
    this.#ports = ports;
    this.timer = new DeadlineTimer(clock, {
      nextDeadlineMs: () => this.#nextDeadlineMs,
      due: () => this.#take({ kind: 'deadline' }),
      delayed: (delayMs) => ports.delayed?.(delayMs),
    });
  }

  /** True once the machine has thrown. Timers still fire, since closing relies on them. */
  get hasFailed(): boolean {
    return this.#hasFailed;
  }

  post(happening: Happening): void {
    this.#take(happening);
  }

  /** Takes no more inputs, and stops the timer. */
  stop(): void {
    this.#isStopped = true;
    this.#waiting.length = 0;
    this.timer.stop();
  }

  #take(first: Happening | { readonly kind: 'deadline' }): void {
    if (this.#isStopped || this.#hasFailed) return;
    this.#waiting.push(first);
    if (this.#isBusy) return;
    this.#isBusy = true;
    // Inputs are removed all at once: each `shift()` would move the thousands that may wait.
    try {
      for (const next of this.#waiting) {
        const { effects, nextDeadlineMs } = this.#ports.handle(next);
        this.#nextDeadlineMs = nextDeadlineMs;
        for (const effect of effects) this.#ports.perform(effect);
      }
    } catch (cause) {
      this.#fail(cause);
    } finally {
      this.#waiting.length = 0;
      this.#isBusy = false;
      this.timer.arm();
    }
  }

  /** The machine may be half changed, for example with a vote that was never written. So it must not go on. */
  #fail(cause: unknown): void {
    this.#hasFailed = true;
    this.#nextDeadlineMs = Number.POSITIVE_INFINITY;
    if (this.#ports.failed === undefined) throw cause;
    const text = `the pool's election has failed in this process, and closes: ${causeText(cause)}`;
    this.#ports.failed(new GraftError('INTERNAL', text, { cause }));
  }
}

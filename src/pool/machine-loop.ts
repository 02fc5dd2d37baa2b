import type { Clock } from '../node/loop/clock.js';
import { DeadlineTimer } from '../node/loop/deadline-timer.js';

/** The answer of a state machine to one input. */
export interface StepResult<Effect> {
  readonly effects: readonly Effect[];
  readonly nextDeadlineMs: number;
}

/** The functions that connect a {@link MachineLoop}. None of them may throw. */
export interface MachineLoopPorts<Happening, Effect> {
  /** Hands an input to the machine, together with the present time. */
  readonly handle: (happening: Happening | { readonly kind: 'deadline' }) => StepResult<Effect>;
  readonly perform: (effect: Effect) => void;
  /** The timer fired `delayMs` milliseconds late. */
  readonly delayed?: (delayMs: number) => void;
}

/**
 * Feeds a state machine one input after the other. All effects of an input are performed before the next input is
 * taken. A listener of the user may cause further inputs at once; they wait for their turn.
 */
export class MachineLoop<Happening, Effect> {
  /** The only timer of the machine and of everything around it. */
  readonly timer: DeadlineTimer;
  readonly #ports: MachineLoopPorts<Happening, Effect>;
  readonly #waiting: (Happening | { readonly kind: 'deadline' })[] = [];
  #isBusy = false;
  #isStopped = false;
  #nextDeadlineMs = Number.POSITIVE_INFINITY;

  constructor(clock: Clock, ports: MachineLoopPorts<Happening, Effect>) {
    this.#ports = ports;
    this.timer = new DeadlineTimer(clock, {
      nextDeadlineMs: () => this.#nextDeadlineMs,
      due: () => this.#take({ kind: 'deadline' }),
      delayed: (delayMs) => ports.delayed?.(delayMs),
    });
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
    if (this.#isStopped) return;
    this.#waiting.push(first);
    if (this.#isBusy) return;
    this.#isBusy = true;
    // Inputs are removed all at once: each `shift()` would move the thousands that may wait.
    let taken = 0;
    try {
      for (const next of this.#waiting) {
        taken += 1;
        const { effects, nextDeadlineMs } = this.#ports.handle(next);
        this.#nextDeadlineMs = nextDeadlineMs;
        for (const effect of effects) this.#ports.perform(effect);
      }
    } finally {
      // Runs after a broken assertion too. Otherwise the machine would silently take no input ever again.
      this.#waiting.splice(0, taken);
      this.#isBusy = false;
      this.timer.arm();
    }
  }
}

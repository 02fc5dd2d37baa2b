import { causeText, GraftError } from '../base/errors.ts';
import { AsyncContext } from './async-context.ts';
import type { Clock } from './clock.ts';
import { DeadlineTimer, type DeadlineTimerOwner } from './deadline-timer.ts';

/** What a pure core returns for one input. */
export interface StepResult<Effect> {
  readonly effects: readonly Effect[];
  /** When the core wants a {@link Deadline} input, by the monotonic clock; `Infinity` for never. */
  readonly nextDeadlineMs: number;
}

/** The input that the loop posts when `nextDeadlineMs` is reached. */
export interface Deadline {
  readonly kind: 'deadline';
}

/** Connects a pure core to its I/O. */
export interface StepHandler<Input, Effect> {
  /** Adds the current time to the input and passes it to the core. */
  handle(input: Input | Deadline): StepResult<Effect>;
  perform(effect: Effect): void;
  /** Called after all effects of an input were performed. */
  afterStep?(): void;
  /** The loop has failed and accepts no more inputs. Called once, never during a step. Default: throws the error. */
  failed?(error: GraftError): void;
  /** The start of the error message if a step throws, such as `the election of node a has failed`. */
  readonly failureText?: string;
  /** The timer fired `delayMs` late, and everything that was due has been handled. Must not throw. */
  delayed?(delayMs: number): void;
  /** The deadline that unread input may postpone, such as the election timeout. See {@link DeadlineTimer}. */
  timeoutAtMs?(): number;
  readonly earlyCheckMs?: DeadlineTimerOwner['earlyCheckMs'];
}

/** What the parts around a core need of its loop. */
export type LoopHandle<Input> = Pick<StepLoop<Input, never>, 'post' | 'timer'>;

/**
 * Runs a pure core: one input at a time, and all effects of an input before the next input. Inputs that are posted
 * during a step, by a listener for example, are queued.
 *
 * If a step throws, the core may be half updated, for example with a vote that was never written. The loop then fails
 * permanently. Its timer keeps serving alarms, because shutdown relies on them.
 */
export class StepLoop<Input, Effect> {
  /** The only timer of the core and of everything around it. */
  readonly timer: DeadlineTimer;
  readonly #handler: StepHandler<Input, Effect>;
  /** Read by index and cleared at once, since each `shift()` would move the thousands of inputs that may be queued. */
  readonly #queue: (Input | Deadline)[] = [];
  /** Effects call the user's driver, storage and state machine, which must not see the context of whoever has posted. */
  readonly #context = new AsyncContext();
  #queueStart = 0;
  #isBusy = false;
  #isStopped = false;
  #failure: GraftError | undefined;
  #nextDeadlineMs = Number.POSITIVE_INFINITY;

  constructor(clock: Clock, handler: StepHandler<Input, Effect>) {
    this.#handler = handler;
    this.timer = new DeadlineTimer(clock, {
      nextDeadlineMs: () => this.#nextDeadlineMs,
      due: () => this.post({ kind: 'deadline' }),
      timeoutAtMs: () => handler.timeoutAtMs?.() ?? Number.POSITIVE_INFINITY,
      earlyCheckMs: handler.earlyCheckMs,
      delayed: (delayMs) => handler.delayed?.(delayMs),
    });
  }

  get hasFailed(): boolean {
    return this.#failure !== undefined;
  }

  /** Handles the input now, or right after the current step. */
  post(input: Input | Deadline): void {
    if (this.#isStopped || this.hasFailed) return;
    if (this.#isBusy) this.#queue.push(input);
    else this.#context.runInAsyncScope(this.#run, this, input);
  }

  #run(input: Input | Deadline): void {
    this.#isBusy = true;
    try {
      for (let next: Input | Deadline | undefined = input; next !== undefined; next = this.#dequeue()) this.#step(next);
    } catch (cause) {
      const text = `${this.#handler.failureText ?? 'the state machine has failed'}: ${causeText(cause)}`;
      this.#failure ??= new GraftError('INTERNAL', text, { cause });
    }
    this.#isBusy = false;
    if (this.#queue.length > 0) this.#clearQueue();
    if (this.#failure !== undefined) this.#halt(this.#failure);
    this.timer.arm();
  }

  /** Fails the loop as an exception in a step would. The current step, if any, is completed first. */
  fail(error: GraftError): void {
    if (this.hasFailed) return;
    this.#failure = error;
    if (!this.#isBusy) this.#halt(error);
  }

  /** Drops the queued inputs and the deadline, for a handler that replaces its core. */
  reset(): void {
    this.#clearQueue();
    this.#nextDeadlineMs = Number.POSITIVE_INFINITY;
  }

  /** Accepts no more inputs, and cancels the timer with all its alarms. */
  stop(): void {
    this.#isStopped = true;
    this.#clearQueue();
    this.timer.stop();
  }

  #step(input: Input | Deadline): void {
    const handler = this.#handler;
    const { effects, nextDeadlineMs } = handler.handle(input);
    this.#nextDeadlineMs = nextDeadlineMs;
    for (const effect of effects) handler.perform(effect);
    handler.afterStep?.();
  }

  #dequeue(): Input | Deadline | undefined {
    return this.hasFailed || this.#queueStart >= this.#queue.length ? undefined : this.#queue[this.#queueStart++];
  }

  #clearQueue(): void {
    this.#queue.length = 0;
    this.#queueStart = 0;
  }

  #halt(error: GraftError): void {
    this.reset();
    if (this.#handler.failed === undefined) throw error;
    this.#handler.failed(error);
  }
}

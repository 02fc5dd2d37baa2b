import { causeText, GraftError } from '../../base/errors.js';
import type { Instant } from '../../base/instants.js';
import type { Message } from '../../base/messages.js';
import type { NodeId } from '../../base/names.js';
import type { Effect, Persist, Sending } from '../../core/election/effects.js';
import type { Elector } from '../../core/election/elector.js';
import type { Input, InputContext } from '../../core/election/inputs.js';
import type { Clock, Timer, Timers } from '../../runtime/clock.js';
import { DeadlineTimer } from '../../runtime/deadline-timer.js';
import { LogWriter } from './log-writer.js';

/** An input without its instant. The loop adds the instant when it hands the input to the elector. */
export type LoopInput =
  | { readonly kind: 'message'; readonly message: Message }
  | WithoutInstant<Exclude<Input, { kind: 'message' }>>;
type WithoutInstant<T> = T extends Input ? Omit<T, keyof InputContext> : never;

/** Turns the elector's effects into IO. None of these functions may throw. */
export interface LoopPorts {
  /** Resolves when term and vote are durable. Rejects when that is not certain. */
  readonly persist: (effect: Persist) => Promise<void>;
  readonly broadcast: (message: Message) => void;
  readonly send: (to: NodeId, message: Message) => void;
  /** This message will be sent or broadcast later, when a write has ended; never, if the write fails. */
  readonly held: (message: Message) => void;
  /** Receives state changes, leader changes and reports. */
  readonly tell: (effect: Exclude<Effect, Persist | Sending>) => void;
  /** Asks the application whether a candidate with this position may have the vote (rule 13, application position). */
  readonly grantVote: (message: Message) => boolean;
  /** Asks the application for its own position, before an input that may make the node ask for votes (rule 13). */
  readonly position: () => InputContext['position'];
  readonly report: (error: GraftError) => void;
  /** The elector has taken an input, and none of its effects has been carried out yet. */
  readonly taken: () => void;
  /** The timer fired `delayMs` late, and everything that was due has been handled. */
  readonly delayed: (delayMs: number) => void;
  /** Called before the elector takes an input. */
  readonly before: (input: Input) => void;
  /** Called once its effects are carried out, except those that wait for a write to the log. */
  readonly after: (input: Input) => void;
  /** The loop takes no more inputs and sends nothing more. Called once, and never in the middle of an input. */
  readonly failed: (error: GraftError) => void;
}

/**
 * Feeds inputs to an elector, one at a time, and carries out the effects.
 *
 * A write to the log does not stop it. {@link LogWriter} holds the messages that have to wait for the write. The end of
 * the write comes back as an input, like everything else.
 *
 * Owns the one timer that the rules go by, a {@link DeadlineTimer}.
 */
export class Loop implements Timers {
  readonly #elector: Elector;
  readonly #clock: Clock;
  readonly #ports: LoopPorts;
  /** Inputs that were posted while the elector took another one, by the user's handler for example. */
  readonly #waiting: LoopInput[] = [];
  readonly #onFinished: (() => void)[] = [];
  readonly #writer: LogWriter;
  readonly #timer: DeadlineTimer;
  #busy = false;
  #stopped = false;
  #failure: GraftError | undefined;
  #nextDeadlineMs = Number.POSITIVE_INFINITY;

  constructor(elector: Elector, clock: Clock, ports: LoopPorts) {
    this.#elector = elector;
    this.#clock = clock;
    this.#ports = ports;
    this.#timer = new DeadlineTimer(clock, {
      nextDeadlineMs: () => this.#nextDeadlineMs,
      due: () => this.post({ kind: 'deadline' }),
      timeoutAtMs: () => elector.electionTimeoutAtMs,
      delayed: ports.delayed,
    });
    this.#writer = new LogWriter({
      persist: ports.persist,
      carry: (sending) => this.#carry(sending),
      held: ports.held,
      ended: (input) => this.post(input),
      timers: this,
      report: ports.report,
    });
  }

  /** Hands an input to the elector: now, or right after the one that it is taking. */
  post(posted: LoopInput): void {
    if (this.#stopped) return;
    if (this.#busy) {
      this.#waiting.push(posted);
      return;
    }
    if (this.#failure === undefined) this.#takeAll(posted);
    this.#timer.arm();
    if (this.#onFinished.length > 0 && this.#writer.isIdle) for (const resolve of this.#onFinished.splice(0)) resolve();
  }

  /** Ends the election for good, as an exception in the elector does. Alarms still ring, since closing relies on them. */
  fail(error: GraftError): void {
    if (this.#failure !== undefined) return;
    this.#failure = error;
    if (!this.#busy) this.#halt(error);
  }

  /** {@inheritDoc DeadlineTimer.setTimer} */
  setTimer(delayMs: number, ring: () => void): Timer {
    return this.#timer.setTimer(delayMs, ring);
  }

  /** {@inheritDoc DeadlineTimer.wake} */
  wake(lateMs: number): void {
    this.#timer.wake(lateMs);
  }

  /** Resolves when everything that was posted before is finished, writes included. */
  async finished(): Promise<void> {
    if (!this.#writer.isIdle) await new Promise<void>((resolve) => this.#onFinished.push(resolve));
  }

  /** Takes no more inputs and cancels the timer. */
  stop(): void {
    this.#stopped = true;
    this.#waiting.length = 0;
    this.#writer.stop();
    this.#timer.stop();
  }

  /** The present instant, by both clocks. */
  now(): Instant {
    return { nowMs: this.#clock.nowMs(), wallMs: this.#clock.wallMs() };
  }

  // ---------------------------------------------------------------- inputs

  /** Takes an input, and those that are posted meanwhile. */
  #takeAll(first: LoopInput): void {
    this.#busy = true;
    try {
      let next: LoopInput | undefined = first;
      for (; next !== undefined && this.#failure === undefined; next = this.#waiting.shift()) this.#take(next);
    } catch (cause) {
      // The elector may be half changed, for example with a vote that was never written. So it must not go on.
      const text = `the election of node ${this.#elector.settings.id} has failed, and the node closes: ${causeText(cause)}`;
      this.#failure ??= new GraftError('INTERNAL', text, { cause });
    }
    this.#busy = false;
    if (this.#failure !== undefined) this.#halt(this.#failure);
  }

  #halt(error: GraftError): void {
    this.#waiting.length = 0;
    this.#nextDeadlineMs = Number.POSITIVE_INFINITY;
    this.#ports.failed(error);
  }

  #take(posted: LoopInput): void {
    const input = this.#stamp(posted);
    this.#ports.before(input);
    const outcome = this.#elector.handle(input);
    this.#nextDeadlineMs = outcome.nextDeadlineMs;
    this.#ports.taken();
    const { effects } = outcome;
    for (let index = 0; index < effects.length; index++) {
      const effect = effects[index];
      if (effect !== undefined) this.#carryOut(effect);
    }
    this.#ports.after(input);
  }

  #stamp(posted: LoopInput): Input {
    const { nowMs, wallMs } = this.now();
    if (posted.kind !== 'message') {
      // The spread comes last: V8 takes a microsecond for each property that follows one.
      return { nowMs, wallMs, position: this.#positionFor(posted.kind, undefined, nowMs), ...posted };
    }
    // Nearly all inputs are messages. Naming each property takes a fraction of the time of copying them with a spread.
    const { message } = posted;
    const position = this.#positionFor('message', message, nowMs);
    return { kind: 'message', message, grantVote: this.#ports.grantVote(message), nowMs, wallMs, position };
  }

  #positionFor(kind: Input['kind'], message: Message | undefined, nowMs: number): InputContext['position'] {
    return this.#elector.needsPosition(kind, message, nowMs) ? this.#ports.position() : undefined;
  }

  // ---------------------------------------------------------------- effects

  #carryOut(effect: Effect): void {
    switch (effect.kind) {
      case 'send':
      case 'broadcast':
        this.#writer.carryWhenDurable(effect);
        return;
      case 'persist':
        this.#writer.write(effect);
        return;
      default:
        this.#ports.tell(effect);
    }
  }

  #carry(sending: Sending): void {
    if (this.#failure !== undefined) return;
    if (sending.kind === 'send') this.#ports.send(sending.to, sending.message);
    else this.#ports.broadcast(sending.message);
  }
}

import { GraftError } from '../base/errors.js';
import type { Instant } from '../base/instants.js';
import type { Message } from '../base/messages.js';
import { describe, type NodeId } from '../base/names.js';
import type { Effect, Persist, Sending } from '../core/election/effects.js';
import type { Elector } from '../core/election/elector.js';
import type { Input, InputContext } from '../core/election/inputs.js';
import type { Clock, Timer, Timers } from '../runtime/clock.js';
import { StepLoop, type StepResult } from '../runtime/step-loop.js';
import { warn } from '../runtime/warnings.js';
import type { DurableState } from '../storage/vote-file/term-log.js';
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
  readonly #onFinished: (() => void)[] = [];
  readonly #writer: LogWriter;
  readonly #steps: StepLoop<LoopInput, Effect>;
  #input: Input | undefined;

  constructor(elector: Elector, clock: Clock, ports: LoopPorts) {
    this.#elector = elector;
    this.#clock = clock;
    this.#ports = ports;
    this.#steps = new StepLoop<LoopInput, Effect>(clock, {
      handle: (input) => this.#take(input),
      perform: (effect) => this.#carryOut(effect),
      afterStep: () => this.#input && ports.after(this.#input),
      timeoutAtMs: () => elector.electionTimeoutAtMs,
      delayed: ports.delayed,
      failureText: `the election of node ${elector.settings.id} has failed, and the node closes`,
      failed: ports.failed,
    });
    this.#writer = new LogWriter({
      persist: ports.persist,
      carry: (sending) => this.#carry(sending),
      held: ports.held,
      ended: (input) => {
        this.post(input);
        if (this.#writer.isIdle) for (const resolve of this.#onFinished.splice(0)) resolve();
      },
      timers: this,
      report: ports.report,
    });
  }

  post(input: LoopInput): void {
    this.#steps.post(input);
  }

  fail(error: GraftError): void {
    this.#steps.fail(error);
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    return this.#steps.timer.setTimer(delayMs, callback);
  }

  wake(lateMs: number): void {
    this.#steps.timer.wake(lateMs);
  }

  /** Resolves when everything that was posted before is finished, writes included. */
  async finished(): Promise<void> {
    if (!this.#writer.isIdle) await new Promise<void>((resolve) => this.#onFinished.push(resolve));
  }

  stop(): void {
    this.#writer.stop();
    this.#steps.stop();
  }

  /** The present instant, by both clocks. */
  now(): Instant {
    return { nowMs: this.#clock.nowMs(), wallMs: this.#clock.wallMs() };
  }

  // ---------------------------------------------------------------- inputs

  #take(posted: LoopInput): StepResult<Effect> {
    const input = this.#stamp(posted);
    this.#input = input;
    this.#ports.before(input);
    const outcome = this.#elector.handle(input);
    this.#ports.taken();
    return outcome;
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
    if (this.#steps.hasFailed) return;
    if (sending.kind === 'send') this.#ports.send(sending.to, sending.message);
    else this.#ports.broadcast(sending.message);
  }
}

/**
 * Checks what `open()` of a log has returned, since that may be the user's code. Without a term that can be compared, a
 * voter could vote twice in one (rule 1, term and vote).
 * @throws GraftError `LOG_READ_FAILED`.
 */
export function checkRecovered(state: DurableState): DurableState {
  if (typeof state !== 'object' || state === null) {
    const advice = 'return { term: 0, votedFor: undefined, nodeId: undefined, isNew: true } for a new log';
    throw new GraftError('LOG_READ_FAILED', `open() of the log returned ${describe(state)}: ${advice}`);
  }
  const given: unknown = state.term;
  if (Number.isSafeInteger(given) && state.term >= 0) return state;
  const error = new GraftError(
    'LOG_READ_FAILED',
    `open() of the log returned the term ${describe(given)} (${typeof given}): return a whole number from 0`,
  );
  // Database clients return 64-bit columns as strings or bigints, and nothing is lost by converting those.
  const isDigits = (typeof given === 'string' || typeof given === 'bigint') && /^\d+$/.test(`${given}`);
  if (!isDigits || !Number.isSafeInteger(Number(given))) throw error;
  warn(error);
  return { term: Number(given), votedFor: state.votedFor, nodeId: state.nodeId, isNew: state.isNew };
}

import { type Clock, dateAndSteps } from '../../runtime/clock.js';
import type { ReplicatedState } from '../machine/replicated-state.js';

export type LogTime = Pick<ReplicatedState<unknown, unknown>, 'timeMs' | 'hasFoundingVersion'>;

/** The time for the next commands. */
export interface DateStamp {
  readonly dateMs: number;
  /** How far the clock was set forward since the previous commands. */
  readonly stepMs: number;
  /** The sum of all steps that `dateMs` includes. */
  readonly stepsMs: number;
}

/** How long a step forward has to last, if the state machine would take it for time that has passed. */
const CONFIRM_AFTER_MS = 60_000;
/** Clocks that are right differ by less than this. */
const MAX_SKEW_MS = 1_000;

/**
 * The date that a leader gives to commands (docs/internals/replication.md, rule 49, expiry). It is that of the system, with
 * one exception. The log's time never goes back, so a date that is ahead for a moment would expire keys for good. A new map is
 * told the size of the step and moves its deadlines. For any other state machine, the step is withheld until it has lasted.
 */
export class LeaderDate {
  readonly #clock: Clock;
  readonly #log: LogTime;
  #believedStepsMs = 0;
  /** When the step that is being withheld was first seen, by the monotonic clock. */
  #withheldSinceMs: number | undefined;

  constructor(clock: Clock, log: LogTime) {
    this.#clock = clock;
    this.#log = log;
  }

  /** A new leader begins with the date that its system has, like a new process. */
  leaderChanged(): void {
    this.#believedStepsMs = dateAndSteps(this.#clock).stepsMs;
    this.#withheldSinceMs = undefined;
  }

  next(): DateStamp {
    const { dateMs, stepsMs } = dateAndSteps(this.#clock);
    const stepMs = Math.max(0, stepsMs - this.#believedStepsMs);
    // A date that was behind the log's time has probably been corrected.
    if (stepMs > MAX_SKEW_MS && !this.#log.hasFoundingVersion && dateMs - stepMs + MAX_SKEW_MS >= this.#log.timeMs) {
      this.#withheldSinceMs ??= this.#clock.nowMs();
      const isConfirmed = this.#clock.nowMs() - this.#withheldSinceMs >= CONFIRM_AFTER_MS;
      if (!isConfirmed) return { dateMs: dateMs - stepMs, stepMs: 0, stepsMs: this.#believedStepsMs };
    }
    this.#withheldSinceMs = undefined;
    return { dateMs, stepMs, stepsMs };
  }

  /** Call it once the commands are in the log, so that a step is reported exactly once. */
  appended({ stepsMs }: DateStamp): void {
    this.#believedStepsMs = stepsMs;
  }
}

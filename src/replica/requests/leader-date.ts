import { type Clock, dateAndSteps } from '../../runtime/clock.ts';
import { UPTIME_STEP_MS } from '../../runtime/machine-clocks.ts';
import type { LogRecord } from '../core/replication/log.ts';
import type { ReplicatedState } from '../machine/replicated-state.ts';
import { machineVersionIn } from '../wire/codec.ts';

export type LogTime = Pick<ReplicatedState<unknown, unknown>, 'timeMs' | 'hasFoundingVersion' | 'isMap'>;

/** The time for the next commands. */
export interface DateStamp {
  readonly dateMs: number;
  /** How far the date is ahead of that of the previous commands, beyond the time that has passed. */
  readonly stepMs: number;
  /** The sum of all steps that `dateMs` includes. */
  readonly stepsMs: number;
}

/** How long a step forward has to last, if the state machine would take it for time that has passed. */
const CONFIRM_AFTER_MS = 60_000;
/** Clocks that are right differ by less than this. */
const MAX_SKEW_MS = 1_000;

/** Whether the record brings commands that can move the log's time. A log restarts after a snapshot from the leader. */
function bringsCommands(record: LogRecord): boolean {
  if (record.kind !== 'entry') return record.kind === 'restart';
  return record.payload.length > 0 && machineVersionIn(record.payload) === undefined;
}

/**
 * The date that a leader gives to commands (docs/internals/replication.md, rule 49, expiry). It is that of the system, with
 * two exceptions. The log's time never goes back, so a date that is ahead for a moment would expire keys for good.
 *
 * - When the clock is set forward, a map is told the size of the step and moves its deadlines. For any other state machine, the
 *   step is withheld until it has lasted.
 * - A new leader of a map counts only its own monotonic time since it stored the last command, and the rest is a step too. A date
 *   cannot tell an outage from a clock that is ahead.
 */
export class LeaderDate {
  readonly #clock: Clock;
  readonly #log: LogTime;
  #believedStepsMs = 0;
  /** When the step that is being withheld was first seen, by the monotonic clock. */
  #withheldSinceMs: number | undefined;
  /** When the log last got commands, or was opened, by the monotonic clock. All its commands were written by then. */
  #storedAtMs: number;
  #hasAppended = false;

  constructor(clock: Clock, log: LogTime) {
    this.#clock = clock;
    this.#log = log;
    this.#storedAtMs = clock.nowMs();
  }

  /** A new leader begins with the date that its system has, like a new process. */
  leaderChanged(): void {
    this.#hasAppended = false;
    this.#believedStepsMs = dateAndSteps(this.#clock).stepsMs;
    this.#withheldSinceMs = undefined;
  }

  /** Called when a write to the log begins. An outage can separate that from the time when its commands are applied. */
  storing(records: readonly LogRecord[]): void {
    if (records.some(bringsCommands)) this.#storedAtMs = this.#clock.nowMs();
  }

  next(): DateStamp {
    if (!this.#log.isMap || this.#hasAppended) return this.#ownDate();
    // Read before the date. A pause between the two would otherwise count here, and again in the next command.
    const passedMs = Math.floor(this.#clock.nowMs() - this.#storedAtMs);
    return this.continueLog(this.#ownDate(), passedMs);
  }

  /** Call it once the commands are in the log, so that a step is reported exactly once. */
  appended({ stepsMs }: DateStamp): void {
    this.#believedStepsMs = stepsMs;
    this.#hasAppended = true;
  }

  /** Makes a leader's first commands bring deadlines closer by `passedMs`, whatever its date is. */
  protected continueLog({ dateMs, stepsMs }: DateStamp, passedMs: number): DateStamp {
    const continuedMs = this.#log.timeMs + passedMs;
    return { dateMs: Math.max(dateMs, continuedMs), stepMs: Math.max(0, dateMs - continuedMs), stepsMs };
  }

  #ownDate(): DateStamp {
    const { dateMs, stepsMs } = dateAndSteps(this.#clock);
    const stepMs = Math.max(0, stepsMs - this.#believedStepsMs);
    // A date that was behind the log's time has probably been corrected.
    if (stepMs > MAX_SKEW_MS && !this.#log.hasFoundingVersion && dateMs - stepMs + MAX_SKEW_MS >= this.#log.timeMs) {
      this.#withheldSinceMs ??= this.#clock.nowMs();
      const isConfirmed = this.#clock.nowMs() - this.#withheldSinceMs >= CONFIRM_AFTER_MS;
      if (!isConfirmed) return { dateMs: dateMs - stepMs, stepMs: 0, stepsMs: this.#believedStepsMs };
    }
    this.#withheldSinceMs = undefined;
    // The stepless clock attributes up to the uptime's resolution to a suspension, which would shorten lifetimes.
    return { dateMs, stepMs: stepMs > 0 && this.#log.isMap ? stepMs + UPTIME_STEP_MS : stepMs, stepsMs };
  }
}

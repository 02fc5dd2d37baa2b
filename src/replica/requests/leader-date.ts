import { type Clock, calendarMs, dateAndSteps } from '../../runtime/clock.js';
import type { LogRecord } from '../core/replication/log.js';
import type { ReplicatedState } from '../machine/replicated-state.js';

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
/** By how much a failover may lengthen the life of a key. */
export const MAX_LATENESS_MS = 60_000;

/** The last command that this replica has applied. */
interface LastCommand {
  readonly timeMs: number;
  /** It was in this replica's log by then, on the monotonic clock. */
  readonly storedAtMs: number;
  /** False if it may have been written long before, as in a replay. */
  readonly isRecent: boolean;
}

/**
 * The date that a leader gives to commands (docs/internals/replication.md, rule 49, expiry). It is that of the system, with
 * two exceptions. The log's time never goes back, so a date that is ahead for a moment would expire keys for good.
 *
 * - When the clock is set forward, a map is told the size of the step and moves its deadlines. For any other state machine, the
 *   step is withheld until it has lasted.
 * - For a map, the difference between the dates of two leaders is a step too.
 */
export class LeaderDate {
  readonly #clock: Clock;
  readonly #log: LogTime;
  #believedStepsMs = 0;
  /** When the step that is being withheld was first seen, by the monotonic clock. */
  #withheldSinceMs: number | undefined;
  #last: LastCommand | undefined;
  /** When the log last grew by commands, or was opened. An outage can separate that from the time when they are applied. */
  #storedAtMs: number;
  /** Whether this replica has applied a recent command of the present leader, so that the later ones are recent too. */
  #hasCaughtUp = false;
  #hasAppended = false;

  constructor(clock: Clock, log: LogTime) {
    this.#clock = clock;
    this.#log = log;
    this.#storedAtMs = clock.nowMs();
  }

  /** A new leader begins with the date that its system has, like a new process. */
  leaderChanged(isFollower: boolean): void {
    if (isFollower) this.#hasCaughtUp = false;
    this.#hasAppended = false;
    this.#believedStepsMs = dateAndSteps(this.#clock).stepsMs;
    this.#withheldSinceMs = undefined;
  }

  /** Called when a write to the log begins. The first entry of a term has no payload. */
  storing(records: readonly LogRecord[]): void {
    const hasCommands = records.some((record) => record.kind === 'entry' && record.payload.length > 0);
    if (hasCommands) this.#storedAtMs = this.#clock.nowMs();
  }

  /** Called after each entry with commands. */
  applied(isOwn: boolean): void {
    if (!this.#log.isMap) return;
    this.#hasCaughtUp ||= this.isRecent(isOwn);
    this.#last = { timeMs: this.#log.timeMs, storedAtMs: this.#storedAtMs, isRecent: this.#hasCaughtUp };
  }

  next(): DateStamp {
    const stamp = this.#ownDate();
    return this.#log.isMap && !this.#hasAppended ? this.continueLog(stamp) : stamp;
  }

  /** Call it once the commands are in the log, so that a step is reported exactly once. */
  appended({ stepsMs }: DateStamp): void {
    this.#believedStepsMs = stepsMs;
    this.#hasAppended = true;
  }

  /** A command of this process is recent whatever the dates say. */
  protected isRecent(isOwn: boolean): boolean {
    return isOwn || calendarMs(this.#clock) - this.#log.timeMs <= MAX_LATENESS_MS;
  }

  /** Makes a leader's first commands bring deadlines closer by the time that has passed since the last, by the monotonic clock. */
  protected continueLog({ dateMs, stepMs, stepsMs }: DateStamp): DateStamp {
    const last = this.#last;
    const countedMs = last === undefined ? 0 : Math.floor(last.timeMs + this.#clock.nowMs() - last.storedAtMs);
    const continuedMs = Math.max(countedMs, this.#log.timeMs);
    if (dateMs <= continuedMs) return { dateMs: continuedMs, stepMs: 0, stepsMs };
    // After a replay, the difference includes the time for which the map was quiet or down.
    const maxStepMs = last?.isRecent === true ? Number.POSITIVE_INFINITY : stepMs + MAX_LATENESS_MS;
    return { dateMs, stepMs: Math.min(dateMs - continuedMs, maxStepMs), stepsMs };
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
    return { dateMs, stepMs, stepsMs };
  }
}

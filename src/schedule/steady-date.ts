import { type Clock, calendarMs } from '../runtime/clock.ts';
import { type ScheduleLogOptions, scheduleTime } from './schedule-log.ts';

/** Smaller steps apply at once. They include the hour of a hardware clock that is kept in local time. */
const LARGE_STEP_MS = 61 * 60_000;
/** Short, since users set the date forward to test a schedule. A longer error is left to the gaps in the record. */
const DATE_SETTLE_MS = 15_000;

/**
 * The date by which a leader runs a schedule. After a large step of the system's clock, it continues from the old date on
 * the monotonic clock until the step has lasted 15 seconds. A date that is wrong for seconds would otherwise start the runs
 * of coming days, which cannot be taken back.
 */
export class SteadyDate {
  readonly #clock: Clock;
  readonly #log: Pick<ScheduleLogOptions, 'name' | 'reporter'>;
  /** The accepted date minus the monotonic time. */
  #offsetMs: number;
  #steppedAtMs: number | undefined;

  constructor(clock: Clock, log: Pick<ScheduleLogOptions, 'name' | 'reporter'>) {
    this.#clock = clock;
    this.#log = log;
    this.#offsetMs = calendarMs(clock) - clock.nowMs();
  }

  /** Whole milliseconds since 1970. */
  nowMs(): number {
    const [wallMs, nowMs] = [calendarMs(this.#clock), this.#clock.nowMs()];
    const expectedMs = Math.floor(nowMs + this.#offsetMs);
    if (Math.abs(wallMs - expectedMs) > LARGE_STEP_MS) {
      if (this.#steppedAtMs === undefined) {
        this.#steppedAtMs = nowMs;
        const { name, reporter } = this.#log;
        const text = `ignores for ${DATE_SETTLE_MS / 1_000} s that the date has jumped to ${scheduleTime(wallMs)}`;
        reporter.warn(`schedule ${name} ${text}: check the clock`, { schedule: name });
      }
      if (nowMs - this.#steppedAtMs < DATE_SETTLE_MS) return expectedMs;
    }
    this.#steppedAtMs = undefined;
    this.#offsetMs = wallMs - nowMs;
    return wallMs;
  }
}

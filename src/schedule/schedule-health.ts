import { BackOff } from '../base/backoff.ts';
import { aboutSchedule, causeText, GraftError, publishedText } from '../base/errors.ts';
import type { Clock } from '../runtime/clock.ts';
import type { Leadership, SetFailing } from '../runtime/work/leader-task.ts';
import type { ScheduleState } from './core/schedule-status.ts';
import type { ScheduleLog } from './schedule-log.ts';

export const STORE_BACKOFF = { firstMs: 50, maxMs: 2_000, resetAfterMs: Number.POSITIVE_INFINITY } as const;
/** After the store has failed for this long, the leader steps down, since another instance may reach it. */
const STEP_DOWN_AFTER_MS = 30_000;

export interface ScheduleHealthDeps {
  readonly name: string;
  readonly clock: Clock;
  readonly leadership: Leadership;
  readonly log: ScheduleLog;
  readonly state: () => ScheduleState;
}

/** Why one leadership of a schedule cannot run its job, and whether its work counts as failing. */
export class ScheduleHealth {
  /** The message of `SCHEDULE_BLOCKED`, while that lasts. */
  problem: string | undefined;
  readonly #deps: ScheduleHealthDeps;
  #outage: { readonly sinceMs: number; readonly backoff: BackOff } | undefined;
  #failingReason: string | undefined;

  constructor(deps: ScheduleHealthDeps) {
    this.#deps = deps;
  }

  /** Updates the state of the leader work. */
  show(): void {
    const { problem, error, overdueMs, retryAtMs, last } = this.#deps.state();
    // Failing work pages an operator, which is too early while a retry may still succeed and delays no other run.
    const isRetried = retryAtMs !== undefined || (last?.state === 'running' && last.attempt > 1);
    const reason = problem ?? (isRetried && overdueMs === undefined ? undefined : error);
    if (reason === this.#failingReason) return;
    this.#failingReason = reason;
    const setFailing: SetFailing = this.#deps.leadership.setFailing;
    setFailing(reason !== undefined, reason);
  }

  /**
   * Notes a failure of the store.
   * @returns the delay before the next attempt.
   * @throws GraftError `SCHEDULE_BLOCKED` once another instance should try.
   */
  noteFailure(cause: unknown): number {
    const nowMs = this.#deps.clock.nowMs();
    const reason = `its store has failed: ${causeText(cause)}`;
    if (this.#outage === undefined) this.#report(this.#blocked(`${reason}; retrying`, cause));
    this.#outage ??= { sinceMs: nowMs, backoff: new BackOff(STORE_BACKOFF) };
    if (nowMs - this.#outage.sinceMs < STEP_DOWN_AFTER_MS) return this.#outage.backoff.next(0);
    throw this.#blocked(reason, cause);
  }

  /** Notes a record that needs an operator. */
  block(reason: string): GraftError {
    this.#outage = undefined;
    return this.#report(this.#blocked(reason));
  }

  recover(): void {
    this.problem = undefined;
    this.#outage = undefined;
  }

  #blocked(reason: string, cause?: unknown): GraftError {
    const { name } = this.#deps;
    return aboutSchedule(
      name,
      new GraftError('SCHEDULE_BLOCKED', `schedule ${name} cannot run, since ${reason}`, { cause }),
    );
  }

  #report(error: GraftError): GraftError {
    if (publishedText(error) === this.problem) return error;
    this.problem = publishedText(error);
    this.show();
    this.#deps.log.report(error);
    return error;
  }
}

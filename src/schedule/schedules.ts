import { GraftError } from '../base/errors.js';
import type { Term } from '../base/messages.js';
import { invalidOption } from '../base/options.js';
import { calendarMs, type Timers } from '../runtime/clock.js';
import type { Reporter } from '../runtime/reporter.js';
import { untilAborted, type Waiting } from '../runtime/timeouts.js';
import { EXTRA_DRAIN_MS, type InternalLeadOptions } from '../runtime/work/lead-options.js';
import type { Work } from '../runtime/work/leader-task.js';
import type { ScheduleStatus } from './core/schedule.js';
import { parseCron, timetableOf } from './cron.js';
import type { FailureHandover } from './failure-handover.js';
import type { TrackJob } from './job-attempt.js';
import { FINISH_MS, parseScheduleCall, type ScheduleCall, timeToStopMs, type WatchedScheduleStore } from './options.js';
import { ScheduleLog } from './schedule-log.js';
import { type RegisteredSchedule, Scheduler } from './scheduler.js';

/** A member's report lists all its schedules in one NATS message. */
export const MAX_SCHEDULES = 500;

/** The node or pool that a schedule runs on. */
export interface ScheduleOwner {
  readonly reporter: Pick<Reporter, 'clock' | 'report' | 'log' | 'warn'>;
  readonly drainTimeoutMs: number;
  /** Timers that stop with the owner, so that the timeout of a hung job does not keep the process alive. */
  readonly timers?: Timers;
  /** The default of the option `store`. */
  readonly store?: WatchedScheduleStore | undefined;
  lead(name: string, work: Work, options: InternalLeadOptions): Promise<void>;
  /** Called once for each call of `schedule()`. Without it, an instance keeps leading while its job fails. */
  handoverFor?(name: string): FailureHandover;
  trackerFor?(name: string): TrackJob;
}

export interface TriggerOptions extends Waiting {
  /** A request that repeats a recent id gets the same result, also from a later leader. */
  readonly id?: string | undefined;
  /** Only the leader of this term accepts the request. */
  readonly term?: Term | undefined;
}

/** The pending calls of `schedule()` on one node or pool. Each is leader work, done by a {@link Scheduler}. */
export class Schedules {
  readonly #owner: ScheduleOwner;
  readonly #registered = new Map<string, RegisteredSchedule>();
  readonly #leading = new Map<string, Scheduler>();
  #triggers = 0;

  constructor(owner: ScheduleOwner) {
    this.#owner = owner;
  }

  /** The field `schedules` of a status. It is absent if there are none. */
  status(): { readonly schedules?: readonly ScheduleStatus[] } {
    const schedules = [...this.#registered].map(([name, schedule]) => {
      const { pattern, timezone } = schedule.timetable;
      return { name, pattern, timezone, ...this.#leading.get(name)?.status() };
    });
    return schedules.length === 0 ? {} : { schedules };
  }

  /**
   * Requests a manual run of a schedule that this instance leads. Resolves with its `scheduledAt` once that is durable.
   * @throws GraftError `INVALID_OPTION`, `NOT_LEADER`, `BUSY` or `SCHEDULE_BLOCKED` if nothing was recorded; otherwise
   *   `OUTCOME_UNKNOWN`.
   */
  async trigger(name: string, { id, term, signal }: TriggerOptions = {}): Promise<Date> {
    signal?.throwIfAborted();
    if (!this.#registered.has(name))
      throw invalidOption("the schedule's name", name, 'give one that was passed to schedule()');
    const scheduler = this.#leading.get(name);
    const ownTerm = scheduler?.term;
    if (scheduler === undefined || ownTerm === undefined || (term ?? ownTerm) !== ownTerm) {
      throw new GraftError('NOT_LEADER', `this instance does not lead schedule ${name}: trigger it on its leader`);
    }
    this.#triggers += 1;
    return await untilAborted(scheduler.trigger(id ?? `${ownTerm}.${this.#triggers}`), signal);
  }

  /** Settles as `lead()` does. */
  async run(call: ScheduleCall): Promise<void> {
    const owner = this.#owner;
    const policy = parseScheduleCall(call);
    const { name, pattern, job } = call;
    const { store = owner.store, timezone, signal } = call.options;
    if (store === undefined) {
      const advice =
        'only a pool on PostgreSQL or JetStream has a place for the record of runs. See docs/guide/schedules.md';
      throw new GraftError('INVALID_OPTION', `schedule ${name} needs the option store: ${advice}`);
    }
    if (this.#registered.has(name)) throw invalidOption("the schedule's name", name, 'it is already in use');
    if (this.#registered.size >= MAX_SCHEDULES) {
      throw new GraftError('INVALID_OPTION', `schedule ${name} is one too many: the limit is ${MAX_SCHEDULES}`);
    }
    const timetable = timetableOf(typeof pattern === 'string' ? parseCron(pattern, timezone) : pattern);
    const { clock } = owner.reporter;
    const { reporter, drainTimeoutMs, timers = clock } = owner;
    const handover = owner.handoverFor?.(name);
    const finishMs = call.options[FINISH_MS] ?? drainTimeoutMs;
    const timing = { clock, timers, drainTimeoutMs, finishMs };
    const track = owner.trackerFor?.(name);
    const schedule = { name, job, track, timetable, policy, store, reporter, handover, ...timing };
    this.#registered.set(name, schedule);
    const stopWatching = store === owner.store ? owner.store.watch(name) : undefined;
    try {
      new ScheduleLog(schedule).nextRuns(calendarMs(clock));
      const work: Work = async (leadership) => {
        const scheduler = new Scheduler(schedule, leadership);
        this.#leading.set(name, scheduler);
        await scheduler.run().finally(() => this.#leading.delete(name));
      };
      await owner.lead(name, work, { signal, retry: true, [EXTRA_DRAIN_MS]: timeToStopMs(finishMs) });
    } finally {
      stopWatching?.();
      this.#registered.delete(name);
    }
  }
}

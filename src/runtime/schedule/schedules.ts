import { GraftError } from '../../base/errors.js';
import { invalidOption } from '../../base/options.js';
import type { ScheduleStatus } from '../../base/schedule.js';
import type { Reporter } from '../reporter.js';
import type { LeadOptions } from '../work/lead-options.js';
import type { Work } from '../work/leader-task.js';
import { parseCron, timetableOf } from './cron.js';
import { parseScheduleCall, type ScheduleCall, type ScheduleStore } from './options.js';
import { Scheduler } from './scheduler.js';

/** A member's report lists all its schedules in one NATS message. */
export const MAX_SCHEDULES = 500;

/** The node or pool that a schedule runs on. */
export interface ScheduleOwner {
  readonly reporter: Pick<Reporter, 'clock' | 'report' | 'log'>;
  /** The default of the option `store`. */
  readonly store?: ScheduleStore | undefined;
  /** The pending or completed shutdown. */
  closing(): Promise<void> | undefined;
  lead(name: string, work: Work, options: LeadOptions): Promise<void>;
}

/** The pending calls of `schedule()` on one node or pool. Each is leader work, done by a {@link Scheduler}. */
export class Schedules {
  readonly #owner: ScheduleOwner;
  /** A name has no scheduler while croner is loading. */
  readonly #schedulers = new Map<string, Scheduler | undefined>();

  constructor(owner: ScheduleOwner) {
    this.#owner = owner;
  }

  /** The field `schedules` of a status. It is absent if there are none. */
  status(): { readonly schedules?: readonly ScheduleStatus[] } {
    const schedules = [...this.#schedulers.values()].flatMap((scheduler) => scheduler?.status() ?? []);
    return schedules.length === 0 ? {} : { schedules };
  }

  /** Settles as `lead()` does. */
  async run(call: ScheduleCall): Promise<void> {
    const owner = this.#owner;
    const policy = parseScheduleCall(call);
    const { name, pattern, job } = call;
    const { store = owner.store, timezone, signal } = call.options;
    if (store === undefined) {
      const advice = 'only a pool on JetStream has a place for the record of runs. See docs/guide/schedules.md';
      throw new GraftError('INVALID_OPTION', `schedule ${name} needs the option store: ${advice}`);
    }
    if (this.#schedulers.has(name)) throw invalidOption("the schedule's name", name, 'it is already in use');
    if (this.#schedulers.size >= MAX_SCHEDULES) {
      throw new GraftError('INVALID_OPTION', `schedule ${name} is one too many: the limit is ${MAX_SCHEDULES}`);
    }
    this.#schedulers.set(name, undefined);
    try {
      const timetable = timetableOf(typeof pattern === 'string' ? await parseCron(pattern, timezone) : pattern);
      const closing = owner.closing();
      if (closing !== undefined) return await closing;
      const { reporter } = owner;
      const scheduler = new Scheduler({ name, job, timetable, policy, store, clock: reporter.clock, reporter });
      this.#schedulers.set(name, scheduler);
      await owner.lead(name, scheduler.work, { signal, retry: true });
    } finally {
      this.#schedulers.delete(name);
    }
  }
}

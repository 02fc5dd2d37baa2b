// The calls with which a program operates its schedules.
import { aboutSchedule, GraftError } from '../base/errors.ts';
import { type OptionTable, oneOf } from '../base/options.ts';
import { checkWaiting, type Waiting } from '../runtime/timeouts.ts';
import type { PastRun, ScheduleStatus } from './core/schedule.ts';
import { parseScheduleStatus } from './core/schedule-json.ts';
import type { TriggerOutcome } from './core/trigger.ts';
import { checkScheduleName, parseTime, SCHEDULE_STORE, type ScheduleStore } from './options.ts';
import { scheduledAtOf, type TriggerCall } from './remote-trigger.ts';

/** Options of `trigger()`. */
export interface TriggerOptions extends Waiting {
  /** Runs the job for this time, which must have passed. Text needs a zone, as in `2027-01-31T03:00:00Z`. */
  readonly scheduledAt?: Date | string | undefined;
}

/** Options of {@link ScheduleControls.resume}. */
export interface ResumeOptions extends Waiting {
  /** Drops the times of the pause, and records them as skipped. Default false. */
  readonly skipMissed?: boolean | undefined;
}

/** Options of {@link ScheduleControls.remove}. */
export interface RemoveScheduleOptions extends Waiting {
  /** The `store` that was given to `schedule()`, if any. */
  readonly store?: ScheduleStore | undefined;
}

/**
 * The property `schedules` of a pool, node or replica. In a pool, the calls work on any member. On a node or replica, make
 * them on the leader. They throw the errors of `trigger()`. See docs/guide/schedules.md.
 */
export interface ScheduleControls {
  /** Every schedule, sorted by name. Without PostgreSQL or JetStream, these are the ones that this instance has. */
  list(options?: Waiting): Promise<readonly ScheduleStatus[]>;
  /** The latest runs and skips, and older runs that have failed, as far as the record has room. The latest is first. */
  runs(name: string, options?: Waiting): Promise<readonly PastRun[]>;
  /** Starts no run or retry until {@link resume}. A running job continues, and `trigger()` still works. */
  pause(name: string, options?: Waiting): Promise<void>;
  /** Ends a pause. `missed` and `catchUpMs` decide about its times, as after an outage. */
  resume(name: string, options?: ResumeOptions): Promise<void>;
  /** Deletes the state and history of a schedule that no instance has any more, so that one of that name begins afresh. */
  remove(name: string, options?: RemoveScheduleOptions): Promise<void>;
}

/** How an instance reaches its schedules. */
export interface ScheduleAccess {
  send(name: string, command: TriggerCall['command'], options: RemoveScheduleOptions): Promise<TriggerOutcome>;
  list(waiting: Waiting): Promise<readonly ScheduleStatus[]>;
}

const TRIGGER_OPTIONS = {
  group: { prefix: '', names: { signal: true, scheduledAt: true } satisfies OptionTable<TriggerOptions> },
};
const RESUME_OPTIONS = {
  group: { prefix: '', names: { signal: true, skipMissed: oneOf(true, false) } satisfies OptionTable<ResumeOptions> },
};
const REMOVE_OPTIONS = {
  group: { prefix: '', names: { signal: true, store: SCHEDULE_STORE } satisfies OptionTable<RemoveScheduleOptions> },
};

export function scheduleControls(access: ScheduleAccess): ScheduleControls {
  const waiting = (call: string, options: Waiting = {}): Waiting => ({ signal: checkWaiting(call, options) });
  return {
    list: async (options) => await access.list(waiting('list', options)),
    runs: async (name, options) => runsIn(await send(access, name, 'status', waiting('runs', options))),
    pause: async (name, options) => void (await send(access, name, 'pause', waiting('pause', options))),
    async resume(name, options = {}) {
      const signal = checkWaiting('resume', options, RESUME_OPTIONS);
      await send(access, name, options.skipMissed ? 'resume' : 'continue', { signal });
    },
    async remove(name, options = {}) {
      checkWaiting('remove', options, REMOVE_OPTIONS);
      await send(access, name, 'remove', options);
    },
  };
}

/** See `Pool.trigger`. */
export async function triggerRun(access: ScheduleAccess, name: string, options: TriggerOptions): Promise<Date> {
  try {
    const signal = checkWaiting('trigger', options, TRIGGER_OPTIONS);
    const command = options.scheduledAt === undefined ? 'trigger' : parseTime('scheduledAt', options.scheduledAt);
    return scheduledAtOf(await send(access, name, command, { signal }));
  } catch (error) {
    throw aboutSchedule(name, error);
  }
}

/** The history in the response to the command `status`. */
export function runsIn(outcome: TriggerOutcome): readonly PastRun[] {
  const { runs, problem = "the leader's response is unreadable" } = parseScheduleStatus(outcome.status) ?? {};
  if (runs === undefined) throw new GraftError('SCHEDULE_BLOCKED', problem);
  return runs;
}

async function send(access: ScheduleAccess, ...args: Parameters<ScheduleAccess['send']>): Promise<TriggerOutcome> {
  const [name, , { signal }] = args;
  checkScheduleName(name);
  signal?.throwIfAborted();
  try {
    return await access.send(...args);
  } catch (error) {
    throw aboutSchedule(name, error);
  }
}

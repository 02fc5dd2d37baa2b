import { aboutSchedule, GraftError } from '../base/errors.ts';
import type { Term } from '../base/messages.ts';
import { isNodeId } from '../base/names.ts';
import { checkOptions, integerIn, invalidOption } from '../base/options.ts';
import { type Clock, calendarMs, type Timers } from '../runtime/clock.ts';
import { Permits } from '../runtime/concurrency.ts';
import { untilAborted, type Waiting } from '../runtime/timeouts.ts';
import { EXTRA_DRAIN_MS, type InternalLeadOptions } from '../runtime/work/lead-options.ts';
import type { Leadership, Work } from '../runtime/work/leader-task.ts';
import type { SchedulePolicy, ScheduleStatus } from './core/schedule.ts';
import { type ShardStatus, withGroupsMerged } from './core/schedule-status.ts';
import { readCommand, type TriggerOutcome } from './core/trigger.ts';
import { parseCron, timetableOf } from './cron.ts';
import type { FailureHandover } from './failure-handover.ts';
import {
  GROUP_SHARDS,
  type GroupOfSchedules,
  type GroupSchedule,
  type ScheduleGroupJob,
  type ScheduleGroupOptions,
  shardElection,
  shardGroupName,
  shardOf,
  splitName,
} from './group-list.ts';
import type { TrackJob } from './job-attempt.ts';
import {
  FINISH_MS,
  type InternalScheduleOptions,
  parsePolicy,
  parseScheduleCall,
  SCHEDULE_OPTIONS,
  type ScheduleCall,
  type ScheduleStore,
  timeToStopMs,
  type WatchedScheduleStore,
} from './options.ts';
import { NAMES_FOR_ADVICE, statusOutcome, unknownSchedule } from './remote-trigger.ts';
import { ScheduleGroup, type ScheduleGroupDeps } from './schedule-group.ts';
import { ScheduleLog, type ScheduleReporter } from './schedule-log.ts';
import { type RegisteredSchedule, Scheduler } from './scheduler.ts';

/** A member's report lists all its schedules in one NATS message. */
export const MAX_SCHEDULES = 500;
const DEFAULT_CONCURRENCY = 10;

/** The node or pool that a schedule runs on. */
export interface ScheduleOwner {
  /** The name of the member or node. */
  readonly instance: string;
  readonly reporter: ScheduleReporter & { readonly clock: Clock };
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

/** How a pool leads the shards of a group. */
export type LeadShards = (
  shards: { readonly name: string; readonly shards: number },
  work: (leadership: Leadership & { readonly shard: number }) => Promise<void>,
  options: InternalLeadOptions,
) => Promise<void>;

export interface GroupCall {
  readonly group: GroupOfSchedules;
  readonly job: ScheduleGroupJob;
  readonly options: ScheduleGroupOptions;
  readonly lead: LeadShards;
  readonly trackerFor: (election: string) => TrackJob;
  readonly pin: ScheduleGroupDeps['pin'];
}

export interface RequestOptions extends Waiting {
  /** A request that repeats a recent id gets the same result, also from a later leader. */
  readonly id?: string | undefined;
  /** Only the leader of this term accepts the request. */
  readonly term?: Term | undefined;
  /** See `TriggerRequest.command`. */
  readonly command?: string | undefined;
}

/** The pending calls of `schedule()` on one node or pool. Each is leader work, done by a {@link Scheduler} or a group. */
export class Schedules {
  readonly #owner: ScheduleOwner;
  readonly #registered = new Map<string, RegisteredSchedule>();
  readonly #leading = new Map<string, Scheduler>();
  readonly #groups = new Map<string, ScheduleGroup>();
  readonly #afterCrashes = new Permits(1);
  #requests = 0;

  constructor(owner: ScheduleOwner) {
    this.#owner = owner;
  }

  /** The field `schedules` of a status. It is absent if there are none. */
  status(): { readonly schedules?: readonly ScheduleStatus[] } {
    const schedules = withGroupsMerged(this.published());
    return schedules.length === 0 ? {} : { schedules };
  }

  /**
   * What this instance tells other processes. They merge the shards of a group.
   * @param limit see {@link ScheduleGroup.status}.
   */
  published(limit: number = Number.POSITIVE_INFINITY): readonly ShardStatus[] {
    const shards = [...this.#groups.values()].flatMap((group) => group.status(limit));
    return [...[...this.#registered.keys()].map((name) => this.statusOf(name)), ...shards];
  }

  has(name: string): boolean {
    const [group, id] = splitName(name);
    return this.#registered.has(name) || this.#groups.get(group)?.has(id) === true;
  }

  /** @param limit for each group. */
  names(limit: number = Number.POSITIVE_INFINITY): readonly string[] {
    return [...this.#registered.keys(), ...[...this.#groups.values()].flatMap((group) => group.names(limit))];
  }

  /** The election whose leader runs one of this instance's schedules. */
  electionOf(name: string): string {
    const [group, id] = splitName(name);
    return this.#groups.has(group) ? shardElection(group, shardOf(id)) : name;
  }

  /** Whether its record is not in the pool's bucket. */
  hasOwnStore(name: string): boolean {
    return (this.#registered.get(name) ?? this.#groups.get(splitName(name)[0]))?.store !== this.#owner.store;
  }

  /**
   * Records a request to a schedule that this instance leads. Resolves once it is durable, with the `scheduledAt` of its run.
   * @throws GraftError `INVALID_OPTION`, `NOT_LEADER`, `BUSY` or `SCHEDULE_BLOCKED` if nothing was recorded;
   *   otherwise `OUTCOME_UNKNOWN`.
   */
  async trigger(name: string, { id, term, command: text, signal }: RequestOptions = {}): Promise<Date> {
    signal?.throwIfAborted();
    if (!this.has(name)) throw unknownSchedule(name, this.names(NAMES_FOR_ADVICE));
    const [group, tenant] = splitName(name);
    const scheduler = this.#leading.get(name) ?? this.#groups.get(group)?.schedulerOf(tenant);
    const ownTerm = scheduler?.term;
    if (scheduler === undefined || ownTerm === undefined || (term ?? ownTerm) !== ownTerm) {
      throw new GraftError('NOT_LEADER', `this instance does not lead schedule ${name}: trigger it on its leader`);
    }
    const command = readCommand(text);
    if (command === undefined || command === 'status' || command === 'remove')
      throw invalidOption('command', text, 'give pause, resume or a time');
    this.#requests += 1;
    return await untilAborted(scheduler.request(id ?? `${ownTerm}.${this.#requests}`, command), signal);
  }

  /** Like {@link trigger}, but also returns the status of the schedule, and takes the commands `status` and `remove`, which only ask for it. */
  async serve(name: string, options: RequestOptions): Promise<TriggerOutcome> {
    const { command } = options;
    // Every removal from a group asks for a name that is gone. The caller looks for a similar one if it finds no record either.
    const names = () => (command === 'remove' ? [] : this.names(NAMES_FOR_ADVICE));
    if (command === 'status' || command === 'remove')
      return statusOutcome(name, this.has(name) ? [this.statusOf(name)] : [], names);
    const scheduledAtMs = (await this.trigger(name, options)).getTime();
    return { scheduledAtMs, status: JSON.stringify(this.statusOf(name)) };
  }

  /** Settles as `lead()` does. */
  async run(call: ScheduleCall): Promise<void> {
    const { name, pattern, job, options } = call;
    const owner = this.#owner;
    let schedule: RegisteredSchedule;
    try {
      const common = this.#commonOf(name, parseScheduleCall(call), options);
      const timetable = timetableOf(typeof pattern === 'string' ? parseCron(pattern, options.timezone) : pattern);
      schedule = { ...common, job, timetable, track: owner.trackerFor?.(name), handover: owner.handoverFor?.(name) };
    } catch (error) {
      throw aboutSchedule(String(name), error);
    }
    this.#registered.set(name, schedule);
    const stopWatching = this.#watch(schedule.store, name, (text) => this.#leading.get(name)?.observe(text));
    try {
      new ScheduleLog(schedule).nextRuns(calendarMs(schedule.clock));
      const work: Work = async (leadership) => {
        const scheduler = new Scheduler(schedule, leadership);
        this.#leading.set(name, scheduler);
        await scheduler.run().finally(() => this.#leading.delete(name));
      };
      await owner.lead(name, work, leadOptionsOf(schedule, options));
    } finally {
      stopWatching?.();
      this.#registered.delete(name);
    }
  }

  /** Settles as `lead()` does for shards. */
  async runGroup({ group: given, job, options, lead, trackerFor, pin }: GroupCall): Promise<void> {
    checkOptions(given, { prefix: '', names: { name: true, schedules: true } });
    const { name, schedules } = given;
    if (!isNodeId(name)) throw invalidOption("the group's name", name, "give ASCII letters, digits, '_' and '-'");
    const policy = parsePolicy(job, options, { ...SCHEDULE_OPTIONS, concurrency: integerIn(1, 10_000) });
    const { concurrency = DEFAULT_CONCURRENCY, timezone } = options;
    if (timezone !== undefined) parseCron('* * * * *', timezone);
    if ([...this.#registered.keys()].some((each) => splitName(each)[0] === name)) throw nameInUse(name);
    const common = this.#commonOf(name, policy, options);
    const { reporter } = common;
    // A store that fails blocks all schedules at once.
    const report = (error: GraftError) => reporter.report(error, error.code === 'SCHEDULE_BLOCKED' ? name : undefined);
    const deps: ScheduleGroupDeps = {
      common: {
        ...common,
        reporter: {
          events: reporter.events,
          log: reporter.log.bind(reporter),
          warn: reporter.warn.bind(reporter),
          report,
        },
      },
      ...{ job, concurrency, timezone, trackerFor, pin, afterCrashes: this.#afterCrashes },
      watch: (each, onValue) => this.#watch(common.store, each, onValue),
    };
    const [group, ended] = [new ScheduleGroup(deps, schedules), new AbortController()];
    this.#groups.set(name, group);
    void group.watchDate(ended.signal);
    try {
      const shards = { name: shardGroupName(name), shards: GROUP_SHARDS };
      await lead(shards, (leadership) => group.lead(leadership.shard, leadership), leadOptionsOf(common, options));
    } finally {
      ended.abort();
      this.#groups.delete(name);
    }
  }

  /** See `Pool.setSchedules`. */
  setList(name: string, schedules: readonly GroupSchedule[]): void {
    const group = this.#groups.get(name);
    if (group === undefined)
      throw invalidOption("the group's name", name, 'call schedule({ name, schedules }, job) first');
    group.setList(schedules);
  }

  /** As far as this instance knows it. */
  statusOf(name: string): ScheduleStatus {
    const [schedule, scheduler] = [this.#registered.get(name), this.#leading.get(name)];
    const [group, id] = splitName(name);
    const ofGroup = schedule === undefined ? this.#groups.get(group)?.detailsOf(id) : undefined;
    const { pattern = '', timezone = '' } = schedule?.timetable ?? {};
    return ofGroup ?? { name, pattern, timezone, ...(scheduler && { ...scheduler.state(), runs: scheduler.runs() }) };
  }

  /** Checks that there is room for another call of `schedule()`. */
  #commonOf(name: string, policy: SchedulePolicy, options: InternalScheduleOptions): ScheduleGroupDeps['common'] {
    const { instance, reporter, drainTimeoutMs, timers = reporter.clock } = this.#owner;
    const { store = this.#owner.store, [FINISH_MS]: finishMs = drainTimeoutMs } = options;
    if (store === undefined) {
      const advice =
        'only a pool on PostgreSQL or JetStream has a place for the record of runs. See docs/guide/schedules.md';
      throw new GraftError('INVALID_OPTION', `schedule ${name} needs the option store: ${advice}`);
    }
    if (this.#registered.has(name) || this.#groups.has(splitName(name)[0])) throw nameInUse(name);
    if (this.#registered.size >= MAX_SCHEDULES) {
      const text = `schedule ${name} is one too many: the limit is ${MAX_SCHEDULES}. For more, give a pool a group of schedules`;
      throw new GraftError('INVALID_OPTION', text);
    }
    return { name, instance, policy, store, reporter, clock: reporter.clock, timers, drainTimeoutMs, finishMs };
  }

  #watch(store: ScheduleStore, name: string, onValue: (text: string | undefined) => void): (() => void) | undefined {
    return store === this.#owner.store ? this.#owner.store.watch(name, onValue) : undefined;
  }
}

function leadOptionsOf({ finishMs }: { readonly finishMs: number }, { signal }: Waiting): InternalLeadOptions {
  return { signal, retry: true, [EXTRA_DRAIN_MS]: timeToStopMs(finishMs) };
}

function nameInUse(name: string): GraftError {
  return invalidOption("the schedule's name", name, 'it is already in use');
}

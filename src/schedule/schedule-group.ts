// Many schedules with one job, such as one for each tenant. They are hashed onto a fixed number of shards, and the owner of a
// shard runs a Scheduler for each of its schedules. So they need no elections of their own.
import { aboutSchedule, GraftError, publishedText } from '../base/errors.ts';
import { Permits } from '../runtime/concurrency.ts';
import { forManyCalls, nextTurn, onAbort, sleepUnlessAborted, untilAborted } from '../runtime/timeouts.ts';
import type { Leadership } from '../runtime/work/leader-task.ts';
import type { SchedulePolicy, ScheduleStatus } from './core/schedule.ts';
import { scheduleFinding } from './core/schedule-finding.ts';
import { MAX_NAMED } from './core/schedule-json.ts';
import { overdueMsOfWaiting, type ShardStatus, summaryOf } from './core/schedule-status.ts';
import { GroupList, type GroupSchedule, type ScheduleGroupJob, shardElection, shardOf } from './group-list.ts';
import type { TrackJob } from './job-attempt.ts';
import type { ScheduledJob, ScheduleStore } from './options.ts';
import { RunSlot } from './run-slot.ts';
import { type GroupPlace, RECHECK_MS, type RegisteredSchedule, Scheduler } from './scheduler.ts';
import { SteadyDate } from './steady-date.ts';

/** More calls of the store in one round trip would delay the renewal of the leases. */
const MAX_CALLS = 100;
/** How many schedules start, wake up or stop in one turn of the event loop. Each may compute for a millisecond or two. */
const MAX_PER_TURN = 8;
/** A larger difference between the date and the timers is a step of the clock. */
const MAX_DRIFT_MS = 100;
const RESTART_MS = 1_000;

export interface ScheduleGroupDeps {
  /** What all its schedules have in common. `name` is that of the group. */
  readonly common: Omit<RegisteredSchedule, 'job' | 'track' | 'timetable' | 'handover'>;
  readonly job: ScheduleGroupJob;
  readonly concurrency: number;
  /** See {@link RunSlot}. All groups of a member share it, since a crash ends the runs of all. */
  readonly afterCrashes: Permits;
  readonly timezone: string | undefined;
  readonly pin: (election: string, isPinned: boolean) => void;
  readonly trackerFor: (election: string) => TrackJob;
  readonly watch: (name: string, onValue: (text: string | undefined) => void) => (() => void) | undefined;
}

/** A schedule that this instance is running, or is stopping. */
interface ActiveSchedule {
  schedule?: RegisteredSchedule;
  scheduler?: Scheduler | undefined;
  stop?: AbortController;
  /** Why it does not run, if its scheduler cannot tell. */
  problem?: GraftError | undefined;
  /** The last call of its job. It never rejects. */
  call?: Promise<unknown>;
  done?: Promise<void>;
}

/** One leadership of a shard. */
interface LedShard {
  readonly leadership: Leadership;
  /** The schedules that have begun under it, by the controller that stops them. */
  readonly started: Map<AbortController, ActiveSchedule>;
  /** The ids of those that pin it. */
  readonly busy: Set<string>;
}

/** One call of `schedule()` for a group. */
export class ScheduleGroup {
  readonly #deps: ScheduleGroupDeps;
  readonly #date: SteadyDate;
  readonly #slots: Permits;
  readonly #calls = new Permits(MAX_CALLS);
  readonly #turns = new Permits(MAX_PER_TURN);
  readonly #led = new Map<number, LedShard>();
  /** The last status of each shard in `#led`, the oldest first. */
  readonly #statuses = new Map<number, ShardStatus | undefined>();
  /** By id. One whose job hangs stays here, also after its shard has moved. */
  readonly #active = new Map<string, ActiveSchedule>();
  /** Those whose last run is not recorded yet, by id. */
  readonly #unrecorded = new Map<string, RegisteredSchedule['open']>();
  #list: GroupList;

  /** @throws GraftError `INVALID_OPTION` */
  constructor(deps: ScheduleGroupDeps, schedules: readonly GroupSchedule[]) {
    this.#deps = deps;
    this.#list = new GroupList(deps.common.name, schedules, deps.timezone);
    this.#date = new SteadyDate(deps.common.clock, deps.common);
    this.#slots = new Permits(deps.concurrency);
  }

  get store(): ScheduleStore {
    return this.#deps.common.store;
  }

  has(id: string): boolean {
    return this.#list.has(id);
  }

  names(limit: number): readonly string[] {
    return this.#list
      .ids()
      .slice(0, limit)
      .map((id) => this.#list.nameOf(id));
  }

  /** Undefined unless this instance runs it. @throws GraftError why it cannot. */
  schedulerOf(id: string): Scheduler | undefined {
    const { scheduler, problem } = this.#active.get(id) ?? {};
    if (problem !== undefined) throw new GraftError('SCHEDULE_BLOCKED', problem.message, { cause: problem });
    return scheduler;
  }

  /** The status of one schedule, with its history. Every member can tell whether its entry is valid. */
  detailsOf(id: string): ScheduleStatus {
    const [status, settings] = [this.#statusOf(id), this.has(id) && this.#settingsOf(id)];
    const problem = settings instanceof GraftError ? publishedText(settings) : status.problem;
    return { ...status, problem, runs: this.#active.get(id)?.scheduler?.runs() };
  }

  #statusOf(id: string): ScheduleStatus {
    const { schedule, scheduler, problem } = this.#active.get(id) ?? {};
    const { pattern = '', timezone = '' } = schedule?.timetable ?? {};
    const state = problem === undefined ? scheduler?.state() : { problem: publishedText(problem) };
    const status = { name: this.#list.nameOf(id), pattern, timezone, group: this.#deps.common.name, ...state };
    if (!schedule?.inGroup?.slot.isAwaited) return status;
    return { ...status, overdueMs: overdueMsOfWaiting(status, schedule.timetable, this.#date.nowMs()) };
  }

  /**
   * The status of each shard that this instance leads.
   * @param limit once it has examined this many schedules, the other shards keep their last status until a later call.
   */
  status(limit: number): readonly ShardStatus[] {
    let examined = 0;
    for (const shard of [...this.#statuses.keys()]) {
      if (examined >= limit) break;
      examined += this.#list.ids(shard).length;
      this.#statuses.delete(shard);
      this.#statuses.set(shard, this.#shardStatus(shard));
    }
    return [...this.#led.keys()].flatMap((shard) => this.#statuses.get(shard) ?? []);
  }

  #shardStatus(shard: number): ShardStatus {
    const [group, ids] = [this.#deps.common.name, this.#list.ids(shard)];
    const all = ids.map((id) => this.#statusOf(id));
    const failing = all.filter(scheduleFinding);
    const paused = all.filter(({ pausedMs }) => pausedMs !== undefined);
    const waiting = ids.filter((id) => this.#active.get(id)?.schedule?.inGroup?.slot.isAwaited).length;
    return {
      ...summaryOf(group, all),
      name: shardElection(group, shard),
      counts: { schedules: all.length, failing: failing.length, paused: paused.length, waiting },
      named: [...new Set([...failing, ...paused])].slice(0, MAX_NAMED),
    };
  }

  /** See `Pool.setSchedules`. Nothing changes if it throws. */
  setList(schedules: readonly GroupSchedule[]): void {
    const previous = this.#list;
    this.#list = new GroupList(this.#deps.common.name, schedules, this.#deps.timezone);
    const changed = [...this.#active].filter(([id]) => !this.#list.isSame(id, previous));
    void this.#inPortions(changed, (id, active) => void this.#update(id, active));
    for (const shard of this.#led.keys()) this.#startAll(shard);
  }

  /** Applies the latest entry, or stops a schedule that has none. */
  async #update(id: string, active: ActiveSchedule): Promise<void> {
    if (this.has(id) && active.scheduler) await this.#takeTurn();
    const settings = this.has(id) && active.scheduler ? this.#settingsOf(id) : undefined;
    // A running job is not disturbed by a new pattern.
    if (active.schedule && settings && !(settings instanceof GraftError)) {
      Object.assign(active.schedule, settings);
      active.scheduler?.wake();
    } else active.stop?.abort(new GraftError('NOT_LEADER', `the list has no valid ${this.#list.nameOf(id)} any more`));
  }

  /**
   * Thousands of schedules may start, change or be due at once. They proceed in portions, so that heartbeats get through,
   * and no faster than the store serves those before them.
   */
  async #takeTurn(signal?: AbortSignal): Promise<void> {
    if (signal?.aborted) return;
    const turn = this.#turns.acquire().then(async (release) => {
      // The turns of a leadership that has ended must not delay the next one.
      if (signal?.aborted) return release();
      (await this.#calls.acquire())();
      await nextTurn(this.#deps.common.clock);
      release();
    });
    await untilAborted(turn, signal).catch(() => undefined);
  }

  /** Calls `action` at once for the schedules that have a run, and for a few of the others in each turn of the event loop. */
  async #inPortions<Key>(
    entries: readonly (readonly [Key, ActiveSchedule])[],
    action: (key: Key, active: ActiveSchedule) => void,
  ): Promise<void> {
    const { running = [], idle = [] } = Object.groupBy(entries, ([, { schedule }]) =>
      schedule?.open === undefined ? 'idle' : 'running',
    );
    for (const entry of running) action(...entry);
    for (const [at, entry] of idle.entries()) {
      if (at > 0 && at % MAX_PER_TURN === 0) await nextTurn(this.#deps.common.clock);
      action(...entry);
    }
  }

  /** The leader work of one shard. It does not wait for a hung job, which would keep the others from their next owner. */
  async lead(shard: number, leadership: Leadership): Promise<void> {
    const { signal, lost } = leadership;
    const started: LedShard['started'] = new Map();
    this.#led.set(shard, { leadership, started, busy: new Set() });
    this.#statuses.set(shard, undefined);
    this.#startAll(shard);
    await new Promise<void>((resolve) => onAbort(signal, resolve));
    const stopping = [...started.values()].flatMap(({ scheduler, done }) => (scheduler ? [done] : []));
    void this.#inPortions([...started], (stop) => stop.abort(signal.reason));
    await untilAborted(Promise.all(stopping), lost).catch(() => undefined);
    this.#led.delete(shard);
    this.#statuses.delete(shard);
  }

  /** Wakes all schedulers when the date has jumped, until `signal` aborts. */
  async watchDate(signal: AbortSignal): Promise<void> {
    const { clock, timers } = this.#deps.common;
    const offsetMs = (): number => this.#date.nowMs() - clock.nowMs();
    for (let knownMs = offsetMs(); !signal.aborted; await sleepUnlessAborted(timers, RECHECK_MS, signal)) {
      if (Math.abs(offsetMs() - knownMs) < MAX_DRIFT_MS) continue;
      knownMs = offsetMs();
      await this.#inPortions([...this.#active], (_id, { scheduler }) => scheduler?.wake());
    }
  }

  #startAll(shard: number): void {
    const added = this.#list.ids(shard).flatMap((id) => (this.#active.has(id) ? [] : [[id, {}] as const]));
    void this.#inPortions(added, (id, active) => {
      if (this.#active.getOrInsert(id, active) === active) active.done = this.#keepRunning(id, active);
    });
  }

  /** Runs a schedule for as long as it is listed and its shard is led. Never rejects. */
  async #keepRunning(id: string, active: ActiveSchedule): Promise<void> {
    const shard = shardOf(id);
    for (let led = this.#led.get(shard); led !== undefined && this.#mayRun(id, led); led = this.#led.get(shard)) {
      active.stop = new AbortController();
      const signal = forManyCalls(active.stop.signal);
      const place = this.#placeOf(id, led, signal);
      led.started.set(active.stop, active);
      while (!place.isStopping()) {
        await this.#takeTurn(signal);
        if (place.isStopping()) break;
        await this.#runOnce(id, active, { ...led.leadership, signal, setFailing: () => undefined }, place);
      }
      place.slot.close();
      led.started.delete(active.stop);
    }
    this.#active.delete(id);
  }

  #mayRun(id: string, { leadership }: LedShard): boolean {
    return !leadership.signal.aborted && this.has(id);
  }

  #placeOf(id: string, led: LedShard, signal: AbortSignal): GroupPlace {
    const { common, afterCrashes, pin } = this.#deps;
    const { leadership, busy } = led;
    const setPinned = (isPinned: boolean): void => {
      const wasBusy = busy.size > 0;
      if (isPinned) busy.add(id);
      else busy.delete(id);
      // A job can outlive its leadership, and must not release the pin of the next one.
      if (wasBusy === busy.size > 0 || leadership.signal.aborted) return;
      pin(shardElection(common.name, shardOf(id)), isPinned);
    };
    const { clock, timers, policy } = common;
    const slot = new RunSlot({
      ...{ slots: this.#slots, afterCrashes, clock, timers, policy, setPinned },
      onGranted: () => this.#active.get(id)?.scheduler?.wake(),
      takeTurn: () => this.#takeTurn(signal),
    });
    return { date: this.#date, slot, isStopping: () => signal.aborted || !this.#mayRun(id, led) };
  }

  /** Where a single schedule would step down, this one waits, since the shard has others. */
  async #runOnce(id: string, active: ActiveSchedule, leadership: Leadership, inGroup: GroupPlace): Promise<void> {
    const { common, watch } = this.#deps;
    const { signal } = leadership;
    const settings = this.#settingsOf(id);
    active.problem = undefined;
    if (settings instanceof GraftError) {
      // A listener of the error may change the list at once.
      const stopped = new Promise<void>((resolve) => onAbort(signal, resolve));
      this.#fail(active, settings);
      return await stopped;
    }
    const schedule: RegisteredSchedule = { ...this.#scheduleOf(id, active, settings), inGroup };
    const scheduler = new Scheduler(schedule, leadership);
    const stopWatching = watch(schedule.name, (text) => scheduler.observe(text));
    Object.assign(active, { schedule, scheduler });
    await scheduler.run().catch((error: GraftError) => this.#fail(active, error));
    active.scheduler = undefined;
    stopWatching?.();
    if (schedule.open === undefined) this.#unrecorded.delete(id);
    else this.#unrecorded.set(id, schedule.open);
    if (active.problem === undefined) return;
    // The next attempt may have the same fencing token, so it must not overlap with a hung one.
    await untilAborted(Promise.resolve(active.call), leadership.lost).catch(() => undefined);
    await sleepUnlessAborted(common.timers, RESTART_MS, signal);
  }

  #scheduleOf(id: string, active: ActiveSchedule, settings: Settings): RegisteredSchedule {
    const { common, job, trackerFor } = this.#deps;
    // A copy of the run would read its signals, which counts as using them.
    const jobOfId: ScheduledJob = (run) => job(Object.assign(run, { id }));
    const track: TrackJob = (call, lost) => {
      const tracked = trackerFor(shardElection(common.name, shardOf(id)))(call, lost);
      active.call = tracked.catch(() => undefined);
      return tracked;
    };
    return {
      ...{ ...common, ...settings, name: this.#list.nameOf(id), job: jobOfId, track, handover: undefined },
      ...{ calls: this.#calls, open: this.#unrecorded.get(id) },
    };
  }

  #settingsOf(id: string): Settings | GraftError {
    const name = this.#list.nameOf(id);
    try {
      const { timetable, sinceMs } = this.#list.parse(id);
      return { timetable, policy: { ...this.#deps.common.policy, sinceMs } satisfies SchedulePolicy };
    } catch (cause) {
      const text = `schedule ${name} cannot run: ${publishedText(cause)}`;
      return aboutSchedule(name, new GraftError('INVALID_OPTION', text, { cause }));
    }
  }

  #fail(active: ActiveSchedule, error: GraftError): void {
    active.problem = error;
    this.#deps.common.reporter.report(error);
  }
}

type Settings = Pick<RegisteredSchedule, 'timetable' | 'policy'>;

/// <reference lib="esnext.disposable" preserve="true" />

import { GraftError } from '../../base/errors.ts';
import type { Term } from '../../base/messages.ts';
import type { NodeId } from '../../base/names.ts';
import { notConstructible, type OptionTable, oneOf } from '../../base/options.ts';
import type { Listener } from '../../runtime/events.ts';
import { Reporter } from '../../runtime/reporter.ts';
import { checkWaiting, untilAborted, type Waiting } from '../../runtime/timeouts.ts';
import { type LeadOptions, parseLead } from '../../runtime/work/lead-options.ts';
import type { Work } from '../../runtime/work/leader-task.ts';
import type { CronLike } from '../../schedule/cron.ts';
import { FailureHandover } from '../../schedule/failure-handover.ts';
import type {
  GroupOfSchedules,
  GroupSchedule,
  ScheduleGroupJob,
  ScheduleGroupOptions,
} from '../../schedule/group-list.ts';
import type { TrackJob } from '../../schedule/job-attempt.ts';
import type { ScheduledJob, ScheduleOptions } from '../../schedule/options.ts';
import {
  type ScheduleControls,
  scheduleControls,
  type TriggerOptions,
  triggerRun,
} from '../../schedule/schedule-controls.ts';
import { type LeadShards, Schedules } from '../../schedule/schedules.ts';
import { VERSION } from '../../version.ts';
import { type ElectionName, type PoolName, parseElectionName } from '../core/ids.ts';
import { decodeMetadata } from '../core/profile.ts';
import { givenElection, parseGivenElection } from '../core/shard-names.ts';
import { type NamedShards, parseShards, type Shards } from '../core/shards.ts';
import { BucketBackend } from './bucket-backend.ts';
import { WorkRegistry } from './election-work.ts';
import { LeadCalls } from './lead-calls.ts';
import { type LeaderChange, LeaderDirectory } from './leaders/leader-directory.ts';
import type { LeaderHint } from './leaders/leader-source.ts';
import { LeadershipChanges } from './leadership-changes.ts';
import { type AnyPoolMember, type MemberListener, PoolMember } from './member.ts';
import { type PoolOptions, type PoolSettings, parsePoolOptions } from './options.ts';
import { OwnProfile } from './own-profile.ts';
import { PoolTriggers } from './pool-triggers.ts';
import type { NamedShardWork, ShardWork } from './sharded-work.ts';
import { type MembershipStatus, POOL_EVENTS, type PoolEvents } from './status.ts';
import { VoterBackend } from './voter-backend.ts';

/** The options of {@link Pool.leaderOf}. */
export interface LeaderOfOptions extends Waiting {
  /** Asks the voters or the bucket instead of the cache, for example after the hinted member has refused a request. */
  readonly fresh?: boolean | undefined;
}

const LEADER_OF_OPTIONS = {
  group: { prefix: '', names: { signal: true, fresh: oneOf(true, false) } satisfies OptionTable<LeaderOfOptions> },
};

/**
 * A member of a pool: one instance of a service among any number of others. It can lead elections and shards, and needs
 * neither a disk nor a fixed name. PostgreSQL, a JetStream bucket, or a few voters that run elsewhere elect it.
 *
 * Leadership is checked against the clock at the time of each call, so the result is right even if the event loop was
 * blocked and no event has been emitted yet (rule P5, lease).
 */
export class Pool implements AsyncDisposable {
  readonly name: PoolName;
  /** This instance's name, for operators. */
  readonly member: NodeId;
  /** Lists, pauses and removes the schedules of the pool, and returns their past runs. */
  readonly schedules: ScheduleControls;
  readonly #member: AnyPoolMember;
  readonly #reporter: Reporter<PoolEvents>;
  readonly #works: WorkRegistry;
  readonly #calls: LeadCalls;
  readonly #schedules: Schedules;
  readonly #profile: OwnProfile;
  readonly #leaders: LeaderDirectory;
  readonly #triggers: PoolTriggers;
  readonly #changes: LeadershipChanges;
  #closing: Promise<void> | undefined;
  #hasFailed = false;

  /**
   * Joins the pool. With voters, resolves once this member is listening, even if no voter is running yet. Otherwise,
   * resolves once PostgreSQL or the bucket responds, within `initTimeoutMs`.
   *
   * Rejects, and leaves nothing running, if an option is invalid (`INVALID_*`, `MISSING_DRIVER`), if the driver cannot
   * listen (`DRIVER_*`), or with the reason of `options.signal` if that aborts.
   */
  static async join(options: PoolOptions): Promise<Pool> {
    const settings = parsePoolOptions(options);
    settings.signal?.throwIfAborted();
    const pool = new Pool(settings);
    await pool.#member.open();
    return pool;
  }

  private constructor(settings: PoolSettings) {
    if (settings?.runtime === undefined) throw notConstructible('Pool', 'join');
    const { pool, member, runtime, writeLine, drainTimeoutMs } = settings;
    const { clock } = runtime;
    this.name = pool;
    this.member = member.name;
    this.#reporter = new Reporter<PoolEvents>({
      clock,
      writeLine,
      name: `graft pool ${pool}/${member.name}`,
      fields: { pool, member: member.name },
      events: POOL_EVENTS,
    });
    const workState = (election: ElectionName) => this.#works.all.get(election)?.state;
    this.#profile = new OwnProfile({
      metadata: settings.metadata,
      clock,
      workState,
      elections: () => this.#calls.elections(),
    });
    this.#member = createMember(settings, this.#profile, {
      won: (election, term) => this.#changes.onWon(election, term),
      lost: (election, term, reason) => this.#changes.onLost(election, term, reason),
      report: this.#reporter.report,
      stepDownRequested: (stored) => {
        const election = givenElection(stored);
        this.#reporter.log('info', `was asked to let another member lead ${election}`, { election });
        void this.stepDown(election);
      },
      drainRequested: (isDraining) => this.#setDraining(isDraining),
      triggerRequested: (request, respond) => void this.#triggers.serve(request, respond),
      triggerAnswered: (response) => this.#triggers.receive(response),
      handOver: (election) => void this.stepDown(election),
      ended: (error) => this.#closeWithError(error),
      failed: (error) => this.#fail(error),
      schedules: (limit) => this.#schedules.published(limit),
    });
    this.#schedules = new Schedules({
      instance: member.name,
      reporter: this.#reporter,
      drainTimeoutMs,
      timers: this.#member.timers,
      store: this.#member.scheduleStore,
      trackerFor: (name) => this.#trackerFor(name),
      lead: (name, work, options) => this.lead(name, work, options),
      handoverFor: (name) =>
        new FailureHandover(async (hasRecovered) => {
          await this.stepDown(name);
          await this.#works.find(name)?.standBy((fresh) => this.leaderOf(name, { fresh }), hasRecovered);
        }),
    });
    const { report } = this.#reporter;
    this.#works = new WorkRegistry({ member: this.#member, drainTimeoutMs, report, nowMs: () => clock.nowMs() });
    this.#calls = new LeadCalls({
      member: this.#member,
      works: this.#works,
      profile: this.#profile,
      reporter: this.#reporter,
      closing: () => this.#closing,
    });
    const metadata = decodeMetadata(settings.metadata);
    const ownLeadership = (election: ElectionName) => {
      const term = this.#works.find(election)?.term;
      return term === undefined ? undefined : { member: member.name, session: this.#member.session, term, metadata };
    };
    const onNoLeader = (election: ElectionName) => this.#calls.warnOfBareShard(election);
    this.#leaders = new LeaderDirectory({ member: this.#member, clock, ownLeadership, onNoLeader });
    this.#changes = new LeadershipChanges({
      member: this.#member,
      works: this.#works,
      calls: this.#calls,
      leaders: this.#leaders,
      reporter: this.#reporter,
    });
    this.#triggers = new PoolTriggers({
      member: this.#member,
      leaders: this.#leaders,
      schedules: this.#schedules,
      clock,
    });
    this.schedules = scheduleControls(this.#triggers);
  }

  // ---------------------------------------------------------------- queries

  /**
   * Whether this member leads the election now, by the clock and not by the last event (rule P5). While it is true on
   * one member, it is true on no other.
   */
  isLeader(election: string): boolean {
    return this.fencingToken(election) !== undefined;
  }

  /**
   * The token to send to a guarded resource while this member leads the election; `undefined` otherwise. The resource
   * rejects any token lower than the highest it has seen. Tokens of different elections are not comparable.
   */
  fencingToken(election: string): Term | undefined {
    const work = this.#works.find(election);
    if (work === undefined) this.#calls.warnOfBareShard(String(election));
    return work?.term;
  }

  /**
   * The member that leads an election or a shard, such as `tenant.17`, with its `metadata`; `undefined` if nobody does.
   * This member need not take part in the election.
   *
   * The result is a hint for routing. It can be out of date, so the receiver must check {@link Pool.fencingToken}. The
   * first call for an election asks the voters or the bucket. Later ones read a cache, which is kept up to date until
   * the election has not been asked about for a minute.
   *
   * @throws GraftError `NO_ANSWER` if the voters or the bucket do not respond; `POOL_CLOSED`; `INVALID_OPTION`.
   */
  async leaderOf(election: string, options: LeaderOfOptions = {}): Promise<LeaderHint | undefined> {
    const name = parseGivenElection(election);
    const signal = checkWaiting('leaderOf', options, LEADER_OF_OPTIONS);
    signal?.throwIfAborted();
    return await untilAborted(this.#leaders.leaderOf(name, { fresh: options.fresh === true }), signal);
  }

  /**
   * Yields the current leader of each election, and then every change, as {@link Pool.leaderOf} would report it. A slow
   * reader skips to the latest leader. The iteration ends when the pool closes, and throws when `signal` aborts.
   *
   * @throws GraftError `POOL_FULL` beyond 10000 watched elections; `POOL_CLOSED`; `INVALID_OPTION`.
   */
  watchLeaders(elections: string | readonly string[], options: Waiting = {}): AsyncIterableIterator<LeaderChange> {
    const names = Array.from(Array.isArray(elections) ? elections : [elections], (each) => parseGivenElection(each));
    return this.#leaders.watch(names, checkWaiting('watchLeaders', options));
  }

  /** True from {@link Pool.drain} or `graft drain` until {@link Pool.resume} or `graft drain --resume`. */
  get isDraining(): boolean {
    return this.#profile.isDraining;
  }

  /** A snapshot of this member's state. */
  status(): MembershipStatus {
    const status = this.#member.status();
    const elections = (this.#hasFailed ? [] : status.elections).map((each) => {
      return {
        ...each,
        election: givenElection(each.election),
        work: this.#works.all.get(each.election)?.state ?? 'none',
      };
    });
    const leaseMs = this.#member.shortestLeaseMs;
    return {
      ...status,
      ...this.#schedules.status(),
      pool: this.name,
      elections,
      ...(this.isDraining && { suspended: this.#calls.names() }),
      leaseMs,
      version: VERSION,
      errors: this.#reporter.errorCounts,
    };
  }

  // ---------------------------------------------------------------- commands

  /** Adds a listener. An exception that it throws is reported as `HANDLER_FAILED`. */
  on<Name extends keyof PoolEvents>(name: Name, listener: Listener<Name, PoolEvents>): this {
    this.#reporter.events.on(name, listener);
    return this;
  }

  /** Like {@link Pool.on}, for the next event only. */
  once<Name extends keyof PoolEvents>(name: Name, listener: Listener<Name, PoolEvents>): this {
    this.#reporter.events.once(name, listener);
    return this;
  }

  /** Removes a listener. */
  off<Name extends keyof PoolEvents>(name: Name, listener: Listener<Name, PoolEvents>): this {
    this.#reporter.events.off(name, listener);
    return this;
  }

  /** The name by which `once()` and `on()` of `node:events` call {@link off}. */
  removeListener<Name extends keyof PoolEvents>(name: Name, listener: Listener<Name, PoolEvents>): this {
    return this.off(name, listener);
  }

  /**
   * Takes part in an election, and runs `work` only while this member leads it, as `Node.lead` does. The member takes
   * part as long as any `lead()` for this election is pending.
   *
   * @param election its name within the pool: ASCII letters, digits, `_` and `-`, with dots between tokens.
   * @returns a promise that resolves when the pool has closed, and rejects with the reason of `signal` if that aborts.
   *   In both cases the work has returned by then.
   * @throws GraftError `POOL_CLOSED` if the pool is already closed; `WORK_FAILED` if the work throws; `DRIVER_CLOSED`
   *   if the pool closes because its driver has failed permanently; `POOL_FULL` for more than 1000 elections or 100
   *   groups of shards; `INVALID_OPTION`.
   */
  lead(election: string, work: Work, options?: LeadOptions): Promise<void>;
  /**
   * Takes part in one election per shard, and leads a fair share of them: `shards` divided by the number of instances,
   * rounded up or down (rule P12, fair share). `work` runs once for each shard that this instance leads. When an
   * instance joins or leaves, only as many shards move as necessary.
   *
   * Shard 17 is the election `shard.17`: events use that name, and `stepDown('shard.17')` hands it over.
   *
   * @returns a promise as for one election, except that it waits for the work for at most `drainTimeoutMs`. A later
   *   call leaves a shard to others until its earlier work has returned. If the work on one shard throws and there is
   *   no `retry`, this instance releases all its shards.
   */
  lead(shards: Shards, work: ShardWork, options?: LeadOptions): Promise<void>;
  /**
   * Does the same as for numbered shards, with a list of names. {@link Pool.setShards} changes the list. A shard goes
   * only to instances that list it, so they need not change their lists at the same time.
   */
  lead(shards: NamedShards, work: NamedShardWork, options?: LeadOptions): Promise<void>;
  async lead(
    wanted: string | Shards | NamedShards,
    work: ShardWork | NamedShardWork,
    options: LeadOptions = {},
  ): Promise<void> {
    const name = typeof wanted === 'string' ? parseElectionName(wanted) : parseShards(wanted);
    const settings = parseLead(work as Work, options);
    settings.signal?.throwIfAborted();
    if (this.#closing !== undefined) {
      throw new GraftError('POOL_CLOSED', `lead() was called on pool ${this.name}, which is closed or closing`);
    }
    if (typeof name === 'string') await this.#calls.leadOne(name, work as Work, settings);
    else await this.#calls.leadShards({ ...name, backoff: settings.backoff?.options }, work, options);
  }

  /**
   * Runs `job` at the times of a cron pattern, on the leader of the election `name`, and records each run. A new leader
   * does not repeat a finished run, and makes up missed ones. PostgreSQL or the bucket keeps the record; with voters,
   * give `options.store`. See docs/guide/schedules.md.
   *
   * @returns a promise that settles as that of {@link Pool.lead} does. A job that throws does not reject it.
   * @throws GraftError `INVALID_OPTION`; `POOL_CLOSED`.
   */
  schedule(name: string, pattern: string | CronLike, job: ScheduledJob, options?: ScheduleOptions): Promise<void>;
  /**
   * Runs `job` for each schedule of a group, such as one for each tenant. They are spread over the members as 32 shards.
   * {@link Pool.setSchedules} changes the list. An invalid entry is reported, and does not affect the others.
   */
  schedule(group: GroupOfSchedules, job: ScheduleGroupJob, options?: ScheduleGroupOptions): Promise<void>;
  async schedule(
    ...args:
      | [string, string | CronLike, ScheduledJob, (ScheduleOptions | undefined)?]
      | [GroupOfSchedules, ScheduleGroupJob, (ScheduleGroupOptions | undefined)?]
  ): Promise<void> {
    if (this.#closing !== undefined) {
      throw new GraftError('POOL_CLOSED', `schedule() was called on pool ${this.name}, which is closed or closing`);
    }
    if (isGroupCall(args)) {
      const [group, job, options = {}] = args;
      const lead: LeadShards = (...given) => this.lead(...given);
      return await this.#schedules.runGroup({
        group,
        job,
        options,
        lead,
        trackerFor: (shard) => this.#trackerFor(shard),
        pin: (shard, isPinned) => this.#member.post({ kind: 'pin', election: parseElectionName(shard), isPinned }),
      });
    }
    const [name, pattern, job, options = {}] = args;
    await this.#schedules.run({ name, pattern, job, options });
  }

  /**
   * Replaces this instance's list of a group of schedules. One that it no longer lists stops, and keeps its record. Does
   * nothing once the pool is closing.
   *
   * @throws GraftError `INVALID_OPTION`, and keeps the old list.
   */
  setSchedules(name: string, schedules: readonly GroupSchedule[]): void {
    if (this.#closing === undefined) this.#schedules.setList(name, schedules);
  }

  /**
   * Requests a run of a schedule now, on whichever member leads it: that for `scheduledAt`, or else the last one if it has
   * failed, or else an extra one. It starts when the current one has ended. The request is retried for up to 30 s, also
   * across a change of leader. With voters, a member that does not lead the schedule needs the NATS permission of
   * `graft drain`. See docs/guide/schedules.md.
   *
   * @returns the run's `scheduledAt`, once the request is durable. It does not wait for the run.
   * @throws GraftError `OUTCOME_UNKNOWN` or the reason of `signal`, after which the run may still start. Nothing was
   *   recorded after `NO_LEADER`, `NOT_LEADER`, `NO_ANSWER`, `DRIVER_FAILED`, `SCHEDULE_BLOCKED`, `BUSY`,
   *   `UPGRADE_NEEDED`, `INVALID_OPTION` or `POOL_CLOSED`.
   */
  trigger(name: string, options: TriggerOptions = {}): Promise<Date> {
    return triggerRun(this.#triggers, name, options);
  }

  #trackerFor(election: string): TrackJob {
    return this.#profile.running.trackerFor(parseElectionName(election, "the schedule's name"));
  }

  /**
   * Replaces this instance's list of names in a group that it is leading with `lead({ name, shards: [...] })`. The work
   * on a removed shard is drained. The other shards keep their leaders, unless the group has to be balanced. Does
   * nothing once the pool is closing.
   *
   * @throws GraftError `INVALID_OPTION`, and keeps the old list.
   */
  setShards(name: string, shards: readonly string[]): void {
    if (this.#closing !== undefined) return;
    this.#calls.setShards(name, shards);
  }

  /**
   * Hands over every shard and election that this member leads, and takes none until {@link Pool.resume}, even if nobody
   * else can. Calls of `lead()` stay pending. Resolves once all work has returned and others can take over, or if the
   * member resumes before that. `signal` cancels the wait, not the drain. Without one, work that still runs a minute
   * after the handover, or when the pool has closed, is reported as `WORK_FAILED` and is not awaited any longer.
   */
  async drain(options: Waiting = {}): Promise<void> {
    const signal = checkWaiting('drain', options);
    signal?.throwIfAborted();
    this.#setDraining(true);
    const drained = async (): Promise<void> => {
      await this.#member.untilLeadsNothing(() => !this.isDraining);
      const { running } = this.#profile;
      await (signal === undefined ? running.untilDrainedOrTimeout(this.#reporter.report) : running.untilDrained());
      await (this.#closing ?? this.#member.flush());
    };
    await untilAborted(drained(), signal);
  }

  /** Ends a drain. This member takes part in its elections again, and gets its share of the shards. */
  resume(): void {
    this.#setDraining(false);
  }

  #setDraining(isDraining: boolean): void {
    if (isDraining === this.isDraining || this.#closing !== undefined) return;
    this.#profile.isDraining = isDraining;
    this.#reporter.log('info', isDraining ? 'is draining, and leads nothing until it resumes' : 'has resumed');
    for (const sharded of this.#calls.shardGroups()) sharded.drainingChanged();
    for (const election of this.#calls.elections()) {
      this.#works.all.get(election)?.setSuspended(isDraining);
      if (isDraining) void this.stepDown(election);
    }
  }

  /**
   * Hands an election over: drains the work, then releases the lease, so that the next member is elected immediately.
   * This member rejoins once the others have had their turn. Does nothing unless this member leads. Resolves once
   * others can take over. Work that outlasts `drainTimeoutMs` is still running then, and is reported as `WORK_FAILED`.
   */
  async stepDown(election: string, { signal }: Waiting = {}): Promise<void> {
    signal?.throwIfAborted();
    const work = this.#works.find(parseGivenElection(election));
    const term = this.fencingToken(election);
    if (work === undefined || term === undefined) return;
    const handOver = async (): Promise<void> => {
      await work.drain();
      if (work.term === term) this.#member.post({ kind: 'stepDown', election: work.election });
      await this.#member.flush();
    };
    await untilAborted(handOver(), signal);
  }

  /**
   * Leaves the pool: drains all work, hands over every election that this member leads, and disconnects. Never rejects;
   * idempotent. Usually takes a few milliseconds; at most `drainTimeoutMs` for work, or 1.5 times that for a scheduled
   * run, plus `promiseMs` if the voters are silent. To wait for work that takes longer, call {@link Pool.drain} first.
   */
  close(): Promise<void> {
    this.#closing ??= this.#close(undefined);
    return this.#closing;
  }

  /** Calls {@link Pool.close}, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** The driver has failed permanently. */
  #closeWithError(failure: GraftError): void {
    if (this.#closing !== undefined) return;
    this.#reporter.report(failure);
    this.#closing ??= this.#close(failure);
  }

  /** Ends all leadership immediately, without a handover, and closes the pool. */
  #fail(failure: GraftError): void {
    this.#hasFailed = true;
    this.#changes.loseAll();
    this.#reporter.report(failure);
    this.#closing ??= this.#close(failure);
  }

  async #close(failure: GraftError | undefined): Promise<void> {
    const reason = `pool ${this.name} is closing`;
    const closed = new GraftError('POOL_CLOSED', `pool ${this.name} is closed or closing`);
    this.#triggers.close(closed);
    this.#leaders.close(closed);
    const sharded = [...this.#calls.shardGroups()].map((group) => group.stop(reason, failure));
    await Promise.all([...sharded, ...[...this.#works.all.values()].map((work) => work.close(reason, failure))]);
    await this.#member.close();
    this.#profile.running.close();
  }
}

function isGroupCall(
  args: readonly unknown[],
): args is [GroupOfSchedules, ScheduleGroupJob, (ScheduleGroupOptions | undefined)?] {
  return typeof args[0] === 'object' && args[0] !== null;
}

function createMember(settings: PoolSettings, profile: OwnProfile, listener: MemberListener): AnyPoolMember {
  const { backend } = settings;
  if (backend.kind === 'bucket')
    return new PoolMember(settings, new BucketBackend(settings, backend, profile), listener);
  return new PoolMember(settings, new VoterBackend(settings, backend.driver, profile), listener);
}

import { GraftError, type GraftErrorCode } from '../base/errors.js';
import { describe, type GroupNumber, type NodeId } from '../base/names.js';
import { GROUP_PROBLEMS, type GroupsStatus, type UnhealthyGroup } from '../base/states.js';
import { type ReplicaEnvironment, standaloneEnvironment } from '../replica/environment.js';
import { drawStorageId } from '../replica/replica-log.js';
import { type Clock, instantOf } from '../runtime/clock.js';
import { Permits } from '../runtime/concurrency.js';
import { drawIncarnation, Host } from '../runtime/host.js';
import { within } from '../runtime/timeouts.js';
import type { SharedLog } from '../storage/shared/host-storage.js';
import type { LaneName } from './bundles.js';
import { Catalogue } from './catalogue.js';
import { CatalogueMachine } from './catalogue-machine.js';
import { GroupBackups } from './group-backups.js';
import type { GroupCopy } from './group-copy.js';
import { GroupFinder } from './group-finder.js';
import { GroupRestores } from './group-restores.js';
import type { GroupRun } from './group-run.js';
import { HostLimits } from './host-limits.js';
import { HostLinks, type LinkListener } from './host-links.js';
import { HostMembers } from './host-members.js';
import { endLeadership, LocalGroups } from './local-groups.js';
import { type GroupOptions, type HostOptions, type HostSettings, parseHostOptions } from './options.js';
import type { HostPace } from './pace.js';
import { RANK, RationedQueue } from './rationed-queue.js';
import { StrangerWatch } from './stranger-watch.js';
import type { HostTask } from './upkeep.js';

export type StartGroup<Group> = (options: GroupOptions, name: string) => Promise<Group>;

const MAX_NAMED_GROUPS = 20;

/** What the catalogue or the shared log reports for the whole host, or what is no fault in a host (rule G12, bounds). */
const NOT_PER_GROUP: ReadonlySet<GraftErrorCode> = new Set([
  'EVENT_LOOP_BLOCKED',
  'TIMINGS_TOO_TIGHT',
  'TIMINGS_SLACK',
  'MEMBER_REMOVED',
]);

/**
 * Everything behind a `ReplicaHost` (docs/internals/groups.md).
 *
 * ```text
 *   Catalogue ──> LocalGroups ── GroupCopy ── GroupRun ── a Replica, on a GroupDriver and a view of the SharedLog
 *       │                            └── Upkeep   │                             │
 *   HostMembers        RationedQueue <─────┴──────┘      HostLinks: Beats, and two BundleLanes
 * ```
 */
export class HostShell<Group> implements LinkListener {
  readonly id: NodeId;
  readonly settings: HostSettings;
  readonly clock: Clock;
  readonly log: SharedLog;
  readonly catalogue: Catalogue;
  readonly groups: LocalGroups<Group>;
  readonly members: HostMembers;
  readonly finder = new GroupFinder<Group>(this);
  readonly backups = new GroupBackups<Group>(this);
  readonly restores = new GroupRestores<Group>(this);
  readonly #links: HostLinks;
  readonly #strangers: StrangerWatch;
  readonly #elections: RationedQueue<GroupRun>;
  readonly #work: RationedQueue<HostTask>;
  /** The groups that have to be told of a change to their covers. That takes no turn, only time. */
  readonly #notices: RationedQueue<GroupRun>;
  /** The hosts and placements that the groups were last checked against. */
  #reviewed: { readonly list: unknown; readonly version: number } | undefined;
  #closing: Promise<void> | undefined;

  /** See `ReplicaHost.start`. */
  static async start<Group>(options: HostOptions<Group>, startGroup: StartGroup<Group>): Promise<HostShell<Group>> {
    let host: HostShell<Group> | undefined;
    const machine = new CatalogueMachine(() => host?.groups.requestSync());
    const parsed = parseHostOptions(options, machine);
    // Thousands of groups need one timer of the event loop, whatever the driver.
    const shared = options.clock || options.rpc.shared ? parsed.catalogue.host : new Host();
    const { clock } = shared;
    const { rng, signal } = parsed.catalogue;
    signal?.throwIfAborted();
    const log = await parsed.storage.open({
      createStorageId: () => drawStorageId(rng),
      timers: clock,
      report: (error) => host?.report(error),
      corrupt: (error) => host?.fail(error),
      needsSnapshot: (group) =>
        host?.groups.copies.get(group)?.replica?.snapshotTaker.takeSoon({ keepsEntries: false }),
    });
    const settings = { ...parsed, catalogue: { ...parsed.catalogue, host: shared, clock, storage: log.storageOf(0) } };
    const environment: ReplicaEnvironment = {
      ...standaloneEnvironment(clock),
      status: () => (host === undefined ? {} : { groups: host.status() }),
      administered: ({ settings: own }) => {
        if (host === undefined) throw new GraftError('BUSY', `host ${own.id} is starting: try again`);
        const { members, backups } = host;
        return { settings: own, members, snapshot: (group, given) => backups.snapshotForOperator(group, given) };
      },
    };
    try {
      host = new HostShell(settings, log, await Catalogue.start(settings.catalogue, machine, environment), startGroup);
      await host.#begin(signal);
      return host;
    } catch (error) {
      await (host?.close() ?? log.close());
      throw error;
    }
  }

  private constructor(settings: HostSettings, log: SharedLog, catalogue: Catalogue, start: StartGroup<Group>) {
    const { clock, rng, rpc, timeoutMs } = settings.catalogue;
    const { id, membership, timings } = settings.catalogue.settings;
    const { electionTimeoutMinMs, electionTimeoutMaxMs, heartbeatIntervalMs } = timings;
    const turnMs = 2 * electionTimeoutMaxMs;
    this.id = id;
    this.settings = settings;
    this.clock = clock;
    this.log = log;
    this.catalogue = catalogue;
    const links = new HostLinks({
      ...{ id, cluster: membership.name, driver: rpc, clock, timings, listener: this },
      incarnation: drawIncarnation(rng),
      clusterId: () => catalogue.shell.group.clusterId,
      report: (error) => this.report(error),
      ended: (error) => this.fail(error),
    });
    this.#links = links;
    this.#strangers = new StrangerWatch(catalogue, links.beats, clock);
    this.#elections = new RationedQueue(clock, {
      ...{ pace: links.pace, turnMs },
      begin: (run) => run.beginTurn(),
      expired: (run) => run.endTurn(),
    });
    this.#work = new RationedQueue(clock, {
      ...{ pace: links.pace, turnMs },
      begin: (task) => task.begin(),
      isAdvancing: (task) => task.isAdvancing,
    });
    this.#notices = new RationedQueue(clock, { pace: { slots: 1 }, turnMs, begin: (run) => this.#notify(run) });
    // The catalogue watches the event loop and warms up the election's code for all.
    const { watchDelay: _watchDelay, ...groupClock } = clock;
    // Hundreds of groups that repeat their requests several times in a heartbeat interval would delay the answers.
    const requestIntervalMs = Math.max(timings.requestIntervalMs, heartbeatIntervalMs);
    const forGroups = {
      ...settings.forGroups,
      timings: { ...timings, requestIntervalMs },
      cluster: { name: membership.name },
      id,
      rng,
    };
    this.groups = new LocalGroups({
      ...{ id, clock, rng, log, catalogue, links, start, elections: this.#elections, work: this.#work },
      limits: new HostLimits(clock),
      usedMachines: new WeakSet(),
      options: { ...forGroups, clock: clock.watchDelay === undefined ? clock : groupClock },
      balance: settings.balance,
      waitMs: electionTimeoutMaxMs,
      awaitedForMs: electionTimeoutMaxMs,
      headStartMs: electionTimeoutMinMs,
      isReachable: (host) => this.isReachable(host),
      report: (name, error) => this.#reportForGroup(name, error),
    });
    const replicaOf = (name: string) => this.groups.get(name)?.replica;
    this.members = new HostMembers({ id, clock, catalogue, timeoutMs, replicaOf });
  }

  async #begin(signal: AbortSignal | undefined): Promise<void> {
    const { catalogue } = this;
    catalogue.replica.election.on('stateChange', ({ to }) => {
      if (to === 'CLOSED') void this.close();
    });
    await this.#links.open(signal);
    this.onTick();
    this.groups.start();
    void catalogue.catchUp().then(() => this.groups.requestSync());
  }

  get isOpen(): boolean {
    return this.#closing === undefined && this.catalogue.shell.isOpen;
  }

  get pace(): HostPace {
    return this.#links.pace;
  }

  /** Whether that host is this one, or answers its beats. */
  isReachable(id: NodeId): boolean {
    return id === this.id || this.#links.beats.isReachable(id);
  }

  status(): GroupsStatus {
    const problems = { failed: 0, starting: 0, noLeader: 0, catchingUp: 0, voterSilent: 0 };
    const unhealthy: UnhealthyGroup[] = [];
    const now = instantOf(this.clock);
    let [leading, resting] = [0, 0];
    for (const { name, problem, failure, replica } of this.groups.copies.values()) {
      if (replica?.elector.isLeader(now) === true) leading += 1;
      if (replica?.elector.isResting === true) resting += 1;
      if (problem === undefined) continue;
      problems[problem] += 1;
      const code = failure instanceof GraftError ? failure.code : 'HANDLER_FAILED';
      if (problems[problem] <= MAX_NAMED_GROUPS)
        unhealthy.push({ name, problem, ...(problem === 'failed' && { code }) });
    }
    unhealthy.sort((one, other) => GROUP_PROBLEMS.indexOf(one.problem) - GROUP_PROBLEMS.indexOf(other.problem));
    const { listings, retirements } = this.catalogue.machine;
    return {
      ...{
        listed: listings.size,
        maxGroups: this.settings.maxGroups,
        local: this.groups.copies.size,
        leading,
        resting,
      },
      queued: this.#elections.waiting + this.#work.waiting,
      problems,
      unhealthy: unhealthy.slice(0, MAX_NAMED_GROUPS),
      retiring: [...retirements.keys()],
      diskBytes: this.log.diskBytes,
    };
  }

  // ---------------------------------------------------------------- LinkListener

  onFrame(lane: LaneName, from: NodeId, group: GroupNumber, payload: Uint8Array): void {
    const copy = this.groups.copies.get(group);
    if (copy?.run?.driver.receive(lane, from, payload) === true) return;
    // Starting the groups that other hosts are asking for keeps their turns from passing in vain.
    if (copy?.failure === undefined && copy?.isRemoved === false) {
      copy.queueStart(payload.length === 0 ? RANK.awaited : RANK.first);
    }
    if (lane === 'beats') this.#links.keepEarly(from, group, payload);
  }

  onCovers({ kind, groups }: Parameters<LinkListener['onCovers']>[0]): void {
    for (const number of groups) {
      const { run, upkeep } = this.groups.copies.get(number) ?? {};
      if (run?.replica === undefined) continue;
      if (kind === 'changed' || upkeep === undefined) this.#notices.request(run, run.rank);
      // A leader that keeps its lease only has to name another successor.
      else if (run.replica.fencingToken !== undefined) upkeep.request(RANK.last);
      // Work is aborted at once. Other losses are announced in slices, or thousands of them would delay the next beats too.
      else if (run.replica.eligibility.work === 'none') this.#notices.request(run, RANK.awaited);
      else this.#notify(run);
    }
  }

  onReachability(): void {
    this.#reviewed = undefined;
    for (const { run } of this.groups.copies.values()) run?.retryInOrder();
  }

  /** The catalogue has no event for a change of its members, so they are compared once per beat. */
  onTick(): void {
    if (this.#closing !== undefined) return;
    const { list, hosts, machine, isCurrent } = this.catalogue;
    const queues = [this.#elections, this.#work];
    const isWanted = [...queues, this.restores].some(({ waiting }) => waiting > 0);
    this.#links.pace.adjust(isWanted, this.clock.nowMs());
    for (const queue of queues) queue.resume();
    this.members.advance();
    this.restores.cancelAbandoned();
    this.#strangers.check();
    // Each recovered group is a cluster of one, and would take writes beside its working original (rule G19).
    if (this.catalogue.shell.group.isHeld) {
      for (const { replica } of this.groups.copies.values()) replica?.eligibility.setAvailable(false);
    }
    const version = isCurrent ? machine.placementVersion : -1;
    if (this.#reviewed !== undefined && this.#reviewed.list === list && this.#reviewed.version === version) return;
    this.#reviewed = { list, version };
    this.#links.setPeers(hosts.map(({ id }) => id).filter((id) => id !== this.id));
    this.groups.requestSync();
    for (const { upkeep } of this.groups.copies.values()) upkeep?.review();
  }

  #notify(run: GroupRun): void {
    this.#notices.release(run);
    run.replica?.loop.post({ kind: 'covers' });
  }

  // ---------------------------------------------------------------- errors and shutdown

  report(error: GraftError): void {
    this.catalogue.shell.reporter.report(error);
  }

  /** Reports an error that ends the host. */
  fail(error: GraftError): void {
    if (this.isOpen) this.report(error);
    void this.close();
  }

  /** Thousands of groups can fail alike, so each code is delivered once a second, with the number of the others. */
  #reportForGroup(name: string, error: GraftError): void {
    const { code, message } = error;
    if (NOT_PER_GROUP.has(code)) return;
    const named = new GraftError(code, `group ${describe(name)}: ${message}`, { cause: error.cause ?? error });
    this.catalogue.shell.reporter.report(named, code);
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    const { groups, catalogue, clock, settings } = this;
    groups.freeze();
    if (catalogue.shell.isOpen) {
      const { drainTimeoutMs, timeoutMs } = settings.catalogue;
      const permits = new Permits(this.#links.pace.slots);
      const handOvers = [...groups.copies.values()].map((copy) => this.#handOver(copy, permits));
      await within(clock, drainTimeoutMs + timeoutMs, Promise.all(handOvers));
    }
    // The other hosts lose one epoch, instead of getting a notice for each group.
    const closingLinks = this.#links.close();
    this.#elections.close();
    this.#notices.close();
    for (const { replica } of groups.copies.values()) if (replica !== undefined) endLeadership(replica);
    await Promise.all([closingLinks, groups.close(), catalogue.replica.close()]);
    await this.log.close().catch(() => undefined);
  }

  /** Drains the group's work and transfers its leadership. The replica goes on voting, and is not chosen again. */
  async #handOver({ replica }: GroupCopy<Group>, permits: Permits): Promise<void> {
    if (replica?.fencingToken === undefined) return;
    // Work is drained in all groups at once, since each may take drainTimeoutMs.
    await replica.leaderTasks.stop(`host ${this.id} is closing`, undefined);
    const release = await permits.acquire();
    const hasSuccessor = replica.elector.heirs().some((id) => this.isReachable(id));
    const stop = (): void => replica.eligibility.setAvailable(false);
    if (hasSuccessor) await replica.leadershipTransfer.stepDown(replica.term, stop);
    release();
  }
}

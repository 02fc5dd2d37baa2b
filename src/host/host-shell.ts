import { GraftError, type GraftErrorCode } from '../base/errors.ts';
import { describe, type GroupNumber, type NodeId } from '../base/names.ts';
import type { GroupsStatus } from '../base/states.ts';
import { grantDurationMs } from '../election/core/grants.ts';
import { shortageStatus } from '../replica/capacity/backpressure.ts';
import { type ReplicaEnvironment, standaloneEnvironment } from '../replica/environment.ts';
import { drawStorageId } from '../replica/log/replica-log.ts';
import type { ReplicaControl } from '../replica/replica-control.ts';
import { type Clock, withoutDelayWatch } from '../runtime/clock.ts';
import { drawIncarnation } from '../runtime/process-identity.ts';
import { Runtime } from '../runtime/runtime.ts';
import { within } from '../runtime/timeouts.ts';
import { GroupBackups } from './backup/group-backups.ts';
import { GroupRestores } from './backup/group-restores.ts';
import { CallRouter } from './calls/call-router.ts';
import { CallServer } from './calls/call-server.ts';
import { HostDisk } from './capacity/host-disk.ts';
import { HostLimits } from './capacity/host-limits.ts';
import type { HostTask } from './capacity/rationed-queue.ts';
import { RANK, type Ration, RationedQueue } from './capacity/rationed-queue.ts';
import { Catalogue, type CatalogueListener } from './catalogue/catalogue.ts';
import { CatalogueMachine } from './catalogue/catalogue-machine.ts';
import { HostVersions } from './catalogue/host-versions.ts';
import { LiveFacts } from './catalogue/live-facts.ts';
import { PlacementCensus } from './catalogue/placement-census.ts';
import { type CopyEffect, type Performer, Reconciler } from './catalogue/reconciler.ts';
import { StrangerWatch } from './catalogue/stranger-watch.ts';
import { mayTakeLeadership } from './core/condition.ts';
import type { HostRequest } from './core/host-io.ts';
import { Readiness } from './core/readiness.ts';
import { settlingMs } from './host-parts.ts';
import type { LaneName } from './links/bundles.ts';
import { HostLinks, type LinkListener } from './links/host-links.ts';
import type { HostRequests } from './links/host-requests.ts';
import type { GroupRun } from './local/group-run.ts';
import { LocalGroups } from './local/local-groups.ts';
import { GroupAdmin } from './operations/group-admin.ts';
import { GroupCalls } from './operations/group-calls.ts';
import { HostMembers } from './operations/host-members.ts';
import { HostMonitor } from './operations/host-monitor.ts';
import { summarizeGroups } from './operations/host-status.ts';
import { RemovalConfirmations } from './operations/removal-confirmations.ts';
import {
  type GroupOptions,
  type HostOptions,
  type HostSettings,
  parseHostOptions,
  type ServeOptions,
} from './options.ts';
import type { SharedLog } from './storage/host-storage.ts';

/** Hosts that all close have nobody to pass their groups on to, and Docker kills them after 10 s. */
const MAX_PASS_ON_MS = 2_000;

export type StartGroup<Group> = (options: GroupOptions, name: string) => Promise<Group>;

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
 *   GroupCalls, GroupRestores, HostMembers ──> Catalogue ──> LiveFacts ──> Reconciler, which runs the HostCore
 *                                                                              │ effects
 *   HostLinks <── GroupDriver <── a Replica <── GroupRun <── GroupCopy <── LocalGroups ──> CopyStore ──> SharedLog
 *
 *   CallRouter ──> HostRequests ──> the CallServer of a host that has the group ──> the user's `serve`
 * ```
 */
export class HostShell<Group> implements LinkListener, CatalogueListener, Performer {
  readonly id: NodeId;
  readonly settings: HostSettings;
  readonly clock: Clock;
  readonly log: SharedLog;
  readonly limits: HostLimits;
  readonly disk: HostDisk;
  readonly catalogue: Catalogue;
  readonly groups: LocalGroups<Group>;
  readonly facts: LiveFacts;
  readonly reconciler: Reconciler;
  readonly readiness: Readiness;
  readonly requests: HostRequests;
  readonly server: CallServer<Group>;
  readonly router: CallRouter<Group>;
  readonly removals: RemovalConfirmations<Group>;
  readonly restoring: RationedQueue<HostTask>;
  readonly members = new HostMembers<Group>(this);
  readonly calls = new GroupCalls<Group>(this);
  readonly backups = new GroupBackups<Group>(this);
  readonly restores = new GroupRestores<Group>(this);
  readonly #monitor: HostMonitor = new HostMonitor(this);
  readonly #links: HostLinks;
  readonly #strangers: StrangerWatch;
  readonly #elections: RationedQueue<GroupRun>;
  readonly #work: RationedQueue<HostTask>;
  /** The groups that have to be told of a change to their covers. That takes no turn, only time. */
  readonly #notices: RationedQueue<GroupRun>;
  readonly #census: PlacementCensus;
  #isReviewDue = false;
  #closing: Promise<void> | undefined;

  /** See `ReplicaHost.start`. */
  static async start<Group>(
    options: HostOptions<Group> & ServeOptions<Group>,
    startGroup: StartGroup<Group>,
  ): Promise<HostShell<Group>> {
    let host: HostShell<Group> | undefined;
    const machine = new CatalogueMachine();
    const parsed = parseHostOptions(options, machine);
    // Thousands of groups need one timer of the event loop, whatever the driver.
    const shared = options.clock || options.rpc.shared ? parsed.catalogue.runtime : new Runtime();
    const { clock } = shared;
    const { rng, signal } = parsed.catalogue;
    signal?.throwIfAborted();
    const log = await parsed.storage.open({
      createStorageId: () => drawStorageId(rng),
      timers: clock,
      nowMs: () => (host === undefined ? 0 : host.#monitor.responsiveMs),
      report: (error) => host?.report(error),
      corrupt: (error) => host?.fail(error),
      needsSnapshot: (group) => host?.disk.compact(group),
    });
    const { id } = parsed.catalogue.settings;
    const disk = new HostDisk({ id, clock, log, isReachable: (peer) => host?.facts.isReachable(peer) ?? true });
    const settings = {
      ...parsed,
      catalogue: { ...parsed.catalogue, runtime: shared, clock, storage: log.storageOf(0) },
    };
    const environment: ReplicaEnvironment = {
      ...standaloneEnvironment(clock),
      groupNumber: 0,
      createSpace: (deps) => disk.createSpace(0, deps),
      status: (replica) =>
        host === undefined
          ? {}
          : { replica: { ...replica, counts: replica.counts && host.#isReady }, groups: host.status() },
      administered: ({ settings: own }) => {
        if (host?.catalogue.listener === undefined)
          throw new GraftError('BUSY', `host ${own.id} is starting: try again`);
        const { members, backups } = host;
        const groups = new GroupAdmin(host, host.calls);
        return {
          settings: own,
          members,
          groups,
          snapshot: (group, given) => backups.snapshotForOperator(group, given),
        };
      },
    };
    try {
      host = new HostShell(settings, { log, disk }, await Catalogue.start(settings.catalogue, machine, environment), {
        start: startGroup,
        serve: options.serve,
      });
      await host.#begin(signal);
      return host;
    } catch (error) {
      await (host?.close() ?? log.close());
      throw error;
    }
  }

  private constructor(
    settings: HostSettings,
    { log, disk }: Pick<HostShell<Group>, 'log' | 'disk'>,
    catalogue: Catalogue,
    { start, serve }: ServeOptions<Group> & { readonly start: StartGroup<Group> },
  ) {
    const { clock, rng, rpc, timeoutMs } = settings.catalogue;
    const { id, membership, timings } = settings.catalogue.settings;
    const { electionTimeoutMinMs, electionTimeoutMaxMs, heartbeatIntervalMs } = timings;
    const turnMs = 2 * electionTimeoutMaxMs;
    this.id = id;
    this.settings = settings;
    this.clock = clock;
    this.log = log;
    this.disk = disk;
    this.catalogue = catalogue;
    this.limits = new HostLimits(clock);
    const links = new HostLinks({
      heaps: this.limits.heaps,
      monitor: this.#monitor,
      ...{ id, cluster: membership.name, driver: rpc, clock, timings, listener: this },
      incarnation: drawIncarnation(rng),
      storageId: log.storageId,
      clusterId: () => catalogue.control.clusterId,
      report: (error) => this.report(error),
      ended: (error) => this.fail(error),
    });
    this.#links = links;
    this.limits.load.beats = links.pace;
    this.requests = links.requests;
    this.server = new CallServer(this, serve);
    this.router = new CallRouter(this);
    this.removals = new RemovalConfirmations(this);
    this.#strangers = new StrangerWatch(catalogue, links.beats, clock, electionTimeoutMaxMs);
    this.facts = new LiveFacts({
      id,
      limits: this.limits,
      clock,
      log,
      catalogue,
      beats: links.beats,
      hasRoom: (host) => disk.shortageOf(host) === 0 && !this.limits.heaps.shortageOf((other) => other === host),
      vitalsOf: (host) => this.#monitor.vitalsOf(host),
      grantsEndMs: (name) => this.groups.grantsEndMs(name),
      viewOf: (number) => this.groups.copies.get(number)?.view,
    });
    this.#census = new PlacementCensus(this.facts);
    const { balance, zone, maxGroups: limit, repairAfterMs } = settings;
    const placement = { zone, limit, repairAfterMs, usesCopies: settings.copies !== undefined };
    const reconciler = new Reconciler(this.facts, { clock, balance, placement, abandonAfterMs: turnMs }, this);
    this.reconciler = reconciler;
    this.readiness = new Readiness(this.facts);
    this.#elections = new RationedQueue(clock, {
      ...{ pace: links.pace, turnMs },
      begin: (run) => run.beginTurn(),
      expired: (run) => run.endTurn(),
    });
    const forTasks: Ration<HostTask> = {
      pace: links.pace,
      turnMs,
      begin: (task) => task.begin(),
      isAdvancing: (task) => task.isAdvancing,
    };
    this.#work = new RationedQueue(clock, forTasks);
    this.restoring = new RationedQueue(clock, forTasks);
    this.#notices = new RationedQueue(clock, { pace: { slots: 1 }, turnMs, begin: (run) => this.#notify(run) });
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
      limits: this.limits,
      peerVersions: new HostVersions(() => this.facts.isUpgraded),
      disk,
      deleteDatabase: settings.deleteDatabase,
      usedMachines: new WeakSet(),
      // The catalogue watches the event loop for all groups.
      options: { ...forGroups, clock: withoutDelayWatch(clock) },
      reconciler,
      timeoutMs,
      waitMs: Math.ceil(electionTimeoutMaxMs),
      grantMs: grantDurationMs(timings),
      awaitedForMs: electionTimeoutMaxMs,
      headStartMs: electionTimeoutMinMs,
      isReachable: (host) => this.facts.isReachable(host),
      report: (name, error) => this.#reportForGroup(name, error),
    });
  }

  async #begin(signal: AbortSignal | undefined): Promise<void> {
    const { catalogue } = this;
    catalogue.replica.election.on('stateChange', ({ to }) => {
      if (to === 'CLOSED') void this.close();
    });
    this.limits.heaps.start(this.id, catalogue.control.reporter);
    await this.#links.open(signal);
    this.groups.start();
    this.backups.transfers.start();
    catalogue.listener = this;
    this.#review();
    void catalogue.catchUp();
  }

  get isOpen(): boolean {
    return this.#closing === undefined && this.catalogue.control.isOpen;
  }

  /** Without a leader, a probe fails anyway, and `graft status` needs to know who could vote for one. */
  get #isReady(): boolean {
    return !this.catalogue.control.hasLeader || this.readiness.isReady();
  }

  status(): GroupsStatus {
    return {
      ...summarizeGroups(this.facts, this.groups.copies.values(), this.#census),
      maxGroups: this.settings.maxGroups,
      queued: this.#elections.waiting + this.#work.waiting,
      diskBytes: this.log.diskBytes,
      ...this.disk.status,
      ...this.limits.heaps.status,
      ...shortageStatus(this.limits, { areDisksFull: this.disk.hasFullGroup }),
    };
  }

  // ---------------------------------------------------------------- CatalogueListener

  changed(name: string): void {
    this.reconciler.changed(name);
    this.reconciler.changed(undefined);
  }

  allChanged(): void {
    if (!this.#isReviewDue) void Promise.resolve().then(() => this.#review());
    this.#isReviewDue = true;
  }

  saved(): void {
    for (const name of this.catalogue.machine.reservations.keys()) this.reconciler.changed(name);
    this.reconciler.wakeAll();
  }

  #review(): void {
    const { hosts, control } = this.catalogue;
    this.#isReviewDue = false;
    if (this.reconciler.isStopped) return;
    this.#monitor.check();
    this.#links.setPeers(hosts.map(({ id }) => id).filter((id) => id !== this.id));
    this.facts.noteConditions();
    this.readiness.update();
    // Each recovered group is a cluster of one, and would take writes beside its working original (rule G19).
    for (const { run } of this.groups.copies.values())
      if (run?.replica?.hasJoined) run.replica.setYielding(control.isYielding);
    this.reconciler.allChanged();
  }

  // ---------------------------------------------------------------- Performer

  performOnCopy(effect: CopyEffect): void {
    this.groups.perform(effect);
  }

  reconciled(name: string): void {
    this.groups.get(name)?.run?.updatePreference();
  }

  async performRequest(request: HostRequest, signal: AbortSignal): Promise<unknown> {
    const { catalogue, groups } = this;
    if (request.kind === 'read') return await catalogue.read({ signal });
    if (request.kind === 'propose') return await catalogue.propose(request.command, { signal });
    const slots = groups.copies.get(request.number)?.run?.slots;
    if (request.kind === 'transfer') {
      // A host whose disk is full would hand the group back. The core asks again after its backoff.
      if (this.disk.shortageOf(request.to) > 0 || !mayTakeLeadership(this.facts, request.to)) return undefined;
      return await slots?.run(RANK.last, signal, (replica) => replica.transfer(request.to));
    }
    if (request.number !== 0 && request.step.action === 'remove' && this.router.isInUse)
      await this.server.drainMember(request.number, request.step, signal);
    const change = (replica: ReplicaControl): Promise<void> => replica.members.applyStep(request.step, signal);
    return await (request.number === 0 ? change(catalogue.control) : slots?.run(RANK.normal, signal, change));
  }

  // ---------------------------------------------------------------- LinkListener

  onFrame(lane: LaneName, from: NodeId, group: GroupNumber, payload: Uint8Array): void {
    const copy = this.groups.copies.get(group);
    if (copy?.run?.driver.receive(lane, from, payload) === true) return;
    // Starting the groups that other hosts are asking for keeps their turns from passing in vain.
    if (copy?.failure === undefined) copy?.prioritize(payload.length === 0 ? RANK.awaited : RANK.first);
    if (lane === 'beats') this.#links.keepEarly(from, group, payload);
  }

  onCovers({ kind, groups }: Parameters<LinkListener['onCovers']>[0]): void {
    for (const number of groups) {
      const run = this.groups.copies.get(number)?.run;
      if (run?.replica === undefined) continue;
      if (kind === 'changed' || !run.replica.isElected) this.#notices.request(run, run.rank);
      // A leader that keeps its lease only has to name another successor.
      else if (run.replica.isLeader) run.slots?.notifyOfCovers();
      // Work is aborted at once. Other losses are announced in slices, or thousands of them would delay the next beats too.
      else if (!run.replica.hasWork) this.#notices.request(run, RANK.awaited);
      else this.#notify(run);
    }
  }

  onReachability(): void {
    this.allChanged();
    for (const { run } of this.groups.copies.values()) run?.retryInOrder();
  }

  onTick(): void {
    if (this.reconciler.isStopped) return;
    const queues = [this.#elections, this.#work, this.restoring];
    const { pace, peers, beats } = this.#links;
    // Peers that are too overloaded to answer at all show no late beats, which must not earn more slots.
    const isIsolated = peers.length > 0 && !peers.some((peer) => beats.isReachable(peer));
    pace.adjust(!isIsolated && queues.some(({ waiting }) => waiting > 0), this.clock.nowMs());
    for (const queue of queues) queue.resume();
    this.#strangers.check();
    if (this.#monitor.check()) this.readiness.update();
  }

  onAnswer(): void {
    this.reconciler.wake(undefined);
  }

  #notify(run: GroupRun): void {
    this.#notices.release(run);
    run.replica?.post('covers');
  }

  // ---------------------------------------------------------------- errors and shutdown

  report(error: GraftError): void {
    this.catalogue.control.reporter.report(error);
  }

  /** Reports an error that ends the host. */
  fail(error: GraftError): void {
    if (this.isOpen) this.report(error);
    this.#closing ??= this.#close({ drainsCalls: false });
  }

  /** Thousands of groups can fail alike, so each code is delivered once a second, with the number of the others. */
  #reportForGroup(name: string, error: GraftError): void {
    const { code, message } = error;
    if (NOT_PER_GROUP.has(code)) return;
    const named = new GraftError(code, `group ${describe(name)}: ${message}`, { cause: error.cause ?? error });
    this.catalogue.control.reporter.report(named, code);
  }

  close(): Promise<void> {
    this.#closing ??= this.#close({ drainsCalls: this.catalogue.control.isOpen });
    return this.#closing;
  }

  async #close({ drainsCalls }: { readonly drainsCalls: boolean }): Promise<void> {
    const { groups, catalogue, clock, settings } = this;
    const { removing } = this.calls;
    // Removals collect their confirmations through the sessions that the router ends.
    if (drainsCalls && removing.size > 0) await within(clock, settlingMs(settings), Promise.allSettled(removing));
    if (drainsCalls && this.router.isInUse) await this.router.drain();
    this.limits.heaps.close();
    this.reconciler.stop();
    this.#work.close();
    this.restoring.close();
    this.backups.transfers.close();
    if (catalogue.control.isOpen) {
      const { drainTimeoutMs, timeoutMs } = settings.catalogue;
      await within(clock, drainTimeoutMs + timeoutMs, groups.handOver());
      await groups.finishProposals();
      const overdue = new AbortController();
      const passedOn = groups.passOn(settings.catalogue.settings.timings.heartbeatIntervalMs, overdue.signal);
      await within(clock, Math.min(settlingMs(settings), MAX_PASS_ON_MS), passedOn);
      overdue.abort();
    }
    // The other hosts lose one epoch, instead of getting a notice for each group.
    const closingLinks = this.#links.close();
    this.#elections.close();
    this.#notices.close();
    await Promise.all([closingLinks, groups.close(), catalogue.close()]);
    this.disk.close();
    await this.log.close().catch(() => undefined);
  }
}

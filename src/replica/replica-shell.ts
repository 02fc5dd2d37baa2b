import { GraftError } from '../base/errors.js';
import type { Term, WriteNumber } from '../base/messages.js';
import type { NodeId } from '../base/names.js';
import { diagnose } from '../base/remedies.js';
import { isReplacedIn } from '../core/membership/former-members.js';
import type { Quarantine } from '../core/membership/seats.js';
import { RaftGroup } from '../core/raft/raft-group.js';
import { atInstant, type PostedRaftInput, type RaftEffect, type RaftOutcome } from '../core/raft/raft-io.js';
import { replacedDirectory } from '../core/raft/replaced-directories.js';
import { REPLACED } from '../core/raft/succession.js';
import type { LogIndex, LogRecord } from '../core/replication/log.js';
import type { ReplicaMessage } from '../core/replication/messages.js';
import { watchForStall } from '../node/log-writer.js';
import { CLOSE_TIMEOUT_MS, closeSafely, Shell } from '../node/shell.js';
import type { NodeStatus } from '../node/status.js';
import type { Timer } from '../runtime/clock.js';
import { drawIncarnation, ownLocation } from '../runtime/process-identity.js';
import { untilAborted, within } from '../runtime/timeouts.js';
import { logIdOf } from '../wire/replica/persistent-formats.js';
import { administer, administeredReplica } from './admin.js';
import { Backups } from './backup/backups.js';
import { Backpressure, type SizedMap } from './capacity/backpressure.js';
import { ReplicaCaches } from './capacity/caches.js';
import type { ReplicaSpace } from './capacity/disk-space.js';
import { type ReplicaEnvironment, standaloneEnvironment } from './environment.js';
import { entriesLost, quarantineError } from './log/quarantine.js';
import { type LogContent, type LogListener, ReplicaLog, toGraftError } from './log/replica-log.js';
import { ApplyQueue } from './machine/apply-queue.js';
import { type Persistence, SnapshotPersistence } from './machine/persistence.js';
import { DatabasePersistence } from './machine/persistent/database-persistence.js';
import { PersistentState } from './machine/persistent/persistent-state.js';
import { isPersistent } from './machine/persistent/persistent-state-machine.js';
import { type AppliedProposal, ReplicatedState } from './machine/replicated-state.js';
import { checkLogFormat, type ReplicaSettings } from './options.js';
import { ComparedMachine } from './peers/compared-machine.js';
import { ReplicaPeers } from './peers/peers.js';
import { ReplicaChannel } from './peers/replica-channel.js';
import { ReplicaControl } from './replica-control.js';
import { MemberRequests } from './requests/members.js';
import { Proposals } from './requests/proposals.js';
import { Reads } from './requests/reads.js';
import { Compactor } from './snapshots/compactor.js';
import { LogRepair } from './snapshots/log-repair.js';
import { SnapshotAlarm } from './snapshots/snapshot-alarm.js';
import { SnapshotReceiver } from './snapshots/snapshot-receiver.js';
import { SnapshotSender } from './snapshots/snapshot-sender.js';

/** A pending write that includes term and vote. */
interface HardStateWrite {
  readonly write: WriteNumber;
  readonly finish: (error: GraftError | undefined) => void;
}

/**
 * The shell of a `Replica`: runs a {@link RaftGroup}, and performs its effects. The election's side of that is in
 * {@link Shell}.
 *
 * ```text
 * Proposals, ReplicaChannel, ReplicaLog --> StepLoop --> step() --> RaftGroup
 *                                               |
 *                                               +--> perform() --> ReplicaLog, ReplicaChannel, snapshots
 *                                                        +-------> ApplyQueue --> ReplicatedState --> Proposals
 * ```
 */
export class ReplicaShell<Command, Result> extends Shell<RaftEffect, PostedRaftInput> implements LogListener {
  readonly proposals: Proposals<Result>;
  readonly reads: Reads;
  readonly queue: ApplyQueue;
  readonly compactor: Compactor;
  readonly backups: Backups;
  readonly space: ReplicaSpace;
  readonly backpressure: Backpressure;
  readonly members: MemberRequests;
  readonly group: RaftGroup;
  readonly environment: ReplicaEnvironment;
  /** Set while the environment withholds this replica. */
  #withheld: { isLeaderAwaited: boolean; readonly onRelease: (() => void)[] } | undefined;
  readonly control: ReplicaControl;
  /** Set if the state machine is a map, whose size the status includes. */
  readonly #map: SizedMap | undefined;
  readonly #peers: ReplicaPeers;
  readonly #drainTimeoutMs: number;
  readonly #log: ReplicaLog;
  readonly #channel: ReplicaChannel;
  readonly #state: ReplicatedState<Command, Result>;
  readonly #persistence: Persistence;
  readonly #compared: ComparedMachine;
  readonly #snapshotSender: SnapshotSender;
  readonly #snapshotReceiver: SnapshotReceiver;
  readonly #snapshotAlarm: SnapshotAlarm;
  readonly #repair: LogRepair;
  readonly caches: ReplicaCaches;
  /** The verdict that the log had at the start. */
  readonly #storedVerdict: Quarantine | undefined;
  readonly #hardStateWrites: HardStateWrite[] = [];
  /** Resolves when the newest of them has finished. */
  #hardStateWritten: Promise<void> = Promise.resolve();
  #newestWrite: WriteNumber = 0;
  /** Set while a write is pending. It restarts whenever one finishes, so a disk that is only behind is not reported. */
  #stallAlarm: Timer | undefined;
  #phase: 'starting' | 'running' | 'stopped' = 'starting';
  /** The error that has ended this replica. */
  #failure: GraftError | undefined;
  /** Set during {@link leave}, when a removal is no error. */
  #isLeaving = false;
  #isHandingOver = false;

  /** See `Replica.start`. */
  static async start<Command, Result>(
    options: ReplicaSettings<Command, Result>,
    environment: ReplicaEnvironment = standaloneEnvironment(options.clock),
    map?: SizedMap,
  ): Promise<ReplicaShell<Command, Result>> {
    const { storage, settings, membership, rng, clock, signal } = options;
    const voters = membership?.join ? undefined : options.voters;
    signal?.throwIfAborted();
    const log = new ReplicaLog({ storage, id: settings.id, voters, rng, timers: clock });
    const shell = await log.open((content) => new ReplicaShell(options, log, content, environment, map));
    try {
      // A replica that joined before its snapshot is restored could be elected, and would apply nothing.
      await untilAborted(shell.#persistence.resumed, signal);
      const verdict = shell.#storedVerdict;
      if (verdict !== undefined) {
        const isCleared = await untilAborted(shell.#compared.isCleared(verdict), signal);
        if (!isCleared) throw quarantineError(settings.id, verdict);
        log.setQuarantine(undefined);
      }
      shell.#peers.update();
      await shell.#channel.open();
      await shell.join(async (op, args, aborted) =>
        administer(environment.administered(administeredReplica(shell)), op, args, aborted),
      );
    } catch (error) {
      await closeSafely(() => shell.#stopServing());
      await within(
        clock,
        CLOSE_TIMEOUT_MS,
        closeSafely(() => shell.closeStorage()),
      );
      shell.stop();
      throw error;
    }
    if (shell.#failure !== undefined) {
      await shell.close();
      throw shell.#failure;
    }
    shell.#phase = 'running';
    shell.space.start();
    shell.#logIfVotersDiffer(options.voters);
    return shell;
  }

  private constructor(
    options: ReplicaSettings<Command, Result>,
    log: ReplicaLog,
    content: LogContent,
    environment: ReplicaEnvironment,
    map: SizedMap | undefined,
  ) {
    const { settings, rpc, clock, rng, signal, timeoutMs } = options;
    checkLogFormat(options, content);
    const incarnation = drawIncarnation(rng);
    if (
      environment.policy.refusesReplacedLog &&
      isReplacedIn(content.voters, { voter: settings.id, storageId: content.storageId })
    ) {
      throw diagnose('VOTER_REPLACED', replacedDirectory(settings.id));
    }
    const { limits } = environment;
    const group = new RaftGroup({
      settings,
      rng,
      incarnation,
      location: ownLocation(clock),
      log: content,
      initialClusterState: options.initialClusterState,
      membership: options.membership && {
        gate: environment.gate,
        backsOff: environment.policy.joinsWithBackoff,
        ...options.membership,
      },
      covers: environment.covers,
      hasNoPredecessor: environment.hasNoPredecessor,
      stoppedAtMs: environment.stoppedAtMs,
    });
    super(options, group.elector, {
      blocked: 'unblockReplica',
      noLeader: () => ((group.replicator?.position.index ?? 0) > 0 && !group.isHeld ? 'recoverCluster' : undefined),
    });
    const { loop, reporter } = this;
    const { id, membership } = settings;
    const onFailure = (cause: unknown): void => this.#fail(cause);
    const channel = new ReplicaChannel({
      ...{ driver: rpc, cluster: membership.name, id, clock, signal, report: reporter.report, ended: onFailure },
      peers: [],
      group,
      receive: (message) => this.#receive(message),
    });
    const { machine, codec } = options;
    const onApplied = (proposal: AppliedProposal<Result>): void => this.proposals.applied(proposal);
    const logId = logIdOf(content.storageId, environment.groupNumber);
    const state = isPersistent(machine)
      ? new PersistentState(machine, { clock, codec, logId, onApplied, onFailure, report: reporter.report })
      : new ReplicatedState(machine, codec, onApplied, reporter.report);
    const queue = new ApplyQueue({
      clock,
      group,
      log,
      state,
      onFailure,
      limits,
      takeExtraMs: () => this.backpressure.takeExtraApplyMs(),
      onSpent: (ms) => this.backpressure.window.cost.spent(ms),
      onApplied: (index, bytes) => {
        this.#compared.applied(index);
        this.proposals.entryApplied(index, bytes);
        if (this.#phase !== 'stopped') limits.caches.applied(this.caches, bytes);
        environment.applied();
      },
    });
    this.#persistence =
      state instanceof PersistentState
        ? new DatabasePersistence({ clock, limits, log, queue, state })
        : new SnapshotPersistence({ clock, log, queue, state });
    // Spread this last. V8 gives `{ ...deps, more }` a new hidden class each time, and with hundreds of replicas every read
    // of it would miss the inline caches.
    const deps = {
      clock,
      group,
      loop,
      log,
      channel,
      queue,
      state,
      reporter,
      persistence: this.#persistence,
      origin: incarnation,
      timeoutMs,
      limits,
      environment,
    };
    this.group = group;
    this.environment = environment;
    this.#peers = new ReplicaPeers({ rpc, joinAddresses: options.joinAddresses, ...deps });
    this.#drainTimeoutMs = options.drainTimeoutMs;
    this.members = new MemberRequests({ rpc, ...deps });
    this.#log = log;
    this.#channel = channel;
    this.#state = state;
    this.queue = queue;
    this.reads = new Reads(deps, options.reads);
    this.#compared = new ComparedMachine(deps, options.compareChecksums);
    this.#snapshotSender = new SnapshotSender(deps, (error) => this.#repair.onUnreadable(error));
    this.compactor = new Compactor({
      snapshotAfterBytes: options.snapshotAfterBytes,
      catchingUp: this.#snapshotSender,
      comparison: options.compareChecksums === false ? undefined : this.#compared.comparison,
      ...deps,
    });
    this.space = environment.createSpace({
      compactor: this.compactor,
      snapshotAfterBytes: options.snapshotAfterBytes,
      onChecked: () => this.proposals.resume(),
      handOver: (to) => void this.#handOver(to),
      ...deps,
    });
    this.#map = map;
    this.space.guard.sizedState ??= map;
    const { electionTimeoutMinMs } = settings.timings;
    this.backpressure = new Backpressure({ electionTimeoutMinMs, space: this.space, ...deps });
    this.proposals = new Proposals({
      backpressure: this.backpressure,
      reads: this.reads,
      comparison: this.#compared.comparison,
      forward: options.forward,
      ...deps,
    });
    this.backups = new Backups({ cluster: membership.name, reads: this.reads, ...deps });
    this.#snapshotReceiver = new SnapshotReceiver(deps);
    this.#snapshotAlarm = new SnapshotAlarm(deps);
    this.#repair = new LogRepair(deps, this.compactor, onFailure, (to) => void this.#handOver(to));
    const { proposals, compactor } = this;
    this.caches = new ReplicaCaches({
      ...{ group, log, queue, proposals, compactor, checksums: state.checksums, guard: this.space.guard },
      persistence: this.#persistence,
    });
    this.#storedVerdict = content.quarantine;
    this.onFailure((error) => {
      this.#failure ??= error;
    });
    this.#restore(content);
    if (environment.isWithheld) {
      this.#withheld = { isLeaderAwaited: false, onRelease: [] };
      this.withhold();
    }
    this.control = new ReplicaControl(this, clock);
    environment.attach(this.control);
  }

  get hasJoined(): boolean {
    return this.#phase !== 'starting';
  }

  get hasCallers(): boolean {
    return !this.proposals.isIdle || !this.reads.isIdle || this.#withheld?.isLeaderAwaited === true;
  }

  get failure(): GraftError | undefined {
    return this.#failure;
  }

  get machineVersion(): number {
    return this.#state.machineVersion;
  }

  /** Serves the local callers and listeners that were held back. */
  release(): void {
    for (const action of this.#withheld?.onRelease ?? []) action();
    this.#withheld = undefined;
    this.disclose();
    this.reads.leaderChanged();
  }

  whenReleased(action: () => void): void {
    if (this.#withheld === undefined) action();
    else this.#withheld.onRelease.push(action);
  }

  leaderAwaited(): void {
    if (this.#withheld === undefined) return;
    this.#withheld.isLeaderAwaited = true;
    this.environment.called();
  }

  override status(): NodeStatus {
    const replicator = this.#phase === 'stopped' ? undefined : this.group.replicator;
    const appliedIndex = this.queue.applied;
    const replica = {
      counts: replicator?.configuration.isVoter === true && !this.group.isHeld,
      ...(this.group.isHeld && { isHeld: true }),
      lastIndex: replicator?.position.index ?? appliedIndex,
      commitIndex: replicator?.commitIndex ?? appliedIndex,
      appliedIndex,
      ...this.group.membership(this.now()),
      ...this.#compared.comparison.status,
      ...this.space.status,
      ...this.backpressure.status,
      ...(this.#map && { map: { keys: this.#map.keys, bytes: this.#map.bytes } }),
    };
    const { voters, size } = this.elector.electorate;
    return { ...super.status(), voters, size, replica, ...this.environment.status(replica) };
  }

  /** A leader accepts no commands during a transfer, so those that are waiting go first. */
  override transfer(term: Term, to: NodeId | undefined, options?: { readonly isBalancing: boolean }): Promise<NodeId> {
    this.proposals.pacer.hurry();
    this.proposals.beforeHandOver();
    return super.transfer(term, to, options);
  }

  override stepDown(term: Term): Promise<void> {
    this.proposals.pacer.hurry();
    this.proposals.beforeHandOver();
    return super.stepDown(term);
  }

  override close(): Promise<void> {
    this.proposals.pacer.stopLingering();
    this.proposals.beforeHandOver();
    return super.close();
  }

  /** Commands that the window has held back might have had their outcome by now. */
  protected override finishCalls(): Promise<unknown> | undefined {
    return this.#failure === undefined && this.proposals.wasHeldBack ? this.proposals.finish() : undefined;
  }

  /** See `Replica.leave`. */
  async leave(): Promise<void> {
    this.#isLeaving = true;
    try {
      await this.members.remove(this.settings.id);
    } finally {
      this.#isLeaving = false;
    }
    await this.close();
  }

  #logIfVotersDiffer(given: readonly NodeId[]): void {
    const ids = this.members.peek().map(({ id }) => id);
    if (given.length === 0 || ids.length === 0 || [...given].sort().join() === ids.sort().join()) return;
    this.reporter.log('info', `the members are ${ids.join(', ')}, as the log says, and not ${given.join(', ')}`);
  }

  // ---------------------------------------------------------------- inputs

  /** Accepts messages until the channel closes: a leader that is closing serves the others until its work has ended. */
  #receive(message: ReplicaMessage): void {
    if (this.#phase !== 'running') return;
    if (!this.group.admits(message)) {
      this.loop.post({ kind: 'foreignMessage', message });
      return;
    }
    // Until a cluster is founded, its replicas send no election messages.
    if (message.kind === 'seatNotice') this.leaderWatch.noteSender(message.voter);
    if (!this.backpressure.mayStore(message)) return;
    switch (message.kind) {
      case 'proposal':
      case 'refusal':
        this.proposals.receive(message);
        return;
      case 'spaceNotice':
        this.space.receive(message);
        return;
      case 'readAnswer':
        this.reads.receive(message);
        return;
      case 'changeRequest':
        this.loop.post({ kind: 'changeRequest', request: message });
        return;
      case 'changeAnswer':
        this.members.receive(message);
        return;
      case 'seatNotice':
        this.#peers.onNotice(message);
        this.loop.post({ kind: 'logMessage', message });
        return;
      default:
        this.loop.post({ kind: 'logMessage', message });
    }
  }

  logWritten(write: WriteNumber): void {
    this.#cancelStallAlarm();
    if (write < this.#newestWrite) this.#startStallAlarm();
    while ((this.#hardStateWrites[0]?.write ?? Infinity) <= write) this.#hardStateWrites.shift()?.finish(undefined);
    this.proposals.pacer.beforeWritten();
    this.loop.post({ kind: 'written', write, applied: this.queue.applied });
  }

  logFailed(error: GraftError): void {
    this.#cancelStallAlarm();
    for (const { finish } of this.#hardStateWrites.splice(0)) finish(error);
    this.backups.logFailed();
    this.loop.post({ kind: 'logFailed' });
    this.reporter.report(error);
  }

  logReopened(content: LogContent): void {
    this.#restore(content);
    this.backpressure.logReopened();
    this.loop.post({ kind: 'logReopened', log: content });
  }

  logProblem(error: GraftError): void {
    // With a source of its own, it is not throttled after the failed write that precedes it.
    this.reporter.report(error, `log problem ${error.code}`);
  }

  logCorrupt(error: GraftError): void {
    this.#fail(error);
  }

  protected step(posted: PostedRaftInput): RaftOutcome {
    const input = atInstant(posted, this.now());
    if (input.kind === 'deadline') this.observe(input);
    else if (input.kind === 'message') this.observe({ grantVote: this.group.grantsVote(input.message), ...input });
    const outcome = this.group.handle(input);
    // The effects may be for a member that has just been added.
    if (this.#phase !== 'stopped') this.#peers.update();
    return this.environment.stepped()
      ? outcome
      : { effects: outcome.effects, nextDeadlineMs: Number.POSITIVE_INFINITY };
  }

  // ---------------------------------------------------------------- effects

  protected perform(effect: RaftEffect): void {
    if (this.#phase === 'stopped') return;
    switch (effect.kind) {
      case 'write':
        this.#write(effect.write, effect.records);
        return;
      case 'sendLog': {
        const { to, message } = effect;
        this.#channel.send(to, message.kind === 'seatNotice' ? this.#peers.withAddresses(message) : message);
        return;
      }
      case 'sendToAddress':
        this.#channel.sendHello(effect.message, [], [effect.address]);
        return;
      case 'hello':
        this.#peers.sayHello(effect.message);
        return;
      case 'answerRead':
        this.reads.respond(effect.to, effect.message);
        return;
      case 'answerChange':
        if (effect.to === this.settings.id) this.members.receive(effect.message);
        else this.#channel.send(effect.to, effect.message);
        return;
      case 'handOver':
        void this.#handOver(effect.to);
        return;
      case 'removed':
        this.#onRemoved();
        return;
      case 'replaced':
        this.#fail(diagnose('CLUSTER_REPLACED', REPLACED));
        return;
      case 'directoryReplaced':
        this.#fail(diagnose('VOTER_REPLACED', replacedDirectory(this.settings.id)));
        return;
      case 'committed':
        this.queue.commit(effect.upTo);
        this.backups.committed(effect.upTo);
        this.compactor.committed();
        this.space.guard.checkIfGrown();
        return;
      case 'load':
        void this.#load(effect.to, effect.from, effect.maxBytes);
        return;
      case 'sendSnapshot':
        this.#snapshotSender.begin(effect.to);
        return;
      case 'outgoingSnapshot':
        this.#snapshotSender.perform(effect.id, effect.task);
        return;
      case 'incomingSnapshot':
        this.#snapshotReceiver.perform(effect.task);
        return;
      case 'forgotten':
      case 'diverged':
        this.#quarantine(entriesLost(this.settings.id, effect), { index: effect.index });
        return;
      case 'quarantine':
        this.#quarantine(diagnose('REPLICA_DIVERGED', effect.diagnosis), effect.verdict);
        return;
      case 'versionsKnown':
        this.proposals.leaderChanged();
        return;
      case 'send':
      case 'broadcast':
        this.send(effect);
        return;
      case 'held':
        this.tracer.held(effect.message);
        return;
      case 'transferExpired':
        this.leadershipTransfer.expired();
        return;
      case 'leaderChange':
        this.proposals.leaderChanged();
        this.reads.leaderChanged();
        this.members.leaderChanged();
        this.announce(effect);
        return;
      default:
        this.announce(effect);
    }
  }

  protected override afterStep(): void {
    super.afterStep();
    this.#channel.flush();
    this.#snapshotAlarm.afterStep();
    this.proposals.pacer.afterStep();
    this.reads.afterStep();
    this.compactor.afterStep();
  }

  #write(write: WriteNumber, records: readonly LogRecord[]): void {
    const [first] = records;
    // A write that is queued behind a failure never reaches the log, and so never ends.
    if (first?.kind === 'hardState' && this.#log.isOpen) {
      const ended = this.observeWrite(first);
      this.#hardStateWritten = new Promise((resolve) => {
        const finish = (error: GraftError | undefined): void => {
          ended(error);
          resolve();
        };
        this.#hardStateWrites.push({ write, finish });
      });
    }
    this.#newestWrite = write;
    this.#startStallAlarm();
    this.#log.write(write, records);
  }

  #startStallAlarm(): void {
    if (this.#log.isOpen) this.#stallAlarm ??= watchForStall(this.loop.timer, this.reporter.report);
  }

  #cancelStallAlarm(): void {
    this.#stallAlarm?.cancel();
    this.#stallAlarm = undefined;
  }

  async #load(to: NodeId, from: LogIndex, maxBytes: number): Promise<void> {
    const entries = await this.#log.read(from, maxBytes).catch((cause) => {
      this.#repair.onUnreadable(toGraftError(cause, `entries for ${to} could not be read`), from);
      return [];
    });
    this.loop.post({ kind: 'loaded', to, entries });
  }

  async #handOver(to: NodeId): Promise<void> {
    if (this.#isHandingOver) return;
    this.#isHandingOver = true;
    // If it fails, the core asks again for as long as the request is repeated.
    await this.transfer(this.term, to).catch(() => undefined);
    this.#isHandingOver = false;
  }

  #restore(content: LogContent): void {
    const { skipped = [] } = content;
    for (const text of skipped) this.reporter.log('warn', `${text}. That file is not needed, but check the disk`);
    this.#persistence.logOpened(content);
  }

  // ---------------------------------------------------------------- shutdown

  /** Serves a little longer, so that load balancers notice before calls fail (rule 39, removal). */
  #onRemoved(): void {
    const { id, membership } = this.settings;
    this.loop.timer.setTimer(this.#drainTimeoutMs, () => void this.close());
    if (this.#isLeaving || !this.isOpen) return;
    const text = `replica ${id} is not a member of cluster ${membership.name} any more, and closes in ${this.#drainTimeoutMs} ms`;
    this.reporter.report(
      new GraftError('MEMBER_REMOVED', `${text}. To bring it back, start it with rejoin, or add it first`),
    );
  }

  /** Stores the verdict, and stops serving at once: closing first waits for a leader's work and for a successor. */
  #quarantine(error: GraftError, verdict: Quarantine): void {
    if (this.#failure !== undefined) return;
    this.#log.setQuarantine(verdict);
    this.reads.close();
    this.queue.close(new GraftError('NODE_CLOSED', `replica ${this.settings.id} is closing`, { cause: error }));
    this.#snapshotSender.close();
    // This may run within a step, and closing the proposals posts inputs.
    void Promise.resolve().then(() => this.proposals.close());
    this.#fail(error);
  }

  /** Closes the replica, with a leadership transfer if it leads. While it is starting, the start fails. */
  #fail(cause: unknown): void {
    if (this.#failure !== undefined) return;
    this.#failure = toGraftError(cause, `replica ${this.settings.id} cannot continue`);
    if (this.#phase === 'starting') this.queue.close(this.#failure);
    else {
      this.reporter.report(this.#failure);
      void this.close();
    }
  }

  protected flushStorage(): Promise<void> {
    return this.#hardStateWritten;
  }

  protected override closeDriver(): Promise<unknown> {
    return Promise.all([this.#stopServing(), super.closeDriver()]);
  }

  protected closeStorage(): Promise<unknown> {
    return this.#persistence.close().then(() => this.#log.close());
  }

  /** Rejects the pending calls, applies and sends nothing more, and closes the channel. */
  #stopServing(): Promise<void> {
    this.#phase = 'stopped';
    this.environment.limits.caches.forget(this.caches);
    this.proposals.close();
    this.#compared.close();
    this.compactor.close();
    this.space.close();
    this.reads.close();
    this.members.close();
    this.queue.close(
      new GraftError('NODE_CLOSED', `replica ${this.settings.id} closed before it had the newest entries`),
    );
    this.#snapshotSender.close();
    return this.#channel.close();
  }
}

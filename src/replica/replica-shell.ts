import { GraftError } from '../base/errors.ts';
import type { Term, WriteNumber } from '../base/messages.ts';
import type { NodeId } from '../base/names.ts';
import { diagnose } from '../base/remedies.ts';
import { CLOSE_TIMEOUT_MS, closeSafely, Shell } from '../election/node/shell.ts';
import type { NodeStatus } from '../election/node/status.ts';
import type { Clock } from '../runtime/clock.ts';
import { drawIncarnation } from '../runtime/process-identity.ts';
import { untilAborted, whileClockRuns, within } from '../runtime/timeouts.ts';
import { administer, administeredReplica } from './admin.ts';
import type { SizedMap } from './capacity/backpressure.ts';
import type { Quarantine } from './core/membership/seats.ts';
import type { RaftGroup } from './core/raft/raft-group.ts';
import { atInstant, type PostedRaftInput, type RaftEffect, type RaftOutcome } from './core/raft/raft-io.ts';
import { replacedDirectory } from './core/raft/replaced-directories.ts';
import { REPLACED } from './core/raft/succession.ts';
import type { LogIndex } from './core/replication/log.ts';
import type { ReplicaMessage } from './core/replication/messages.ts';
import { type ReplicaEnvironment, standaloneEnvironment } from './environment.ts';
import { PendingWrites } from './log/pending-writes.ts';
import { entriesLost, quarantineError } from './log/quarantine.ts';
import { type LogContent, type LogListener, ReplicaLog, toGraftError } from './log/replica-log.ts';
import type { ReplicaSettings } from './options.ts';
import { ReplicaControl } from './replica-control.ts';
import { createGroup, ReplicaParts } from './replica-parts.ts';

/** How often, and how long each time, a closing replica waits for entries to be applied. */
const FINAL_APPLY = { rounds: 3, timeoutMs: 500 } as const;

/**
 * The shell of a `Replica`: runs a {@link RaftGroup}, and performs its effects. The election's side of that is in
 * {@link Shell}, and {@link ReplicaParts} has the objects that do the work.
 *
 * ```text
 * Proposals, ReplicaChannel, ReplicaLog --> StepLoop --> step() --> RaftGroup
 *                                               |
 *                                               +--> perform() --> ReplicaLog, ReplicaChannel, snapshots
 *                                                        +-------> ApplyQueue --> ReplicatedState --> Proposals
 * ```
 */
export class ReplicaShell<Command, Result> extends Shell<RaftEffect, PostedRaftInput> implements LogListener {
  readonly parts: ReplicaParts<Command, Result>;
  readonly group: RaftGroup;
  readonly environment: ReplicaEnvironment;
  /** Set while the environment withholds this replica. */
  #withheld: { isLeaderAwaited: boolean; readonly onRelease: (() => void)[] } | undefined;
  readonly control: ReplicaControl;
  /** Set if the state machine is a map, whose size the status includes. */
  readonly #map: SizedMap | undefined;
  readonly #clock: Clock;
  readonly #drainTimeoutMs: number;
  readonly #log: ReplicaLog;
  readonly #writes: PendingWrites;
  /** The verdict that the log had at the start. */
  readonly #storedVerdict: Quarantine | undefined;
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
      await untilAborted(shell.parts.persistence.resumed, signal);
      const verdict = shell.#storedVerdict;
      if (verdict !== undefined) {
        const isCleared = await untilAborted(shell.parts.compared.isCleared(verdict), signal);
        if (!isCleared) throw quarantineError(settings.id, verdict);
        log.setQuarantine(undefined);
      }
      if (shell.parts.founding !== undefined) await shell.parts.founding.load();
      shell.parts.peers.update();
      await shell.parts.channel.open();
      const { members, backups } = shell.parts;
      await shell.join(async (op, args, aborted) =>
        administer(environment.administered(administeredReplica({ settings, members, backups })), op, args, aborted),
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
    shell.parts.founding?.start();
    shell.parts.space.start();
    shell.parts.migrationTrim?.start();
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
    const incarnation = drawIncarnation(options.rng);
    const group = createGroup({ options, content, environment, incarnation });
    super(options, group.elector, {
      blocked: 'unblockReplica',
      noLeader: () => ((group.replicator?.position.index ?? 0) > 0 && !group.isHeld ? 'recoverCluster' : undefined),
    });
    const { loop, reporter } = this;
    this.group = group;
    this.environment = environment;
    this.#clock = options.clock;
    this.#drainTimeoutMs = options.drainTimeoutMs;
    this.#log = log;
    this.#map = map;
    this.#writes = new PendingWrites({ log, loop, reporter, observe: (hardState) => this.observeWrite(hardState) });
    this.parts = new ReplicaParts(
      { options, content, environment, incarnation },
      {
        group,
        log,
        loop,
        reporter,
        map,
        receive: (message) => this.#receive(message),
        handOver: (to) => void this.#handOver(to),
        onFailure: (cause) => this.#fail(cause),
      },
    );
    this.#storedVerdict = content.quarantine;
    this.onFailure((error) => {
      this.#failure ??= error;
    });
    this.#restore(content);
    if (environment.isWithheld) {
      this.#withheld = { isLeaderAwaited: false, onRelease: [] };
      this.withhold();
    }
    this.control = new ReplicaControl(this, options.clock);
    environment.attach(this.control);
  }

  get hasJoined(): boolean {
    return this.#phase !== 'starting';
  }

  get hasCallers(): boolean {
    return !this.parts.proposals.isIdle || !this.parts.reads.isIdle || this.#withheld?.isLeaderAwaited === true;
  }

  get failure(): GraftError | undefined {
    return this.#failure;
  }

  get machineVersion(): number {
    return this.parts.state.machineVersion;
  }

  /** Serves the local callers and listeners that were held back. */
  release(): void {
    for (const action of this.#withheld?.onRelease ?? []) action();
    this.#withheld = undefined;
    this.disclose();
    this.parts.reads.leaderChanged();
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
    const appliedIndex = this.parts.queue.applied;
    const replica = {
      counts: replicator?.configuration.isVoter === true && !this.group.isHeld,
      ...(this.group.isHeld && { isHeld: true }),
      lastIndex: replicator?.position.index ?? appliedIndex,
      commitIndex: replicator?.commitIndex ?? appliedIndex,
      appliedIndex,
      ...this.group.membership(this.now()),
      ...this.parts.compared.comparison.status,
      ...this.parts.space.status,
      ...this.parts.backpressure.status,
      ...(this.#map && { map: { keys: this.#map.keys, bytes: this.#map.bytes } }),
    };
    const { voters, size } = this.elector.electorate;
    return { ...super.status(), voters, size, replica, ...this.environment.status(replica) };
  }

  /** A leader accepts no commands during a transfer, so those that are waiting go first. */
  override transfer(term: Term, to: NodeId | undefined, options?: { readonly isBalancing: boolean }): Promise<NodeId> {
    this.parts.proposals.pacer.hurry();
    this.parts.proposals.beforeHandOver();
    return super.transfer(term, to, options);
  }

  override stepDown(term: Term): Promise<void> {
    this.parts.proposals.pacer.hurry();
    this.parts.proposals.beforeHandOver();
    return super.stepDown(term);
  }

  override close(): Promise<void> {
    this.parts.proposals.pacer.stopLingering();
    this.parts.beforeClose();
    return super.close();
  }

  protected override get needsLeader(): boolean {
    return true;
  }

  /** Waits for the commands in flight, which would otherwise end as `OUTCOME_UNKNOWN`. */
  protected override finishCalls(): Promise<unknown> | undefined {
    if (this.#failure !== undefined) return undefined;
    const { proposals } = this.parts;
    const calls = proposals.isIdle ? undefined : whileClockRuns(this.#clock, proposals.finish());
    return this.parts.hasOwnSql ? Promise.resolve(calls).then(() => this.finishApplying()) : calls;
  }

  /**
   * Applies what is committed, so that it is not left to the code of the next release. A follower also waits for the entries
   * that it has acknowledged, whose commit it learns a round trip later. More may arrive meanwhile. Never rejects.
   */
  async finishApplying(): Promise<void> {
    const limits = { timeoutMs: FINAL_APPLY.timeoutMs, signal: undefined };
    for (let round = 0; round < FINAL_APPLY.rounds; round++) {
      const { elector, replicator } = this.group;
      const index = elector.leader === undefined ? replicator?.commitIndex : replicator?.position.index;
      await this.parts.queue.until(index ?? 0, limits).catch(() => undefined);
    }
    // The followers may be closing too, and a host closes its links before this channel.
    this.parts.channel.flushNotices();
  }

  /** See `Replica.leave`. */
  async leave(): Promise<void> {
    this.#isLeaving = true;
    try {
      await this.parts.members.remove(this.settings.id);
    } finally {
      this.#isLeaving = false;
    }
    await this.close();
  }

  #logIfVotersDiffer(given: readonly NodeId[]): void {
    const ids = this.parts.members.peek().map(({ id }) => id);
    if (given.length === 0 || ids.length === 0 || [...given].sort().join() === ids.sort().join()) return;
    this.reporter.log('info', `the members are ${ids.join(', ')}, as the log says, and not ${given.join(', ')}`);
  }

  // ---------------------------------------------------------------- inputs

  /** Accepts messages until the channel closes: a leader that is closing serves the others until its work has ended. */
  #receive(message: ReplicaMessage): void {
    const { parts } = this;
    if (this.#phase !== 'running') return;
    if (!this.group.admits(message)) {
      this.loop.post({ kind: 'foreignMessage', message });
      return;
    }
    // Until a cluster is founded, its replicas send no election messages.
    if (message.kind === 'seatNotice') this.leaderWatch.noteSender(message.voter);
    if (!parts.backpressure.mayStore(message)) return;
    switch (message.kind) {
      case 'proposal':
      case 'refusal':
        parts.proposals.receive(message);
        return;
      case 'spaceNotice':
        parts.space.receive(message);
        return;
      case 'readAnswer':
        parts.reads.receive(message);
        return;
      case 'changeRequest':
        this.loop.post({ kind: 'changeRequest', request: message });
        return;
      case 'changeAnswer':
        parts.members.receive(message);
        return;
      case 'seatNotice':
        parts.peers.onNotice(message);
        this.loop.post({ kind: 'logMessage', message });
        return;
      default:
        this.loop.post({ kind: 'logMessage', message });
    }
  }

  logWritten(write: WriteNumber): void {
    this.#writes.written(write);
    this.parts.proposals.pacer.beforeWritten();
    this.loop.post({ kind: 'written', write, applied: this.parts.queue.applied });
  }

  logFailed(error: GraftError): void {
    this.#writes.failed(error);
    this.parts.backups.logFailed();
    this.loop.post({ kind: 'logFailed' });
    this.reporter.report(error);
  }

  logReopened(content: LogContent): void {
    this.#restore(content);
    this.parts.backpressure.logReopened();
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
    if (this.#phase !== 'stopped') this.parts.peers.update();
    return this.environment.stepped()
      ? outcome
      : { effects: outcome.effects, nextDeadlineMs: Number.POSITIVE_INFINITY };
  }

  // ---------------------------------------------------------------- effects

  protected perform(effect: RaftEffect): void {
    const { parts } = this;
    if (this.#phase === 'stopped') return;
    switch (effect.kind) {
      case 'write':
        parts.proposals.date.storing(effect.records);
        this.#writes.write(effect.write, effect.records);
        return;
      case 'sendLog': {
        const { to, message } = effect;
        parts.channel.send(to, message.kind === 'seatNotice' ? parts.peers.withAddresses(message) : message);
        return;
      }
      case 'sendToAddress':
        parts.channel.sendHello(effect.message, [], [effect.address]);
        return;
      case 'hello':
        parts.peers.sayHello(effect.message);
        return;
      case 'answerRead':
        parts.reads.respond(effect.to, effect.message);
        return;
      case 'answerChange':
        if (effect.to === this.settings.id) parts.members.receive(effect.message);
        else parts.channel.send(effect.to, effect.message);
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
        parts.queue.commit(effect.upTo);
        parts.backups.committed(effect.upTo);
        parts.compactor.committed();
        parts.space.guard.checkIfGrown();
        return;
      case 'load':
        void this.#load(effect.to, effect.from, effect.maxBytes);
        return;
      case 'sendSnapshot':
        parts.snapshotSender.begin(effect.to);
        return;
      case 'outgoingSnapshot':
        parts.snapshotSender.perform(effect.id, effect.task);
        return;
      case 'incomingSnapshot':
        parts.snapshotReceiver.perform(effect.task);
        return;
      case 'forgotten':
      case 'diverged':
        this.#quarantine(entriesLost(this.settings.id, effect), { index: effect.index });
        return;
      case 'quarantine':
        this.#quarantine(diagnose('REPLICA_DIVERGED', effect.diagnosis), effect.verdict);
        return;
      case 'versionsKnown':
        parts.proposals.leaderChanged();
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
        parts.proposals.leaderChanged();
        parts.reads.leaderChanged();
        parts.members.leaderChanged();
        this.announce(effect);
        return;
      default:
        this.announce(effect);
    }
  }

  protected override afterStep(): void {
    const { parts } = this;
    super.afterStep();
    if (this.group.replicator?.isDiskStalled) this.leaderWatch.noteObstacle('stall');
    parts.channel.flush();
    parts.snapshotAlarm.afterStep();
    parts.proposals.pacer.afterStep();
    parts.reads.afterStep();
    parts.compactor.afterStep();
    parts.migrationTrim?.check();
    parts.founding?.removeIfSpent();
  }

  async #load(to: NodeId, from: LogIndex, maxBytes: number): Promise<void> {
    // Without entries, the core asks again later.
    const reading = this.parts.migrationTrim?.withholds(from) ? Promise.resolve([]) : this.#log.read(from, maxBytes);
    const entries = await reading.catch((cause) => {
      this.parts.repair.onUnreadable(toGraftError(cause, `entries for ${to} could not be read`), from);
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
    this.parts.persistence.logOpened(content);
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
    this.parts.reads.close();
    this.parts.queue.close(new GraftError('NODE_CLOSED', `replica ${this.settings.id} is closing`, { cause: error }));
    this.parts.snapshotSender.close();
    // This may run within a step, and closing the proposals posts inputs.
    void Promise.resolve().then(() => this.parts.proposals.close());
    this.#fail(error);
  }

  /** Closes the replica, with a leadership transfer if it leads. While it is starting, the start fails. */
  #fail(cause: unknown): void {
    if (this.#failure !== undefined) return;
    this.#failure = toGraftError(cause, `replica ${this.settings.id} cannot continue`);
    if (this.#phase === 'starting') this.parts.queue.close(this.#failure);
    else {
      this.reporter.report(this.#failure);
      void this.close();
    }
  }

  protected flushStorage(): Promise<void> {
    return this.#writes.hardStateWritten;
  }

  protected override closeDriver(): Promise<unknown> {
    return Promise.all([this.#stopServing(), super.closeDriver()]);
  }

  protected closeStorage(): Promise<unknown> {
    const { persistence, founding } = this.parts;
    const closing = persistence.close().then(() => this.#log.close());
    return founding === undefined ? closing : Promise.all([closing, founding.settled()]);
  }

  #stopServing(): Promise<void> {
    this.#phase = 'stopped';
    return this.parts.close();
  }
}

import { GraftError } from '../base/errors.ts';
import type { Incarnation } from '../base/messages.ts';
import type { NodeId } from '../base/names.ts';
import { diagnose } from '../base/remedies.ts';
import type { Shell } from '../election/node/shell.ts';
import { ownLocation } from '../runtime/process-identity.ts';
import { FoundingWatch } from '../storage/files/founding-watch.ts';
import { Backups } from './backup/backups.ts';
import { Backpressure, type SizedMap } from './capacity/backpressure.ts';
import { ReplicaCaches } from './capacity/caches.ts';
import type { ReplicaSpace } from './capacity/disk-space.ts';
import { isReplacedIn } from './core/membership/former-members.ts';
import { RaftGroup } from './core/raft/raft-group.ts';
import type { PostedRaftInput, RaftEffect } from './core/raft/raft-io.ts';
import { replacedDirectory } from './core/raft/replaced-directories.ts';
import type { ReplicaMessage } from './core/replication/messages.ts';
import type { ReplicaEnvironment } from './environment.ts';
import type { ReplicaLimits } from './limits/limits.ts';
import type { LogContent, ReplicaLog } from './log/replica-log.ts';
import { ApplyQueue } from './machine/apply-queue.ts';
import { type Persistence, SnapshotPersistence } from './machine/persistence.ts';
import { DatabasePersistence } from './machine/persistent/database-persistence.ts';
import { PersistentState } from './machine/persistent/persistent-state.ts';
import { isPersistent } from './machine/persistent/persistent-state-machine.ts';
import { type AppliedProposal, ReplicatedState } from './machine/replicated-state.ts';
import { checkLogFormat, type ReplicaSettings } from './options.ts';
import { ComparedMachine } from './peers/compared-machine.ts';
import { ReplicaPeers } from './peers/peers.ts';
import { ReplicaChannel } from './peers/replica-channel.ts';
import { MemberRequests } from './requests/members.ts';
import { Proposals } from './requests/proposals.ts';
import { Reads } from './requests/reads.ts';
import { Compactor } from './snapshots/compactor.ts';
import { LogRepair } from './snapshots/log-repair.ts';
import { MigrationTrim } from './snapshots/migration-trim.ts';
import { SnapshotAlarm } from './snapshots/snapshot-alarm.ts';
import { SnapshotReceiver } from './snapshots/snapshot-receiver.ts';
import { SnapshotSender } from './snapshots/snapshot-sender.ts';
import { logIdOf } from './wire/persistent-formats.ts';

/** What a replica starts from. */
interface ReplicaStart<Command, Result> {
  readonly options: ReplicaSettings<Command, Result>;
  readonly content: LogContent;
  readonly environment: ReplicaEnvironment;
  readonly incarnation: Incarnation;
}

/** What the parts need of their `ReplicaShell`. */
interface ShellPort extends Pick<Shell<RaftEffect, PostedRaftInput>, 'loop' | 'reporter'> {
  readonly group: RaftGroup;
  readonly log: ReplicaLog;
  readonly map: SizedMap | undefined;
  readonly receive: (message: ReplicaMessage) => void;
  readonly handOver: (to: NodeId) => void;
  readonly onFailure: (cause: unknown) => void;
}

/** Creates the core. @throws GraftError if the replica must not start on this log. */
export function createGroup<Command, Result>(start: ReplicaStart<Command, Result>): RaftGroup {
  const { options, content, environment, incarnation } = start;
  const { settings, clock, rng } = options;
  checkLogFormat(options, content);
  if (
    environment.policy.refusesReplacedLog &&
    isReplacedIn(content.voters, { voter: settings.id, storageId: content.storageId })
  ) {
    throw diagnose('VOTER_REPLACED', replacedDirectory(settings.id));
  }
  return new RaftGroup({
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
}

/** Creates, connects and closes the objects around a replica's core. `ReplicaShell` passes messages and effects to them. */
export class ReplicaParts<Command, Result> {
  readonly state: ReplicatedState<Command, Result>;
  readonly queue: ApplyQueue;
  readonly persistence: Persistence;
  /** Whether the machine is SQLite with the user's own `execute`, which the next release may change. */
  readonly hasOwnSql: boolean;

  readonly channel: ReplicaChannel;
  readonly peers: ReplicaPeers;
  readonly compared: ComparedMachine;
  readonly founding: FoundingWatch | undefined;

  readonly compactor: Compactor;
  readonly migrationTrim: MigrationTrim | undefined;
  readonly snapshotSender: SnapshotSender;
  readonly snapshotReceiver: SnapshotReceiver;
  readonly snapshotAlarm: SnapshotAlarm;
  readonly repair: LogRepair;

  readonly space: ReplicaSpace;
  readonly backpressure: Backpressure;
  readonly caches: ReplicaCaches;

  readonly proposals: Proposals<Result>;
  readonly reads: Reads;
  readonly members: MemberRequests;
  readonly backups: Backups;

  readonly #id: NodeId;
  readonly #limits: ReplicaLimits;
  #isClosed = false;

  constructor({ options, content, environment, incarnation }: ReplicaStart<Command, Result>, shell: ShellPort) {
    const { group, log, loop, reporter, map, receive, handOver, onFailure } = shell;
    const { settings, rpc, clock, signal, timeoutMs } = options;
    const { limits } = environment;
    const { id, membership } = settings;
    const channel = new ReplicaChannel({
      ...{ driver: rpc, cluster: membership.name, id, clock, signal, report: reporter.report, ended: onFailure },
      peers: [],
      group,
      receive,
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
        this.compared.applied(index);
        this.proposals.entryApplied(index, bytes);
        if (!this.#isClosed) limits.caches.applied(this.caches, bytes);
        this.migrationTrim?.check();
        environment.applied();
      },
    });
    this.persistence =
      state instanceof PersistentState
        ? new DatabasePersistence({ clock, environment, limits, log, queue, state })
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
      persistence: this.persistence,
      origin: incarnation,
      timeoutMs,
      limits,
      environment,
      map,
      isOpaque: map === undefined && environment.groupNumber !== 0,
    };
    this.peers = new ReplicaPeers({ rpc, joinAddresses: options.joinAddresses, ...deps });
    this.members = new MemberRequests({ rpc, ...deps });
    this.founding =
      options.foundingMark &&
      new FoundingWatch(options.foundingMark, {
        timer: loop.timer,
        reporter,
        hasCluster: () => group.replicator?.configuration.written?.isInForce === true,
        awaitsCluster: () => group.awaitsCluster,
        onMark: (isPresent) => loop.post({ kind: 'foundingMark', isPresent }),
      });
    this.channel = channel;
    this.state = state;
    this.queue = queue;
    this.reads = new Reads(deps, options.reads);
    this.compared = new ComparedMachine(deps, options.compareChecksums);
    this.snapshotSender = new SnapshotSender(deps, (error) => this.repair.onUnreadable(error));
    this.compactor = new Compactor({
      snapshotAfterBytes: options.snapshotAfterBytes,
      catchingUp: this.snapshotSender,
      comparison: options.compareChecksums ? this.compared.comparison : undefined,
      ...deps,
    });
    const isSqlite = state instanceof PersistentState && state.managed !== undefined;
    this.hasOwnSql = isSqlite && state.managed.hasOwnCommands();
    this.migrationTrim = isSqlite ? new MigrationTrim(deps, state, this.compactor) : undefined;
    this.space = environment.createSpace({
      compactor: this.compactor,
      snapshotAfterBytes: options.snapshotAfterBytes,
      onChecked: () => this.proposals.resume(),
      handOver,
      ...deps,
    });
    const { electionTimeoutMinMs } = settings.timings;
    this.backpressure = new Backpressure({ electionTimeoutMinMs, space: this.space, ...deps });
    this.proposals = new Proposals({
      backpressure: this.backpressure,
      reads: this.reads,
      comparison: this.compared.comparison,
      forward: options.forward,
      ...deps,
    });
    this.backups = new Backups({ cluster: membership.name, reads: this.reads, ...deps });
    this.snapshotReceiver = new SnapshotReceiver(deps);
    this.snapshotAlarm = new SnapshotAlarm(deps);
    this.repair = new LogRepair(deps, this.compactor, onFailure, handOver);
    const { proposals, compactor } = this;
    const { guard } = this.space;
    this.caches = new ReplicaCaches({ proposals, compactor, guard, checksums: state.checksums, ...deps });
    this.#id = id;
    this.#limits = limits;
  }

  /** Sends what is held back, before a closing leader hands over. */
  beforeClose(): void {
    this.proposals.beforeHandOver();
    // Followers ignore this term's commit notices afterwards, and the successor may close before it has sent its own.
    if (this.hasOwnSql) this.channel.flushNotices();
  }

  /** Rejects the pending calls, applies and sends nothing more, and closes the channel. */
  close(): Promise<void> {
    this.#isClosed = true;
    this.#limits.caches.forget(this.caches);
    this.proposals.close();
    this.compared.close();
    this.compactor.close();
    this.space.close();
    this.reads.close();
    this.members.close();
    this.queue.close(new GraftError('NODE_CLOSED', `replica ${this.#id} closed before it had the newest entries`));
    this.snapshotSender.close();
    return this.channel.close();
  }
}

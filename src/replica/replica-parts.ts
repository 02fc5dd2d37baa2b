import { GraftError } from '../base/errors.js';
import type { Incarnation } from '../base/messages.js';
import type { NodeId } from '../base/names.js';
import { diagnose } from '../base/remedies.js';
import type { Shell } from '../election/node/shell.js';
import { ownLocation } from '../runtime/process-identity.js';
import { FoundingWatch } from '../storage/files/founding-watch.js';
import { Backups } from './backup/backups.js';
import { Backpressure, type SizedMap } from './capacity/backpressure.js';
import { ReplicaCaches } from './capacity/caches.js';
import type { ReplicaSpace } from './capacity/disk-space.js';
import { isReplacedIn } from './core/membership/former-members.js';
import { RaftGroup } from './core/raft/raft-group.js';
import type { PostedRaftInput, RaftEffect } from './core/raft/raft-io.js';
import { replacedDirectory } from './core/raft/replaced-directories.js';
import type { ReplicaMessage } from './core/replication/messages.js';
import type { ReplicaEnvironment } from './environment.js';
import type { ReplicaLimits } from './limits/limits.js';
import type { LogContent, ReplicaLog } from './log/replica-log.js';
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
import { MemberRequests } from './requests/members.js';
import { Proposals } from './requests/proposals.js';
import { Reads } from './requests/reads.js';
import { Compactor } from './snapshots/compactor.js';
import { LogRepair } from './snapshots/log-repair.js';
import { MigrationTrim } from './snapshots/migration-trim.js';
import { SnapshotAlarm } from './snapshots/snapshot-alarm.js';
import { SnapshotReceiver } from './snapshots/snapshot-receiver.js';
import { SnapshotSender } from './snapshots/snapshot-sender.js';
import { logIdOf } from './wire/persistent-formats.js';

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

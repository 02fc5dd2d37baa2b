import type { GraftError } from '../base/errors.ts';
import type { Footprint } from '../base/host-vitals.ts';
import type { PreVoteRequest, Term } from '../base/messages.ts';
import type { NodeId } from '../base/names.ts';
import type { GroupProblem } from '../base/states.ts';
import type { Shell } from '../election/node/shell.ts';
import { type Clock, instantOf } from '../runtime/clock.ts';
import type { Permits } from '../runtime/concurrency.ts';
import type { Reporter } from '../runtime/reporter.ts';
import type { Waiting } from '../runtime/timeouts.ts';
import type { Backups } from './backup/backups.ts';
import { memberAt } from './core/membership/configuration.ts';
import type { MembershipView } from './core/membership/membership-view.ts';
import type { SeatList } from './core/membership/seats.ts';
import type { RaftGroup } from './core/raft/raft-group.ts';
import type { PostedRaftInput, RaftEffect } from './core/raft/raft-io.ts';
import type { LogIndex } from './core/replication/log.ts';
import type { MemberRequests } from './requests/members.ts';

/** The parts of a `ReplicaShell` that its control uses. */
interface ControlledShell extends Shell<RaftEffect, PostedRaftInput> {
  readonly group: RaftGroup;
  readonly parts: {
    readonly hasOwnSql: boolean;
    readonly members: MemberRequests;
    readonly backups: Backups;
    readonly proposals: { finish(): Promise<void> };
    readonly queue: { readonly applied: LogIndex };
    readonly compactor: { readonly snapshots: { readonly savedCommandIndex: number } };
    readonly caches: { footprint(machineScale: number): Footprint };
    beforeClose(): void;
  };
  readonly machineVersion: number;
  readonly hasJoined: boolean;
  readonly hasCallers: boolean;
  readonly failure: GraftError | undefined;
  release(): void;
  finishApplying(): Promise<void>;
}

/** Reads as the public replica does, and so waits for this instance's migrations. */
interface ReplicaReader {
  /** Set if the state machine has migrations. The gate is open once they are applied. */
  readonly migrations: { readonly isOpen: boolean } | undefined;
  read(options: Waiting): Promise<void>;
}

/**
 * All that the owner of a `ReplicaEnvironment` can see of a replica and do to it (docs/internals/groups.md, rule G1). Unlike
 * the public API, it shows the election of a withheld replica as it is.
 */
export class ReplicaControl {
  /** Set once the public replica has started. */
  reader: ReplicaReader | undefined;
  // Not a `#` field, so that simulations can check the state of the replica.
  private readonly shell: ControlledShell;
  readonly #clock: Clock;
  readonly #lastIndexAtStart: LogIndex;
  /** What {@link takeChange} saw last. */
  #seenList: unknown;
  #seenSleep: unknown;
  #seenFlags = 0;
  /** The end of the log when the replica was first seen to be a full member, or after a later truncation. */
  #filledUpTo: LogIndex = Number.POSITIVE_INFINITY;
  #isToldToYield = false;

  constructor(shell: ControlledShell, clock: Clock) {
    this.shell = shell;
    this.#clock = clock;
    this.#lastIndexAtStart = shell.group.replicator?.position.index ?? 0;
  }

  // ---------------------------------------------------------------- state

  view(): MembershipView {
    const { group } = this.shell;
    const { saved, own, isChanging = false } = group.replicator?.configuration ?? {};
    const { heartbeats, heir, priority, term } = group.elector;
    const isHeirBetter =
      heir !== undefined && heartbeats?.sleep !== undefined && (heartbeats.peer(heir)?.priority ?? 0) > priority;
    return {
      members: saved?.roster?.members ?? [],
      version: saved?.version ?? 0,
      role: saved && own && memberAt(saved, own)?.role,
      isChanging,
      isRemoved: group.isRemoved,
      hasApplied: this.#hasApplied,
      leaderTerm: this.isLeader && group.replicator?.readIndex !== undefined ? term : undefined,
      betterLeader: isHeirBetter ? heir : undefined,
    };
  }

  /** Whether the view, or the knowledge of a leader, may have changed since the last call. It is cheap enough for every step. */
  takeChange(): boolean {
    const { elector, replicator, isRemoved, isYielding } = this.shell.group;
    const list = replicator?.configuration.saved;
    const sleep = elector.heartbeats?.sleep;
    const flags =
      Number(elector.leader !== undefined) |
      (Number(replicator?.readIndex !== undefined) << 1) |
      (Number(replicator?.configuration.isChanging) << 2) |
      (Number(isRemoved) << 3) |
      (Number(isYielding) << 4) |
      (Number(this.#hasApplied) << 5) |
      (this.shell.machineVersion << 6);
    if (list === this.#seenList && sleep === this.#seenSleep && flags === this.#seenFlags) return false;
    this.#seenList = list;
    this.#seenSleep = sleep;
    this.#seenFlags = flags;
    return true;
  }

  get #hasApplied(): boolean {
    return this.shell.parts.queue.applied >= this.#lastIndexAtStart;
  }

  get commitIndex(): LogIndex {
    return this.shell.group.replicator?.commitIndex ?? 0;
  }

  /**
   * Whether it has yet to apply that entry. A leader's own entries do not count: overload would follow the leadership, and
   * drive it from host to host.
   */
  lagsBehind(index: LogIndex): boolean {
    const { elector, replicator } = this.shell.group;
    const { applied } = this.shell.parts.queue;
    return applied < index && !(this.isElected && replicator?.termOf(applied) === elector.term);
  }

  /** Whether it has begun to take messages. */
  get hasJoined(): boolean {
    return this.shell.hasJoined;
  }

  get isOpen(): boolean {
    return this.shell.isOpen;
  }

  /** The error that has ended it. */
  get failure(): GraftError | undefined {
    return this.shell.failure;
  }

  /** Whether a proposal or a read waits for the leader, or `untilLeader()` for the release of a withheld replica. */
  get hasCallers(): boolean {
    return this.shell.hasCallers;
  }

  /** Whether the program has called `lead()`. */
  get hasWork(): boolean {
    return this.shell.eligibility.work !== 'none';
  }

  get hasLeader(): boolean {
    const { leader, heartbeats } = this.shell.elector;
    return leader !== undefined || heartbeats !== undefined;
  }

  /** Whether it is a voter, and rejects that candidate because of its log. */
  isAheadOf(request: PreVoteRequest): boolean {
    const { group } = this.shell;
    return group.replicator?.configuration.isVoter === true && !group.grantsVote(request);
  }

  /** Whether it holds the lease. */
  get isLeader(): boolean {
    return this.shell.elector.isLeader(instantOf(this.#clock));
  }

  /** Whether it has the role of leader. The lease may have expired since its last step. */
  get isElected(): boolean {
    return this.shell.elector.state === 'LEADER';
  }

  get savedCommandIndex(): number {
    return this.shell.parts.compactor.snapshots.savedCommandIndex;
  }

  get isSuccessor(): boolean {
    return this.shell.elector.isHeir;
  }

  /** Whether covers stand in for its heartbeats or its election timer (rule G8, idle groups). */
  get isResting(): boolean {
    return this.shell.elector.isResting;
  }

  /** Whether it was recovered, and its old cluster works or may still work (rule 43, recovery). */
  get isYielding(): boolean {
    return this.shell.group.isYielding;
  }

  /** Whether its log has not caught up since it was created. */
  get isFilling(): boolean {
    const configuration = this.shell.group.replicator?.configuration;
    return configuration !== undefined && !configuration.isVoter && configuration.ownMember?.role !== 'learner';
  }

  get #isFilled(): boolean {
    if (this.isFilling) return false;
    this.#filledUpTo = Math.min(this.#filledUpTo, this.shell.group.replicator?.position.index ?? this.#filledUpTo);
    return this.shell.parts.queue.applied >= this.#filledUpTo;
  }

  /**
   * Estimates the heap and disk space that it takes. With `isFilled`, it has applied all that it was filled with, so the
   * estimate is that of the whole group.
   * @param machineScale corrects the heap of a custom state machine.
   */
  footprint(machineScale: number): Footprint & { readonly isFilled: boolean } {
    return { isFilled: this.#isFilled, ...this.shell.parts.caches.footprint(machineScale) };
  }

  /** The voters, if it is one of them. */
  get electorate(): readonly NodeId[] | undefined {
    const { elector, replicator } = this.shell.group;
    return replicator?.configuration.isVoter ? elector.electorate.voters : undefined;
  }

  /** The newest committed configuration. Undefined while the log is closed after a failure. */
  get committed(): SeatList | undefined {
    const saved = this.shell.group.replicator?.configuration.saved;
    return saved?.isInForce ? saved : undefined;
  }

  get members(): Pick<MemberRequests, 'peek' | 'applyStep'> {
    return this.shell.parts.members;
  }

  /** The duration of the longest lease grant that this replica, or its previous process, may have outstanding. */
  get longestGrantMs(): number | undefined {
    return this.shell.elector.storedGrantMs;
  }

  get clusterId(): number {
    return this.shell.group.clusterId;
  }

  get machineVersion(): number {
    return this.shell.machineVersion;
  }

  get problem(): GroupProblem | undefined {
    const { elector, isSettled } = this.shell.group;
    const { heartbeats, electorate, settings, leader } = elector;
    if (leader === undefined) return 'noLeader';
    if (heartbeats === undefined) return isSettled ? undefined : 'catchingUp';
    return electorate.voters?.some((id) => id !== settings.id && heartbeats.isSilent(id)) ? 'voterSilent' : undefined;
  }

  /** Whether another member sends this replica heartbeats, or responds to them. */
  isInContactWith(id: NodeId): boolean {
    const { heartbeats, leader, settings } = this.shell.elector;
    return id !== settings.id && (heartbeats === undefined ? id === leader : !heartbeats.isSilent(id));
  }

  /** Whether it is a candidate, or leads and has a reachable successor. */
  needsHandOver(isReachable: (id: NodeId) => boolean): boolean {
    const { elector } = this.shell;
    return elector.state === 'CANDIDATE' || elector.heirs().some(isReachable);
  }

  get reporter(): Pick<Reporter, 'report' | 'log' | 'warn'> {
    return this.shell.reporter;
  }

  get backups(): Pick<Backups, 'create'> {
    return this.shell.parts.backups;
  }

  // ---------------------------------------------------------------- commands

  /** Has the core campaign, handle the deadlines that the environment has suspended, or read its covers again. */
  post(kind: 'campaign' | 'deadline' | 'covers'): void {
    this.shell.loop.post({ kind });
  }

  /** Call it when `isWithheld` of the environment has become false. */
  release(): void {
    this.shell.release();
  }

  /** Transfers for balancing, and so not to a slow disk. @throws GraftError `NO_HEIR`, `NO_SUCCESSOR`. */
  async transfer(to: NodeId): Promise<void> {
    await this.shell.transfer(this.shell.term, to, { isBalancing: true });
  }

  /** While this is set, the replica neither leads nor campaigns. It goes on voting. */
  setYielding(isYielding: boolean): void {
    if (isYielding === this.#isToldToYield) return;
    this.#isToldToYield = isYielding;
    this.shell.eligibility.setAvailable(!isYielding);
  }

  /**
   * Stops the work under `lead()` for good, and waits up to `drainTimeoutMs` for it. Then gives up leadership for good, if a
   * successor is reachable. Only the transfer takes a permit, so that all groups of a host drain at once.
   */
  async handOver(reason: string, permits: Permits, isReachable: (id: NodeId) => boolean): Promise<void> {
    await this.shell.leaderTasks.stop(reason, undefined);
    const release = await permits.acquire();
    await this.#stepDown(isReachable).finally(release);
  }

  async #stepDown(isReachable: (id: NodeId) => boolean): Promise<void> {
    const { elector, eligibility, leadershipTransfer, term } = this.shell;
    this.shell.parts.beforeClose();
    if (!elector.heirs().some(isReachable)) return;
    await leadershipTransfer.stepDown(term);
    eligibility.noteClosing();
  }

  /** Waits for the outcomes of this replica's commands. A host calls it while its links can still deliver commits. */
  finishProposals(): Promise<void> {
    const { shell } = this;
    const finished = shell.parts.proposals.finish();
    return shell.parts.hasOwnSql ? finished.then(() => shell.finishApplying()) : finished;
  }

  /**
   * Closes the election without a transfer, where no successor could take over. Work under `lead()` is aborted.
   * @returns its last term.
   */
  endElection(): Term {
    this.shell.loop.post({ kind: 'close' });
    return this.shell.elector.term;
  }

  close(): Promise<void> {
    return this.shell.close();
  }
}

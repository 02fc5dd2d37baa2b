import type { PreVoteRequest } from '../../base/messages.ts';
import type { GroupNumber, NodeId } from '../../base/names.ts';
import type { Administered } from '../../replica/admin.ts';
import type { DiskSpaceDeps, ReplicaSpace } from '../../replica/capacity/disk-space.ts';
import type { StartedOptions } from '../../replica/environment.ts';
import type { DatabaseLocation, ResumeDatabase } from '../../replica/machine/persistent/managed-database.ts';
import type { ReplicaPolicy } from '../../replica/policy.ts';
import type { ReplicaControl } from '../../replica/replica-control.ts';
import type { Clock, Timer } from '../../runtime/clock.ts';
import type { HostDisk } from '../capacity/host-disk.ts';
import type { HostLimits } from '../capacity/host-limits.ts';
import { LeaderSlots } from '../capacity/leader-slots.ts';
import { type HostTask, RANK, type Rank, type RationedQueue } from '../capacity/rationed-queue.ts';
import type { HostVersions } from '../catalogue/host-versions.ts';
import type { GroupCovers } from '../core/covers/group-covers.ts';
import { preferenceOrder } from '../core/preference-order.ts';
import type { HostLinks } from '../links/host-links.ts';
import { type DriverOwner, GroupDriver } from './group-driver.ts';
import { type StartCheck, wrongStart } from './start-check.ts';

const POLICY: ReplicaPolicy = Object.freeze({
  comparesLazily: true,
  refusesReplacedLog: false,
  joinsWithBackoff: true,
});

/** A copy is behind if a committed entry waits this long to be applied. That must show before balancing begins, after 3 s. */
const MAX_APPLY_LAG_MS = 1_000;

/** What all runs of a host share. */
export interface RunContext {
  readonly id: NodeId;
  readonly clock: Clock;
  readonly links: HostLinks;
  readonly limits: HostLimits;
  readonly peerVersions: HostVersions;
  readonly disk: HostDisk;
  /** The groups without a leader. */
  readonly elections: RationedQueue<GroupRun>;
  /** Starts, catch-ups, and changes that wake a leader. */
  readonly work: RationedQueue<HostTask>;
  /** How long a caller's interest in a group is remembered. */
  readonly awaitedForMs: number;
  /** How long a group that starts leaves its first election to the preferred host. */
  readonly headStartMs: number;
  isReachable(id: NodeId): boolean;
}

/** The copy to which a run belongs. */
export interface RunListener {
  readonly number: GroupNumber;
  readonly turn: number;
  readonly preferredLeader: NodeId | undefined;
  /** Called after each input of the replica. */
  onStep(replica: ReplicaControl): void;
  /** The replica's view may have changed. */
  onChange(): void;
  admits(id: NodeId): boolean;
  promotes(id: NodeId): boolean;
  mayBeOn(host: NodeId): boolean;
  openDatabase(location: DatabaseLocation | undefined, resume: ResumeDatabase): Promise<void>;
  /** Never rejects. */
  onClosing(run: GroupRun): Promise<void>;
}

/**
 * One run of a group's replica on a host, from its start until it closes. While the group has no leader, the run lets it
 * campaign only during a turn in the host's queue (docs/internals/groups.md, rule G11, rationing).
 */
export class GroupRun implements DriverOwner {
  readonly driver: GroupDriver;
  readonly covers: GroupCovers;
  readonly stoppedAtMs: number;
  readonly startedAtMs: number;
  /** Undefined until the log has been read. */
  replica: ReplicaControl | undefined;
  /** Set while the user's `start` function runs. */
  startCheck: StartCheck | undefined;
  readonly #context: RunContext;
  readonly #listener: RunListener;
  /** `quiet` while there is a leader. `retrying` after a turn without success, when no caller moves it forward. */
  #state: 'quiet' | 'seeking' | 'retrying' | 'closed' = 'quiet';
  #awaitedUntilMs = Number.NEGATIVE_INFINITY;
  #hasHadLeader = false;
  #headStart: Timer | undefined;
  /** False during the start, whose reads come from no caller. */
  isServing = false;
  isWithheld = false;
  hasNoPredecessor = false;
  #slots: LeaderSlots | undefined;
  #isPreferenceQueued = false;
  /** A copy with a backlog to apply is the last choice for leading and for calls (rule G13, balance). */
  isBehind = false;
  #backlogCheck: Timer | undefined;

  constructor(context: RunContext, listener: RunListener, stoppedAtMs: number) {
    this.#context = context;
    this.#listener = listener;
    this.stoppedAtMs = stoppedAtMs;
    this.startedAtMs = context.clock.nowMs();
    this.covers = context.links.beats.attach(listener.number, listener.turn);
    this.covers.preferredLeader = listener.preferredLeader;
    this.driver = new GroupDriver(this, context.links, listener.number);
  }

  get groupNumber(): GroupNumber {
    return this.#listener.number;
  }

  get policy(): ReplicaPolicy {
    return POLICY;
  }

  isReachable(id: NodeId): boolean {
    return this.covers.isReachable(id);
  }

  get slots(): LeaderSlots | undefined {
    this.#slots ??= this.replica && new LeaderSlots(this.#context.work, this.replica);
    return this.#slots;
  }

  get gate(): RunListener {
    return this.#listener;
  }

  mayBeOn(host: NodeId): boolean {
    return this.#listener.mayBeOn(host);
  }

  /** Follows the catalogue's choice of a leader, and the backlog. A new priority wakes the group, so a resting one waits for a slot. */
  updatePreference(): void {
    const { preferredLeader, isBehind } = this.covers;
    const isCurrent = preferredLeader === this.#listener.preferredLeader && isBehind === this.isBehind;
    if (this.#isPreferenceQueued || isCurrent) return;
    const update = (): void => {
      this.#isPreferenceQueued = false;
      this.covers.preferredLeader = this.#listener.preferredLeader;
      this.covers.isBehind = this.isBehind;
      if (this.replica?.hasJoined) this.replica.post('covers');
      this.#listener.onChange();
    };
    this.#isPreferenceQueued = true;
    if (this.replica?.isResting) void this.slots?.run(this.isBehind ? RANK.first : RANK.last, undefined, update);
    else update();
  }

  #watchBacklog(replica: ReplicaControl): void {
    const { commitIndex } = replica;
    if (this.#backlogCheck !== undefined || !(this.isBehind || replica.lagsBehind(commitIndex))) return;
    this.#backlogCheck = this.#context.clock.setTimer(MAX_APPLY_LAG_MS, () => {
      this.#backlogCheck = undefined;
      this.isBehind = replica.lagsBehind(commitIndex);
      this.#watchBacklog(replica);
      this.updatePreference();
    });
  }

  /** The group's restore is committed. */
  release(): void {
    this.isWithheld = false;
    this.replica?.release();
  }

  applied(): void {
    if (this.isWithheld) this.#listener.onChange();
  }

  status(): Record<string, never> {
    return {};
  }

  administered(own: Administered): Administered {
    return own;
  }

  get peerVersions(): HostVersions {
    return this.#context.peerVersions;
  }

  get limits(): HostLimits {
    return this.#context.limits;
  }

  /** Groups with a waiting caller come first, then those that this host is meant to lead. */
  get rank(): Rank {
    if (this.#context.clock.nowMs() < this.#awaitedUntilMs) return RANK.awaited;
    if (this.#hasHadLeader && this.replica?.hasCallers === true) return RANK.awaited;
    return this.replica?.isSuccessor === true || this.#isFirstChoice ? RANK.first : RANK.normal;
  }

  /** Whether this is the preferred host, among the reachable ones, of a group whose leader it has yet to meet. */
  get #isFirstChoice(): boolean {
    const voters = this.#hasHadLeader ? undefined : this.replica?.electorate;
    if (voters === undefined) return false;
    return (
      preferenceOrder(voters, this.#listener.turn, this.covers.preferredLeader).find((id) =>
        this.#context.isReachable(id),
      ) === this.#context.id
    );
  }

  checkOptions(options: StartedOptions): void {
    if (this.startCheck === undefined) throw wrongStart('has ended, so its options can start no replica');
    this.startCheck.checkOptions(options);
  }

  createSpace(deps: DiskSpaceDeps): ReplicaSpace {
    return this.#context.disk.createSpace(this.#listener.number, deps);
  }

  openDatabase(location: DatabaseLocation | undefined, resume: ResumeDatabase): Promise<void> {
    return this.#listener.openDatabase(location, resume);
  }

  attach(replica: ReplicaControl): void {
    this.replica = replica;
  }

  stepped(): boolean {
    const { replica } = this;
    if (replica === undefined || this.#state === 'closed') return true;
    this.#listener.onStep(replica);
    this.#slots?.onStep();
    this.#watchBacklog(replica);
    if (replica.takeChange()) this.#listener.onChange();
    const { elections, clock, headStartMs } = this.#context;
    // A leader's timers always run, since the loss of a lease must not wait.
    if (replica.hasLeader) {
      this.#hasHadLeader = true;
      // A turn lasts until the group costs nothing any more.
      if (this.#state !== 'quiet' && (replica.isResting || !elections.isActive(this))) this.#leaveQueue('quiet');
      return true;
    }
    if (this.#state === 'quiet') {
      this.#state = 'seeking';
      const { rank } = this;
      if (this.#hasHadLeader || rank !== RANK.normal) elections.request(this, rank);
      else this.#headStart = clock.setTimer(headStartMs, () => elections.request(this, this.rank));
      if (this.#hasHadLeader && replica.hasCallers) this.driver.sendAwaited();
    }
    // A copy that joins a restore cannot campaign, and has to repeat its hello if the first copy was not running yet.
    return elections.isActive(this) || !replica.isOpen || (this.isWithheld && replica.isFilling);
  }

  called(): void {
    if (this.isServing) this.limits.clientRequests += 1;
    if (this.isWithheld) this.#listener.onChange();
    if (this.#state === 'quiet' || !this.isServing || this.#context.clock.nowMs() < this.#awaitedUntilMs) return;
    this.onAwaited();
    this.driver.sendAwaited();
  }

  onAwaited(): void {
    const { clock, elections, awaitedForMs } = this.#context;
    this.#awaitedUntilMs = clock.nowMs() + awaitedForMs;
    if (this.#state === 'seeking') elections.request(this, RANK.awaited);
  }

  /** This copy may be the only one that can win, so it runs its overdue election timer while the candidate holds a slot. */
  onPreVote(request: PreVoteRequest): void {
    if (this.replica?.hasLeader === false && this.replica.isAheadOf(request)) this.replica.post('deadline');
  }

  /** The group's turn in the queue has come. */
  beginTurn(): void {
    const isEager = this.#isFirstChoice && this.#state === 'seeking';
    this.replica?.post(isEager ? 'campaign' : 'deadline');
  }

  /** A group that lacks a quorum goes to the back, or its callers could starve all others. */
  endTurn(): void {
    if (this.replica?.hasLeader) this.#state = 'quiet';
    else {
      this.#state = 'retrying';
      this.#context.elections.request(this, RANK.last);
    }
  }

  /** Another host has come back, so a group that has failed may succeed now. */
  retryInOrder(): void {
    if (this.#state !== 'retrying') return;
    this.#state = 'seeking';
    this.#context.elections.request(this, this.rank);
  }

  onDriverClosed(): void {
    this.#leaveQueue('closed');
    this.#backlogCheck?.cancel();
    this.#context.links.beats.detach(this.#listener.number);
    this.#slots?.release();
    void this.#listener.onClosing(this);
  }

  #leaveQueue(state: 'quiet' | 'closed'): void {
    this.#state = state;
    this.#headStart?.cancel();
    this.#headStart = undefined;
    this.#context.elections.release(this);
  }
}

import { GraftError } from '../base/errors.js';
import type { GroupNumber, NodeId } from '../base/names.js';
import type { RosterMember } from '../core/membership/seats.js';
import type { HostedReplica } from '../replica/environment.js';
import type { Clock, Timer } from '../runtime/clock.js';
import type { Catalogue, Placement } from './catalogue.js';
import { RANK, type Rank, type RationedQueue } from './rationed-queue.js';

/** A task in a host's queue for starts and upkeep. */
export interface HostTask {
  begin(): void;
  /** Whether it keeps its slot beyond one turn. */
  readonly isAdvancing: boolean;
}

export interface UpkeepContext {
  readonly clock: Clock;
  readonly catalogue: Catalogue;
  readonly work: RationedQueue<HostTask>;
  readonly balance: boolean;
  isReachable(id: NodeId): boolean;
}

/** One call of `ReplicaMembers`. */
export interface MemberStep {
  readonly action: 'remove' | 'promote' | 'demote';
  readonly id: NodeId;
}

/** How long the preferred host must have covered a group before it gets the leadership (rule G13, balance). */
const BALANCE_AFTER_MS = 3_000;
const RETRY_AFTER_MS = 1_000;

/**
 * Returns the next change that brings a group's members closer to its placement (docs/internals/groups.md, rule G17, members
 * follow). Hosts that are missing join by themselves. A vote is taken only once they have theirs, so that the group never
 * has fewer copies than before. A host that is leaving does not wait for one that is down.
 */
function nextMemberStep(
  members: readonly RosterMember[],
  placement: Placement,
  hosts: { isStaying(id: NodeId): boolean; isReachable(id: NodeId): boolean },
): MemberStep | undefined {
  const roleOf = (id: NodeId): string | undefined => members.find((member) => member.id === id)?.role;
  const voters = [...placement].filter(([, role]) => role === 'voter').map(([id]) => id);
  const learner = voters.find((id) => roleOf(id) === 'learner');
  if (learner !== undefined) return { action: 'promote', id: learner };
  const missing = voters.filter((id) => roleOf(id) !== 'voter');
  if (missing.length === voters.length) return undefined;
  const surplus = members.find(({ id, role }) => {
    if (placement.get(id) === 'voter' || placement.get(id) === role) return false;
    return role !== 'voter' || !missing.some((other) => hosts.isStaying(id) || hosts.isReachable(other));
  });
  return surplus && { action: placement.has(surplus.id) ? 'demote' : 'remove', id: surplus.id };
}

/**
 * What a host does for a group while it leads it: makes its members follow the catalogue, hands it to its preferred host,
 * and tells it of a host that has died. All of that takes a turn in the host's queue.
 */
export class Upkeep implements HostTask {
  readonly #context: UpkeepContext;
  readonly #group: { readonly name: string; readonly number: GroupNumber };
  readonly #replica: HostedReplica;
  /** The configuration and the sleep that were last considered. */
  #list: unknown;
  #sleep: unknown;
  #timer: Timer | undefined;
  #isBalanceDue = false;
  #isWorking = false;
  #isStopped = false;

  constructor(
    context: UpkeepContext,
    group: { readonly name: string; readonly number: GroupNumber },
    replica: HostedReplica,
  ) {
    this.#context = context;
    this.#group = group;
    this.#replica = replica;
  }

  get isAdvancing(): boolean {
    return this.#isWorking;
  }

  /** Called after each input of the leader. */
  onStep(): void {
    if (this.#isWorking) return;
    const { elector, replicator } = this.#replica.group;
    const list = replicator?.configuration.saved;
    const sleep = elector.heartbeats?.sleep;
    if (list === this.#list && sleep === this.#sleep) return;
    this.#list = list;
    this.#sleep = sleep;
    if (sleep !== undefined) this.#context.work.release(this);
    this.#isBalanceDue = false;
    this.#setTimer(sleep !== undefined && this.#betterLeader !== undefined ? BALANCE_AFTER_MS : undefined);
    this.review();
  }

  /** Checks the members against the catalogue. */
  review(): void {
    if (this.#memberStep !== undefined) this.request(RANK.normal);
  }

  request(rank: Rank): void {
    if (this.#isStopped) return;
    const { work } = this.#context;
    // The queue ignores a task that has a slot, and a leader that is awake may keep its slot for ever.
    if (!this.#isWorking && work.isActive(this)) work.release(this);
    work.request(this, rank);
  }

  begin(): void {
    void this.#work();
  }

  /** The leadership has ended. */
  stop(): void {
    this.#isStopped = true;
    this.#setTimer(undefined);
    this.#context.work.release(this);
  }

  get #betterLeader(): NodeId | undefined {
    const { heartbeats, heir, priority } = this.#replica.elector;
    const heirPriority = heir === undefined ? 0 : (heartbeats?.peer(heir)?.priority ?? 0);
    return this.#context.balance && heirPriority > priority ? heir : undefined;
  }

  get #memberStep(): MemberStep | undefined {
    const { catalogue, isReachable } = this.#context;
    const listing = catalogue.machine.listings.get(this.#group.name);
    const members = this.#replica.group.replicator?.configuration.saved?.roster?.members;
    if (!catalogue.isCurrent || listing?.number !== this.#group.number || members === undefined) return undefined;
    const isStaying = (id: NodeId): boolean => catalogue.placementOf({}).has(id);
    return nextMemberStep(members, catalogue.placementOf(listing), { isStaying, isReachable });
  }

  #setTimer(delayMs: number | undefined): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    if (delayMs === undefined || this.#isStopped) return;
    this.#timer = this.#context.clock.setTimer(delayMs, () => {
      this.#isBalanceDue = true;
      this.request(RANK.last);
    });
  }

  async #work(): Promise<void> {
    const replica = this.#replica;
    this.#isWorking = true;
    const isBalanceDue = this.#isBalanceDue;
    replica.loop.post({ kind: 'covers' });
    try {
      // This host's catalogue may be behind, and lack a host that has just joined the group.
      if (this.#memberStep !== undefined) await this.#context.catalogue.read();
      for (let step = this.#memberStep; step !== undefined && !this.#isStopped; step = this.#memberStep) {
        await replica.members[step.action](step.id);
      }
      const to = isBalanceDue && replica.elector.heartbeats?.sleep !== undefined ? this.#betterLeader : undefined;
      if (to !== undefined) await replica.transfer(replica.term, to);
      // A leader that was woken keeps its slot until it sleeps again.
      if (replica.elector.heartbeats?.sleep !== undefined) this.#context.work.release(this);
    } catch (error) {
      // A change that lacks a quorum shows in the status, and is tried again.
      if (!(error instanceof GraftError)) throw error;
      this.#context.work.release(this);
      this.#setTimer(RETRY_AFTER_MS);
    } finally {
      this.#isWorking = false;
    }
    // The leader may have fallen asleep meanwhile, and then takes no further step.
    if (!this.#isStopped) this.onStep();
  }
}

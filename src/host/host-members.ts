import { GraftError } from '../base/errors.js';
import { type NodeId, parseNodeId } from '../base/names.js';
import { invalidOption } from '../base/options.js';
import type { ReplicaMember } from '../base/states.js';
import { planChange } from '../core/membership/plan-change.js';
import { MAX_MEMBERS, rosterOf } from '../core/membership/roster.js';
import type { HostedReplica } from '../replica/environment.js';
import type { AddMemberOptions, ReplicaMembers, UpdateMemberOptions } from '../replica/members.js';
import type { Clock } from '../runtime/clock.js';
import { timePassed, type Waiting } from '../runtime/timeouts.js';
import type { Catalogue } from './catalogue.js';
import type { Retirement } from './catalogue-machine.js';

export interface HostMembersDeps {
  readonly id: NodeId;
  readonly clock: Clock;
  readonly catalogue: Catalogue;
  readonly timeoutMs: number;
  /** This host's replica of a group, if it runs. */
  replicaOf(name: string): HostedReplica | undefined;
}

const POLL_MS = 100;

/**
 * The hosts of a cluster. They are the members of the catalogue, except that a removal takes three steps
 * (docs/internals/groups.md, rule G18, removing a host). A host that left the catalogue first would close, and might take
 * the quorum of groups with it.
 *
 * 1. The catalogue marks the host as retiring, so the leader of each group removes it.
 * 2. Each other host confirms when all of its groups have done that.
 * 3. Once every group is confirmed for, the catalogue's leader removes the host.
 */
export class HostMembers implements ReplicaMembers {
  readonly #deps: HostMembersDeps;
  #isAdvancing = false;

  constructor(deps: HostMembersDeps) {
    this.#deps = deps;
  }

  get #members(): ReplicaMembers {
    return this.#deps.catalogue.replica.members;
  }

  list(options?: Waiting): Promise<readonly ReplicaMember[]> {
    return this.#members.list(options);
  }

  peek(): readonly ReplicaMember[] {
    return this.#members.peek();
  }

  /** Also cancels a removal that has not ended. */
  async add(id: string, options?: AddMemberOptions): Promise<void> {
    await this.#members.add(id, options);
    await this.#deps.catalogue.propose({ op: 'release', id: parseNodeId(id) }, { signal: options?.signal });
  }

  update(id: string, options: UpdateMemberOptions): Promise<void> {
    return this.#members.update(id, options);
  }

  promote(id: string, options?: Waiting): Promise<void> {
    return this.#members.promote(id, options);
  }

  demote(id: string, options?: Waiting): Promise<void> {
    return this.#members.demote(id, options);
  }

  async remove(...given: readonly string[]): Promise<void> {
    const { catalogue, clock, timeoutMs } = this.#deps;
    if (given.length === 0 || given.length > MAX_MEMBERS) {
      throw invalidOption('the number of ids to remove', given.length, `give 1 to ${MAX_MEMBERS}`);
    }
    const ids = given.map((id) => parseNodeId(id));
    const endsAtMs = clock.nowMs() + timeoutMs;
    const { retirements } = await catalogue.read();
    const remaining = (): NodeId[] => ids.filter((id) => catalogue.hosts.some((host) => host.id === id));
    const change = { action: 'remove', ids: [...new Set([...ids, ...retirements.keys()])], role: 'voter' } as const;
    const plan = catalogue.list && planChange(rosterOf(catalogue.list), { ...change, address: undefined });
    // The catalogue has the right errors for unknown ids and for the last voter.
    if (plan?.kind !== 'step') return await this.#members.remove(...change.ids);
    // Another removal may have begun since the read, so the catalogue checks again that a voter stays.
    const voters = catalogue.hosts.filter(({ role }) => role === 'voter').map(({ id }) => id);
    await catalogue.propose({ op: 'retire', ids: remaining(), voters });
    // A removed host gets no further configuration, so it knows of its own removal, but not of any that follow.
    const { group } = catalogue.shell;
    while (remaining().some((id) => id !== this.#deps.id || !group.isRemoved)) {
      if (clock.nowMs() >= endsAtMs || !catalogue.shell.isOpen) throw this.#unfinished(remaining());
      await timePassed(clock, POLL_MS);
    }
  }

  /** Takes the next step of each removal. Call it periodically; what fails is tried again. */
  advance(): void {
    const { catalogue } = this.#deps;
    if (this.#isAdvancing || catalogue.machine.retirements.size === 0 || !catalogue.isCurrent) return;
    this.#isAdvancing = true;
    const steps = [...catalogue.machine.retirements.values()].map((retirement) => this.#advance(retirement));
    void Promise.allSettled(steps).then(() => {
      this.#isAdvancing = false;
    });
  }

  async #advance({ id, confirmedBy }: Retirement): Promise<void> {
    const { catalogue, id: own } = this.#deps;
    const leads = catalogue.replica.election.isLeader();
    if (!catalogue.hosts.some((host) => host.id === id)) {
      if (leads) await catalogue.propose({ op: 'release', id });
    } else if (leads && this.isConfirmedForAll(confirmedBy)) await this.#members.remove(id);
    else if (!confirmedBy.includes(own) && this.#mayConfirm(id)) {
      await catalogue.propose({ op: 'confirm', id, by: own });
    }
  }

  /** Rule G18: one host of each group has seen the removal committed. */
  protected isConfirmedForAll(confirmedBy: readonly NodeId[]): boolean {
    const { catalogue } = this.#deps;
    return [...catalogue.machine.listings.values()].every((listing) => {
      const placement = catalogue.placementOf(listing);
      return confirmedBy.some((id) => placement.has(id));
    });
  }

  /** A host that is still joining has no groups yet, and would confirm for all that it is about to get. */
  #mayConfirm(id: NodeId): boolean {
    const { catalogue, id: own } = this.#deps;
    return catalogue.placementOf({}).has(own) && this.#countGroupsWith([id]) === 0;
  }

  /** Counts the groups on this host that have one of these members, or whose members it does not know yet. */
  #countGroupsWith(ids: readonly NodeId[]): number {
    const { catalogue, id: own, replicaOf } = this.#deps;
    let count = 0;
    for (const listing of catalogue.machine.listings.values()) {
      if (!catalogue.placementOf(listing).has(own)) continue;
      const configuration = replicaOf(listing.name)?.group.replicator?.configuration;
      const members = configuration?.ownMember && configuration.saved?.roster?.members;
      if (members === undefined || members.some(({ id }) => ids.includes(id))) count += 1;
    }
    return count;
  }

  #unfinished(ids: readonly NodeId[]): GraftError {
    const count = this.#countGroupsWith(ids);
    const progress = count > 0 ? `: ${count} groups of this host still have it as a member` : '';
    const text = `the removal of ${ids.join(', ')} has not ended within ${this.#deps.timeoutMs} ms${progress}`;
    const advice = 'It goes on, so keep that host running, and repeat this to wait. Adding the host again cancels it';
    return new GraftError('OUTCOME_UNKNOWN', `${text}. ${advice}`);
  }
}

import { GraftError } from '../../base/errors.ts';
import { describe, type NodeId, parseNodeId } from '../../base/names.ts';
import { invalidOption } from '../../base/options.ts';
import type { ReplicaMember } from '../../base/states.ts';
import { planChange } from '../../replica/core/membership/plan-change.ts';
import { MAX_MEMBERS, rosterOf } from '../../replica/core/membership/roster.ts';
import {
  type AddMemberOptions,
  memberChangeError,
  type ReplicaMembers,
  type UpdateMemberOptions,
} from '../../replica/requests/members.ts';
import type { Waiting } from '../../runtime/timeouts.ts';
import { warn } from '../../runtime/warnings.ts';
import { nameSome } from '../core/catalogue-state.ts';
import { obstacleOf, removalRefusal } from '../core/refusals.ts';
import { groupsInTheWay } from '../core/removal-rules.ts';
import { closedDuring, confirmReachability, type HostParts, lastingRefusal } from '../host-parts.ts';

/**
 * The hosts of a cluster. They are the members of the catalogue, except that a removal only marks the host as retiring, and
 * then waits for the core to complete it (docs/internals/groups.md, rule G18, removing a host).
 */
export class HostMembers<Group> implements ReplicaMembers {
  readonly #host: HostParts<Group>;

  constructor(host: HostParts<Group>) {
    this.#host = host;
  }

  get #members(): ReplicaMembers {
    return this.#host.catalogue.replica.members;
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
    await this.#host.catalogue.propose(
      { op: 'release', id: parseNodeId(id), stays: true },
      { signal: options?.signal },
    );
    // The removal may have ended between those two steps.
    if (!this.#host.catalogue.hosts.some((host) => host.id === id)) await this.#members.add(id, options);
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
    const { catalogue, facts, reconciler, settings } = this.#host;
    if (given.length === 0 || given.length > MAX_MEMBERS) {
      throw invalidOption('the number of ids to remove', given.length, `give 1 to ${MAX_MEMBERS}`);
    }
    const ids = given.map((id) => parseNodeId(id));
    await confirmReachability(this.#host);
    const { retirements } = await catalogue.read();
    const remaining = (): NodeId[] => ids.filter((id) => catalogue.hosts.some((host) => host.id === id));
    const leaving = [...new Set([...ids, ...retirements.keys()])];
    const change = { action: 'remove', ids: leaving, role: 'voter', address: undefined } as const;
    const plan = catalogue.list && planChange(rosterOf(catalogue.list), change);
    if (plan?.kind === 'done') return;
    // The request must not go to the catalogue's leader for its error. After a concurrent add() or promotion, it would be
    // valid there, and remove hosts that are not drained.
    if (plan?.kind === 'refused') throw memberChangeError({ outcome: plan.reason, ids: plan.ids }, change, 0);
    await this.#warnOfUnreportedLoss(remaining());
    const refusal = await lastingRefusal(this.#host, () => removalRefusal(facts, remaining()));
    if (refusal !== undefined) throw refusal;
    // Another removal may have begun since the read, so the catalogue checks again that a voter stays.
    const voters = catalogue.hosts.filter(({ role }) => role === 'voter').map(({ id }) => id);
    await catalogue.propose({ op: 'retire', ids: remaining(), voters });
    // A removed host gets no further configuration, so it knows of its own removal, but not of any that follow.
    const isDone = (): boolean => remaining().every((id) => id === facts.id && catalogue.control.view().isRemoved);
    if (!(await reconciler.until(undefined, isDone, { timeoutMs: settings.catalogue.timeoutMs })))
      throw this.#unfinished(remaining());
  }

  /**
   * Version 1 of the catalogue does not remember that a group has lost one of its `voters` (rule G31, upgrade). A cluster that
   * has just been founded or upgraded is about to leave that version, which is worth waiting for.
   */
  async #warnOfUnreportedLoss(ids: readonly NodeId[]): Promise<void> {
    const { facts } = this.#host;
    const problem = await lastingRefusal(this.#host, () => {
      const shrinking = facts.isUpgraded
        ? []
        : [...facts.catalogue.listings.values()].filter(({ voters }) => voters?.some((id) => ids.includes(id)));
      if (shrinking.length === 0) return undefined;
      const text = `removing ${ids.join(', ')} takes a copy from ${shrinking.length} of the groups (${nameSome(shrinking.map(({ name }) => name))})`;
      return new GraftError(
        'UPGRADE_NEEDED',
        `${text}. The status will not show that, since the catalogue is not upgraded yet: move them`,
      );
    });
    if (problem !== undefined) warn(problem);
  }

  #unfinished(ids: readonly NodeId[]): GraftError {
    const { facts, isOpen, settings } = this.#host;
    if (!isOpen) return closedDuring(facts.id, `the removal of ${ids.join(', ')}`);
    const text = `the removal of ${ids.join(', ')} has not ended within ${settings.catalogue.timeoutMs} ms`;
    if (!ids.some((id) => facts.catalogue.retirements.has(id))) {
      const cause = 'by adding the host again, or because no other voting host would have remained';
      return new GraftError('OUTCOME_UNKNOWN', `${text}, and has been cancelled ${cause}`);
    }
    const names = [...new Set(ids.flatMap((id) => groupsInTheWay(facts, id)))];
    const obstacles = nameSome(names, (name) => `${describe(name)} ${obstacleOf(facts, name)}`);
    const progress = `: it waits for ${names.length} of the groups (${obstacles}). Restore or remove a group that has lost its quorum for good`;
    const advice =
      'The removal goes on, so keep a working host running, and repeat this to wait. Adding the host again cancels it';
    return new GraftError('OUTCOME_UNKNOWN', `${text}${names.length > 0 ? progress : ''}. ${advice}`);
  }
}

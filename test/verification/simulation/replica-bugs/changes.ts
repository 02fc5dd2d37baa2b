import type { NodeId } from '../../../../src/base/names.ts';
import type { RosterMember } from '../../../../src/election/core/seats.ts';
import { listOf, rosterOf } from '../../../../src/replica/core/membership/roster.ts';
import type { Roster, SeatList } from '../../../../src/replica/core/membership/seats.ts';
import type { LeaderView } from '../../../../src/replica/core/raft/leader-view.ts';
import { MemberChanges } from '../../../../src/replica/core/raft/member-changes.ts';

/** Without rule 34 (one voter at a time): a promotion includes all staging members. */
export class PromotesSeveralAtOnce extends MemberChanges {
  override next(view: LeaderView): SeatList | undefined {
    const next = super.next(view);
    if (next === undefined || next.seats.length <= view.list.seats.length) return next;
    const roster = rosterOf(next);
    const members = roster.members.map((each) =>
      each.role === 'staging' ? { ...each, role: 'voter' as const } : each,
    );
    return listOf(next.version, { ...roster, members });
  }
}

/** Without rule 34 (one voter at a time): the next change does not wait until the previous one is committed. */
export class ChangesWhileOneIsPending extends MemberChanges {
  #changedAtMs = Number.NEGATIVE_INFINITY;

  override next(view: LeaderView): SeatList | undefined {
    const next = super.next({ ...view, list: view.replicator.configuration.newest ?? view.list });
    if (next !== undefined) this.#changedAtMs = view.nowMs;
    return next;
  }

  protected override mayChange({ replicator, nowMs }: LeaderView): boolean {
    return replicator.readIndex !== undefined && nowMs > this.#changedAtMs;
  }
}

/** Without rule 35: a change is made although the new voters have no quorum that answers. */
export class ChangesWithoutAQuorum extends MemberChanges {
  protected override hasAnswered(_id: NodeId): boolean {
    return true;
  }

  protected override findUnwritableVoters(): undefined {
    return undefined;
  }
}

/** Without rule 37 (joining): a staging member votes before it has the log. */
export class PromotesWithoutCatchingUp extends MemberChanges {
  protected override hasCaughtUp(): boolean {
    return true;
  }

  protected override mayPromote(_member: RosterMember, next: Roster, view: LeaderView): boolean {
    return this.findSilentVoters(next, view) === undefined;
  }
}

/** Without rule 39 (removal): a leader takes its own vote. */
export class RemovesItself extends MemberChanges {
  protected override mustHandOver(): boolean {
    return false;
  }
}

/** Without rule 39 (removal): the hello of a removed member adds it again. */
export class AddsRemovedMembers extends MemberChanges {
  protected override mayBeAdded(): boolean {
    return true;
  }
}

/** Without rule 45 (formats): the first change does not wait for the upgrade of all members. */
export class UsesFormat2TooEarly extends MemberChanges {
  protected override findOldMembers(): undefined {
    return undefined;
  }
}

import type { Term } from '../../base/messages.ts';
import type { GroupNumber, NodeId } from '../../base/names.ts';
import type { MemberRole, MemberStep, MembershipView } from '../../replica/core/membership/membership-view.ts';
import type { Listing, Reservation } from './catalogue-records.ts';
import { isNewerReport } from './catalogue-state.ts';
import { canVote, hasWorkingQuorum, slowsQuorum } from './condition.ts';
import type { HostCoreOptions, HostFacts, HostRequest, HostStep, NameState } from './host-io.ts';
import { joinTimeoutMs } from './placement-stalls.ts';
import { isReachable, type Target, targetOf, targetVoters, votersAmong } from './target.ts';

/** How long the preferred host must have covered a group before it gets the leadership (rule G13, balance). */
const BALANCE_AFTER_MS = 3_000;
/** That time doubles after each transfer, up to this, because every attempt pauses the group's writes and work. */
const MAX_BALANCE_BACKOFF_MS = 300_000;
/** A transfer has succeeded only if the following terms last this long on average. Deploys and periodic jobs are rarer. */
const BALANCE_RESET_AFTER_MS = 15_000;

/**
 * What a host does for a group while it leads it: reports its members, makes them follow the target, and hands the group to
 * its preferred host (docs/internals/groups.md, rules G13, G17 and G20).
 */
export class LeaderRules {
  protected readonly facts: HostFacts;
  readonly #options: HostCoreOptions;

  constructor(facts: HostFacts, options: HostCoreOptions) {
    this.facts = facts;
    this.#options = options;
  }

  /** Whether the local leader of a group may add a host that asks to join. */
  admits(state: NameState, number: GroupNumber, id: NodeId): boolean {
    const [group, view] = [this.#groupOf(state, number), this.facts.viewOf(number)];
    if (group === undefined || view?.leaderTerm === undefined) return false;
    return this.hasReadInTerm(state, number, view) && targetOf(this.facts, group).has(id);
  }

  /** Whether it may promote a copy that has caught up. Hosts that the user has named are taken as they are. */
  promotes(name: string, number: GroupNumber, id: NodeId, nowMs: number): boolean {
    const { facts } = this;
    const listing = facts.catalogue.listings.get(name);
    if (listing?.number !== number || listing.copies === undefined) return true;
    const voters = votersAmong(facts.viewOf(number)?.members ?? []);
    // The planner gets time to find a faster host. After that, slow writes are better than losing the quorum with the next host.
    const repairAfterMs = this.#options.placement?.repairAfterMs ?? 0;
    const limitMs = repairAfterMs + 2 * joinTimeoutMs(repairAfterMs);
    const mustBeReplaced = (voter: NodeId): boolean =>
      facts.catalogue.retirements.has(voter) || nowMs - (facts.downSinceMs(voter) ?? nowMs) >= limitMs;
    return !slowsQuorum(facts, voters, id) || voters.some(mustBeReplaced);
  }

  nextRequest(state: NameState, step: HostStep): HostRequest | undefined {
    const copy = state.copies.find(({ phase }) => phase.kind === 'running');
    const view = copy && this.facts.viewOf(copy.number);
    const to = this.#options.balance ? view?.betterLeader : undefined;
    if (to !== undefined || state.led !== undefined) this.#noteLeadership(state, view?.leaderTerm, step.nowMs);
    scheduleBalancing(state, to, step.nowMs);
    if (copy === undefined || view?.leaderTerm === undefined) return undefined;
    const { number } = copy;
    const group = this.#groupOf(state, number);
    // A pending restore only gains members.
    if (group !== undefined && 'by' in group) return this.#read(state, number, view);
    const request = group && (this.#report(group, view) ?? this.#follow(state, group, view, step.nowMs));
    if (request !== undefined || to === undefined) return request;
    // A voter outside the target would hand the group back, in order to be removed.
    if (group !== undefined && !targetOf(this.facts, group).has(to)) return undefined;
    return step.isDue(state.balanceAtMs ?? 0) ? { kind: 'transfer', number, to } : undefined;
  }

  /** Resets the balancing backoff if this host leads again after others have led steadily. */
  #noteLeadership(state: NameState, term: Term | undefined, nowMs: number): void {
    const { led } = state;
    if (term === undefined) {
      if (led !== undefined) led.untilMs ??= nowMs;
      return;
    }
    if (led?.untilMs !== undefined && this.resetsBalanceBackoff(nowMs - led.untilMs, term - led.term - 1)) {
      state.balanceBackoffMs = undefined;
    }
    state.led = { term };
  }

  #groupOf({ name }: NameState, number: GroupNumber): Listing | Reservation | undefined {
    const { catalogue, isCurrent } = this.facts;
    const group = catalogue.pendingOf(name) ?? catalogue.listings.get(name);
    return isCurrent && group?.number === number ? group : undefined;
  }

  #read(state: NameState, number: GroupNumber, view: MembershipView): HostRequest | undefined {
    return this.hasReadInTerm(state, number, view) ? undefined : { kind: 'read', occasion: electionOf(number, view) };
  }

  #report(listing: Listing, view: MembershipView): HostRequest | undefined {
    const { catalogue, isUpgraded } = this.facts;
    const { name, number } = listing;
    const report = { members: view.members, version: view.version, revision: catalogue.revisionOf(listing) };
    if (!isUpgraded || !this.mayReport(view) || !isNewerReport(report, listing.report)) return undefined;
    const members = view.members.map(({ id, role }) => ({ id, role }));
    return { kind: 'propose', command: { op: 'report', name, number, report: { ...report, members } } };
  }

  /** Hosts that are missing ask to join by themselves, and only need the read that {@link admits} requires. */
  #follow(state: NameState, listing: Listing, view: MembershipView, nowMs: number): HostRequest | undefined {
    const { number } = listing;
    const target = targetOf(this.facts, listing);
    const step = this.chooseStep(state, this.#nextSteps(listing, target, view), nowMs);
    const isComplete = [...target.keys()].every((id) => view.members.some((member) => member.id === id));
    if (step === undefined && isComplete) return undefined;
    return this.#read(state, number, view) ?? (step && { kind: 'changeMember', number, step });
  }

  /** Returns the steps that are equally good to take next. */
  #nextSteps(listing: Listing, target: Target, { members, version }: MembershipView): readonly MemberStep[] {
    const { facts } = this;
    const learner = members.find(({ id, role }) => role === 'learner' && target.get(id) === 'voter');
    if (learner !== undefined) return [{ action: 'promote', id: learner.id, version }];
    const [voters, wanted] = [votersAmong(members), targetVoters(target)];
    const missing = wanted.filter((id) => !voters.includes(id));
    const surplus = members.filter(({ id, role }) => {
      if (target.get(id) === 'voter' || target.get(id) === role) return false;
      if (role !== 'voter') return true;
      if (this.isStillNeeded(listing, id, wanted)) return false;
      const others = voters.filter((voter) => voter !== id);
      if (id === listing.refilling && !this.leavesTwoVoters(others)) return false;
      const awaited = [...missing, ...this.refillingVoters(listing).filter((voter) => voter !== id)];
      return missing.length < wanted.length && this.maySpare(listing, id, awaited) && this.leavesWorkingQuorum(others);
    });
    // Removing a live member first would bring the quorum closer to its limit. The leader goes last, since it has to transfer.
    const rank = ({ id }: MemberRole): number => Number(canVote(facts, id)) + Number(id === facts.id);
    const lowest = Math.min(...surplus.map(rank));
    return surplus
      .filter((member) => rank(member) === lowest)
      .map(({ id }) => ({ action: target.has(id) ? 'demote' : 'remove', id, version }));
  }

  // ---------------------------------------------------------------- the conditions

  /**
   * Rule G13: a host in a crash loop accepts every transfer, and each of its crashes would cost the group an election. Terms
   * are counted because the healthy hosts may win those elections in turn, and one's wait must not reset the other's backoff.
   */
  protected resetsBalanceBackoff(followedForMs: number, terms: number): boolean {
    return followedForMs >= BALANCE_RESET_AFTER_MS * Math.max(1, terms);
  }

  /**
   * Rule G17: each retry takes the next step in turn. A reachable host's replica may have failed, and the group then refuses to
   * remove a working voter before that one.
   */
  protected chooseStep({ attempt }: NameState, steps: readonly MemberStep[], nowMs: number): MemberStep | undefined {
    const tried = attempt?.request.kind === 'changeMember' ? attempt.request.step : undefined;
    const index = steps.findIndex(({ id }) => id === tried?.id);
    const isRetryDue = attempt?.retryAtMs !== undefined && attempt.retryAtMs <= nowMs;
    return steps[isRetryDue ? index + 1 : index] ?? steps[0];
  }

  /**
   * Rule G17: a voter goes only when the new ones vote, so a move never lowers the number of copies. A host that is being
   * refilled does not wait for one that is down. Nor does one that is being removed, unless repair will replace the missing one.
   */
  protected maySpare({ copies, refilling }: Listing, id: NodeId, missing: readonly NodeId[]): boolean {
    const isLeaving = copies === undefined ? !targetOf(this.facts, { refilling }).has(id) : id === refilling;
    return missing.every((other) => isLeaving && !isReachable(this.facts, other));
  }

  /**
   * Rule G17: a working voter stays while one of the target cannot vote, such as a new host that only the previous leader
   * could reach. That does not hold up an operator who names the voters, or removes or refills this host.
   */
  protected isStillNeeded({ copies, refilling }: Listing, id: NodeId, wanted: readonly NodeId[]): boolean {
    const { facts } = this;
    if (copies === undefined || id === refilling || facts.catalogue.retirements.has(id)) return false;
    return canVote(facts, id) && !wanted.every((voter) => canVote(facts, voter));
  }

  /** Rule G17: a host that refills is out of the target only for a while, so the voter that it replaces has to wait for it. */
  protected refillingVoters({ voters, copies, refilling }: Listing): readonly NodeId[] {
    return targetVoters(targetOf(this.facts, { voters, copies })).filter((id) => id === refilling);
  }

  /** Rule G17: the group would refuse the change too, but each attempt drains the voter's calls and appends an entry. */
  protected leavesWorkingQuorum(others: readonly NodeId[]): boolean {
    return hasWorkingQuorum(this.facts, others);
  }

  /** Rule G24: another voter may have lost its copy since the refill was checked. */
  protected leavesTwoVoters(others: readonly NodeId[]): boolean {
    return others.length >= 2;
  }

  /** Rule G20: a configuration in flight may add a host that the report would lack. */
  protected mayReport({ isChanging }: MembershipView): boolean {
    return !isChanging;
  }

  /**
   * Rule G17: a new leader's catalogue may be behind that of its predecessor. It would admit a host that has been reported as
   * gone, or remove one that has just joined.
   */
  protected hasReadInTerm({ readAfter }: NameState, number: GroupNumber, view: MembershipView): boolean {
    return readAfter === electionOf(number, view);
  }
}

function scheduleBalancing(state: NameState, to: NodeId | undefined, nowMs: number): void {
  const { attempt } = state;
  const hasAttemptEnded = attempt?.request.kind === 'transfer' && (to === undefined || attempt.retryAtMs !== undefined);
  if (hasAttemptEnded) {
    state.balanceBackoffMs = Math.min(MAX_BALANCE_BACKOFF_MS, 2 * (state.balanceBackoffMs ?? BALANCE_AFTER_MS));
  }
  if (hasAttemptEnded || to === undefined) state.balanceAtMs = undefined;
  if (to !== undefined) state.balanceAtMs ??= nowMs + (state.balanceBackoffMs ?? BALANCE_AFTER_MS);
}

function electionOf(number: GroupNumber, { leaderTerm }: MembershipView): string {
  return `term ${leaderTerm} of ${number}`;
}

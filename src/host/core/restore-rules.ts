import type { NodeId } from '../../base/names.ts';
import { quorumSize } from '../../base/quorum.ts';
import type { MembershipView } from '../../replica/core/membership/membership-view.ts';
import { isBarrierName } from './awaited-groups.ts';
import type { Reservation } from './catalogue-records.ts';
import type { HostCoreOptions, HostFacts, HostRequest, HostStep, NameState } from './host-io.ts';
import { leavesNoQuorum, type VoterSets, voterSetsOf } from './stop-confirmations.ts';
import { isReachable, targetOf, targetVoters, votersAmong } from './target.ts';

type Verdict = 'commit' | 'cancel' | undefined;

/** How long the barrier of one `restoreAll` may block the creation of groups. */
const MAX_BARRIER_MS = 30_000;

/**
 * Decides whether a restore replaces the old group or is abandoned (docs/internals/groups.md, rule G27, restoring). Both are
 * commands of the catalogue, so if two hosts decide differently, the first one counts.
 */
export class RestoreRules {
  protected readonly facts: HostFacts;
  readonly #options: HostCoreOptions;

  constructor(facts: HostFacts, options: HostCoreOptions) {
    this.facts = facts;
    this.#options = options;
  }

  nextRequest(state: NameState, step: HostStep): HostRequest | undefined {
    const { catalogue, id } = this.facts;
    const reservation = catalogue.reservations.get(state.name);
    if (state.barrier !== undefined && state.barrier.number !== reservation?.number) state.barrier = undefined;
    if (reservation === undefined) return undefined;
    const { name, number, by } = reservation;
    if (isBarrierName(name)) {
      // A host that cannot write its log is not silent, and never applies the reservation that it would have to cancel.
      state.barrier ??= { number, expiresAtMs: step.nowMs + MAX_BARRIER_MS };
      if (this.facts.leadsCatalogue && step.isDue(state.barrier.expiresAtMs))
        return { kind: 'propose', command: { op: 'cancel', name, number } };
    }
    const op = by === id ? this.#judgeOwn(state, reservation, step) : this.#judgeForeign(reservation, step);
    if (op !== undefined) return { kind: 'propose', command: { op, name, number } };
    const isAsked = reservation.stoppedOn?.includes(id) === false && this.#oldVoterSets(name).flat().includes(id);
    if (!isAsked || this.runsOldReplica(state, reservation) || !this.isSaved(reservation)) return undefined;
    // Rule G32: the old leader may be cut off, and lead for as long as this host's grant lasts.
    if (!step.isDue(this.facts.grantsEndMs(name))) return undefined;
    return { kind: 'propose', command: { op: 'stopped', name, number, id } };
  }

  #oldVoterSets(name: string): VoterSets {
    const old = this.facts.catalogue.listings.get(name);
    return old === undefined ? [] : voterSetsOf(this.facts, old);
  }

  #judgeOwn({ restore, restoreCalls, copies }: NameState, reservation: Reservation, step: HostStep): Verdict {
    const { number } = reservation;
    // The call has failed or was aborted, or belonged to an earlier process.
    if (restoreCalls === 0) return 'cancel';
    if (restore?.number !== number) return undefined;
    const phase = copies.find((copy) => copy.number === number)?.phase;
    if ((phase?.kind === 'failed' && phase.retry !== 'soon') || step.isDue(restore.abandonAtMs)) return 'cancel';
    const view = this.facts.viewOf(number);
    if (view === undefined || !this.isReadable(view)) return undefined;
    const [voters, wanted] = [votersAmong(view.members), targetVoters(targetOf(this.facts, reservation))];
    const missing = wanted.filter((id) => !voters.includes(id));
    if (!this.isReplicated(wanted, missing) || !this.hasOldGroupStopped(reservation)) return undefined;
    const isComplete = !view.isStarting && missing.every((id) => !isReachable(this.facts, id));
    return isComplete || step.isDue(restore.majorityAtMs) ? 'commit' : undefined;
  }

  /** Only a pending restore or a barrier blocks requests. Any other reservation can wait for its host to return. */
  #judgeForeign({ name, by, isPending }: Reservation, step: HostStep): Verdict {
    const { facts } = this;
    if (!facts.leadsCatalogue) return undefined;
    if (!facts.hosts.some(({ id }) => id === by)) return 'cancel';
    const sinceMs = isPending || isBarrierName(name) ? facts.silentSinceMs(by) : undefined;
    return sinceMs !== undefined && step.isDue(sinceMs + this.#options.abandonAfterMs) ? 'cancel' : undefined;
  }

  // ---------------------------------------------------------------- the conditions

  /** Rule G27: a majority that has not learnt of the restore would acknowledge writes after the commit, and lose them. */
  protected hasOldGroupStopped({ name, stoppedOn }: Reservation): boolean {
    if (stoppedOn === undefined) return true;
    return leavesNoQuorum(this.#oldVoterSets(name), (id) => stoppedOn.includes(id));
  }

  /** Rule G32: a host that restarts without knowing of the restore would run the old copy again. */
  protected isSaved({ number }: Reservation): boolean {
    return this.facts.savedIndex >= number;
  }

  /** Rule G27: a replica still acknowledges entries while it is stopping. */
  protected runsOldReplica({ copies }: NameState, pending: Reservation): boolean {
    return copies.some(
      ({ number, phase: { kind } }) => number !== pending.number && (kind === 'running' || kind === 'stopping'),
    );
  }

  /** Rule G27: the backup may be intact, and belong to another kind of state machine. */
  protected isReadable({ hasApplied }: MembershipView): boolean {
    return hasApplied;
  }

  /** Rule G27: otherwise the loss of this host would lose both the old group and the new one. */
  protected isReplicated(wanted: readonly NodeId[], missing: readonly NodeId[]): boolean {
    return wanted.length > 0 && wanted.length - missing.length >= quorumSize(wanted.length);
  }
}

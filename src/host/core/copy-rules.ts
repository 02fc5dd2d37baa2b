import type { GroupNumber } from '../../base/names.ts';
import type { Listing, Reservation } from './catalogue-records.ts';
import type {
  CopyPhase,
  HostFacts,
  HostRequest,
  HostStep,
  LocalCopy,
  LogCondition,
  NameEvent,
  NameState,
  Retry,
} from './host-io.ts';
import { targetOf } from './target.ts';

/** The backoff after a replica has failed. One that has run for the longest backoff begins again at the first. */
const FIRST_BACKOFF_MS = 1_000;
const MAX_BACKOFF_MS = 30_000;

export const STOPPED: CopyPhase = Object.freeze({ kind: 'stopped', isRemoved: false });

/**
 * Decides which copies of one name this host creates, runs and deletes (docs/internals/groups.md, rules G2, G3 and G24).
 *
 * ```text
 * creating --> stopped --> queued --> running --> stopping --> stopped --> deleting
 *                 ^                      |                                    ^
 *                 +------- failed <------+             failed ----------------+
 * ```
 */
export class CopyRules {
  protected readonly facts: HostFacts;

  constructor(facts: HostFacts) {
    this.facts = facts;
  }

  // ---------------------------------------------------------------- events

  /** Starts a queued copy, unless it has become unwanted while it waited. */
  onSlot(state: NameState, copy: LocalCopy, step: HostStep): void {
    if (copy.phase.kind !== 'queued' || !this.#shouldRun(state, copy)) return;
    const { number } = copy;
    const role = this.#targetRole(state, number);
    const isWithheld = this.mustWithhold(state, number);
    // A replica whose id was removed once may come back only if the catalogue places the group here.
    const rejoin = role !== undefined;
    copy.phase = { kind: 'running', sinceMs: step.nowMs, rejoins: rejoin, isWithheld };
    step.effects.push({ kind: 'start', number, role: role ?? 'learner', rejoin, isWithheld });
  }

  onClosed(copy: LocalCopy, { isRemoved, retry }: Extract<NameEvent, { kind: 'closed' }>, { nowMs }: HostStep): void {
    const { phase } = copy;
    if (retry === undefined || (phase.kind === 'running' && nowMs - phase.sinceMs >= MAX_BACKOFF_MS)) copy.failures = 0;
    if (retry === undefined) {
      copy.phase = { kind: 'stopped', isRemoved };
      return;
    }
    copy.phase = { kind: 'failed', retry, retryAtMs: nowMs + backoffMs(retry, copy.failures) };
    if (retry === 'withBackoff') copy.failures += 1;
  }

  onOpened({ name, copies }: NameState): void {
    for (const copy of copies) {
      const { phase, number } = copy;
      // A restore whose replica has failed is abandoned instead.
      if (number === this.facts.catalogue.pendingOf(name)?.number) continue;
      if (phase.kind === 'failed' && this.mayRestart(phase.retry)) copy.phase = STOPPED;
    }
  }

  // ---------------------------------------------------------------- reconciliation

  /** Moves each copy one step toward what the catalogue wants. */
  reconcile(state: NameState, step: HostStep): void {
    const { catalogue, isCurrent } = this.facts;
    if (isCurrent) {
      this.#createIfMissing(state, catalogue.listings.get(state.name), step);
      this.#createIfMissing(state, catalogue.pendingOf(state.name), step);
    }
    for (const copy of state.copies) {
      if (copy.phase.kind === 'queued' && !this.#shouldRun(state, copy)) copy.phase = STOPPED;
      if (copy.phase.kind === 'running') this.#supervise(state, copy, copy.phase, step);
      else if (isAtRest(copy)) this.#deleteOrQueue(state, copy, step);
    }
  }

  /** Returns the request that a deletion or a refill needs next. */
  nextRequest(state: NameState): HostRequest | undefined {
    const { catalogue, id } = this.facts;
    const listing = catalogue.listings.get(state.name);
    if (listing === undefined) return undefined;
    const { name, number, refilling } = listing;
    const copy = state.copies.find((each) => each.number === number);
    if (copy === undefined && refilling === id) {
      return { kind: 'propose', command: { op: 'emptied', name, number, id, revision: catalogue.revisionOf(listing) } };
    }
    const isAwaitingRead = copy !== undefined && isAtRest(copy) && this.isGivenUp(state, number);
    return isAwaitingRead ? { kind: 'read', occasion: stopOf(number) } : undefined;
  }

  /** A founding voter is created even if the group has been moved since, because the move needs its vote. */
  #createIfMissing(state: NameState, group: Listing | Reservation | undefined, step: HostStep): void {
    if (group === undefined || state.copies.some(({ number }) => number === group.number)) return;
    const { name, number, turn } = group;
    const isRestored = 'by' in group;
    const founding = !isRestored && this.mayFound(group) ? group : undefined;
    if (founding === undefined && this.#targetRole(state, number) === undefined) return;
    state.copies = [...state.copies, { number, isRestored, phase: { kind: 'creating' }, failures: 0 }];
    step.effects.push({ kind: 'create', number, label: { name, turn, ...(isRestored && { isRestored }) }, founding });
  }

  #supervise(state: NameState, copy: LocalCopy, phase: Extract<CopyPhase, { kind: 'running' }>, step: HostStep): void {
    const { number } = copy;
    const view = this.facts.viewOf(number);
    const rejoins = phase.rejoins && view?.role === undefined;
    // In version 1 of the catalogue, a replica that is not wanted must not ask to join. It is started again without `rejoin`.
    const isIntruding = rejoins && !this.facts.isUpgraded && this.#targetRole(state, number) === undefined;
    if (view?.isRemoved || isIntruding || !this.#shouldRun(state, copy)) {
      copy.phase = { kind: 'stopping' };
      step.effects.push({ kind: 'stop', number, transfers: number === this.activeNumber(state) });
      return;
    }
    const isWithheld = phase.isWithheld && this.mustWithhold(state, number);
    if (phase.isWithheld && !isWithheld) step.effects.push({ kind: 'release', number });
    if (rejoins !== phase.rejoins || isWithheld !== phase.isWithheld) copy.phase = { ...phase, rejoins, isWithheld };
  }

  #deleteOrQueue(state: NameState, copy: LocalCopy, step: HostStep): void {
    const { number, phase } = copy;
    if (this.facts.isCurrent && this.mayDelete(state, copy)) {
      copy.phase = { kind: 'deleting' };
      step.effects.push({ kind: 'delete', number });
    } else if (this.#shouldRun(state, copy) && (phase.kind !== 'failed' || step.isDue(phase.retryAtMs))) {
      copy.phase = { kind: 'queued' };
      step.effects.push({ kind: 'queue', number });
    }
  }

  #shouldRun(state: NameState, copy: LocalCopy): boolean {
    const { number } = copy;
    if (number !== this.activeNumber(state) || this.waitsForPredecessor(state, copy)) return false;
    return !this.#isRemovedForGood(state, copy) && !(this.facts.isCurrent && this.isGivenUp(state, number));
  }

  /** Undefined if this host is outside the group's target, or does not know the target yet. */
  #targetRole({ name }: NameState, number: GroupNumber): 'voter' | 'learner' | undefined {
    const { catalogue, id, isCurrent } = this.facts;
    const group = [catalogue.listings.get(name), catalogue.pendingOf(name)].find((each) => each?.number === number);
    return isCurrent && group !== undefined ? targetOf(this.facts, group).get(id) : undefined;
  }

  #isRemovedForGood(state: NameState, { number, phase }: LocalCopy): boolean {
    return phase.kind === 'stopped' && phase.isRemoved && this.#targetRole(state, number) === undefined;
  }

  // ---------------------------------------------------------------- the conditions

  /**
   * The one group of this name that may run. Until the catalogue is current that is the newest on the disk, since it may have
   * replaced the others. If it was restored and the restore is not known to be committed, none runs.
   */
  protected activeNumber({ name, copies }: NameState): GroupNumber | undefined {
    const { catalogue, isCurrent } = this.facts;
    const listed = catalogue.listings.get(name)?.number;
    if (isCurrent) return catalogue.pendingOf(name)?.number ?? listed;
    const newest = copies.find(({ number }) => copies.every((other) => other.number <= number));
    if (newest === undefined || this.mayHaveConfirmedStop(name, newest.number)) return undefined;
    return newest.isRestored && newest.number !== listed ? undefined : newest.number;
  }

  /** Rule G32: an earlier process confirms a stop only once the catalogue's snapshot has the removal or the reservation. */
  protected mayHaveConfirmedStop(name: string, number: GroupNumber): boolean {
    const { catalogue } = this.facts;
    return catalogue.isGone(name, number) || (catalogue.reservations.get(name)?.number ?? 0) > number;
  }

  /** Rule G3: a host must not vote in two groups of one name at once. */
  protected waitsForPredecessor({ copies }: NameState, copy: LocalCopy): boolean {
    return copies.some(
      (other) => other !== copy && (other.phase.kind === 'running' || other.phase.kind === 'stopping'),
    );
  }

  /** Rule G27: a pending restore may be abandoned, together with everything that it has acknowledged. */
  protected mustWithhold({ name }: NameState, number: GroupNumber): boolean {
    return this.facts.catalogue.pendingOf(name)?.number === number;
  }

  /** Rule G21: a diverged replica would answer reads with wrong values. */
  protected mayRestart(retry: Retry): boolean {
    return retry !== 'never';
  }

  /**
   * Rule G3: a founding voter must be the first copy under its storage id. An earlier one may have voted and acknowledged
   * entries, and has then raised the high-water mark.
   */
  protected mayFound(listing: Listing): boolean {
    return awaitsFounding(this.facts, listing);
  }

  /** Rule G24: a recovery drops a group whose log is corrupt, although its database may be intact and the last copy of the data. */
  mayDeleteDatabase({ phase }: LocalCopy, log: LogCondition): boolean {
    return phase.kind === 'deleting' && log === 'intact';
  }

  /** Rule G24. The copy has no replica. */
  protected mayDelete(state: NameState, copy: LocalCopy): boolean {
    if (this.isGone(state, copy.number) || this.#isRemovedForGood(state, copy)) return true;
    return this.isGivenUp(state, copy.number) && this.hasReadSinceStop(state, copy.number);
  }

  protected isGone({ name }: NameState, number: GroupNumber): boolean {
    return this.facts.catalogue.isGone(name, number);
  }

  /** Rule G24: this host is neither in the target nor, by the leader's report, a member. */
  protected isGivenUp(state: NameState, number: GroupNumber): boolean {
    const { catalogue, id } = this.facts;
    const listing = catalogue.listings.get(state.name);
    return (
      listing?.number === number && catalogue.hasLeft(listing, id) && this.#targetRole(state, number) === undefined
    );
  }

  /**
   * Rule G24: the local catalogue may lag behind a move back to this host, after which the replica has become a voter again.
   * A read that began after the replica stopped shows that move, and a stopped replica is never promoted.
   */
  protected hasReadSinceStop({ readAfter }: NameState, number: GroupNumber): boolean {
    return readAfter === stopOf(number);
  }
}

function isAtRest({ phase }: LocalCopy): boolean {
  return phase.kind === 'stopped' || phase.kind === 'failed';
}

function stopOf(number: GroupNumber): string {
  return `stop of ${number}`;
}

function backoffMs(retry: Retry, failures: number): number {
  if (retry === 'withBackoff') return Math.min(MAX_BACKOFF_MS, FIRST_BACKOFF_MS * 2 ** failures);
  return retry === 'soon' ? FIRST_BACKOFF_MS : Number.POSITIVE_INFINITY;
}

/** Whether this host is a voter of the group's first configuration, and has never had a copy of it. */
export function awaitsFounding({ id, log }: HostFacts, { number, seats }: Listing): boolean {
  return number > log.mark && seats.some(({ voter, storageId }) => voter === id && storageId === log.storageId);
}

import type { NodeId } from '../../../base/names.ts';
import { quorumSize } from '../../../base/quorum.ts';
import type { JournalId } from '../ids.ts';
import type { ListReply, ListRequest, VoterList } from '../messages.ts';
import { intervalsOf } from '../options.ts';
import { isSameSet, journalOf, setIdOf, sortSeats } from './voter-sets.ts';

/** A change of the voter list. Only one voter changes at a time (rule P9, change of the list). */
export type ListEdit =
  /** Replaces the voter's journal, or adds the voter. */
  | { readonly kind: 'join'; readonly voter: NodeId; readonly journal: JournalId }
  | { readonly kind: 'remove'; readonly voter: NodeId }
  /**
   * Removes these voters without a majority, because that is lost for good. Only an operator can know that (rule P10,
   * replacing voters).
   */
  | { readonly kind: 'forceRemove'; readonly voters: readonly NodeId[] };

export interface ListChangeOptions {
  readonly change: ListEdit;
  /** A random number that no other change uses. */
  readonly proposer: number;
  /** The proposer's grant duration. A longer one of any voter takes precedence. */
  readonly promiseMs: number;
  /**
   * The minimum number of the next list. A forced removal needs it, since a lost voter may know a higher number than
   * any that responds.
   */
  readonly minNumber?: number;
  /** Any list of the voter set to change. Replies of other sets are ignored. Default: the set that replies first. */
  readonly within?: VoterList | undefined;
}

/** A list with the requested change, stored by enough voters. */
export interface ChangedList {
  readonly list: VoterList;
  /** The longest `promiseMs` of these voters. */
  readonly maxPromise: number;
  /** Whether the voter was added, so that no predecessor's grant can be outstanding. */
  readonly isNewVoter: boolean;
}

/**
 * The gap between the highest term that any voter remembers and the next list's number. Elections continue during a
 * change, and each candidacy uses a term.
 */
const TERM_GAP = 65_536;

/**
 * The proposer of a change of the voter list (rule P9). The current voters agree on the next list by single-decree
 * Paxos:
 *
 * 1. Prepare: request a round until a majority has promised it.
 * 2. Wait for `promiseMs`. By then, no lease depends on the list before the current one.
 * 3. Accept: propose the next list. If a voter has already accepted another proposer's, propose that one, so that an
 *    interrupted change is completed first.
 * 4. Once a majority has accepted it, have all voters adopt it.
 *
 * This repeats until the list contains the requested change. The proposer has no durable state.
 */
export class ListChange {
  readonly #options: ListChangeOptions;
  #round = 1;
  /** How often another proposer has preempted this one. */
  #overtaken = 0;
  #list: VoterList | undefined;
  /** The list being proposed. */
  #next: VoterList | undefined;
  #isNewVoter = false;
  #contradicting: NodeId | undefined;
  /** The latest reply from each voter that knows {@link #list}. */
  readonly #replies = new Map<NodeId, ListReply>();
  /** When a majority promised the round; `Infinity` until then. */
  #promisedMs = Number.POSITIVE_INFINITY;
  #resendMs = Number.NEGATIVE_INFINITY;
  #polledMs = Number.NEGATIVE_INFINITY;

  constructor(options: ListChangeOptions) {
    this.#options = options;
  }

  /** When to call {@link poll} if no reply comes first. */
  get nextDeadlineMs(): number {
    const proposeMs = this.#promisedMs + this.waitBeforeNext();
    return proposeMs > this.#polledMs ? Math.min(this.#resendMs, proposeMs) : this.#resendMs;
  }

  /** The voters on the latest list that have not replied. Empty before the first reply. */
  get waitsFor(): readonly NodeId[] {
    const { change } = this.#options;
    const own = change.kind === 'join' ? change.voter : undefined;
    return (this.#list?.seats ?? [])
      .map(({ voter }) => voter)
      .filter((voter) => voter !== own && !this.#replies.has(voter));
  }

  get list(): VoterList | undefined {
    return this.#list;
  }

  /** A voter that was declared lost but has replied, which aborts the change. */
  get contradicting(): NodeId | undefined {
    return this.#contradicting;
  }

  /** Returns the request to send to all voters, if one is due. */
  poll(nowMs: number): ListRequest | undefined {
    this.#polledMs = nowMs;
    if (this.#contradicting !== undefined) return undefined;
    this.#advance(nowMs);
    if (nowMs < this.#resendMs) return undefined;
    this.#resendMs = nowMs + intervalsOf(this.#options.promiseMs).heartbeatMs;
    const round = { number: this.#round, proposer: this.#options.proposer };
    return { kind: 'listRequest', round, list: this.#list, next: this.#next };
  }

  /** Returns the result once there is one. Call {@link poll} afterwards. */
  receive(reply: ListReply, nowMs: number): ChangedList | undefined {
    const { proposer } = this.#options;
    if (reply.to !== proposer || this.isForeign(reply)) return undefined;
    if (this.contradicts(reply)) this.#contradicting = reply.voter;
    if (this.#contradicting !== undefined) return undefined;
    if (reply.list.number > (this.#list?.number ?? 0)) this.#adopt(reply.list, nowMs);
    const { number, proposer: owner } = reply.round;
    if (number > this.#round || (number === this.#round && owner !== proposer))
      this.#retryWithHigherRound(number, nowMs);
    if (reply.list.number !== this.#list?.number) return undefined;
    if (journalOf(reply.list, reply.voter) !== reply.journal) return undefined;
    this.#replies.set(reply.voter, reply);
    return this.#result();
  }

  // ------------------------------------------------------------ rules

  /** The change must never move on to another voter set's list (rule P13). */
  protected isForeign({ list }: ListReply): boolean {
    const own = this.#list ?? this.#options.within;
    return own !== undefined && !isSameSet(own, list);
  }

  /** Whether the reply comes from a voter that was declared lost. */
  protected contradicts({ voter, journal, list }: ListReply): boolean {
    const { change } = this.#options;
    return change.kind === 'forceRemove' && change.voters.includes(voter) && journalOf(list, voter) === journal;
  }

  /**
   * How many other voters must have adopted the list before a new journal may vote: enough to intersect every quorum of
   * the former list.
   */
  protected fence({ seats }: VoterList): number {
    return seats.length - quorumSize(seats.length) + 1;
  }

  /** Leases granted under an earlier list expire during this wait. */
  protected waitBeforeNext(): number {
    return this.#maxPromise();
  }

  /** The list accepted in the highest earlier round, if any. A majority may have accepted it already. */
  protected alreadyAccepted(replies: readonly ListReply[]): VoterList | undefined {
    let newest: ListReply['accepted'];
    for (const { accepted } of replies)
      if (accepted !== undefined && accepted.round > (newest?.round ?? 0)) newest = accepted;
    return newest?.list;
  }

  /**
   * Whether enough voters on the next list vote already. Otherwise two new ones could wait for each other forever, or a
   * voter could be removed while another one has lost its disk.
   */
  protected leavesEnough(next: VoterList, replies: readonly ListReply[]): boolean {
    const staying = replies.filter(({ voter, journal }) => journalOf(next, voter) === journal).length;
    return staying >= (this.#options.change.kind === 'remove' ? quorumSize(next.seats.length) : this.fence(next));
  }

  /** Above all terms so far. */
  protected nextNumber({ number }: VoterList, replies: readonly ListReply[]): number {
    return Math.max(number, ...replies.map(({ greatestTerm }) => greatestTerm)) + TERM_GAP;
  }

  /** Whether elections have reached the next list's terms, so that voters can no longer accept it. */
  protected isOvertaken({ number }: VoterList, replies: readonly ListReply[]): boolean {
    return replies.some(({ greatestTerm }) => greatestTerm >= number);
  }

  // ------------------------------------------------------------ steps

  #result(): ChangedList | undefined {
    const list = this.#list;
    if (list === undefined || !this.#isIn(list) || this.#replies.size < this.fence(list)) return undefined;
    return { list, maxPromise: this.#maxPromise(), isNewVoter: this.#isNewVoter };
  }

  #advance(nowMs: number): void {
    const list = this.#list;
    if (list === undefined || this.#isIn(list)) return;
    const replies = [...this.#replies.values()];
    const isForced = this.#options.change.kind === 'forceRemove';
    const quorum = isForced ? 1 : quorumSize(list.seats.length);
    if (this.#next === undefined) {
      const promised = replies.filter(({ round }) => round.number === this.#round);
      if (promised.length < quorum) return;
      this.#promisedMs = Math.min(this.#promisedMs, nowMs);
      if (nowMs < this.#promisedMs + this.waitBeforeNext()) return;
      const number = Math.max(this.nextNumber(list, promised), this.#options.minNumber ?? 0);
      const changed = { ...this.#changed(list, number), set: setIdOf(list) };
      const accepted = isForced ? undefined : this.alreadyAccepted(promised);
      // Elections may have reached the terms of a partly accepted list. It is then proposed with a new number.
      const isPassed = accepted !== undefined && this.isOvertaken(accepted, promised);
      const next = isPassed ? { ...accepted, number } : (accepted ?? changed);
      if (next === changed && !isForced && !this.leavesEnough(changed, promised)) return;
      this.#next = next;
      this.#resendMs = nowMs;
    }
    const accepted = replies.filter((reply) => reply.accepted?.round === this.#round);
    if (isForced || accepted.length >= quorum) this.#adopt(this.#next, nowMs);
    else if (this.isOvertaken(this.#next, replies)) this.#retryWithHigherRound(this.#round, nowMs);
  }

  /** Continues from a newer list, which all voters have to adopt. */
  #adopt(list: VoterList, nowMs: number): void {
    const { change } = this.#options;
    const had = this.#list !== undefined && change.kind === 'join' && journalOf(this.#list, change.voter) !== undefined;
    this.#isNewVoter = this.#next === list && !had;
    this.#list = list;
    this.#restart();
    this.#resendMs = nowMs;
  }

  /** From the second preemption on, backs off to let the other proposer finish. */
  #retryWithHigherRound(round: number, nowMs: number): void {
    this.#round = round + 1;
    this.#restart();
    const { proposer, promiseMs } = this.#options;
    // Differs per proposer, so that two of them do not keep preempting each other.
    const backoff = this.#overtaken === 0 ? 0 : promiseMs * (2 + (proposer % 16) / 4);
    this.#overtaken += 1;
    this.#resendMs = nowMs + backoff;
  }

  #restart(): void {
    this.#next = undefined;
    this.#replies.clear();
    this.#promisedMs = Number.POSITIVE_INFINITY;
  }

  #maxPromise(): number {
    return Math.max(this.#options.promiseMs, ...[...this.#replies.values()].map(({ promiseMs }) => promiseMs));
  }

  #isIn(list: VoterList): boolean {
    const { change } = this.#options;
    if (change.kind === 'join') return journalOf(list, change.voter) === change.journal;
    const gone = change.kind === 'remove' ? [change.voter] : change.voters;
    return gone.every((voter) => journalOf(list, voter) === undefined);
  }

  #changed({ seats }: VoterList, number: number): VoterList {
    const { change } = this.#options;
    if (change.kind === 'forceRemove')
      return { number, seats: seats.filter(({ voter }) => !change.voters.includes(voter)) };
    const others = seats.filter(({ voter }) => voter !== change.voter);
    if (change.kind === 'remove') return { number, seats: others };
    const { voter, journal } = change;
    return { number, seats: sortSeats([...others, { voter, journal }]) };
  }
}

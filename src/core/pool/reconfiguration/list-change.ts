import type { NodeId } from '../../../base/names.js';
import { quorumSize } from '../../../base/quorum.js';
import type { JournalId } from '../ids.js';
import type { ListReply, ListRequest, VoterList } from '../messages.js';
import { intervalsOf } from '../options.js';
import { isSameSet, journalOf, setIdOf, sortSeats } from './voter-sets.js';

/** A change of the list of voters. Only one seat changes at a time (rule P9, change of the list). */
export type ListEdit =
  /** This journal takes the seat of its voter. If the voter has no seat, it gets one. */
  | { readonly kind: 'join'; readonly voter: NodeId; readonly journal: JournalId }
  | { readonly kind: 'remove'; readonly voter: NodeId }
  /**
   * The voters that answer go on without these. No majority is asked, since it is lost for good. Only a person can know
   * that (rule P10, replacing voters).
   */
  | { readonly kind: 'forceRemove'; readonly voters: readonly NodeId[] };

export interface ListChangeOptions {
  readonly change: ListEdit;
  /** A random number, of which no other change has the same. */
  readonly proposer: number;
  /** Milliseconds that a promise lasts here. If a voter has longer ones, these count. */
  readonly promiseMs: number;
  /**
   * The least number of the next list. Needed where no majority is asked, since another list may have a greater number than
   * all that answer know.
   */
  readonly minNumber?: number;
  /** Any list of the voter set to change. Replies of other sets are ignored. Default: the set that replies first. */
  readonly within?: VoterList | undefined;
}

/** The result of a change: enough voters have written a list that contains it. */
export interface ChangedList {
  readonly list: VoterList;
  /** The longest promise of these voters, in milliseconds. */
  readonly maxPromise: number;
  /** True if the seat is a further one. No promise of a former voter can be in the way then. */
  readonly isNewVoter: boolean;
}

/**
 * The number of terms between the greatest one that a voter remembers and the number of the next list. Elections go on
 * meanwhile, and each candidacy takes a term.
 */
const TERM_GAP = 65_536;

/**
 * Changes the list of voters (rule P9). The next list is agreed upon as a value is in Paxos, by the voters on the present
 * one:
 *
 * 1. It asks all voters for a round, until a majority has given it.
 * 2. It waits for as long as a promise lasts. By then, no lease depends on the list before the present one.
 * 3. It asks all voters to accept the next list. If some voter has already accepted one of another proposer, it is that
 *    one, so that a change which was broken off is completed first.
 * 4. When a majority has accepted it, all take it over.
 *
 * It begins again until a list with the wanted change is there. It has no memory that must survive a crash.
 */
export class ListChange {
  readonly #options: ListChangeOptions;
  #round = 1;
  /** The number of times that another proposer was faster. */
  #overtaken = 0;
  /** The newest list that a voter has named. */
  #list: VoterList | undefined;
  /** The list that voters should accept now. */
  #next: VoterList | undefined;
  #isNewVoter = false;
  #contradicting: NodeId | undefined;
  /** The newest reply of each voter that knows {@link #list}. */
  readonly #replies = new Map<NodeId, ListReply>();
  /** The time at which a majority has given the round; `Infinity` until then. */
  #promisedMs = Number.POSITIVE_INFINITY;
  #resendMs = Number.NEGATIVE_INFINITY;
  /** The time of the last {@link poll}. */
  #polledMs = Number.NEGATIVE_INFINITY;

  constructor(options: ListChangeOptions) {
    this.#options = options;
  }

  /** The time of the next call of {@link poll}, if nothing is heard before. */
  get nextDeadlineMs(): number {
    const proposeMs = this.#promisedMs + this.waitBeforeNext();
    return proposeMs > this.#polledMs ? Math.min(this.#resendMs, proposeMs) : this.#resendMs;
  }

  /** The voters on the newest list that have not answered. Empty before the first answer. */
  get waitsFor(): readonly NodeId[] {
    const { change } = this.#options;
    const own = change.kind === 'join' ? change.voter : undefined;
    return (this.#list?.seats ?? [])
      .map(({ voter }) => voter)
      .filter((voter) => voter !== own && !this.#replies.has(voter));
  }

  /** The newest list that a voter has named; `undefined` before the first reply. */
  get list(): VoterList | undefined {
    return this.#list;
  }

  /** The voter that was given up as lost, and answers. The change ends then. */
  get contradicting(): NodeId | undefined {
    return this.#contradicting;
  }

  /** Returns the request to send to all voters now; `undefined` if it is too early. */
  poll(nowMs: number): ListRequest | undefined {
    this.#polledMs = nowMs;
    if (this.#contradicting !== undefined) return undefined;
    this.#advance(nowMs);
    if (nowMs < this.#resendMs) return undefined;
    this.#resendMs = nowMs + intervalsOf(this.#options.promiseMs).heartbeatMs;
    const round = { number: this.#round, proposer: this.#options.proposer };
    return { kind: 'listRequest', round, list: this.#list, next: this.#next };
  }

  /**
   * Takes an answer. Call {@link poll} afterwards.
   * @returns the result, once there is one.
   */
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

  /** Tells whether a reply comes from another voter set. The change must never move on to its list (rule P13). */
  protected isForeign({ list }: ListReply): boolean {
    const own = this.#list ?? this.#options.within;
    return own !== undefined && !isSameSet(own, list);
  }

  /** Tells whether the voter of this reply was given up as lost. */
  protected contradicts({ voter, journal, list }: ListReply): boolean {
    const { change } = this.#options;
    return change.kind === 'forceRemove' && change.voters.includes(voter) && journalOf(list, voter) === journal;
  }

  /**
   * Returns how many other voters must have taken over the list before a new journal may vote. Every quorum of the former
   * list contains one of them.
   */
  protected fence({ seats }: VoterList): number {
    return seats.length - quorumSize(seats.length) + 1;
  }

  /** Returns the milliseconds to wait before the next list is proposed: leases of an earlier list end meanwhile. */
  protected waitBeforeNext(): number {
    return this.#maxPromise();
  }

  /**
   * Returns the list that some voter has accepted in another round, if there is one. A majority may have accepted it
   * already.
   */
  protected alreadyAccepted(replies: readonly ListReply[]): VoterList | undefined {
    let newest: ListReply['accepted'];
    for (const { accepted } of replies)
      if (accepted !== undefined && accepted.round > (newest?.round ?? 0)) newest = accepted;
    return newest?.list;
  }

  /**
   * Tells whether enough voters of the next list vote already. Otherwise two new ones could wait for each other for ever,
   * or a voter could be removed while another one has lost its disk.
   */
  protected leavesEnough(next: VoterList, replies: readonly ListReply[]): boolean {
    const staying = replies.filter(({ voter, journal }) => journalOf(next, voter) === journal).length;
    return staying >= (this.#options.change.kind === 'remove' ? quorumSize(next.seats.length) : this.fence(next));
  }

  /** Returns the number of the next list: greater than all terms so far. */
  protected nextNumber({ number }: VoterList, replies: readonly ListReply[]): number {
    return Math.max(number, ...replies.map(({ greatestTerm }) => greatestTerm)) + TERM_GAP;
  }

  /** Tells whether elections have reached the terms of the next list, so that voters cannot accept it any more. */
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
      // Elections may have reached the terms of a list that was left half accepted. Its seats get a new number then.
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

  /** Goes on with a newer list, which all voters have to take over. */
  #adopt(list: VoterList, nowMs: number): void {
    const { change } = this.#options;
    const had = this.#list !== undefined && change.kind === 'join' && journalOf(this.#list, change.voter) !== undefined;
    this.#isNewVoter = this.#next === list && !had;
    this.#list = list;
    this.#restart();
    this.#resendMs = nowMs;
  }

  /**
   * Asks for a greater round, since another proposer has a newer one. If that happens again, it leaves the other one the
   * time to finish.
   */
  #retryWithHigherRound(round: number, nowMs: number): void {
    this.#round = round + 1;
    this.#restart();
    const { proposer, promiseMs } = this.#options;
    // Different for each proposer. Otherwise two of them would go on to disturb each other.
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

  /** Tells whether the list contains the wanted change. */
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

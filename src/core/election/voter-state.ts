import { isPast } from '../../base/instants.js';
import type { Incarnation, PreVoteRequest, Term, VoteRequest, WriteNumber } from '../../base/messages.js';
import type { Timings } from '../../base/timings.js';
import type { Persist } from './effects.js';
import type { Settings } from './options.js';

/** The content of a log. */
export interface Recovered {
  readonly term: Term;
  readonly votedFor: string | undefined;
  /**
   * The log is new. It may replace one that was lost, together with the votes in it (rule 7, stickiness). True until
   * its wait is over and a term is entered in which no lost log can have voted.
   */
  readonly isNew: boolean;
}

/** The question that got this voter's vote. `standsBy` is true when the vote was a promise too (rule 8, lease). */
interface Grant {
  readonly incarnation: Incarnation;
  readonly round: number;
  readonly standsBy: boolean;
}

/**
 * The term of one voter, its vote, and its promises: to vote once in a term (rule 1), and to vote for nobody else for a
 * while after it has heard a leader (rule 7, stickiness).
 */
export class VoterState {
  readonly #timings: Timings;
  #term: Term;
  #votedFor: string | undefined;
  #isNew: boolean;
  /** See {@link VoterState.leastTerm}. */
  #leastTerm: Term;
  #dirty = false;
  /** The newest write that was asked for. */
  #write: WriteNumber = 0;
  /** The newest write that has ended. */
  #written: WriteNumber = 0;
  /** The greatest term in which a campaign of this voter could not be won; 0 before the first. */
  #skippedTerm: Term = 0;
  /** Set when this process has given the vote of this term to another node. */
  #grant: Grant | undefined;
  /** End of the promise to the last leader that was heard. It outlives the term in which it was made. */
  protected stickyUntilMs = Number.NEGATIVE_INFINITY;
  /** End of all promises that this node can have made before it was restarted. */
  protected waitUntilMs = Number.NEGATIVE_INFINITY;
  /** End of all promises that a second process with this id can have made; undefined if there was none. */
  protected twinUntilMs: number | undefined;

  constructor({ timings, firstTerm }: Pick<Settings, 'timings' | 'firstTerm'>, { term, votedFor, isNew }: Recovered) {
    this.#timings = timings;
    this.#term = term;
    this.#votedFor = votedFor;
    this.#isNew = isNew;
    this.#leastTerm = isNew && firstTerm > Math.max(term, 1) ? firstTerm : 0;
  }

  get term(): Term {
    return this.#term;
  }

  get votedFor(): string | undefined {
    return this.#votedFor;
  }

  /** The term that a campaign of this voter enters. It is above every term that is known to be of no use. */
  get nextTerm(): Term {
    return Math.min(Math.max(this.#term, this.#skippedTerm, this.#leastTerm - 1) + 1, Number.MAX_SAFE_INTEGER);
  }

  /**
   * The least term in which this voter votes while its log is new: in lower ones, a log that was lost may have voted
   * (rule 7, stickiness). Greater than the present term; 0 where nothing can have been lost.
   */
  get leastTerm(): Term {
    return this.#leastTerm;
  }

  /** True from the first start with a new log until its wait is over. */
  get isNew(): boolean {
    return this.#isNew;
  }

  /** True when term, vote or `isNew` differ from what was last given to be written. */
  get dirty(): boolean {
    return this.#dirty;
  }

  /** True while a write is under way. */
  get isWriting(): boolean {
    return this.#write > this.#written;
  }

  /** The write that makes the present state durable; `0` when it is durable already. */
  get pendingWrite(): WriteNumber {
    if (this.#dirty) return this.#write + 1;
    return this.isWriting ? this.#write : 0;
  }

  /** End of the wait after a start. */
  get waitEndsAtMs(): number {
    return this.waitUntilMs;
  }

  /** The earliest instant at which this voter may vote again, as far as its promises go. */
  get freeAtMs(): number {
    return Math.max(this.stickyUntilMs, this.waitUntilMs, this.twinUntilMs ?? Number.NEGATIVE_INFINITY);
  }

  // ---------------------------------------------------------------- promises

  /**
   * Begins the wait after a start: this node may have promised something before it crashed, and more if it lost its
   * log.
   */
  awaitFormerPromises(nowMs: number): number {
    const { electionTimeoutMinMs, electionTimeoutMaxMs } = this.#timings;
    this.waitUntilMs = nowMs + (this.#isNew ? electionTimeoutMaxMs : electionTimeoutMinMs);
    return this.waitUntilMs;
  }

  /**
   * Begins a wait because another process had this id until now, and may have promised something in its name (rule 4).
   */
  awaitOtherPromises(nowMs: number): void {
    this.twinUntilMs = nowMs + this.#timings.electionTimeoutMinMs;
  }

  /** Promises the leader to vote for nobody else for `electionTimeoutMinMs` (rule 7, stickiness). */
  standByLeader(nowMs: number): void {
    this.stickyUntilMs = nowMs + this.#timings.electionTimeoutMinMs;
  }

  /**
   * Ends the wait of a new log. On the disk it stays new until it has entered a term in which it may vote: the next
   * process must not vote in the terms of the lost log either.
   */
  settle(): void {
    this.#isNew = false;
    if (this.#leastTerm === 0) this.#dirty = true;
  }

  // ---------------------------------------------------------------- term and vote

  /** Enters a newer term, without a vote in it yet (diss. 3.3). Promises made in the old term still hold. */
  enterTerm(term: Term): void {
    this.#term = term;
    this.#votedFor = undefined;
    this.#grant = undefined;
    if (term >= this.#leastTerm) this.#leastTerm = 0;
    this.#dirty = true;
  }

  /** Gives the one vote of this term. */
  cast(candidate: string): void {
    if (this.#votedFor === candidate) return;
    this.#votedFor = candidate;
    this.#dirty = true;
  }

  /** Gives the vote of this term in answer to `request`. */
  grant({ candidate, incarnation, round }: VoteRequest, standsBy: boolean): void {
    this.cast(candidate);
    this.#grant = { incarnation, round, standsBy };
  }

  /** The answer that `request` has got before, if it repeats the request that got the vote of this term. */
  grantOf(request: VoteRequest | PreVoteRequest): Grant | undefined {
    const { kind, candidate, term, incarnation, round } = request;
    const grant = this.#grant;
    if (kind !== 'voteRequest' || term !== this.#term || candidate !== this.#votedFor) return undefined;
    return grant?.incarnation === incarnation && grant.round === round ? grant : undefined;
  }

  /** Returns the state that has to be made durable. */
  takeForPersist(): Omit<Persist, 'kind'> {
    this.#dirty = false;
    this.#write += 1;
    return {
      write: this.#write,
      term: this.#term,
      votedFor: this.#votedFor,
      isNew: this.#isNew || this.#leastTerm > 0,
    };
  }

  /** Notes that a write has ended, and with it all earlier ones. */
  persisted(write: WriteNumber): void {
    this.#written = write;
  }

  /** Notes that a write has failed. No other one is under way, and the state may not be durable. */
  persistFailed(): void {
    this.#written = this.#write;
    this.#dirty = true;
  }

  /** Notes that a campaign of this voter in `term`, or in a lower one, could not be won. */
  skipTerm(term: Term): void {
    this.#skippedTerm = Math.max(this.#skippedTerm, term);
  }

  // ---------------------------------------------------------------- decisions

  /** Tells whether this voter is free to vote at this instant, for itself or for others. */
  isFree(nowMs: number): boolean {
    return nowMs >= this.freeAtMs;
  }

  /**
   * Tells whether this voter has a vote left for `request` (diss. 3.4): one in each term, and none in an old one. A
   * second process with the winner's id gets none: the first one may lead by this vote, and may not have been heard
   * yet.
   */
  couldVoteFor({ candidate, term, incarnation }: VoteRequest | PreVoteRequest): boolean {
    if (term !== this.#term) return term > this.#term;
    if (this.#votedFor === undefined) return true;
    return this.#votedFor === candidate && (this.#grant === undefined || this.#grant.incarnation === incarnation);
  }

  /**
   * The time for which a promise still forbids to grant `request`, in milliseconds; 0 when none does.
   *
   * A request on behalf of the outgoing leader passes the promise to that leader (rule 9, leadership transfer). It does
   * not pass promises that a lost log, or a second process with this id, may have made. A request that this process has
   * granted is granted again, since the answer may have been lost.
   */
  refusedForMs(request: VoteRequest | PreVoteRequest, nowMs: number): number {
    const transfer = request.kind === 'voteRequest' && this.isReleasedBy(request);
    const waitMs = transfer && !this.#isNew ? 0 : this.waitUntilMs - nowMs;
    const stickyMs = transfer || this.grantOf(request) !== undefined ? 0 : this.stickyUntilMs - nowMs;
    const twinMs = this.twinUntilMs === undefined ? 0 : this.twinUntilMs - nowMs;
    return Math.max(0, waitMs, stickyMs, twinMs);
  }

  /**
   * Tells whether `request` shows that all leaders to which this voter can have promised have given up (rule 9,
   * leadership transfer). In a later term than the outgoing leader's, this voter may stand by the next leader already.
   */
  protected isReleasedBy({ term, transferTerm }: VoteRequest): boolean {
    return transferTerm > 0 && transferTerm >= this.#term && term > this.#term;
  }

  /**
   * Tells whether this voter can promise anything. It cannot while its log is new: a lost log may have held a newer
   * term, which would refuse the leader that asks. Nor can it just after a second process had this id (rules 4, 7 and
   * 8).
   */
  mayPromise(nowMs: number): boolean {
    return !this.#isNew && isPast(this.twinUntilMs, nowMs);
  }

  /**
   * Tells whether this node can take over from a leader that asks it to. Only waits that do not concern that leader
   * forbid it.
   */
  mayTakeOver(nowMs: number): boolean {
    return isPast(this.twinUntilMs, nowMs) && (!this.#isNew || nowMs >= this.waitUntilMs);
  }
}

import { isPast } from '../../base/instants.ts';
import type { Incarnation, PreVoteRequest, Term, VoteRequest, WriteNumber } from '../../base/messages.ts';
import type { Timings } from '../../base/timings.ts';
import type { GivenCover } from './cover-port.ts';
import type { Persist } from './effects.ts';
import { grantDurationMs } from './grants.ts';
import type { Settings } from './options.ts';

/** The hard state read from the vote file. */
export interface Recovered {
  readonly term: Term;
  readonly votedFor: string | undefined;
  /**
   * The vote file is new, and may replace a lost one that held votes (rule 7, stickiness). True until the startup wait
   * is over and the node has entered a term in which no lost file can have voted.
   */
  readonly isNew: boolean;
  /** The longest lease grant that the previous process may have left outstanding (rule 7); undefined if unknown. */
  readonly grantMs?: number | undefined;
  /**
   * Since when this voter is known to have granted nothing, by the monotonic clock. The startup wait counts from then. A
   * host knows that for its groups (rule G3, new groups). Default: the start.
   */
  readonly stoppedAtMs?: number | undefined;
}

/** The request that received this voter's vote. `standsBy` is true if a lease was granted too (rule 8, lease). */
interface Grant {
  readonly incarnation: Incarnation;
  readonly round: number;
  readonly standsBy: boolean;
}

/**
 * One voter's term, vote and lease grants. It votes once per term (rule 1), and for nobody else for a while after
 * contact with a leader (rule 7, stickiness).
 */
export class VoterState {
  readonly #timings: Timings;
  #term: Term;
  #votedFor: string | undefined;
  #isNew: boolean;
  /** See {@link VoterState.leastTerm}. */
  #leastTerm: Term;
  /** The duration of the longest grant that may be outstanding, from this process or an earlier one. */
  #longestGrantMs: number;
  #storedGrantMs: number | undefined;
  #dirty = false;
  /** The latest write requested. */
  #write: WriteNumber = 0;
  /** The latest write completed. */
  #written: WriteNumber = 0;
  /** The highest term known to be unwinnable for this voter; initially 0. */
  #skippedTerm: Term = 0;
  /** Set when this process has given the vote of this term to another node. */
  #grant: Grant | undefined;
  /** When the lease granted to the last leader expires. The grant outlives its term. */
  protected stickyUntilMs = Number.NEGATIVE_INFINITY;
  /** When any lease granted before a restart expires. */
  protected waitUntilMs = Number.NEGATIVE_INFINITY;
  /** When any lease granted by a duplicate process expires; undefined if there was none. */
  protected duplicateUntilMs: number | undefined;
  /** The grant that the beats of the leader's host renew (rule G5, beats). */
  #cover: GivenCover | undefined;
  readonly #stoppedAtMs: number | undefined;

  constructor({ timings, firstTerm }: Pick<Settings, 'timings' | 'firstTerm'>, recovered: Recovered) {
    const { term, votedFor, isNew } = recovered;
    this.#stoppedAtMs = recovered.stoppedAtMs;
    this.#timings = timings;
    this.#term = term;
    this.#votedFor = votedFor;
    this.#isNew = isNew;
    this.#storedGrantMs = recovered.grantMs;
    // A user's storage may return NaN for a column that is still empty, which must not cancel the startup wait.
    this.#longestGrantMs = Math.max(grantDurationMs(timings), Number(recovered.grantMs) || 0);
    this.#leastTerm = isNew && firstTerm > Math.max(term, 1) ? firstTerm : 0;
  }

  get term(): Term {
    return this.#term;
  }

  get votedFor(): string | undefined {
    return this.#votedFor;
  }

  /** The term of this voter's next campaign, above every term known to be unwinnable. */
  get nextTerm(): Term {
    return Math.min(Math.max(this.#term, this.#skippedTerm, this.#leastTerm - 1) + 1, Number.MAX_SAFE_INTEGER);
  }

  /**
   * The lowest term in which this voter votes while its vote file is new, because a lost file may have voted in lower
   * ones (rule 7, stickiness). Higher than the current term, or 0 if nothing can have been lost.
   */
  get leastTerm(): Term {
    return this.#leastTerm;
  }

  /** True from the first start with a new vote file until the startup wait is over. */
  get isNew(): boolean {
    return this.#isNew;
  }

  /** Whether the hard state changes when the startup wait is over. See {@link VoterState.settle}. */
  get isSettling(): boolean {
    return this.#isNew || this.#longestGrantMs > grantDurationMs(this.#timings);
  }

  /** The grant duration in the last requested write, or the recovered one before the first. */
  get storedGrantMs(): number | undefined {
    return this.#storedGrantMs;
  }

  /** Whether the hard state has changed since the last requested write. */
  get dirty(): boolean {
    return this.#dirty;
  }

  get isWriting(): boolean {
    return this.#write > this.#written;
  }

  /** The write that will make the current state durable; `0` if it already is. */
  get pendingWrite(): WriteNumber {
    if (this.#dirty) return this.#write + 1;
    return this.isWriting ? this.#write : 0;
  }

  /** End of the startup wait. */
  get waitEndsAtMs(): number {
    return this.waitUntilMs;
  }

  /** When all of this voter's lease grants have expired, so that it may vote again. */
  get freeAtMs(): number {
    return Math.max(this.grantedUntilMs, this.waitUntilMs, this.duplicateUntilMs ?? Number.NEGATIVE_INFINITY);
  }

  // ---------------------------------------------------------------- lease grants

  /** When the lease granted to the last leader expires, whether by a heartbeat or by a beat. */
  protected get grantedUntilMs(): number {
    return this.#cover === undefined ? this.stickyUntilMs : Math.max(this.stickyUntilMs, this.#cover.untilMs);
  }

  beginCover(cover: GivenCover): void {
    this.#cover = cover;
  }

  /** What the last beat has granted still runs its full time. */
  endCover(): void {
    this.stickyUntilMs = this.grantedUntilMs;
    this.#cover = undefined;
  }

  /**
   * Starts the startup wait: the node may have granted a lease before it crashed, perhaps with longer timings.
   * The wait is longer with a new vote file, because it may also have lost a vote.
   */
  awaitFormerGrants(nowMs: number): number {
    const { electionTimeoutMinMs, electionTimeoutMaxMs } = this.#timings;
    const waitMs = Math.max(this.#isNew ? electionTimeoutMaxMs : electionTimeoutMinMs, this.#longestGrantMs);
    this.waitUntilMs = Math.max(nowMs, (this.#stoppedAtMs ?? nowMs) + waitMs);
    return this.waitUntilMs;
  }

  /**
   * Stores longer timings at the start, and not only with the first grant. A host's catalogue records the duration for
   * all its groups (rule G3, new groups), which may grant leases while the catalogue has no leader.
   */
  storeLongerGrant(): void {
    if (this.#storedGrantMs !== undefined && this.#storedGrantMs < this.#longestGrantMs) this.#dirty = true;
  }

  /** Waits out any lease that a duplicate process may have granted under this id (rule 4). */
  awaitDuplicateGrants(nowMs: number): void {
    this.duplicateUntilMs = nowMs + grantDurationMs(this.#timings);
  }

  /**
   * Grants a lease: no vote for anybody else for `electionTimeoutMinMs` (rule 7, stickiness). The duration must be
   * durable before the leader learns of the grant, because the next process may have shorter timings.
   */
  grantLease(nowMs: number): void {
    this.stickyUntilMs = nowMs + grantDurationMs(this.#timings);
    if (this.#storedGrantMs !== this.#longestGrantMs) this.#dirty = true;
  }

  /** Ends the lease grant early. The caller must have proof that its holder has stepped down (rule 9). */
  releaseGrant(): void {
    this.stickyUntilMs = Number.NEGATIVE_INFINITY;
  }

  /**
   * Ends the startup wait, after which no grant of an earlier process is outstanding. On disk a new vote file stays
   * marked as new until the node enters a term in which it may vote, because the next process must not vote in the lost
   * file's terms either.
   */
  settle(): void {
    this.#isNew = false;
    this.#longestGrantMs = grantDurationMs(this.#timings);
    if (this.#leastTerm === 0) this.#dirty = true;
  }

  // ---------------------------------------------------------------- term and vote

  /** Enters a newer term with no vote yet (diss. 3.3). Leases granted in the old term remain valid. */
  enterTerm(term: Term): void {
    this.#term = term;
    this.#votedFor = undefined;
    this.#grant = undefined;
    if (term >= this.#leastTerm) this.#leastTerm = 0;
    this.#dirty = true;
  }

  /** Casts the one vote of this term. */
  cast(candidate: string): void {
    if (this.#votedFor === candidate) return;
    this.#votedFor = candidate;
    this.#dirty = true;
  }

  /** Casts the vote of this term in response to `request`. */
  grant({ candidate, incarnation, round }: VoteRequest, standsBy: boolean): void {
    this.cast(candidate);
    this.#grant = { incarnation, round, standsBy };
  }

  /** The earlier grant, if `request` is a retry of the request that received this term's vote. */
  grantOf(request: VoteRequest | PreVoteRequest): Grant | undefined {
    const { kind, candidate, term, incarnation, round } = request;
    const grant = this.#grant;
    if (kind !== 'voteRequest' || term !== this.#term || candidate !== this.#votedFor) return undefined;
    return grant?.incarnation === incarnation && grant.round === round ? grant : undefined;
  }

  /** Starts a write, and returns the hard state to persist. */
  takeForPersist(): Omit<Persist, 'kind'> {
    this.#dirty = false;
    this.#write += 1;
    this.#storedGrantMs = this.#longestGrantMs;
    return {
      write: this.#write,
      term: this.#term,
      votedFor: this.#votedFor,
      isNew: this.#isNew || this.#leastTerm > 0,
      grantMs: this.#longestGrantMs,
    };
  }

  /** Records that a write has completed, and with it all earlier ones. */
  persisted(write: WriteNumber): void {
    this.#written = write;
  }

  /** Records a failed write. No other write is in flight, and the state may not be durable. */
  persistFailed(): void {
    this.#written = this.#write;
    this.#dirty = true;
  }

  /** Records that this voter cannot win `term` or any lower term. */
  skipTerm(term: Term): void {
    this.#skippedTerm = Math.max(this.#skippedTerm, term);
  }

  // ---------------------------------------------------------------- decisions

  /** Whether this voter is free to vote at this instant, for itself or for others. */
  isFree(nowMs: number): boolean {
    return nowMs >= this.freeAtMs;
  }

  /**
   * Whether this voter has a vote left for `request` (diss. 3.4): one per term, and none in an old term. A second
   * process with the winner's id gets none, because the first may already lead on this vote without having been seen.
   */
  couldVoteFor({ candidate, term, incarnation }: VoteRequest | PreVoteRequest): boolean {
    if (term !== this.#term) return term > this.#term;
    if (this.#votedFor === undefined) return true;
    return this.#votedFor === candidate && (this.#grant === undefined || this.#grant.incarnation === incarnation);
  }

  /**
   * How long a lease grant still blocks `request`; 0 if none does.
   *
   * A request on behalf of the outgoing leader bypasses the lease granted to that leader (rule 9, leadership transfer),
   * but not leases that may have been granted before a disk loss or by a duplicate process. A request that this process
   * has already granted is granted again, because the response may have been lost.
   */
  blockedForMs(request: VoteRequest | PreVoteRequest, nowMs: number): number {
    const transfer = request.kind === 'voteRequest' && this.isReleasedBy(request);
    const waitMs = transfer && !this.#isNew ? 0 : this.waitUntilMs - nowMs;
    const stickyMs = transfer || this.grantOf(request) !== undefined ? 0 : this.grantedUntilMs - nowMs;
    const duplicateMs = this.duplicateUntilMs === undefined ? 0 : this.duplicateUntilMs - nowMs;
    return Math.max(0, waitMs, stickyMs, duplicateMs);
  }

  /**
   * Whether `request` proves that every leader this voter may have granted a lease to has stepped down (rule 9,
   * leadership transfer). In a later term than the outgoing leader's, it may already have granted one to the next
   * leader.
   */
  isReleasedBy({ term, transferTerm }: VoteRequest): boolean {
    return transferTerm > 0 && transferTerm >= this.#term && term > this.#term;
  }

  /**
   * Whether this voter may grant a lease. Not while its vote file is new, because a lost file may have held a newer
   * term that would reject this leader, and not right after a duplicate process had this id (rules 4, 7 and 8).
   */
  mayGrantLease(nowMs: number): boolean {
    return !this.#isNew && isPast(this.duplicateUntilMs, nowMs);
  }

  /** Whether this node can take over on a leader's request. Only waits unrelated to that leader prevent it. */
  mayTakeOver(nowMs: number): boolean {
    return isPast(this.duplicateUntilMs, nowMs) && (!this.#isNew || nowMs >= this.waitUntilMs);
  }
}

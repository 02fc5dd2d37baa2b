import type { Instant } from '../../../base/instants.ts';
import type { Rng } from '../../../base/random.ts';
import { Fitness } from '../fitness.ts';
import type { ElectionName, Session } from '../ids.ts';
import { MemberOutbox } from '../member-io.ts';
import type { MemberStatus } from '../status.ts';
import { TURN_MS } from './bucket-election.ts';
import { BucketElections, type BucketElectionsDeps } from './bucket-elections.ts';
import { BucketIdentity, type BucketIdentityDeps, describeBucket, OtherBuckets } from './bucket-identity.ts';
import type { BucketDeps, BucketMemberInput, BucketMemberOutcome, BucketMemberSettings } from './bucket-member-io.ts';
import { type BucketOutbox, BucketRequests, NextDeadline } from './bucket-member-io.ts';
import { SETTLED_AFTER } from './bucket-shares.ts';
import { OtherSessions } from './other-sessions.ts';
import { OwnSession } from './own-session.ts';
import type { BucketNotice, KnownBucket, Notice } from './records.ts';

/** The request timeout is a third of `promiseMs`, up to this. */
const MAX_REQUEST_TIMEOUT_MS = 1_000;
/** The fraction of `promiseMs` between a member's presence notices in a small pool. */
const PRESENT_AFTER = 0.6;
/** The interval of presence notices from all members combined, so that a pool of hundreds is not flooded. */
const PRESENT_EVERY_MS = 100;
/** The fraction of a member's interval after which a change of its groups may be announced. */
const NEWS_AFTER = 1 / 40;

export interface BucketMemberOptions {
  readonly settings: BucketMemberSettings;
  readonly rng: Rng;
}

/**
 * The state machine of a member on JetStream or PostgreSQL (rules J1 to J15). It is pure, like `MemberRules`, but its safety rests on
 * compare-and-set writes to a bucket instead of a quorum of voters.
 *
 * ```text
 * BucketMemberRules ── OwnSession       its session key and lease
 *          ├────────── OtherSessions    other members' signs of life
 *          ├────────── BucketElections  claims, takeovers and releases; BucketShares balances the shards
 *          ├────────── BucketIdentity   whether the bucket is still the same one
 *          ├────────── OtherBuckets     members that use a different bucket
 *          ├────────── Fitness          whether the bucket responds in time for it to lead
 *          └────────── BucketRequests   requests in flight
 * ```
 */
export class BucketMemberRules {
  readonly fitness = new Fitness();
  readonly #settings: BucketMemberSettings;
  readonly #outbox: BucketOutbox = new MemberOutbox();
  readonly #deadline = new NextDeadline();
  readonly #requests: BucketRequests;
  readonly #own: OwnSession;
  readonly #others: OtherSessions;
  readonly #elections: BucketElections;
  readonly #identity: BucketIdentity;
  readonly #otherBuckets: OtherBuckets;
  #presentMs = Number.POSITIVE_INFINITY;
  /** When the groups were last announced. */
  #presentedMs = Number.NEGATIVE_INFINITY;
  #everyMs: number;
  /** `undefined` when the next announcement of the bucket is due. */
  #announced: BucketNotice | undefined;
  #reportedConflict: 'rival' | 'independent' | undefined;
  /** The earliest time of the next pass over all elections. */
  #passMs = Number.NEGATIVE_INFINITY;
  /** Whether this member has left a group, or begun to drain, since the last pass. */
  #isWithdrawing = false;
  /** When the session's lease last expired before that of the id. Only a later read is a recovery, or one outage would count twice. */
  #sessionLapsedMs = Number.NEGATIVE_INFINITY;
  #closeMs = Number.POSITIVE_INFINITY;
  #isClosed = false;

  constructor({ settings, rng }: BucketMemberOptions) {
    const timeoutMs = Math.min(MAX_REQUEST_TIMEOUT_MS, settings.promiseMs / 3);
    const requests = new BucketRequests(this.#outbox, { timeoutMs, forgetMs: settings.promiseMs });
    const deps = { settings, requests, deadline: this.#deadline, fitness: this.fitness };
    this.#settings = settings;
    this.#requests = requests;
    this.#own = this.createOwnSession(deps, rng);
    this.#others = this.createOtherSessions(deps);
    this.#identity = this.createIdentity({ ...deps, rng, replaced: () => this.#restart() });
    this.#otherBuckets = this.createOtherBuckets();
    this.#everyMs = settings.promiseMs * PRESENT_AFTER;
    this.#elections = this.createElections({
      ...deps,
      outbox: this.#outbox,
      own: this.#own,
      others: this.#others,
      identity: this.#identity,
      otherBuckets: this.#otherBuckets,
    });
  }

  get session(): Session {
    return this.#own.session;
  }

  get bucket(): KnownBucket | undefined {
    return this.#identity.bucket;
  }

  /** The message of `BUCKET_DIFFERS`, while another member uses a different bucket. */
  get conflict(): string | undefined {
    const [own, { conflict: other, isBlocked }] = [this.bucket, this.#otherBuckets];
    if (own === undefined || other === undefined) return undefined;
    const { name, words } = this.#settings;
    const consequence = this.#otherBuckets.independent.has(other.session)
      ? 'each bucket has its own leaders: give the members of one pool the same bucket, and separate pools different names'
      : `${isBlocked ? name : other.member} does not campaign: ${words.ifDifferent}`;
    return `${name} uses ${describeBucket(own, words)}, but ${other.member} uses ${describeBucket(other.bucket, words)}, so ${consequence}`;
  }

  get isLeading(): boolean {
    return this.#elections.isLeading;
  }

  get isHandingOver(): boolean {
    return this.#elections.isHandingOver;
  }

  isLeader(election: ElectionName, at: Instant): boolean {
    return this.#elections.isLeader(election, at);
  }

  status(at: Instant): MemberStatus {
    const { name } = this.#settings;
    return { name, session: this.session, voters: [], elections: this.#elections.status(at) };
  }

  handle(input: BucketMemberInput): BucketMemberOutcome {
    if (!this.#isClosed) {
      const hasTimeout = input.nowMs >= this.#requests.nextMs;
      this.#requests.expire(input.nowMs);
      // The end of a silence rereads all keys anyway.
      if (hasTimeout && !this.#requests.isSilent) this.#elections.reread('own');
      this.#checkFitness(input);
      this.#elections.endLapsed(input);
      this.#dispatch(input);
      this.#checkFitness(input);
      this.#advance(input);
    }
    const nextDeadlineMs = this.#isClosed
      ? Number.POSITIVE_INFINITY
      : Math.min(this.#deadline.ms, this.#requests.nextMs);
    return { effects: this.#outbox.drain(), nextDeadlineMs };
  }

  // ------------------------------------------------------------ parts

  protected createOwnSession(deps: BucketDeps, rng: Rng): OwnSession {
    return new OwnSession(deps, rng);
  }

  protected createOtherSessions({ settings }: BucketDeps): OtherSessions {
    return new OtherSessions(settings);
  }

  protected createIdentity(deps: BucketIdentityDeps): BucketIdentity {
    return new BucketIdentity(deps);
  }

  protected createOtherBuckets(): OtherBuckets {
    return new OtherBuckets();
  }

  protected createElections(deps: BucketElectionsDeps): BucketElections {
    return new BucketElections(deps);
  }

  // ------------------------------------------------------------ inputs

  #dispatch(input: BucketMemberInput): void {
    switch (input.kind) {
      case 'start':
        this.#presentMs = input.nowMs;
        break;
      case 'join':
        if (this.#closeMs === Number.POSITIVE_INFINITY) this.#elections.join(input.election);
        break;
      case 'joinGroup':
        if (this.#closeMs === Number.POSITIVE_INFINITY) this.#elections.joinGroup(input.group);
        this.#isWithdrawing ||= input.group.isDraining === true;
        break;
      case 'leaveGroup':
        this.#elections.leaveGroup(input.group);
        this.#isWithdrawing = true;
        break;
      case 'pin':
        this.#elections.pin(input.election, input.isPinned);
        break;
      case 'leave':
        this.#announceWithdrawal(input);
        this.#elections.leave(input.election, input);
        break;
      case 'stepDown':
        this.#announceWithdrawal(input);
        this.#elections.stepDown(input.election, input);
        break;
      case 'answer':
        this.#onAnswer(input);
        break;
      case 'observed':
        this.#onWrite(input);
        break;
      case 'notice':
        this.#onNotice(input.notice, input);
        break;
      case 'missed':
        this.#elections.reread('all');
        break;
      case 'deadline':
        break;
      case 'close':
        this.#close(input);
        break;
    }
  }

  /** The pass that announces a withdrawal must come before the releases, even if it is not due (rule J9, fair share). */
  #announceWithdrawal(at: Instant): void {
    if (this.#isWithdrawing && this.#closeMs === Number.POSITIVE_INFINITY) this.#pass(at);
  }

  /**
   * The time within which every other member gets its turn at a released election (rule J7, order). A member may wait for its
   * turn twice: after the notice of the release, and after it has read the release from the key.
   */
  allTurnsMs(nowMs: number): number {
    return 2 * this.#others.countPresent(nowMs) * TURN_MS;
  }

  /** Notifies the others of a confirmed renewal, so that they know the session is alive. */
  #onAnswer(input: Extract<BucketMemberInput, { readonly kind: 'answer' }>): void {
    const before = this.#own.confirmed;
    this.#requests.answer(input.number, input.answer, input);
    const { confirmed: renewal } = this.#own;
    if (renewal > before)
      this.#outbox.send({ kind: 'notify', notice: { kind: 'confirmed', session: this.session, renewal } });
  }

  #onWrite(input: Extract<BucketMemberInput, { readonly kind: 'observed' }>): void {
    const { write, revision, nowMs } = input;
    this.#identity.notePromise(write.record.promiseMs);
    if (write.kind === 'writeElection') this.#elections.receive(write, revision, input);
    else if (write.session !== this.session) {
      // A link between two servers can fail while all clients stay connected.
      if (this.#others.hasGapBefore(write.session, write.record)) this.#elections.reread('own');
      this.#others.receive(write.session, write.record, nowMs);
    }
  }

  #onNotice(notice: Notice, at: Instant): void {
    const { nowMs } = at;
    switch (notice.kind) {
      case 'present':
        if (notice.session !== this.session) this.#others.notePresence(notice, nowMs);
        break;
      case 'absent':
        this.#others.noteAbsence(notice.session);
        this.#otherBuckets.forget(notice.session);
        break;
      case 'bucket':
        if (notice.session !== this.session) this.#onBucketNotice(notice, at);
        break;
      case 'confirmed':
        this.#others.get(notice.session)?.confirm(notice.renewal, nowMs);
        break;
      case 'released':
        this.#elections.receiveReleased(notice.elections, at);
        break;
    }
  }

  #onBucketNotice(notice: BucketNotice, { nowMs }: Instant): void {
    this.#identity.notePromise(notice.promiseMs);
    if (!this.#otherBuckets.receive(notice, this.bucket, nowMs)) return;
    // Either the sender has to learn of this bucket before it is elected, or this bucket has been recreated.
    this.#announced = undefined;
    this.#identity.verifySince(nowMs);
  }

  /** Every member reads the bucket's id as often as a leader renews, which shows whether it could lead (rule J15). */
  #checkFitness(at: Instant): void {
    if (this.bucket === undefined) return;
    const isAnswered = this.#identity.isPrompt && this.#identity.leaseLeftMs(at) > 0;
    if (!isAnswered || (this.#own.leaseLeftMs(at) <= 0 && this.#elections.isLeading)) {
      this.fitness.lapse(at.nowMs, SETTLED_AFTER * this.#settings.promiseMs);
      if (isAnswered) this.#sessionLapsedMs = at.nowMs;
    } else if (this.#identity.verifySince(this.#sessionLapsedMs)) {
      this.fitness.recover(at.nowMs);
    }
  }

  /** Starts over in a new bucket (rule J12, new bucket). */
  #restart(): void {
    this.#elections.restart();
    this.#outbox.send({ kind: 'notify', notice: { kind: 'absent', session: this.session } });
    this.#own.restart();
    this.#others.clear();
    this.#requests.clear();
    this.#announced = undefined;
    this.#presentMs = Number.NEGATIVE_INFINITY;
    const { words } = this.#settings;
    const text = `${words.name(this.bucket?.location ?? '')} ${words.recreated}. Elections resume when the old leases have expired`;
    this.#outbox.report('BUCKET_RECREATED', text);
  }

  /** Ends the session. This one write frees all elections that the member led (rule J6, handover). */
  #close(at: Instant): void {
    if (this.#closeMs !== Number.POSITIVE_INFINITY) return;
    this.#closeMs = at.nowMs + this.#settings.promiseMs;
    this.#elections.close(at);
    this.#outbox.send({ kind: 'notify', notice: { kind: 'absent', session: this.session } });
    this.#own.end(at);
  }

  // ------------------------------------------------------------ due work

  /**
   * One millisecond per fifty elections. Ten members with 1,000 elections receive thousands of responses and writes;
   * with a pass after each, their renewals would be late (rule J10, limits).
   */
  protected passIntervalMs(): number {
    return Math.min(Math.floor(this.#elections.size / 50), this.#settings.promiseMs / 50);
  }

  #advance(at: BucketMemberInput): void {
    this.#deadline.clear();
    if (this.#closeMs !== Number.POSITIVE_INFINITY) {
      this.#advanceClosing(at);
      return;
    }
    const intervalMs = this.passIntervalMs();
    // On a slow machine the interval is over before the pass is. So passes also wait for the timer, which fires only after
    // the pending input has been handled.
    if (at.nowMs < this.#passMs || (intervalMs > 0 && at.kind !== 'deadline')) {
      this.#deadline.atLatest(Math.max(this.#passMs, at.nowMs));
      return;
    }
    this.#passMs = at.nowMs + intervalMs;
    this.#pass(at);
  }

  #pass(at: Instant): void {
    this.#isWithdrawing = false;
    const { bucket } = this;
    if (bucket !== undefined) this.#advanceIn(bucket, at);
    this.#identity.advance(at);
  }

  #advanceIn(bucket: KnownBucket, at: Instant): void {
    this.#checkOtherBuckets(bucket, at);
    // Late renewals would keep the session alive, and with it the keys of elections that this member cannot lead.
    const needsSession = this.#elections.advance(at) && (!this.fitness.isLate || this.#elections.isLeading);
    if (needsSession) this.#own.renew(at);
    // Read the id along with every renewal. Out of phase, the two would leave a leader less time to ride out an outage.
    this.#identity.verifySince(this.#own.sentMs);
    // Renewals double as presence notices, but they name no groups.
    const isSilent = needsSession && !this.#elections.hasGroups;
    const { hasNews } = this.#elections;
    if (hasNews) this.#presentMs = Math.min(this.#presentMs, this.#presentedMs + this.#everyMs * NEWS_AFTER);
    // If its releases arrived first, the others would count the freed shards as a surplus and hand over their own.
    if (hasNews && this.#elections.hasWithdrawn) this.#presentMs = at.nowMs;
    if (at.nowMs >= this.#presentMs) this.#announcePresence(at, { mustSend: hasNews || !isSilent });
    this.#deadline.atLatest(this.#presentMs);
    this.#announce(bucket, at);
  }

  /** Applies rule J13 (one bucket), and reports a conflict once. */
  #checkOtherBuckets(bucket: KnownBucket, { nowMs }: Instant): void {
    this.#otherBuckets.update(bucket, nowMs);
    if (this.#otherBuckets.mustResign) this.#elections.resign();
    const { conflict } = this;
    const { conflict: other, independent } = this.#otherBuckets;
    const kind = other && (independent.has(other.session) ? 'independent' : 'rival');
    if (conflict !== undefined && kind !== this.#reportedConflict) this.#outbox.report('BUCKET_DIFFERS', conflict);
    this.#reportedConflict = kind;
    // Their presence notices arrive here too, but they would never take a turn or a shard in this bucket.
    for (const session of independent) this.#others.noteAbsence(session);
  }

  /** Announces the bucket unless it may be gone, which would block members of its successor for nothing. */
  #announce(bucket: KnownBucket, at: Instant): void {
    const { isLeading } = this.#elections;
    if (this.#announced?.isLeading === isLeading || this.#identity.leaseLeftMs(at) <= 0) return;
    const { name: member, promiseMs } = this.#settings;
    const { session } = this;
    this.#announced = { kind: 'bucket', session, member, bucket, isLeading, promiseMs, everyMs: this.#everyMs };
    this.#outbox.send({ kind: 'notify', notice: this.#announced });
  }

  #advanceClosing(at: Instant): void {
    if (!this.#own.isOver && at.nowMs < this.#closeMs) {
      this.#own.renew(at);
      this.#deadline.atLatest(this.#closeMs);
      return;
    }
    this.#isClosed = true;
    this.#outbox.close();
  }

  #announcePresence({ nowMs }: Instant, { mustSend }: { readonly mustSend: boolean }): void {
    const { name: member, promiseMs } = this.#settings;
    this.#others.forgetAbsent(nowMs, this.#elections.holders);
    const everyMs = Math.max(promiseMs * PRESENT_AFTER, (this.#others.countPresent(nowMs) + 1) * PRESENT_EVERY_MS);
    this.#presentMs = nowMs + everyMs;
    this.#everyMs = everyMs;
    this.#announced = undefined;
    if (!mustSend) return;
    const all = this.#elections.announceGroups();
    if (all !== undefined) this.#presentedMs = nowMs;
    const paused = all?.filter(({ isPaused }) => isPaused === true) ?? [];
    const groups = all?.filter(({ isPaused }) => isPaused !== true);
    const offered = paused.length === 0 ? { groups } : { groups, pausedGroups: paused };
    this.#outbox.send({
      kind: 'notify',
      notice: { kind: 'present', session: this.session, member, everyMs, ...offered },
    });
  }
}

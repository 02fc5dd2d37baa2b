import type { Term } from '../../../base/messages.ts';
import type { ElectionName, Epoch, PoolName, Session, WriteNumber } from '../ids.ts';
import type { Answer, Claim, Frame, GroupShare, InvitedElection, Stance, StanceKind } from '../messages.ts';
import { intervalsOf, type VoterSettings } from '../options.ts';
import {
  type LeadingMember,
  type LedElection,
  limitProfile,
  type MemberProfile,
  type ReportedMember,
} from '../profile.ts';
import type { PoolStatus } from '../status.ts';
import { Elections, type UnmetGroups } from './elections.ts';
import type { KnownElection } from './free-elections.ts';
import type { VoterDurableState } from './journal.ts';
import { type KnownSession, Sessions } from './sessions.ts';
import type { VoterOutbox } from './voter-io.ts';

/** The fields that are the same in all responses to one heartbeat. */
type AnswerHeader = Pick<Answer, 'epoch' | 'shares' | 'neededNames'>;

/** The state shared by all pools of one voter. */
export interface VoterContext {
  readonly settings: VoterSettings;
  readonly durable: VoterDurableState;
  readonly outbox: VoterOutbox;
  /** The latest epoch issued (rule P5, lease). */
  epoch: Epoch;
  /** The end of the wait after the start (rule P4, promise). */
  votesFromMs: number;
  /** The write that records the grant duration; 0 if the journal had it before this start (rule P4). */
  promiseWrite: WriteNumber;
  /** When this voter last declined a leader, or was still learning who leads. */
  outOfStepMs: number;
  /** Whether a voter of another set was seen shortly before the current heartbeat (rule P13, voter sets). */
  hearsForeignSet: boolean;
}

/**
 * A voter's role in one pool: it processes heartbeats, votes, grants leases and sends invitations. Each `protected`
 * method holds one rule, so that a mutant can remove it.
 */
export class PoolVoting {
  protected readonly pool: PoolName;
  protected readonly context: VoterContext;
  readonly #sessions: Sessions;
  readonly #elections: Elections;
  #reportedFull = false;
  #changes = 0;

  constructor(pool: PoolName, context: VoterContext) {
    this.pool = pool;
    this.context = context;
    this.#sessions = new Sessions(context.settings);
    this.#elections = new Elections(this.#sessions, context.settings, {
      settleMs: this.settleMs(),
      maxInvited: this.maxInvited(),
    });
  }

  onFrame(frame: Frame, nowMs: number): void {
    const session = this.#sessions.get(frame.session) ?? this.#register(frame);
    if (session === undefined) {
      this.#answer(frame, { epoch: 0, shares: undefined }, [], 0);
      return;
    }
    if (!this.isNewer(frame, session)) return;
    this.#sessions.receive(session, frame.number, nowMs);
    if (frame.profile !== undefined) this.#onProfile(frame.profile, session, nowMs);
    const isCurrent = this.isCurrent(frame, session);
    const { epoch } = session;
    const unmet = isCurrent ? this.#onGroups(frame, session, nowMs) : undefined;
    const votes: Stance[] = [];
    const others: Stance[] = [];
    let after: WriteNumber = 0;
    for (const claim of isCurrent ? frame.claims : []) {
      const { newestWrite } = this.context.outbox;
      const grant = this.#grantOf(claim.election);
      const stance = this.#onClaim(claim, session, nowMs);
      if (this.#grantOf(claim.election) !== grant) this.#changes += 1;
      const isVote = claim.kind === 'stands' && stance.kind === 'standsBy';
      (isVote ? votes : others).push(stance);
      if (isVote) after = Math.max(after, this.writeBehindVote(this.context.outbox.newestWrite > newestWrite));
    }
    const header: AnswerHeader = {
      epoch,
      // After the claims, since the shards that they release or win count.
      shares: unmet && this.#sharesOf(session, unmet, nowMs),
      ...(unmet?.neededNames !== undefined && { neededNames: unmet.neededNames }),
    };
    // Respond separately without the votes, or a slow disk could cost this session its leases in other elections.
    if (votes.length > 0 && session.granted.size > votes.length) this.#answer(frame, header, others, 0);
    this.#answer(frame, header, [...others, ...votes], after);
    this.#invite(nowMs);
  }

  /** Forgets silent sessions, and invites others to the elections that have become free. */
  onDeadline(nowMs: number): void {
    for (const session of this.#sessions.silent(nowMs)) this.forget(session, nowMs);
    this.#invite(nowMs);
  }

  /** Forgets the votes in elections that have had no session since the last call (rule P2, memory). */
  forgetElections(): void {
    const { durable, outbox } = this.context;
    const recent = this.#elections.takeRecent();
    const unwanted = [...durable.electionsOf(this.pool)].filter(
      (election) => this.#elections.get(election) === undefined && !recent.has(election),
    );
    if (unwanted.length === 0) return;
    this.raiseFloor(unwanted.reduce((floor, election) => Math.max(floor, this.#newestTerm(election)), 0));
    for (const election of unwanted) outbox.record({ kind: 'forget', pool: this.pool, election });
  }

  status(nowMs: number): PoolStatus {
    const elections = [...this.#elections.all()].map(({ election, standsBy, isLed, token }) => {
      const session = this.#sessions.get(standsBy);
      return {
        election,
        standsBy: session && {
          member: session.member,
          session: session.session,
          leads: isLed,
          ...(isLed && { token }),
          promiseLeftMs: this.#sessions.knownUntilMs(session) - nowMs,
        },
        term: this.#newestTerm(election),
      };
    });
    return { pool: this.pool, sessions: this.#sessions.size, elections, spreads: this.#elections.spreads() };
  }

  members(nowMs: number): readonly ReportedMember[] {
    return [...this.#sessions.all()].map(({ member, session, granted, profile }) => {
      if (profile === undefined) return { member, session, led: granted.size };
      const { receivedMs, ...told } = profile;
      const failures = told.failures.map((each) => {
        return { ...each, agoMs: Math.min(each.agoMs + Math.floor(nowMs - receivedMs), Number.MAX_SAFE_INTEGER) };
      });
      return { member, session, led: granted.size, profile: { ...told, failures } };
    });
  }

  /** Rises whenever the result of {@link leaders} may have changed. */
  get changes(): number {
    return this.#changes;
  }

  /** The members to which this voter grants a lease in these elections. */
  leaders(elections: readonly ElectionName[]): readonly LeadingMember[] {
    const leaders = new Map<KnownSession, LedElection[]>();
    for (const election of elections) {
      const known = this.#elections.get(election);
      const session = known && this.#sessions.get(known.standsBy);
      if (known === undefined || session === undefined) continue;
      const led = leaders.get(session) ?? [];
      led.push({ election, term: known.token, isCandidate: !known.isLed });
      leaders.set(session, led);
    }
    return [...leaders].map(([{ member, session, profile }, led]) => {
      return { member, session, metadata: profile?.metadata ?? '', elections: led };
    });
  }

  /** The session that holds this voter's grant, negated while it is a candidate; 0 for none. */
  #grantOf(election: ElectionName): number {
    const { standsBy = 0, isLed = false } = this.#elections.get(election) ?? {};
    return isLed ? standsBy : -standsBy;
  }

  #onProfile(profile: MemberProfile, session: KnownSession, nowMs: number): void {
    if (profile.metadata !== (session.profile?.metadata ?? '')) this.#changes += 1;
    session.profile = { ...limitProfile(profile), receivedMs: nowMs };
  }

  nextDeadlineMs(): number {
    const inviteMs = Math.max(this.#elections.nextInvitationMs(), this.context.votesFromMs);
    return Math.min(this.#sessions.nextDeadlineMs(), inviteMs);
  }

  // ------------------------------------------------------------ rules

  /** The claims in an older heartbeat are out of date (rule P6, both sides know the same). */
  protected isNewer(frame: Frame, session: KnownSession): boolean {
    return frame.number > session.newestFrame;
  }

  /**
   * Claims are accepted only from a heartbeat that names the current epoch. One that was in flight while this voter
   * restarted may claim something that the session has since released, and would never release again (rule P6).
   */
  protected isCurrent({ epochs }: Frame, session: KnownSession): boolean {
    const { id } = this.context.settings;
    return epochs.some(({ voter, epoch }) => voter === id && epoch === session.epoch);
  }

  /**
   * Epochs never repeat, so nothing granted to a session before it was forgotten can count as valid (rule P5, lease).
   */
  protected newEpoch(_session: Session): Epoch {
    this.context.epoch += 1;
    return this.context.epoch;
  }

  /**
   * The first term of the next list, if one may have been chosen. Under the current list, this voter only votes in
   * earlier terms (rule P9, change of the list).
   */
  protected termsEnd(): Term {
    return this.context.durable.accepted?.list.number ?? Number.POSITIVE_INFINITY;
  }

  /**
   * The write that a vote's response waits for. A repeated vote waits too, since its write may still be in flight (rule
   * P1, votes).
   */
  protected writeBehindVote(_isNew: boolean): WriteNumber {
    return this.context.outbox.newestWrite;
  }

  /**
   * The write that every response waits for. After a crash, this voter could otherwise forget how long its grants last
   * (rule P4, promise).
   */
  protected writeBehindPromise(): WriteNumber {
    return this.context.promiseWrite;
  }

  /** A leader's token does not affect the grant: leases keep leaders apart, and terms only number them (rule P6). */
  protected mayFollow(_token: Term, _newestTerm: Term): boolean {
    return true;
  }

  /**
   * How long a member must have been present before shards move to it. An instance in a crash loop would otherwise keep
   * moving them (rule P12, fair share).
   */
  protected settleMs(): number {
    return intervalsOf(this.context.settings.promiseMs).settleMs;
  }

  /**
   * The maximum number of elections with an open invitation. Without it, candidacies for thousands of shards would time
   * out before everyone had processed them (rule P11, limits).
   */
  protected maxInvited(): number {
    return 1_000;
  }

  /** Candidacies time out in an overloaded pool, and inviting at full speed would keep it overloaded (rule P11). */
  protected noteWithdrawal(session: KnownSession, election: ElectionName, nowMs: number): void {
    this.#elections.noteWithdrawal(session, election, nowMs);
  }

  /**
   * A voter that is still learning who leads is not in step. A rolling update would otherwise move on to the next
   * voter, and end the remaining leases (rule P10).
   */
  protected learnLeader(session: KnownSession, known: KnownElection, nowMs: number): void {
    if (this.#elections.learnLeader(session, known, nowMs)) this.context.outOfStepMs = nowMs;
  }

  /** Frees this election immediately. The session's grants in other elections are unaffected (rule P8, handover). */
  protected leave(session: KnownSession, election: ElectionName, nowMs: number): void {
    this.#elections.leave(session, election, nowMs);
  }

  /** In forgotten elections, all terms up to the floor count as voted in, so that no vote is given twice (rule P2). */
  protected raiseFloor(floor: Term): void {
    const { durable, outbox } = this.context;
    if (floor > durable.floor(this.pool)) outbox.record({ kind: 'floor', pool: this.pool, floor });
  }

  /** Returns `undefined` if the session has no groups. */
  #onGroups({ groups, namedGroups }: Frame, session: KnownSession, nowMs: number): UnmetGroups | undefined {
    if (groups === undefined && namedGroups === undefined && session.groups.size === 0) return undefined;
    const unmet = this.#elections.setGroups(session, [...(groups ?? []), ...(namedGroups ?? [])], nowMs);
    // The members have gathered during this voter's startup wait. Waiting again would extend an outage.
    if (nowMs < this.context.votesFromMs) this.#elections.endGathering(Number.POSITIVE_INFINITY);
    return unmet;
  }

  /** Returns the shares to respond with, usually none. */
  #sharesOf(session: KnownSession, { refused }: UnmetGroups, nowMs: number): readonly GroupShare[] | undefined {
    const surplus = this.#elections.surplusOf(session, nowMs);
    if (refused.length + surplus.length === 0) return undefined;
    return [...surplus, ...refused.map((group) => ({ group, share: 0, isRefused: true }))];
  }

  // ------------------------------------------------------------ claims

  #onClaim({ election, kind, term }: Claim, session: KnownSession, nowMs: number): Stance {
    const respond = (stance: StanceKind) => ({ election, kind: stance, term: this.#newestTerm(election) });
    if (kind === 'leaves' || kind === 'waits') this.noteWithdrawal(session, election, nowMs);
    if (kind === 'leaves') {
      this.leave(session, election, nowMs);
      return respond('noted');
    }
    const { maxElections } = this.context.settings;
    if (this.#elections.size >= maxElections && this.#elections.get(election) === undefined) return respond('full');
    const known = this.#elections.enter(session, election, nowMs);
    if (kind === 'leads' && known.standsBy === 0) this.learnLeader(session, known, nowMs);
    if (kind === 'stands') this.#elections.noteCandidacy(session, known, nowMs);
    const stance = kind === 'waits' ? 'noted' : this.#decide(kind, term, session, known, nowMs);
    if (stance === 'standsBy') {
      this.#rememberPromise();
      this.#elections.grant(session, known, kind === 'leads', nowMs);
      known.token = term;
    }
    // This claim replaces whatever the session requested before.
    else this.#elections.release(session, known);
    if (kind === 'leads' && stance !== 'standsBy') {
      this.context.outOfStepMs = nowMs;
      this.#elections.leaveToLeader(known, nowMs);
    }
    return respond(stance);
  }

  #decide(
    kind: 'stands' | 'leads',
    term: Term,
    session: KnownSession,
    known: KnownElection,
    nowMs: number,
  ): StanceKind {
    if (!this.#isFree(known, session, nowMs)) return 'declines';
    if (kind === 'leads') return this.mayFollow(term, this.#newestTerm(known.election)) ? 'standsBy' : 'declines';
    return this.#vote(known.election, term, session.session) ? 'standsBy' : 'termTooLow';
  }

  /**
   * Records the grant duration if it has changed. This happens with the first grant after the start, when all earlier
   * grants have expired, so it is safe to shorten it (rule P4, promise).
   */
  #rememberPromise(): void {
    const { settings, durable, outbox } = this.context;
    const promiseMs = Math.ceil(settings.promiseMs);
    const known = durable.promiseMs;
    if (promiseMs === known) return;
    outbox.record({ kind: 'promise', promiseMs });
    if (promiseMs > known) this.context.promiseWrite = outbox.newestWrite;
  }

  /** Whether no other session holds a live grant (rule P4). */
  #isFree({ standsBy }: KnownElection, session: KnownSession, nowMs: number): boolean {
    if (nowMs < this.context.votesFromMs) return false;
    if (standsBy === 0 || standsBy === session.session) return true;
    const other = this.#sessions.get(standsBy);
    if (other === undefined || nowMs < this.#sessions.knownUntilMs(other)) return false;
    this.forget(other, nowMs);
    return true;
  }

  /** Votes unless the term's vote is taken. Returns whether this session has the vote (rule P1). */
  #vote(election: ElectionName, term: Term, session: Session): boolean {
    const { durable, outbox } = this.context;
    const vote = durable.vote(this.pool, election);
    if (vote?.term === term) return vote.session === session;
    if (term <= this.#newestTerm(election) || term >= this.termsEnd()) return false;
    outbox.record({ kind: 'vote', pool: this.pool, election, term, session });
    return true;
  }

  /** The highest term in which this voter has voted or can no longer vote (rule P2). */
  #newestTerm(election: ElectionName): Term {
    return this.context.durable.newestTerm(this.pool, election);
  }

  // ------------------------------------------------------------ sessions

  /** Returns `undefined` if there is no room (rule P11, limits). */
  #register(frame: Frame): KnownSession | undefined {
    if (!this.#sessions.isFull) return this.#sessions.register(frame, this.newEpoch(frame.session));
    if (!this.#reportedFull) {
      this.#reportedFull = true;
      const { size } = this.#sessions;
      const text = `pool ${this.pool} has ${size} members, and accepts no more: raise maxSessions of the voters`;
      this.context.outbox.report('POOL_FULL', text);
    }
    return undefined;
  }

  /** Forgets a session whose grant has expired or that has long been silent (rule P5). It will resend its claims. */
  protected forget(session: KnownSession, nowMs: number): void {
    if (session.granted.size > 0) this.#elections.expire(session, nowMs);
    for (const election of session.elections) this.#elections.leave(session, election, nowMs);
    this.#elections.setGroups(session, [], nowMs);
    this.#sessions.forget(session);
    this.#changes += 1;
    this.#reportedFull = false;
  }

  #invite(nowMs: number): void {
    if (nowMs < this.context.votesFromMs) return;
    const invited = new Map<Session, InvitedElection[]>();
    for (const { election, session, isFailing } of this.#elections.invitations(nowMs)) {
      const list = invited.get(session) ?? [];
      list.push({ election, term: this.#newestTerm(election), ...(isFailing && { isFailing }) });
      invited.set(session, list);
    }
    const { settings, outbox } = this.context;
    for (const [session, elections] of invited) {
      outbox.invite(this.pool, { kind: 'invitation', voter: settings.id, session, elections });
    }
  }

  #answer({ session, number }: Frame, header: AnswerHeader, stances: readonly Stance[], after: WriteNumber): void {
    const { settings, durable, outbox } = this.context;
    const { list } = durable;
    if (list === undefined) return;
    const { id: voter, promiseMs } = settings;
    const { idleMs } = this.#sessions;
    const answer: Answer = {
      kind: 'answer',
      voter,
      session,
      frame: number,
      ...header,
      list,
      promiseMs,
      idleMs,
      stances,
    };
    outbox.answer(
      this.pool,
      this.context.hearsForeignSet ? { ...answer, hearsForeignSet: true } : answer,
      Math.max(after, this.writeBehindPromise()),
    );
  }
}

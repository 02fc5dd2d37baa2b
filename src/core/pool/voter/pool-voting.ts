import type { Term } from '../../../base/messages.js';
import type { ElectionName, Epoch, PoolName, Session, WriteNumber } from '../ids.js';
import type { Answer, Claim, Frame, GroupShare, InvitedElection, Stance, StanceKind } from '../messages.js';
import type { VoterSettings } from '../options.js';
import type { PoolStatus } from '../status.js';
import { Elections } from './elections.js';
import type { KnownElection } from './free-elections.js';
import type { VoterDurableState } from './journal.js';
import { type KnownSession, Sessions } from './sessions.js';
import type { VoterOutbox } from './voter-io.js';

/** The part of an answer that is the same in all answers to one frame. */
type AnswerHeader = Pick<Answer, 'epoch' | 'shares'>;

/** The data that all pools of one voter share. */
export interface VoterContext {
  readonly settings: VoterSettings;
  readonly durable: VoterDurableState;
  readonly outbox: VoterOutbox;
  /** The newest epoch. The next one is greater by one (rule P5, lease). */
  epoch: Epoch;
  /** The end of the wait after the start (rule P4, promise). */
  votesFromMs: number;
  /** The write that says how long promises last; 0 if the journal has said so since before the start (rule P4). */
  promiseWrite: WriteNumber;
  /** The last time at which this voter was out of step with a leader: it declined one, or was still learning of them. */
  outOfStepMs: number;
  /** True if a voter of another set was heard shortly before the present frame (rule P13, voter sets). */
  hearsForeignSet: boolean;
}

/**
 * The part of a voter in one pool: takes frames, votes, stands by sessions, and answers. Each `protected` method holds
 * one rule. Tests override it, to take the rule away and see the harm.
 */
export class PoolVoting {
  protected readonly pool: PoolName;
  protected readonly context: VoterContext;
  readonly #sessions: Sessions;
  readonly #elections: Elections;
  #reportedFull = false;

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
    const isCurrent = this.isCurrent(frame, session);
    const { epoch } = session;
    const header = { epoch, shares: isCurrent ? this.#onGroups(frame, session, nowMs) : undefined };
    const votes: Stance[] = [];
    const others: Stance[] = [];
    let after: WriteNumber = 0;
    for (const claim of isCurrent ? frame.claims : []) {
      const { newestWrite } = this.context.outbox;
      const stance = this.#onClaim(claim, session, nowMs);
      const isVote = claim.kind === 'stands' && stance.kind === 'standsBy';
      (isVote ? votes : others).push(stance);
      if (isVote) after = Math.max(after, this.writeBehindVote(this.context.outbox.newestWrite > newestWrite));
    }
    // Sent as an answer of its own, without the votes. Otherwise a slow disk could end what this session leads
    // elsewhere.
    if (votes.length > 0 && session.granted.size > votes.length) this.#answer(frame, header, others, 0);
    this.#answer(frame, header, [...others, ...votes], after);
    this.#invite(nowMs);
  }

  /** Forgets silent sessions, and invites others to the elections that have become free. */
  onDeadline(nowMs: number): void {
    for (const session of this.#sessions.silent(nowMs)) this.forget(session, nowMs);
    this.#invite(nowMs);
  }

  /** Forgets the votes in elections that nobody has wanted since the last call (rule P2, memory). */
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

  nextDeadlineMs(): number {
    const inviteMs = Math.max(this.#elections.nextInvitationMs(), this.context.votesFromMs);
    return Math.min(this.#sessions.nextDeadlineMs(), inviteMs);
  }

  // ------------------------------------------------------------ rules

  /**
   * Tells whether a frame is newer than all before it. The claims in an older one are out of date (rule P6, both sides
   * know the same).
   */
  protected isNewer(frame: Frame, session: KnownSession): boolean {
    return frame.number > session.newestFrame;
  }

  /**
   * Tells whether the frame names the present epoch. Only then are its claims taken. A frame that was under way while
   * this voter restarted may claim something that the session has given up since. The session would never give it up
   * again (rule P6).
   */
  protected isCurrent({ epochs }: Frame, session: KnownSession): boolean {
    const { id } = this.context.settings;
    return epochs.some(({ voter, epoch }) => voter === id && epoch === session.epoch);
  }

  /**
   * Makes a new epoch. No two are ever the same, so nothing that was said to a session before it was forgotten can
   * count as valid (rule P5, lease).
   */
  protected newEpoch(_session: Session): Epoch {
    this.context.epoch += 1;
    return this.context.epoch;
  }

  /**
   * Returns the term at which the next list begins, if there may be one already. Under the present list, this voter votes
   * in earlier terms only (rule P9, change of the list).
   */
  protected termsEnd(): Term {
    return this.context.durable.accepted?.list.number ?? Number.POSITIVE_INFINITY;
  }

  /**
   * Returns the write that the answer waits for. A vote that was given before waits too, since its write may still be
   * under way (rule P1, votes).
   */
  protected writeBehindVote(_isNew: boolean): WriteNumber {
    return this.context.outbox.newestWrite;
  }

  /**
   * Returns the write that every answer waits for. A crash could otherwise make this voter forget how long it has
   * promised to stand by a session (rule P4, promise).
   */
  protected writeBehindPromise(): WriteNumber {
    return this.context.promiseWrite;
  }

  /**
   * Tells whether to stand by a leader with this token. The token does not matter: promises keep leaders apart, and
   * terms only number them (rule P6).
   */
  protected mayFollow(_token: Term, _newestTerm: Term): boolean {
    return true;
  }

  /**
   * Returns the milliseconds after which a new member gets elections of others: 3000 at the default. A copy that crashes
   * again and again would otherwise move them around (rule P12, fair share).
   */
  protected settleMs(): number {
    return 6 * this.context.settings.promiseMs;
  }

  /**
   * Returns the most free elections for which members are invited at a time. Further ones follow as the first get their
   * candidates. Otherwise candidacies for thousands of shards would end before everybody has handled them (rule P11,
   * limits).
   */
  protected maxInvited(): number {
    return 1_000;
  }

  /**
   * Notes a leader that this voter did not know. While it learns of more and more, it is not in step. A rolling update
   * would otherwise go on to the next voter, and end the leases of the rest (rule P10).
   */
  protected learnLeader(session: KnownSession, known: KnownElection, nowMs: number): void {
    if (this.#elections.learnLeader(session, known, nowMs)) this.context.outOfStepMs = nowMs;
  }

  /**
   * Makes this election free at once. Promises to the session in other elections are not touched (rule P8, handover).
   */
  protected leave(session: KnownSession, election: ElectionName, _nowMs: number): void {
    this.#elections.leave(session, election);
  }

  /**
   * Raises the floor. In elections that are not remembered, all votes up to the floor count as used, so that none is
   * given twice (rule P2).
   */
  protected raiseFloor(floor: Term): void {
    const { durable, outbox } = this.context;
    if (floor > durable.floor(this.pool)) outbox.record({ kind: 'floor', pool: this.pool, floor });
  }

  /**
   * Takes the shard groups in a frame.
   * @returns the shares to answer with; `undefined` if there is nothing to say, as nearly always.
   */
  #onGroups({ groups }: Frame, session: KnownSession, nowMs: number): readonly GroupShare[] | undefined {
    if (groups === undefined && session.groups.size === 0) return undefined;
    const refused = this.#elections.setGroups(session, groups ?? [], nowMs);
    const surplus = this.#elections.surplusOf(session, nowMs);
    if (refused.length + surplus.length === 0) return undefined;
    return [...surplus, ...refused.map((group) => ({ group, share: 0, isRefused: true }))];
  }

  // ------------------------------------------------------------ claims

  #onClaim({ election, kind, term }: Claim, session: KnownSession, nowMs: number): Stance {
    const respond = (stance: StanceKind) => ({ election, kind: stance, term: this.#newestTerm(election) });
    if (kind === 'leaves') {
      this.leave(session, election, nowMs);
      return respond('noted');
    }
    const { maxElections } = this.context.settings;
    if (this.#elections.size >= maxElections && this.#elections.get(election) === undefined) return respond('full');
    const known = this.#elections.enter(session, election, nowMs);
    if (kind === 'leads' && known.standsBy === 0) this.learnLeader(session, known, nowMs);
    const stance = kind === 'waits' ? 'noted' : this.#decide(kind, term, session, known, nowMs);
    if (stance === 'standsBy') {
      this.#rememberPromise();
      this.#elections.grant(session, known, kind === 'leads');
      known.token = term;
    }
    // The session has given up whatever it asked for before.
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
   * Writes down how long promises last, if the journal says otherwise. It is called with the first promise after the
   * start, when all earlier ones have ended. So a shorter length is true by now (rule P4, promise).
   */
  #rememberPromise(): void {
    const { settings, durable, outbox } = this.context;
    const promiseMs = Math.ceil(settings.promiseMs);
    const known = durable.promiseMs;
    if (promiseMs === known) return;
    outbox.record({ kind: 'promise', promiseMs });
    if (promiseMs > known) this.context.promiseWrite = outbox.newestWrite;
  }

  /** Tells whether no promise to another session is in the way (rule P4). */
  #isFree({ standsBy }: KnownElection, session: KnownSession, nowMs: number): boolean {
    if (nowMs < this.context.votesFromMs) return false;
    if (standsBy === 0 || standsBy === session.session) return true;
    const other = this.#sessions.get(standsBy);
    if (other === undefined || nowMs < this.#sessions.knownUntilMs(other)) return false;
    this.forget(other, nowMs);
    return true;
  }

  /**
   * Votes, if the vote of that term is still free.
   * @returns true if this session has the vote (rule P1).
   */
  #vote(election: ElectionName, term: Term, session: Session): boolean {
    const { durable, outbox } = this.context;
    const vote = durable.vote(this.pool, election);
    if (vote?.term === term) return vote.session === session;
    if (term <= this.#newestTerm(election) || term >= this.termsEnd()) return false;
    outbox.record({ kind: 'vote', pool: this.pool, election, term, session });
    return true;
  }

  /** Returns the newest term in which this voter has voted, or can no longer vote (rule P2). */
  #newestTerm(election: ElectionName): Term {
    return this.context.durable.newestTerm(this.pool, election);
  }

  // ------------------------------------------------------------ sessions

  /** Adds a session. Returns `undefined` if there is no room (rule P11, limits). */
  #register(frame: Frame): KnownSession | undefined {
    if (!this.#sessions.isFull) return this.#sessions.register(frame, this.newEpoch(frame.session));
    if (!this.#reportedFull) {
      this.#reportedFull = true;
      const { size } = this.#sessions;
      const text = `pool ${this.pool} has ${size} members, and no more are taken: raise maxSessions of the voters`;
      this.context.outbox.report('POOL_FULL', text);
    }
    return undefined;
  }

  /** Forgets a session whose promise has ended, or that was silent for long (rule P5). It will repeat its claims. */
  protected forget(session: KnownSession, nowMs: number): void {
    for (const election of session.elections) this.#elections.leave(session, election);
    this.#elections.setGroups(session, [], nowMs);
    this.#sessions.forget(session);
    this.#reportedFull = false;
  }

  #invite(nowMs: number): void {
    if (nowMs < this.context.votesFromMs) return;
    const invited = new Map<Session, InvitedElection[]>();
    for (const { election, session } of this.#elections.invitations(nowMs)) {
      const list = invited.get(session) ?? [];
      list.push({ election, term: this.#newestTerm(election) });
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
    const { epoch, shares } = header;
    const { idleMs } = this.#sessions;
    const answer: Answer = {
      kind: 'answer',
      voter,
      session,
      frame: number,
      epoch,
      shares,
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

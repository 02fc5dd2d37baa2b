import type { Instant } from '../../../protocol/instants.js';
import type { Rng } from '../../../protocol/random.js';
import type { ElectionName, Session } from '../ids.js';
import type { MemberStatus } from '../status.js';
import { BucketElections, type BucketElectionsStart } from './bucket-elections.js';
import type { BucketMemberInput, BucketMemberOutcome, BucketMemberSettings } from './bucket-member-io.js';
import { BucketOutbox } from './bucket-outbox.js';
import { BucketRequests } from './bucket-requests.js';
import type { MemberParts } from './holders.js';
import { OtherSessions } from './other-sessions.js';
import { OwnSession, renewEveryMs } from './own-session.js';
import type { HeardWrite, Notice } from './records.js';
import { WakeTime } from './wake-time.js';

/** The longest wait for an answer before a request is repeated. It is a third of the promise if that is shorter. */
const LONGEST_PATIENCE_MS = 1_000;
/** The interval of notices of all waiting members together, so that a pool of hundreds is not busy with them. */
const PRESENT_EVERY_MS = 100;

/** The settings and the randomness of a member. */
export interface BucketMemberStart {
  readonly settings: BucketMemberSettings;
  readonly rng: Rng;
}

/**
 * A member of a pool whose votes are kept by a bucket of JetStream (docs/jetstream-design.md). A function of its
 * inputs, as `MemberRules` is.
 */
export class BucketMemberRules {
  readonly #settings: BucketMemberSettings;
  readonly #outbox = new BucketOutbox();
  readonly #wake = new WakeTime();
  readonly #requests: BucketRequests;
  readonly #own: OwnSession;
  readonly #others: OtherSessions;
  readonly #elections: BucketElections;
  #presentMs = Number.POSITIVE_INFINITY;
  /** The earliest time of the next pass through all elections. */
  #passMs = Number.NEGATIVE_INFINITY;
  #closeMs = Number.POSITIVE_INFINITY;
  #isClosed = false;

  constructor({ settings, rng }: BucketMemberStart) {
    const patienceMs = Math.min(LONGEST_PATIENCE_MS, settings.promiseMs / 3);
    const requests = new BucketRequests(this.#outbox, { patienceMs, forgetMs: settings.promiseMs });
    const parts = { settings, requests, wake: this.#wake };
    this.#settings = settings;
    this.#requests = requests;
    this.#own = this.createOwnSession(parts, rng);
    this.#others = this.createOtherSessions(parts);
    this.#elections = this.createElections({
      ...parts,
      outbox: this.#outbox,
      own: this.#own,
      others: this.#others,
    });
  }

  /** The present session of this member. Another one follows if others end it. */
  get session(): Session {
    return this.#own.session;
  }

  /** True while some election that this member has given up may not be free for others yet. */
  get isHandingOver(): boolean {
    return this.#elections.isHandingOver;
  }

  /** Tells whether this member leads, by both clocks at this instant (rule J2, lease). */
  isLeader(election: ElectionName, at: Instant): boolean {
    return this.#elections.isLeader(election, at);
  }

  status(at: Instant): MemberStatus {
    const { name } = this.#settings;
    return { name, session: this.session, voters: [], elections: this.#elections.status(at) };
  }

  handle(input: BucketMemberInput): BucketMemberOutcome {
    if (!this.#isClosed) {
      this.#requests.expire(input.nowMs);
      this.#elections.endLapsed(input);
      this.#take(input);
      this.#goOn(input);
    }
    const nextDeadlineMs = this.#isClosed ? Number.POSITIVE_INFINITY : Math.min(this.#wake.ms, this.#requests.nextMs);
    return { effects: this.#outbox.drain(), nextDeadlineMs };
  }

  // ------------------------------------------------------------ parts

  protected createOwnSession(parts: MemberParts, rng: Rng): OwnSession {
    return new OwnSession(parts, rng);
  }

  protected createOtherSessions({ settings }: MemberParts): OtherSessions {
    return new OtherSessions(settings);
  }

  protected createElections(start: BucketElectionsStart): BucketElections {
    return new BucketElections(start);
  }

  // ------------------------------------------------------------ inputs

  #take(input: BucketMemberInput): void {
    switch (input.kind) {
      case 'start':
        this.#presentMs = input.nowMs;
        break;
      case 'join':
        if (this.#closeMs === Number.POSITIVE_INFINITY) this.#elections.join(input.election);
        break;
      case 'joinGroup':
        if (this.#closeMs === Number.POSITIVE_INFINITY) this.#elections.joinGroup(input.group);
        // The others have to know soon, so that they leave it a share.
        this.#presentMs = input.nowMs;
        break;
      case 'leaveGroup':
        this.#elections.leaveGroup(input.group, input);
        this.#presentMs = input.nowMs;
        break;
      case 'leave':
        this.#elections.leave(input.election, input);
        break;
      case 'stepDown':
        this.#elections.stepDown(input.election, input);
        break;
      case 'answer':
        this.#takeAnswer(input);
        break;
      case 'heard':
        this.#hear(input.write, input);
        break;
      case 'notice':
        this.#note(input.notice, input);
        break;
      case 'deadline':
        break;
      case 'close':
        this.#close(input);
        break;
    }
  }

  /** Takes in an answer. Tells the others if it has confirmed a renewal, so that they know the session to be alive. */
  #takeAnswer(input: Extract<BucketMemberInput, { readonly kind: 'answer' }>): void {
    const before = this.#own.confirmed;
    this.#requests.answer(input.number, input.answer, input);
    const { confirmed: renewal } = this.#own;
    if (renewal > before) this.#outbox.tell({ kind: 'confirmed', session: this.session, renewal });
  }

  /** Takes in that somebody writes to a key. The write may be refused. */
  #hear(write: HeardWrite, { nowMs }: Instant): void {
    if (write.kind === 'writeElection') this.#elections.hear(write);
    else if (write.session !== this.session) this.#others.hear(write.session, write.record, nowMs);
  }

  #note(notice: Notice, at: Instant): void {
    const { nowMs } = at;
    switch (notice.kind) {
      case 'present':
        if (notice.session !== this.session) this.#others.notePresence(notice, nowMs);
        break;
      case 'absent':
        this.#others.noteAbsence(notice.session);
        break;
      case 'confirmed':
        this.#others.get(notice.session)?.confirm(notice.renewal, nowMs);
        break;
      case 'released':
        this.#elections.hearReleased(notice.elections, at);
        break;
    }
  }

  /** Ends the session. This one write frees all elections that the member led (rule J6, handover). */
  #close(at: Instant): void {
    if (this.#closeMs !== Number.POSITIVE_INFINITY) return;
    this.#closeMs = at.nowMs + this.#settings.promiseMs;
    this.#elections.close(at);
    this.#outbox.tell({ kind: 'absent', session: this.session });
    this.#own.end(at);
  }

  // ------------------------------------------------------------ due work

  /**
   * Returns a millisecond for each fifty elections. Ten members with 1,000 elections hear thousands of answers and writes.
   * With a pass for each, their renewals would come too late (rule J10, limits).
   */
  protected pauseBetweenPassesMs(): number {
    return Math.min(Math.floor(this.#elections.size / 50), this.#settings.promiseMs / 50);
  }

  #goOn(at: Instant): void {
    this.#wake.clear();
    if (this.#closeMs !== Number.POSITIVE_INFINITY) {
      this.#goOnClosing(at);
      return;
    }
    if (at.nowMs < this.#passMs) {
      this.#wake.note(this.#passMs);
      return;
    }
    this.#passMs = at.nowMs + this.pauseBetweenPassesMs();
    const needsSession = this.#elections.goOn(at);
    if (needsSession) this.#own.renew(at);
    // The renewals of a session are notices of presence too. They name no groups.
    const isSilent = needsSession && !this.#elections.hasGroups;
    if (at.nowMs >= this.#presentMs) this.#sayPresent(at, { aloud: !isSilent });
    this.#wake.note(this.#presentMs);
  }

  #goOnClosing(at: Instant): void {
    if (!this.#own.isOver && at.nowMs < this.#closeMs) {
      this.#own.renew(at);
      this.#wake.note(this.#closeMs);
      return;
    }
    this.#isClosed = true;
    this.#outbox.close();
  }

  #sayPresent({ nowMs }: Instant, { aloud }: { readonly aloud: boolean }): void {
    const { name: member, promiseMs } = this.#settings;
    this.#others.forgetAbsent(nowMs, this.#elections.holders);
    const everyMs = Math.max(renewEveryMs(promiseMs), (this.#others.countPresent(nowMs) + 1) * PRESENT_EVERY_MS);
    this.#presentMs = nowMs + everyMs;
    if (!aloud) return;
    const { groups } = this.#elections;
    this.#outbox.tell({ kind: 'present', session: this.session, member, everyMs, groups });
  }
}

import type { Instant } from '../../../base/instants.js';
import type { NodeId } from '../../../base/names.js';
import type { ElectionName, Session } from '../ids.js';
import { placeInOrder } from '../ids.js';
import { MAX_STALE_READ_MS } from './bucket-election.js';
import type { BucketDeps, BucketMemberSettings, PendingRequest } from './bucket-member-io.js';
import type { Notice, ReadValue, Revision, SessionRecord, ShardCount } from './records.js';

/** The greatest number of sessions that are remembered for their presence. Holders of elections come on top. */
const MAX_PRESENT = 10_000;
/** The number of missing notices after which a member counts as gone. */
export const NOTICES_MISSED = 3;

/** Facts that decide the order of an election. */
interface OrderQuery {
  readonly own: Session;
  readonly holder: Session | undefined;
  readonly nowMs: number;
  readonly rivals?: Iterable<OtherSession>;
}

/** The other sessions of the pool that this member knows of. */
export class OtherSessions {
  readonly #settings: BucketMemberSettings;
  readonly #sessions = new Map<Session, OtherSession>();

  constructor(settings: BucketMemberSettings) {
    this.#settings = settings;
  }

  /** Returns the state of a session, and begins to keep it if the session is new. */
  of(options: OtherSessionOptions): OtherSession {
    const known = this.#sessions.get(options.session);
    if (known !== undefined) return known;
    const other = this.create(options);
    this.#sessions.set(options.session, other);
    return other;
  }

  get(session: Session): OtherSession | undefined {
    return this.#sessions.get(session);
  }

  /** Takes in a write to the key of a session: a renewal, or its end. */
  receive(session: Session, record: SessionRecord, nowMs: number): void {
    if (!record.isOver) this.#register({ ...record, session, nowMs });
    this.#sessions.get(session)?.receive(record, nowMs);
  }

  notePresence(notice: Extract<Notice, { readonly kind: 'present' }>, nowMs: number): void {
    const { session, member, everyMs, groups = [] } = notice;
    const { promiseMs } = this.#settings;
    const other = this.#register({ session, member, promiseMs, nowMs });
    if (other === undefined) return;
    other.presentUntilMs = nowMs + everyMs * NOTICES_MISSED;
    other.groups = groups;
  }

  noteAbsence(session: Session): void {
    const other = this.#sessions.get(session);
    if (other !== undefined) other.presentUntilMs = Number.NEGATIVE_INFINITY;
  }

  /** Forgets sessions that are gone, except `holders`, which may still lead. */
  forgetAbsent(nowMs: number, holders: ReadonlySet<Session | undefined>): void {
    for (const [session, { presentUntilMs }] of this.#sessions) {
      if (nowMs >= presentUntilMs && !holders.has(session)) this.#sessions.delete(session);
    }
  }

  /** Forgets all sessions, since their keys were in a bucket that is gone. */
  clear(): void {
    this.#sessions.clear();
  }

  protected create(options: OtherSessionOptions): OtherSession {
    return new OtherSession(options);
  }

  #register(options: OtherSessionOptions): OtherSession | undefined {
    return this.#sessions.size < MAX_PRESENT ? this.of(options) : this.#sessions.get(options.session);
  }

  countPresent(nowMs: number): number {
    let count = 0;
    for (const { presentUntilMs } of this.#sessions.values()) if (nowMs < presentUntilMs) count += 1;
    return count;
  }

  /** Returns the sessions that are present and want their share of a group (rule J9, fair share). */
  sharing(group: ElectionName, nowMs: number): readonly OtherSession[] {
    return [...this.#sessions.values()].filter(({ groups, presentUntilMs }) => {
      return nowMs < presentUntilMs && groups.some((each) => each.group === group);
    });
  }

  /**
   * Counts the members that come before this one in the order of the election (rule J7, order), without its `holder`.
   * @param rivals the sessions that may take over. Default: all that are present.
   */
  countBefore(election: ElectionName, { own, holder, nowMs, rivals = this.#sessions.values() }: OrderQuery): number {
    const place = placeInOrder(election, this.#settings.name);
    let count = 0;
    for (const { session, member, presentUntilMs } of rivals) {
      if (session === holder || nowMs >= presentUntilMs) continue;
      const otherPlace = placeInOrder(election, member);
      if (otherPlace < place || (otherPlace === place && session < own)) count += 1;
    }
    return count;
  }
}

/** The number of renewals whose times are remembered: more than there are in one promise. */
const RENEWALS_KEPT = 16;
/** The part of a promise after which the key of a silent session is read. The next renewal is overdue by then. */
const CHECKED_AFTER = 0.85;
/**
 * The shortest pause between two readings of the key, as a part of the promise. The first may have given an old state.
 */
const READ_AGAIN_AFTER = 0.05;

/** A renewal, and the time at which this member first knew that it had been sent. */
interface SeenRenewal {
  readonly renewal: number;
  readonly atMs: number;
}

/** The last reading of the session's key. */
interface ReadKey extends SeenRenewal {
  readonly readMs: number;
  readonly revision: Revision;
  readonly record: SessionRecord | undefined;
}

/**
 * The state of another session, as far as this member knows: its signs of life, and the time at which it may be ended.
 */
export class OtherSession {
  readonly session: Session;
  member: NodeId;
  /** The time until which the session has a place in the order (rule J7, order). */
  presentUntilMs = Number.NEGATIVE_INFINITY;
  /** The shard groups of which the member wants its share, as it said last (rule J9, fair share). */
  groups: readonly ShardCount[] = [];
  /** The time at which this member first heard of the session. */
  readonly sinceMs: number;
  /** The time at which this member learnt that the session is over; `Infinity` while it is not. */
  overSinceMs = Number.POSITIVE_INFINITY;
  /** The last request to the bucket about this session. */
  request: PendingRequest | undefined;
  protected promiseMs: number;
  #seen: readonly SeenRenewal[] = [];
  /** The newest renewal that the session calls confirmed, and the time at which this member first knew of it. */
  #confirmed = 0;
  #confirmedMs: number;
  #key: ReadKey | undefined;
  /** The time since which the key has been lacking a confirmed renewal. */
  #olderSinceMs: number | undefined;

  constructor({ session, member, promiseMs, nowMs }: OtherSessionOptions) {
    this.session = session;
    this.member = member;
    this.promiseMs = promiseMs;
    this.#confirmedMs = nowMs;
    this.sinceMs = nowMs;
  }

  get isOver(): boolean {
    return this.overSinceMs !== Number.POSITIVE_INFINITY;
  }

  /** Takes in a write to the session's key. It may be refused; but the renewal that it calls confirmed counts. */
  receive({ member, renewal, confirmed, promiseMs, isOver }: SessionRecord, nowMs: number): void {
    if (isOver) {
      this.forgetKey();
      return;
    }
    this.member = member;
    this.promiseMs = promiseMs;
    this.presentUntilMs = nowMs + promiseMs;
    this.#seen = [...this.#seen.slice(1 - RENEWALS_KEPT), { renewal, atMs: nowMs }];
    this.confirm(confirmed, nowMs);
  }

  /** Takes in that the bucket has confirmed a renewal of the session. */
  confirm(renewal: number, nowMs: number): void {
    if (renewal <= this.#confirmed) return;
    this.#confirmed = renewal;
    this.#confirmedMs = this.#knownSinceMs(renewal) ?? nowMs;
  }

  /**
   * Goes by the key alone, because the renewals that were heard of were confirmed by another bucket. Safety does not rest
   * on confirmations: the write that ends a session expects the revision that was read.
   */
  forgetConfirmations(): void {
    this.#confirmed = Math.min(this.#confirmed, this.#key?.renewal ?? 0);
  }

  /** Takes in a reading of the session's key. */
  read({ revision, session: record }: ReadValue, nowMs: number): void {
    if (record?.isOver === true) {
      this.end(nowMs);
      return;
    }
    const renewal = record?.renewal ?? 0;
    const atMs = this.#knownSinceMs(renewal) ?? nowMs;
    this.promiseMs = record?.promiseMs ?? this.promiseMs;
    this.#key = { revision, record, renewal, atMs, readMs: nowMs };
    if (renewal >= this.#confirmed) {
      this.#olderSinceMs = undefined;
      return;
    }
    // A server may answer with an old state for so long. Then the bucket has lost the renewal.
    this.#olderSinceMs ??= nowMs;
    if (nowMs >= this.#olderSinceMs + MAX_STALE_READ_MS) this.#confirmed = renewal;
  }

  /** Has the key read again: it has changed since the last reading. */
  forgetKey(): void {
    this.#key = undefined;
  }

  /** Takes in that the session is over. */
  end(nowMs: number): void {
    this.overSinceMs = Math.min(this.overSinceMs, nowMs);
  }

  /**
   * The time for the next reading of the key: at once for a new session, or after a silence; `Infinity` if none is
   * needed.
   */
  get checkMs(): number {
    if (this.isOver) return Number.POSITIVE_INFINITY;
    if (this.#key === undefined) return Number.NEGATIVE_INFINITY;
    if (this.#key.renewal >= this.#confirmed) return Number.POSITIVE_INFINITY;
    const { readMs } = this.#key;
    return Math.max(this.#confirmedMs + this.promiseMs * CHECKED_AFTER, readMs + this.promiseMs * READ_AGAIN_AFTER);
  }

  /**
   * The time at which others may end the session (rule J3, end of a session): a whole promise after this member first
   * knew of its newest renewal. `Infinity` if a newer renewal is known than the last reading has given.
   */
  get endableMs(): number {
    if (this.#key === undefined || this.#key.renewal < this.#confirmed) return Number.POSITIVE_INFINITY;
    return this.#key.atMs + this.promiseMs;
  }

  /** The write that ends the session. */
  ending(name: NodeId): { readonly expected: Revision; readonly record: SessionRecord } {
    const { revision = 0, record = { member: name, renewal: 0, confirmed: 0, promiseMs: this.promiseMs } } =
      this.#key ?? {};
    return { expected: revision, record: { ...record, isOver: true } };
  }

  /** The time at which this member first knew that the renewal, or a later one, had been sent. */
  #knownSinceMs(renewal: number): number | undefined {
    // A missing key was never written, or it was lost. The renewals that were heard do not tell when.
    if (renewal === 0) return this.#key?.renewal === 0 ? this.#key.atMs : undefined;
    const known = this.#key === undefined ? this.#seen : [this.#key, ...this.#seen];
    const times = known.filter((each) => each.renewal >= renewal).map(({ atMs }) => atMs);
    return times.length === 0 ? undefined : Math.min(...times);
  }
}

/** The facts that are known when a session is first heard of. */
export interface OtherSessionOptions {
  readonly session: Session;
  readonly member: NodeId;
  readonly promiseMs: number;
  readonly nowMs: number;
}

/**
 * Watches the sessions that hold elections for which this member waits, and ends silent ones (rule J3, end of a
 * session).
 */
export class Holders {
  readonly #deps: BucketDeps;

  constructor(deps: BucketDeps) {
    this.#deps = deps;
  }

  /**
   * The time from which on others may take the place of the session; `Infinity` if it is not known yet. Reads the
   * session's key if that is necessary to find out.
   */
  vacantSinceMs(holder: OtherSession, at: Instant): number {
    if (holder.isOver) return holder.overSinceMs;
    const { settings, requests, deadline } = this.#deps;
    if (holder.request?.isPending !== true && at.nowMs >= holder.checkMs && requests.hasRoom) {
      const { session } = holder;
      holder.request = requests.send({ kind: 'readSession', session }, at, (answer, now) => {
        if (answer.kind === 'value') holder.read(answer, now.nowMs);
      });
    }
    // A reading that is due already is under way, or waits for room.
    if (holder.checkMs > at.nowMs) deadline.atLatest(holder.checkMs);
    // No session could be renewed while the bucket was silent. Living ones get the time to do so now.
    return Math.max(holder.endableMs, requests.resumedMs + settings.promiseMs / 6);
  }

  /** Ends a silent session. The write is refused if the session has been renewed after all. */
  end(holder: OtherSession, at: Instant): void {
    const { settings, requests } = this.#deps;
    if (holder.request?.isPending === true || !requests.hasRoom) return;
    const { session } = holder;
    const action = { kind: 'writeSession', session, ...holder.ending(settings.name) } as const;
    holder.request = requests.send(action, at, (answer, now) => {
      if (answer.kind === 'written') holder.end(now.nowMs);
      else holder.forgetKey();
    });
  }
}

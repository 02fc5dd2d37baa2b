import type { Instant } from '../../../base/instants.ts';
import type { NodeId } from '../../../base/names.ts';
import type { ElectionName, Session } from '../ids.ts';
import { placeInOrder } from '../ids.ts';
import { MAX_STALE_READ_MS } from './bucket-election.ts';
import type { BucketDeps, BucketMemberSettings, PendingRequest } from './bucket-member-io.ts';
import type { Notice, ReadValue, Revision, SessionRecord, ShardCount } from './records.ts';

/** The maximum number of sessions tracked for their presence. Holders of elections are tracked regardless. */
const MAX_PRESENT = 10_000;
/** A member is considered gone after missing this many notices. */
export const NOTICES_MISSED = 3;

/** A member gets no shards once its next notice is overdue by this fraction of the interval. */
const NOTICE_GRACE = 0.25;

interface OrderQuery {
  readonly own: Session;
  readonly holder: Session | undefined;
  readonly nowMs: number;
}

export class OtherSessions {
  readonly #settings: BucketMemberSettings;
  readonly #sessions = new Map<Session, OtherSession>();

  constructor(settings: BucketMemberSettings) {
    this.#settings = settings;
  }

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

  receive(session: Session, record: SessionRecord, nowMs: number): void {
    if (!record.isOver) this.#register({ ...record, session, nowMs });
    this.#sessions.get(session)?.receive(record, nowMs);
  }

  /** Whether this member has missed the previous renewal of that session. */
  hasGapBefore(session: Session, { renewal, isOver }: SessionRecord): boolean {
    return !isOver && renewal > (this.#sessions.get(session)?.lastSeenRenewal ?? 0) + 1;
  }

  notePresence(notice: Extract<Notice, { readonly kind: 'present' }>, nowMs: number): void {
    const { session, member, everyMs, groups = [], pausedGroups = [] } = notice;
    const { promiseMs } = this.#settings;
    const other = this.#register({ session, member, promiseMs, nowMs });
    if (other === undefined) return;
    other.presentUntilMs = nowMs + everyMs * NOTICES_MISSED;
    other.offeredMs = nowMs;
    other.offersUntilMs = nowMs + everyMs * (1 + NOTICE_GRACE);
    other.groups = [...groups, ...pausedGroups];
  }

  noteAbsence(session: Session): void {
    const other = this.#sessions.get(session);
    if (other === undefined) return;
    other.presentUntilMs = Number.NEGATIVE_INFINITY;
    other.offersUntilMs = Number.NEGATIVE_INFINITY;
  }

  /** Keeps `holders`, which may still lead. */
  forgetAbsent(nowMs: number, holders: ReadonlySet<Session | undefined>): void {
    for (const [session, { presentUntilMs }] of this.#sessions) {
      if (nowMs >= presentUntilMs && !holders.has(session)) this.#sessions.delete(session);
    }
  }

  /** For a new bucket, in which none of these sessions has a key. */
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

  /** The sessions whose latest notice of their groups is current. */
  offering(nowMs: number): readonly OtherSession[] {
    return [...this.#sessions.values()].filter(({ offersUntilMs }) => nowMs < offersUntilMs);
  }

  /** Counts the present members ahead of this one in the election's order (rule J7, order), except its `holder`. */
  countBefore(election: ElectionName, { own, holder, nowMs }: OrderQuery): number {
    const place = placeInOrder(election, this.#settings.name);
    let count = 0;
    for (const { session, member, presentUntilMs } of this.#sessions.values()) {
      if (session === holder || nowMs >= presentUntilMs) continue;
      const otherPlace = placeInOrder(election, member);
      if (otherPlace < place || (otherPlace === place && session < own)) count += 1;
    }
    return count;
  }
}

/** More than the number of renewals within the longest `promiseMs`, with a retry every second. */
const RENEWALS_KEPT = 1_000;
/** The fraction of `promiseMs` after which a silent session's key is read. Its next renewal is overdue by then. */
const CHECKED_AFTER = 0.85;
/** The minimum interval between two reads, as a fraction of `promiseMs`. The first may have been stale. */
const READ_AGAIN_AFTER = 0.05;

/** A renewal, and when this member first knew that it had been sent. */
interface SeenRenewal {
  readonly renewal: number;
  readonly atMs: number;
}

interface ReadKey extends SeenRenewal {
  readonly readMs: number;
  readonly revision: Revision;
  readonly record: SessionRecord | undefined;
}

/** What this member knows of another session: its signs of life, and when it may be ended. */
export class OtherSession {
  readonly session: Session;
  member: NodeId;
  /** Until when the session has a place in the takeover order (rule J7, order). */
  presentUntilMs = Number.NEGATIVE_INFINITY;
  /** The groups in its latest presence notice (rule J9, fair share). */
  groups: readonly ShardCount[] = [];
  /** When {@link groups} arrived, and until when it counts. */
  offeredMs = Number.NEGATIVE_INFINITY;
  offersUntilMs = Number.NEGATIVE_INFINITY;
  /** When this member first saw the session. */
  readonly sinceMs: number;
  /** When this member learned that the session has ended; `Infinity` until then. */
  overSinceMs = Number.POSITIVE_INFINITY;
  /** The latest request about this session. */
  request: PendingRequest | undefined;
  protected promiseMs: number;
  #seen: readonly SeenRenewal[] = [];
  /** The latest renewal that the session reports as confirmed, and when this member first knew of it. */
  #confirmed = 0;
  #confirmedMs: number;
  #key: ReadKey | undefined;
  /** Since when the key has lacked a confirmed renewal. */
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

  get lastSeenRenewal(): number | undefined {
    return this.#seen.at(-1)?.renewal;
  }

  /** Handles a write to the session's key. The write may be rejected, but its `confirmed` field is true either way. */
  receive({ member, renewal, confirmed, promiseMs, isOver }: SessionRecord, nowMs: number): void {
    if (isOver) {
      this.offersUntilMs = Number.NEGATIVE_INFINITY;
      this.forgetKey();
      return;
    }
    this.member = member;
    this.promiseMs = promiseMs;
    this.presentUntilMs = nowMs + promiseMs;
    const recent = this.#seen.filter(({ atMs }) => nowMs < atMs + 2 * promiseMs);
    this.#seen = [...recent.slice(1 - RENEWALS_KEPT), { renewal, atMs: nowMs }];
    this.confirm(confirmed, nowMs);
  }

  confirm(renewal: number, nowMs: number): void {
    if (renewal <= this.#confirmed) return;
    this.#confirmed = renewal;
    this.#confirmedMs = this.#knownSinceMs(renewal) ?? nowMs;
  }

  /**
   * Trusts the key alone, because the renewals seen so far were confirmed by another bucket. Safety does not rest on
   * confirmations: the write that ends a session expects the revision that was read.
   */
  forgetConfirmations(): void {
    this.#confirmed = Math.min(this.#confirmed, this.#key?.renewal ?? 0);
  }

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
    // Reads can be stale for this long. Beyond that, the bucket has lost the renewal.
    this.#olderSinceMs ??= nowMs;
    if (nowMs >= this.#olderSinceMs + MAX_STALE_READ_MS) this.#confirmed = renewal;
  }

  /** Forces a read, since the key has changed. */
  forgetKey(): void {
    this.#key = undefined;
  }

  end(nowMs: number): void {
    if (!this.isOver) this.offersUntilMs = Number.NEGATIVE_INFINITY;
    this.overSinceMs = Math.min(this.overSinceMs, nowMs);
  }

  /** When to read the key next: immediately for a new session, or after a silence; `Infinity` if there is no need. */
  get checkMs(): number {
    if (this.isOver) return Number.POSITIVE_INFINITY;
    if (this.#key === undefined) return Number.NEGATIVE_INFINITY;
    if (this.#key.renewal >= this.#confirmed) return Number.POSITIVE_INFINITY;
    const { readMs } = this.#key;
    return Math.max(this.#confirmedMs + this.promiseMs * CHECKED_AFTER, readMs + this.promiseMs * READ_AGAIN_AFTER);
  }

  /**
   * When the session may be ended (rule J3, end of a session): a full `promiseMs` after this member first knew of its
   * latest renewal. `Infinity` if a newer renewal is known than the last read returned.
   */
  get endableMs(): number {
    if (this.#key === undefined || this.#key.renewal < this.#confirmed) return Number.POSITIVE_INFINITY;
    return this.#key.atMs + this.promiseMs;
  }

  /** Since when the session has ended or may be ended; `Infinity` if that is not known. */
  get silentSinceMs(): number {
    return Math.min(this.overSinceMs, this.endableMs);
  }

  ending(name: NodeId): { readonly expected: Revision; readonly record: SessionRecord } {
    const { revision = 0, record = { member: name, renewal: 0, confirmed: 0, promiseMs: this.promiseMs } } =
      this.#key ?? {};
    return { expected: revision, record: { ...record, isOver: true } };
  }

  /** When this member first knew that the renewal, or a later one, had been sent. */
  #knownSinceMs(renewal: number): number | undefined {
    // A missing key was never written or was lost, and the renewals seen do not tell when.
    if (renewal === 0) return this.#key?.renewal === 0 ? this.#key.atMs : undefined;
    const known = this.#key === undefined ? this.#seen : [this.#key, ...this.#seen];
    const times = known.filter((each) => each.renewal >= renewal).map(({ atMs }) => atMs);
    return times.length === 0 ? undefined : Math.min(...times);
  }
}

export interface OtherSessionOptions {
  readonly session: Session;
  readonly member: NodeId;
  readonly promiseMs: number;
  readonly nowMs: number;
}

/** Watches the sessions that hold elections this member waits for, and ends silent ones (rule J3, end of a session). */
export class Holders {
  readonly #deps: BucketDeps;

  constructor(deps: BucketDeps) {
    this.#deps = deps;
  }

  /** From when the session may be replaced; `Infinity` if that is not known yet. Reads its key when necessary. */
  vacantSinceMs(holder: OtherSession, at: Instant): number {
    if (holder.isOver) return holder.overSinceMs;
    const { settings, requests, deadline } = this.#deps;
    if (holder.request?.isPending !== true && at.nowMs >= holder.checkMs && requests.hasRoom) {
      const { session } = holder;
      holder.request = requests.send({ kind: 'readSession', session }, at, (answer, now) => {
        if (answer.kind === 'value') holder.read(answer, now.nowMs);
      });
    }
    // A read that is already due is in flight or queued.
    if (holder.checkMs > at.nowMs) deadline.atLatest(holder.checkMs);
    // No session could renew while the bucket was silent. Give the live ones time to do so.
    const sinceMs = Math.max(holder.endableMs, requests.resumedMs + settings.promiseMs / 6);
    if (sinceMs > at.nowMs) deadline.atLatest(sinceMs);
    return sinceMs;
  }

  /** The write is rejected if the session has been renewed after all. */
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

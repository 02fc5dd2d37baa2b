import type { ElectionName, Session } from '../ids.js';
import { placeInOrder } from '../member/invitation-order.js';
import type { BucketMemberSettings } from './bucket-member-io.js';
import { OtherSession, type OtherSessionStart } from './other-session.js';
import type { Notice, SessionRecord } from './records.js';

/** The greatest number of sessions that are remembered for their presence. Holders of elections come on top. */
const MOST_PRESENT = 10_000;
/** The number of missing notices after which a member counts as gone. */
export const NOTICES_MISSED = 3;

/** Facts that decide the order of an election. */
interface OrderQuestion {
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
  of(start: OtherSessionStart): OtherSession {
    const known = this.#sessions.get(start.session);
    if (known !== undefined) return known;
    const other = this.create(start);
    this.#sessions.set(start.session, other);
    return other;
  }

  get(session: Session): OtherSession | undefined {
    return this.#sessions.get(session);
  }

  /** Takes in a write to the key of a session: a renewal, or its end. */
  hear(session: Session, record: SessionRecord, nowMs: number): void {
    if (!record.isOver) this.#meet({ ...record, session, nowMs });
    this.#sessions.get(session)?.hear(record, nowMs);
  }

  notePresence(notice: Extract<Notice, { readonly kind: 'present' }>, nowMs: number): void {
    const { session, member, everyMs, groups = [] } = notice;
    const { promiseMs } = this.#settings;
    const other = this.#meet({ session, member, promiseMs, nowMs });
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

  protected create(start: OtherSessionStart): OtherSession {
    return new OtherSession(start);
  }

  #meet(start: OtherSessionStart): OtherSession | undefined {
    return this.#sessions.size < MOST_PRESENT ? this.of(start) : this.#sessions.get(start.session);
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
  countBefore(election: ElectionName, { own, holder, nowMs, rivals = this.#sessions.values() }: OrderQuestion): number {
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

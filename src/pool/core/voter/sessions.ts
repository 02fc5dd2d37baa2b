import type { NodeId } from '../../../base/names.ts';
import type { ElectionName, Epoch, FrameNumber, Session } from '../ids.ts';
import type { Frame } from '../messages.ts';
import { intervalsOf, type PoolIntervals, type VoterSettings } from '../options.ts';
import type { MemberProfile } from '../profile.ts';

/** A voter's in-memory state of a session (rule P2, memory). A forgotten session returns with a new epoch. */
export interface KnownSession {
  readonly session: Session;
  readonly member: NodeId;
  readonly epoch: Epoch;
  newestFrame: FrameNumber;
  /** When the grant expires (rule P4, promise). It binds the voter only while {@link granted} is not empty. */
  promisedUntilMs: number;
  /** When a silent member counts as dead. It could have sent at least two heartbeats by then. */
  aliveUntilMs: number;
  readonly elections: Set<ElectionName>;
  /** The elections in which it holds this voter's grant. */
  readonly granted: Set<ElectionName>;
  /** The shard groups in which it wants a share (rule P12, fair share). */
  readonly groups: Set<ElectionName>;
  /** Until when its invitations to shards stay open for longer (rule P15, unwell members). */
  slowUntilMs: number | undefined;
  /** The latest profile, and when it arrived. */
  profile?: MemberProfile & { readonly receivedMs: number };
}

export class Sessions {
  readonly #settings: VoterSettings;
  readonly #intervals: PoolIntervals;
  readonly #known = new Map<Session, KnownSession>();

  constructor(settings: VoterSettings) {
    this.#settings = settings;
    this.#intervals = intervalsOf(settings.promiseMs);
  }

  get size(): number {
    return this.#known.size;
  }

  get isFull(): boolean {
    return this.#known.size >= this.#settings.maxSessions;
  }

  /**
   * The heartbeat interval of members that only wait. It grows with their number, so that together they send at most a
   * hundred heartbeats a second (rule P7, invitations).
   */
  get idleMs(): number {
    return Math.max(this.#intervals.idleMs, this.#known.size * 10);
  }

  all(): Iterable<KnownSession> {
    return this.#known.values();
  }

  get(session: Session): KnownSession | undefined {
    return this.#known.get(session);
  }

  register({ session, member }: Frame, epoch: Epoch): KnownSession {
    const elections = new Set<ElectionName>();
    const granted = new Set<ElectionName>();
    const groups = new Set<ElectionName>();
    const initial = { newestFrame: 0, promisedUntilMs: 0, aliveUntilMs: 0, slowUntilMs: undefined };
    const known = { session, member, epoch, ...initial, elections, granted, groups };
    this.#known.set(session, known);
    return known;
  }

  receive(session: KnownSession, frame: FrameNumber, nowMs: number): void {
    session.newestFrame = frame;
    session.promisedUntilMs = nowMs + this.#settings.promiseMs;
    session.aliveUntilMs = session.promisedUntilMs + 2 * this.idleMs;
  }

  forget({ session }: KnownSession): void {
    this.#known.delete(session);
  }

  /** When to forget the session if it stays silent. */
  knownUntilMs({ granted, promisedUntilMs, aliveUntilMs }: KnownSession): number {
    return granted.size > 0 ? promisedUntilMs : aliveUntilMs;
  }

  silent(nowMs: number): readonly KnownSession[] {
    return [...this.#known.values()].filter((session) => nowMs >= this.knownUntilMs(session));
  }

  nextDeadlineMs(): number {
    let nextMs = Number.POSITIVE_INFINITY;
    for (const session of this.#known.values()) nextMs = Math.min(nextMs, this.knownUntilMs(session));
    return nextMs;
  }
}

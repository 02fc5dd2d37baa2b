import type { NodeId } from '../../../base/names.js';
import type { ElectionName, Epoch, FrameNumber, Session } from '../ids.js';
import type { Frame } from '../messages.js';
import { intervalsOf, type PoolIntervals, type VoterSettings } from '../options.js';

/**
 * A session that a voter knows, in memory only (rule P2, memory). After it was forgotten, it starts again with a new
 * epoch.
 */
export interface KnownSession {
  readonly session: Session;
  readonly member: NodeId;
  readonly epoch: Epoch;
  newestFrame: FrameNumber;
  /**
   * The end of the promise that the newest frame has renewed (rule P4, promise). The promise binds the voter only while
   * {@link granted} is not empty.
   */
  promisedUntilMs: number;
  /** The time after which a silent member counts as dead. It could have sent at least two frames by then. */
  aliveUntilMs: number;
  /** The elections in which it takes part. */
  readonly elections: Set<ElectionName>;
  /** The elections in which this voter stands by it. The promise is about these. */
  readonly granted: Set<ElectionName>;
  /** The shard groups of which it wants a share (rule P12, fair share). */
  readonly groups: Set<ElectionName>;
}

/** The sessions of one pool that one voter knows. */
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

  /** True if there is no room for another session (rule P11, limits). */
  get isFull(): boolean {
    return this.#known.size >= this.#settings.maxSessions;
  }

  /**
   * The interval between frames of members that only wait. It grows with their number, so that all of them together
   * send at most a hundred frames a second (rule P7, invitations).
   */
  get idleMs(): number {
    return Math.max(this.#intervals.idleMs, this.#known.size * 10);
  }

  get(session: Session): KnownSession | undefined {
    return this.#known.get(session);
  }

  register({ session, member }: Frame, epoch: Epoch): KnownSession {
    const elections = new Set<ElectionName>();
    const granted = new Set<ElectionName>();
    const groups = new Set<ElectionName>();
    const initial = { newestFrame: 0, promisedUntilMs: 0, aliveUntilMs: 0 };
    const known = { session, member, epoch, ...initial, elections, granted, groups };
    this.#known.set(session, known);
    return known;
  }

  /** Notes a frame of this session. */
  receive(session: KnownSession, frame: FrameNumber, nowMs: number): void {
    session.newestFrame = frame;
    session.promisedUntilMs = nowMs + this.#settings.promiseMs;
    session.aliveUntilMs = session.promisedUntilMs + 2 * this.idleMs;
  }

  forget({ session }: KnownSession): void {
    this.#known.delete(session);
  }

  /** Returns the time at which to forget a session if it stays silent. */
  knownUntilMs({ granted, promisedUntilMs, aliveUntilMs }: KnownSession): number {
    return granted.size > 0 ? promisedUntilMs : aliveUntilMs;
  }

  /** Returns the sessions that have been silent for too long. */
  silent(nowMs: number): readonly KnownSession[] {
    return [...this.#known.values()].filter((session) => nowMs >= this.knownUntilMs(session));
  }

  /** Returns the time at which the next session is to be forgotten. */
  nextDeadlineMs(): number {
    let nextMs = Number.POSITIVE_INFINITY;
    for (const session of this.#known.values()) nextMs = Math.min(nextMs, this.knownUntilMs(session));
    return nextMs;
  }
}

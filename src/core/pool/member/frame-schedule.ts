import type { VoterLinks } from '../voter/voter-links.js';

/**
 * The number of frames that may follow each other quickly because of one change. They take about as long as a promise.
 */
const URGENT_FRAMES = 16;

/** The reasons of a member to send frames. */
export interface FrameNeeds {
  readonly isStanding: boolean;
  readonly isLeading: boolean;
  /** Tells whether something is not known to a quorum of voters yet. */
  readonly isUnknown: () => boolean;
}

/** Decides when a member sends its next frame. The more depends on a frame, the sooner it is sent. */
export class FrameSchedule {
  readonly #voters: VoterLinks;
  /** The time of the next frame because of a recent change. */
  #hurriedMs = Number.POSITIVE_INFINITY;
  /**
   * The latest time of the next frame: while something has to be repeated, for a leader, and for a member that only
   * waits.
   */
  #repeatMs = Number.POSITIVE_INFINITY;
  #heartbeatMs = Number.POSITIVE_INFINITY;
  #idleMs = Number.POSITIVE_INFINITY;
  /**
   * The number of frames that may still be sent quickly. Claims that are not acknowledged by then go into the regular
   * frames.
   */
  #urgentFrames = 0;

  constructor(voters: VoterLinks) {
    this.#voters = voters;
  }

  /** Sends the next frame at once, since a claim has changed. */
  hurry(nowMs: number): void {
    this.#hurriedMs = nowMs;
    this.#urgentFrames = URGENT_FRAMES;
  }

  /** Sends the next frame within a millisecond or so. Hundreds of shards are given up one after the other until then. */
  gather(nowMs: number): void {
    this.#hurriedMs = Math.min(this.#hurriedMs, nowMs + this.#voters.pace.repeatMs / 30);
    this.#urgentFrames = URGENT_FRAMES;
  }

  /** True if a change waits for the next frame. */
  get isHurried(): boolean {
    return this.#hurriedMs !== Number.POSITIVE_INFINITY;
  }

  /**
   * Sends the next frame soon, since a voter has a new epoch. It waits a little, since the other voters may be about to
   * answer the same frame with new epochs too.
   */
  expectEpochs(nowMs: number): void {
    this.#hurriedMs = Math.min(this.#hurriedMs, nowMs + this.#voters.pace.repeatMs / 10);
  }

  /** @param hasUnsaid true if claims are left for which the frame had no room. The next frame then follows at once. */
  sent(nowMs: number, hasUnsaid: boolean): void {
    const { repeatMs, heartbeatMs, idleMs } = this.#voters.pace;
    this.#hurriedMs = hasUnsaid ? nowMs : Number.POSITIVE_INFINITY;
    this.#repeatMs = nowMs + repeatMs;
    this.#heartbeatMs = nowMs + heartbeatMs;
    this.#idleMs = nowMs + idleMs;
    if (this.#urgentFrames > 0) this.#urgentFrames -= 1;
  }

  /** Returns the time of the next frame; `Infinity` before the first {@link hurry}. */
  nextMs(needs: FrameNeeds): number {
    return Math.min(this.#hurriedMs, this.#regularMs(needs));
  }

  /** Returns the time of the next frame if nothing changes until then. */
  #regularMs({ isStanding, isLeading, isUnknown }: FrameNeeds): number {
    if (isStanding || (this.#urgentFrames > 0 && isUnknown())) return this.#repeatMs;
    return isLeading ? this.#heartbeatMs : this.#idleMs;
  }
}

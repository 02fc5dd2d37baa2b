import type { ElectionName } from '../ids.js';
import type { VoterLinks } from './voter-links.js';

/**
 * The number of frames that may follow each other quickly because of one change. They take about as long as a promise.
 */
const URGENT_FRAMES = 16;

/** The reasons of a member to send frames. */
export interface HeartbeatNeeds {
  readonly isCampaigning: boolean;
  readonly isLeading: boolean;
  /** Tells whether something is not known to a quorum of voters yet. */
  readonly hasUnacknowledged: () => boolean;
}

/** Decides when a member sends its next frame. The more depends on a frame, the sooner it is sent. */
export class HeartbeatSchedule {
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

  /** @param hasUnsent true if claims are left for which the frame had no room. The next frame then follows at once. */
  sent(nowMs: number, hasUnsent: boolean): void {
    const { repeatMs, heartbeatMs, idleMs } = this.#voters.pace;
    this.#hurriedMs = hasUnsent ? nowMs : Number.POSITIVE_INFINITY;
    this.#repeatMs = nowMs + repeatMs;
    this.#heartbeatMs = nowMs + heartbeatMs;
    this.#idleMs = nowMs + idleMs;
    if (this.#urgentFrames > 0) this.#urgentFrames -= 1;
  }

  /** Returns the time of the next frame; `Infinity` before the first {@link hurry}. */
  nextMs(needs: HeartbeatNeeds): number {
    return Math.min(this.#hurriedMs, this.#regularMs(needs));
  }

  /** Returns the time of the next frame if nothing changes until then. */
  #regularMs({ isCampaigning, isLeading, hasUnacknowledged }: HeartbeatNeeds): number {
    if (isCampaigning || (this.#urgentFrames > 0 && hasUnacknowledged())) return this.#repeatMs;
    return isLeading ? this.#heartbeatMs : this.#idleMs;
  }
}

/**
 * `say`: a voter that answers does not know the claim. `keep`: no such voter is left, but a quorum does not know it yet.
 * `none`: the claim is known.
 */
export type ClaimNeed = 'send' | 'keep' | 'none';

/**
 * The elections whose claims are not known to all voters yet, in the order in which they are said (rule P6, both sides
 * know the same; rule P11, limits). New claims come first. The others are repeated, longest silence first.
 */
export class ClaimQueue {
  readonly #unsent = new Set<ElectionName>();
  readonly #sent = new Set<ElectionName>();

  /** True if there are claims that no frame has carried yet. */
  get hasUnsent(): boolean {
    return this.#unsent.size > 0;
  }

  /** Returns every election with a claim that may have to be said. */
  *all(): Iterable<ElectionName> {
    yield* this.#unsent;
    yield* this.#sent;
  }

  /** Adds an election whose claim is new, or new to a voter. */
  add(election: ElectionName): void {
    this.#sent.delete(election);
    this.#unsent.add(election);
  }

  /** Adds an election whose claim can wait for its turn among those that are repeated. */
  repeat(election: ElectionName): void {
    if (!this.#unsent.has(election)) this.#sent.add(election);
  }

  delete(election: ElectionName): void {
    this.#sent.delete(election);
    this.#unsent.delete(election);
  }

  /**
   * Takes the elections for the next frame.
   * @param most the most claims in the frame.
   * @param maxResent the most of them that were said before.
   */
  take(
    { max, maxResent }: { readonly max: number; readonly maxResent: number },
    needOf: (election: ElectionName) => ClaimNeed,
  ): readonly ElectionName[] {
    const taken: ElectionName[] = [];
    // Claims that are said now go to the end, and must not come up a second time.
    let repeatable = this.#sent.size;
    for (const election of this.#unsent) {
      if (taken.length === max) break;
      this.#unsent.delete(election);
      const need = needOf(election);
      if (need !== 'none') this.#sent.add(election);
      if (need === 'send') taken.push(election);
    }
    const limit = Math.min(max, taken.length + maxResent);
    for (const election of this.#sent) {
      if (taken.length >= limit || repeatable === 0) break;
      repeatable -= 1;
      const need = needOf(election);
      if (need === 'keep') continue;
      this.#sent.delete(election);
      if (need === 'none') continue;
      this.#sent.add(election);
      taken.push(election);
    }
    return taken;
  }
}

import type { ElectionName } from '../ids.ts';
import type { VoterLinks } from './voter-links.ts';

/** How many heartbeats one change may send at the fast retry interval. Together they span about `promiseMs`. */
const URGENT_FRAMES = 16;

export interface HeartbeatNeeds {
  readonly isCampaigning: boolean;
  readonly isLeading: boolean;
  /** Whether some claim or group is not yet known to a quorum. */
  readonly hasUnacknowledged: () => boolean;
}

/** Decides when a member sends its next heartbeat: the more depends on it, the sooner. */
export class HeartbeatSchedule {
  readonly #voters: VoterLinks;
  readonly #maxUnanswered: number;
  /** The deadline set by a recent change. */
  #hurriedMs = Number.POSITIVE_INFINITY;
  /** The regular deadlines: while claims must be resent, while leading, and while only waiting. */
  #repeatMs = Number.POSITIVE_INFINITY;
  #heartbeatMs = Number.POSITIVE_INFINITY;
  #idleMs = Number.POSITIVE_INFINITY;
  /** The remaining fast retries. Claims that are still unacknowledged after them ride on the regular heartbeats. */
  #urgentFrames = 0;

  constructor(voters: VoterLinks, maxUnanswered: number) {
    this.#maxUnanswered = maxUnanswered;
    this.#voters = voters;
  }

  /** Sends the next heartbeat immediately, unless too many are unanswered. */
  hurry(nowMs: number): void {
    this.#hurriedMs = nowMs;
    this.#urgentFrames = URGENT_FRAMES;
  }

  /** Sends within about a millisecond, to batch the hundreds of shards that are released one after another. */
  gather(nowMs: number): void {
    this.#hurriedMs = Math.min(this.#hurriedMs, nowMs + this.#voters.pace.repeatMs / 30);
    this.#urgentFrames = URGENT_FRAMES;
  }

  get isHurried(): boolean {
    return this.#hurriedMs !== Number.POSITIVE_INFINITY;
  }

  /** Sends soon, because a voter has a new epoch or needs names. The short delay lets the other voters respond too. */
  expectEpochs(nowMs: number): void {
    this.#hurriedMs = Math.min(this.#hurriedMs, nowMs + this.#voters.pace.repeatMs / 10);
  }

  /** If claims did not fit into this heartbeat, the next one follows immediately. */
  sent(nowMs: number, hasUnsent: boolean): void {
    const { repeatMs, heartbeatMs, idleMs } = this.#voters.pace;
    this.#hurriedMs = hasUnsent ? nowMs : Number.POSITIVE_INFINITY;
    this.#repeatMs = nowMs + repeatMs;
    this.#heartbeatMs = nowMs + heartbeatMs;
    this.#idleMs = nowMs + idleMs;
    if (this.#urgentFrames > 0) this.#urgentFrames -= 1;
  }

  /** `Infinity` before the first {@link hurry}. */
  nextMs(needs: HeartbeatNeeds): number {
    const dueMs = Math.min(this.#hurriedMs, this.#regularMs(needs));
    return dueMs < this.#heartbeatMs && this.#isWindowFull ? this.#heartbeatMs : dueMs;
  }

  /** The longest that a new claim waits to be sent. On a long round trip, a candidacy cannot spare that time. */
  delayMs(nowMs: number): number {
    return this.#isWindowFull ? Math.max(0, this.#heartbeatMs - nowMs) : 0;
  }

  /**
   * If responses are late because the voters or this member are overloaded, early heartbeats would delay them further.
   * Candidacies would then time out, and cause yet more heartbeats (rule P11, limits).
   */
  get #isWindowFull(): boolean {
    const oldest = this.#voters.nextFrame - this.#maxUnanswered;
    return oldest > 0 && !this.#voters.isAcknowledged(oldest);
  }

  #regularMs({ isCampaigning, isLeading, hasUnacknowledged }: HeartbeatNeeds): number {
    if (isCampaigning || (this.#urgentFrames > 0 && hasUnacknowledged())) return this.#repeatMs;
    return isLeading ? this.#heartbeatMs : this.#idleMs;
  }
}

/** `send`: a responsive voter lacks the claim. `keep`: all responsive voters have it, but they are no quorum. */
export type ClaimNeed = 'send' | 'keep' | 'none';

/**
 * The elections whose claims some voter has not acknowledged, in sending order (rule P6, both sides know the same; rule
 * P11, limits). New claims come first, then the least recently sent.
 */
export class ClaimQueue {
  readonly #unsent = new Set<ElectionName>();
  readonly #sent = new Set<ElectionName>();

  get hasUnsent(): boolean {
    return this.#unsent.size > 0;
  }

  *all(): Iterable<ElectionName> {
    yield* this.#unsent;
    yield* this.#sent;
  }

  /** For a claim that is new, or new to a voter. */
  add(election: ElectionName): void {
    this.#sent.delete(election);
    this.#unsent.add(election);
  }

  /** For a claim that can wait its turn among the resends. */
  repeat(election: ElectionName): void {
    if (!this.#unsent.has(election)) this.#sent.add(election);
  }

  delete(election: ElectionName): void {
    this.#sent.delete(election);
    this.#unsent.delete(election);
  }

  /** Takes up to `max` elections for the next heartbeat, of which up to `maxResent` are resends. */
  take(
    { max, maxResent }: { readonly max: number; readonly maxResent: number },
    needOf: (election: ElectionName) => ClaimNeed,
  ): readonly ElectionName[] {
    const taken: ElectionName[] = [];
    // Claims that are sent now move to the end, and must not come up twice.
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

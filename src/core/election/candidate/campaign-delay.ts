import { isPast } from '../../../base/instants.js';
import type { NodeId } from '../../../base/names.js';
import type { Rng } from '../../../base/random.js';
import type { Settings } from '../options.js';

/**
 * Decides how long a follower waits before it campaigns when the leader falls silent (rule 10, heir). The heir goes
 * first, and the others leave it some time. Where leader and heir are both known to be gone, there is nobody to wait
 * for.
 */
export class CampaignDelay {
  readonly #settings: Settings;
  readonly #rng: Rng;
  /** The leader that this node follows, and the heir that its newest heartbeat has named. */
  #leader: NodeId | undefined;
  #heir: NodeId | undefined;
  #isLeaderGone = false;
  /**
   * End of the time for which the heir counts as gone. A leader soon names another heir when one falls silent, so an
   * heir that is still named later is back.
   */
  #heirGoneUntilMs: number | undefined;

  constructor(settings: Settings, rng: Rng) {
    this.#settings = settings;
    this.#rng = rng;
  }

  /** True when this node is the heir. */
  get isOwn(): boolean {
    return this.#heir === this.#settings.id;
  }

  /** Notes a heartbeat. The leader is not gone, whatever was said of it before. */
  hear(leader: NodeId, heir: NodeId | undefined): void {
    if (this.#heirGoneUntilMs !== undefined && heir !== this.#heir) this.#heirGoneUntilMs = undefined;
    this.#leader = leader;
    this.#heir = heir;
    this.#isLeaderGone = false;
  }

  /** Forgets leader and heir: this node follows nobody any more. */
  forget(): void {
    this.#leader = undefined;
    this.#heir = undefined;
    this.#isLeaderGone = false;
  }

  /**
   * Notes that the transport calls `id` gone. Only leader and heir matter.
   * @returns true when that is news. A follower must not draw a new random delay at each repetition: the shortest would
   * win, and all followers would ask at once.
   */
  noteGone(id: NodeId, nowMs: number): boolean {
    if (id === this.#leader) {
      const isNews = !this.#isLeaderGone;
      this.#isLeaderGone = true;
      return isNews;
    }
    if (id !== this.#heir) return false;
    const isNews = isPast(this.#heirGoneUntilMs, nowMs);
    this.#heirGoneUntilMs = nowMs + this.#settings.timings.electionTimeoutMinMs;
    return isNews;
  }

  /**
   * The time from the last heartbeat until this node campaigns, in milliseconds. Plain graft names no heir, so in
   * interop mode nobody goes first (rule 15, interop mode).
   */
  waitMs(): number {
    const { timings, interop } = this.#settings;
    const { electionTimeoutMinMs, electionTimeoutMaxMs, heartbeatIntervalMs } = timings;
    if (this.isOwn) return electionTimeoutMinMs;
    const heirsTurnMs = interop ? 0 : heartbeatIntervalMs;
    return heirsTurnMs + electionTimeoutMinMs + this.#rng.next() * (electionTimeoutMaxMs - electionTimeoutMinMs);
  }

  /**
   * The time at which to ask for pre-votes because the leader is said to be gone; `undefined` when that changes
   * nothing. The heir asks a heartbeat interval before its own promise ends, to learn when the others' promises do.
   * Where there is no heir, or it is gone as well, all followers ask soon after the promises have ended, at random, so
   * that they seldom split the vote.
   *
   * @param freeAtMs the time at which this node's own promises end.
   */
  askEarlyAtMs(freeAtMs: number, nowMs: number): number | undefined {
    if (!this.#isLeaderGone) return undefined;
    const { heartbeatIntervalMs } = this.#settings.timings;
    if (this.isOwn) return freeAtMs - heartbeatIntervalMs;
    const heirLives = this.#heir !== undefined && isPast(this.#heirGoneUntilMs, nowMs);
    return heirLives ? undefined : freeAtMs + this.#rng.next() * heartbeatIntervalMs;
  }
}

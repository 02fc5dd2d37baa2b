import type { NodeId } from '../../base/names.ts';

/** The most groups that campaign at once on a host, and the most that start, catch up or change their members. */
export const MAX_SLOTS = 128;
const FIRST_SLOTS = 16;
const MIN_SLOTS = 2;
/** The beats count as late when they have used this share of the lease. */
const LATE_SHARE = 1 / 4;
/** At most this share of the lease is put down to the link. A host that was overloaded from its first beat has no better sample. */
const MAX_LATENCY_SHARE = 1 / 2;

/** The beats to one host. */
interface BeatTimes {
  /** When the beats were sent that it has not answered yet, by number. */
  readonly unanswered: Map<number, number>;
  /** The shortest round trip, which is the latency of the link. */
  bestMs: number;
  latestMs: number;
}

/**
 * Decides how many groups may have a turn at once (docs/internals/groups.md, rule G11, rationing). A fixed number would be
 * too many for a slow machine: its beats come late, all groups lose their leases, and their elections keep it overloaded. So
 * the number grows while the beats are answered promptly, and is halved when they are late, like a congestion window.
 */
export class HostPace {
  slots = FIRST_SLOTS;
  /** The shortest lease that late beats would cost. It changes with the timings of the other hosts. */
  leaseMs: number;
  readonly #peers = new Map<NodeId, BeatTimes>();
  /** A change shows in the beats only after a while. */
  #steadyUntilMs = Number.NEGATIVE_INFINITY;
  #longestDelayMs = 0;

  constructor(leaseMs: number) {
    this.leaseMs = leaseMs;
  }

  /** Records a beat to a host that is reachable. */
  sent(to: NodeId, beat: number, nowMs: number): void {
    const times = this.#peers.get(to) ?? { unanswered: new Map(), bestMs: Number.POSITIVE_INFINITY, latestMs: 0 };
    this.#peers.set(to, times);
    times.unanswered.set(beat, nowMs);
  }

  answered(from: NodeId, beat: number, nowMs: number): void {
    const times = this.#peers.get(from);
    const sentAtMs = times?.unanswered.get(beat);
    if (times === undefined || sentAtMs === undefined) return;
    for (const number of times.unanswered.keys()) if (number <= beat) times.unanswered.delete(number);
    times.latestMs = nowMs - sentAtMs;
    times.bestMs = Math.min(times.bestMs, times.latestMs);
  }

  /** The shortest round trip of a beat to that host; `Infinity` if it is unknown. */
  shortestMs(peer: NodeId): number {
    return this.#peers.get(peer)?.bestMs ?? Number.POSITIVE_INFINITY;
  }

  /** The round trip of the last beat to that host; `Infinity` if it is unknown. */
  latestMs(peer: NodeId): number {
    return Math.max(this.#peers.get(peer)?.latestMs ?? 0, this.shortestMs(peer));
  }

  /** Forgets a host that is not reachable any more. */
  forget(id: NodeId): void {
    this.#peers.delete(id);
  }

  /** Records that this host has handled a timer or a frame late. */
  delayed(delayMs: number): void {
    this.#longestDelayMs = Math.max(this.#longestDelayMs, delayMs);
  }

  /**
   * Call it once for each beat.
   * @param isWanted whether groups are waiting for a turn.
   */
  adjust(isWanted: boolean, nowMs: number): void {
    const lagMs = Math.max(this.#longestDelayMs, this.#lagMs(nowMs));
    this.#longestDelayMs = 0;
    if (!isWanted) {
      // The next burst may find another load.
      this.slots += Math.sign(FIRST_SLOTS - this.slots) * Math.ceil(Math.abs(FIRST_SLOTS - this.slots) / 4);
    } else if (lagMs < LATE_SHARE * this.leaseMs) {
      const isPrompt = 2 * lagMs < LATE_SHARE * this.leaseMs;
      if (isPrompt) this.slots = Math.min(MAX_SLOTS, this.slots + Math.ceil(this.slots / 4));
    } else if (nowMs >= this.#steadyUntilMs) {
      this.slots = Math.max(MIN_SLOTS, Math.floor(this.slots / 2));
      this.#steadyUntilMs = nowMs + LATE_SHARE * this.leaseMs;
    }
  }

  /** The longest time that a beat has waited in the queues of either host. */
  #lagMs(nowMs: number): number {
    let lagMs = 0;
    for (const { unanswered, bestMs, latestMs } of this.#peers.values()) {
      const [oldestMs = nowMs] = unanswered.values();
      const latencyMs = Math.min(bestMs, MAX_LATENCY_SHARE * this.leaseMs);
      lagMs = Math.max(lagMs, Math.max(latestMs, nowMs - oldestMs) - latencyMs);
    }
    return lagMs;
  }
}

import type { Heartbeat } from '../../../base/messages.js';

/** The number of rounds that are remembered for each leader. It sends fewer in any lease. */
const ROUNDS_KEPT = 256;

interface Leader {
  /**
   * Tells two processes of one node apart. After the loss of a disk, a new process may lead the term of a former one,
   * and counts its rounds from 1 again.
   */
  incarnation: number;
  term: number;
  newestRound: number;
  readonly sentAtMs: Float64Array;
}

/** The times at which the recent heartbeats of each leader were sent, in true time. */
export class HeartbeatTimes {
  readonly #leaders = new Map<string, Leader>();

  /** Notes a heartbeat when it is sent. The first one of a round counts. */
  note({ leader: id, term, round, incarnation }: Heartbeat, nowMs: number): void {
    let leader = this.#leaders.get(id);
    if (leader === undefined) {
      leader = { incarnation, term, newestRound: 0, sentAtMs: new Float64Array(ROUNDS_KEPT) };
      this.#leaders.set(id, leader);
    }
    if (leader.term !== term || leader.incarnation !== incarnation) {
      leader.term = term;
      leader.incarnation = incarnation;
      leader.newestRound = 0;
    }
    if (round <= leader.newestRound) return;
    leader.newestRound = round;
    leader.sentAtMs[round % ROUNDS_KEPT] = nowMs;
  }

  /** The time at which this round was sent. `-Infinity` if it never was, or too long ago. */
  sentAtMs(id: string, term: number, round: number): number {
    const leader = this.#leaders.get(id);
    if (leader === undefined || leader.term !== term) return Number.NEGATIVE_INFINITY;
    if (round < 1 || round > leader.newestRound || round <= leader.newestRound - ROUNDS_KEPT) {
      return Number.NEGATIVE_INFINITY;
    }
    return leader.sentAtMs[round % ROUNDS_KEPT] ?? Number.NEGATIVE_INFINITY;
  }
}

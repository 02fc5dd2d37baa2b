import type { Instant } from '../../../base/instants.ts';
import type { Timings } from '../../../base/timings.ts';

/**
 * Whether a follower has enough evidence of a live leader to report it to another cluster (docs/internals/replication.md,
 * rule 43, recovery). A process that resumes after a freeze reads a dead leader's heartbeats from its socket. Those arrive
 * in one burst, whereas a live leader's keep arriving.
 */
export class LeaderContact {
  readonly #timings: Timings;
  /** When the first heartbeat after the last gap arrived. */
  #sinceMs = 0;
  #last: Instant | undefined;

  constructor(timings: Timings) {
    this.#timings = timings;
  }

  onHeartbeat(at: Instant): void {
    if (this.#last === undefined || this.#isGap(this.#last, at)) this.#sinceMs = at.nowMs;
    this.#last = at;
  }

  isSteady(at: Instant): boolean {
    if (this.#last === undefined || this.#isGap(this.#last, at)) return false;
    return this.#last.nowMs - this.#sinceMs >= this.#timings.electionTimeoutMinMs;
  }

  /** The monotonic clock may stand still while a machine is suspended, so both clocks count. */
  #isGap(from: Instant, to: Instant): boolean {
    return Math.max(to.nowMs - from.nowMs, to.wallMs - from.wallMs) > this.#timings.electionTimeoutMaxMs;
  }
}

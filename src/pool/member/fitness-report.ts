import type { Fitness, FitnessState } from '../../core/pool/fitness.js';

/** Late responses also arrive at the end of an outage, but only for a moment. */
const REPORT_AFTER_MS = 2_000;

/** Explains why a member takes no shards although it gets responses. The backends report silence themselves. */
export class FitnessReport {
  readonly #fitness: Fitness;
  readonly #source: string;
  readonly #reported = new Set<FitnessState>();
  #state: FitnessState = 'fit';
  #sinceMs = 0;

  constructor(fitness: Fitness, source: string) {
    this.#source = source;
    this.#fitness = fitness;
  }

  /**
   * Call it when the bucket, or a quorum of voters, has responded.
   * @returns a message, once for each state until the member is fit again.
   */
  check(nowMs: number): string | undefined {
    const state = this.#fitness.state(nowMs);
    if (this.#state === 'fit') this.#sinceMs = nowMs;
    this.#state = state;
    if (state === 'fit') this.#reported.clear();
    if (state === 'fit' || nowMs < this.#sinceMs + REPORT_AFTER_MS || this.#reported.has(state)) return undefined;
    this.#reported.add(state);
    const problem =
      state === 'late'
        ? 'arrive too late to keep a lease, so this member leads nothing and takes no shards'
        : 'have repeatedly been too late to keep a lease, so this member leaves shards to others until they have ' +
          `been in time for ${Math.round(this.#fitness.backoffMs)} ms`;
    return `responses of ${this.#source} ${problem}: check its connection to NATS and its event loop, or raise promiseMs`;
  }
}

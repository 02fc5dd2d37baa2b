import type { Fitness, FitnessState } from '../core/fitness.ts';
import type { OwnProfile } from './own-profile.ts';

/** Late responses also arrive at the end of an outage, but only for a moment. */
const REPORT_AFTER_MS = 2_000;

interface ReportedRules {
  readonly fitness: Fitness;
  readonly isLeading: boolean;
}

interface ResponseSource {
  readonly name: string;
  /** What else to check there if its responses are late. */
  readonly advice?: string;
}

/** Explains why a member takes no shards although it gets responses. The backends report silence themselves. */
export class FitnessReport {
  readonly #rules: ReportedRules;
  readonly #profile: OwnProfile;
  readonly #source: ResponseSource;
  readonly #reported = new Set<FitnessState>();
  #state: FitnessState = 'fit';
  #sinceMs = 0;

  constructor(rules: ReportedRules, profile: OwnProfile, source: ResponseSource) {
    this.#profile = profile;
    this.#source = source;
    this.#rules = rules;
  }

  /**
   * Call it when the bucket, or a quorum of voters, has responded.
   * @returns a message, once for each state until the member is fit again.
   */
  check(nowMs: number): string | undefined {
    const { fitness } = this.#rules;
    const state = fitness.state(nowMs);
    if (this.#state === 'fit') this.#sinceMs = nowMs;
    this.#state = state;
    if (state === 'fit') this.#reported.clear();
    if (state === 'fit' || nowMs < this.#sinceMs + REPORT_AFTER_MS || this.#reported.has(state)) return undefined;
    // The backoff costs nothing if the member wants no shards, or leads its share, as after outages of the whole pool.
    if (state === 'unsteady' && (this.#profile.isDraining || this.#rules.isLeading)) return undefined;
    this.#reported.add(state);
    const problem =
      state === 'late'
        ? 'arrive too late to keep a lease, so this member takes no elections or shards'
        : 'have repeatedly been too late to keep a lease, so this member leaves shards to others until they have ' +
          `been in time for ${Math.round(fitness.backoffMs)} ms`;
    const { name, advice } = this.#source;
    const text = `responses of ${name} ${problem}: check its connection and its event loop, or raise promiseMs`;
    return advice === undefined ? text : `${text}. ${advice}`;
  }
}

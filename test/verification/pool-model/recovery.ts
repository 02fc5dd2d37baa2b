import { DEFAULT_VOTER_OPTIONS, intervalsOf } from '../../../src/pool/core/options.ts';
import { copyWords, StateStore } from '../model/state-store.ts';
import type { PoolCluster } from './pool-cluster.ts';

/**
 * The most promises that may pass until all is well: one for a candidacy, one for an earlier promise, and as many
 * again.
 */
const PROMISES = 6;
/**
 * The time after which a new session repeats its first frame. It does not know the length of a promise yet, and takes
 * the default.
 */
const FIRST_REPEAT_TICKS = intervalsOf(DEFAULT_VOTER_OPTIONS.promiseMs).repeatMs;

/**
 * Checks that a state recovers. The faults end, messages under way are lost, and from then on every message arrives at
 * once. Then one member must lead, and every voter must stand by it (rule P6, both sides know the same). Frames and
 * terms have no limit here.
 */
export class Recovery {
  readonly #cluster: PoolCluster;
  /** The longest time that recovery may take. */
  readonly limitTicks: number;
  /** The machines of states that recover. */
  readonly #good: StateStore;
  readonly #key: Uint32Array;
  readonly #now: Uint32Array;

  constructor(cluster: PoolCluster) {
    this.#cluster = cluster;
    this.#good = new StateStore(cluster.words - 2);
    this.#key = new Uint32Array(cluster.words - 2);
    this.#now = new Uint32Array(cluster.words);
    this.limitTicks = PROMISES * cluster.configuration.promiseTicks + FIRST_REPEAT_TICKS;
  }

  /** Returns the problem in words, if there is one. */
  violationIn(state: Uint32Array): string | undefined {
    if (this.#good.has(copyWords(state, this.#key))) return undefined;
    const places = state.length - 2;
    const passed: Uint32Array[] = [];
    const now = copyWords(state, this.#now);
    now[places] = 0;
    for (let tick = 0; tick <= this.limitTicks; tick++) {
      const key = copyWords(now, new Uint32Array(places));
      passed.push(key);
      if (this.#good.has(key) || this.#isWell(now)) {
        for (const good of passed) this.#good.add(good, 0);
        return undefined;
      }
      this.#cluster.passCalmTick(now);
      now[places] = 0;
    }
    return `all becomes well again (rule P6): ${this.limitTicks} calm ticks later no member leads with every voter behind it`;
  }

  #isWell(state: Uint32Array): boolean {
    const { machines, configuration } = this.#cluster;
    for (let place = configuration.voters; place < state.length - 2; place++) {
      const member = state[place] ?? 0;
      if (!machines.isLeader[member]) continue;
      for (let voter = 0; voter < configuration.voters; voter++) {
        if (machines.standsBy[state[voter] ?? 0] !== machines.session[member]) return false;
      }
      return true;
    }
    return false;
  }
}

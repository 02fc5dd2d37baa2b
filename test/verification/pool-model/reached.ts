import type { Watcher } from '../model/watcher.ts';
import type { PoolCluster } from './pool-cluster.ts';

/** The number of states in which something holds. An exploration that never gets there shows nothing about it. */
export interface PoolReachedCounts {
  /** A member leads. */
  readonly lease: number;
  /** A member leads that was elected after the beginning. */
  readonly elected: number;
  /** The same, and before that a voter crashed, a member crashed, or a leader stepped down. */
  readonly afterVoterCrash: number;
  readonly afterMemberCrash: number;
  readonly afterStepDown: number;
}

/** Counts the states of an exploration that have something in them. */
export class PoolReached implements Watcher {
  readonly #cluster: PoolCluster;
  /** The fencing token at the beginning. */
  readonly #firstToken: number;
  readonly #counts = { lease: 0, elected: 0, afterVoterCrash: 0, afterMemberCrash: 0, afterStepDown: 0 };

  constructor(cluster: PoolCluster) {
    this.#cluster = cluster;
    this.#firstToken = cluster.historyOf(cluster.first()).token;
  }

  get counts(): PoolReachedCounts {
    return this.#counts;
  }

  found(state: Uint32Array): void {
    if (this.#cluster.leadersOf(state).length === 0) return;
    const { token, voterCrashes, memberCrashes, stepDowns } = this.#cluster.historyOf(state);
    this.#counts.lease += 1;
    if (token === this.#firstToken) return;
    this.#counts.elected += 1;
    if (voterCrashes > 0) this.#counts.afterVoterCrash += 1;
    if (memberCrashes > 0) this.#counts.afterMemberCrash += 1;
    if (stepDowns > 0) this.#counts.afterStepDown += 1;
  }

  /** Returns everything that the bounds allow, and that no state has. */
  unreached(): readonly string[] {
    const { voterCrashes, memberCrashes, stepDowns } = this.#cluster.configuration.bounds;
    const { lease, elected, afterVoterCrash, afterMemberCrash, afterStepDown } = this.#counts;
    const due: readonly (readonly [string, number, boolean])[] = [
      ['a lease', lease, true],
      ['an election', elected, true],
      ['an election after a crash of a voter', afterVoterCrash, voterCrashes > 0],
      ['an election after a crash of a member', afterMemberCrash, memberCrashes > 0],
      ['an election after a handover', afterStepDown, stepDowns > 0],
    ];
    return due.filter(([, count, isDue]) => isDue && count === 0).map(([what]) => what);
  }
}

import type { Cluster } from './cluster.ts';
import type { Configuration } from './configuration.ts';
import { MESSAGE, TICK, WAKE } from './machines.ts';
import { copyWords, StateStore } from './state-store.ts';

const ELECTION_TIMEOUTS = 8;
/** A voter that is woken more often at one instant will never rest. */
export const MOST_WAKES = 20;

/** Ticks within which a leader must come, once nothing goes wrong: more than any timer waits, several times over. */
export function ticksToLeader({ timings, clockRates }: Configuration): number {
  return Math.ceil((ELECTION_TIMEOUTS * timings.electionTimeoutMaxMs) / Math.min(...(clockRates ?? [1])));
}

/**
 * Whether a leader can still come, from any state: the faults end, what is in flight is lost, one voter's timers go off
 * on time and what it says and is told arrives at once. The others only answer, which is the least help that it can
 * get. Terms and heartbeats are not bounded here.
 */
export class Continuation {
  readonly #cluster: Cluster;
  readonly #limitTicks: number;
  /** The machines of the state that is being checked. */
  readonly #voters: Uint32Array;
  /** The same, as a run changes them. */
  readonly #running: Uint32Array;
  /** The machines of states from which a leader came. */
  readonly #good: StateStore;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#limitTicks = ticksToLeader(cluster.configuration);
    this.#voters = new Uint32Array(cluster.configuration.voters);
    this.#running = this.#voters.slice();
    this.#good = new StateStore(cluster.configuration.voters);
  }

  /** What is wrong, if anything: who could not become leader, nor anyone else meanwhile. */
  violationIn(state: Uint32Array): string | undefined {
    const { machines } = this.#cluster;
    const voters = copyWords(state, this.#voters);
    if (this.#good.has(voters)) return undefined;
    for (const [voter, { id, priority }] of machines.settings.entries()) {
      if (priority === 0 || this.#comesToLeader(copyWords(voters, this.#running), voter)) continue;
      return `a leader can always come (rule 6): with everyone reachable, ${id} stands for ${this.#limitTicks} ticks and nobody leads`;
    }
    this.#good.add(voters, 0);
    return undefined;
  }

  #comesToLeader(voters: Uint32Array, standing: number): boolean {
    for (let tick = 0; tick <= this.#limitTicks; tick++) {
      this.#act(voters, standing);
      if (this.#cluster.countLeaders(voters) > 0) return true;
      for (let voter = 0; voter < voters.length; voter++) this.#step(voters, voter, TICK);
    }
    return false;
  }

  #act(voters: Uint32Array, standing: number): void {
    const { isDue } = this.#cluster.machines;
    for (let wakes = 0; isDue[voters[standing] ?? 0] && wakes < MOST_WAKES; wakes++) {
      const inFlight = this.#step(voters, standing, WAKE).slice();
      for (const flight of inFlight) {
        const { from, to } = this.#cluster.network.flightAt(flight);
        for (let voter = 0; voter < voters.length; voter++) {
          if (to >= 0 ? voter !== to : voter === from) continue;
          for (const sent of this.#step(voters, voter, MESSAGE + flight)) inFlight.push(sent);
        }
      }
    }
  }

  /** @returns what the voter sends. */
  #step(voters: Uint32Array, voter: number, input: number): readonly number[] {
    const step = this.#cluster.machines.steps(voters[voter] ?? 0, input)[0];
    if (step === undefined) return [];
    voters[voter] = step.next;
    return this.#cluster.network.postingAt(step.posting).flights;
  }
}

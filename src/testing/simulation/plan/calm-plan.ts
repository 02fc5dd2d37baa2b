import { parseVoters } from '../../../base/names.js';
import type { OptionNames } from '../../../base/options.js';
import type { Timings, TimingsName } from '../../../base/timings.js';
import { parseTimings } from '../../../base/timings.js';
import type { Cluster } from '../../../core/election/options.js';
import type { MachinePlan, NetworkPlan, Plan } from './plan.js';

/** Options of a plan without faults. */
export interface CalmPlanOptions {
  /** The seed of everything that is drawn. Default 1. */
  readonly seed?: number;
  /** The number of voters, which are then called `n0`, `n1` and so on, or their ids. Default 3. */
  readonly voters?: number | readonly string[];
  /** The ids of observers (rule 12, observers). Default: none. */
  readonly observers?: readonly string[];
  /** The name of the cluster. Default `simulated`. */
  readonly cluster?: string;
  /** The timings of all nodes. Default: those of the library. */
  readonly timings?: TimingsName | Partial<Timings>;
  /** The speed of clocks, by id: 1.05 runs 5 % fast. Default 1. */
  readonly rates?: Readonly<Record<string, number>>;
  /** Priorities, by id (rule 10, heir). Default 1. */
  readonly priorities?: Readonly<Record<string, number>>;
  readonly preVote?: boolean;
  /** The ordinary conditions of the network. Default: delays of 0.2 to 2 ms, and nothing is lost. */
  readonly weather?: Partial<NetworkPlan>;
}

export const CALM_OPTIONS: OptionNames<CalmPlanOptions> = {
  seed: true,
  voters: true,
  observers: true,
  cluster: true,
  timings: true,
  rates: true,
  priorities: true,
  preVote: true,
  weather: true,
};

/**
 * Makes a plan in which nothing fails by itself.
 * @throws GraftError as `Node.start` does for wrong options.
 */
export function calmPlan(options: CalmPlanOptions = {}): Plan {
  const { seed = 1, voters = 3, observers = [], cluster: name = 'simulated', timings = {}, preVote = true } = options;
  const { rates = {}, priorities = {}, weather = {} } = options;
  const ids =
    typeof voters === 'number'
      ? Array.from({ length: voters }, (_, index) => `n${index}`)
      : parseVoters(voters, 'voters');
  const machine = (id: string, observer: boolean): MachinePlan => {
    return { id, observer, priority: priorities[id] ?? 1, rate: rates[id] ?? 1, position: 0 };
  };
  const cluster: Cluster = { name, voters: ids };
  return {
    seed,
    cluster,
    machines: [...ids.map((id) => machine(id, false)), ...observers.map((id) => machine(id, true))],
    timings: parseTimings(timings),
    preVote,
    network: { delayMs: [0.2, 2], loss: 0, repeat: 0, reorder: false, ...weather },
    disk: { stepMs: 0, failure: 0 },
    drainMs: undefined,
    comparesPositions: false,
    harm: 'none',
    schedule: [],
    quietAtMs: 0,
  };
}

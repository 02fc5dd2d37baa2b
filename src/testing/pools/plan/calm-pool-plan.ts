import { GraftError } from '../../../base/errors.js';
import { describe, parseNodeId } from '../../../base/names.js';
import type { OptionNames } from '../../../base/options.js';
import type { NetworkPlan } from '../../simulation/plan/plan.js';
import type { PoolPlan } from './pool-plan.js';

/** Options of the plan of a pool without faults. */
export interface CalmPoolPlanOptions {
  /** The seed of everything that is drawn. Default 1. */
  readonly seed?: number;
  /** The number of copies of the service, which are then called `m1`, `m2` and so on, or their ids. Default 3. */
  readonly members?: number | readonly string[];
  /** The number of voters, which are then called `v1`, `v2` and so on, or their ids. Default 3. */
  readonly voters?: number | readonly string[];
  /** The name of the pool. Default `simulated`. */
  readonly pool?: string;
  /** The option of `Voter.start` with the same name. Default 500. */
  readonly promiseMs?: number;
  /** The speed of clocks, by id: 1.05 runs 5 % fast. Default 1. */
  readonly rates?: Readonly<Record<string, number>>;
  /** The ordinary conditions of the network. Default: delays of 0.2 to 2 ms, and nothing is lost. */
  readonly weather?: Partial<NetworkPlan>;
}

export const CALM_POOL_OPTIONS: OptionNames<CalmPoolPlanOptions> = {
  seed: true,
  members: true,
  voters: true,
  pool: true,
  promiseMs: true,
  rates: true,
  weather: true,
};

/**
 * Makes the plan of a pool in which nothing fails by itself.
 * @throws GraftError `INVALID_ID`, `INVALID_OPTION`.
 */
export function calmPoolPlan(options: CalmPoolPlanOptions = {}): PoolPlan {
  const { seed = 1, members = 3, voters = 3, pool = 'simulated', promiseMs = 500, rates = {}, weather = {} } = options;
  const machinesOf = (given: number | readonly string[], letter: string) => {
    const ids =
      typeof given === 'number' ? Array.from({ length: given }, (_, index) => `${letter}${index + 1}`) : given;
    return ids.map((id) => ({ id: parseNodeId(id), rate: rates[id] ?? 1 }));
  };
  const plan: PoolPlan = {
    seed,
    pool,
    voters: machinesOf(voters, 'v'),
    members: machinesOf(members, 'm').map((machine) => ({ ...machine, elections: [], drainMs: 0 })),
    promiseMs,
    forgetAfterMs: 86_400_000,
    hasBegun: false,
    network: { delayMs: [0.2, 2], loss: 0, repeat: 0, reorder: false, ...weather },
    disk: { stepMs: 0, failure: 0 },
    schedule: [],
    quietAtMs: 0,
  };
  const ids = [...plan.voters, ...plan.members].map(({ id }) => id);
  const twice = ids.find((id, index) => ids.indexOf(id) !== index);
  if (twice === undefined) return plan;
  throw new GraftError('INVALID_OPTION', `two machines are called ${describe(twice)}: give each a name of its own`);
}

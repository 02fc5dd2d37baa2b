import { isDate } from 'node:util/types';
import { GraftError } from '../../base/errors.ts';
import { describe, parseNodeId } from '../../base/names.ts';
import { checkValue, type OptionNames, type OptionRule } from '../../base/options.ts';
import {
  type CommonFault,
  type DiskPlan,
  describeCommonFault,
  describeDisk,
  describeNetwork,
  type NetworkPlan,
  parseWeather,
  type Whom,
} from '../engine/plan.ts';

/** Everything that a seed decides about a world of a pool before anything happens in it. It is plain data. */
export interface PoolPlan {
  readonly seed: number;
  /** The date at which the world begins, in milliseconds since 1970. Default: that of a `SimulatedClock`. */
  readonly wallStartMs?: number | undefined;
  /** The name of the pool. */
  readonly pool: string;
  readonly voters: readonly VoterPlan[];
  readonly members: readonly MemberPlan[];
  /** The number of shards that all members share, besides their elections. Default: none. */
  readonly shards?: number | undefined;
  /** The duration of a voter's lease grant to a session, in milliseconds (rule P4, promise). */
  readonly promiseMs: number;
  /** The time after which an election without members is forgotten, in milliseconds (rule P2, memory). */
  readonly forgetAfterMs: number;
  /** True if the voters have met before. Otherwise the world begins with their first start (rule P9, first start). */
  readonly hasBegun: boolean;
  readonly network: NetworkPlan;
  /** The disks of the voters. */
  readonly disk: DiskPlan;
  /**
   * Faults in the order of `atMs`. Each includes its end, so any of them can be left out without changing the others.
   */
  readonly schedule: readonly PoolScheduleItem[];
  /**
   * The time at which all faults end. From then on everything works, and every election that a member wants must have a
   * leader.
   */
  readonly quietAtMs: number;
}

/** A machine with a disk and a voter. */
export interface VoterPlan {
  readonly id: string;
  /** The speed of its clock: 1.05 runs 5 % fast. */
  readonly rate: number;
}

/** A machine without a disk, with an instance of the application. */
export interface MemberPlan extends VoterPlan {
  /** The elections that it wants to lead, if the world has no service of its own. */
  readonly elections: readonly string[];
  /**
   * The time for which it takes part in an election, and then stays away, in milliseconds. Undefined if it always takes
   * part.
   */
  readonly comesAndGoesMs?: number | undefined;
  /** The time that its work takes to end, in milliseconds. */
  readonly drainMs: number;
}

/** A fault and its time, in milliseconds since the world began. */
export type PoolScheduleItem = PoolFault & { readonly atMs: number };

/**
 * A fault or an operation in a world of a pool. `whom` is the id of a member or a voter. It may also be `LEADER`, the
 * member that was elected last, or `NEWCOMER`, the machine that got a voter last.
 */
export type PoolFault =
  | CommonFault
  | VoterChange
  /**
   * A voter loses its disk, and rejoins with an empty one (rule P9, lost disk). Does nothing to a member, or while
   * another voter has not rejoined yet, since a majority must keep its data.
   */
  | { readonly kind: 'loseDisk'; readonly whom: Whom }
  /** Calls `Pool.stepDown()` for this election, or for all that `whom` leads. Nothing happens if it leads none. */
  | { readonly kind: 'stepDown'; readonly whom: Whom; readonly election?: string | undefined };

/**
 * An operator's change to the voters (rule P10, replacing voters). It waits until the previous change is complete, and
 * every voter is in the configuration. `voter` is the name of a voter, on whichever machine it runs by then.
 */
export type VoterChange =
  /**
   * The voter moves to a new machine. The old machine is down or cut off for `awayMs`, and then its voter comes back
   * with the old disk. Nothing happens with fewer than three voters.
   */
  | { readonly kind: 'loseMachine'; readonly voter: string; readonly how: 'down' | 'cutOff'; readonly awayMs: number }
  /** Another voter joins. Nothing happens if there is one of that name. */
  | { readonly kind: 'addVoter'; readonly voter: string }
  /** The voter is removed from the configuration, and its process keeps running. Nothing happens to the only voter. */
  | { readonly kind: 'removeVoter'; readonly voter: string };

/** Options of the plan of a pool without faults. */
export interface CalmPoolPlanOptions {
  /** The seed of everything that is drawn. Default 1. */
  readonly seed?: number;
  /** The date and time at which the world begins. Default 2024-01-01T00:00:00Z. */
  readonly startDate?: Date;
  /**
   * The number of instances of the application, which are then called `m1`, `m2` and so on, or their ids. Default 3.
   */
  readonly members?: number | readonly string[];
  /** The number of voters, which are then called `v1`, `v2` and so on, or their ids. Default 3. */
  readonly voters?: number | readonly string[];
  /** The name of the pool. Default `simulated`. */
  readonly pool?: string;
  /** The option of `Voter.start` with the same name. Default 500. */
  readonly promiseMs?: number;
  /** The speed of clocks, by id: 1.05 runs 5 % fast. Default 1. */
  readonly rates?: Readonly<Record<string, number>>;
  /** The baseline conditions of the network. Default: delays of 0.2 to 2 ms, and nothing is lost. */
  readonly weather?: Partial<NetworkPlan>;
}

export const CALM_POOL_OPTIONS: OptionNames<CalmPoolPlanOptions> = {
  seed: true,
  startDate: true,
  members: true,
  voters: true,
  pool: true,
  promiseMs: true,
  rates: true,
  weather: true,
};

const START_DATE: OptionRule = {
  accepts: (value) => value === undefined || (isDate(value) && value.getUTCFullYear() > 1970),
  advice: "give a valid Date after the year 1970, such as new Date('2027-03-01T02:59:50Z')",
};

/**
 * Creates the plan of a pool without faults.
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
    wallStartMs: checkValue('startDate', options.startDate, START_DATE)?.getTime(),
    pool,
    voters: machinesOf(voters, 'v'),
    members: machinesOf(members, 'm').map((machine) => ({ ...machine, elections: [], drainMs: 0 })),
    promiseMs,
    forgetAfterMs: 86_400_000,
    hasBegun: false,
    network: parseWeather(weather),
    disk: { stepMs: 0, failure: 0 },
    schedule: [],
    quietAtMs: 0,
  };
  const ids = [...plan.voters, ...plan.members].map(({ id }) => id);
  const twice = ids.find((id, index) => ids.indexOf(id) !== index);
  if (twice === undefined) return plan;
  throw new GraftError('INVALID_OPTION', `two machines are called ${describe(twice)}: give each a name of its own`);
}

/** @param nameOf resolves a role to the id of a machine, if that is known already. */
export function describePoolFault(fault: PoolFault, nameOf: (whom: Whom) => string = (whom) => whom): string {
  if (fault.kind === 'loseMachine')
    return `loseMachine of ${fault.voter}, ${fault.how} for ${Math.round(fault.awayMs)} ms`;
  if ('voter' in fault) return `${fault.kind} ${fault.voter}`;
  if (fault.kind === 'loseDisk') return `loseDisk of ${nameOf(fault.whom)}`;
  if (fault.kind !== 'stepDown') return describeCommonFault(fault, nameOf);
  return `stepDown of ${nameOf(fault.whom)}${fault.election === undefined ? '' : ` in ${fault.election}`}`;
}

/** Formats a plan in one line, for a failure report. */
export function describePoolPlan(plan: PoolPlan): string {
  const { voters, members, shards, promiseMs, hasBegun, network, disk } = plan;
  const rates = [...voters, ...members].filter(({ rate }) => rate !== 1);
  const elections = members.map(({ id, elections: names }) => `${id} ${names.join('+') || 'none'}`);
  return [
    `${voters.length} voters${hasBegun ? '' : ' that meet for the first time'}`,
    `${members.length} members: ${elections.join(', ')}`,
    ...(shards === undefined ? [] : [`${shards} shards`]),
    `promise ${promiseMs} ms`,
    describeNetwork(network),
    ...describeDisk(disk),
    ...(rates.length > 0 ? [`rates ${rates.map(({ id, rate }) => `${id} ${rate.toFixed(3)}`).join(' ')}`] : []),
  ].join('; ');
}

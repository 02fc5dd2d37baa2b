import { type NodeId, parseNodeId } from '../../../../src/base/names.ts';
import { type ElectionName, parseElectionName } from '../../../../src/pool/core/ids.ts';

/** The parameters of a world of pools. They are drawn before anything happens in it. */
export interface PoolPlan {
  readonly voters: readonly NodeId[];
  readonly members: readonly NodeId[];
  readonly elections: readonly ElectionName[];
  readonly promiseMs: number;
  /** The time after which an election that nobody wants is forgotten. */
  readonly forgetAfterMs: number;
  /** The speeds of the clocks: of the voters, then of the members. */
  readonly rates: readonly number[];
  /** The chance that a message is lost, and the chance that it is late. */
  readonly lossRate: number;
  readonly lateRate: number;
}

/** The parameters that a test may choose. The others are drawn. */
export interface PoolPlanOptions {
  readonly voters?: number;
  readonly members?: number;
  readonly elections?: number;
  readonly promiseMs?: number;
}

export function drawPlan(random: () => number, options: PoolPlanOptions): PoolPlan {
  const upTo = (most: number) => 1 + Math.floor(random() * most);
  const pick = (choices: readonly number[]) => choices[Math.floor(random() * choices.length)] ?? 0;
  const voters = options.voters ?? pick([1, 2, 3, 3, 3, 3, 3, 4, 5, 5]);
  const members = options.members ?? upTo(5);
  const elections = options.elections ?? upTo(3);
  const rate = () => 1 + 0.05 * (random() < 0.5 ? pick([-1, 1]) : random() * 2 - 1);
  return {
    voters: Array.from({ length: voters }, (_, index) => parseNodeId(`v${index + 1}`)),
    members: Array.from({ length: members }, (_, index) => parseNodeId(`m${index + 1}`)),
    elections: Array.from({ length: elections }, (_, index) => parseElectionName(`e${index + 1}`)),
    promiseMs: options.promiseMs ?? pick([500, 500, 150, 1_000]),
    forgetAfterMs: pick([86_400_000, 300, 2_000]),
    rates: Array.from({ length: voters + members }, rate),
    lossRate: random() < 0.5 ? 0 : random() * 0.3,
    lateRate: random() < 0.5 ? 0 : random() * 0.05,
  };
}

/** Describes the plan in one line, for a report. */
export function describePlan({ voters, members, elections, promiseMs, rates, lossRate, lateRate }: PoolPlan): string {
  return [
    `${voters.length} voters, ${members.length} members, ${elections.length} elections, promise ${promiseMs} ms`,
    `clock rates ${rates.map((rate) => rate.toFixed(3)).join(' ')}`,
    `loss ${lossRate.toFixed(2)}, late ${lateRate.toFixed(3)}`,
  ].join('; ');
}

/** The faults in a world of pools, until it becomes calm. */
export const POOL_FAULTS = [
  /** A message is lost. */
  'loss',
  /** A message arrives up to 5 s late. */
  'delay',
  /** A link is cut, in one direction. */
  'cut',
  /** A member's process dies, and another one starts with the same name. */
  'memberCrash',
  /** A voter's process dies during its writes, and starts again. */
  'voterCrash',
  /** A voter loses its disk, and takes its seat with an empty one. */
  'lostDisk',
  /** A voter moves to another machine, while the old one still runs. */
  'movedVoter',
  /** A further voter joins, or a person removes one. */
  'otherNumber',
  /** A voter's disk needs up to 2 s for a write. */
  'slowDisk',
  /** An event loop is blocked. Messages pile up, and then come before the timers. */
  'pause',
  /** A machine is suspended: its monotonic clock stands still, and its wall clock goes on. */
  'suspend',
  /**
   * A wall clock is set. It is set forward only where machines are suspended too, since rule P5 (lease) needs one of
   * the two clocks to go on.
   */
  'wallStep',
  /** A leader steps down. */
  'stepDown',
  /** A member leaves an election, or joins one. */
  'comeAndGo',
  /** A member closes, ends when that is done, and comes back. */
  'close',
] as const;

export type PoolFault = (typeof POOL_FAULTS)[number];

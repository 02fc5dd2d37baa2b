import { parseTimings, type Timings } from '../../../base/timings.js';
import { derivedRng } from './derived-rng.js';
import { drawSchedule, SLOWEST } from './draw-schedule.js';
import type { DiskPlan, Harm, MachinePlan, NetworkPlan, Plan } from './plan.js';
import { PlanRandom } from './plan-random.js';

/** The weight of each number of voters. */
const SIZES = { 1: 2, 2: 6, 3: 58, 4: 8, 5: 18, 6: 4, 7: 4 };
const HARMS: Readonly<Record<Exclude<Harm, 'crowd'>, number>> = {
  none: 94,
  fastClocks: 2,
  lostDisks: 2,
  surplusVoters: 2,
};

const TIMINGS: readonly (readonly [weight: number, timings: Partial<Timings>])[] = [
  [20, {}],
  // Asking less often makes worlds without a leader three times as fast to simulate, and changes no other time.
  [50, { requestIntervalMs: 100 }],
  [12, { electionTimeoutMinMs: 150, electionTimeoutMaxMs: 300, heartbeatIntervalMs: 30, requestIntervalMs: 30 }],
  [8, { electionTimeoutMinMs: 300, electionTimeoutMaxMs: 450, heartbeatIntervalMs: 100, requestIntervalMs: 10 }],
  [
    6,
    {
      electionTimeoutMinMs: 400,
      electionTimeoutMaxMs: 800,
      heartbeatIntervalMs: 50,
      requestIntervalMs: 50,
      maxClockDrift: 0.2,
    },
  ],
  [4, { electionTimeoutMinMs: 400, electionTimeoutMaxMs: 700, heartbeatIntervalMs: 150, maxClockDrift: 0.01 }],
];
const PRIORITIES = [0, 1, 1, 1, 5, 255] as const;

/**
 * Draws a whole world from one seed. A snapshot test holds the result, so that a seed means the same world in later
 * releases.
 */
export function drawPlan(seed: number): Plan {
  const random = new PlanRandom(derivedRng(seed, 'plan'));
  const size = Number(random.weighted(SIZES));
  const harm = harmOf(random, size);
  const timings = parseTimings(random.weightedOf(TIMINGS));
  const disk = drawDisk(random);
  const machines = drawMachines(random, { size, harm, timings });
  const voters = machines.filter(({ observer }) => !observer).map(({ id }) => id);
  const name = 'simulated';
  const bySize = harm === 'surplusVoters' || random.chance(0.25);
  // Most worlds have pre-vote. Without it, votes split more often.
  const preVote = random.chance(0.93);
  const { schedule, quietAtMs } = drawSchedule(derivedRng(seed, 'schedule'), { machines, timings, harm, voters });
  return {
    seed,
    cluster: bySize ? { name, size: harm === 'surplusVoters' ? Math.max(1, size - 1) : size } : { name, voters },
    machines,
    timings,
    preVote,
    network: drawNetwork(random),
    disk,
    drainMs: random.chance(0.4) ? Math.floor(random.upTo(60)) : undefined,
    comparesPositions: machines.some(({ position }) => position > 0) || random.chance(0.15),
    harm,
    schedule,
    quietAtMs,
  };
}

function harmOf(random: PlanRandom, size: number): Harm {
  const harm = random.weighted(HARMS);
  return size < 2 ? 'none' : harm;
}

function drawMachines(
  random: PlanRandom,
  { size, harm, timings }: { readonly size: number; readonly harm: Harm; readonly timings: Timings },
): readonly MachinePlan[] {
  const { maxClockDrift } = timings;
  const drift = harm === 'fastClocks' ? 0.3 + random.upTo(0.3) : random.chance(0.6) ? maxClockDrift : 0;
  const ranked = random.chance(0.3);
  const positioned = random.chance(0.1);
  // The first second of new logs is nearly the same in every world, and takes the longest to simulate. So most logs are
  // not new.
  const isNew = random.chance(0.15);
  const machine = (id: string, index: number, observer: boolean): MachinePlan => ({
    id,
    observer,
    // At least one voter must be able to lead.
    priority: ranked && index > 0 && !observer ? random.pick(PRIORITIES) : 1,
    rate: harm === 'fastClocks' && !observer ? (id === SLOWEST ? 1 - drift : 1 + drift) : drawRate(random, drift),
    position: positioned && index === 0 ? 1 : 0,
    logTerm: isNew ? undefined : Math.floor(random.upTo(3)),
  });
  const observers = random.chance(0.15) ? 1 + Math.floor(random.upTo(2)) : 0;
  return [
    ...Array.from({ length: size }, (_, index) => machine(`n${index}`, index, false)),
    ...Array.from({ length: observers }, (_, index) => machine(`o${index}`, index, true)),
  ];
}

/**
 * Draws the speed of a clock. Half of all clocks are as fast or as slow as allowed, since errors show at the extremes.
 */
export function drawRate(random: PlanRandom, drift: number): number {
  if (drift === 0) return 1;
  if (random.chance(0.5)) return 1 + (random.chance(0.5) ? drift : -drift);
  return 1 + drift * (random.upTo(2) - 1);
}

export function drawNetwork(random: PlanRandom): NetworkPlan {
  const longestMs = random.weighted({ 2: 60, 20: 25, 60: 15 });
  return {
    delayMs: [random.chance(0.5) ? 0.2 : 0, Number(longestMs)],
    loss: random.chance(0.5) ? 0 : random.upTo(random.chance(0.7) ? 0.1 : 0.3),
    repeat: random.chance(0.6) ? 0 : random.upTo(0.2),
    reorder: random.chance(0.5),
  };
}

export function drawDisk(random: PlanRandom): DiskPlan {
  return {
    stepMs: random.chance(0.6) ? 0 : random.upTo(random.chance(0.7) ? 1 : 8),
    failure: random.chance(0.8) ? 0 : random.upTo(0.2),
  };
}
